//! Readiness checks, which run only while a deployment waits for new instances.

use std::collections::BTreeSet;
use std::time::Duration;

use super::Scheme;

/// The single entry in an app's `readinessChecks` list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReadinessCheck {
    /// The check's name, as shown in its results.
    pub name: String,
    /// HTTP or HTTPS.
    pub scheme: Scheme,
    /// The path to request.
    pub path: String,
    /// Name of the declared port to connect to.
    pub port_name: String,
    /// Time between a response and the next probe.
    pub interval: Duration,
    /// Time-out of a probe.
    pub timeout: Duration,
    /// The statuses that mean ready.
    pub ready_statuses: BTreeSet<u16>,
    /// Whether results include the last response.
    pub preserve_last_response: bool,
}
