//! The adapter for executors whose drivers speak libprocess: `POST /slave(1)/NAME`.
//!
//! Their messages become calls of the executor API. They carry no token, so an executor is the process that has
//! registered first under its name. The [`Roster`] remembers that process, and a [`Delivery`] sends it its events.
//!
//! Invariant: the core cannot tell such an executor from any other.

mod delivery;
mod roster;
mod translate;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use agent_core::container::ContainerName;
use agent_core::{CallRefusal, Executor, ExecutorCall, Session, Snapshot};
use axum::body::Body;
use axum::extract::Request as HttpRequest;
use axum::http::StatusCode;
use axum::http::request::Parts;
use axum::response::{IntoResponse as _, Response};
use proto::mesos::v1::executor::{Call, Event};
use proto::mesos::v1::{ExecutorId, FrameworkId};
use tokio::sync::watch;
use tokio_util::task::TaskTracker;
use tracing::warn;
use web::libprocess::{self, Link, Message, Peer};
use web::operator::transport::Rejection;

use self::delivery::Delivery;
use self::roster::Member;
pub(crate) use self::roster::Roster;
use self::translate::Request;
use crate::executor_calls::Subscription;
use crate::http::ExecutorApi;
use crate::http::executor_api::{MAX_CALL, rejection, stopping};
use crate::work_dir;

/// The pause before an update is offered again that the core had no room for.
const BACKLOG_PAUSE: Duration = Duration::from_millis(200);

type Outcome = Result<(), Rejection>;

/// What the adapter works with.
pub(crate) struct Adapter {
    pub(crate) api: ExecutorApi,
    /// Whether these executors are admitted even where others need tokens.
    pub(crate) is_trusting: bool,
    /// What the agent calls itself in its messages.
    pub(crate) pid: String,
    pub(crate) roster: Roster,
    pub(crate) snapshot: watch::Receiver<Arc<Snapshot>>,
    pub(crate) tracker: TaskTracker,
}

impl Adapter {
    /// Calls the executors back that an earlier process of the agent has left.
    pub(crate) fn start(self) -> Arc<Self> {
        let adapter = Arc::new(self);
        for (peer, name) in adapter.roster.stored() {
            let snapshot = adapter.snapshot();
            match snapshot.executors.get(&name).filter(|it| it.is_live()) {
                Some(executor) => drop(Delivery::start(&adapter, peer, executor, None)),
                None => adapter.roster.erase(&name),
            }
        }
        adapter
    }

    pub(crate) async fn answer(self: &Arc<Self>, request: HttpRequest) -> Response {
        let (head, body) = request.into_parts();
        let peer = match Peer::of(&head) {
            Ok(peer) => peer,
            Err(rejection) => return rejection.into_response(),
        };
        let Err(rejection) = self.handle(&peer, &head, body).await else {
            return libprocess::accepted();
        };
        // Drivers ignore the answer.
        warn!("refused a message of the driver at {peer}: {}", rejection.text());
        // Without its update, a task would seem to run for ever.
        let is_lost_update = translate::carries_updates(head.uri.path())
            && matches!(
                rejection.status(),
                StatusCode::BAD_REQUEST | StatusCode::PAYLOAD_TOO_LARGE
            );
        if let Some(member) = self.roster.get(&peer).filter(|_| is_lost_update) {
            self.send_away(&peer, Some(&member.name), &rejection).await;
        }
        rejection.into_response()
    }

    async fn handle(self: &Arc<Self>, peer: &Peer, head: &Parts, body: Body) -> Outcome {
        let member = self.roster.get(peer);
        let is_stranger = member.is_none() && self.api.why_tokens_are_needed().is_some();
        let limit = if is_stranger { libprocess::MAX_FROM_STRANGER } else { MAX_CALL };
        match translate::request(&Message::read(head, body, limit).await?)? {
            Request::Register(call) => self.register(peer, call).await,
            Request::Call(call) => {
                self.check_trust()?;
                let member = member.ok_or_else(|| rejection(CallRefusal::NotSubscribed))?;
                self.call(&member, *call).await
            }
            Request::FromScheduler { framework, executor, event } => {
                self.pass_on(&framework, &executor, event)
            }
        }
    }

    async fn register(self: &Arc<Self>, peer: &Peer, call: Box<Call>) -> Outcome {
        let snapshot = self.snapshot();
        let executor = find(&snapshot, &call.framework_id, &call.executor_id);
        let admitted = self.admit(peer, executor).await;
        let (executor, link) = match admitted {
            Ok(admitted) => admitted,
            Err(refusal) => {
                let waiting = executor.filter(|it| session(it) == Some(Session::New));
                self.send_away(peer, waiting.map(|it| &it.name), &refusal).await;
                return Err(refusal);
            }
        };
        let member = Delivery::start(self, peer.clone(), executor, Some(link))
            .ok_or_else(already_registered)?;
        self.roster.store(peer, &member.name).await;
        self.call(&member, *call).await
    }

    async fn admit<'a>(
        &self,
        peer: &Peer,
        executor: Option<&'a Executor>,
    ) -> Result<(&'a Executor, Link), Rejection> {
        self.check_trust()?;
        let executor = executor.ok_or_else(|| rejection(CallRefusal::UnknownExecutor))?;
        // A restart of the agent makes every session a broken one, also that of an executor that has a token.
        let is_vacant = match session(executor) {
            Some(Session::New) => true,
            Some(Session::Broken) => self.api.why_tokens_are_needed().is_none(),
            Some(Session::Open(_)) | None => false,
        };
        if !is_vacant || self.roster.has(&executor.name) {
            return Err(already_registered());
        }
        Ok((executor, Link::open(peer, &self.pid).await?))
    }

    /// Tells a process to end. Its driver shows no reason, so that goes into the sandbox of `container`.
    async fn send_away(&self, peer: &Peer, container: Option<&ContainerName>, refusal: &Rejection) {
        let snapshot = self.snapshot();
        let executor = container.and_then(|name| snapshot.executors.get(name));
        if let Some(executor) = executor.filter(|it| self.roster.is_first_refusal(it, &snapshot)) {
            let sandbox = PathBuf::from(&executor.sandbox);
            let text = format!("The agent has told this executor to shut down: {}", refusal.text());
            let _full =
                tokio::task::spawn_blocking(move || work_dir::note_failure(&sandbox, &text)).await;
        }
        let _gone = Link::tell(peer, &self.pid, &[translate::shutdown()]).await;
    }

    /// Makes a call in the name of a member. A driver does not repeat an update, so this waits until there is room.
    async fn call(&self, member: &Member, call: Call) -> Outcome {
        let is_own = call.framework_id.value == member.framework.as_str()
            && call.executor_id.value == member.executor.as_str();
        if !is_own {
            let text = "The sender has registered as another executor";
            return Err(Rejection::new(StatusCode::FORBIDDEN, text));
        }
        let call = ExecutorCall::parse(call, Some(member.name.clone())).map_err(rejection)?;
        let subscription: Option<Subscription> = loop {
            match self.api.calls.call(call.clone()).await.ok_or_else(stopping)? {
                Err(CallRefusal::Backlog(_)) => tokio::time::sleep(BACKLOG_PAUSE).await,
                answer => break answer.map_err(rejection)?,
            }
        };
        if let Some(subscription) = subscription {
            let _ended = member.subscriptions.send(subscription).await;
        }
        Ok(())
    }

    /// Takes a message that a scheduler's driver sends past the master. Nothing says who it is from.
    fn pass_on(
        &self,
        framework: &FrameworkId,
        executor: &ExecutorId,
        event: Box<Event>,
    ) -> Outcome {
        if let Some(reason) = self.api.why_tokens_are_needed() {
            let text = format!(
                "{reason}, so a scheduler has to send its messages through the master; give its driver a Credential"
            );
            return Err(Rejection::new(StatusCode::UNAUTHORIZED, text));
        }
        let snapshot = self.snapshot();
        let executor = find(&snapshot, framework, executor);
        match session(executor.ok_or_else(|| rejection(CallRefusal::UnknownExecutor))?) {
            Some(Session::Open(stream)) => {
                self.api.calls.notify(stream, event);
                Ok(())
            }
            Some(Session::New | Session::Broken) | None => {
                Err(rejection(CallRefusal::NotSubscribed))
            }
        }
    }

    fn check_trust(&self) -> Outcome {
        let Some(reason) = self.api.why_tokens_are_needed().filter(|_| !self.is_trusting) else {
            return Ok(());
        };
        let text = format!(
            "{reason}, so executors need a token, which a driver that speaks libprocess cannot send; use Ekiden's \
             libmesos.so or the executor API, or start the agent with --trust_libprocess_executors"
        );
        Err(Rejection::new(StatusCode::UNAUTHORIZED, text))
    }

    /// Waits until these executors are no longer admitted.
    async fn distrusted(&self) {
        match self.is_trusting {
            true => std::future::pending().await,
            false => self.api.callers.wait_for_accounts(true).await,
        }
    }

    fn snapshot(&self) -> Arc<Snapshot> {
        Arc::clone(&self.snapshot.borrow())
    }
}

/// The custom executor that runs under this name.
fn find<'a>(
    snapshot: &'a Snapshot,
    framework: &FrameworkId,
    id: &ExecutorId,
) -> Option<&'a Executor> {
    let mut custom = snapshot.live_executors().filter(|it| it.custom.is_some());
    custom.find(|it| it.framework.as_str() == framework.value && it.id.as_str() == id.value)
}

fn session(executor: &Executor) -> Option<Session> {
    executor.custom.as_ref().map(|custom| custom.session)
}

fn already_registered() -> Rejection {
    Rejection::new(StatusCode::FORBIDDEN, "Another process has registered as this executor")
}
