//! `service.identity`: what the instances are called.

use serde::{Deserialize, Serialize};

use super::is_default;
use crate::{RunSpec, Violations};

/// The member `identity`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default, deny_unknown_fields)]
pub struct Identity {
    /// With `shop-web`, the instances are `shop-web-1`, `shop-web-2` and so on.
    #[serde(skip_serializing_if = "is_default")]
    pub name: Option<String>,
}

impl Identity {
    pub(super) fn check(&self, spec: &RunSpec, errors: &mut Violations) {
        errors.forbid(
            !is_default(self) && spec.workload().image().is_none(),
            "/service/identity",
            "needs a container with an image",
        );
    }
}
