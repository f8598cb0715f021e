//! Handles the start and the end of an executor's container.

use bytes::Bytes;
use model::cause::EndCause;
use model::v1::{resources_from_v1, resources_to_v1};
use model::{Instant, TaskState};
use proto::mesos::v1;
use proto::mesos::v1::task_status::Reason;

use super::groups::sentenced;
use crate::container::{ContainerName, Exit, Inspection};
use crate::effect::Effect;
use crate::executor::Phase;
use crate::record::Entry;
use crate::task::StatusChange;
use crate::{Agent, process_task, secrets};

impl Agent {
    pub(super) fn container_launched(
        &mut self,
        now: Instant,
        name: &ContainerName,
        inspection: Inspection,
    ) -> Vec<Effect> {
        self.launches.finish(name);
        let Some(executor) = self.live_mut(name) else { return Vec::new() };
        executor.enter(Phase::Running);
        if let Some(holding) = executor.custom.as_mut().and_then(|it| it.holding.as_mut()) {
            holding.addresses.clone_from(&inspection.addresses);
        }
        let is_stopped = executor.stop.is_some();
        let started =
            executor.custom.as_ref().map(|_| Entry::ExecutorStarted { name: name.clone() });
        let mut effects = Vec::from_iter(started.map(Self::journal));
        if let Some(task) = self.own_task(name).filter(|_| !is_stopped) {
            let json = secrets::redact_inspection(&task.info, inspection.json);
            let change = StatusChange {
                data: json.filter(|json| !json.is_empty()).map(Bytes::from),
                addresses: inspection.addresses,
                ..StatusChange::from_executor(TaskState::Running)
            };
            effects.extend(self.update_own_task(now, name, change));
        }
        effects.extend(self.supervise(now, name));
        effects
    }

    /// Takes charge of a container that has started, or was found running after a restart.
    pub(super) fn supervise(&mut self, now: Instant, name: &ContainerName) -> Vec<Effect> {
        let Some(executor) = self.live_mut(name) else { return Vec::new() };
        (executor.is_recovering, executor.is_from_earlier_boot) = (false, false);
        let watch = Effect::Watch { name: name.clone(), sandbox: executor.sandbox.clone() };
        let mut effects = Vec::from_iter((!executor.has_no_container()).then_some(watch));
        if executor.stop.is_some() {
            effects.extend(self.stop_running(now, name));
        } else if executor.is_default() {
            // `settle_groups` does the rest.
        } else if executor.custom.is_some() {
            effects.extend(self.pursue_ending(now, name));
            effects.extend(self.await_subscription(now, name));
            effects.extend(self.supply(now, name));
        } else {
            effects.extend(self.begin_checks(now, name));
            effects.extend(self.arm_deadline(now, name));
        }
        effects
    }

    pub(super) fn container_ended(
        &mut self,
        now: Instant,
        name: &ContainerName,
        exit: &Exit,
    ) -> Vec<Effect> {
        let Some(executor) = self.live(name) else { return Vec::new() };
        let own = executor.custom.iter().flat_map(|custom| custom.info.resources.clone());
        let tasks = self.live_tasks(name);
        let resources = own.chain(tasks.iter().flat_map(|task| task.info.resources.clone()));
        let (has_secrets, is_auto_removed) = (executor.has_secrets, executor.is_auto_removed);
        let change = terminal_change(exit, executor.stop.is_some(), resources);
        // A service's exit may be final, but what a reboot has ended did not mean to exit.
        let is_cut_off = executor.is_from_earlier_boot
            && executor.stop.is_none()
            && tasks.iter().any(|it| crate::check::patient::rules_of(&it.info).may_end);
        let change = if is_cut_off {
            let why = "The machine was rebooted";
            StatusChange::from_agent(TaskState::Failed, Reason::ExecutorTerminated, why)
        } else {
            change
        };
        let change = if executor.is_timed_out { change.timed_out() } else { change };
        let change = if change.state == TaskState::Failed && self.has_outlived_lease(now, name) {
            change.because(EndCause::MachineLost).with_message(
                "Killed because its lease had ended: the agent had not heard from Marathon in time",
            )
        } else {
            change
        };
        let change = StatusChange { healthy: self.end_checks(name), ..change };
        let mut effects = self.end_executor(now, name, change);
        effects.extend(self.unmount(name));
        match exit {
            // The container is gone, but its secret files still have to be removed.
            Exit::Vanished if has_secrets => effects.push(Effect::Remove(name.clone())),
            Exit::Vanished => {}
            _ if is_auto_removed => effects.push(Effect::Remove(name.clone())),
            Exit::Exited { .. } | Exit::Process(_) => {
                effects.extend(self.remove_later(now, name.clone(), None));
            }
        }
        effects.extend(self.exit_if_empty());
        effects
    }

    /// Ends an executor whose container has ended or will never start. `change` is for a task that ran directly in it.
    pub(super) fn end_executor(
        &mut self,
        now: Instant,
        name: &ContainerName,
        change: StatusChange,
    ) -> Vec<Effect> {
        self.launches.finish(name);
        self.counts.ended_executors += 1;
        self.counts.launch_failures +=
            u64::from(change.reason == Some(Reason::ContainerLaunchFailed));
        let Some(executor) = self.live(name) else { return Vec::new() };
        match (&executor.custom, &executor.sentence) {
            _ if executor.is_default() => self.holder_ended(now, name, change),
            (Some(_), _) => self.custom_ended(now, name, change),
            (None, Some(sentence)) => self.update_own_task(now, name, sentenced(change, sentence)),
            (None, None) => self.update_own_task(now, name, change),
        }
    }
}

/// Builds the terminal status update for a task whose container has ended.
fn terminal_change(
    exit: &Exit,
    is_killed: bool,
    resources: impl Iterator<Item = v1::Resource>,
) -> StatusChange {
    match exit {
        // Compat: when a Docker task runs out of memory, Mesos reports only an ordinary exit with status 137. Ekiden
        // also gives the memory limit as the reason.
        Exit::Exited { status, out_of_memory: true } if *status != 0 && !is_killed => {
            let message = format!(
                "Container exited with status {status}: it needed more memory than its limit"
            );
            let memory =
                resources_from_v1(&Vec::from_iter(resources.filter(|it| it.name == "mem")));
            let limitation = v1::TaskResourceLimitation {
                resources: resources_to_v1(&memory.unwrap_or_default(), None),
            };
            let reason = Reason::ContainerLimitationMemory;
            StatusChange {
                limitation: Some(limitation),
                ..StatusChange::from_agent(TaskState::Failed, reason, message)
            }
            .exited(*status)
            .because(EndCause::OutOfMemory)
        }
        Exit::Exited { status, out_of_memory: _ } => {
            let state = match status {
                _ if is_killed => TaskState::Killed,
                0 => TaskState::Finished,
                _ => TaskState::Failed,
            };
            StatusChange::from_executor(state)
                .with_message(format!("Container exited with status {status}"))
                .exited(*status)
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
