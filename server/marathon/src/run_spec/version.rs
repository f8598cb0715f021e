//! Versions of a definition.

use model::Timestamp;
use serde::{Deserialize, Serialize};

use super::RunSpec;

/// A definition as stored, with the time of the change that created it.
#[derive(Debug, Clone, PartialEq)]
pub struct VersionedRunSpec {
    /// The definition, with allocated service ports.
    pub spec: RunSpec,
    /// The version, which is the time of the change to the root group that created it.
    pub version: Timestamp,
    /// When the app was last scaled and last reconfigured.
    pub info: VersionInfo,
}

/// When an app was last scaled and last reconfigured.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct VersionInfo {
    /// Last change to the definition, including `instances`; restarts do not count.
    pub last_scaling_at: Timestamp,
    /// Last change that replaced the instances.
    pub last_config_change_at: Timestamp,
}

impl VersionedRunSpec {
    /// The first version of a new app.
    pub fn new(spec: RunSpec, version: Timestamp) -> Self {
        let info = VersionInfo { last_scaling_at: version, last_config_change_at: version };
        Self { spec, version, info }
    }

    /// The version that results from changing the definition to `spec`; `self` if nothing differs.
    pub fn updated(&self, spec: RunSpec, version: Timestamp) -> Self {
        if spec == self.spec {
            return self.clone();
        }
        if spec.is_upgrade_from(&self.spec) {
            return Self::new(spec, version);
        }
        let info = VersionInfo { last_scaling_at: version, ..self.info };
        Self { spec, version, info }
    }

    /// The version that results from a restart: the same definition, with all instances to be replaced.
    pub fn restarted(&self, version: Timestamp) -> Self {
        let info = VersionInfo { last_config_change_at: version, ..self.info };
        Self { spec: self.spec.clone(), version, info }
    }
}
