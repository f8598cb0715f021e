//! Tasks with a time limit (`max_completion_time`).
//!
//! The time counts from the task's first TASK_STARTING or TASK_RUNNING update. These are journalled, so restarting the
//! agent does not extend the limit.

use std::time::Duration;

use model::{ContainerId, Instant};

use crate::Agent;
use crate::command::Timer;
use crate::effect::Effect;
use crate::record::Entry;
use crate::task::{Phase, TaskKey};

impl Agent {
    /// Arms the timer for a running task's time limit, if it has one.
    pub(super) fn arm_deadline(&self, now: Instant, key: &TaskKey) -> Option<Effect> {
        let task = self.tasks.get(key).filter(|task| task.kill.is_none())?;
        let limit = task.max_completion_time()?;
        let elapsed = task.started_at().map_or(Duration::ZERO, |at| self.elapsed_since(at));
        let timer = Timer::Deadline(key.clone(), task.container.clone());
        Some(Effect::ArmTimer { at: now + limit.saturating_sub(elapsed), timer })
    }

    /// Kills a task that has reached its time limit, unless it is already being killed.
    pub(super) fn deadline_passed(
        &mut self,
        now: Instant,
        key: &TaskKey,
        container: &ContainerId,
    ) -> Vec<Effect> {
        match self.current_task_mut(key, container) {
            Some(task) if task.phase == Phase::Running && task.kill.is_none() => {
                task.is_timed_out = true;
            }
            Some(_) | None => return Vec::new(),
        }
        tracing::info!(task.id = %key.task, "killing task {key}: it has reached its maximum completion time");
        let (framework, task) = (key.framework.clone(), key.task.clone());
        let mut effects = vec![Self::journal(Entry::OutOfTime { framework, task })];
        // Compat: as in Mesos, there is no grace period.
        effects.extend(self.end_task(now, key, Duration::ZERO));
        effects
    }

    /// Time elapsed since `at`, which is in seconds since the Unix epoch; zero if `at` is in the future.
    pub(super) fn elapsed_since(&self, at: f64) -> Duration {
        Duration::try_from_secs_f64(self.wall.as_secs_f64() - at).unwrap_or_default()
    }
}
