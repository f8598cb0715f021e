//! `service.ports`: how an app is reached from outside.

use serde::{Deserialize, Serialize};

use super::is_default;
use crate::{RunSpec, Violations};

/// The member `ports`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default, deny_unknown_fields)]
pub struct Ports {
    /// The ports that it claims.
    #[serde(skip_serializing_if = "is_default")]
    pub published: Vec<u16>,
}

impl Ports {
    pub(super) fn check(&self, spec: &RunSpec, errors: &mut Violations) {
        errors.forbid(
            !is_default(self) && spec.workload().image().is_none(),
            "/service/ports",
            "needs a container with an image",
        );
    }
}
