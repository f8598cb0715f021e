//! Requests for sandbox files. Both consoles use them.

use console_data::{FileEntry, FilePart, Folder, Found, ListQuery, PartQuery, SearchQuery, escape};
use kit::api::Pending;
use kit::backend::ConsoleError;
#[cfg(not(feature = "hydrate"))]
use kit::backend::FilesBackend;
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
    #[cfg(feature = "hydrate")]
    return Box::pin(load_sandbox(query, folder, read));
    #[cfg(not(feature = "hydrate"))]
    kit::api::ask::<dyn FilesBackend, _, _>(move |backend| {
        let folder = |agent, path, list| backend.folder(agent, path, list);
        let read = |query| backend.read(query);
        Box::pin(load_sandbox(query, folder, read))
    })
}

async fn load_sandbox<F, R, FF, RF>(
    query: SandboxQuery,
    folder: F,
    read: R,
) -> Result<Sandbox, ConsoleError>
where
    F: Fn(String, String, ListQuery) -> FF + Send,
    R: Fn(PartQuery) -> RF + Send,
    FF: Future<Output = Result<Folder, ConsoleError>> + Send,
    RF: Future<Output = Result<FilePart, ConsoleError>> + Send,
{
    let folder = folder(query.agent.clone(), query.path.clone(), query.list).await?;
    let Some(name) = query.file else { return Ok(Sandbox { folder, opened: None }) };
    let path = join(&query.path, &name);
    let offset = query.offset.map_or(-1, |offset| i64::try_from(offset).unwrap_or(i64::MAX));
    let part_query =
        PartQuery { agent: query.agent, path: path.clone(), offset, length: WINDOW, wait: 0 };
    let part = read(part_query).await?;
    Ok(Sandbox { folder, opened: Some(Opened { path, part }) })
}

/// Whether an entry is a folder.
pub fn is_folder(entry: &FileEntry) -> bool {
    entry.mode.starts_with('d')
}

/// Name of an entry without its folder.
pub fn name(entry: &FileEntry) -> &str {
    entry.path.rsplit('/').next().unwrap_or(&entry.path)
}

/// Loads one page of a folder on an agent.
#[cfg(feature = "hydrate")]
fn folder(agent: String, path: String, list: ListQuery) -> Pending<Folder> {
    kit::api::fetch::json(format!("{}&{}", address(&agent, "folder", &path), list.to_query("")))
}

/// Loads a part of a file on an agent.
pub fn read(query: PartQuery) -> Pending<FilePart> {
    #[cfg(feature = "hydrate")]
    return kit::api::fetch::json(format!(
        "{}&offset={}&length={}&wait={}",
        address(&query.agent, "read", &query.path),
        query.offset,
        query.length,
        query.wait
    ));
    #[cfg(not(feature = "hydrate"))]
    kit::api::ask::<dyn FilesBackend, _, _>(move |backend| backend.read(query))
}

/// Finds the next match in a file on an agent. If only part of the file was searched, returns the offset from which to
/// continue.
pub fn search(query: SearchQuery) -> Pending<Found> {
    #[cfg(feature = "hydrate")]
    return kit::api::fetch::json(format!(
        "{}&text={}&offset={}&back={}",
        address(&query.agent, "search", &query.path),
        escape(&query.text),
        query.offset,
        query.is_backward
    ));
    #[cfg(not(feature = "hydrate"))]
    kit::api::ask::<dyn FilesBackend, _, _>(move |backend| backend.search(query))
}
