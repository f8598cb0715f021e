//! What a pasted compose file or `docker run` line would create.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::Fit;

/// Takes a [`Pasted`] by POST, and answers with a [`Plan`]. It changes nothing.
pub const PATH: &str = "/ui/api/v1/compose";

/// The text, and what the user has added to it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Pasted {
    pub text: String,
    /// The group for the services. If it is empty, that is named after the project, and is in `parent`.
    pub group: String,
    pub parent: String,
    pub variables: BTreeMap<String, String>,
    /// Texts by their paths, without `./`.
    pub files: BTreeMap<String, String>,
    /// Of the remarks: `en` or `zh-CN`.
    pub lang: String,
}

/// A refusal is an ordinary answer, because the console asks while one types.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Plan {
    pub group: String,
    /// In the order of their start.
    pub items: Vec<Item>,
    /// The paths of the secrets that are stored.
    pub secrets: Vec<String>,
    /// The variables to ask for.
    pub variables: Vec<String>,
    /// The files to ask for.
    pub files: Vec<String>,
    pub warnings: Vec<Remark>,
    pub refusal: Option<Remark>,
    pub fit: Option<Fit>,
    /// The path and the body of each PUT that creates all this, in order.
    pub requests: Vec<(String, String)>,
}

/// An app or a job.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Item {
    pub id: String,
    pub role: Role,
    pub image: String,
    pub instances: u32,
    pub cpus: f64,
    pub mem: f64,
    /// The name and the size of each named volume.
    pub volumes: Vec<(String, u32)>,
    /// Such as `8080 → 80`.
    pub ports: Vec<String>,
}

/// When an item runs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Role {
    App,
    /// A job that the deployment waits for.
    Step,
    /// A job that somebody has to start.
    OnDemand,
    /// A job with this line of cron.
    Scheduled(String),
}

/// A warning, or the reason for a refusal.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Remark {
    /// In the pasted text; 0 if it is about no line of that.
    pub line: usize,
    pub key: String,
    pub text: String,
}
