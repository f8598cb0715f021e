//! Files to fetch into a sandbox: `fetch` of an app.

use serde::{Deserialize, Serialize};

/// An element of `fetch` in requests.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PostedFetch {
    /// URI of the file.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub uri: Option<String>,
    /// Whether to unpack archives, `true` by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub extract: Option<bool>,
    /// Whether to make the file executable, `false` by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub executable: Option<bool>,
    /// Whether to use the agent's cache, `false` by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cache: Option<bool>,
    /// Destination path in the sandbox; called `outputFile` in Marathon 1.4.
    #[serde(alias = "outputFile", skip_serializing_if = "Option::is_none")]
    pub dest_path: Option<String>,
}

/// An element of `fetch` in responses.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Fetch {
    /// URI of the file.
    pub uri: String,
    /// Whether archives are unpacked.
    pub extract: bool,
    /// Whether the file is made executable.
    pub executable: bool,
    /// Whether the agent's cache is used.
    pub cache: bool,
    /// Destination path in the sandbox.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dest_path: Option<String>,
}
