//! Kills tasks: individually, when their framework shuts down, or when the agent shuts down.
//!
//! A container is asked to stop and is killed after a grace period. A later kill can only shorten that period.

use std::time::Duration;

use model::{FrameworkId, Instant, TaskState};
use proto::link::KillTask;
use proto::mesos::v1;
use proto::mesos::v1::framework_info::capability::Type as Capability;
use proto::mesos::v1::task_status::Reason;

use super::groups::ended_well;
use crate::Agent;
use crate::command::Timer;
use crate::container::ContainerName;
use crate::effect::Effect;
use crate::executor::{Ending, Executor, Phase};
use crate::record::Entry;
use crate::task::{StatusChange, TaskKey, grace};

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
        if task.state.is_terminal() {
            return self.send_head(now, &key);
        }
        self.kill(now, &key, request.kill_policy.as_ref().and_then(grace))
    }

    /// Kills a live task. Without a `grace` period, the task's own or the default applies.
    pub(super) fn kill(
        &mut self,
        now: Instant,
        key: &TaskKey,
        grace: Option<Duration>,
    ) -> Vec<Effect> {
        let Some(task) = self.tasks.get(key) else { return Vec::new() };
        let name = task.executor.clone();
        if self.custom(&name).is_some() {
            return self.forward_kill(now, key, grace);
        }
        self.stop_with_own_grace(now, &name, grace)
    }

    /// Like [`Self::kill`], for the task that runs directly in a container.
    pub(super) fn stop_with_own_grace(
        &mut self,
        now: Instant,
        name: &ContainerName,
        grace: Option<Duration>,
    ) -> Vec<Effect> {
        let grace = grace.or_else(|| self.own_task(name)?.requested_grace());
        self.stop_own_task(
            now,
            name,
            grace.unwrap_or_else(|| self.settings.kill_grace_of(name.kind())),
        )
    }

    /// Grace period of a task that is shut down with its framework or with the agent.
    ///
    /// Compat: a task with a kill policy gets exactly the policy's grace period, whether it is a Docker task or a
    /// command task. Mesos adds two seconds to that period, but the extra time is for the executor's own shutdown, not
    /// for the task.
    pub(super) fn shutdown_grace(&self, name: &ContainerName) -> Duration {
        let requested = self.own_task(name).and_then(|task| task.requested_grace());
        requested.unwrap_or_else(|| self.settings.shutdown_grace_of(name.kind()))
    }

    /// Shuts down all live executors that `wanted` selects, each with its own grace period.
    fn shut_down(&mut self, now: Instant, wanted: impl Fn(&Executor) -> bool) -> Vec<Effect> {
        let mut effects = Vec::new();
        for name in self.live_names(wanted) {
            effects.extend(match self.custom(&name) {
                Some(_) => self.end_custom(now, &name, Ending::Shutdown),
                None => self.stop_own_task(now, &name, self.shutdown_grace(&name)),
            });
        }
        effects
    }

    /// Kills the task that runs directly in a container. Does nothing if it is already being killed with the same or a
    /// shorter grace period.
    pub(super) fn stop_own_task(
        &mut self,
        now: Instant,
        name: &ContainerName,
        grace: Duration,
    ) -> Vec<Effect> {
        let grace = self.limit_grace(grace);
        let executor = self.live(name).filter(|it| it.stop.is_none_or(|current| grace < current));
        let Some(key) = executor.and_then(Executor::own_task) else { return Vec::new() };
        let mut effects = vec![Self::journal(Entry::kill_ordered(&key, grace))];
        effects.extend(self.stop_container(now, name, grace));
        effects
    }

    /// Stops a container, or keeps it from starting.
    pub(super) fn stop_container(
        &mut self,
        now: Instant,
        name: &ContainerName,
        grace: Duration,
    ) -> Vec<Effect> {
        let Some(executor) = self.live_mut(name) else { return Vec::new() };
        executor.stop = Some(grace);
        match executor.phase {
            // The container's state is not known yet. Once it is known, `containers_found` resumes the kill.
            _ if executor.is_recovering => Vec::new(),
            Phase::Pulling | Phase::Starting => self.cancel_launch(now, name),
            Phase::Running | Phase::Ended(_) => self.stop_running(now, name),
        }
    }

    /// Asks the engine to stop a running container, and sends TASK_KILLING to frameworks that support it.
    pub(super) fn stop_running(&mut self, now: Instant, name: &ContainerName) -> Vec<Effect> {
        let Some((executor, grace)) = self.live(name).and_then(|it| Some((it, it.stop?))) else {
            return Vec::new();
        };
        if executor.has_no_container() {
            return [self.end_executor(now, name, ended_well()), self.exit_if_empty()].concat();
        }
        // Compat: do not send TASK_KILLING for a task that has reached its time limit, because nobody requested that
        // kill.
        let sends_update = !executor.is_timed_out
            && self.own_task(name).is_some_and(|task| task.state != TaskState::Killing)
            && self.has_capability(&executor.framework, Capability::TaskKillingState);
        let mut effects = Vec::new();
        if sends_update {
            effects.extend(self.update_own_task(
                now,
                name,
                StatusChange::from_executor(TaskState::Killing),
            ));
        }
        effects.push(Effect::Stop { name: name.clone(), grace });
        effects
    }

    /// Tries again later. A container without an executor is stopped again when the next listing finds it.
    pub(super) fn stop_failed(
        &self,
        now: Instant,
        name: &ContainerName,
        message: &str,
    ) -> Vec<Effect> {
        tracing::warn!(container.name = %name, "could not stop container `{name}`, will retry: {message}");
        vec![Effect::ArmTimer { at: now + STOP_RETRY_DELAY, timer: Timer::RetryStop(name.clone()) }]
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
        effects.extend(self.shut_down(now, |executor| executor.framework == *framework));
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
            if let Some(task) = self.task_mut(&key) {
                task.updates.clear();
            }
            self.complete_task(&key);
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
            Some(message) if !self.executors.values().any(|executor| executor.is_live()) => {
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
        for name in self.live_names(|_| true) {
            effects.extend(self.custom(&name).and_then(|it| it.stream()).map(Effect::CloseStream));
            effects.push(Effect::CancelLaunch(name.clone()));
            effects.push(Effect::Stop { grace: self.shutdown_grace(&name), name });
        }
        self.reset_state();
        effects
    }

    pub(super) fn has_capability(&self, framework: &FrameworkId, wanted: Capability) -> bool {
        self.frameworks.get(framework).is_some_and(|info| {
            let is_wanted = |capability: &v1::framework_info::Capability| {
                capability.r#type == Some(wanted as i32)
            };
            info.capabilities.iter().any(is_wanted)
        })
    }
}
