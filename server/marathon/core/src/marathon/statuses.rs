//! Status updates: Mesos reports task states, and this module applies them to the instances.

use std::sync::Arc;

use model::{AppId, TaskState, identity};

use super::Marathon;
use super::instances::Write;
use crate::command::StatusUpdate;
use crate::effect::Call;
use crate::events;
use crate::health::Checks;
use crate::instance::{Condition, Goal, Instance, Task};
use crate::records;
use crate::snapshot::TaskFailure;
use crate::timers::Timer;

/// How many setbacks are kept for each app.
const MAX_SETBACKS: usize = 30;
/// Maximum length, in characters, of the progress message that is kept for a staging task.
const MAX_PROGRESS_CHARS: usize = 500;

impl Marathon {
    /// Handles a task status update. The update is acknowledged only after the resulting changes have been stored.
    pub(super) fn status_update(&mut self, update: &StatusUpdate) {
        self.subscription.unconfirmed.remove(&update.task);
        if let Some(agent) =
            update.agent.as_ref().filter(|_| update.state == TaskState::Unreachable)
        {
            self.launches.forget_offers_of(agent);
        }
        let owner = update.instance().and_then(|(id, _)| self.instance(&id)).cloned();
        // A resident that has been scheduled again still shows its last task, but has given that up.
        match owner.filter(|it| it.condition != Condition::Scheduled) {
            Some(owner) if owner.task.as_ref().is_some_and(|task| task.id == update.task) => {
                self.confirm_residence(&owner, update);
                self.own_update((*owner).clone(), update);
            }
            Some(_) | None => self.foreign_update(update),
        }
        if condition_of(update).is_terminal()
            && let Some((instance, _)) = update.instance()
        {
            self.residence_freed(&instance);
        }
        if let (Some(uuid), Some(agent)) = (&update.uuid, &update.agent) {
            let (uuid, agent, task) = (Arc::clone(uuid), agent.clone(), update.task.clone());
            // The executor never gets another task, and would keep its resources if it did not exit by itself. The
            // update is repeated until it is acknowledged, so this call cannot be lost if it comes first.
            if update.has_custom_executor && update.state.is_terminal() {
                self.call(Call::Shutdown { task: task.clone(), agent: agent.clone() });
            }
            let call = Call::Acknowledge { agent, task: task.clone(), uuid };
            match update.instance().filter(|_| update.state.is_terminal()) {
                Some((instance, _)) => self.acknowledge_end(&instance, task, call),
                None => self.call(call),
            }
        }
    }

    /// Handles an update for a task that no instance owns, because its instance was removed, replaced or relaunched.
    /// Such a task is killed if it is still alive.
    fn foreign_update(&mut self, update: &StatusUpdate) {
        let condition = condition_of(update);
        if condition.is_terminal() {
            let instance = update.instance().map(|(instance, _)| instance);
            let unknown = instance.filter(|instance| self.instance(instance).is_none());
            if let Some((instance, app)) =
                unknown.and_then(|id| Some((id.clone(), identity::app_of(&id)?)))
            {
                let wall = self.wall();
                self.publish(events::unknown_instance_terminated(&instance, &app, condition, wall));
            }
        } else if condition != Condition::Unreachable {
            return self.kill_task(update.task.clone(), update.agent.clone());
        }
        self.forget_kill(&update.task);
    }

    fn own_update(&mut self, mut instance: Instance, update: &StatusUpdate) {
        let progress = TaskProgress::of(instance.condition, condition_of(update));
        let Some(task) = instance.task.as_mut().filter(|_| progress != TaskProgress::Stale) else {
            return;
        };
        let before = (task.state, task.addresses.clone());
        task.state = Some(update.state);
        if !update.addresses.is_empty() {
            task.addresses.clone_from(&update.addresses);
        }
        if progress == TaskProgress::Alive(Condition::Running) && task.started_at.is_none() {
            task.started_at = Some(self.state.clock.read(self.now));
        }
        let has_new_details =
            record_progress(task, update) | record_check(&mut instance.checks, update);
        let task = task.clone();
        let event = events::status_update(&instance, &task, update, self.wall());
        let is_event = before != (task.state, task.addresses) || is_check_report(update);
        if is_event {
            self.publish(event);
        }
        let is_alive = matches!(progress, TaskProgress::Alive(_));
        // Record the health even if nothing else in the update is new.
        let is_new_health = is_alive && self.apply_reported_health(&mut instance, update);
        let is_repeat = !is_event && !is_new_health;
        match progress {
            TaskProgress::Ended(condition) => self.task_ended(instance, update, condition),
            // Handle repeated reports too, because the unreachable time-out may have expired since the previous report.
            TaskProgress::Unreachable => {
                if instance.goal == Goal::Running && !instance.condition.is_unreachable() {
                    self.note_setback(&instance.app, self.failure_from(&instance, update));
                }
                self.became_unreachable(instance, update);
            }
            TaskProgress::Alive(condition) if is_repeat && instance.condition == condition => {
                if has_new_details {
                    self.put(instance, Write::Never);
                }
            }
            TaskProgress::Alive(condition) => self.task_alive(instance, condition),
            TaskProgress::Stale => {}
        }
    }

    fn task_alive(&mut self, mut instance: Instance, condition: Condition) {
        if instance.condition != condition {
            instance.condition = condition;
            instance.since = self.wall();
            self.watch_checks(&instance);
        }
        self.backoffs.alive(&instance.app, self.now);
        self.watch_launch(&instance);
        let (goal, task) = (instance.goal, instance.task.clone());
        self.put(instance, Write::Behind);
        if let (Goal::Decommissioned, Some(task)) = (goal, task) {
            self.kill(&task);
        }
    }

    fn task_ended(&mut self, mut instance: Instance, update: &StatusUpdate, condition: Condition) {
        // If the task should be running and Marathon did not ask for it to be killed, assume that the agent killed it
        // because a health check failed.
        let is_killed_by_agent = condition == Condition::Killed
            && instance.goal == Goal::Running
            && !self.is_being_killed(&instance);
        let health_failure = is_killed_by_agent.then(|| instance.checks.failure()).flatten();
        if let Some(task) = &instance.task {
            let id = task.id.clone();
            self.forget_kill(&id);
        }
        let previous = std::mem::replace(&mut instance.condition, condition);
        instance.since = self.wall();
        instance.healthy = None;
        self.forget_probes(&instance);
        instance.checks.clear();
        self.note_failure(&instance, update, health_failure);
        if instance.goal == Goal::Decommissioned {
            let id = instance.id.clone();
            self.put(instance, Write::Never);
            return self.remove(&id);
        }
        if condition.delays_launch() && !never_started(previous, update) {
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
            let until = self.backoffs.failed(&definition, self.now);
            self.timers.arm(until, Timer::Backoff(instance.app.clone()));
            self.refresh_launchable(&instance.app);
        }
    }

    /// Records the app's last failure. If the agent killed the task for failing a health check, `health_failure`
    /// holds the cause.
    fn note_failure(
        &mut self,
        instance: &Instance,
        update: &StatusUpdate,
        health_failure: Option<String>,
    ) {
        let is_failure = match update.state {
            TaskState::GoneByOperator if is_from_drain(update) => health_failure.is_some(),
            TaskState::Failed
            | TaskState::Error
            | TaskState::Lost
            | TaskState::Dropped
            | TaskState::Gone
            | TaskState::GoneByOperator
            | TaskState::Unknown => true,
            TaskState::Staging
            | TaskState::Starting
            | TaskState::Running
            | TaskState::Killing
            | TaskState::Finished
            | TaskState::Killed
            | TaskState::Unreachable => health_failure.is_some(),
        };
        let mut failure = self.failure_from(instance, update);
        if let Some(reason) = health_failure {
            failure.message = crate::health::kill_message(&reason);
        }
        if is_failure && self.state.apps.contains_key(&instance.app) {
            self.store_failure(&instance.app, failure);
        } else if update.state == TaskState::Finished && instance.goal == Goal::Running {
            self.note_setback(&instance.app, failure);
        }
    }

    fn failure_from(&self, instance: &Instance, update: &StatusUpdate) -> TaskFailure {
        TaskFailure {
            task: update.task.clone(),
            state: update.state,
            message: update.message.clone().unwrap_or_default(),
            host: instance.host().unwrap_or_default().to_owned(),
            agent: update.agent.clone().or_else(|| instance.agent().cloned()),
            version: instance.version,
            timestamp: self.wall(),
        }
    }

    fn note_setback(&mut self, app: &AppId, setback: TaskFailure) {
        self.change_app(app, |app| {
            app.setbacks.push_front(Arc::new(setback));
            if app.setbacks.len() > MAX_SETBACKS {
                app.setbacks.pop_back();
            }
        });
    }

    pub(super) fn store_failure(&mut self, app: &AppId, failure: TaskFailure) {
        if failure.state == TaskState::Killed {
            self.note_setback(app, failure.clone());
        }
        self.persist(records::put_failure(app, &failure));
        self.change_app(app, |app| app.last_failure = Some(Arc::new(failure)));
        self.pending.touch(app);
    }
}

/// Records the executor's progress message for a staging task. Returns whether the recorded message changed.
fn record_progress(task: &mut Task, update: &StatusUpdate) -> bool {
    // A staging update that has a `reason` is a reconciliation reply and carries no progress message.
    let is_staging = update.state == TaskState::Staging && update.reason.is_none();
    let reported = update.message.as_deref().filter(|text| is_staging && !text.is_empty());
    let reported = reported.map(|text| text.chars().take(MAX_PROGRESS_CHARS).collect::<String>());
    if update.state == TaskState::Staging && reported.is_none()
        || reported.as_deref() == task.staging_progress.as_deref()
    {
        return false;
    }
    task.staging_progress = reported.map(Arc::from);
    true
}

/// Records the task's latest result for the app's `check` field, which is distinct from a health check. Returns whether
/// the result differs from the previous one.
fn record_check(checks: &mut Checks, update: &StatusUpdate) -> bool {
    let Some(result) = update.check else { return false };
    checks.check_result.replace(result) != Some(result)
}

/// Whether the update reports the result of a check that Mesos runs.
fn is_check_report(update: &StatusUpdate) -> bool {
    matches!(
        update.reason.as_deref(),
        Some("REASON_TASK_HEALTH_CHECK_STATUS_UPDATED" | "REASON_TASK_CHECK_STATUS_UPDATED")
    )
}

/// The effect that a task's newly reported condition has on an instance, given the instance's current condition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum TaskProgress {
    /// The update is older than the instance's known state.
    Stale,
    Alive(Condition),
    Unreachable,
    Ended(Condition),
}

impl TaskProgress {
    /// Compat: the original Marathon ignores all further updates for a task that has ended. Ekiden makes an exception
    /// for a task that was only presumed dead, meaning that its executor never confirmed that the task had ended. If
    /// such a task turns out to be alive, it is reinstated. Otherwise the instance would be relaunched while its old
    /// task was still running.
    fn of(current: Condition, reported: Condition) -> Self {
        if current.is_terminal() {
            let is_presumed =
                matches!(current, Condition::Gone | Condition::Dropped | Condition::Unknown);
            return match life_stage(reported) {
                Some(_) if is_presumed => Self::Alive(reported),
                Some(_) | None => Self::Stale,
            };
        }
        match (life_stage(current), life_stage(reported)) {
            // The update is stale, because a newer update has already arrived. It is either a late reply to a
            // reconciliation request or a resent update.
            (Some(current), Some(reported)) if reported < current => Self::Stale,
            (_, Some(_)) => Self::Alive(reported),
            (_, None) if reported.is_terminal() => Self::Ended(reported),
            (_, None) => Self::Unreachable,
        }
    }
}

/// The position of a live task in its life cycle; `None` if the task has ended or is unreachable.
fn life_stage(condition: Condition) -> Option<u8> {
    match condition {
        Condition::Scheduled => Some(0),
        Condition::Provisioned => Some(1),
        Condition::Staging => Some(2),
        Condition::Starting => Some(3),
        Condition::Running => Some(4),
        Condition::Killing => Some(5),
        Condition::Unreachable
        | Condition::UnreachableInactive
        | Condition::Finished
        | Condition::Killed
        | Condition::Failed
        | Condition::Error
        | Condition::Gone
        | Condition::Dropped
        | Condition::Unknown => None,
    }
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
fn is_from_drain(update: &StatusUpdate) -> bool {
    matches!(update.reason.as_deref(), Some("REASON_AGENT_DRAINING" | "REASON_SLAVE_DRAINING"))
}

/// The condition that corresponds to the reported Mesos state.
fn condition_of(update: &StatusUpdate) -> Condition {
    match update.state {
        TaskState::Staging => Condition::Staging,
        TaskState::Starting => Condition::Starting,
        TaskState::Running => Condition::Running,
        TaskState::Killing => Condition::Killing,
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
