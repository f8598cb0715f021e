//! JSON types that describe stored secrets. They never contain secret values.

use serde::{Deserialize, Serialize};

/// URL path that lists the secrets. To set or delete a secret, append the secret's path.
pub const PATH: &str = "/ekiden/v1/secrets";

/// Maximum size of a value in bytes.
pub const MAX_BYTES: usize = 64 * 1_024;

/// For how many days a value that was replaced or removed can be brought back.
pub const FORMER_DAYS: u32 = 7;

/// How many such values a secret has at most.
pub const MAX_FORMER: usize = 10;

/// All secrets, ordered by path.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct List {
    /// The secrets.
    pub secrets: Vec<Summary>,
}

/// A secret's metadata.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Summary {
    /// The secret's path, such as `/team/db`.
    pub path: String,
    /// When the value was last set; `None` if the secret cannot be decrypted.
    pub changed_at: Option<String>,
    /// Whether the deployers of the groups below its own may use it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub shared: bool,
    /// Ids of the apps that use it.
    pub used_by: Vec<String>,
    /// Those of them that are jobs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub jobs: Vec<String>,
    /// The error that prevents tasks from using this secret, if any.
    pub error: Option<String>,
}

/// Whether the consoles propose to keep a variable of this name as a secret. Nothing is shown or hidden by it.
pub fn is_proposed_for(variable: &str) -> bool {
    let name = variable.to_uppercase();
    ["PASS", "_PW", "SECRET", "TOKEN", "KEY", "CREDENTIAL", "PRIVATE"]
        .iter()
        .any(|it| name.contains(it))
}
