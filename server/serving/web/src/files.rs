//! `/files/browse`, `/files/list`, `/files/read`, `/files/search` and `/files/download`. They serve sandboxes and the
//! agent's log, and no other files of this machine.
//!
//! `sandbox_file` validates and opens paths; all reads use the handles it returns.

mod download;
mod lines_request;
mod listing;
pub mod names;
mod sandbox_file;
mod search;

use std::io::ErrorKind;
use std::os::fd::AsRawFd as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use console_data::ListQuery;
use proto::mesos::v1::agent::response::ListFiles;
use tokio::fs::File;
use tokio::io::{AsyncReadExt, AsyncSeekExt, SeekFrom};
use tokio::sync::Semaphore;
use wire::mesos::v0::FileChunk;

pub use self::download::range_start;
pub use self::lines_request::LinesRequest;
use self::listing::PageRequest;
use self::sandbox_file::SandboxFile;
use super::json;
use crate::operator::transport::Rejection;
use crate::query::Query;

/// Maximum number of bytes that one `/files/read` returns: sixteen 4 KiB pages.
pub const MAX_READ: u64 = 16 * 4_096;
/// Maximum number of requests that may wait for a file to grow; further requests are answered immediately.
const MAX_WAITING: usize = 256;
/// Maximum number of file searches that may run at once. Further searches wait for their turn.
const MAX_SEARCHING: usize = 2;

/// Tells the file endpoints which files to serve. The endpoints are not only for the agent: the master uses them to
/// serve its log.
pub trait Source: Sync {
    /// Returns the location on disk of a served file that is outside the sandboxes. The log is the only such file, so
    /// the result is `None` for any other `path`.
    fn file(&self, path: &str) -> Option<String>;

    /// The path in another sandbox that `path` stands for, if it does.
    fn redirect(&self, _path: &str) -> Option<String> {
        None
    }

    /// The work directory and the agent id, which together locate the sandboxes to serve.
    fn sandboxes(&self) -> Option<(PathBuf, Option<String>)> {
        None
    }
}

/// A source whose files can also be followed and searched.
pub trait Sandboxes: Source {
    /// The limits that all requests share.
    fn limits(&self) -> &Limits;

    /// Whether the process is about to stop, so that nobody should wait for a file any longer.
    fn is_stopping(&self) -> bool;
}

/// Limits how many requests wait for a file to grow, and how many search one.
#[derive(Debug)]
pub struct Limits {
    waiting: Semaphore,
    searching: Arc<Semaphore>,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            waiting: Semaphore::new(MAX_WAITING),
            searching: Arc::new(Semaphore::new(MAX_SEARCHING)),
        }
    }
}

/// Why a file is not served.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum FileError {
    #[error("{0}")]
    Invalid(String),
    #[error("{0}")]
    Forbidden(String),
    #[error("'{0}' not found")]
    NotFound(String),
    #[error("{0}")]
    Broken(String),
    #[error("{0}")]
    Busy(String),
}

impl IntoResponse for FileError {
    fn into_response(self) -> Response {
        Rejection::from(self).into_response()
    }
}

impl From<FileError> for Rejection {
    fn from(refusal: FileError) -> Self {
        let status = match refusal {
            FileError::Invalid(_) => StatusCode::BAD_REQUEST,
            FileError::Forbidden(_) => StatusCode::FORBIDDEN,
            FileError::NotFound(_) => StatusCode::NOT_FOUND,
            FileError::Broken(_) => StatusCode::INTERNAL_SERVER_ERROR,
            FileError::Busy(_) => StatusCode::SERVICE_UNAVAILABLE,
        };
        Self::new(status, refusal.to_string())
    }
}

fn refused(path: &str, error: &std::io::Error) -> FileError {
    match error.kind() {
        ErrorKind::NotFound | ErrorKind::NotADirectory => FileError::NotFound(path.to_owned()),
        ErrorKind::PermissionDenied => FileError::Forbidden(format!("'{path}' is not readable")),
        _ => FileError::Broken(format!("Failed to read '{path}': {error}")),
    }
}

pub async fn browse(api: &impl Source, query: &Query) -> Response {
    match blocking(api, path_in(query), |path, sandbox_file| listing::entries(path, &sandbox_file))
        .await
    {
        Ok(entries) => json(query, &entries),
        Err(refusal) => refusal.into_response(),
    }
}

/// Lists a folder of any size, page by page. Mesos does not have this endpoint. The parameters and the response format
/// are the same as for the console's lists. `offset` and `limit` override `page` and `size`.
pub async fn list(api: &impl Sandboxes, query: &Query, text: &str) -> Response {
    let page = async {
        let count = |name: &str| match number(query, name)? {
            Some(value) => {
                let value = usize::try_from(value).map_err(|_| {
                    FileError::Invalid(format!("Negative {name} provided: {value}."))
                })?;
                Ok(Some(value))
            }
            None => Ok(None),
        };
        let mut request =
            PageRequest { list: ListQuery::from_query(text, ""), offset: count("offset")? };
        if let Some(limit) = count("limit")? {
            request.list.size = u32::try_from(limit).unwrap_or(u32::MAX);
        }
        blocking(api, path_in(query), move |path, sandbox_file| {
            listing::page(path, &sandbox_file, &request)
        })
        .await
    };
    match page.await {
        Ok(page) => json(query, &page),
        Err(refusal) => refusal.into_response(),
    }
}

pub async fn read(api: &impl Source, query: &Query) -> Response {
    match chunk(api, query).await {
        Ok(chunk) => json(query, &chunk),
        Err(refusal) => refusal.into_response(),
    }
}

pub async fn search(api: &impl Sandboxes, query: &Query) -> Response {
    match search::next_match(api, query).await {
        Ok(found) => json(query, &found),
        Err(refusal) => refusal.into_response(),
    }
}

pub async fn download(api: &impl Sandboxes, query: &Query, headers: &HeaderMap) -> Response {
    match download::respond(api, query, headers).await {
        Ok(response) => response,
        Err(refusal) => refusal.into_response(),
    }
}

/// Like [`download()`], but never waits for the file to grow.
pub async fn download_now(
    api: &impl Source,
    query: &Query,
    headers: &HeaderMap,
) -> Result<Response, FileError> {
    let opened = open(api, path_in(query), "Cannot download a directory.").await?;
    download::send(opened, query, headers).await
}

/// Runs `work` where it may block, with a path that leads to this folder of a sandbox whatever the task renames meanwhile.
pub async fn in_folder<T: Send + 'static>(
    api: &impl Source,
    path: &str,
    work: impl FnOnce(&Path) -> std::io::Result<T> + Send + 'static,
) -> Result<T, FileError> {
    blocking(api, path, |path, folder| {
        let handle = folder.open_for_metadata(path)?;
        work(format!("/proc/self/fd/{}/.", handle.as_raw_fd()).as_ref())
            .map_err(|it| refused(path, &it))
    })
    .await
}

/// LIST_FILES.
pub async fn list_v1(api: &impl Source, path: &str) -> Result<ListFiles, FileError> {
    let file_infos =
        blocking(api, path, |path, sandbox_file| listing::infos(path, &sandbox_file)).await?;
    Ok(ListFiles { file_infos })
}

/// Resolves the requested path to a file, and runs `work` on that file. Both steps run on a thread where blocking is
/// allowed.
async fn blocking<T: Send + 'static>(
    api: &impl Source,
    path: &str,
    work: impl FnOnce(&str, SandboxFile) -> Result<T, FileError> + Send + 'static,
) -> Result<T, FileError> {
    if path.is_empty() {
        return Err(FileError::Invalid("Expecting 'path=value' in query.".to_owned()));
    }
    let redirected = api.redirect(path);
    let (file, sandboxes, path) = (api.file(path), api.sandboxes(), path.to_owned());
    let done = tokio::task::spawn_blocking(move || {
        let sandbox_file = match (file, sandboxes) {
            (Some(file), _) => SandboxFile::of_file(Path::new(&file), &path)?,
            (None, Some((work_dir, agent))) => SandboxFile::find(
                &work_dir,
                agent.as_deref(),
                redirected.as_ref().unwrap_or(&path),
            )?,
            (None, None) => return Err(FileError::NotFound(path)),
        };
        work(&path, sandbox_file)
    });
    done.await.map_err(|error| FileError::Broken(error.to_string()))?
}

async fn chunk(api: &impl Source, query: &Query) -> Result<FileChunk, FileError> {
    let offset = number(query, "offset")?.unwrap_or(-1);
    let length = number(query, "length")?.unwrap_or(-1);
    let negative =
        |name: &str, value: i64| FileError::Invalid(format!("Negative {name} provided: {value}."));
    if offset < -1 {
        return Err(negative("offset", offset));
    }
    if length < -1 {
        return Err(negative("length", length));
    }
    let (offset, length) = (u64::try_from(offset).ok(), u64::try_from(length).ok());
    let (size, data) = part(api, path_in(query), offset.unwrap_or(u64::MAX), length).await?;
    Ok(FileChunk { offset: offset.unwrap_or(size), data: String::from_utf8_lossy_owned(data) })
}

/// Returns a file's size, and up to [`MAX_READ`] bytes of its content.
pub async fn part(
    api: &impl Source,
    path: &str,
    offset: u64,
    length: Option<u64>,
) -> Result<(u64, Vec<u8>), FileError> {
    let (mut file, size) = open(api, path, "Cannot read a directory.").await?;
    let offset = offset.min(size);
    let count = length.unwrap_or(u64::MAX).min(MAX_READ).min(size - offset);
    let mut data = Vec::with_capacity(usize::try_from(count).unwrap_or(0));
    file.seek(SeekFrom::Start(offset)).await.map_err(|error| refused(path, &error))?;
    file.take(count).read_to_end(&mut data).await.map_err(|error| refused(path, &error))?;
    Ok((size, data))
}

/// A file and its size; `None` if it does not exist.
pub async fn open_if_present(
    api: &impl Sandboxes,
    path: &str,
) -> Result<Option<(File, u64)>, FileError> {
    match open(api, path, "Cannot read a directory.").await {
        Err(FileError::NotFound(_)) => Ok(None),
        opened => opened.map(Some),
    }
}

pub fn path_in(query: &Query) -> &str {
    query.get("path").unwrap_or_default()
}

fn number(query: &Query, name: &str) -> Result<Option<i64>, FileError> {
    let parse = |text: &str| {
        text.parse().map_err(|_| FileError::Invalid(format!("Failed to parse {name}: '{text}'.")))
    };
    query.get(name).map(parse).transpose()
}

async fn open(
    api: &impl Source,
    path: &str,
    directory_error: &'static str,
) -> Result<(File, u64), FileError> {
    let found = blocking(api, path, move |path, sandbox_file| {
        let metadata = sandbox_file
            .open_for_metadata(path)?
            .metadata()
            .map_err(|error| refused(path, &error))?;
        if metadata.is_dir() {
            return Err(FileError::Invalid(directory_error.to_owned()));
        }
        // Check the file type before opening, so that a device or a pipe is not opened. Check it again after opening,
        // because the file may have been replaced in between.
        let not_regular = || FileError::Invalid(format!("'{path}' is not a regular file"));
        if !metadata.is_file() {
            return Err(not_regular());
        }
        let file = sandbox_file.open(path)?;
        let metadata = file.metadata().map_err(|error| refused(path, &error))?;
        if metadata.is_file() { Ok((file, metadata.len())) } else { Err(not_regular()) }
    });
    let (file, size) = found.await?;
    Ok((File::from_std(file), size))
}

#[cfg(test)]
mod tests;
