//! The framework's subscription: its roles, the reconciliation of its tasks, and the kills that it repeats.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use model::{AgentId, FrameworkId, Role, TaskId, TaskState};

use super::{Jobs, Timer};
use crate::records::Record;
use crate::{Attempt, Call, Context, Event, Phase, Run};

/// The master does not answer for a task until its agent is back, so the question is repeated with exponential back-off.
const FIRST_BACK_OFF: Duration = Duration::from_millis(250);
/// Also the interval between two kills of a task.
const LONGEST_BACK_OFF: Duration = Duration::from_secs(10);
/// How long it takes after subscribing until the missed updates have arrived.
const CATCH_UP_TIME: Duration = Duration::from_secs(15);
const RECONCILE_INTERVAL: Duration = Duration::from_secs(600);
/// The master accepts calls of up to 16 MiB.
const MAX_TASKS_PER_CALL: usize = 10_000;

/// The state that lasts only as long as one subscription.
#[derive(Debug, Default)]
pub(super) struct Subscription {
    /// Each with whether its offers are suppressed. There are none while we are not subscribed.
    roles: BTreeMap<Role, bool>,
    /// The roles that have a new use for offers.
    roles_to_revive: BTreeSet<Role>,
    is_caught_up: bool,
    /// The tasks whose state has been asked for, and not yet reported.
    unconfirmed: BTreeMap<TaskId, Option<AgentId>>,
    back_off: Duration,
    /// The tasks that have been killed, and not yet reported as ended or unreachable.
    kills: BTreeMap<TaskId, Option<AgentId>>,
}

impl Jobs {
    /// The master has accepted a subscription to `role`.
    pub fn subscribed(&mut self, cx: &mut Context, framework: &FrameworkId, role: Role) {
        if self.state.framework.as_ref() != Some(framework) {
            self.state.framework = Some(framework.clone());
            cx.persist(Record::Framework { id: framework.clone() }.put());
        }
        self.subscription =
            Subscription { roles: [(role, false)].into(), ..Subscription::default() };
        self.revive();
        self.reconcile(cx, CATCH_UP_TIME);
    }

    /// The subscription has ended. The next one finds out what is still to be killed.
    pub fn disconnected(&mut self, cx: &mut Context) {
        self.subscription = Subscription::default();
        cx.timers.disarm(&Timer::Reconcile);
    }

    /// The master has removed the framework, and with it all tasks.
    pub fn removed(&mut self, cx: &mut Context) {
        self.disconnected(cx);
        if let Some(framework) = self.state.framework.take() {
            cx.persist(Record::Framework { id: framework }.delete());
        }
        for (id, job) in self.state.jobs.clone() {
            for run in job.active().filter(|run| run.live_attempt().is_some()) {
                let why = ("Framework has been removed", None);
                self.end_attempt(cx, &id, Run::clone(run), TaskState::Killed, why);
            }
        }
    }

    /// The periodic reconciliation. The first one also ends the wait for missed updates.
    pub(super) fn reconcile_again(&mut self, cx: &mut Context) {
        if !self.subscription.is_caught_up {
            self.subscription.is_caught_up = true;
            self.changed.extend(self.state.jobs.keys().cloned());
        }
        self.reconcile(cx, RECONCILE_INTERVAL);
    }

    /// Asks first for the tasks that we know, and then for all that the master knows.
    fn reconcile(&mut self, cx: &mut Context, again_after: Duration) {
        for run in self.state.jobs.values().flat_map(|job| job.active()) {
            let Some(attempt) = run.live_attempt() else { continue };
            self.subscription.confirm_later(cx, attempt);
            if matches!(run.phase, Phase::Stopping(_)) {
                self.subscription.kill(cx, &attempt.task, Some(&attempt.agent));
            }
        }
        self.subscription.back_off = FIRST_BACK_OFF;
        self.subscription.confirm_tasks(cx);
        cx.emit(Event::Call(Call::Reconcile(Vec::new())));
        cx.timers.arm(cx.now + again_after, Timer::Reconcile);
    }
}

impl Subscription {
    /// Whether the updates that were missed before this subscription have had time to arrive.
    pub(super) const fn is_caught_up(&self) -> bool {
        self.is_caught_up
    }

    /// Notes a status update of `task`. Its kill is no longer repeated if it has ended or is unreachable.
    pub(super) fn task_updated(&mut self, task: &TaskId, is_ended_or_unreachable: bool) {
        self.unconfirmed.remove(task);
        if is_ended_or_unreachable {
            self.kills.remove(task);
        }
    }

    /// Includes the task of `attempt` in the next request for states.
    pub(super) fn confirm_later(&mut self, cx: &mut Context, attempt: &Attempt) {
        self.unconfirmed.insert(attempt.task.clone(), Some(attempt.agent.clone()));
        cx.timers.arm_by(cx.now + LONGEST_BACK_OFF, Timer::Confirm);
    }

    /// Asks for the states of the unconfirmed tasks.
    pub(super) fn confirm_tasks(&mut self, cx: &mut Context) {
        let delay = self.back_off;
        self.back_off = (delay * 2).clamp(FIRST_BACK_OFF, LONGEST_BACK_OFF);
        for tasks in Vec::from_iter(self.unconfirmed.clone()).chunks(MAX_TASKS_PER_CALL) {
            cx.emit(Event::Call(Call::Reconcile(tasks.to_vec())));
            cx.timers.arm(cx.now + delay.max(FIRST_BACK_OFF), Timer::Confirm);
        }
    }

    /// Kills a task, unless that is under way.
    pub(super) fn kill(&mut self, cx: &mut Context, task: &TaskId, agent: Option<&AgentId>) {
        if self.is_connected() && self.kills.insert(task.clone(), agent.cloned()).is_none() {
            cx.emit(Event::Call(Call::Kill { task: task.clone(), agent: agent.cloned() }));
            cx.timers.arm_by(cx.now + LONGEST_BACK_OFF, Timer::Kills);
        }
    }

    pub(super) fn repeat_kills(&mut self, cx: &mut Context) {
        for (task, agent) in std::mem::take(&mut self.kills) {
            self.kill(cx, &task, agent.as_ref());
        }
    }

    pub(super) fn want_offers(&mut self, role: &Role) {
        self.roles_to_revive.insert(role.clone());
    }

    /// Subscribes to one more role, without its offers. One at a time, so that a refusal tells which is not allowed.
    pub(super) fn join(&mut self, cx: &mut Context, role: &Role) {
        if !self.roles.contains_key(role) {
            self.roles.insert(role.clone(), true);
            cx.emit(Event::Call(Call::SetRoles(Vec::from_iter(self.roles.clone()))));
        }
    }

    /// `is_busy` tells whether a role has a run that waits for an offer.
    pub(super) fn revive_and_suppress(
        &mut self,
        cx: &mut Context,
        is_busy: impl Fn(&Role) -> bool,
    ) {
        if !self.is_connected() {
            return;
        }
        for role in std::mem::take(&mut self.roles_to_revive) {
            if is_busy(&role) {
                self.join(cx, &role);
                self.roles.insert(role.clone(), false);
                cx.emit(Event::Call(Call::Revive(role)));
            }
        }
        for (role, is_suppressed) in &mut self.roles {
            if !*is_suppressed && !is_busy(role) {
                *is_suppressed = true;
                cx.emit(Event::Call(Call::Suppress(role.clone())));
            }
        }
    }

    fn is_connected(&self) -> bool {
        !self.roles.is_empty()
    }
}
