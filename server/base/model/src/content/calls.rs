//! The HTTP requests with which Marathon and other agents reach an agent's store.
//!
//! All are POSTs to [`PATH`] and a name, with [`TOKEN`]. Bodies are JSON unless they carry blobs. A refusal is plain text: 404
//! for what the agent lacks, 422 for bad input, 507 for a full disk.

use serde::{Deserialize, Serialize};

use super::Digest;
use crate::lifetime::ImageCheck;
use crate::{TaskId, VolumeId};

/// What all paths begin with.
pub const PATH: &str = "/ekiden/v1/store/";
/// The header with [`super::messages::Keys::token`].
pub const TOKEN: &str = "ekiden-store-token";

/// Followed by a stage. Takes a bundle of blobs, plain or with gzip, and answers 204.
pub const UPLOAD: &str = "upload/";
/// Takes a list of [`Gap`]s, and answers with a bundle.
pub const DOWNLOAD: &str = "download";
/// Takes the [`Digest`] of a blob that has arrived damaged. The agent deletes its own if that is damaged too, and answers 204.
pub const VERIFY: &str = "verify";
/// Takes a [`Commit`], and answers with a [`Committed`].
pub const COMMIT: &str = "commit";
/// Takes a [`Read`], and answers with the bytes.
pub const READ: &str = "read";
/// Takes a [`Compare`], and answers with a [`Comparison`].
pub const COMPARE: &str = "compare";
/// Takes a [`Lookup`], and answers with a [`Found`].
pub const LOOKUP: &str = "lookup";
/// Takes a [`Bequest`], and answers with those of its paths at which the container has a volume of its image.
pub const BEQUEATH: &str = "bequeath";
/// Takes a list of names, and answers with those that are volumes of the engine.
pub const VOLUMES: &str = "volumes";

/// Makes a root of what has been uploaded. It is only cached until an order says otherwise.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Commit {
    /// The root.
    pub root: Digest,
    /// Where the uploader's blobs are: 1 to 64 letters and digits. Each group has its own.
    pub stage: String,
    /// Roots that the uploader may use. Only their blobs and those of the stage count as present, or a digest would be
    /// enough to get at a blob.
    pub known: Vec<Digest>,
}

/// How a [`Commit`] has ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Committed {
    /// The agent needs these first, and has room for them. While the root itself is lacking, that is the only one.
    Lacks(Vec<Gap>),
    /// All is on its disk, and synced.
    Whole(Summary),
}

/// A blob that is not whole yet.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Gap {
    /// The blob.
    pub digest: Digest,
    /// How many of its bytes have arrived.
    pub offset: u64,
}

/// What a root turns out to be.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Summary {
    /// Of all its blobs.
    pub bytes: u64,
    /// `None` for a tree.
    pub image: Option<ImageFacts>,
}

/// What an image says of itself.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImageFacts {
    /// Such as `linux/amd64`.
    pub platform: String,
    /// The paths of its `VOLUME`s, in order.
    pub volumes: Vec<String>,
}

/// Asks for a file of a tree.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Read {
    /// The tree.
    pub root: Digest,
    /// The digest of one of its files, or `root` for the list.
    pub blob: Digest,
}

/// Asks what a tree would change in a writable folder.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Compare {
    /// The folder.
    pub folder: Folder,
    /// The tree. The agent fetches it as for a launch.
    pub tree: Digest,
    /// Whether the conflicts are settled now, in favour of the tree.
    pub overwrites: bool,
    /// Whether its other changes are applied now, since no launch is going to.
    pub merges: bool,
}

/// What a tree is copied into.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Folder {
    /// A named volume.
    Volume(VolumeId),
}

/// The answer to a [`Compare`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Comparison {
    /// Whether a program had written to the folder.
    pub is_written: bool,
    /// The first 100 of the paths that the tree would add, replace or remove.
    pub changes: Vec<String>,
    /// How many of those there are in all.
    pub change_count: usize,
    /// The first 100 of the paths that both a program and the tree have changed.
    pub conflicts: Vec<String>,
    /// How many there are in all.
    pub count: usize,
    /// Why the tree could not be applied, if the disk is too full for it.
    #[serde(default)]
    pub shortage: Option<String>,
}

/// Asks an agent's engine what the name of an image means.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lookup {
    /// The name.
    pub image: String,
    /// As for `docker pull --platform`.
    pub platform: Option<String>,
    /// Whether the engine asks the registry.
    pub pull: Pull,
}

/// When an image is pulled.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Pull {
    /// Not at all.
    Never,
    /// If the engine lacks it.
    Missing,
    /// In any case.
    Always,
}

/// The answer to a [`Lookup`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Found {
    /// What its registry calls it; `None` if it has come from none.
    pub digest: Option<Digest>,
    /// What it says of itself.
    pub facts: ImageFacts,
    /// Its `HEALTHCHECK`. Agents before 0.28.0 do not tell.
    #[serde(default)]
    pub check: Option<ImageCheck>,
}

/// Has what a task's container keeps in its image's volumes copied into the empty volumes that the app's next task on this
/// agent has at the same paths. Until then, those count as a written own copy.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Bequest {
    /// The task, which runs.
    pub task: TaskId,
    /// The paths in its container.
    pub paths: Vec<String>,
}
