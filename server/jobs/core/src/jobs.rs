//! The state machine. For each command the scheduler calls [`Jobs::tick`], then whatever the command asks for, and then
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
mod timeouts;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use matching::entropy::Entropy;
use matching::pass::Turns;
use model::{Role, Timestamp};
use runtime::{Deadlines, Part};

pub use self::offers::Surroundings;
pub use self::statuses::Update;
use self::timeouts::Timeout;
use crate::job::Ledger;
use crate::records::Record;
use crate::{Context, Event, Job, JobId, Snapshot};

/// The state machine of all jobs.
#[derive(Debug)]
pub struct Jobs {
    state: Snapshot,
    /// What the wall clock showed at the last tick, to notice that it has been set back.
    last_wall: Timestamp,
    entropy: Entropy,
    /// The jobs that have changed since they were last settled.
    changed: BTreeSet<JobId>,
    /// When each job is next due.
    calendar: Deadlines<JobId, Timestamp>,
    /// For each job, those that run after it.
    children: BTreeMap<JobId, BTreeSet<JobId>>,
    /// The deployments whose runs are kept, however old.
    awaited: BTreeSet<String>,
    /// For each role, the jobs with a run that waits for an offer.
    turns: BTreeMap<Role, Turns>,
    subscription: subscription::Subscription,
}

/// What to check when a timer fires.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Timer {
    /// A time-out of the run with this number has expired.
    Run(JobId, u64, Timeout),
    /// Only wakes the core, so that it reads the wall clock.
    Calendar,
    /// The master has not reported the states of some tasks.
    Confirm,
    /// The periodic reconciliation of all tasks is due.
    Reconcile,
    /// Some killed tasks have not ended.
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
            changed: BTreeSet::new(),
            calendar: Deadlines::default(),
            children: BTreeMap::new(),
            awaited: BTreeSet::new(),
            turns: BTreeMap::new(),
            subscription: subscription::Subscription::default(),
        }
    }

    /// Loads the records of the last leader.
    pub fn restore(&mut self, cx: &mut Context, stored: Snapshot) {
        (self.state, self.last_wall) = (stored, cx.wall);
        for (id, job) in self.state.jobs.clone() {
            self.add_dependencies(&job.definition);
            self.schedule_next_run(cx, &id);
            job.runs.values().for_each(|run| self.arm_timeouts(cx, &id, run));
        }
    }

    /// The state that readers see.
    pub fn snapshot(&self) -> &Snapshot {
        &self.state
    }

    /// Suspends or resumes the start of all runs. On resuming, schedules catch up as they do after an outage.
    pub fn set_held(&mut self, cx: &mut Context, is_held: bool) {
        self.state.is_held = is_held;
        for id in self.state.jobs.clone().keys() {
            self.schedule_next_run(cx, id);
            self.update_turn(id);
        }
        self.revive();
    }

    /// Handles the timers that are due, and creates the runs that schedules ask for.
    pub fn tick(&mut self, cx: &mut Context) {
        let before = std::mem::replace(&mut self.last_wall, cx.wall);
        while let Some(timer) = cx.take_due_timer() {
            match timer {
                Timer::Run(job, number, timeout) => self.timeout_expired(cx, &job, number, timeout),
                Timer::Calendar => {}
                Timer::Confirm => self.subscription.confirm_tasks(cx),
                Timer::Reconcile => self.reconcile_again(cx),
                Timer::Kills => self.subscription.repeat_kills(cx),
            }
        }
        self.make_due_runs(cx, before);
    }

    /// Advances the runs of the jobs that a command has changed, and asks for offers if they need any.
    pub fn settle(&mut self, cx: &mut Context) {
        while let Some(job) = self.changed.first().cloned() {
            self.advance_runs(cx, &job);
            self.changed.remove(&job);
            cx.emit(Event::Changed(job));
        }
        self.update_offer_demand(cx);
        self.arm_calendar_timer(cx);
    }

    fn job(&self, id: &JobId) -> Option<Arc<Job>> {
        self.state.jobs.get(id).cloned()
    }

    /// Changes a job in memory, and marks it for the next [`Self::settle`].
    fn change<T>(&mut self, id: &JobId, change: impl FnOnce(&mut Job) -> T) -> Option<T> {
        self.changed.insert(id.clone());
        self.state.jobs.get_mut(id).map(|job| change(Arc::make_mut(job)))
    }

    /// Changes a job's ledger, and stores it.
    fn update_ledger<T>(
        &mut self,
        cx: &mut Context,
        id: &JobId,
        change: impl FnOnce(&mut Ledger) -> T,
    ) -> Option<T> {
        let (result, ledger) =
            self.change(id, |job| (change(&mut job.ledger), job.ledger.clone()))?;
        cx.persist(Record::Ledger(id.clone(), ledger).put());
        Some(result)
    }
}

#[cfg(test)]
pub(crate) mod tests;
