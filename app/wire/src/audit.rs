//! `GET /ekiden/v1/audit?user=&client_ip=&q=&outcome=`: the audit trail, paginated in the same way as
//! [`crate::history`].

use serde::{Deserialize, Serialize};

/// Path of the API.
pub const PATH: &str = "/ekiden/v1/audit";
/// Path of the console's page.
pub const PAGE_PATH: &str = "/ui/audit";
/// Path from which the console's audit page loads its data.
pub const CONSOLE_PATH: &str = "/ui/api/v1/audit";
/// A subject of the removal of the last user.
pub const OPENS_CLUSTER: &str = "open_cluster=true";

/// A request that changed something, or tried to.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    /// The entry's id, unique across the cluster.
    pub id: String,
    /// When the request ended.
    pub at_ms: u64,
    /// The user or principal who sent the request. This is `(cluster)` if the operator token was used, and null if the
    /// request had no valid credentials.
    pub user: Option<String>,
    /// Address of the client.
    pub client_ip: Option<String>,
    /// Method and path.
    pub request: String,
    /// The action, such as `SCALE_APP`. Null if the request path already implies the action, or if the request ended
    /// before the action was determined.
    pub action: Option<String>,
    /// Names of the apps, agents, frameworks or users that the request applied to.
    pub subjects: Vec<String>,
    /// The Marathon change records that this request created. Each record is identified by its version.
    pub changes: Vec<String>,
    /// Number of names omitted from `subjects`. If `action` is `TOO_MANY_FAILURES`, this is instead the number of
    /// failed anonymous requests that were not recorded because of the rate limit.
    pub omitted: u32,
    /// How the request ended.
    pub outcome: Outcome,
    /// The HTTP status; null if the client disconnected before the response.
    pub status: Option<u16>,
}

/// How a request ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Outcome {
    /// The request succeeded.
    Done,
    /// The caller lacked credentials or permission.
    Refused,
    /// The request was invalid or conflicted with the current state.
    Failed,
    /// The request may or may not have taken effect.
    Unknown,
}

impl Outcome {
    /// Every outcome.
    pub const ALL: [Self; 4] = [Self::Done, Self::Refused, Self::Failed, Self::Unknown];

    /// The name in JSON and in queries.
    pub fn name(self) -> &'static str {
        match self {
            Self::Done => "done",
            Self::Refused => "refused",
            Self::Failed => "failed",
            Self::Unknown => "unknown",
        }
    }

    /// Parses a name.
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|outcome| outcome.name() == name)
    }
}
