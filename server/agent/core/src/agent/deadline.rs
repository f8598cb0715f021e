//! Tasks with a time limit (`max_completion_time`).
//!
//! The time counts from the task's first TASK_STARTING or TASK_RUNNING update. These are journalled, so restarting the
//! agent does not extend the limit.

use std::time::Duration;

use model::Instant;

use crate::Agent;
use crate::command::Timer;
use crate::container::ContainerName;
use crate::effect::Effect;
use crate::record::Entry;
use crate::task::TaskKey;

impl Agent {
    /// Arms the timer for the time limit of the task in a running container, if it has one.
    pub(super) fn arm_deadline(&self, now: Instant, name: &ContainerName) -> Option<Effect> {
        let task = self.own_task(name)?;
        let limit = task.max_completion_time()?;
        let elapsed = task.started_at().map_or(Duration::ZERO, |at| self.elapsed_since(at));
        let timer = Timer::Deadline(name.clone());
        Some(Effect::ArmTimer { at: now + limit.saturating_sub(elapsed), timer })
    }

    /// Kills a task that has reached its time limit, unless it is already being killed.
    pub(super) fn deadline_passed(&mut self, now: Instant, name: &ContainerName) -> Vec<Effect> {
        let Some(executor) = self.live_mut(name).filter(|it| it.stop.is_none()) else {
            return Vec::new();
        };
        let Some(key) = executor.own_task() else { return Vec::new() };
        executor.is_timed_out = true;
        tracing::info!(task.id = %key.task, "killing task {key}: it has reached its maximum completion time");
        let TaskKey { framework, task } = key;
        let mut effects = vec![Self::journal(Entry::OutOfTime { framework, task })];
        // Compat: as in Mesos, there is no grace period.
        effects.extend(self.stop_own_task(now, name, Duration::ZERO));
        effects
    }

    /// Time elapsed since `at`, which is in seconds since the Unix epoch; zero if `at` is in the future.
    pub(super) fn elapsed_since(&self, at: f64) -> Duration {
        Duration::try_from_secs_f64(self.wall.as_secs_f64() - at).unwrap_or_default()
    }
}
