//! `/ekiden/v1/logs` and the Logs tab: the output of all tasks of an app, a job or a group, in order of time.
//!
//! Nothing is stored here. Each request finds the tasks, asks their agents through the leading Mesos master, and merges
//! the answers.

mod agents;
mod feed;
mod request;
mod sources;

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::http::{HeaderMap, Uri};
use axum::response::{IntoResponse as _, Response};
use axum::routing::get;
use axum::{Extension, Json, Router};
use console_data::ConsoleError;
use futures_util::StreamExt as _;
use logs::{Answer, Direction};
use tokio_util::sync::CancellationToken;
use web::auth::Caller;
use web::auth::policy::{Action, Forbidden};
use web::files::LinesRequest;
use web::query::Query;
use wire::logs::{LineId, PATH, Page};
use wording::format;

pub(crate) use self::agents::Suspects;
use self::request::{Anchor, Format, Request};
use crate::{Observer, refusal};

/// How far [`Page::resume`] reaches back. It covers the moment in which a task has ended but is not in the history yet.
const OVERLAP_MS: u64 = 5_000;

/// The route. Its streams end at `stop`.
pub fn routes(observer: Observer, stop: CancellationToken) -> Router {
    let answer = async move |Extension(caller): Extension<Caller>, uri: Uri, headers: HeaderMap| {
        let answer =
            respond(Arc::new(observer.for_caller(&caller)), &Query::of(&uri), &headers, stop).await;
        answer.unwrap_or_else(|error| refusal(&error).into_response())
    };
    Router::new().route(PATH, get(answer))
}

async fn respond(
    observer: Arc<Observer>,
    query: &Query,
    headers: &HeaderMap,
    stop: CancellationToken,
) -> Result<Response, ConsoleError> {
    let mut request = observer.log_request(query)?;
    if request.format == Format::Json && !request.follows {
        return Ok(Json(observer.page(request).await?).into_response());
    }
    if let Some(id) = headers.get("last-event-id").and_then(|it| it.to_str().ok()?.parse().ok()) {
        (request.after, request.anchor) = (id, Anchor::Start);
    }
    feed::respond(observer, request, stop).await
}

impl Observer {
    pub async fn log_page(&self, query: &Query) -> Result<Page, ConsoleError> {
        self.page(self.log_request(query)?).await
    }

    fn log_request(&self, query: &Query) -> Result<Request, ConsoleError> {
        let (snapshot, now) = self.state()?;
        let refused = |message| ConsoleError::Refused { message };
        let id = request::app(query).map_err(refused)?;
        let members = sources::Members::of(&snapshot, &id)?;
        let apps = members.apps.values().map(|it| it.definition.info.last_config_change_at);
        let deployed =
            apps.chain(members.jobs.iter().map(|it| it.version())).max().unwrap_or_default();
        // Agents trust the masters, so this and the caller's view of the snapshot are the only checks.
        if !self.caller.may_on_all(Action::AccessSandbox) {
            let message = "your role or the ACLs do not allow you to read these logs".to_owned();
            return Err(ConsoleError::Forbidden { message });
        }
        if !self.caller.sees_values() && snapshot.jobs.jobs.contains_key(&id) {
            return Err(ConsoleError::Forbidden { message: Forbidden::OnlyOutput.to_string() });
        }
        Request::parse(query, id, snapshot.wall(now), deployed).map_err(refused)
    }

    async fn page(&self, mut request: Request) -> Result<Page, ConsoleError> {
        let (after, before) = (request.after, request.lines.before);
        match request.anchor {
            Anchor::End => self.read(&request, after, before, Direction::Backward).await,
            Anchor::Start => self.read(&request, after, before, Direction::Forward).await,
            Anchor::Around(line) => {
                request.lines.limit = request.lines.limit.div_ceil(2);
                let (mut page, later) = tokio::try_join!(
                    self.read(&request, after, line.next().min(before), Direction::Backward),
                    self.read(&request, line.max(after), before, Direction::Forward),
                )?;
                page.lines.extend(later.lines);
                page.unanswered
                    .retain(|it| later.unanswered.iter().all(|too| too.agent != it.agent));
                page.unanswered.extend(later.unanswered);
                page.tasks_omitted |= later.tasks_omitted;
                Ok(Page { newer: later.newer, resume: later.resume, ..page })
            }
        }
    }

    /// Reads from one end of the lines between two ids.
    async fn read(
        &self,
        request: &Request,
        after: LineId,
        before: LineId,
        direction: Direction,
    ) -> Result<Page, ConsoleError> {
        let found = self.sources(&request.app, &request.tasks, after..before).await?;
        let lines = LinesRequest { before, direction, ..request.lines.clone() };
        let batches = agents::batches(found.sources().map(|source| (source, after)));
        let (mut all, mut unanswered) = (Answer::EMPTY, BTreeMap::new());
        let mut answers = self.ask_all(batches, lines);
        while let Some((_, answer)) = answers.next().await {
            match answer {
                Ok(answer) => all.join(answer, direction, request.lines.limit),
                Err(silent) => drop(unanswered.insert(silent.agent.clone(), silent)),
            }
        }
        all.lines.sort_by_key(|line| line.id);
        let settled_ms = all.settled.min(request.now).millis();
        Ok(Page {
            lines: sources::attribute(all.lines, found.sources()),
            older: all.stopped_at.filter(|_| direction == Direction::Backward),
            newer: all.stopped_at.filter(|_| direction == Direction::Forward),
            resume: format::iso(settled_ms.saturating_sub(OVERLAP_MS).max(after.millis())),
            unanswered: unanswered.into_values().collect(),
            tasks_omitted: found.is_incomplete,
        })
    }
}
