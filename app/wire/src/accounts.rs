//! The roles of users.

use std::fmt;

use serde::{Deserialize, Serialize};

/// What a user may do. In JSON: `{"role": "deployer", "groups": ["/shop"]}`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "role", rename_all = "lowercase")]
pub enum Role {
    /// May view all apps, tasks and agents, but cannot change anything.
    Viewer,
    /// May view and change only the apps in the given groups.
    Deployer {
        /// Absolute ids of the groups. Their subgroups are included.
        groups: Vec<String>,
    },
    /// May do everything.
    Operator,
    /// May do only what `ekiden lb` and `ekiden dns` need.
    Balancer,
}

impl Role {
    /// Whether the role may change the app, group or secret with the absolute, normalised `id`.
    pub fn may_deploy(&self, id: &str) -> bool {
        match self {
            Self::Viewer | Self::Balancer => false,
            Self::Deployer { groups } => groups.iter().any(|group| {
                let rest = id.strip_prefix(group.trim_end_matches('/'));
                rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
            }),
            Self::Operator => true,
        }
    }
}

impl fmt::Display for Role {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Viewer => f.write_str("viewer"),
            Self::Deployer { groups } => write!(f, "deployer of {}", groups.join(", ")),
            Self::Operator => f.write_str("operator"),
            Self::Balancer => f.write_str("balancer"),
        }
    }
}

/// Path of the sign-in page.
pub const SIGN_IN_PAGE: &str = "/ui/sign-in";
