//! Jobs as readers see them.

use std::collections::BTreeSet;
use std::sync::Arc;

use imbl::OrdMap;
use matching::RejectReason;
use model::identity::{app_of, instance_of};
use model::{FrameworkId, PathId, TaskId, Timestamp};
use serde::{Deserialize, Serialize};

use crate::{Attempt, Definition, Outcome, Refusal, Run, Schedule};

/// The id of a job. No app has the same.
pub type JobId = PathId;

/// All jobs. It is cheap to clone.
#[derive(Debug, Clone, Default)]
pub struct Snapshot {
    pub framework: Option<FrameworkId>,
    pub jobs: OrdMap<JobId, Arc<Job>>,
    /// Whether no run starts, because the cluster is a read-only restore. Kept in memory only.
    pub is_held: bool,
}

/// A job with its runs.
#[derive(Debug, Clone, PartialEq)]
pub struct Job {
    pub definition: Arc<Definition>,
    /// The active runs and the latest that have ended, by number.
    pub runs: OrdMap<u64, Arc<Run>>,
    pub next_due: Option<Timestamp>,
    /// Why the best of the latest offers could not take a run. Kept in memory only.
    pub obstacles: Vec<RejectReason>,
    pub(crate) ledger: Ledger,
}

/// What outlasts the runs of a job. It is stored as it is.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Ledger {
    pub(crate) last_number: u64,
    /// For each schedule, the time up to which its runs have been made.
    pub(crate) cursors: Vec<Timestamp>,
    /// Those of `after` that have succeeded since they last made a run together, and have not begun again.
    pub(crate) ready: BTreeSet<JobId>,
    pub(crate) successes: Tally,
    pub(crate) failures: Tally,
    pub(crate) failures_in_a_row: u64,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Tally {
    pub(crate) count: u64,
    pub(crate) last_at: Option<Timestamp>,
}

impl Snapshot {
    /// Whether there has ever been a job. Until then no framework is registered.
    pub fn is_in_use(&self) -> bool {
        self.framework.is_some() || !self.jobs.is_empty()
    }

    /// The job with this id.
    ///
    /// # Errors
    /// If there is none.
    pub fn find(&self, id: &JobId) -> Result<&Arc<Job>, Refusal> {
        self.jobs.get(id).ok_or_else(|| Refusal::Unknown(id.clone()))
    }

    /// The attempt that `task` is, after its job and its run.
    pub fn attempt(&self, task: &TaskId) -> Option<(&Job, &Run, &Attempt)> {
        let (instance, _) = instance_of(task)?;
        let job = self.jobs.get(&app_of(&instance)?)?;
        let run = job.runs.values().rev().find(|it| it.instance == instance)?;
        Some((job, run, run.attempts.iter().find(|it| it.task == *task)?))
    }
}

impl Job {
    pub(crate) fn new(definition: Arc<Definition>) -> Self {
        let (runs, obstacles, ledger) = Default::default();
        Self { definition, runs, next_due: None, obstacles, ledger }
    }

    /// As much of a job as its JSON tells a client, for [`crate::dialect::read`].
    pub fn seen_as(json: &wire::jobs::Job) -> Option<Self> {
        let mut job = Self::new(Arc::new(Definition::of_client(json.definition.clone()?)?));
        job.ledger.last_number = json.runs.first().map_or(0, |it| it.number);
        Some(job)
    }

    pub fn id(&self) -> &JobId {
        self.definition.id()
    }

    /// When its definition last changed.
    pub fn version(&self) -> Timestamp {
        self.definition.task.version
    }

    /// The runs that have not ended, oldest first.
    pub fn active(&self) -> impl Iterator<Item = &Arc<Run>> {
        self.runs.values().filter(|it| it.end().is_none())
    }

    /// The run with this number or id.
    ///
    /// # Errors
    /// If there is none, or none any more.
    pub fn find_run(&self, name: &str) -> Result<&Arc<Run>, Refusal> {
        let found = self.runs.values().find(|it| it.id == name || name.parse() == Ok(it.number));
        found.ok_or_else(|| Refusal::RunUnknown(self.id().clone(), name.to_owned()))
    }

    /// When a run has last succeeded.
    pub fn last_success(&self) -> Option<Timestamp> {
        self.ledger.successes.last_at
    }

    /// The newest run that has failed, unless a newer one has succeeded.
    pub fn failure(&self) -> Option<&Arc<Run>> {
        let mut since =
            self.runs.values().rev().take_while(|it| it.outcome() != Some(Outcome::Succeeded));
        // Whoever has started a one-off container has seen its end.
        let failure = since.find(|it| it.outcome().is_some_and(Outcome::is_failure));
        failure.filter(|_| !self.definition.is_one_off())
    }

    /// The schedules that make runs, each with its cursor.
    pub(crate) fn schedules_in_force(&self) -> impl Iterator<Item = (&Schedule, Timestamp)> {
        let all = self.definition.schedules.iter().zip(self.ledger.cursors.iter().copied());
        all.filter(|(it, _)| it.is_enabled() && !self.definition.is_paused())
    }
}
