//! The tokio loop around a leader's [`Pipeline`]. It feeds commands to the pipeline, proposes each batch's writes, and
//! carries out a batch's effects once that batch has committed.
//!
//! Invariant: while the leader lease is not held, the driver neither applies commands nor releases effects, but it
//! keeps its core. If a write fails, the driver exits and drops the core with its uncommitted state.
//!
//! The driver knows nothing about the domain, HTTP, raft or disks; those are behind [`Core`], [`EffectHandlers`] and
//! [`Journal`].
#![forbid(unsafe_code)]

use std::future::Future;
use std::sync::Arc;

use coordination::{Fence, Leadership, Lease, PendingWrite, Session, WriteError, Zxid};
use futures_util::StreamExt as _;
use futures_util::future::OptionFuture;
use futures_util::stream::FuturesOrdered;
use model::RecordWrite;
use runtime::{BATCH_COMMANDS, Now, Pipeline, Released};
use tokio::sync::{mpsc, watch};
use tokio_util::sync::CancellationToken;

pub mod leader;
pub mod members;
mod replies;
#[cfg(test)]
mod tests;
mod thread;

pub use self::replies::{Expected, Replies};
pub use thread::start;

/// A core that stores records and can run on a thread of its own.
pub trait Core:
    runtime::Core<
        Write = RecordWrite,
        Command: Send,
        Effect: Send,
        Timer: Send,
        Snapshot: Send + Sync,
    > + Send
    + 'static
{
}

impl<C> Core for C where
    C: runtime::Core<
            Write = RecordWrite,
            Command: Send,
            Effect: Send,
            Timer: Send,
            Snapshot: Send + Sync,
        > + Send
        + 'static
{
}

/// Performs effects.
pub trait EffectHandlers: Send + 'static {
    /// Effect emitted by the core.
    type Effect;

    /// Dispatches an effect without blocking. If the queue that should receive the effect is full, the core is sent a
    /// command that says so.
    fn release(&mut self, effect: Self::Effect);
}

/// Stores durable writes.
pub trait Journal: Send + Sync + 'static {
    /// Resolves to the outcome of one proposal.
    type Pending: Future<Output = Result<Zxid, WriteError>> + Send + 'static;

    /// Proposes a set of writes, to be committed atomically. Returns once the journal has accepted them; from then on,
    /// their order is fixed.
    fn propose(&self, writes: Vec<RecordWrite>) -> impl Future<Output = Self::Pending> + Send;

    /// The lease that the writer must hold to act. The default is a lease that is always held, for journals without an
    /// election.
    fn lease(&self) -> Lease {
        Lease::always()
    }
}

/// Writes the replicated state, guarded by the leader's fencing token.
#[derive(Debug, Clone)]
pub struct Fenced {
    /// Session of this process.
    session: Session,
    /// Rejects writes once a newer leader has been elected.
    fence: Fence,
    /// Lease of the leadership.
    lease: Lease,
}

impl Fenced {
    /// Creates the journal for `leadership`.
    pub fn new(session: Session, leadership: &Leadership) -> Self {
        Self { session, fence: leadership.fence.clone(), lease: leadership.lease() }
    }
}

impl Journal for Fenced {
    type Pending = PendingWrite;

    async fn propose(&self, writes: Vec<RecordWrite>) -> PendingWrite {
        self.session.propose_when_admitted(&self.fence, writes).await
    }

    fn lease(&self) -> Lease {
        self.lease.clone()
    }
}

/// Why a command was not accepted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Busy {
    /// Too many commands are waiting.
    #[error("too many requests are waiting")]
    Full,
    /// The driver has ended: this process is no longer the leader, or is shutting down.
    #[error("this process is no longer the leader")]
    Stopped,
}

/// Sends commands to a driver and reads its published state. Clones share the driver.
pub struct Handle<C: Core> {
    commands: mpsc::Sender<C::Command>,
    published: watch::Receiver<Arc<C::Snapshot>>,
    lease: Lease,
}

impl<C: Core> Clone for Handle<C> {
    fn clone(&self) -> Self {
        let (commands, published) = (self.commands.clone(), self.published.clone());
        Self { commands, published, lease: self.lease.clone() }
    }
}

impl<C: Core> std::fmt::Debug for Handle<C> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Handle")
            .field("is_stopped", &self.commands.is_closed())
            .finish_non_exhaustive()
    }
}

impl<C: Core> Handle<C> {
    /// Sends a command, waiting while the inbox is full.
    ///
    /// # Errors
    /// When the driver has ended.
    pub async fn send(&self, command: C::Command) -> Result<(), Busy> {
        self.commands.send(command).await.map_err(|_| Busy::Stopped)
    }

    /// The leader lease. Check that the lease is held before answering a request from the driver's state, and before
    /// sending any effects that the driver has released.
    pub fn lease(&self) -> &Lease {
        &self.lease
    }

    /// The number of commands in the inbox.
    pub fn waiting(&self) -> usize {
        self.commands.max_capacity() - self.commands.capacity()
    }

    /// Returns the latest committed state.
    pub fn snapshot(&self) -> Arc<C::Snapshot> {
        Arc::clone(&self.published.borrow())
    }

    /// Subscribes to committed states; intermediate ones may be skipped.
    pub fn subscribe(&self) -> watch::Receiver<Arc<C::Snapshot>> {
        self.published.clone()
    }
}

/// Receiving side of a [`Handle`], owned by the driver.
#[derive(Debug)]
pub struct Inbox<C: Core> {
    commands: mpsc::Receiver<C::Command>,
    published: watch::Sender<Arc<C::Snapshot>>,
    lease: Lease,
}

/// Creates the handle and the inbox for `core`, whose state must already be committed. The inbox holds at most
/// `capacity` commands.
pub fn channel<C: Core>(core: &C, capacity: usize, lease: Lease) -> (Handle<C>, Inbox<C>) {
    let (sender, commands) = mpsc::channel(capacity);
    let (publish, published) = watch::channel(Arc::new(core.snapshot()));
    let handle = Handle { commands: sender, published, lease: lease.clone() };
    (handle, Inbox { commands, published: publish, lease })
}

/// Why a driver ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Ended {
    /// The driver was asked to stop.
    Stopped,
    /// Every handle was dropped.
    Unused,
    /// A write failed, so the core was dropped.
    WriteFailed(WriteError),
}

/// Runs `core` until the driver is stopped, every handle is gone, or a write fails.
///
/// Dropping the future also ends the driver, for instance when leadership is lost. Proposals in flight may
/// still commit then, as after a crash.
pub(crate) async fn run<C: Core>(
    (core, first_effects): (C, Vec<C::Effect>),
    mut inbox: Inbox<C>,
    mut handlers: impl EffectHandlers<Effect = C::Effect>,
    journal: impl Journal,
    clock: impl Fn() -> Now + Send + Sync,
    stop: CancellationToken,
) -> Ended {
    let mut pipeline = Pipeline::new(core);
    let propose = |writes: Vec<_>| (!writes.is_empty()).then(|| Box::pin(journal.propose(writes)));
    // No further batch is applied until the journal has accepted this proposal, which keeps the writes in order.
    let mut proposing = propose(pipeline.begin_with(first_effects));
    let mut proposed = FuturesOrdered::new();
    loop {
        let (may_apply, has_commands) =
            (proposing.is_none() && !pipeline.is_full(), pipeline.has_commands());
        tokio::select! {
            biased;
            () = stop.cancelled() => return Ended::Stopped,
            Some(outcome) = proposed.next() => match outcome {
                Ok(_) => pipeline.committed(),
                Err(error) => return Ended::WriteFailed(error),
            },
            Some(pending) = OptionFuture::from(proposing.as_mut()) => {
                proposing = None;
                proposed.push_back(pending);
            }
            () = inbox.lease.held(), if pipeline.can_release() || (may_apply && has_commands) => {
                match pipeline.release() {
                    Some(Released { snapshot, effects }) => {
                        inbox.published.send_replace(Arc::new(snapshot));
                        effects.into_iter().for_each(|effect| handlers.release(effect));
                    }
                    None => proposing = propose(pipeline.apply_batch(&clock)),
                }
            }
            is_open = receive(&mut pipeline, &mut inbox.commands, &clock), if may_apply && !has_commands => {
                if !is_open {
                    return Ended::Unused;
                }
            }
        }
    }
}

/// Waits until `pipeline` has commands, from the channel or from its timers. Returns false once the channel is closed.
/// Nothing is lost if the future is dropped.
pub async fn receive<C: runtime::Core>(
    pipeline: &mut Pipeline<C>,
    commands: &mut mpsc::Receiver<C::Command>,
    clock: impl Fn() -> Now,
) -> bool {
    while !pipeline.has_commands() {
        let pause = pipeline.next_timer().map(|at| at.duration_since(clock().instant));
        let mut received = Vec::new();
        tokio::select! {
            biased;
            count = commands.recv_many(&mut received, BATCH_COMMANDS) => if count == 0 {
                return false;
            },
            // Tokio would round a pause of zero up to a millisecond.
            () = tokio::task::yield_now(), if pause.is_some_and(|pause| pause.is_zero()) => {}
            Some(()) = OptionFuture::from(pause.map(tokio::time::sleep)) => {}
        }
        // Handle commands before timers, because a queued command may make a time-out obsolete.
        pipeline.push(received);
        pipeline.fire_timers(clock().instant);
    }
    true
}
