//! One run of a job. These types are stored as they are, with the names of their fields and variants.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use model::cause::EndCause;
use model::{AgentId, FrameworkId, InstanceId, TaskId, Timestamp};
use serde::{Deserialize, Serialize};

use crate::JobId;

/// One run of a job.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Run {
    /// Counts the runs of its job, from 1.
    pub number: u64,
    /// For a schedule's run it follows from the due time alone.
    pub id: String,
    /// The beginning of its tasks' ids. It has a random tag, since agents remember the tasks of an earlier job of this name.
    pub instance: InstanceId,
    pub trigger: Trigger,
    pub due_at: Timestamp,
    pub phase: Phase,
    /// When its first attempt was launched.
    pub started_at: Option<Timestamp>,
    /// The latest, oldest first.
    pub attempts: Vec<Attempt>,
    /// Counts the launches that never reached an agent too.
    pub(crate) launches: u64,
    pub(crate) deadline_seconds: Option<u32>,
}

/// Why a run exists.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Trigger {
    Schedule {
        starting_deadline_seconds: u32,
    },
    /// `arguments` are added to the command.
    User {
        name: Option<String>,
        arguments: Option<String>,
    },
    /// The last of the jobs before it.
    Job(JobId),
    Deployment(String),
}

/// How far a run has got.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Phase {
    /// It would be skipped, but the run that overlaps it may have ended while there was no subscription.
    InDoubt,
    /// It waits for the earlier runs to end.
    Queued,
    /// It waits for an offer.
    Waiting,
    Launched,
    /// An attempt has failed, and the next follows after this.
    Resting(Period),
    /// Its task is being killed, and then it ends so.
    Stopping(Outcome),
    Ended(Outcome, Timestamp),
}

/// How a run has ended. [`wire::jobs::State`] explains them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    Succeeded,
    Failed,
    TimedOut,
    Missed,
    Skipped,
    Stopped,
}

/// A wait that outlasts a leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Period {
    pub(crate) since: Timestamp,
    pub(crate) seconds: u32,
}

/// One task of a run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attempt {
    /// From 1.
    pub number: u64,
    pub task: TaskId,
    pub framework: FrameworkId,
    pub agent: AgentId,
    pub host: Arc<str>,
    pub launched_at: Timestamp,
    /// Whether it is on the cluster's network.
    pub is_attached: bool,
    pub addresses: Vec<IpAddr>,
    /// Whether its agent has reported on it.
    pub(crate) has_arrived: bool,
    pub has_started: bool,
    pub unreachable_since: Option<Timestamp>,
    pub end: Option<End>,
}

/// How an attempt has ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct End {
    pub at: Timestamp,
    /// Such as `TASK_FAILED`.
    pub state: String,
    pub message: String,
    pub cause: Option<EndCause>,
}

impl Run {
    /// How and when it has ended.
    pub fn end(&self) -> Option<(Outcome, Timestamp)> {
        if let Phase::Ended(outcome, at) = self.phase { Some((outcome, at)) } else { None }
    }

    pub fn outcome(&self) -> Option<Outcome> {
        self.end().map(|(outcome, _)| outcome)
    }

    /// Why the last attempt has ended, if that is why the run has failed or waits for a retry.
    pub fn cause(&self) -> Option<EndCause> {
        if self.outcome() == Some(Outcome::TimedOut) {
            return Some(EndCause::TimedOut);
        }
        let has_failed = matches!(self.phase, Phase::Resting(_) | Phase::Ended(Outcome::Failed, _));
        self.attempts.last().filter(|_| has_failed)?.end.as_ref()?.cause.clone()
    }

    /// The attempt that has not ended.
    pub fn live_attempt(&self) -> Option<&Attempt> {
        self.attempts.last().filter(|it| it.end.is_none())
    }
}

impl Outcome {
    /// Whether it needs attention.
    pub fn is_failure(self) -> bool {
        matches!(self, Self::Failed | Self::TimedOut | Self::Missed)
    }
}

impl Period {
    /// A clock that was set back does not make it longer than it was at first.
    pub(crate) fn left(self, now: Timestamp) -> Duration {
        let passed = u64::try_from(now.as_millis() - self.since.as_millis()).unwrap_or(0);
        Duration::from_secs(self.seconds.into()).saturating_sub(Duration::from_millis(passed))
    }
}
