//! `service.lifetime`: what the end of an instance and a failing check lead to.

use serde::{Deserialize, Serialize};

use super::is_default;
use crate::{RunSpec, Violations};

/// The member `lifetime`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default, deny_unknown_fields)]
pub struct Lifetime {
    /// Whether an instance that exits with status 0 stays ended.
    #[serde(skip_serializing_if = "is_default")]
    pub may_complete: bool,
}

impl Lifetime {
    pub(super) fn check(&self, spec: &RunSpec, errors: &mut Violations) {
        errors.forbid(
            !is_default(self) && spec.executor().is_some(),
            "/service/lifetime",
            "does not go with a custom executor",
        );
    }
}
