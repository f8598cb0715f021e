//! Hands a custom executor its tasks and their kills, and has its container's limits follow those tasks.
//!
//! Invariant: a task is sent only once the container's limits have room for it.

use std::sync::Arc;
use std::time::Duration;

use model::{Instant, TaskState};
use proto::mesos::v1;
use proto::mesos::v1::task_status::Reason;

use crate::Agent;
use crate::command::Timer;
use crate::container::ContainerName;
use crate::effect::Effect;
use crate::executor::{Ending, Phase, Sizing};
use crate::executor_api::events;
use crate::record::Entry;
use crate::task::{StatusChange, Task, TaskKey, policy};

/// How long limits stay higher than needed.
const SHRINK_DELAY: Duration = Duration::from_secs(1);

impl Agent {
    /// Takes the next step towards limits that fit the tasks, and sends the tasks that fit the limits.
    pub(super) fn supply(&mut self, now: Instant, name: &ContainerName) -> Vec<Effect> {
        let limits_cpu = self.settings.limits_cpu;
        let executor =
            self.live_mut(name).filter(|it| it.phase == Phase::Running && !it.is_recovering);
        let Some((covers, custom)) =
            executor.and_then(|it| Some((it.tasks_taken, it.custom.as_mut()?)))
        else {
            return Vec::new();
        };
        let wanted = custom.demand.limits(limits_cpu);
        match &mut custom.sizing {
            _ if custom.ending.is_some() => Vec::new(),
            Sizing::Changing { .. } => Vec::new(),
            Sizing::Set { limits, is_shrink_planned } if limits.suffice_for(wanted) => {
                let plans_shrink = *limits != wanted && !std::mem::replace(is_shrink_planned, true);
                let timer =
                    Effect::ArmTimer { at: now + SHRINK_DELAY, timer: Timer::Shrink(name.clone()) };
                self.send_tasks(name, covers)
                    .into_iter()
                    .chain(plans_shrink.then_some(timer))
                    .collect()
            }
            Sizing::Set { .. } | Sizing::Unknown => {
                custom.sizing = Sizing::Changing { limits: wanted, covers };
                vec![Effect::Resize(name.clone(), wanted)]
            }
        }
    }

    pub(super) fn shrink(&mut self, now: Instant, name: &ContainerName) -> Vec<Effect> {
        let limits_cpu = self.settings.limits_cpu;
        if let Some(custom) = self.custom_mut(name)
            && let Sizing::Set { limits, is_shrink_planned: true } = custom.sizing
        {
            let fits = limits == custom.demand.limits(limits_cpu);
            custom.sizing = if fits {
                Sizing::Set { limits, is_shrink_planned: false }
            } else {
                Sizing::Unknown
            };
            return self.supply(now, name);
        }
        Vec::new()
    }

    pub(super) fn resized(
        &mut self,
        now: Instant,
        name: &ContainerName,
        outcome: Result<(), String>,
    ) -> Vec<Effect> {
        let Some(custom) = self.custom_mut(name) else { return Vec::new() };
        let Sizing::Changing { limits, covers } = custom.sizing else { return Vec::new() };
        let Err(error) = outcome else {
            custom.sizing = Sizing::Set { limits, is_shrink_planned: false };
            return [self.send_tasks(name, covers), self.supply(now, name)].concat();
        };
        // Compat: Mesos ends the executor. Here its running tasks keep the limits that they had, and the next task leads
        // to another attempt.
        custom.sizing = Sizing::Unknown;
        tracing::warn!(container.name = %name, "could not change the limits of container `{name}`: {error}");
        let text = format!("Failed to update resources for the container of the executor: {error}");
        let change =
            StatusChange::from_agent(TaskState::Failed, Reason::ContainerUpdateFailed, text);
        let queued = self.queued_tasks(name, u64::MAX);
        queued
            .iter()
            .flat_map(|task| self.end_queued_task(now, &task.key, change.clone()))
            .collect()
    }

    /// The queued tasks with numbers below `end`, oldest first.
    fn queued_tasks(&self, name: &ContainerName, end: u64) -> Vec<Arc<Task>> {
        let Some((executor, custom)) = self.live(name).zip(self.custom(name)) else {
            return Vec::new();
        };
        let ids = custom.queued.range(..end).filter_map(|number| executor.tasks.get(number));
        ids.filter_map(|id| self.tasks.get(&executor.key_of(id)).cloned()).collect()
    }

    fn send_tasks(&mut self, name: &ContainerName, end: u64) -> Vec<Effect> {
        let listening = self.custom(name).filter(|custom| custom.ending.is_none());
        let Some(stream) = listening.and_then(|custom| custom.stream()) else { return Vec::new() };
        let tasks = self.queued_tasks(name, end);
        let Some(custom) = self.custom_mut(name) else { return Vec::new() };
        let launch = |task: Arc<Task>| {
            custom.queued.remove(&task.number);
            custom.has_had_task = true;
            let executor = Some(v1::ExecutorInfo::clone(&custom.info).into());
            let info = v1::TaskInfo { executor, ..v1::TaskInfo::clone(&task.info) };
            Effect::Notify(stream, Box::new(events::launch(info)))
        };
        tasks.into_iter().map(launch).collect()
    }

    /// Has a custom executor kill a live task. It gets the order again whenever it subscribes.
    pub(super) fn forward_kill(
        &mut self,
        now: Instant,
        key: &TaskKey,
        grace: Option<Duration>,
    ) -> Vec<Effect> {
        let Some(task) = self.tasks.get(key).map(Arc::clone) else { return Vec::new() };
        if self.custom(&task.executor).is_some_and(|custom| custom.queued.contains(&task.number)) {
            let text = "Killed before delivery to the executor";
            let change =
                StatusChange::from_agent(TaskState::Killed, Reason::TaskKilledDuringLaunch, text);
            return [self.end_queued_task(now, key, change), self.supply(now, &task.executor)]
                .concat();
        }
        let requested = grace.or_else(|| task.requested_grace());
        let grace =
            self.drain_grace().map(|limit| requested.map_or(limit, |it| it.min(limit))).or(grace);
        let mut effects = Vec::new();
        if self.enforces_kills(&task.executor) {
            let at = now + grace.or(requested).unwrap_or_default() + self.settings.kill_grace;
            effects.push(Effect::ArmTimer {
                at,
                timer: Timer::EnforceKill(task.executor.clone(), key.clone()),
            });
        }
        if let Some(task) = self.task_mut(key).filter(|task| task.kill != Some(policy(grace))) {
            task.kill = Some(policy(grace));
            effects.push(Self::journal(Entry::kill_forwarded(key, grace)));
        }
        effects.extend(
            self.notify(&task.executor, events::kill(task.info.task_id.clone(), policy(grace))),
        );
        effects
    }

    /// Compat: in Mesos, an executor that ignores a kill holds up a drain or a deployment for ever.
    fn enforces_kills(&self, name: &ContainerName) -> bool {
        self.drain_grace().is_some() || self.custom(name).is_some_and(|it| it.has_enforced_kills())
    }

    /// Shuts down an executor that has not killed a task in time.
    pub(super) fn enforce_kill(
        &mut self,
        now: Instant,
        name: &ContainerName,
        key: &TaskKey,
    ) -> Vec<Effect> {
        let survivor =
            self.tasks.get(key).filter(|it| it.executor == *name && !it.state.is_terminal());
        if survivor.is_none_or(|task| task.kill.is_none()) || !self.enforces_kills(name) {
            return Vec::new();
        }
        self.end_custom(now, name, Ending::Shutdown)
    }

    fn end_queued_task(
        &mut self,
        now: Instant,
        key: &TaskKey,
        change: StatusChange,
    ) -> Vec<Effect> {
        let Some(name) = self.tasks.get(key).map(|task| task.executor.clone()) else {
            return Vec::new();
        };
        let mut effects = self.update_status(now, key, change);
        // Compat: as in Mesos. Most executors end after their last task, and would wait for the first one for ever.
        if self.custom(&name).is_some_and(|custom| !custom.has_had_task && custom.queued.is_empty())
        {
            effects.extend(self.end_custom(now, &name, Ending::Shutdown));
        }
        effects
    }
}
