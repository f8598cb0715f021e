//! `/files/download?stream=true`: a piece of `stdout` or `stderr`, by its offset in all that the task has written. Not in
//! Mesos. If the bytes at that offset have been rotated away or deleted, the answer's range begins later.

use std::io;
use std::path::Path;

use axum::http::header::CONTENT_RANGE;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse as _, Response};
use containerizer::KeptOutput;
use web::files::{self, FileError};
use web::query::Query;
use wire::logs::Stream;

use super::Api;

const MAX_BYTES: u64 = 4 << 20;

pub(super) async fn read(
    api: &Api,
    query: &Query,
    headers: &HeaderMap,
) -> Result<Response, FileError> {
    let named = files::path_in(query)
        .rsplit_once('/')
        .and_then(|(folder, name)| Some((folder, name.parse().ok()?)));
    let ((folder, stream), from) = named.zip(files::range_start(headers)).ok_or_else(|| {
        FileError::Invalid(
            "stream=true needs the path of stdout or stderr, and `Range: bytes=N-`".to_owned(),
        )
    })?;
    files::in_folder(api, folder, move |sandbox| piece(sandbox, stream, from)).await
}

fn piece(sandbox: &Path, stream: Stream, from: u64) -> io::Result<Response> {
    let kept = KeptOutput::open(sandbox, stream.name())?;
    let size = kept.range().end;
    loop {
        let first = from.max(kept.intact_from());
        if first >= size {
            return Ok((
                StatusCode::RANGE_NOT_SATISFIABLE,
                [(CONTENT_RANGE, format!("bytes */{size}"))],
            )
                .into_response());
        }
        let end = size.min(first + MAX_BYTES);
        let mut bytes = vec![0; usize::try_from(end - first).map_err(io::Error::other)?];
        kept.read_exact_at(&mut bytes, first)?;
        if kept.intact_from() <= first {
            let range = format!("bytes {first}-{}/{size}", end - 1);
            return Ok(
                (StatusCode::PARTIAL_CONTENT, [(CONTENT_RANGE, range)], bytes).into_response()
            );
        }
    }
}
