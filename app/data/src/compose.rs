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
    /// The folder that the text has come from.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub folder: Option<Folder>,
    /// Whether the user is still typing. Then no image is looked up, so the plan is only to be shown.
    pub is_draft: bool,
}

/// A folder on the user's machine.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Folder {
    pub name: String,
    /// By their paths within it.
    pub files: BTreeMap<String, Listed>,
}

/// A file of a [`Folder`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Listed {
    /// In bytes.
    pub size: u64,
    /// The digits of its SHA-256.
    pub digest: String,
    /// Whether it begins like a script or a program. Browsers do not tell a file's mode.
    pub is_program: bool,
    /// In Base64, once a plan has named it as unread.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub content: Option<String>,
}

/// A file or a folder that has to be in the content store before the requests are sent.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Upload {
    pub root: String,
    pub group: String,
    pub name: String,
    /// The blob of the root.
    pub list: String,
    /// The blobs that were given as text, by the digits of their SHA-256. All others are files of the [`Folder`].
    pub texts: BTreeMap<String, String>,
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
    /// The files of the folder whose content is needed. Until that is sent too, the rest of the plan means nothing.
    #[serde(default)]
    pub unread: Vec<String>,
    #[serde(default)]
    pub uploads: Vec<Upload>,
    /// Whether the agents have looked for one of the images in vain.
    #[serde(default)]
    pub lacks_image: bool,
    /// Where the project would start empty beside the data of one that has been taken down.
    #[serde(default)]
    pub left_behind: Vec<wire::volumes::LeftBehind>,
    /// The compose files of the folder, once they could be translated. A project that exists is given these.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source: Option<wire::projects::Source>,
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
