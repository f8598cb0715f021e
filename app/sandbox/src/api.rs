//! Requests for sandbox files. Both consoles use them.

use console_data::{FileEntry, FilePart, Folder, FolderQuery, ListQuery, PartQuery, escape};
use kit::api::Pending;
use serde::{Deserialize, Serialize};

/// Number of bytes to load when a file is opened, and each time the user scrolls past the loaded part.
pub const WINDOW: u64 = 32_768;

/// What to show on a sandbox page.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SandboxQuery {
    /// Id of the agent.
    pub agent: String,
    /// Path of the folder.
    pub path: String,
    /// Filter, sort order and page of the folder's entries.
    pub list: ListQuery,
    /// Name of the open file in that folder.
    pub file: Option<String>,
    /// File offset to start at; `None` shows the end of the file.
    pub offset: Option<u64>,
}

/// A folder listing and the open file, if any.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Sandbox {
    /// One page of the folder's entries.
    pub folder: Folder,
    /// The open file.
    pub opened: Option<Opened>,
}

/// A part of an open file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Opened {
    /// Full path of the file.
    pub path: String,
    /// The loaded part.
    pub part: FilePart,
}

/// URL for a file operation on an agent. `operation` is the URL path segment that names the operation: `read`, `list`
/// or `download`.
pub fn address(agent: &str, operation: &str, path: &str) -> String {
    format!("/ui/api/v1/agents/{}/files/{operation}?path={}", escape(agent), escape(path))
}

/// Full path of a file in a folder.
pub fn join(folder: &str, name: &str) -> String {
    format!("{}/{name}", folder.trim_end_matches('/'))
}

/// Loads the folder and the open file.
pub fn sandbox(query: SandboxQuery) -> Pending<Sandbox> {
    let SandboxQuery { agent, path, list, file, offset } = query;
    let open_file = file.map(|name| {
        let path = join(&path, &name);
        let offset = offset.map_or(-1, |offset| i64::try_from(offset).unwrap_or(i64::MAX));
        let part =
            PartQuery { agent: agent.clone(), path: path.clone(), offset, length: WINDOW, wait: 0 };
        (path, kit::read(part))
    });
    let folder = kit::read(FolderQuery { agent, path, list });
    Box::pin(async move {
        let folder = folder.await?;
        let opened = match open_file {
            Some((path, part)) => Some(Opened { path, part: part.await? }),
            None => None,
        };
        Ok(Sandbox { folder, opened })
    })
}

/// Whether an entry is a folder.
pub fn is_folder(entry: &FileEntry) -> bool {
    entry.mode.starts_with('d')
}

/// Name of an entry without its folder.
pub fn name(entry: &FileEntry) -> &str {
    entry.path.rsplit('/').next().unwrap_or(&entry.path)
}
