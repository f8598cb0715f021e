//! `service.network`: whom an app reaches, and by which names it is reached.

use serde::{Deserialize, Serialize};

use super::is_default;
use crate::{RunSpec, Violations};

/// The member `network`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default, deny_unknown_fields)]
pub struct Network {
    /// Its further names.
    #[serde(skip_serializing_if = "is_default")]
    pub aliases: Vec<String>,
}

impl Network {
    pub(super) fn check(&self, spec: &RunSpec, errors: &mut Violations) {
        errors.forbid(
            !is_default(self) && !spec.is_attached(),
            "/service/network",
            "needs the network ekiden",
        );
    }
}
