//! The content store on port 8080: images and files that the agents keep for the cluster.

use serde::{Deserialize, Serialize};

/// `GET` has a [`Listing`], which `?group=` narrows. Below it, by the digest of a root:
/// * `PUT DIGEST` takes a [`Claim`], and answers 200 with the [`Item`] or 202 with a [`Lack`].
/// * `POST DIGEST/blobs?group=&agent=` takes a bundle.
/// * `GET DIGEST/blobs/BLOB` has the list of a tree, or one of its files.
/// * `DELETE DIGEST?name=` removes a pushed image.
pub const PATH: &str = "/ekiden/v1/content";
/// Takes a [`Lookup`], and answers with a [`Found`].
pub const LOOKUP_PATH: &str = "/ekiden/v1/images/lookup";
/// Takes a [`Compare`], and answers with [`Comparisons`].
pub const COMPARE_PATH: &str = "/ekiden/v1/folders/compare";

/// What the store has.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Listing {
    /// Why it takes nothing now; `None` if some agent could hold an upload.
    pub unavailable: Option<String>,
    /// The newest first.
    pub items: Vec<Item>,
    /// The data that keeps apps on their machines.
    pub ties: Vec<Tie>,
    /// What the agents with an engine run, such as `linux/amd64`.
    #[serde(default)]
    pub platforms: Vec<String>,
}

/// An image, or a tree of files.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Item {
    /// Of its root.
    pub digest: String,
    pub bytes: u64,
    /// `None` for a tree.
    pub image: Option<Image>,
    /// Empty if it was found on an agent, and nobody has uploaded it since.
    pub names: Vec<Name>,
    /// The agents that hold it and can be reached.
    pub hosts: Vec<String>,
    pub is_offsite: bool,
    /// The apps and jobs whose present definitions name it.
    pub used_by: Vec<String>,
    /// Why a copy could not be made.
    pub problem: Option<String>,
}

/// What only an image has.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Image {
    /// Such as `linux/amd64`.
    pub platform: String,
    /// The paths of its `VOLUME`s.
    pub volumes: Vec<String>,
}

/// Under which name a group has uploaded an item.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Name {
    pub group: String,
    /// `ekiden.invalid/shop/web:1.4` for an image, or what a tree is called.
    pub name: String,
    /// Whether it stays until somebody removes it.
    pub is_pushed: bool,
    /// As in the [`Claim`].
    pub source: Option<String>,
    pub at_ms: i64,
}

/// Asks that a group may use a root.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Claim {
    /// A group, or the id of an app that is in none.
    pub group: String,
    /// As in [`Name`]. That of an image lies within the group.
    pub name: String,
    #[serde(default)]
    pub is_pushed: bool,
    /// That of an image, so that one for other processors is refused before its upload.
    #[serde(default)]
    pub platform: Option<String>,
    /// The id that the uploader's engine has for an image, by which it need not read that again.
    #[serde(default)]
    pub source: Option<String>,
}

/// What has to be uploaded before a claim is repeated.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lack {
    /// The id of the agent that takes it.
    pub agent: String,
    pub blobs: Vec<Gap>,
}

/// A blob that is not whole yet.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Gap {
    pub digest: String,
    /// How many of its bytes have arrived.
    pub offset: u64,
}

/// Data on one machine that came about through a writable folder, or an image's `VOLUME`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tie {
    pub app: String,
    pub host: String,
    /// The path of a named volume that is not known to be unwritten; `None` for the own volumes of instances.
    pub volume: Option<String>,
    /// Where the folders of instances are on the machine, if they have yet to become volumes.
    pub folder: Option<String>,
}

/// Asks what the name of an image means to the agents.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Lookup {
    /// The app or job that it is for. The agents on which that runs are asked first.
    pub app: String,
    pub image: String,
    #[serde(default)]
    pub platform: Option<String>,
    #[serde(default)]
    pub pull: Pull,
}

/// When a registry is asked.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Pull {
    Never,
    /// If none of the agents that are asked has the image.
    #[default]
    Missing,
    Always,
}

/// The answer to a [`Lookup`]. One that finds nothing gets 404, with the engine's message.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Found {
    /// What its registry calls it; `None` if it has come from none.
    pub digest: Option<String>,
    pub image: Image,
    /// The member `Healthcheck` of its configuration; `None` if no agent has told.
    #[serde(default)]
    pub healthcheck: Option<serde_json::Value>,
}

/// What a deploy does to a writable folder once a program has written to it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum FolderPolicy {
    /// The files on the cluster are data, and stay as they are.
    Keep,
    /// They are source, and get the user's changes.
    Sync,
}

impl FolderPolicy {
    pub const ALL: [Self; 2] = [Self::Keep, Self::Sync];

    pub fn name(self) -> &'static str {
        match self {
            Self::Keep => "keep",
            Self::Sync => "sync",
        }
    }
}

/// Asks what a tree would change in a writable folder.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Compare {
    /// An app or a job that mounts the folder, or is going to.
    pub app: String,
    /// As in its definition: `volume:NAME@DIGEST` or `copy:NAME@DIGEST`.
    pub host_path: String,
    /// Is stored for the folder first.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub policy: Option<FolderPolicy>,
    /// Whether the tree's files replace the conflicts now. Only for a folder with the policy `sync`.
    #[serde(default)]
    pub overwrite: bool,
}

/// The answer to a [`Compare`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Comparisons {
    /// `None` until somebody has chosen.
    pub policy: Option<FolderPolicy>,
    /// One for each volume in which a program has written to the folder.
    pub written: Vec<Comparison>,
}

/// How a tree differs from a written folder on one machine.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Comparison {
    pub host: String,
    /// The first 100 paths that the tree would add, replace or remove, with the conflicts among them.
    pub changes: Vec<String>,
    /// How many changes there are in all.
    pub change_count: usize,
    /// The first 100 paths that both a program and the tree have changed.
    pub conflicts: Vec<String>,
    /// How many conflicts there are in all.
    pub count: usize,
}
