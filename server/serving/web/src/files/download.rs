//! `/files/download`: streams a file or a part of it, without buffering it in memory.
//!
//! Not in Mesos: with `wait=<seconds>` and a range that starts at the end of the file, the response is delayed until
//! the file grows. A client that tails the file therefore gets each new line immediately.

use std::time::Duration;

use axum::body::Body;
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use tokio::fs::File;
use tokio::io::{AsyncReadExt, AsyncSeekExt, SeekFrom};
use tokio::time::{Instant, sleep};
use tokio_util::io::ReaderStream;

use super::{FileError, Sandboxes, number, open, path_in, refused};
use crate::query::Query;

/// Upper limit of the `wait` query parameter.
const MAX_WAIT: Duration = Duration::from_secs(5);
/// Polling interval while waiting.
const POLL: Duration = Duration::from_millis(20);
/// Reopen the path after this many polls, in case the log was rotated.
const REOPEN_EVERY: u32 = 10;

pub(super) async fn respond(
    api: &impl Sandboxes,
    query: &Query,
    headers: &HeaderMap,
) -> Result<Response, FileError> {
    send(open_and_wait(api, query, headers).await?, query, headers).await
}

pub(super) async fn send(
    (mut file, size): (File, u64),
    query: &Query,
    headers: &HeaderMap,
) -> Result<Response, FileError> {
    let path = query.get("path").unwrap_or_default();
    let base = path.trim_end_matches('/').rsplit('/').next().unwrap_or_default();
    let (status, first, length) = match range(headers, size) {
        Range::Whole => {
            let first = start_of_kept(&file).await.unwrap_or(0).min(size);
            (StatusCode::OK, first, size - first)
        }
        Range::Part { first, last } => (StatusCode::PARTIAL_CONTENT, first, last - first + 1),
        Range::Outside => {
            let size = format!("bytes */{size}");
            return Ok((StatusCode::RANGE_NOT_SATISFIABLE, [(header::CONTENT_RANGE, size)])
                .into_response());
        }
    };
    file.seek(SeekFrom::Start(first)).await.map_err(|error| refused(path, &error))?;
    let body = Body::from_stream(ReaderStream::with_capacity(file.take(length), 64 << 10));
    let mut response = (status, body).into_response();
    let response_headers = response.headers_mut();
    response_headers.insert(header::CONTENT_LENGTH, HeaderValue::from(length));
    response_headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(content_type(base)));
    response_headers.insert(header::ACCEPT_RANGES, HeaderValue::from_static("bytes"));
    response_headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    if status == StatusCode::PARTIAL_CONTENT
        && let Ok(range) =
            HeaderValue::try_from(format!("bytes {first}-{}/{size}", first + length - 1))
    {
        response_headers.insert(header::CONTENT_RANGE, range);
    }
    response_headers.insert(header::CONTENT_DISPOSITION, disposition(base));
    Ok(response)
}

/// Output that has been deleted would be sent as zeros, and may be far larger than the disk.
async fn start_of_kept(file: &File) -> Option<u64> {
    let file = file.try_clone().await.ok()?.into_std().await;
    tokio::task::spawn_blocking(move || trimming::note_offset(&file)).await.ok()?
}

/// Opens the file and returns it along with its size. If the request has a `wait` parameter, first waits for the file
/// to grow.
async fn open_and_wait(
    api: &impl Sandboxes,
    query: &Query,
    headers: &HeaderMap,
) -> Result<(File, u64), FileError> {
    let reopen = || open(api, path_in(query), "Cannot download a directory.");
    let wait = number(query, "wait")?.and_then(|wait| u64::try_from(wait).ok()).unwrap_or(0);
    let deadline = Instant::now() + Duration::from_secs(wait).min(MAX_WAIT);
    let (mut file, mut size) = reopen().await?;
    // Wait only if the reader is exactly at the end of the file. If the file ends before the reader's position, it was
    // truncated or rotated, and the reader must learn that immediately.
    let is_at_end = wait > 0 && range_start(headers) == Some(size);
    // If too many readers are waiting already, answer at once.
    let Some(_permit) = is_at_end.then(|| api.limits().waiting.try_acquire().ok()).flatten() else {
        return Ok((file, size));
    };
    let initial_size = size;
    let mut polls: u32 = 0;
    while size == initial_size && Instant::now() < deadline && !api.is_stopping() {
        sleep(POLL).await;
        polls += 1;
        if polls.is_multiple_of(REOPEN_EVERY) {
            (file, size) = reopen().await?;
        } else {
            let path = query.get("path").unwrap_or_default();
            size = file.metadata().await.map_err(|error| refused(path, &error))?.len();
        }
    }
    Ok((file, size))
}

/// Builds the `Content-Disposition` header value `attachment; filename=<base>`. The file name is left out if it
/// contains characters that are not allowed in a header.
pub(super) fn disposition(base: &str) -> HeaderValue {
    let is_plain =
        base.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-' | '+'));
    let name =
        if is_plain { base.to_owned() } else { format!("\"{}\"", base.replace(['"', '\\'], "_")) };
    HeaderValue::try_from(format!("attachment; filename={name}"))
        .unwrap_or_else(|_| HeaderValue::from_static("attachment"))
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Range {
    Whole,
    Part { first: u64, last: u64 },
    Outside,
}

/// The start and end of the requested range, as unparsed strings.
fn range_bounds(headers: &HeaderMap) -> Option<(&str, &str)> {
    // Responses have no `ETag` or `Last-Modified` header, so an `If-Range` condition never matches.
    if headers.contains_key(header::IF_RANGE) {
        return None;
    }
    headers.get(header::RANGE)?.to_str().ok()?.strip_prefix("bytes=")?.split_once('-')
}

/// The offset at which the requested range starts. Returns `None` if the range is counted from the end of the file.
pub fn range_start(headers: &HeaderMap) -> Option<u64> {
    range_bounds(headers)?.0.parse().ok()
}

/// The requested range. A request with several ranges, or with an invalid range, gets the whole file.
///
/// Compat: Mesos does not support ranges.
pub(super) fn range(headers: &HeaderMap, size: u64) -> Range {
    let Some((first, last)) = range_bounds(headers) else { return Range::Whole };
    let (first, last) = match (first.parse::<u64>(), last.parse::<u64>()) {
        (Ok(first), Ok(last)) if first <= last => (first, last),
        (Ok(first), Err(_)) if last.is_empty() => (first, u64::MAX),
        (Err(_), Ok(0)) if first.is_empty() => return Range::Outside,
        (Err(_), Ok(tail)) if first.is_empty() => (size.saturating_sub(tail), u64::MAX),
        _ => return Range::Whole,
    };
    if first >= size {
        return Range::Outside;
    }
    Range::Part { first, last: last.min(size - 1) }
}

fn content_type(base: &str) -> &'static str {
    match base.rsplit_once('.').map_or("", |(_, extension)| extension) {
        "css" => "text/css",
        "gif" => "image/gif",
        "gz" | "tgz" => "application/x-gzip",
        "htm" | "html" => "text/html",
        "jpeg" | "jpg" => "image/jpeg",
        "js" => "application/javascript",
        "json" => "application/json",
        "log" | "txt" => "text/plain",
        "pdf" => "application/pdf",
        "png" => "image/png",
        "svg" => "image/svg+xml",
        "tar" => "application/x-tar",
        "xml" => "application/xml",
        "zip" => "application/zip",
        _ => "application/octet-stream",
    }
}
