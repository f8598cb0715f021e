//! `/files/browse`, `/files/list`, `/files/read`, `/files/search` and `/files/download`. They serve sandboxes, and no
//! other files of this machine.
//!
//! `place` validates and opens paths; all reads use the handles it returns.

mod download;
mod listing;
pub(super) mod names;
mod place;
mod search;

use std::io::ErrorKind;

use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use tokio::fs::File;
use tokio::io::{AsyncReadExt, AsyncSeekExt, SeekFrom};
use wire::console::ListQuery;
use wire::mesos::v0::FileChunk;

use self::listing::Wanted;
use self::place::Place;
use super::{Api, Query, json};

/// Maximum number of bytes in the answer to one `/files/read`: sixteen pages.
const MAX_READ: u64 = 16 * 4_096;

/// Why a file is not served.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
enum Refusal {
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

impl IntoResponse for Refusal {
    fn into_response(self) -> Response {
        let status = match self {
            Refusal::Invalid(_) => StatusCode::BAD_REQUEST,
            Refusal::Forbidden(_) => StatusCode::FORBIDDEN,
            Refusal::NotFound(_) => StatusCode::NOT_FOUND,
            Refusal::Broken(_) => StatusCode::INTERNAL_SERVER_ERROR,
            Refusal::Busy(_) => StatusCode::SERVICE_UNAVAILABLE,
        };
        (status, self.to_string()).into_response()
    }
}

fn refused(path: &str, error: &std::io::Error) -> Refusal {
    match error.kind() {
        ErrorKind::NotFound | ErrorKind::NotADirectory => Refusal::NotFound(path.to_owned()),
        ErrorKind::PermissionDenied => Refusal::Forbidden(format!("'{path}' is not readable")),
        _ => Refusal::Broken(format!("Failed to read '{path}': {error}")),
    }
}

pub(super) async fn browse(api: &Api, query: &Query) -> Response {
    match blocking(api, query, |path, place| listing::entries(path, &place)).await {
        Ok(entries) => json(query, &entries),
        Err(refusal) => refusal.into_response(),
    }
}

/// Not in Mesos: paginated listing of a folder of any size, with the same parameters and response format as the console
/// lists. `offset` and `limit` override `page` and `size`.
pub(super) async fn list(api: &Api, query: &Query, text: &str) -> Response {
    let page = async {
        let count = |name: &str| match number(query, name)? {
            Some(value) => {
                let value = usize::try_from(value)
                    .map_err(|_| Refusal::Invalid(format!("Negative {name} provided: {value}.")))?;
                Ok(Some(value))
            }
            None => Ok(None),
        };
        let mut wanted = Wanted { list: ListQuery::from_query(text, ""), offset: count("offset")? };
        if let Some(limit) = count("limit")? {
            wanted.list.size = u32::try_from(limit).unwrap_or(u32::MAX);
        }
        blocking(api, query, move |path, place| listing::page(path, &place, &wanted)).await
    };
    match page.await {
        Ok(page) => json(query, &page),
        Err(refusal) => refusal.into_response(),
    }
}

pub(super) async fn read(api: &Api, query: &Query) -> Response {
    match chunk(api, query).await {
        Ok(chunk) => json(query, &chunk),
        Err(refusal) => refusal.into_response(),
    }
}

pub(super) async fn search(api: &Api, query: &Query) -> Response {
    match search::piece(api, query).await {
        Ok(found) => json(query, &found),
        Err(refusal) => refusal.into_response(),
    }
}

pub(super) async fn download(api: &Api, query: &Query, headers: &HeaderMap) -> Response {
    match download::whole(api, query, headers).await {
        Ok(response) => response,
        Err(refusal) => refusal.into_response(),
    }
}

/// Resolves the requested path and runs `work` on it, on a thread where it may block.
async fn blocking<T: Send + 'static>(
    api: &Api,
    query: &Query,
    work: impl FnOnce(&str, Place) -> Result<T, Refusal> + Send + 'static,
) -> Result<T, Refusal> {
    let path = match query.get("path") {
        Some(path) if !path.is_empty() => path.to_owned(),
        Some(_) | None => {
            return Err(Refusal::Invalid("Expecting 'path=value' in query.".to_owned()));
        }
    };
    let work_dir = api.shared.work_dir.clone();
    let agent = api.snapshot().id.as_ref().map(ToString::to_string);
    let done = tokio::task::spawn_blocking(move || {
        let place = Place::find(&work_dir, agent.as_deref(), &path)?;
        work(&path, place)
    });
    done.await.map_err(|error| Refusal::Broken(error.to_string()))?
}

async fn chunk(api: &Api, query: &Query) -> Result<FileChunk, Refusal> {
    let offset = number(query, "offset")?.unwrap_or(-1);
    let length = number(query, "length")?.unwrap_or(-1);
    let negative =
        |name: &str, value: i64| Refusal::Invalid(format!("Negative {name} provided: {value}."));
    if offset < -1 {
        return Err(negative("offset", offset));
    }
    if length < -1 {
        return Err(negative("length", length));
    }
    let (mut file, size) = open(api, query, "Cannot read a directory.").await?;
    let Ok(offset) = u64::try_from(offset) else {
        return Ok(FileChunk { offset: size, data: String::new() });
    };
    let wanted =
        u64::try_from(length).unwrap_or(u64::MAX).min(MAX_READ).min(size.saturating_sub(offset));
    let mut data = Vec::with_capacity(usize::try_from(wanted).unwrap_or(0));
    let path = query.get("path").unwrap_or_default();
    file.seek(SeekFrom::Start(offset)).await.map_err(|error| refused(path, &error))?;
    file.take(wanted).read_to_end(&mut data).await.map_err(|error| refused(path, &error))?;
    Ok(FileChunk { offset, data: String::from_utf8_lossy(&data).into_owned() })
}

fn number(query: &Query, name: &str) -> Result<Option<i64>, Refusal> {
    let parse = |text: &str| {
        text.parse().map_err(|_| Refusal::Invalid(format!("Failed to parse {name}: '{text}'.")))
    };
    query.get(name).map(parse).transpose()
}

async fn open(
    api: &Api,
    query: &Query,
    of_directory: &'static str,
) -> Result<(File, u64), Refusal> {
    let found = blocking(api, query, move |path, place| {
        let metadata = place.look(path)?.metadata().map_err(|error| refused(path, &error))?;
        if metadata.is_dir() {
            return Err(Refusal::Invalid(of_directory.to_owned()));
        }
        // Never open a device or a pipe. Check again after opening, because the file may have been replaced.
        let not_regular = || Refusal::Invalid(format!("'{path}' is not a regular file"));
        if !metadata.is_file() {
            return Err(not_regular());
        }
        let file = place.open(path)?;
        let metadata = file.metadata().map_err(|error| refused(path, &error))?;
        if metadata.is_file() { Ok((file, metadata.len())) } else { Err(not_regular()) }
    });
    let (file, size) = found.await?;
    Ok((File::from_std(file), size))
}

#[cfg(test)]
mod tests;
