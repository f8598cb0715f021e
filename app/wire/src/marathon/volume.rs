//! Persistent and external volumes of an app, in requests and responses alike.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::number::whole;

/// `persistent` of a volume.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PersistentVolume {
    /// The kind of disk: `root`, `path` or `mount`.
    #[serde(rename = "type", skip_serializing_if = "Option::is_none")]
    pub kind: Option<String>,
    /// In MiB.
    #[serde(deserialize_with = "whole", skip_serializing_if = "Option::is_none")]
    pub size: Option<i64>,
    /// The largest `mount` disk that may be taken, in MiB.
    #[serde(deserialize_with = "whole", skip_serializing_if = "Option::is_none")]
    pub max_size: Option<i64>,
    /// The profile of a storage provider; not supported.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub profile_name: Option<String>,
    /// Rules for the path of the disk.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub constraints: Option<Vec<Vec<String>>>,
}

/// `external` of a volume.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ExternalVolume {
    /// The name by which the driver knows it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// `dvdi`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub provider: Option<String>,
    /// In GiB; not allowed in a Docker container.
    #[serde(deserialize_with = "whole", skip_serializing_if = "Option::is_none")]
    pub size: Option<i64>,
    /// `dvdi/driver`, and the options for that driver.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub options: Option<BTreeMap<String, String>>,
    /// Whether several instances and apps may use it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub shared: Option<bool>,
}

/// An element of a task's `localVolumes`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct LocalVolume {
    pub run_spec_id: String,
    pub container_path: String,
    pub uuid: String,
    /// Its id in Mesos.
    pub persistence_id: String,
}
