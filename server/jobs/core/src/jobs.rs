//! The state machine. For each command its host calls [`Jobs::advance`], then whatever the command asks for, and then
//! [`Jobs::settle`].
//!
//! **Invariants:**
//! * A run is stored together with its schedule's cursor, and an attempt before its task is launched.
//! * A launch is repeated without counting only if Mesos says that it has never reached an agent.

mod awaited;
mod calendar;
mod offers;
mod requests;
mod runs;
mod statuses;
mod subscription;
mod waits;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use matching::entropy::Entropy;
use matching::pass::Turns;
use model::{Instant, Role, Timestamp};
use runtime::{Deadlines, Now};

pub use self::offers::Surroundings;
pub use self::statuses::Update;
use self::waits::Wait;
use crate::job::Ledger;
use crate::records::Record;
use crate::{Call, Effect, Job, JobId, Snapshot};

/// The state machine of all jobs.
#[derive(Debug)]
pub struct Jobs {
    state: Snapshot,
    now: Now,
    entropy: Entropy,
    effects: Vec<Effect>,
    /// The jobs that have changed since they were last settled.
    touched: BTreeSet<JobId>,
    timers: Deadlines<Timer>,
    /// When each job is next due.
    calendar: Deadlines<JobId, Timestamp>,
    /// For each job, those that run after it.
    children: BTreeMap<JobId, BTreeSet<JobId>>,
    /// The deployments whose runs are kept, however old.
    awaited: BTreeSet<String>,
    /// The jobs with a run that waits for an offer.
    turns: BTreeMap<Role, Turns>,
    subscription: subscription::Subscription,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Timer {
    Run(JobId, u64, Wait),
    /// Only wakes the core, so that it reads the wall clock.
    Calendar,
    Confirm,
    Reconcile,
    Kills,
}

impl Jobs {
    /// Goes on from the stored `state`.
    pub fn new(state: Snapshot, seed: u128, now: Now) -> Self {
        let mut core = Self {
            state,
            now,
            entropy: Entropy::new(seed),
            effects: Vec::new(),
            touched: BTreeSet::new(),
            timers: Deadlines::default(),
            calendar: Deadlines::default(),
            children: BTreeMap::new(),
            awaited: BTreeSet::new(),
            turns: BTreeMap::new(),
            subscription: subscription::Subscription::default(),
        };
        for (id, job) in core.state.jobs.clone() {
            core.link(&job.definition);
            core.plan(&id);
            job.runs.values().for_each(|run| core.watch(&id, run));
        }
        core
    }

    /// The state that readers see.
    pub fn snapshot(&self) -> &Snapshot {
        &self.state
    }

    /// Lets no run start, or ends that. Schedules then make up for the time as they do after an outage.
    pub fn set_held(&mut self, is_held: bool) {
        self.state.is_held = is_held;
        for id in self.state.jobs.clone().keys() {
            self.plan(id);
            self.update_turn(id);
        }
        self.revive();
    }

    /// Sets the time, and does what has become due.
    pub fn advance(&mut self, now: Now) {
        let before = std::mem::replace(&mut self.now, now);
        while let Some(timer) = self.timers.take_due(now.instant) {
            match timer {
                Timer::Run(job, number, wait) => self.end_wait(&job, number, wait),
                Timer::Calendar => {}
                Timer::Confirm => self.confirm_tasks(),
                Timer::Reconcile => self.reconcile_again(),
                Timer::Kills => self.send_kills(),
            }
        }
        self.make_due_runs(before.wall);
    }

    /// Does what follows from the changes since the last call, and returns all their effects.
    pub fn settle(&mut self) -> Vec<Effect> {
        while let Some(job) = self.touched.first().cloned() {
            self.tend(&job);
            self.touched.remove(&job);
            self.effects.push(Effect::Changed(job));
        }
        self.ask_for_offers();
        self.watch_calendar();
        std::mem::take(&mut self.effects)
    }

    /// When [`Self::advance`] has to be called at the latest.
    pub fn next_timer(&self) -> Option<Instant> {
        self.timers.next()
    }

    fn job(&self, id: &JobId) -> Option<Arc<Job>> {
        self.state.jobs.get(id).cloned()
    }

    fn change<T>(&mut self, id: &JobId, change: impl FnOnce(&mut Job) -> T) -> Option<T> {
        self.touched.insert(id.clone());
        self.state.jobs.get_mut(id).map(|job| change(Arc::make_mut(job)))
    }

    /// Changes a job's ledger, and stores it.
    fn book<T>(&mut self, id: &JobId, change: impl FnOnce(&mut Ledger) -> T) -> Option<T> {
        let (result, ledger) =
            self.change(id, |job| (change(&mut job.ledger), job.ledger.clone()))?;
        self.store(&Record::Ledger(id.clone(), ledger));
        Some(result)
    }

    fn store(&mut self, record: &Record) {
        self.effects.push(Effect::Persist(record.put()));
    }

    fn erase(&mut self, record: &Record) {
        self.effects.push(Effect::Persist(record.delete()));
    }

    fn call(&mut self, call: Call) {
        self.effects.push(Effect::Call(call));
    }
}

#[cfg(test)]
pub(crate) mod tests;
