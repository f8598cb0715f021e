//! `/v2/events`: Marathon's events as server-sent events.
//!
//! Each reader has a bounded buffer; a reader that falls behind is disconnected, as in the original since 1.8. Streams
//! end when the process stops. Events are never replayed.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::extract::Request;
use axum::http::{Method, StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use futures_util::{StreamExt as _, stream};
use marathon_core::access::Scope;
use tokio_util::sync::CancellationToken;
use web::auth::Caller;
use web::streams::{Hold, attach};
use wire::marathon::{Event, EventStreamAttached};

use super::backend::Backend;
use super::change::remote_ip;
use super::error::ApiError;
use super::query::Query;
use super::{Api, negotiate};
use crate::EventStream;
use crate::event_stream::{Form, Published};
use crate::metrics;

/// Idle time after which a reader is sent a blank line as a keep-alive.
pub(super) const HEARTBEAT: Duration = Duration::from_secs(10);

/// An event of up to this size is copied into one chunk. A larger one is sent in the pieces that all readers share.
const ONE_CHUNK: usize = 16 << 10;

/// One reader.
struct Reader {
    events: EventStream,
    wanted: Vec<String>,
    scope: Option<Scope>,
    sees_values: bool,
    /// The deployment of the latest event with a plan, and whether `scope` shows it.
    last_plan: Option<(String, bool)>,
    form: Form,
    heartbeat: Duration,
    attached: Attached,
    stop: CancellationToken,
}

/// Notifies the other readers when this reader disconnects.
struct Attached {
    backend: Arc<dyn Backend>,
    remote: String,
}

impl Attached {
    fn event(&self) -> EventStreamAttached {
        let timestamp = self.backend.wall().to_rfc3339_millis();
        EventStreamAttached { remote_address: self.remote.clone(), timestamp }
    }
}

impl Drop for Attached {
    fn drop(&mut self) {
        self.backend.publish(Event::EventStreamDetached(self.event()));
    }
}

impl Reader {
    /// The next chunks for the client; `None` ends the stream.
    async fn next(&mut self) -> Option<Vec<Bytes>> {
        // Filtered-out events must not reset this timer. Otherwise, on a busy cluster, a reader that filters out most
        // events might receive neither events nor keep-alives.
        let mut heartbeat = pin!(tokio::time::sleep(self.heartbeat));
        loop {
            tokio::select! {
                biased;
                () = self.stop.cancelled() => return None,
                () = &mut heartbeat => return Some(vec![Bytes::from_static(b"\r\n")]),
                published = self.events.next_published() => {
                    let (published, holds) = published?;
                    if self.wants(&published.event) && self.may_see(&published.event) {
                        return Some(self.chunks(&published, holds).await);
                    }
                }
            }
        }
    }

    async fn chunks(&self, published: &Published, holds: Vec<Hold>) -> Vec<Bytes> {
        let mut chunks = vec![format!("event: {}\r\ndata: ", published.event.event_type()).into()];
        let pieces = published.pieces(self.form).await;
        if self.sees_values {
            chunks.extend(pieces);
        } else {
            // The plan of a deployment may have all apps twice.
            let text = tokio::task::spawn_blocking(move || without_values(&pieces)).await;
            chunks.extend(text.ok().flatten().map(|it| self.events.account.charged(it.into())));
        }
        chunks.push(attach(Bytes::from_static(b"\r\n\r\n"), holds));
        let length: usize = chunks.iter().map(Bytes::len).sum();
        if length > ONE_CHUNK {
            return chunks;
        }
        vec![self.events.account.charged(chunks.concat().into())]
    }

    fn may_see(&mut self, event: &Event) -> bool {
        let Some(scope) = &self.scope else { return true };
        if let Some(plan) = event.plan() {
            // The answer takes a pass over the whole plan, and is the same for all of its events.
            self.last_plan.take_if(|(id, _)| *id != plan.id);
            let judge = || (plan.id.clone(), scope.shows_event(event));
            return self.last_plan.get_or_insert_with(judge).1;
        }
        match event {
            // A user with the deployer role may see the "attached" event of their own connection, because clients wait
            // for this event as a sign that their stream is open.
            Event::EventStreamAttached(it) => it.remote_address == self.attached.remote,
            _ => scope.shows_event(event),
        }
    }

    fn wants(&self, event: &Event) -> bool {
        self.wanted.is_empty() || self.wanted.iter().any(|kind| kind == event.event_type())
    }
}

fn without_values(pieces: &[Bytes]) -> Option<Vec<u8>> {
    let mut json = serde_json::from_slice(&pieces.concat()).ok()?;
    wire::hidden::hide(&mut json);
    serde_json::to_vec(&json).ok()
}

/// `/v2/events`.
pub(super) async fn stream(api: Api, request: Request) -> Result<Response, ApiError> {
    if request.method() != Method::GET {
        return Err(ApiError::method_not_allowed());
    }
    // Compat: the original answers 405 here too, but does not say why.
    if !negotiate::names(request.headers(), EVENT_STREAM) {
        let message =
            "this is an event stream: request it with the header 'Accept: text/event-stream'";
        return Err(ApiError::new(StatusCode::METHOD_NOT_ALLOWED, message));
    }
    if api.backend.snapshot().is_none() {
        return redirect(&api, &request);
    }
    let query = Query::of(request.uri());
    let wanted = query.all("event_type").map(ToOwned::to_owned).collect();
    let is_light = query.get("plan-format").is_some_and(|form| form.eq_ignore_ascii_case("light"));
    let events = api.backend.events();
    let remote = remote_ip(request.extensions());
    let attached = Attached { backend: Arc::clone(&api.backend), remote };
    api.backend.publish(Event::EventStreamAttached(attached.event()));
    let form = Form { is_light, has_old_apps: api.has_old_form() };
    let (heartbeat, stop, metrics) = (api.heartbeat, api.stop, api.metrics);
    let (scope, last_plan, account) = (api.scope, None, Arc::clone(&events.account));
    let sees_values = Caller::of(request.extensions()).sees_values();
    let reader =
        Reader { events, wanted, scope, sees_values, last_plan, form, heartbeat, attached, stop };
    let events =
        stream::unfold(reader, |mut reader| async { Some((reader.next().await?, reader)) });
    let chunks = events.flat_map(stream::iter).map(move |chunk| {
        metrics.add(metrics::STREAM_BYTES, chunk.len() as u64);
        Ok::<_, !>(chunk)
    });
    let headers = [(header::CONTENT_TYPE, "text/event-stream;charset=utf-8")];
    let mut response = (headers, Body::from_stream(chunks)).into_response();
    account.guard(&mut response);
    Ok(response)
}

const EVENT_STREAM: &str = "text/event-stream";

/// Redirects to the leader, because no other process has events.
fn redirect(api: &Api, request: &Request) -> Result<Response, ApiError> {
    let own = api.backend.config().address();
    let leader = api.backend.leader().filter(|leader| *leader != own);
    let leader = leader.ok_or_else(ApiError::not_leading)?;
    let path = request.uri().path_and_query().map_or("/v2/events", |path| path.as_str());
    let location = format!("{}://{leader}{path}", net::tls::marathon_scheme());
    Ok((StatusCode::FOUND, [(header::LOCATION, location)]).into_response())
}
