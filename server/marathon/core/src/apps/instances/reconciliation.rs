//! Asks the master for the state of all tasks, after each subscription and then at intervals.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use model::{AgentId, Instant, TaskId};

use crate::apps::events::Emit as _;
use crate::apps::handlers::InstanceHandler;
use crate::apps::instances::kills::PendingKills;
use crate::apps::{Event, Timer};
use crate::command::StatusUpdate;
use crate::effect::Call;
use crate::instance::{Condition, Run};
use crate::roles::role_of;

/// Maximum number of tasks in one reconcile call; the master accepts calls of up to 16 MiB.
const MAX_TASKS_PER_CALL: usize = 10_000;

/// What the master has confirmed since we subscribed.
#[derive(Debug, Default)]
pub(crate) struct Reconciliation {
    /// Whether all tasks have been reconciled since we subscribed.
    is_reconciled: bool,
    /// Tasks whose reconcile request has not been answered yet.
    pub(crate) unconfirmed: BTreeMap<TaskId, AgentId>,
    confirmation_delay: Duration,
    /// No launch times out before this time. `None` while the scheduler is disconnected: no status updates can arrive
    /// then, so launch time-outs are suspended.
    pub(super) launch_timeouts_from: Option<Instant>,
}

impl InstanceHandler<'_> {
    /// Catches up with what may have been lost while there was no subscription.
    pub(crate) fn subscribed(&mut self) {
        let launch_timeouts_from = Some(self.cx.now + self.settings.overdue_initial_delay);
        self.tracking.reconciliation =
            Reconciliation { launch_timeouts_from, ..Reconciliation::default() };
        self.resend_kills();
        self.watch_launches();
        self.reconcile_tasks();
    }

    pub(crate) fn disconnected(&mut self) {
        self.tracking.reconciliation.launch_timeouts_from = None;
    }

    /// Handles the removal of our framework. None of our tasks are running any more, because agents kill the tasks of a
    /// removed framework. Apps, instances and deployments stay, and everything is relaunched under a new framework id.
    ///
    /// Compat: the original exits, and an operator has to delete the stored id.
    pub(crate) fn framework_removed(&mut self) {
        let all = self.state.instances.values().flat_map(|instances| instances.values());
        let with_task = all.filter(|i| i.condition.is_active() || i.condition.is_unreachable());
        for instance in with_task.cloned().collect::<Vec<_>>() {
            match &instance.run {
                // The instance has already been replaced.
                _ if instance.condition == Condition::UnreachableInactive => {
                    self.remove(&instance.id);
                }
                Some(run) => {
                    for task in run.live_tasks() {
                        self.status_update(&ended_with_framework(&task.id, run));
                    }
                }
                None => {}
            }
        }
        self.tracking.kills = PendingKills::default();
    }

    /// Starts an explicit reconciliation of the known tasks, which is followed by an implicit reconciliation of all
    /// tasks. Also schedules the next reconciliation.
    pub(crate) fn reconcile_tasks(&mut self) {
        if !self.cx.is_connected {
            return;
        }
        let all = self.state.instances.values().flat_map(|instances| instances.values());
        let known = all
            .filter(|instance| instance.condition.is_active())
            .filter_map(|instance| instance.run.as_ref())
            .flat_map(|run| run.live_tasks().map(|task| (task.id.clone(), run.agent.clone())));
        self.tracking.reconciliation.unconfirmed = known.collect();
        self.tracking.reconciliation.confirmation_delay = self.settings.confirmation_delay;
        self.confirm_tasks();
        // An empty list requests implicit reconciliation. Any reported task that no instance owns will be killed.
        self.cx.call(Call::Reconcile(Vec::new()));
        // Even earlier definitions count: their agents may have reservations of which there is no record.
        let definitions = self.state.versions.values().flat_map(|all| all.values());
        let resident = definitions.filter(|it| it.spec.is_resident());
        let roles: BTreeSet<_> = resident.map(|it| role_of(&it.spec)).collect();
        self.cx.emit(Event::Reconciling(roles));
        let delay = if self.tracking.reconciliation.is_reconciled {
            self.settings.reconciliation_interval
        } else {
            self.settings.reconciliation_initial_delay
        };
        self.tracking.reconciliation.is_reconciled = true;
        self.cx.timers.disarm(&Timer::Reconcile);
        self.cx.timers.arm(self.cx.now + delay, Timer::Reconcile);
    }

    /// Repeats the reconciliation request for tasks that are still unconfirmed. Repeating is necessary because the
    /// master does not reply for a task until the task's agent has reconnected.
    pub(crate) fn confirm_tasks(&mut self) {
        self.cx.timers.disarm(&Timer::Confirm);
        if !self.cx.is_connected || self.tracking.reconciliation.unconfirmed.is_empty() {
            return;
        }
        let tasks = self.tracking.reconciliation.unconfirmed.iter();
        let tasks = tasks.map(|(task, agent)| (task.clone(), Some(agent.clone())));
        for chunk in tasks.collect::<Vec<_>>().chunks(MAX_TASKS_PER_CALL) {
            self.cx.call(Call::Reconcile(chunk.to_vec()));
        }
        let delay = self.tracking.reconciliation.confirmation_delay;
        self.tracking.reconciliation.confirmation_delay =
            (delay * 2).min(self.settings.reconciliation_initial_delay);
        self.cx.timers.arm(self.cx.now + delay, Timer::Confirm);
    }
}

/// Builds the status update for a task that ended because its framework was removed. Mesos cannot send this update,
/// because the framework no longer exists.
fn ended_with_framework(task: &TaskId, run: &Run) -> StatusUpdate {
    let (reason, message) = ("REASON_FRAMEWORK_REMOVED", "Framework has been removed".to_owned());
    StatusUpdate::concluded(task, &run.agent, model::TaskState::Killed, reason, message)
}
