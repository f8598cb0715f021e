//! The sessions of this agent: runs each one for as long as its client stays, and remembers how the latest have ended.
//!
//! Invariant: a session's program never outlives its [`Attached`] output, its client's access, or the agent's process.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use agent_core::container::ContainerName;
use agent_core::session::{SessionId, SessionSpec};
use containerizer::{Output, Session, SessionControl, Signal, TaskAccess, WaitStatus};
use futures_util::stream::BoxStream;
use tokio::io::AsyncWrite;
use tokio::runtime::Handle;
use tokio::sync::{oneshot, watch};
use tokio::time::timeout;
use tokio_util::sync::{CancellationToken, DropGuard};
use tokio_util::task::TaskTracker;
use tracing::{info, warn};
use web::auth::policy::SessionTarget;
use web::auth::{Caller, Identity, Revocation};

/// How many sessions may be open at once.
pub(crate) const MAX_OPEN: usize = 256;
/// How many of them one deployer may have, so that some are always left for the others.
pub(crate) const MAX_FOR_A_DEPLOYER: usize = 64;
/// How many ended sessions are remembered for their exit status.
const MAX_ENDED: usize = 1_000;
/// How long a killed program may take to end.
const KILL_TIMEOUT: Duration = Duration::from_secs(5);

/// All sessions; cheap to clone.
#[derive(Clone)]
pub(crate) struct Sessions {
    access: Arc<dyn TaskAccess>,
    table: Arc<Mutex<Table>>,
    tracker: TaskTracker,
    /// The main runtime. A program that is started from a request's thread would inherit that thread's low priority.
    runtime: Handle,
    stop: CancellationToken,
}

#[derive(Default)]
struct Table {
    open: BTreeMap<SessionId, Arc<Entry>>,
    /// Oldest first.
    ended: VecDeque<Arc<Entry>>,
}

/// One session.
pub(crate) struct Entry {
    pub(crate) id: SessionId,
    pub(crate) owner: Identity,
    pub(crate) target: SessionTarget,
    pub(crate) has_terminal: bool,
    state: watch::Sender<State>,
}

#[derive(Clone)]
enum State {
    Starting,
    Running(Arc<Handles>),
    Ended(End),
}

/// The means to act on a running session.
pub(crate) struct Handles {
    /// Locked by the one client that is attached, for as long as it is. `None` once the input has ended.
    pub(crate) input: tokio::sync::Mutex<Option<Box<dyn AsyncWrite + Send + Unpin>>>,
    pub(crate) control: Box<dyn SessionControl>,
}

/// How a session has ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum End {
    /// Its program has ended.
    Exited(WaitStatus),
    /// The agent has killed it, for this reason.
    Killed(&'static str),
    /// The program did not start, or the agent has lost track of it.
    Failed(String),
}

/// What a client asks for.
pub(crate) struct Request {
    pub(crate) id: SessionId,
    /// The container that `id.parent` stands for.
    pub(crate) container: ContainerName,
    pub(crate) spec: SessionSpec,
    pub(crate) target: SessionTarget,
    pub(crate) caller: Caller,
    pub(crate) revocation: Revocation,
}

/// The client's hold on its session. Dropping it ends the session.
pub(crate) struct Attached {
    pub(crate) entry: Arc<Entry>,
    pub(crate) output: BoxStream<'static, Output>,
    _client: DropGuard,
    _slot: Arc<Slot>,
}

/// Why no session was opened.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Refusal {
    #[error("the container id `{0}` is taken; give each session a new one")]
    Taken(SessionId),
    #[error("this agent has {MAX_OPEN} open sessions, which is its limit; close one")]
    Full,
    #[error(
        "you have {MAX_FOR_A_DEPLOYER} open sessions on this agent, which is a deployer's limit; close one"
    )]
    TooMany,
    #[error("the agent is stopping; try again when it is back")]
    Stopping,
    #[error(transparent)]
    Engine(containerizer::Error),
}

/// A place among the open sessions. It is kept until the program has ended and the client has left, because the output
/// takes memory until then.
struct Slot {
    table: Arc<Mutex<Table>>,
    entry: Arc<Entry>,
}

impl Sessions {
    pub(crate) fn new(
        access: Arc<dyn TaskAccess>,
        tracker: TaskTracker,
        stop: CancellationToken,
    ) -> Self {
        Self { access, table: Arc::default(), tracker, runtime: Handle::current(), stop }
    }

    /// A session that is open, or has ended recently.
    pub(crate) fn find(&self, id: &SessionId) -> Option<Arc<Entry>> {
        lock(&self.table).find(id).cloned()
    }

    /// Forgets a session that has ended, so that its id is free again.
    pub(crate) fn forget(&self, id: &SessionId) {
        lock(&self.table).ended.retain(|entry| entry.id != *id);
    }

    /// Whether a session still has its place: its program runs, or its output is being sent.
    pub(crate) fn is_open(&self, id: &SessionId) -> bool {
        lock(&self.table).open.contains_key(id)
    }

    /// Runs `work`, which takes the place of a session's client, until it or the agent's process ends.
    pub(crate) fn detach(&self, work: impl Future<Output = ()> + Send + 'static) {
        self.tracker.spawn_on(self.stop.clone().run_until_cancelled_owned(work), &self.runtime);
    }

    /// The sessions whose programs run.
    pub(crate) fn running(&self) -> Vec<SessionId> {
        let table = lock(&self.table);
        let running =
            table.open.values().filter(|it| matches!(*it.state.borrow(), State::Running(_)));
        running.map(|entry| entry.id.clone()).collect()
    }

    /// Opens a session, and returns once its program runs.
    pub(crate) async fn open(&self, request: Request) -> Result<Attached, Refusal> {
        let slot = Arc::new(self.reserve(&request)?);
        let (has_left, (started, output)) = (CancellationToken::new(), oneshot::channel());
        let client = has_left.clone().drop_guard();
        let run = self.clone().run(request, Arc::clone(&slot), has_left, started);
        self.tracker.spawn_on(run, &self.runtime);
        let output = output.await.unwrap_or(Err(Refusal::Stopping))?;
        Ok(Attached { entry: Arc::clone(&slot.entry), output, _client: client, _slot: slot })
    }

    /// Checks that the session could be opened now.
    pub(crate) fn check_room(&self, request: &Request) -> Result<(), Refusal> {
        lock(&self.table).check_room(request)
    }

    fn reserve(
        &self,
        request @ Request { id, spec, target, caller, .. }: &Request,
    ) -> Result<Slot, Refusal> {
        let mut table = lock(&self.table);
        table.check_room(request)?;
        let entry = Arc::new(Entry {
            id: id.clone(),
            owner: caller.identity.clone(),
            target: target.clone(),
            has_terminal: spec.terminal.is_some(),
            state: watch::Sender::new(State::Starting),
        });
        table.open.insert(id.clone(), Arc::clone(&entry));
        Ok(Slot { table: Arc::clone(&self.table), entry })
    }

    async fn run(
        self,
        Request { id, container, spec, target, caller, revocation }: Request,
        slot: Arc<Slot>,
        has_left: CancellationToken,
        started: oneshot::Sender<Result<BoxStream<'static, Output>, Refusal>>,
    ) {
        let mut interruption = std::pin::pin!(async {
            tokio::select! {
                () = self.stop.cancelled() => "the agent is stopping",
                () = revocation.happened() => "its client's credentials are no longer valid",
                () = has_left.cancelled() => "its connection was closed",
            }
        });
        let publish = |state| drop(slot.entry.state.send_replace(state));
        let opened = tokio::select! {
            biased;
            reason = &mut interruption => return publish(State::Ended(End::Killed(reason))),
            opened = self.access.open(container.as_str(), &spec) => opened,
        };
        let Session { input, output, control, mut end } = match opened {
            Ok(session) => session,
            Err(error) => {
                publish(State::Ended(End::Failed(error.to_string())));
                return drop(started.send(Err(Refusal::Engine(error))));
            }
        };
        let (task, user) = (&target.task, caller.name().unwrap_or("anonymous"));
        let program = spec.purpose.name().unwrap_or(&spec.program);
        info!(session.id = %id, task.id = %task, "`{user}` opened session `{id}` in task `{task}`, running {program:?}");
        let handles = Arc::new(Handles { input: Some(input).into(), control });
        publish(State::Running(Arc::clone(&handles)));
        // If the client has left meanwhile, `interruption` says so.
        drop(started.send(Ok(output)));
        let ended = tokio::select! {
            status = &mut end => status.map_or_else(|error| End::Failed(error.to_string()), End::Exited),
            reason = interruption => {
                let kill = async { handles.control.signal(Signal::KILL).await.and(Ok(end))?.await };
                match timeout(KILL_TIMEOUT, kill).await {
                    Ok(Ok(_)) => {}
                    Ok(Err(error)) => warn!(session.id = %id, "session `{id}` may still run: {error}"),
                    Err(_) => warn!(session.id = %id, "session `{id}` was killed, but has not ended yet"),
                }
                End::Killed(reason)
            }
        };
        info!(session.id = %id, "session `{id}` {ended}");
        publish(State::Ended(ended));
    }
}

impl Table {
    fn check_room(&self, Request { id, caller, .. }: &Request) -> Result<(), Refusal> {
        let own = self.open.values().filter(|entry| entry.owner == caller.identity).count();
        if self.find(id).is_some() {
            Err(Refusal::Taken(id.clone()))
        } else if self.open.len() >= MAX_OPEN {
            Err(Refusal::Full)
        } else if own >= MAX_FOR_A_DEPLOYER && caller.check_operator().is_err() {
            Err(Refusal::TooMany)
        } else {
            Ok(())
        }
    }

    fn find(&self, id: &SessionId) -> Option<&Arc<Entry>> {
        self.open.get(id).or_else(|| self.ended.iter().rfind(|entry| entry.id == *id))
    }
}

impl Entry {
    /// Waits until the program has started; `None` once it has ended.
    pub(crate) async fn handles(&self) -> Option<Arc<Handles>> {
        match self.state_after(|state| matches!(state, State::Starting)).await {
            State::Running(handles) => Some(handles),
            State::Starting | State::Ended(_) => None,
        }
    }

    /// Waits until the session has ended.
    pub(crate) async fn end(&self) -> End {
        match self.state_after(|state| !matches!(state, State::Ended(_))).await {
            State::Ended(end) => end,
            State::Starting | State::Running(_) => unreachable!("we have waited for the end"),
        }
    }

    async fn state_after(&self, is_skipped: impl Fn(&State) -> bool) -> State {
        let mut states = self.state.subscribe();
        let state = states.wait_for(|state| !is_skipped(state)).await;
        state.expect("the entry holds the sender").clone()
    }
}

impl std::fmt::Display for End {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Exited(WaitStatus::Exited(code)) => write!(f, "exited with status {code}"),
            Self::Exited(WaitStatus::Signaled(signal)) => write!(f, "was ended by signal {signal}"),
            Self::Killed(reason) => write!(f, "was killed, because {reason}"),
            Self::Failed(reason) => write!(f, "failed: {reason}"),
        }
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        let mut table = lock(&self.table);
        table.open.remove(&self.entry.id);
        table.ended.push_back(Arc::clone(&self.entry));
        if table.ended.len() > MAX_ENDED {
            table.ended.pop_front();
        }
    }
}

fn lock(table: &Mutex<Table>) -> MutexGuard<'_, Table> {
    table.lock().unwrap_or_else(PoisonError::into_inner)
}
