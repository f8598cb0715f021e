//! One running copy of an app or a pod: its goal, its condition, and its current or last run.
#![forbid(unsafe_code)]

mod exits;
mod resident;
mod run;

use marathon_health::Checks;
use model::{AgentId, AppId, InstanceId, TaskState, Timestamp};
use volumes_core::LocalVolume;

pub use self::exits::Exits;
pub use self::run::{Run, Task};

/// The state of an instance.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Condition {
    /// Waiting for a matching offer.
    Scheduled,
    /// Offer accepted, no status yet.
    Provisioned,
    /// The master has accepted the task.
    Staging,
    /// The executor has received the task.
    Starting,
    /// The task runs.
    Running,
    /// The task is being killed.
    Killing,
    /// The agent is unreachable.
    Unreachable,
    /// The agent has been unreachable for so long that the instance is being replaced.
    UnreachableInactive,
    /// Ended with exit code 0.
    Finished,
    /// Killed on request.
    Killed,
    /// The task ended with a failure.
    Failed,
    /// The task description was invalid.
    Error,
    /// The task is no longer on its agent.
    Gone,
    /// The task was never launched.
    Dropped,
    /// Mesos does not know the task.
    Unknown,
}

impl Condition {
    /// The condition's name as it appears in events.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Scheduled => "Scheduled",
            Self::Provisioned => "Provisioned",
            Self::Staging => "Staging",
            Self::Starting => "Starting",
            Self::Running => "Running",
            Self::Killing => "Killing",
            Self::Unreachable => "Unreachable",
            Self::UnreachableInactive => "UnreachableInactive",
            Self::Finished => "Finished",
            Self::Killed => "Killed",
            Self::Failed => "Failed",
            Self::Error => "Error",
            Self::Gone => "Gone",
            Self::Dropped => "Dropped",
            Self::Unknown => "Unknown",
        }
    }

    /// Whether the instance, as far as is known, has a task that holds resources.
    pub const fn is_active(self) -> bool {
        matches!(
            self,
            Self::Provisioned
                | Self::Staging
                | Self::Starting
                | Self::Running
                | Self::Killing
                | Self::Unreachable
        )
    }

    /// Whether the task has ended.
    pub const fn is_terminal(self) -> bool {
        matches!(
            self,
            Self::Finished
                | Self::Killed
                | Self::Failed
                | Self::Error
                | Self::Gone
                | Self::Dropped
                | Self::Unknown
        )
    }

    /// The position of a live task in its life cycle; `None` if the task has ended or is unreachable.
    pub const fn life_stage(self) -> Option<u8> {
        match self {
            Self::Scheduled => Some(0),
            Self::Provisioned => Some(1),
            Self::Staging => Some(2),
            Self::Starting => Some(3),
            Self::Running => Some(4),
            Self::Killing => Some(5),
            Self::Unreachable
            | Self::UnreachableInactive
            | Self::Finished
            | Self::Killed
            | Self::Failed
            | Self::Error
            | Self::Gone
            | Self::Dropped
            | Self::Unknown => None,
        }
    }

    /// Whether the agent is unreachable.
    pub const fn is_unreachable(self) -> bool {
        matches!(self, Self::Unreachable | Self::UnreachableInactive)
    }

    /// Whether the next launch has to wait for the back-off delay.
    pub const fn delays_launch(self) -> bool {
        matches!(self, Self::Finished | Self::Failed | Self::Error | Self::Gone | Self::Dropped)
    }
}

/// The intended state of an instance.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Goal {
    /// Keep it running; relaunch it when it ends.
    Running,
    /// Kill the instance and remove it. This goal cannot be changed again, but a resident can come back later.
    Decommissioned,
}

/// One running copy of an app or a pod.
#[derive(Debug, Clone, PartialEq)]
pub struct Instance {
    /// Its id, which stays the same across relaunches.
    pub id: InstanceId,
    /// Its app.
    pub app: AppId,
    /// The app version that the instance was last launched with. If the instance has not been launched yet, this is the
    /// version that its first launch will use.
    pub version: Timestamp,
    /// The intended state.
    pub goal: Goal,
    /// The current state.
    pub condition: Condition,
    /// When it entered the current state.
    pub since: Timestamp,
    /// Number of the current run; 0 before the first launch.
    pub incarnation: u64,
    /// The current or last run; `None` before the first launch.
    pub run: Option<Run>,
    /// The overall result of its health checks; `None` if there is no result.
    pub healthy: Option<bool>,
    /// What the exits of a service have come to. Stored in a record of its own.
    pub exits: Exits,
    /// The instance's check results, kept in memory only.
    pub checks: Checks,
    /// Its volumes. They are stored in the record of their set.
    pub volumes: Vec<LocalVolume>,
    /// When its data began, which a move or a restore does not change. Stored there too.
    pub data_since: Option<Timestamp>,
}

impl Instance {
    /// Whether it is waiting to be launched: it should run but has no live task.
    pub const fn waits_for_launch(&self) -> bool {
        matches!(self.goal, Goal::Running)
            && (matches!(self.condition, Condition::Scheduled) || self.condition.is_terminal())
            && !self.exits.is_final
    }

    /// Whether its program has exited and, as its service says, is not started again. It keeps its place among the wanted
    /// instances.
    pub const fn has_ended(&self) -> bool {
        matches!(self.goal, Goal::Running) && self.exits.is_final
    }

    /// Whether it is running and is known to fail its health checks.
    pub fn is_unhealthy(&self) -> bool {
        self.condition == Condition::Running && self.healthy == Some(false)
    }

    /// Whether it has volumes, and so can run on one agent only.
    pub const fn is_resident(&self) -> bool {
        !self.volumes.is_empty()
    }

    /// Whether it is running and passes its health checks, if it has any.
    pub fn is_healthy(&self) -> bool {
        let is_healthy = !self.checks.has_health_checks() || self.healthy == Some(true);
        self.condition == Condition::Running && is_healthy
    }

    /// Whether the instance is healthy and is not waiting to pass its readiness check.
    pub fn is_available(&self) -> bool {
        self.is_healthy() && !self.checks.blocks_traffic()
    }

    /// Whether the instance can serve requests. That requires that its goal is to keep running, that it is healthy, and
    /// that it has passed its readiness check, if it has one.
    pub fn is_ready(&self) -> bool {
        self.goal == Goal::Running && self.is_healthy() && !self.checks.waits_for_readiness()
    }

    /// Whether the instance is running and has been ready at least once since it was launched. Deployments do not wait
    /// for such an instance, nor for a service that has ended or has a patient check.
    pub fn has_settled(&self) -> bool {
        let is_running = self.goal == Goal::Running && self.condition == Condition::Running;
        let is_excused = self.checks.is_patient && !self.checks.waits_for_readiness();
        self.has_ended()
            || (is_running && (self.checks.was_ever_ready || is_excused || self.is_ready()))
    }

    /// Whether this instance counts towards the app's target instance count.
    pub const fn is_wanted(&self) -> bool {
        matches!(self.goal, Goal::Running)
            && !matches!(self.condition, Condition::UnreachableInactive)
    }

    /// Whether any of the instance's timestamps is later than `wall`, which means that the clock has been set back.
    pub fn has_timestamp_after(&self, wall: Timestamp) -> bool {
        self.since > wall || self.run.as_ref().is_some_and(|run| run.staged_at > wall)
    }

    /// Moves `since` and `staged_at` back to `wall` if they are later than `wall`. Time-outs are measured from these
    /// timestamps, so a timestamp in the future would delay them.
    pub fn clamp_timestamps_to(&mut self, wall: Timestamp) {
        self.since = self.since.min(wall);
        if let Some(run) = &mut self.run {
            run.staged_at = run.staged_at.min(wall);
        }
    }

    /// Returns `(healthy, unhealthy)`, based on the check results so far. If there are no results yet, uses the stored
    /// health.
    fn verdict(&self) -> (bool, bool) {
        let mut results = self.checks.results.iter().flatten().peekable();
        if results.peek().is_none() {
            return (self.healthy == Some(true), self.healthy == Some(false));
        }
        let is_good = results.all(|health| health.is_alive);
        (is_good, !is_good)
    }

    /// The agent of its task.
    pub fn agent(&self) -> Option<&AgentId> {
        self.run.as_ref().map(|run| &run.agent)
    }

    /// The hostname of its task's agent.
    pub fn host(&self) -> Option<&str> {
        self.run.as_ref().map(|run| &*run.host)
    }

    /// The Mesos task state shown to clients; `None` if the instance has never had a task.
    pub fn task_state(&self) -> Option<TaskState> {
        self.run.as_ref().map(Run::state)
    }
}

/// How many of an app's instances are staged, running, healthy and unhealthy.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Counts {
    /// Launched, but not started yet.
    pub staged: u32,
    /// Running.
    pub running: u32,
    /// Running with good health results.
    pub healthy: u32,
    /// Instances that are failing a health check.
    pub unhealthy: u32,
    /// Those of `unhealthy` whose failures so far fell into the grace period.
    pub excused: u32,
    /// Instances of a service that are not started again.
    pub ended: u32,
}

impl Counts {
    /// One instance's contribution to the counts. An instance that is waiting for launch contributes nothing.
    pub fn of(instance: &Instance) -> Self {
        if instance.waits_for_launch() || instance.run.is_none() {
            return Self::default();
        }
        let state = instance.task_state();
        let (is_healthy, is_unhealthy) = instance.verdict();
        Self {
            staged: u32::from(state == Some(TaskState::Staging)),
            running: u32::from(state == Some(TaskState::Running)),
            healthy: u32::from(is_healthy),
            unhealthy: u32::from(is_unhealthy),
            excused: u32::from(instance.checks.are_excused()),
            ended: u32::from(instance.has_ended()),
        }
    }

    pub fn add(&mut self, other: Self) {
        self.staged += other.staged;
        self.running += other.running;
        self.healthy += other.healthy;
        self.unhealthy += other.unhealthy;
        self.excused += other.excused;
        self.ended += other.ended;
    }

    pub fn sub(&mut self, other: Self) {
        self.staged -= other.staged;
        self.running -= other.running;
        self.healthy -= other.healthy;
        self.unhealthy -= other.unhealthy;
        self.excused -= other.excused;
        self.ended -= other.ended;
    }
}
