//! One-off containers, and what a session can do beyond those of Mesos.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// Followed by the id of an app or a job: `POST` takes a [`OneOff`], and returns the job that runs it.
pub const ONE_OFFS_PATH: &str = "/ekiden/v1/one-offs";

/// The keys that a session takes in `container.docker.parameters`.
pub mod parameter {
    /// The folder in which its program starts.
    pub const WORKDIR: &str = "workdir";
    /// With the value `true`, it has the streams of a one-off container's own program.
    pub const ATTACH: &str = "attach";
    /// Its input and output are those of a connection to this TCP port of the container.
    pub const CONNECT: &str = "connect";
    /// Its output is the [`super::PathFacts`] of this path, or `null`.
    pub const STAT: &str = "stat";
    /// Its output is a tar archive of this path.
    pub const READ: &str = "read";
    /// Its input is a tar archive, which is unpacked in this folder.
    pub const WRITE: &str = "write";
    /// Like [`WRITE`], and the files then belong to the container's user.
    pub const WRITE_AS_USER: &str = "write-as-user";
}

/// How a one-off container differs from those of its app.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct OneOff {
    /// The arguments of the entry point. Without any, it gets the app's.
    pub command: Vec<String>,
    /// Takes the place of the app's entry point, and of its command. It may be empty.
    pub entrypoint: Option<Vec<String>>,
    /// More variables.
    pub env: BTreeMap<String, String>,
    /// As for `docker run --user`.
    pub user: Option<String>,
    /// The folder in which it starts.
    pub workdir: Option<String>,
    /// Whether it has a terminal.
    pub tty: bool,
}

/// What is at a path in a container.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct PathFacts {
    /// False for a link to a folder.
    pub is_folder: bool,
    /// For a link, the absolute path to which it leads in the end.
    pub link_target: Option<String>,
}
