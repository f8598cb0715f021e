//! Versions of a definition.

use model::Timestamp;
use serde::{Deserialize, Serialize};

use super::RunSpec;

/// A definition as stored, with the time of the change that created it.
#[derive(Debug, Clone, PartialEq)]
pub struct VersionedRunSpec {
    /// The definition, with allocated service ports.
    pub spec: RunSpec,
    /// The version of this definition. It is the time of the root group change that created the definition.
    pub version: Timestamp,
    /// When the app was last scaled and last reconfigured.
    pub info: VersionInfo,
}

/// When an app was last scaled and last reconfigured.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct VersionInfo {
    /// When the definition last changed. A change to `instances` counts, but a restart does not.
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

    /// Returns the app version that a restart creates. The definition is unchanged, but the version counts as a
    /// configuration change, so all instances are replaced.
    pub fn restarted(&self, version: Timestamp) -> Self {
        let info = VersionInfo { last_config_change_at: version, ..self.info };
        Self { spec: self.spec.clone(), version, info }
    }
}
