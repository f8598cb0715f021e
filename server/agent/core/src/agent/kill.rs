//! Kills tasks: individually, when their framework shuts down, or when the agent shuts down.
//!
//! A container is asked to stop and is killed after a grace period. A later kill can only shorten that period.

use std::time::Duration;

use model::{ContainerId, FrameworkId, Instant, TaskState, Timestamp};
use proto::link::KillTask;
use proto::mesos::v1;
use proto::mesos::v1::framework_info::capability::Type as Capability;
use proto::mesos::v1::task_status::Reason;

use crate::Agent;
use crate::command::Timer;
use crate::container::Kind;
use crate::effect::Effect;
use crate::record::Entry;
use crate::task::{Phase, StatusChange, Task, TaskKey, grace};

/// Pause before retrying when the engine failed to stop a container.
const STOP_RETRY_DELAY: Duration = Duration::from_secs(5);

impl Agent {
    pub(super) fn kill_task(&mut self, now: Instant, request: &KillTask) -> Vec<Effect> {
        let Some(key) = TaskKey::named(&request.framework_id, &request.task_id) else {
            return Vec::new();
        };
        let Some(task) = self.tasks.get(&key) else {
            let text = "The agent does not know this task";
            let change =
                StatusChange::from_agent(TaskState::Dropped, Reason::ExecutorTerminated, text);
            return self.update_unknown_task(&key, change);
        };
        if task.is_complete() {
            let change =
                StatusChange::from_executor(task.state).with_message("The task had already ended");
            return self.update_unknown_task(&key, change);
        }
        if task.phase == Phase::Ended {
            return self.send_head(now, &key);
        }
        let requested = request.kill_policy.as_ref().and_then(grace);
        let grace = requested.unwrap_or_else(|| self.kill_grace(task));
        self.end_task(now, &key, grace)
    }

    /// Grace period for a kill after failed health checks, or for a kill request that specifies no grace period.
    pub(super) fn kill_grace(&self, task: &Task) -> Duration {
        task.requested_grace().unwrap_or_else(|| self.settings.kill_grace_of(task.kind()))
    }

    /// Grace period of a task that is shut down with its framework or with the agent.
    ///
    /// Compat: a task with a kill policy gets exactly the policy's grace period, whether it is a Docker task or a
    /// command task. Mesos adds two seconds to that period, but the extra time is for the executor's own shutdown, not
    /// for the task.
    fn shutdown_grace(&self, task: &Task) -> Duration {
        task.requested_grace().unwrap_or_else(|| self.settings.shutdown_grace_of(task.kind()))
    }

    /// Kills all live tasks that `wanted` selects, each with its own grace period.
    fn shut_down(&mut self, now: Instant, wanted: impl Fn(&TaskKey) -> bool) -> Vec<Effect> {
        let live = self
            .tasks
            .iter()
            .filter(|(key, task)| task.phase != Phase::Ended && wanted(key))
            .map(|(key, task)| (key.clone(), self.shutdown_grace(task)));
        let live: Vec<(TaskKey, Duration)> = live.collect();
        live.into_iter().flat_map(|(key, grace)| self.end_task(now, &key, grace)).collect()
    }

    /// Kills a task with the grace period `grace`. Does nothing if the task is already being killed with the same or a
    /// shorter grace period.
    pub(super) fn end_task(&mut self, now: Instant, key: &TaskKey, grace: Duration) -> Vec<Effect> {
        let grace = self.limit_grace(grace);
        let Some(task) = self.task_mut(key) else {
            return Vec::new();
        };
        if task.phase == Phase::Ended || task.kill.is_some_and(|current| current <= grace) {
            return Vec::new();
        }
        task.kill = Some(grace);
        let (phase, is_recovering, container) =
            (task.phase, task.is_recovering, task.container.clone());
        let mut effects = vec![Self::journal(Entry::KillOrdered {
            framework: key.framework.clone(),
            task: key.task.clone(),
            grace_ms: u64::try_from(grace.as_millis()).unwrap_or(u64::MAX),
        })];
        match phase {
            // The container's state is not known yet. Once it is known, `containers_found` resumes the kill.
            _ if is_recovering => {}
            Phase::Pulling | Phase::Starting => effects.push(Effect::CancelLaunch(container)),
            Phase::Running => effects.extend(self.stop_running(now, key)),
            Phase::Ended => {}
        }
        effects
    }

    /// Asks the engine to stop the container of a task that is being killed, and sends TASK_KILLING to frameworks that
    /// support it.
    pub(super) fn stop_running(&mut self, now: Instant, key: &TaskKey) -> Vec<Effect> {
        let Some(task) = self.tasks.get(key) else {
            return Vec::new();
        };
        let Some(grace) = task.kill else {
            return Vec::new();
        };
        let stop = Effect::Stop {
            task: Some((key.clone(), task.container.clone())),
            name: task.container_name.clone(),
            grace,
        };
        // Compat: do not send TASK_KILLING for a task that has reached its time limit, because nobody requested that
        // kill.
        let skips_update = task.state == TaskState::Killing || task.is_timed_out;
        let mut effects = Vec::new();
        if !skips_update && self.has_capability(&key.framework, Capability::TaskKillingState) {
            effects.extend(self.update_status(
                now,
                key,
                StatusChange::from_executor(TaskState::Killing),
            ));
        }
        effects.push(stop);
        effects
    }

    pub(super) fn stop_failed(
        &mut self,
        now: Instant,
        key: &TaskKey,
        container: &ContainerId,
        message: &str,
    ) -> Vec<Effect> {
        match self.current_task_mut(key, container) {
            Some(task) if task.phase != Phase::Ended => {
                tracing::warn!(task.id = %key.task, "could not stop task {key}, will retry: {message}");
                let timer = Timer::RetryStop(key.clone(), container.clone());
                vec![Effect::ArmTimer { at: now + STOP_RETRY_DELAY, timer }]
            }
            Some(_) | None => Vec::new(),
        }
    }

    pub(super) fn retry_stop(
        &mut self,
        now: Instant,
        key: &TaskKey,
        container: &ContainerId,
    ) -> Vec<Effect> {
        match self.current_task_mut(key, container) {
            Some(task) if task.phase == Phase::Running => self.stop_running(now, key),
            Some(_) | None => Vec::new(),
        }
    }

    /// Shuts down a framework: kills its tasks and stops sending their updates.
    pub(super) fn shut_down_framework(
        &mut self,
        now: Instant,
        framework: &FrameworkId,
    ) -> Vec<Effect> {
        let mut effects =
            vec![Self::journal(Entry::FrameworkEnded { framework: framework.clone() })];
        self.forget_updates(framework);
        self.forget_frameworks();
        effects.extend(self.shut_down(now, |task| task.framework == *framework));
        effects
    }

    /// Marks the framework as shut down and drops the pending updates of its tasks.
    pub(super) fn forget_updates(&mut self, framework: &FrameworkId) {
        if !self.ended_frameworks.contains(framework) {
            self.ended_frameworks.push(framework.clone());
        }
        let with_updates: Vec<TaskKey> = self
            .tasks
            .iter()
            .filter(|(key, task)| key.framework == *framework && !task.updates.is_empty())
            .map(|(key, _)| key.clone())
            .collect();
        for key in with_updates {
            let is_complete = self.task_mut(&key).is_some_and(|task| {
                task.updates.clear();
                task.is_complete()
            });
            if is_complete {
                self.complete(&key);
            }
        }
    }

    /// Kills all tasks and then exits the agent.
    pub(super) fn leave(&mut self, now: Instant, message: &str) -> Vec<Effect> {
        self.shutdown_reason.get_or_insert_with(|| message.to_owned());
        let mut effects = self.shut_down(now, |_| true);
        effects.extend(self.exit_if_empty());
        effects
    }

    /// During shutdown, exits the agent once its last container has ended.
    pub(super) fn exit_if_empty(&mut self) -> Vec<Effect> {
        match &self.shutdown_reason {
            Some(message) if self.tasks.values().all(|task| task.phase == Phase::Ended) => {
                vec![Self::journal(Entry::Left), Effect::Exit(message.clone())]
            }
            Some(_) | None => Vec::new(),
        }
    }

    /// Registers under a new agent id, because the master does not know this agent. Also stops any running tasks,
    /// because they would be orphaned.
    pub(super) fn register_as_new_agent(&mut self) -> Vec<Effect> {
        tracing::warn!(
            "the master does not know this agent; stopping its tasks and registering as a new agent"
        );
        let mut effects = vec![Self::journal(Entry::Left)];
        for task in self.tasks.values().filter(|task| task.phase != Phase::Ended) {
            effects.push(Effect::CancelLaunch(task.container.clone()));
            let name = task.container_name.clone();
            effects.push(Effect::Stop { task: None, name, grace: self.shutdown_grace(task) });
        }
        self.reset_state();
        effects
    }

    /// Schedules a container's removal for the configured delay after its exit. Does nothing if the removal is already
    /// scheduled. `ended` is the exit time in seconds since the Unix epoch.
    pub(super) fn remove_later(
        &mut self,
        now: Instant,
        name: String,
        ended: Option<f64>,
    ) -> Option<Effect> {
        if Kind::of_name(&name) == Kind::Process {
            // Remove a command task's container without the usual delay. Only the task's output is worth keeping, and
            // the output is in the sandbox.
            return Some(Effect::Remove(name));
        }
        self.removals.insert(name.clone()).then(|| self.removal(now, name, ended))
    }

    /// Like `remove_later`, but first asks the engine when the container ended.
    pub(super) fn query_exit_time_then_remove(
        &mut self,
        now: Instant,
        name: &str,
    ) -> Option<Effect> {
        if Kind::of_name(name) == Kind::Process {
            return self.remove_later(now, name.to_owned(), None);
        }
        self.removals.insert(name.to_owned()).then(|| Effect::FindExitTime(name.to_owned()))
    }

    /// Handles the engine's reply with a container's end time, and schedules the container's removal. `ended` is `None`
    /// if the end time is unknown.
    pub(super) fn exit_time_found(
        &self,
        now: Instant,
        name: String,
        ended: Option<Timestamp>,
    ) -> Vec<Effect> {
        vec![self.removal(now, name, ended.map(Timestamp::as_secs_f64))]
    }

    fn removal(&self, now: Instant, name: String, ended: Option<f64>) -> Effect {
        let elapsed = ended.map_or(Duration::ZERO, |ended| self.elapsed_since(ended));
        Effect::ArmTimer {
            at: now + self.settings.remove_delay.saturating_sub(elapsed),
            timer: Timer::RemoveContainer(name),
        }
    }

    fn has_capability(&self, framework: &FrameworkId, wanted: Capability) -> bool {
        self.frameworks.get(framework).is_some_and(|info| {
            let is_wanted = |capability: &v1::framework_info::Capability| {
                capability.r#type == Some(wanted as i32)
            };
            info.capabilities.iter().any(is_wanted)
        })
    }
}
