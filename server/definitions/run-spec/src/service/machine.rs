//! `service.machine`: what keeps an app on a machine.

use serde::{Deserialize, Serialize};

use super::is_default;
use crate::{RunSpec, Violations};

/// The member `machine`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default, deny_unknown_fields)]
pub struct Machine {
    /// The paths of the machine that hold its data.
    #[serde(skip_serializing_if = "is_default")]
    pub paths: Vec<String>,
}

impl Machine {
    pub(super) fn check(&self, spec: &RunSpec, errors: &mut Violations) {
        errors.forbid(
            !is_default(self) && spec.workload().image().is_none(),
            "/service/machine",
            "needs a container with an image",
        );
    }
}
