//! Handles container exits, and recovers existing containers after an agent restart.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use model::{ContainerId, Instant, TaskState};
use proto::mesos::v1;
use proto::mesos::v1::task_status::Reason;

use super::launch::{refused, watched};
use crate::Agent;
use crate::command::{LaunchFailure, Timer};
use crate::container::{Exit, FoundContainer, FoundState, Kind};
use crate::docker_task;
use crate::effect::Effect;
use crate::process_task;
use crate::task::{Phase, StatusChange, Task, TaskKey};

/// Interval at which the engine's containers are compared with the agent's tasks.
const RELIST_INTERVAL: Duration = Duration::from_secs(60);

impl Agent {
    pub(super) fn container_ended(
        &mut self,
        now: Instant,
        key: &TaskKey,
        container: &ContainerId,
        exit: &Exit,
    ) -> Vec<Effect> {
        let Some(task) = self.current_task_mut(key, container) else {
            return Vec::new();
        };
        if task.phase == Phase::Ended {
            return Vec::new();
        }
        task.is_recovering = false;
        let name = task.container_name.clone();
        let is_auto_removed = is_auto_removed(&task.info);
        let has_secrets = task.info.has_secrets();
        let change = terminal_change(exit, task.kill.is_some(), &task.info);
        let change = if task.is_timed_out { change.timed_out() } else { change };
        let change = StatusChange { healthy: self.end_checks(key), ..change };
        let mut effects = self.update_status(now, key, change);
        match exit {
            // The container is gone, but its secret files still have to be removed.
            Exit::Vanished if has_secrets => effects.push(Effect::Remove(name)),
            Exit::Vanished => {}
            _ if is_auto_removed => effects.push(Effect::Remove(name)),
            Exit::Exited { .. } | Exit::Process(_) => {
                effects.extend(self.remove_later(now, name, None));
            }
        }
        effects.extend(self.exit_if_empty());
        effects
    }

    /// Reconciles the engine's container listing with the agent's tasks. The first listing after a restart also
    /// recovers the tasks; every listing cleans up containers that have no live task.
    ///
    /// A listing is slightly out of date when it arrives, so it may lack a newly created container. Except in the first
    /// listing, a missing container is therefore not assumed to have ended. Container exits are reported through
    /// `Effect::Watch` instead.
    pub(super) fn containers_found(
        &mut self,
        now: Instant,
        kind: Kind,
        found: Vec<FoundContainer>,
    ) -> Vec<Effect> {
        let found: BTreeMap<String, FoundState> =
            found.into_iter().map(|container| (container.name, container.state)).collect();
        let mut effects = Vec::new();
        if self.recovery.listed.insert(kind) {
            effects.extend(self.recover_containers(now, kind, &found));
        }
        effects.extend(self.tidy_up(now, &found));
        let timer = match kind {
            Kind::Docker => Timer::RescanContainers,
            Kind::Process => Timer::RescanProcesses,
        };
        effects.push(Effect::ArmTimer { at: now + RELIST_INTERVAL, timer });
        effects
    }

    fn recover_containers(
        &mut self,
        now: Instant,
        kind: Kind,
        found: &BTreeMap<String, FoundState>,
    ) -> Vec<Effect> {
        let recovering: Vec<TaskKey> = self
            .tasks
            .iter()
            .filter(|(_, task)| task.is_recovering && task.kind() == kind)
            .map(|(key, _)| key.clone())
            .collect();
        recovering.iter().flat_map(|key| self.recover_container(now, key, found)).collect()
    }

    fn recover_container(
        &mut self,
        now: Instant,
        key: &TaskKey,
        found: &BTreeMap<String, FoundState>,
    ) -> Vec<Effect> {
        let Some(task) = self.task_mut(key) else {
            return Vec::new();
        };
        let (container, is_killed) = (task.container.clone(), task.kill.is_some());
        let state = found.get(&task.container_name).copied();
        // A task stays in recovery until the engine has provided the missing details: the exit status if its container
        // has exited, or the inspect output if its container has just started.
        task.is_recovering = match (state, task.phase) {
            (Some(FoundState::Exited), phase) => phase != Phase::Ended,
            (Some(FoundState::Running), phase) => matches!(phase, Phase::Pulling | Phase::Starting),
            (Some(FoundState::Created) | None, _) => false,
        };
        match (state, task.phase) {
            (_, Phase::Ended) => Vec::new(),
            (Some(FoundState::Exited), _) => vec![Effect::Watch(watched(task))],
            (Some(FoundState::Running), Phase::Running) => {
                let watch = Effect::Watch(watched(task));
                let stop = if is_killed { self.stop_running(now, key) } else { Vec::new() };
                let checks = self.begin_checks(now, key);
                let deadline = self.arm_deadline(now, key);
                [watch].into_iter().chain(stop).chain(checks).chain(deadline).collect()
            }
            // The container is running, but the previous agent process did not record the container's start in the
            // journal. Inspect the container to complete the launch.
            (Some(FoundState::Running), Phase::Pulling | Phase::Starting) => {
                vec![Effect::Describe(watched(task))]
            }
            (Some(FoundState::Created) | None, Phase::Pulling | Phase::Starting) if is_killed => {
                self.launch_failed(now, key, &container, LaunchFailure::Cancelled)
            }
            (Some(FoundState::Created) | None, Phase::Pulling | Phase::Starting)
                if task.is_from_earlier_boot =>
            {
                let failure = "The machine was rebooted before the container started".to_owned();
                self.launch_failed(now, key, &container, LaunchFailure::Failed(failure))
            }
            (Some(FoundState::Created) | None, Phase::Pulling | Phase::Starting) => {
                self.relaunch(now, key)
            }
            (Some(FoundState::Created) | None, Phase::Running) => {
                self.container_ended(now, key, &container, &Exit::Vanished)
            }
        }
    }

    fn relaunch(&mut self, now: Instant, key: &TaskKey) -> Vec<Effect> {
        let Some(task) = self.tasks.get(key).map(Arc::clone) else {
            return Vec::new();
        };
        if task.info.has_secrets() {
            let message =
                "The agent restarted before the task started, and it does not store secrets";
            return self.launch_failed(
                now,
                key,
                &task.container,
                LaunchFailure::Failed(message.to_owned()),
            );
        }
        match self.launch_effect(&task, v1::TaskInfo::clone(&task.info)) {
            Ok(launch) => vec![launch],
            Err(refusal) => self.update_status(now, key, refused(&refusal)),
        }
    }

    /// Stops running containers that have no live task, and schedules the removal of exited containers. These
    /// containers are removed immediately instead:
    /// - containers that were never started
    /// - leftovers of failed launches
    /// - containers of tasks with `--rm`
    fn tidy_up(&mut self, now: Instant, found: &BTreeMap<String, FoundState>) -> Vec<Effect> {
        let tasks_by_name: BTreeMap<String, Arc<Task>> = self
            .tasks
            .values()
            .map(|task| (task.container_name.clone(), Arc::clone(task)))
            .collect();
        let mut effects = Vec::new();
        for (name, state) in found {
            let task = tasks_by_name.get(name);
            if task.is_some_and(|task| task.phase != Phase::Ended) {
                continue;
            }
            let was_never_started = task.is_none() && *state == FoundState::Created;
            let should_keep =
                |task: &Arc<Task>| !task.failed_to_launch() && !is_auto_removed(&task.info);
            if was_never_started || task.is_some_and(|task| !should_keep(task)) {
                effects.push(Effect::Remove(name.clone()));
                continue;
            }
            if *state == FoundState::Running {
                tracing::warn!(container.name = %name, "stopping container `{name}`: it does not belong to a live task");
                let grace = match Kind::of_name(name) {
                    Kind::Docker => self.settings.docker_stop_timeout,
                    Kind::Process => Duration::ZERO,
                };
                effects.push(Effect::Stop { task: None, name: name.clone(), grace });
            }
            // The removal delay counts from the container's exit, not from when this agent process found the container.
            let ended = task.and_then(|task| task.ended_at());
            effects.extend(match (ended, state) {
                (None, FoundState::Exited) => self.query_exit_time_then_remove(now, name),
                (Some(_), _) | (None, FoundState::Running | FoundState::Created) => {
                    self.remove_later(now, name.clone(), ended)
                }
            });
        }
        effects
    }
}

/// Whether to remove the container as soon as it ends. True for tasks with `--rm`. Also true for tasks with secrets,
/// because the engine stores secret variables until the container is removed.
fn is_auto_removed(task: &v1::TaskInfo) -> bool {
    task.has_secrets() || docker_task::is_auto_removed(task)
}

/// Builds the terminal status update for a task whose container has ended.
fn terminal_change(exit: &Exit, is_killed: bool, info: &v1::TaskInfo) -> StatusChange {
    match exit {
        // Compat: when a Docker task runs out of memory, Mesos reports only an ordinary exit with status 137. Ekiden
        // also gives the memory limit as the reason.
        Exit::Exited { status, out_of_memory: true } if *status != 0 && !is_killed => {
            let message = format!(
                "Container exited with status {status}: it needed more memory than its limit"
            );
            let memory = info.resources.iter().filter(|resource| resource.name == "mem");
            let limitation = v1::TaskResourceLimitation { resources: memory.cloned().collect() };
            let reason = Reason::ContainerLimitationMemory;
            StatusChange {
                limitation: Some(limitation),
                ..StatusChange::from_agent(TaskState::Failed, reason, message)
            }
        }
        Exit::Exited { status, out_of_memory: _ } => {
            let state = match status {
                _ if is_killed => TaskState::Killed,
                0 => TaskState::Finished,
                _ => TaskState::Failed,
            };
            StatusChange::from_executor(state)
                .with_message(format!("Container exited with status {status}"))
        }
        Exit::Process(exit) => process_task::ending(exit, is_killed),
        Exit::Vanished => {
            let state = if is_killed { TaskState::Killed } else { TaskState::Failed };
            StatusChange::from_agent(
                state,
                Reason::ExecutorTerminated,
                "The container no longer exists",
            )
        }
    }
}
