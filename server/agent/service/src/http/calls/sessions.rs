//! The calls that open a session, wait for its end, and send it a signal.

use std::io;
use std::sync::Arc;

use agent_core::container::Kind;
use agent_core::session::{Purpose, SessionId, SessionSpec};
use agent_core::{Executor, Phase, Snapshot};
use axum::Extension;
use axum::http::StatusCode;
use axum::http::request::Parts;
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use containerizer::{Error, Output, Signal, WaitStatus};
use futures_util::{FutureExt as _, StreamExt as _, stream};
use proto::mesos::v1;
use proto::mesos::v1::agent::call::{KillContainer, LaunchNestedContainerSession, Type};
use proto::mesos::v1::agent::process_io::data;
use proto::mesos::v1::agent::response::WaitContainer;
use tokio::time::{Interval, MissedTickBehavior, interval};
use web::auth::policy::{Action, Forbidden, SessionTarget};
use web::auth::task_sessions::SessionCall;
use web::auth::{Caller, HeedsRevocation, Identity, Revocation};
use web::operator::transport::{Media, Rejection};

use super::process_io::{Encoding, HEARTBEAT, heartbeat, record};
use super::unsupported;
use super::waiting::{self, not_found};
use crate::http::{Api, access};
use crate::sessions::{Attached, End, Entry, Refusal, Request};

/// LAUNCH_NESTED_CONTAINER_SESSION: the answer is the session's output, and lasts until the session has ended.
pub(super) async fn launch(
    api: &Api,
    snapshot: &Snapshot,
    head: &Parts,
    call: LaunchNestedContainerSession,
) -> Result<Response, Rejection> {
    let encoding = Encoding::accepted(&head.headers)?;
    let (request, executor) = request(snapshot, head, call)?;
    let call = session_call(api, head, Type::LaunchNestedContainerSession, &request.target);
    let call = SessionCall { name: request.spec.purpose.name().unwrap_or(call.name), ..call };
    let attached = open(api, snapshot, &call, request, executor).await?;
    let mut heartbeats = interval(HEARTBEAT);
    heartbeats.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let records = Records { attached, has_output: true, heartbeats, media: encoding.media };
    let response = encoding.response(stream::try_unfold(records, Records::advance));
    Ok((Extension(HeedsRevocation), response).into_response())
}

/// Reads what a client wants to run, and finds the executor in whose container that is.
pub(super) fn request<'a>(
    snapshot: &'a Snapshot,
    head: &Parts,
    call: LaunchNestedContainerSession,
) -> Result<(Request, &'a Executor), Rejection> {
    let id = SessionId::parse(&call.container_id).map_err(invalid)?;
    let spec = SessionSpec::parse(&call.command.unwrap_or_default(), call.container.as_ref())
        .map_err(invalid)?;
    let executor = parent_of(snapshot, &id)?;
    let target = access::session_target(executor, &spec, snapshot);
    let (caller, revocation) = (Caller::of(&head.extensions), Revocation::of(&head.extensions));
    Ok((
        Request { id, container: executor.name.clone(), spec, target, caller, revocation },
        executor,
    ))
}

pub(super) fn parent_of<'a>(
    snapshot: &'a Snapshot,
    id: &SessionId,
) -> Result<&'a Executor, Rejection> {
    let executor = snapshot.executors.values().find(|it| it.container == id.parent);
    executor.map(AsRef::as_ref).ok_or_else(|| {
        let cure = "'container_id.parent' is in the task's status, under 'container_status'";
        Rejection::new(
            StatusCode::NOT_FOUND,
            format!("Container {} cannot be found; {cure}", id.parent),
        )
    })
}

/// Starts the program, with the consent of a master.
pub(super) async fn open(
    api: &Api,
    snapshot: &Snapshot,
    call: &SessionCall<'_>,
    request: Request,
    executor: &Executor,
) -> Result<Attached, Rejection> {
    // Ask the master last, so that its entry in the audit trail tells what the client gets.
    if let Err(refusal) = check_launch(api, &request, executor, snapshot) {
        return call.audited(Err(refusal)).await;
    }
    call.admit().await?;
    match api.shared.sessions.open(request).await {
        Ok(attached) => Ok(attached),
        Err(refusal) => call.audited(Err(rejection(&refusal, &call.target.task))).await,
    }
}

fn check_launch(
    api: &Api,
    request: &Request,
    executor: &Executor,
    snapshot: &Snapshot,
) -> Result<(), Rejection> {
    let Request { spec, target, caller, .. } = request;
    caller.check_opening(target)?;
    if executor.is_default() {
        let text = "nothing can run in a default executor itself; name the container of one of its tasks as the parent";
        return Err(Rejection::new(StatusCode::BAD_REQUEST, text));
    }
    if spec.purpose == Purpose::Attach {
        if executor.phase != Phase::Starting {
            let text = "a session can attach only to a one-off container in TASK_STARTING";
            return Err(Rejection::new(StatusCode::CONFLICT, text));
        }
    } else if executor.phase != Phase::Running {
        return Err(not_running(&target.task));
    }
    if spec.user.is_some()
        && executor.name.kind() == Kind::Process
        && !snapshot.settings.switches_user
    {
        let text = "this agent cannot switch users (see --switch_user); leave out 'command.user'";
        return Err(Rejection::new(StatusCode::BAD_REQUEST, text));
    }
    api.shared.sessions.check_room(request).map_err(|refusal| rejection(&refusal, &target.task))
}

pub(super) fn session_call<'a>(
    api: &'a Api,
    request: &'a Parts,
    kind: Type,
    target: &SessionTarget,
) -> SessionCall<'a> {
    let (master, agent) = (&api.shared.callers, &api.shared.hostname);
    SessionCall { master, agent, request, name: kind.as_str_name(), target: target.clone() }
}

/// The answer to a launch.
struct Records {
    attached: Attached,
    has_output: bool,
    heartbeats: Interval,
    media: Media,
}

impl Records {
    /// Waits for the next record; `None` once the program has ended and all its output is sent.
    async fn advance(mut self) -> io::Result<Option<(Bytes, Self)>> {
        let message = loop {
            tokio::select! {
                biased;
                _ = self.heartbeats.tick() => break heartbeat(),
                piece = self.attached.output.next(), if self.has_output => match piece {
                    Some(Output::Stdout(bytes)) => break record(data::Type::Stdout, bytes),
                    Some(Output::Stderr(bytes)) => break record(data::Type::Stderr, bytes),
                    None => self.has_output = false,
                },
                end = self.attached.entry.end(), if !self.has_output => return match end {
                    End::Exited(_) => Ok(None),
                    // A stream that ends well would tell the client that it has all the output.
                    End::Killed(_) | End::Failed(_) => Err(io::Error::other(format!("the session {end}"))),
                },
            }
        };
        Ok(Some((self.media.record(&message), self)))
    }
}

/// WAIT_CONTAINER and WAIT_NESTED_CONTAINER.
pub(super) async fn wait(
    api: &Api,
    caller: &Caller,
    id: &v1::ContainerId,
) -> Result<WaitContainer, Rejection> {
    let entry = find(api, id)?;
    caller.check_task(
        Action::WaitContainer,
        &entry.target.task,
        entry.target.task_user.as_deref(),
    )?;
    // Only those who have to wait need a place, so that a crowd cannot keep a client from its exit status.
    let _permit = entry.end().now_or_never().is_none().then(|| waiting::permit(api)).transpose()?;
    let end = entry.end().await;
    let (exit_status, state) = match end {
        End::Exited(WaitStatus::Exited(0)) => (Some(0), v1::TaskState::TaskFinished),
        End::Exited(WaitStatus::Exited(code)) => {
            (Some((code & 0xff) << 8), v1::TaskState::TaskFailed)
        }
        End::Exited(WaitStatus::Signaled(signal)) => (Some(signal), v1::TaskState::TaskFailed),
        End::Killed(_) => (Some(Signal::KILL.as_raw()), v1::TaskState::TaskKilled),
        End::Failed(_) => (None, v1::TaskState::TaskFailed),
    };
    let message = Some(format!("The session {end}"));
    Ok(WaitContainer {
        exit_status,
        state: Some(state.into()),
        message,
        ..WaitContainer::default()
    })
}

/// KILL_CONTAINER and KILL_NESTED_CONTAINER.
pub(super) async fn kill(
    api: &Api,
    snapshot: &Snapshot,
    head: &Parts,
    kind: Type,
    KillContainer { container_id, signal }: KillContainer,
) -> Result<(), Rejection> {
    let caller = Caller::of(&head.extensions);
    if container_id.parent.is_none() || waiting::executor_of(snapshot, &container_id).is_some() {
        caller.check_operator()?;
        return Err(unsupported(kind));
    }
    let signal = signal.map_or(Some(Signal::KILL), Signal::from_named_raw).ok_or_else(|| {
        Rejection::new(StatusCode::BAD_REQUEST, "'signal' must be a number from 1 to 31")
    })?;
    let entry = find(api, &container_id)?;
    let checked = caller.check_session(Action::KillContainer, &entry.target);
    let checked = checked.and(check_owner(&caller, &entry));
    session_call(api, head, kind, &entry.target).audited(checked.map_err(Rejection::from)).await?;
    let Some(handles) = entry.handles().await else { return Ok(()) };
    handles.control.signal(signal).await.map_err(|error| failure(&error))
}

/// Checks that the caller has started the program, or is an operator.
///
/// The master's consent keeps anonymous callers from opening sessions, but the later calls do not wait for it.
pub(super) fn check_owner(caller: &Caller, entry: &Entry) -> Result<(), Forbidden> {
    let is_operator = caller.identity != Identity::Anonymous && caller.check_operator().is_ok();
    let is_owner = entry.owner == caller.identity;
    (is_owner || is_operator).then_some(()).ok_or(Forbidden::ForeignSession)
}

pub(super) fn find(api: &Api, id: &v1::ContainerId) -> Result<Arc<Entry>, Rejection> {
    let id = SessionId::parse(id).map_err(invalid)?;
    api.shared.sessions.find(&id).ok_or_else(|| not_found(&id.to_string()))
}

pub(super) fn invalid(problem: impl std::fmt::Display) -> Rejection {
    Rejection::new(StatusCode::BAD_REQUEST, format!("Failed to validate agent::Call: {problem}"))
}

pub(super) fn failure(error: &Error) -> Rejection {
    Rejection::new(StatusCode::INTERNAL_SERVER_ERROR, error.to_string())
}

fn not_running(task: &str) -> Rejection {
    Rejection::new(
        StatusCode::CONFLICT,
        format!("the container of `{task}` is not running; choose a task in TASK_RUNNING"),
    )
}

fn rejection(refusal: &Refusal, task: &str) -> Rejection {
    let status = match refusal {
        Refusal::Taken(_) => StatusCode::CONFLICT,
        Refusal::TooMany => StatusCode::TOO_MANY_REQUESTS,
        Refusal::Full | Refusal::Stopping => StatusCode::SERVICE_UNAVAILABLE,
        Refusal::Engine(Error::UnknownContainer { .. } | Error::Refused { status: 409, .. }) => {
            return not_running(task);
        }
        Refusal::Engine(
            Error::Exec { .. } | Error::Launch { .. } | Error::Refused { status: 400, .. },
        ) => StatusCode::BAD_REQUEST,
        Refusal::Engine(Error::Unsupported { .. }) => StatusCode::NOT_IMPLEMENTED,
        Refusal::Engine(error) => return failure(error),
    };
    Rejection::new(status, refusal.to_string())
}
