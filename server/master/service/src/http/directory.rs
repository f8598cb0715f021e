//! `GET /ekiden/v1/directory`: streams the addresses of agents, frameworks and running tasks.
//!
//! Each line is generated only after the client has consumed the previous one, so slow clients cause no backlog.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::extract::State;
use axum::http::Extensions;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse as _, Response};
use futures_util::stream::unfold;
use master_core::{Snapshot, view};
use web::auth::Caller;

use super::super::Shared;
use super::{responses, visible};

/// Interval between the lines of the directory stream. A line that contains no changes is a heartbeat; it shows that
/// this master is still the leader.
const INTERVAL: Duration = Duration::from_millis(500);

pub(super) async fn stream(State(shared): State<Arc<Shared>>, extensions: Extensions) -> Response {
    shared.settled().await;
    if shared.leading().is_none() {
        return responses::not_leading(&shared, wire::directory::PATH);
    }
    let caller = Caller::of(&extensions);
    let lines = unfold((shared, caller, None), |(shared, caller, previous)| async move {
        let (line, current) = next_line(&shared, caller.clone(), previous).await?;
        Some((Ok::<_, !>(line), (shared, caller, Some(current))))
    });
    ([(CONTENT_TYPE, "application/x-ndjson")], Body::from_stream(lines)).into_response()
}

/// Returns the next line of the stream and the snapshot it was rendered from; `None` once the leadership has ended.
async fn next_line(
    shared: &Shared,
    caller: Caller,
    previous: Option<Arc<Snapshot>>,
) -> Option<(Vec<u8>, Arc<Snapshot>)> {
    if previous.is_some() {
        shared.stop.run_until_cancelled(tokio::time::sleep(INTERVAL)).await?;
        shared.settled().await;
    }
    let current = shared.leading()?.snapshot();
    if previous.as_ref().is_some_and(|previous| previous.config.epoch != current.config.epoch) {
        return None;
    }
    // In a large cluster the first line is megabytes long. Render it on a blocking thread to avoid
    // stalling agent links.
    let write = move || {
        let current = visible(&caller, &current);
        let mut line = serde_json::to_vec(&view::directory(previous.as_deref(), &current)).ok()?;
        line.push(b'\n');
        Some((line, current))
    };
    tokio::task::spawn_blocking(write).await.ok()?
}
