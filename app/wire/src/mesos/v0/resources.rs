//! Resources summed up in a single object.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// Sums of resources. The four scalars are always present, even if they are 0.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ResourceSummary {
    /// Disk space in MB.
    #[serde(default)]
    pub disk: f64,
    /// Memory in MB.
    #[serde(default)]
    pub mem: f64,
    /// Number of GPUs.
    #[serde(default)]
    pub gpus: f64,
    /// Number of CPUs.
    #[serde(default)]
    pub cpus: f64,
    /// Port ranges, such as `[31000-31099, 31101-32000]`; a single port is `[31030-31030]`. Missing if there are no
    /// ports.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ports: Option<String>,
    /// Resources with other names, and revocable resources as `<name>_revocable`.
    #[serde(flatten)]
    pub others: BTreeMap<String, OtherQuantity>,
}

/// The amount of a custom, operator-defined resource.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum OtherQuantity {
    /// A scalar.
    Scalar(f64),
    /// Ranges such as `[1-2, 5-5]`, or a set such as `{a, b}`.
    Text(String),
}
