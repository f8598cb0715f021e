//! The framework's subscription: its roles, the tasks whose state it has asked for, and those that it is killing.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use model::{AgentId, FrameworkId, Role, TaskId, TaskState};

use super::{Jobs, Timer};
use crate::records::Record;
use crate::{Attempt, Call, Context, Phase, Run};

/// The master does not answer for a task until its agent is back, so the question is repeated, less and less often.
const FIRST_PAUSE: Duration = Duration::from_millis(250);
/// Also the pause between two kills of a task.
const LONGEST_PAUSE: Duration = Duration::from_secs(10);
/// How long after subscribing the updates of the time without a subscription have arrived.
const CATCHING_UP: Duration = Duration::from_secs(15);
const RECONCILE_INTERVAL: Duration = Duration::from_secs(600);
/// The master accepts calls of up to 16 MiB.
const MAX_TASKS_PER_CALL: usize = 10_000;

#[derive(Debug, Default)]
pub(super) struct Subscription {
    /// Each with whether its offers are suppressed. There are none while we are not subscribed.
    roles: BTreeMap<Role, bool>,
    /// The roles that have a new use for offers.
    pub(super) grown: BTreeSet<Role>,
    pub(super) is_up_to_date: bool,
    unconfirmed: BTreeMap<TaskId, Option<AgentId>>,
    pause: Duration,
    kills: BTreeMap<TaskId, Option<AgentId>>,
}

impl Subscription {
    fn is_connected(&self) -> bool {
        !self.roles.is_empty()
    }

    pub(super) fn heard_of(&mut self, task: &TaskId, is_out_of_reach: bool) {
        self.unconfirmed.remove(task);
        if is_out_of_reach {
            self.kills.remove(task);
        }
    }
}

impl Jobs {
    /// The master has accepted a subscription to `role`.
    pub fn subscribed(&mut self, cx: &mut Context, framework: &FrameworkId, role: Role) {
        if self.state.framework.replace(framework.clone()).as_ref() != Some(framework) {
            self.store(cx, &Record::Framework { id: framework.clone() });
        }
        let (roles, grown) = ([(role, false)].into(), self.turns.keys().cloned().collect());
        self.subscription = Subscription { roles, grown, ..Subscription::default() };
        self.reconcile(cx, CATCHING_UP);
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
            self.erase(cx, &Record::Framework { id: framework });
        }
        for (id, job) in self.state.jobs.clone() {
            for run in job.active().filter(|it| it.live_attempt().is_some()) {
                self.end_attempt(
                    cx,
                    &id,
                    Run::clone(run),
                    TaskState::Killed,
                    ("Framework has been removed", None),
                );
            }
        }
    }

    pub(super) fn reconcile_again(&mut self, cx: &mut Context) {
        if !std::mem::replace(&mut self.subscription.is_up_to_date, true) {
            self.touched.extend(self.state.jobs.keys().cloned());
        }
        self.reconcile(cx, RECONCILE_INTERVAL);
    }

    fn reconcile(&mut self, cx: &mut Context, again_after: Duration) {
        for run in self.state.jobs.clone().values().flat_map(|it| it.active()) {
            let Some(attempt) = run.live_attempt() else { continue };
            self.confirm(cx, attempt);
            if matches!(run.phase, Phase::Stopping(_)) {
                self.kill(cx, &attempt.task, Some(&attempt.agent));
            }
        }
        self.subscription.pause = FIRST_PAUSE;
        self.confirm_tasks(cx);
        self.call(cx, Call::Reconcile(Vec::new()));
        cx.timers.arm(cx.now + again_after, Timer::Reconcile);
    }

    /// Asks for the state of a task before long.
    pub(super) fn confirm(&mut self, cx: &mut Context, attempt: &Attempt) {
        self.subscription.unconfirmed.insert(attempt.task.clone(), Some(attempt.agent.clone()));
        cx.timers.arm_by(cx.now + LONGEST_PAUSE, Timer::Confirm);
    }

    pub(super) fn confirm_tasks(&mut self, cx: &mut Context) {
        let pause = self.subscription.pause;
        self.subscription.pause = (pause * 2).clamp(FIRST_PAUSE, LONGEST_PAUSE);
        for tasks in
            Vec::from_iter(self.subscription.unconfirmed.clone()).chunks(MAX_TASKS_PER_CALL)
        {
            self.call(cx, Call::Reconcile(tasks.to_vec()));
            cx.timers.arm(cx.now + pause.max(FIRST_PAUSE), Timer::Confirm);
        }
    }

    pub(super) fn kill(&mut self, cx: &mut Context, task: &TaskId, agent: Option<&AgentId>) {
        if self.subscription.is_connected()
            && self.subscription.kills.insert(task.clone(), agent.cloned()).is_none()
        {
            self.call(cx, Call::Kill { task: task.clone(), agent: agent.cloned() });
            cx.timers.arm_by(cx.now + LONGEST_PAUSE, Timer::Kills);
        }
    }

    pub(super) fn send_kills(&mut self, cx: &mut Context) {
        for (task, agent) in std::mem::take(&mut self.subscription.kills) {
            self.kill(cx, &task, agent.as_ref());
        }
    }

    pub(super) fn want_offers(&mut self, role: &Role) {
        self.subscription.grown.insert(role.clone());
    }

    /// Subscribes to one more role, without its offers. One at a time, so that a refusal tells which is not allowed.
    pub(super) fn join(&mut self, cx: &mut Context, role: &Role) {
        if !self.subscription.roles.contains_key(role) {
            self.subscription.roles.insert(role.clone(), true);
            self.call(cx, Call::SetRoles(Vec::from_iter(self.subscription.roles.clone())));
        }
    }

    pub(super) fn ask_for_offers(&mut self, cx: &mut Context) {
        if !self.subscription.is_connected() {
            return;
        }
        for role in std::mem::take(&mut self.subscription.grown) {
            if self.is_busy(&role) {
                self.join(cx, &role);
                self.subscription.roles.insert(role.clone(), false);
                self.call(cx, Call::Revive(role));
            }
        }
        let idle = self
            .subscription
            .roles
            .iter()
            .filter(|(role, is_suppressed)| !**is_suppressed && !self.is_busy(role));
        for role in Vec::from_iter(idle.map(|(role, _)| role.clone())) {
            self.subscription.roles.insert(role.clone(), true);
            self.call(cx, Call::Suppress(role));
        }
    }
}
