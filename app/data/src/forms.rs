//! What a form under `/ui/do` answers when the page's program has submitted it.

use serde::{Deserialize, Serialize};

/// The form was accepted.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Accepted {
    /// The page that shows the result.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
    /// Whether that page has to be loaded anew, because the user's own session or role has changed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub reloads: bool,
    /// What has been done, if the page cannot say it as exactly.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub notice: Option<String>,
    /// A new token, which is never sent again.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub token: Option<String>,
}

impl std::fmt::Debug for Accepted {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Accepted").field("next", &self.next).finish_non_exhaustive()
    }
}

/// The form has changed nothing.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rejected {
    pub message: String,
    /// The name of the input that is at fault.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub field: Option<String>,
}

impl From<String> for Rejected {
    fn from(message: String) -> Self {
        Self { message, field: None }
    }
}
