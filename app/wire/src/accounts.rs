//! The roles of users, and the addresses of their pages.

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
    /// The names of all roles.
    pub const NAMES: [&str; 4] = ["viewer", "deployer", "operator", "balancer"];

    /// The role's name in JSON.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Viewer => "viewer",
            Self::Deployer { .. } => "deployer",
            Self::Operator => "operator",
            Self::Balancer => "balancer",
        }
    }

    /// The groups of a deployer; no other role has any.
    pub fn groups(&self) -> &[String] {
        if let Self::Deployer { groups } = self { groups } else { &[] }
    }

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
            Self::Deployer { groups } => write!(f, "deployer of {}", groups.join(", ")),
            Self::Viewer | Self::Operator | Self::Balancer => f.write_str(self.name()),
        }
    }
}

/// Path of the sign-in page.
pub const SIGN_IN_PAGE: &str = "/ui/sign-in";
/// Path of the list of users. Each user's page is below it.
pub const USERS_PAGE: &str = "/ui/users";
/// Path from which those pages load their data.
pub const CONSOLE_PATH: &str = "/ui/api/v1/users";
/// How the paths of their forms begin.
pub const FORMS_PREFIX: &str = "/ui/do/user-";
/// The cookie that brings the typed name back to the sign-in page after a failure.
pub const TYPED_NAME_COOKIE: &str = "ekiden_typed_name";
/// A POST makes a code with which one browser gets into a cluster without accounts.
pub const CODES_PATH: &str = "/ekiden/v1/sign-in-codes";
/// For how long such a code can be entered.
pub const CODE_MINUTES: i64 = 10;
/// After how many days without use the token of `ekiden login` ends.
pub const LOGIN_DAYS: i64 = 30;
/// For how many days any other token is valid, unless its request says otherwise.
pub const TOKEN_DAYS: i64 = 90;
/// The query parameter without which a session's cookie does not count. `proof.js` has the same name.
pub const PROOF_PARAMETER: &str = "ekiden_proof";
