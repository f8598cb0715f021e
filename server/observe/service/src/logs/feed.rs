//! Streams lines, as text or as server-sent events. Agents are asked only as fast as the client reads.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE, HeaderName};
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use console_data::ConsoleError;
use console_data::escapes::plain;
use futures_util::{StreamExt as _, stream};
use logs::{Direction, Follower, MAX_LINES};
use model::identity::{app_of, instance_of};
use model::{AppId, TaskId};
use serde_json::json;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use web::files::LinesRequest;
use web::streams::{Budget, Cost, Hold, Reader};
use wire::logs::{Line, LineId, Partial, Unanswered};
use wording::format;

use super::agents::batches;
use super::request::{Anchor, Format, Request, id_at};
use super::sources::{Source, attribute};
use crate::Observer;

/// How often a stream that has caught up looks for new tasks and lines.
const POLL: Duration = Duration::from_millis(500);
/// How long a stream waits for the leader's lease. A leader that is short of processor time lacks that for a moment.
const LEASE_WAIT: Duration = Duration::from_secs(5);
const LEASE_POLL: Duration = Duration::from_millis(20);
/// Keeps proxies from closing a quiet event stream.
const HEARTBEAT: Duration = Duration::from_secs(15);
/// The fewest lines that an agent is asked for, however many agents there are.
const MIN_LINES: usize = 100;

pub(super) async fn respond(
    observer: Arc<Observer>,
    mut request: Request,
    stop: CancellationToken,
) -> Result<Response, ConsoleError> {
    if !request.follows {
        // Otherwise a task that writes faster than the client reads would make a download endless.
        request.lines.before = request.lines.before.min(request.now);
    }
    if request.anchor == Anchor::End {
        request.after = start_of_tail(&observer, request.clone()).await?;
    }
    let (media_type, disposition) = match request.format {
        Format::Json => ("text/event-stream", "inline".to_owned()),
        Format::Text => (
            "text/plain; charset=utf-8",
            format!("attachment; filename={}.log", request.app.safe_path()),
        ),
    };
    let reader = Budget::of_process().reader();
    let feed = Feed {
        follower: Follower::new(request.after),
        listed: None,
        unanswered: BTreeMap::new(),
        is_over: false,
        reader: reader.clone(),
        held: None,
        observer,
        request,
        stop,
    };
    let chunks = stream::try_unfold(feed, |mut feed| async move {
        feed.next_chunk().await.map(|chunk| chunk.map(|chunk| (chunk, feed)))
    });
    let headers = [
        (CONTENT_TYPE, media_type),
        (CONTENT_DISPOSITION, &disposition),
        (HeaderName::from_static("x-accel-buffering"), "no"),
    ];
    let mut response = (headers, Body::from_stream(chunks)).into_response();
    reader.guard(&mut response);
    Ok(response)
}

/// The id after which as many lines follow as the limit says. A page may have fewer, so this can take several.
async fn start_of_tail(observer: &Observer, mut request: Request) -> Result<LineId, ConsoleError> {
    request.lines.limit += 1;
    loop {
        let missing = request.lines.limit;
        request.lines.limit = missing.min(MAX_LINES);
        let page = observer
            .read(&request, request.after, request.lines.before, Direction::Backward)
            .await?;
        match (page.lines.first(), page.older) {
            (Some(one_too_many), _) if page.lines.len() == missing => return Ok(one_too_many.id),
            (_, Some(older)) => {
                (request.lines.before, request.lines.limit) = (older, missing - page.lines.len())
            }
            (_, None) => return Ok(request.after),
        }
    }
}

struct Feed {
    observer: Arc<Observer>,
    request: Request,
    follower: Follower<Arc<Source>>,
    /// When the tasks were last listed, by both clocks.
    listed: Option<(Instant, LineId)>,
    unanswered: BTreeMap<String, Unanswered>,
    is_over: bool,
    reader: Reader,
    /// The budget's share of the follower's lines.
    held: Option<Hold>,
    stop: CancellationToken,
}

impl Feed {
    /// An error breaks the connection, so that nobody takes half a download for a whole one.
    async fn next_chunk(&mut self) -> Result<Option<Bytes>, ConsoleError> {
        let (mut chunk, start) = (String::new(), Instant::now());
        while chunk.is_empty() && !self.is_over {
            if self.listed.is_some() && !self.follower.is_behind() {
                tokio::time::sleep(POLL).await;
            }
            if self.stop.is_cancelled() {
                return Err(ConsoleError::Unavailable {
                    reason: "the master is stopping".to_owned(),
                });
            }
            chunk += &self.list_when_leading().await?;
            chunk += &self.round().await;
            self.is_over = !self.request.follows && !self.follower.is_behind();
            if self.request.format == Format::Json && start.elapsed() >= HEARTBEAT {
                chunk += ":\n\n";
            }
        }
        self.held = Some(self.reader.hold(&Cost::new(self.follower.held_bytes())));
        Ok((!chunk.is_empty()).then(|| self.reader.charged(chunk.into())))
    }

    async fn list_when_leading(&mut self) -> Result<String, ConsoleError> {
        let start = Instant::now();
        loop {
            match self.list().await {
                Err(ConsoleError::Unavailable { .. }) if start.elapsed() < LEASE_WAIT => {
                    tokio::time::sleep(LEASE_POLL).await;
                }
                listed => return listed,
            }
        }
    }

    /// Looks for the tasks that have run since the last look.
    async fn list(&mut self) -> Result<String, ConsoleError> {
        let Request { app, tasks, after, lines, follows, format, .. } = &self.request;
        // This comes before every round, since no agent can be asked without the lease.
        let now = self.observer.state().map(|(snapshot, now)| id_at(snapshot.wall(now)))?;
        let earlier = self.listed;
        if earlier.is_some_and(|(at, _)| !follows || at.elapsed() < POLL) {
            return Ok(String::new());
        }
        let period = earlier.map_or(*after, |(_, since)| since)..lines.before;
        let found = match self.observer.sources(app, tasks, period).await {
            // The app has been destroyed. What is left is read, and then the stream ends.
            Err(ConsoleError::NotFound { .. }) => {
                self.request.follows = false;
                return Ok(String::new());
            }
            found => found?,
        };
        self.listed = Some((Instant::now(), now));
        self.follower.list(found.sources().cloned());
        Ok(if found.is_incomplete && earlier.is_none() { format.omitted() } else { "" }.to_owned())
    }

    async fn round(&mut self) -> String {
        let Request { app, lines, format, follows, .. } = &self.request;
        let batches = batches(self.follower.due());
        let limit = (MAX_LINES / batches.len().max(1)).max(MIN_LINES);
        let mut answers = self.observer.ask_all(batches, LinesRequest { limit, ..lines.clone() });
        let mut chunk = String::new();
        while let Some((batch, answer)) = answers.next().await {
            match &answer {
                Ok(_) => chunk.extend(
                    self.unanswered.remove(&batch[0].0.place.agent).map(|it| format.answered(&it)),
                ),
                Err(it) if self.unanswered.insert(it.agent.clone(), it.clone()).is_none() => {
                    chunk += &format.unanswered(it)
                }
                Err(_) => {}
            }
            self.follower.take(batch.iter().map(|(source, _)| source), answer.ok());
        }
        let mut released = self.follower.release();
        released.retain(|line| !follows || line.partial != Some(Partial::Unfinished));
        chunk.extend(
            attribute(released, self.follower.tasks()).iter().map(|line| format.line(line, app)),
        );
        chunk
    }
}

/// Text is without control characters, with which a task could forge the lines of another, or steer a terminal.
impl Format {
    fn line(self, line: &Line, asked: &AppId) -> String {
        let Line { id, time, task, host, stream, text, .. } = line;
        match self {
            Self::Json => format!("id: {id}\ndata: {}\n\n", json!(line)),
            Self::Text => format!(
                "{time} {}{} {} {} {}\n",
                member_of(task, asked).unwrap_or_default(),
                format::task_tag(task),
                plain(host),
                stream.name(),
                plain(text)
            ),
        }
    }

    fn unanswered(self, it: &Unanswered) -> String {
        match self {
            Self::Json => format!("event: unanswered\ndata: {}\n\n", json!(it)),
            Self::Text => format!("# No lines from {}: {}\n", plain(&it.host), plain(&it.reason)),
        }
    }

    fn answered(self, Unanswered { agent, host, .. }: &Unanswered) -> String {
        match self {
            Self::Json => {
                format!("event: answered\ndata: {}\n\n", json!({"agent": agent, "host": host}))
            }
            Self::Text => format!("# {} answers again, and its lines follow\n", plain(host)),
        }
    }

    fn omitted(self) -> &'static str {
        match self {
            Self::Json => "event: tasks_omitted\ndata: {}\n\n",
            Self::Text => "# Some ended tasks are left out; choose a shorter period\n",
        }
    }
}

/// The app or job of a task, with a space after it, if that is not the one that was asked for but a member of it.
fn member_of(task: &str, asked: &AppId) -> Option<String> {
    let own = app_of(&instance_of(&TaskId::named(task)?)?.0)?;
    (own != *asked).then(|| format!("{own} "))
}
