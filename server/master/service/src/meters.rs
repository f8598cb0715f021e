//! Collects the metrics that the core cannot measure because it has no clock or I/O: the duration of allocations and
//! writes, and the state of the replicated log.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use coordination::{Lease, Member, Role, Session, WriteError, Zxid};
use driver::Journal;
use futures_util::future::BoxFuture;
use host::clock::Clock;
use master_core::{Command, Effect, Master, Snapshot, Timer, record};
use model::{Instant, RecordWrite};
use runtime::{Core, Now, Output};
use tokio::sync::watch;

/// Timer metric for loading the records after an election.
pub(super) const FETCH: &str = "registrar/state_fetch_ms";
/// Timer metric for the time between proposing a batch of writes and committing it.
const STORE: &str = "registrar/state_store_ms";
/// Timer metric for the duration of one allocation cycle.
const RUN: &str = "allocator/mesos/allocation_run_ms";
/// Timer metric for the delay between the first command of a batch and the start of its allocation cycle.
const LATENCY: &str = "allocator/mesos/allocation_run_latency_ms";

/// Number of recent samples from which the statistics are computed.
const SAMPLES: usize = 1_000;

/// The measurements of this process.
#[derive(Debug, Default)]
pub struct Meters {
    /// This node's session on the replicated log, and the list of masters that replicate the log.
    log: Option<(Session, watch::Receiver<Vec<Member>>)>,
    timers: Mutex<Timers>,
    /// Counts in-flight writes through its reference count. Each write holds a clone of this `Arc` until the write
    /// commits or is abandoned.
    writing: Arc<()>,
}

type Timers = BTreeMap<&'static str, VecDeque<f64>>;

impl Meters {
    pub(super) fn new(session: Session, members: watch::Receiver<Vec<Member>>) -> Self {
        Self { log: Some((session, members)), ..Self::default() }
    }

    /// Why this master cannot do its work, if it cannot.
    pub(super) fn problem(&self) -> Option<String> {
        self.log.as_ref()?.0.problem()
    }

    pub(super) fn record(&self, timer: &'static str, start: Instant, end: Instant) {
        let mut timers = self.timers();
        let samples = timers.entry(timer).or_default();
        samples.truncate(SAMPLES - 1);
        samples.push_front(end.duration_since(start).as_secs_f64() * 1_000.0);
    }

    pub(super) fn read(&self) -> BTreeMap<String, f64> {
        let (mut bytes, mut voters) = (0_usize, 0);
        if let Some((session, members)) = &self.log {
            bytes = session.load(record::PREFIX).iter().map(|(_, value)| value.len()).sum();
            let votes = |member: &&Member| matches!(member.role, Role::Leader | Role::Follower);
            voters = members.borrow().iter().filter(votes).count();
        }
        let gauges = [
            ("registrar/queued_operations", Arc::strong_count(&self.writing) - 1),
            ("registrar/registry_size_bytes", bytes),
            ("registrar/log/ensemble_size", voters),
            // Voters are listed only while this master is in contact with the raft leader.
            ("registrar/log/recovered", usize::from(voters > 0 && self.problem().is_none())),
        ];
        let mut all = BTreeMap::from(gauges.map(|(name, value)| (name.to_owned(), value as f64)));
        let timers = self.timers().clone();
        for (name, samples) in timers {
            all.extend(web::operator::timer::metrics(name, samples.into()));
        }
        all
    }

    fn timers(&self) -> MutexGuard<'_, Timers> {
        self.timers.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A journal whose writes are timed.
pub(super) struct TimedJournal<J>(pub(super) J, pub(super) Arc<Meters>);

impl<J: Journal> Journal for TimedJournal<J> {
    type Pending = BoxFuture<'static, Result<Zxid, WriteError>>;

    async fn propose(&self, writes: Vec<RecordWrite>) -> Self::Pending {
        let (meters, start) = (Arc::clone(&self.1), Clock.now());
        let writing = Arc::clone(&meters.writing);
        let pending = self.0.propose(writes).await;
        Box::pin(async move {
            let outcome = pending.await;
            drop(writing);
            meters.record(STORE, start, Clock.now());
            outcome
        })
    }

    fn lease(&self) -> Lease {
        self.0.lease()
    }
}

/// A master whose allocation cycles are timed.
#[derive(Debug)]
pub struct TimedMaster {
    master: Master,
    meters: Arc<Meters>,
    batch_start: Option<Instant>,
}

impl TimedMaster {
    pub(super) fn new(master: Master, meters: Arc<Meters>) -> Self {
        Self { master, meters, batch_start: None }
    }

    fn timed(
        &mut self,
        start: Instant,
        step: impl FnOnce(&mut Master) -> Vec<Effect>,
    ) -> Vec<Effect> {
        let batch_start = *self.batch_start.get_or_insert(start);
        let runs = self.master.allocation_runs();
        let effects = step(&mut self.master);
        if self.master.allocation_runs() > runs {
            self.meters.record(RUN, start, Clock.now());
            self.meters.record(LATENCY, batch_start, start);
        }
        effects
    }
}

impl Core for TimedMaster {
    type Command = Command;
    type Effect = Effect;
    type Write = RecordWrite;
    type Timer = Timer;
    type Snapshot = Snapshot;

    fn handle(&mut self, now: Now, command: Command) -> Vec<Effect> {
        self.timed(now.instant, |master| master.handle(now, command))
    }

    fn end_batch(&mut self) -> Vec<Effect> {
        let effects = self.timed(Clock.now(), Master::end_batch);
        self.batch_start = None;
        effects
    }

    fn snapshot(&self) -> Snapshot {
        self.master.snapshot()
    }

    fn classify(effect: Effect) -> Output<RecordWrite, Timer, Effect> {
        Master::classify(effect)
    }

    fn timer_fired(timer: Timer) -> Command {
        Master::timer_fired(timer)
    }
}
