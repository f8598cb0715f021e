//! The single task that proposes this process's writes, in the order in which they were requested.
//!
//! The task keeps many writes in flight. It gives each write of the node's session a sequence number, so that the state
//! machine can tell a retry from a new write. When the task's queue is full, callers wait.
//!
//! Invariant: within one leadership term, the committed writes are always a prefix of the requested writes. This task
//! refuses an invalid write before the write enters the log, and then refuses all later writes of the same term. Once
//! the state machine rejects a write's fence, that term has ended permanently.
//!
//! A change is proposed only once the log has room for all of it.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use futures_util::StreamExt as _;
use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use model::{RecordWrite, Timestamp};
use tokio::sync::{mpsc, oneshot};
use zookeeper_core::{
    Chunk, Command, Entry, Fence, Operation, OperationResult, Outcome, Records, Refusal, SessionId,
    Write, Zxid,
};

use crate::execution::compute;
use crate::log::{LogStore, Purpose};
use crate::raft::{Proposal, Published};
use crate::session_lease::SessionLease;
use crate::storage::{LogSpace, NoSpace, Reservation};
use crate::submitter::{Submitted, Submitter};

/// Maximum size of one log entry in bytes.
pub const MAX_ENTRY_BYTES: usize = 4 << 20;
/// Maximum total size of the paths and values in one atomic change of records, in bytes.
pub const MAX_CHANGE_BYTES: usize = 64 << 20;
/// A large change is split into several entries. This is the maximum total size of the records in one such entry, in
/// bytes. An entry that holds a single record may exceed it.
const CHUNK_BYTES: usize = 1 << 20;
/// Maximum number of chunks that are proposed but not yet applied.
const CHUNKS_IN_FLIGHT: usize = 4;
/// Number of writes that can be queued before callers have to wait.
const QUEUE: usize = 1_024;
/// Maximum number of writes that are proposed but not yet applied.
const IN_FLIGHT: usize = 256;

/// Why a write failed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum WriteError {
    /// The state machine refused the write: the leadership is over, or a record is malformed.
    #[error("the write was refused")]
    Refused(#[source] Refusal),
    /// The change is too large, or one part of it does not fit into an entry.
    #[error(
        "the write has {bytes} bytes; at most {MAX_CHANGE_BYTES} are allowed in one change \
         and {MAX_ENTRY_BYTES} in one log entry"
    )]
    TooLarge {
        /// Its size in bytes.
        bytes: usize,
    },
    /// An earlier write by the same leader failed, and this write may depend on it.
    #[error("the write was skipped, because an earlier write by this leader failed")]
    AfterFailure,
    /// The disk has no space for another log segment.
    #[error(transparent)]
    NoSpace(#[from] NoSpace),
    /// The node was shut down, or raft stopped.
    #[error("the coordination node has stopped")]
    Stopped,
}

/// A future for a write that has been queued for proposal. It resolves to the write's outcome.
///
/// By the time the caller receives a `PendingWrite`, the write's order relative to other writes is fixed. Dropping the
/// `PendingWrite` does not cancel the write.
#[derive(Debug)]
pub struct PendingWrite {
    answer: oneshot::Receiver<Result<Done, WriteError>>,
}

impl Future for PendingWrite {
    type Output = Result<Zxid, WriteError>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        Pin::new(&mut self.answer).poll(context).map(|answer| match answer {
            Ok(result) => result.map(|done| done.zxid),
            Err(_) => Err(WriteError::Stopped),
        })
    }
}

/// The result of an applied write.
#[derive(Debug)]
pub(crate) struct Done {
    pub(crate) zxid: Zxid,
    pub(crate) results: Vec<OperationResult>,
}

/// The changes to be made by one write.
#[derive(Debug, Default)]
pub(crate) struct Changes {
    pub(crate) fence: Option<Fence>,
    pub(crate) operations: Vec<Operation>,
    pub(crate) records: Vec<RecordWrite>,
    /// The purpose of the write. It determines how much space the write may use when the log is nearly full.
    pub(crate) purpose: Purpose,
}

impl Changes {
    /// Estimated size of the changes in the log, in bytes.
    pub(crate) fn bytes(&self) -> u64 {
        /// Estimated encoding overhead of one record or operation.
        const FRAME: usize = 64;
        let records = self.records.iter().map(|record| size(record) + FRAME);
        let operations = self.operations.iter().map(|operation| {
            FRAME
                + match operation {
                    Operation::Create { path, data, .. }
                    | Operation::SetData { path, data, .. } => path.len() + data.len(),
                    Operation::Delete { path, .. } | Operation::Check { path, .. } => path.len(),
                }
        });
        let bytes = records.chain(operations).sum::<usize>() + 4 * FRAME;
        u64::try_from(bytes).unwrap_or(u64::MAX)
    }
}

#[derive(Debug)]
struct WriteRequest {
    changes: Changes,
    /// Reserves log space for the write until the write's outcome is known.
    reservation: Reservation,
    answer: oneshot::Sender<Result<Done, WriteError>>,
}

/// Hands writes to the proposing task.
#[derive(Debug, Clone)]
pub(crate) struct Proposer {
    queue: mpsc::Sender<WriteRequest>,
    space: LogSpace,
}

impl Proposer {
    /// Returns the handle and the proposing task's end of the queue.
    pub(crate) fn channel(space: LogSpace) -> (Self, Inbox) {
        let (queue, requests) = mpsc::channel(QUEUE);
        (Self { queue, space }, Inbox(requests))
    }

    /// Queues changes for the task that proposes them to raft. Once this function returns, the changes have a fixed
    /// position in the order of writes.
    pub(crate) async fn propose(&self, changes: Changes) -> PendingWrite {
        let (answer, pending) = oneshot::channel();
        let reservation = self.space.reserve(changes.bytes());
        // Ignore a send error, which means that the proposing task has ended. The request is then dropped together with
        // its reply channel, so the caller gets `Stopped`.
        let _ = self.queue.send(WriteRequest { changes, reservation, answer }).await;
        PendingWrite { answer: pending }
    }

    /// Proposes changes and waits for the result.
    pub(crate) async fn write(&self, changes: Changes) -> Result<Done, WriteError> {
        self.propose(changes).await.answer.await.unwrap_or(Err(WriteError::Stopped))
    }
}

/// The proposing task's end of the queue.
#[derive(Debug)]
pub(crate) struct Inbox(mpsc::Receiver<WriteRequest>);

#[cfg(test)]
impl Inbox {
    /// Stands in for the proposing task in tests. Answers the next write request, and returns the changes in that
    /// request. Returns `None` once every [`Proposer`] is gone.
    pub(crate) async fn answer(&mut self, answer: Result<Done, WriteError>) -> Option<Changes> {
        let request = self.0.recv().await?;
        let _ = request.answer.send(answer);
        Some(request.changes)
    }
}

/// State of the proposing task.
pub(crate) struct Proposals {
    pub(crate) submitter: Submitter,
    pub(crate) log: LogStore,
    pub(crate) session_lease: Arc<SessionLease>,
    pub(crate) published: Arc<Published>,
    pub(crate) wall_clock: Arc<dyn Fn() -> Timestamp + Send + Sync>,
}

/// Writes that were proposed and whose outcome is not known yet.
struct InFlight {
    writes: FuturesUnordered<BoxFuture<'static, Decided>>,
    unanswered: BTreeSet<u64>,
    bytes: u64,
    broken: Broken,
}

/// The leaderships (terms as leader) during which a write has failed. All later writes in such a leadership must fail
/// too: they may depend on the failed write, and may have been queued before the failure was known.
struct Broken {
    /// The election nodes that identify these leaderships.
    nodes: BTreeSet<Arc<str>>,
    published: Arc<Published>,
}

impl Broken {
    /// Marks a leadership as failed. Also forgets any failed leadership whose election znode is gone. There is no need
    /// to remember it, because the state machine rejects its writes anyway.
    fn add(&mut self, leadership: Arc<str>) {
        let state = self.published.state();
        self.nodes.retain(|node| state.client().get(node).is_some());
        self.nodes.insert(leadership);
    }
}

/// A write whose outcome is known.
struct Decided {
    sequence: u64,
    bytes: u64,
    /// Set if this write failed in a way that forbids any further writes under the same leadership. The value is the
    /// path of that leadership's election node.
    broken: Option<Arc<str>>,
}

impl InFlight {
    fn new(published: Arc<Published>) -> Self {
        Self {
            writes: FuturesUnordered::new(),
            unanswered: BTreeSet::new(),
            bytes: 0,
            broken: Broken { nodes: BTreeSet::new(), published },
        }
    }

    fn push(
        &mut self,
        sequence: u64,
        leadership: Option<Arc<str>>,
        reservation: Reservation,
        answer: oneshot::Sender<Result<Done, WriteError>>,
        applied: impl Future<Output = Result<Done, WriteError>> + Send + 'static,
    ) {
        let bytes = reservation.bytes();
        self.unanswered.insert(sequence);
        self.bytes += bytes;
        self.writes.push(Box::pin(async move {
            let result = applied.await;
            let broken = leadership.filter(|_| result.as_ref().is_err_and(is_cascading));
            drop(reservation);
            let _ = answer.send(result);
            Decided { sequence, bytes, broken }
        }));
    }

    /// Waits for a write to finish; `None` if none is in flight.
    async fn next(&mut self) -> Option<()> {
        let Decided { sequence, bytes, broken } = self.writes.next().await?;
        self.unanswered.remove(&sequence);
        self.bytes -= bytes;
        if let Some(leadership) = broken {
            self.broken.add(leadership);
        }
        Some(())
    }

    /// Waits until no write is in flight.
    async fn settle(&mut self) {
        while self.next().await.is_some() {}
    }
}

/// Whether the later writes of the same leadership must fail too, because they may depend on the write that failed with
/// `error`. A failed znode operation is a normal result and does not affect later writes.
fn is_cascading(error: &WriteError) -> bool {
    !matches!(error, WriteError::Refused(Refusal::Failed { .. }))
}

impl Proposals {
    /// Proposes writes until every [`Proposer`] is gone.
    pub(crate) async fn run(self, mut inbox: Inbox) {
        let mut next_sequence = 0;
        let mut in_flight = InFlight::new(Arc::clone(&self.published));
        loop {
            tokio::select! {
                biased;
                Some(()) = in_flight.next() => {}
                request = inbox.0.recv(), if in_flight.writes.len() < IN_FLIGHT => {
                    let Some(WriteRequest { changes, reservation, answer }) = request else { break };
                    let leadership = changes.fence.as_ref().map(|fence| Arc::clone(&fence.node));
                    if !self.log.space().has_space(in_flight.bytes + reservation.bytes()) {
                        // The write might not fit into the log. The sizes of the writes in flight are only estimates,
                        // so wait for those writes to finish. Only then is the exact amount of free space known.
                        in_flight.settle().await;
                    }
                    let is_broken = |node| in_flight.broken.nodes.contains(node);
                    if leadership.as_ref().is_some_and(is_broken) {
                        let _ = answer.send(Err(WriteError::AfterFailure));
                        continue;
                    }
                    // Use up the sequence number even if the proposal fails, because some chunks may already have been
                    // stored under that number.
                    let sequence = next_sequence;
                    next_sequence += 1;
                    let sequencing = Sequencing {
                        sequence,
                        answered: in_flight.unanswered.first().copied().unwrap_or(sequence),
                    };
                    let proposed = match self.admit(&changes, reservation.bytes()).await {
                        Ok(()) => self.propose(sequencing, changes).await,
                        Err(refused) => Err(refused),
                    };
                    match proposed {
                        Ok(applied) => in_flight.push(sequence, leadership, reservation, answer, applied),
                        Err(error) => {
                            if let Some(leadership) = leadership {
                                in_flight.broken.add(leadership);
                            }
                            let _ = answer.send(Err(error));
                        }
                    }
                }
            }
        }
        in_flight.settle().await;
    }

    /// Waits until the log has room for the whole change, or rejects the change if it cannot be written in full.
    async fn admit(&self, changes: &Changes, log_bytes: u64) -> Result<(), WriteError> {
        compute(log_bytes > CHUNK_BYTES as u64, || {
            changes.records.iter().try_for_each(Records::check)
        })
        .map_err(|error| WriteError::Refused(Refusal::Record(error)))?;
        let bytes = changes.records.iter().map(size).sum();
        if bytes > MAX_CHANGE_BYTES {
            return Err(WriteError::TooLarge { bytes });
        }
        Ok(self.log.make_space(log_bytes, changes.purpose).await?)
    }

    /// Proposes one change, split into several entries if it is large.
    async fn propose(
        &self,
        sequencing: Sequencing,
        changes: Changes,
    ) -> Result<impl Future<Output = Result<Done, WriteError>> + use<>, WriteError> {
        let Changes { fence, operations, records, .. } = changes;
        let mut parts = split_records(records, CHUNK_BYTES);
        let records = parts.pop().unwrap_or_default();
        let session = self.session_lease.session();
        let Sequencing { sequence, answered } = sequencing;
        let chunks = self.stage(session, sequence, parts).await?;
        let write = Write { session, sequence, answered, fence, operations, records };
        let command = match chunks {
            0 => Command::Write(write),
            chunks => Command::WriteStaged { write, chunks },
        };
        let applied = self.send(command).await?;
        Ok(async move { done(applied.await?) })
    }

    /// Proposes the chunks of a large change, and returns the number of chunks. It does not propose the change's final
    /// log entry. The chunks take effect only when that final entry is applied.
    async fn stage(
        &self,
        session: SessionId,
        sequence: u64,
        parts: Vec<Vec<RecordWrite>>,
    ) -> Result<u32, WriteError> {
        let mut in_flight = FuturesUnordered::new();
        let mut count = 0;
        for (index, records) in (0..).zip(parts) {
            // Wait for a chunk to finish, to limit the number of chunks in flight. Its outcome can be ignored: if any
            // chunk fails to reach the log, the change's final write is refused.
            if in_flight.len() >= CHUNKS_IN_FLIGHT {
                in_flight.next().await;
            }
            let chunk = Chunk { session, sequence, index, records };
            let sent = self.send(Command::Stage(chunk)).await?;
            in_flight.push(sent);
            count = index + 1;
        }
        Ok(count)
    }

    /// Proposes one entry. Its place in the log is fixed when this returns.
    async fn send(&self, command: Command) -> Result<Submitted, WriteError> {
        let entry = Entry { time: (self.wall_clock)(), command };
        let proposal = Proposal::new(&entry).map_err(|_| WriteError::Stopped)?;
        let bytes = proposal.body.len();
        if bytes > MAX_ENTRY_BYTES {
            return Err(WriteError::TooLarge { bytes });
        }
        Ok(self.submitter.submit(proposal).await)
    }
}

/// The sequence numbers that a write carries.
#[derive(Debug, Clone, Copy)]
struct Sequencing {
    sequence: u64,
    answered: u64,
}

fn size(record: &RecordWrite) -> usize {
    record.path.len() + record.value.as_ref().map_or(0, bytes::Bytes::len)
}

/// Splits records into parts of at most `limit` bytes. A record that exceeds the limit gets its own part. Usually there
/// is at most one part.
fn split_records(records: Vec<RecordWrite>, limit: usize) -> Vec<Vec<RecordWrite>> {
    let mut parts: Vec<Vec<RecordWrite>> = Vec::new();
    let mut space = 0;
    for record in records {
        let bytes = size(&record);
        match parts.last_mut() {
            Some(part) if bytes <= space => {
                part.push(record);
                space -= bytes;
            }
            Some(_) | None => {
                parts.push(vec![record]);
                space = limit.saturating_sub(bytes);
            }
        }
    }
    parts
}

fn done(outcome: Outcome) -> Result<Done, WriteError> {
    match outcome {
        Outcome::Applied { zxid, results } => Ok(Done { zxid, results }),
        Outcome::Refused(refusal) => Err(WriteError::Refused(refusal)),
    }
}
