//! Responses of `/files/browse` and `/files/read`.

use serde::{Deserialize, Serialize};

/// An entry of a folder.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct FileEntry {
    /// The requested path, a slash, and the name of the entry.
    pub path: String,
    /// Number of hard links.
    pub nlink: u64,
    /// Size in bytes.
    pub size: u64,
    /// Time of the last change in seconds since the Unix epoch.
    pub mtime: f64,
    /// Type and permissions in the format of `ls`, such as `-rw-r--r--`.
    pub mode: String,
    /// Name of the owner.
    pub uid: String,
    /// Name of the group.
    pub gid: String,
}

/// A chunk of a file, as returned by `/files/read`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileChunk {
    /// Offset of the chunk in the file. For a request with offset -1, this is the size of the file.
    pub offset: u64,
    /// The content. Invalid UTF-8 is replaced.
    pub data: String,
}
