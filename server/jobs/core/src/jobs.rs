//! The state machine. For each command its host calls [`Jobs::tick`], then whatever the command asks for, and then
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
use model::{Role, Timestamp};
use runtime::{Deadlines, Part};

pub use self::offers::Surroundings;
pub use self::statuses::Update;
use self::waits::Wait;
use crate::job::Ledger;
use crate::records::Record;
use crate::{Call, Context, Event, Job, JobId, Snapshot};

/// The state machine of all jobs.
#[derive(Debug)]
pub struct Jobs {
    state: Snapshot,
    /// What the wall clock showed at the last tick, to notice that it has been set back.
    last_wall: Timestamp,
    entropy: Entropy,
    /// The jobs that have changed since they were last settled.
    touched: BTreeSet<JobId>,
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
pub enum Timer {
    Run(JobId, u64, Wait),
    /// Only wakes the core, so that it reads the wall clock.
    Calendar,
    Confirm,
    Reconcile,
    Kills,
}

impl Part for Jobs {
    type Timer = Timer;
    type Message = std::convert::Infallible;
    type Event = Event;
}

impl Jobs {
    /// A core without jobs.
    pub fn new(seed: u128) -> Self {
        Self {
            state: Snapshot::default(),
            last_wall: Timestamp::default(),
            entropy: Entropy::new(seed),
            touched: BTreeSet::new(),
            calendar: Deadlines::default(),
            children: BTreeMap::new(),
            awaited: BTreeSet::new(),
            turns: BTreeMap::new(),
            subscription: subscription::Subscription::default(),
        }
    }

    /// Goes on from the records of the last leader.
    pub fn restore(&mut self, cx: &mut Context, stored: Snapshot) {
        (self.state, self.last_wall) = (stored, cx.wall);
        for (id, job) in self.state.jobs.clone() {
            self.link(&job.definition);
            self.plan(cx, &id);
            job.runs.values().for_each(|run| self.watch(cx, &id, run));
        }
    }

    /// The state that readers see.
    pub fn snapshot(&self) -> &Snapshot {
        &self.state
    }

    /// Lets no run start, or ends that. Schedules then make up for the time as they do after an outage.
    pub fn set_held(&mut self, cx: &mut Context, is_held: bool) {
        self.state.is_held = is_held;
        for id in self.state.jobs.clone().keys() {
            self.plan(cx, id);
            self.update_turn(id);
        }
        self.revive();
    }

    /// Does what has become due.
    pub fn tick(&mut self, cx: &mut Context) {
        let before = std::mem::replace(&mut self.last_wall, cx.wall);
        while let Some(timer) = cx.take_due_timer() {
            match timer {
                Timer::Run(job, number, wait) => self.end_wait(cx, &job, number, wait),
                Timer::Calendar => {}
                Timer::Confirm => self.confirm_tasks(cx),
                Timer::Reconcile => self.reconcile_again(cx),
                Timer::Kills => self.send_kills(cx),
            }
        }
        self.make_due_runs(cx, before);
    }

    /// Does what follows from the changes since the last call.
    pub fn settle(&mut self, cx: &mut Context) {
        while let Some(job) = self.touched.first().cloned() {
            self.tend(cx, &job);
            self.touched.remove(&job);
            cx.emit(Event::Changed(job));
        }
        self.ask_for_offers(cx);
        self.watch_calendar(cx);
    }

    fn job(&self, id: &JobId) -> Option<Arc<Job>> {
        self.state.jobs.get(id).cloned()
    }

    fn change<T>(&mut self, id: &JobId, change: impl FnOnce(&mut Job) -> T) -> Option<T> {
        self.touched.insert(id.clone());
        self.state.jobs.get_mut(id).map(|job| change(Arc::make_mut(job)))
    }

    /// Changes a job's ledger, and stores it.
    fn book<T>(
        &mut self,
        cx: &mut Context,
        id: &JobId,
        change: impl FnOnce(&mut Ledger) -> T,
    ) -> Option<T> {
        let (result, ledger) =
            self.change(id, |job| (change(&mut job.ledger), job.ledger.clone()))?;
        self.store(cx, &Record::Ledger(id.clone(), ledger));
        Some(result)
    }

    fn store(&mut self, cx: &mut Context, record: &Record) {
        cx.persist(record.put());
    }

    fn erase(&mut self, cx: &mut Context, record: &Record) {
        cx.persist(record.delete());
    }

    fn call(&mut self, cx: &mut Context, call: Call) {
        cx.emit(Event::Call(call));
    }
}

#[cfg(test)]
pub(crate) mod tests;
