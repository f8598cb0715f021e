//! The subscription to the Mesos master: registration, reviving and suppressing offers, reconciling tasks.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use model::{AgentId, AppId, FrameworkId, Instant, RequestId, Role, TaskId};
use wire::marathon::Event;

use super::Marathon;
use super::kills::PendingKills;
use crate::command::StatusUpdate;
use crate::effect::{Call, Refusal, Reply};
use crate::events;
use crate::instance::{Condition, Run};
use crate::records::{self, Path};
use crate::roles::role_of;
use crate::timers::Timer;

/// Maximum number of tasks in one reconcile call; the master accepts calls of up to 16 MiB.
const MAX_TASKS_PER_CALL: usize = 10_000;

/// The state of our subscription to the master.
#[derive(Debug, Clone, Default)]
pub(super) struct Subscription {
    pub(super) is_connected: bool,
    /// Whether the present command has found a new use for offers.
    pub(super) wants_offers: bool,
    /// The roles that we are subscribed to.
    roles: BTreeMap<Role, Demand>,
    /// Whether all tasks have been reconciled since we subscribed.
    is_reconciled: bool,
    /// Tasks whose reconcile request has not been answered yet.
    pub(super) unconfirmed: BTreeMap<TaskId, AgentId>,
    confirmation_delay: Duration,
    /// No launch times out before this time. `None` while the scheduler is disconnected: no status updates can arrive
    /// then, so launch time-outs are suspended.
    pub(super) launch_timeouts_from: Option<Instant>,
}

/// What the master has been told about the offers of one role.
#[derive(Debug, Clone, Copy, Default)]
struct Demand {
    /// Whether new launches have been queued since offers were last revived.
    has_grown: bool,
    is_suppressed: bool,
    revived: Option<Instant>,
}

impl Marathon {
    pub(super) fn subscribed(&mut self, framework: FrameworkId, master: &str) {
        let is_new = self.state.framework.as_ref() != Some(&framework);
        self.state.master = Some(Arc::from(master));
        let role = self.settings.role.clone();
        let revived = self.subscription.roles.get(&role).and_then(|it| it.revived);
        self.subscription = Subscription {
            is_connected: true,
            wants_offers: true,
            roles: [(role, Demand { revived, ..Demand::default() })].into(),
            launch_timeouts_from: Some(self.now + self.settings.overdue_initial_delay),
            ..Subscription::default()
        };
        let (wall, id) = (self.wall(), framework.to_string());
        if is_new {
            self.persist(records::put_framework(&framework));
            self.state.framework = Some(framework.clone());
            let connected = events::scheduler_connected(Some(id), master, wall);
            self.publish(Event::SchedulerRegistered(connected));
        } else {
            let connected = events::scheduler_connected(None, master, wall);
            self.publish(Event::SchedulerReregistered(connected));
        }
        let rebalanced = self.state.strategies.iter().filter(|(_, it)| it.rebalances());
        let rebalanced = rebalanced.filter_map(|(app, _)| self.state.tree.get(app));
        for role in Vec::from_iter(rebalanced.map(|it| it.spec.role().clone())) {
            self.join(&role);
        }
        self.await_inverse_offers();
        self.await_roster();
        self.with_volumes(|it| it.subscribed(framework));
        self.with_network(|network, _| network.connected());
        self.with_content(|it, _| it.connected());
        self.resend_kills();
        self.watch_launches();
        self.reconcile_tasks();
    }

    pub(super) fn disconnected(&mut self) {
        if !self.subscription.is_connected {
            return;
        }
        self.subscription.is_connected = false;
        self.network.disconnected();
        self.content.disconnected();
        self.volumes.disconnected();
        self.subscription.launch_timeouts_from = None;
        self.state.master = None;
        let timestamp = self.wall().to_string();
        self.publish(Event::SchedulerDisconnected { timestamp });
    }

    /// Handles the removal of our framework. None of our tasks are running any more, because agents kill the tasks of a
    /// removed framework. Apps, instances and deployments stay, and everything is relaunched under a new framework id.
    ///
    /// Compat: the original exits, and an operator has to delete the stored id.
    pub(super) fn framework_removed(&mut self) {
        self.disconnected();
        if self.state.framework.take().is_some() {
            self.persist(Path::Framework.delete());
        }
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
        self.kills = PendingKills::default();
    }

    /// Revives offers when instances are waiting to be launched, at most once per `min_revive_interval`. Suppresses
    /// offers when none are waiting.
    pub(super) fn ask_for_offers(&mut self) {
        if !self.subscription.is_connected {
            return;
        }
        let has_grown = std::mem::take(&mut self.subscription.wants_offers);
        let is_scanning = self.volumes.is_scanning_offers();
        let mut needed: Vec<_> = self.launches.busy_roles().cloned().collect();
        needed.extend(
            (is_scanning || self.volumes.has_channels()).then(|| Role::from(volumes_core::ROLE)),
        );
        needed.extend(self.volumes.roles().iter().filter(|_| is_scanning).cloned());
        needed.iter().for_each(|role| self.join(role));
        for role in Vec::from_iter(self.subscription.roles.keys().cloned()) {
            // New machines are only discovered through offers, so do not suppress offers while rebalancing is enabled.
            let is_resident = volumes_core::is_role(&role);
            let is_watched = (is_resident && is_scanning)
                || (self.moves.is_enabled() && (!is_resident || role == self.settings.role));
            self.demand(&role, is_watched || !self.launches.is_idle(&role), has_grown);
        }
    }

    /// Subscribes to one more role. The master's `--roles` or ACLs may forbid it, which must cost neither the
    /// subscription nor the other roles.
    pub(super) fn join(&mut self, role: &Role) {
        if self.subscription.is_connected && !self.subscription.roles.contains_key(role) {
            self.subscription.roles.insert(role.clone(), Demand::default());
            let roles =
                self.subscription.roles.iter().map(|(role, it)| (role.clone(), it.is_suppressed));
            self.call(Call::SetRoles(roles.collect()));
        }
    }

    fn demand(&mut self, role: &Role, is_wanted: bool, has_grown: bool) {
        let Some(demand) = self.subscription.roles.get_mut(role) else { return };
        demand.has_grown = is_wanted && (demand.has_grown || has_grown);
        if !is_wanted && !std::mem::replace(&mut demand.is_suppressed, true) {
            return self.call(Call::Suppress(role.clone()));
        }
        if !demand.has_grown {
            return;
        }
        // REVIVE calls are rate-limited, unless offers are suppressed. In that case, revive immediately.
        let revived = demand.revived.filter(|_| !demand.is_suppressed);
        let earliest = revived.map(|at| at + self.settings.min_revive_interval);
        match earliest.filter(|earliest| *earliest > self.now) {
            Some(earliest) => self.timers.arm(earliest, Timer::Revive(role.clone())),
            None => {
                *demand = Demand { revived: Some(self.now), ..Demand::default() };
                self.call(Call::Revive(role.clone()));
            }
        }
    }

    /// Starts an explicit reconciliation of the known tasks, which is followed by an implicit reconciliation of all
    /// tasks. Also schedules the next reconciliation.
    pub(super) fn reconcile_tasks(&mut self) {
        if !self.subscription.is_connected {
            return;
        }
        let all = self.state.instances.values().flat_map(|instances| instances.values());
        let known = all
            .filter(|instance| instance.condition.is_active())
            .filter_map(|instance| instance.run.as_ref())
            .flat_map(|run| run.live_tasks().map(|task| (task.id.clone(), run.agent.clone())));
        self.subscription.unconfirmed = known.collect();
        self.subscription.confirmation_delay = self.settings.confirmation_delay;
        self.confirm_tasks();
        // An empty list requests implicit reconciliation. Any reported task that no instance owns will be killed.
        self.call(Call::Reconcile(Vec::new()));
        // Even earlier definitions count: their agents may have reservations of which there is no record.
        let definitions = self.state.versions.values().flat_map(|all| all.values());
        let resident = definitions.filter(|it| it.spec.is_resident());
        let roles: BTreeSet<_> = resident.map(|it| role_of(&it.spec)).collect();
        self.with_volumes(|it| it.scan_roles(roles));
        let delay = if self.subscription.is_reconciled {
            self.settings.reconciliation_interval
        } else {
            self.settings.reconciliation_initial_delay
        };
        self.subscription.is_reconciled = true;
        self.timers.disarm(&Timer::Reconcile);
        self.timers.arm(self.now + delay, Timer::Reconcile);
    }

    /// Repeats the reconciliation request for tasks that are still unconfirmed. Repeating is necessary because the
    /// master does not reply for a task until the task's agent has reconnected.
    pub(super) fn confirm_tasks(&mut self) {
        self.timers.disarm(&Timer::Confirm);
        if !self.subscription.is_connected || self.subscription.unconfirmed.is_empty() {
            return;
        }
        let tasks = self.subscription.unconfirmed.iter();
        let tasks = tasks.map(|(task, agent)| (task.clone(), Some(agent.clone())));
        for chunk in tasks.collect::<Vec<_>>().chunks(MAX_TASKS_PER_CALL) {
            self.call(Call::Reconcile(chunk.to_vec()));
        }
        let delay = self.subscription.confirmation_delay;
        self.subscription.confirmation_delay =
            (delay * 2).min(self.settings.reconciliation_initial_delay);
        self.timers.arm(self.now + delay, Timer::Confirm);
    }

    pub(super) fn reset_delay(&mut self, request: RequestId, app: &AppId) {
        if self.launches.waiting(app).next().is_none() {
            return self.refuse(request, Refusal::NotQueued(app.clone()));
        }
        self.backoffs.reset(app);
        self.refresh_launchable(app);
        self.reply(request, Reply::Done);
    }
}

/// Builds the status update for a task that ended because its framework was removed. Mesos cannot send this update,
/// because the framework no longer exists.
fn ended_with_framework(task: &TaskId, run: &Run) -> StatusUpdate {
    let (reason, message) = ("REASON_FRAMEWORK_REMOVED", "Framework has been removed".to_owned());
    StatusUpdate::concluded(task, &run.agent, model::TaskState::Killed, reason, message)
}
