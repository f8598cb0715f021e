//! Bodies of error responses.

use serde::{Deserialize, Serialize};

use super::app::DeploymentRef;

/// Body of every error response.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ErrorBody {
    /// What is wrong.
    pub message: String,
    /// The same as a [`RefusalCode`](super::RefusalCode); omitted if there is none for it.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub code: String,
    /// The JSON parser's message, or validation errors grouped by field path. For "not found" errors, this is an empty
    /// list.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub details: Option<ErrorDetails>,
    /// The conflicting deployments, for status 409.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deployments: Option<Vec<DeploymentRef>>,
}

/// `details` of an error body.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum ErrorDetails {
    /// Message of the JSON parser.
    Text(String),
    /// Validation errors, with one entry per field path.
    Violations(Vec<Violation>),
}

/// All validation errors for one field of the request.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Violation {
    /// The path, such as `/`, `/container/docker/image` or `/constraints(0)`.
    pub path: String,
    /// Each entry is either a message or a message key such as `error.min`.
    pub errors: Vec<String>,
    /// A readable explanation of each entry in `errors`; omitted if those entries are already full sentences.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub explanations: Vec<String>,
    /// The [`RefusalCode`](super::RefusalCode) of each entry in `errors`, or an empty text. It ends with the last code.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub codes: Vec<String>,
}
