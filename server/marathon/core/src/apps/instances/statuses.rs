//! Status updates: Mesos reports task states, and this module applies them to the instances.

use std::sync::Arc;

use model::{AgentId, TaskState, identity};

use crate::apps::events::Emit as _;
use crate::apps::handlers::InstanceHandler;
use crate::apps::instances::Write;
use crate::apps::{Event, Timer};
use crate::command::StatusUpdate;
use crate::effect::Call;
use crate::events;
use crate::instance::{Condition, Goal, Instance, Task};

/// Maximum length, in characters, of the message that is kept for a task.
const MAX_MESSAGE_CHARS: usize = 500;

impl InstanceHandler<'_> {
    /// Handles a task status update. The update is acknowledged only after the resulting changes have been stored.
    pub(crate) fn status_update(&mut self, update: &StatusUpdate) {
        self.tracking.reconciliation.unconfirmed.remove(&update.task);
        if let Some(agent) =
            update.agent.as_ref().filter(|_| update.state == TaskState::Unreachable)
        {
            self.tracking.launches.forget_offers_of(agent);
        }
        let owner = update.instance().and_then(|(id, _)| self.state.instance(&id)).cloned();
        // A resident that has been scheduled again still shows its last task, but has given that up.
        match owner.filter(|it| it.condition != Condition::Scheduled) {
            Some(owner) if owner.run.as_ref().is_some_and(|it| it.task(&update.task).is_some()) => {
                let has_run = matches!(
                    update.state,
                    TaskState::Starting | TaskState::Running | TaskState::Finished
                );
                if has_run && owner.is_resident() {
                    self.cx.emit(Event::ResidentStarted(owner.id.clone()));
                }
                self.own_update((*owner).clone(), update);
            }
            Some(_) | None => self.foreign_update(update),
        }
        if condition_of(update).is_terminal()
            && let Some((instance, _)) = update.instance()
        {
            self.cx.emit(Event::TaskEnded(instance));
        }
        if let (Some(uuid), Some(agent)) = (&update.uuid, &update.agent) {
            let (uuid, agent, task) = (Arc::clone(uuid), agent.clone(), update.task.clone());
            // The executor never gets another task, and would keep its resources if it did not exit by itself. The
            // update is repeated until it is acknowledged, so this call cannot be lost if it comes first.
            if update.has_custom_executor && update.state.is_terminal() {
                self.cx.call(Call::Shutdown { task: task.clone(), agent: agent.clone() });
            }
            let call = Call::Acknowledge { agent, task: task.clone(), uuid };
            match update.instance().filter(|_| update.state.is_terminal()) {
                Some((instance, _)) => self.cx.emit(Event::EndHandled(instance, task, call)),
                None => self.cx.call(call),
            }
        }
    }

    /// Handles an update for a task that no instance owns, because its instance was removed, replaced or relaunched.
    /// Such a task is killed if it is still alive. After a restore of the masters, it keeps running until the
    /// agents have reported their disks.
    fn foreign_update(&mut self, update: &StatusUpdate) {
        let condition = condition_of(update);
        let is_alive = !condition.is_terminal() && !condition.is_unreachable();
        let (task, agent) = (update.task.clone(), update.agent.clone());
        self.cx.emit(Event::StrayTask { task, agent, is_alive });
        if condition.is_terminal() {
            let instance = update.instance().map(|(instance, _)| instance);
            let unknown = instance.filter(|instance| self.state.instance(instance).is_none());
            if let Some((instance, app)) =
                unknown.and_then(|id| Some((id.clone(), identity::app_of(&id)?)))
            {
                let wall = self.cx.wall;
                self.cx
                    .publish(events::unknown_instance_terminated(&instance, &app, condition, wall));
            }
        } else if condition != Condition::Unreachable && !self.others.is_resyncing() {
            return self.kill_task(update.task.clone(), update.agent.clone());
        }
        self.forget_kill(&update.task);
    }

    fn own_update(&mut self, mut instance: Instance, update: &StatusUpdate) {
        let (wall, is_being_killed) = (self.cx.wall, self.view().is_being_killed(&instance));
        let Some(run) = &mut instance.run else { return };
        let Some(task) = run.tasks.iter_mut().find(|task| task.id == update.task) else { return };
        let (previous, reported) = (task.condition, condition_of(update));
        if is_stale(previous, reported) {
            return;
        }
        let is_new_state = task.state.replace(update.state) != Some(update.state);
        if previous != reported {
            (task.condition, task.since) = (reported, wall);
        }
        let has_new_details = record_details(task, update);
        let has_moved = !update.addresses.is_empty() && run.addresses != update.addresses;
        if has_moved {
            run.addresses.clone_from(&update.addresses);
        }
        let condition = run.condition();
        if condition == Condition::Running {
            run.started_at.get_or_insert(wall);
        }
        let is_event = is_new_state || has_moved || is_check_report(update);
        if let Some(run) = instance.run.as_ref().filter(|_| is_event) {
            self.cx.publish(events::status_update(&instance, run, update, wall));
        }
        // Record the health even if nothing else in the update is new.
        let is_new_health =
            condition.life_stage().is_some() && self.apply_reported_health(&mut instance, update);
        if condition.is_terminal() && !is_being_killed && previous != Condition::Killing {
            self.count_exit(&mut instance, update);
        }
        if reported.is_terminal() {
            self.stop_killing(&update.task);
            self.judge_end(&instance, update, is_being_killed);
        }
        if condition.is_terminal() {
            let is_own_end = !never_started(previous, update) && !update.is_loss();
            self.run_ended(instance, condition, is_own_end);
        } else if condition.is_unreachable() {
            // Handle repeated reports too, because the unreachable time-out may have expired since the previous report.
            if !instance.condition.is_unreachable() {
                self.note_loss(&instance, update);
            }
            instance.checks.excuse_silence();
            self.became_unreachable(instance, update);
        } else if is_event || is_new_health || instance.condition != condition {
            // The master forgets a task whose end is acknowledged, so nobody could tell the next leader of it.
            let write = if reported.is_terminal() { Write::Now } else { Write::Behind };
            self.run_alive(instance, condition, write);
        } else if has_new_details {
            self.put(instance, Write::Never);
        }
    }

    fn run_alive(&mut self, mut instance: Instance, condition: Condition, write: Write) {
        if instance.condition != condition {
            instance.condition = condition;
            instance.since = self.cx.wall;
            self.watch_checks(&instance);
        }
        self.tracking.backoffs.alive(&instance.app, self.cx.now);
        self.watch_launch(&instance);
        let (goal, run) = (instance.goal, instance.run.clone());
        self.put(instance, write);
        match run {
            // Its agent does the same, unless the task was lost before it got there.
            Some(run) if run.is_broken() => self.kill_at_once(&run),
            Some(run) if goal == Goal::Decommissioned => self.kill(&run),
            Some(_) | None => {}
        }
    }

    fn run_ended(&mut self, mut instance: Instance, condition: Condition, is_own_end: bool) {
        if let Some(run) = &instance.run {
            self.forget_drain(run.lead());
            self.release_machine_ports(&instance, &run.agent);
        }
        instance.condition = condition;
        instance.since = self.cx.wall;
        instance.healthy = None;
        self.forget_probes(&instance);
        instance.checks.clear();
        if instance.goal == Goal::Decommissioned {
            let id = instance.id.clone();
            self.put(instance, Write::Never);
            return self.remove(&id);
        }
        if condition.delays_launch() && is_own_end && !instance.has_ended() {
            self.delay_launch(&instance);
        }
        self.put(instance, Write::Now);
    }

    fn delay_launch(&mut self, instance: &Instance) {
        let definition = self.state.apps.get(&instance.app).map(|app| Arc::clone(&app.definition));
        let Some(definition) = definition else { return };
        if instance.version >= definition.info.last_config_change_at
            || self.state.held_definition(instance).is_some()
        {
            let until = self.tracking.backoffs.failed(&definition, self.cx.now);
            self.cx.timers.arm(until, Timer::Backoff(instance.app.clone()));
            self.refresh_launchable(&instance.app);
        }
    }

    pub(crate) fn release_machine_ports(&mut self, instance: &Instance, agent: &AgentId) {
        let definition = self.state.definition_of(instance);
        if definition.is_some_and(|it| it.spec.machine_ports().next().is_some()) {
            self.tracking.machine_ports.survey.ended(&instance.app, agent);
            self.cx.want_offers();
        }
    }
}

/// Records the task's message and the result of its `check`. Returns whether either has changed.
fn record_details(task: &mut Task, update: &StatusUpdate) -> bool {
    let (is_staging, has_ended) =
        (update.state == TaskState::Staging, task.condition.is_terminal());
    // A staging update that has a `reason` is a reconciliation reply and carries no progress message.
    let is_kept = has_ended || (is_staging && update.reason.is_none());
    let reported = update.message.as_deref().filter(|text| is_kept && !text.is_empty());
    let message =
        reported.map(|text| text.chars().take(MAX_MESSAGE_CHARS).collect::<String>().into());
    let message = message.or_else(|| task.message.clone().filter(|_| is_staging));
    let check = update.check.or(task.check).filter(|_| !has_ended);
    let is_change = (&message, check) != (&task.message, task.check);
    (task.message, task.check) = (message, check);
    is_change
}

/// Whether the update reports the result of a check that Mesos runs.
fn is_check_report(update: &StatusUpdate) -> bool {
    matches!(
        update.reason.as_deref(),
        Some("REASON_TASK_HEALTH_CHECK_STATUS_UPDATED" | "REASON_TASK_CHECK_STATUS_UPDATED")
    )
}

/// Whether a report is older than what is known of its task. It is then a late reply to a reconciliation request, or
/// a resent update.
///
/// Compat: the original Marathon ignores all further updates for a task that has ended. Ekiden makes an exception for a
/// task that was only presumed dead, meaning that its executor never confirmed that the task had ended. If such a task
/// turns out to be alive, it is reinstated. Otherwise the instance would be relaunched while its old task was still
/// running.
fn is_stale(current: Condition, reported: Condition) -> bool {
    if current.is_terminal() {
        let is_presumed =
            matches!(current, Condition::Gone | Condition::Dropped | Condition::Unknown);
        return !is_presumed || reported.life_stage().is_none();
    }
    current.life_stage().zip(reported.life_stage()).is_some_and(|(current, new)| new < current)
}

/// Whether the task was lost before it started. Such a loss is not the app's fault, so it causes no back-off.
///
/// Compat: the original Marathon counts such a loss as a failure of the app and waits for `backoffSeconds`.
fn never_started(previous: Condition, update: &StatusUpdate) -> bool {
    let is_lost = matches!(update.state, TaskState::Dropped | TaskState::Lost | TaskState::Gone);
    let is_launch = previous == Condition::Provisioned;
    match update.reason.as_deref() {
        Some("REASON_INVALID_OFFERS") => is_lost,
        Some(
            "REASON_MASTER_DISCONNECTED"
            | "REASON_AGENT_DISCONNECTED"
            | "REASON_SLAVE_DISCONNECTED"
            | "REASON_AGENT_REMOVED"
            | "REASON_SLAVE_REMOVED"
            | "REASON_RECONCILIATION",
        ) => is_lost && is_launch,
        Some(_) | None => false,
    }
}

/// Whether an agent drain caused the update. If a drain has `mark_gone` set, the tasks that it kills are reported as
/// TASK_GONE_BY_OPERATOR. Callers use this function to treat those updates as ordinary kills.
pub(crate) fn is_from_drain(update: &StatusUpdate) -> bool {
    matches!(update.reason.as_deref(), Some("REASON_AGENT_DRAINING" | "REASON_SLAVE_DRAINING"))
}

/// The condition that corresponds to the reported Mesos state.
pub(crate) fn condition_of(update: &StatusUpdate) -> Condition {
    match update.state {
        TaskState::Staging => Condition::Staging,
        TaskState::Starting => Condition::Starting,
        TaskState::Running => Condition::Running,
        TaskState::Killing => Condition::Killing,
        // It has not done its work, but has obeyed the shutdown of its machine.
        TaskState::Finished if update.is_loss() => Condition::Failed,
        TaskState::Finished => Condition::Finished,
        TaskState::Failed => Condition::Failed,
        TaskState::Killed => Condition::Killed,
        TaskState::Error => Condition::Error,
        TaskState::Dropped => Condition::Dropped,
        TaskState::Unreachable => Condition::Unreachable,
        TaskState::GoneByOperator if is_from_drain(update) => Condition::Killed,
        TaskState::Gone | TaskState::GoneByOperator => Condition::Gone,
        TaskState::Unknown => Condition::Unknown,
        TaskState::Lost => match update.reason.as_deref() {
            Some(
                "REASON_RECONCILIATION"
                | "REASON_AGENT_DISCONNECTED"
                | "REASON_SLAVE_DISCONNECTED"
                | "REASON_AGENT_REMOVED"
                | "REASON_SLAVE_REMOVED",
            ) => Condition::Unreachable,
            Some("REASON_TASK_UNKNOWN" | "REASON_AGENT_UNKNOWN") => Condition::Unknown,
            Some(_) | None => Condition::Gone,
        },
    }
}
