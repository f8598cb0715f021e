//! The timers of apps.
//!
//! A timer carries no action; it only says what the core should check when the timer fires. The core then decides what
//! to do from its current state, so a stale timer has no effect.

use std::sync::Arc;

use model::{AppId, InstanceId, TaskId};

use crate::apps::handlers::AppsHandler;
use crate::health::{CheckId, ProbeId};

/// What to check when the timer fires.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Timer {
    /// An app's back-off may have ended.
    Backoff(AppId),
    /// An app that opens ports of its machine may use an offer that it has had to decline.
    MachinePorts(AppId),
    /// An app has waited long enough for the agents of its `hostPath`.
    DeclinedOffers(AppId),
    /// Kills may have to be repeated.
    Kills,
    /// The launch of an instance may have timed out.
    Launch(InstanceId),
    /// An instance may have been unreachable for too long.
    Unreachable(InstanceId),
    /// All tasks are due for reconciliation.
    Reconcile,
    /// Unanswered reconcile requests are due to be repeated.
    Confirm,
    /// A check of an instance is due.
    Probe(InstanceId, CheckId),
    /// An agent should have reported the outcome of this probe.
    Relay(ProbeId),
    /// Deferred changes are due to be written.
    WriteBehind,
    /// Resume decommissioning for apps that hit `max_instances_per_command`.
    Postponed,
    /// One of this app's deadlines may have passed: either the deadline for a stage of its upgrade, or the deadline for
    /// moving one of its instances. If it runs on every agent, it is due to look at them again.
    App(AppId),
    /// Marathon was waiting for the load balancers to drain the task before killing it, and that wait has timed out.
    Drain(TaskId),
    /// A load balancer has been silent for too long.
    Balancer(Arc<str>),
    /// An agent may have entered or left a period during which it must be vacated.
    Vacating,
    /// After a new subscription, Marathon waits a while for the master to resend its inverse offers. This timer ends
    /// that wait.
    InverseOffers,
    /// The volumes of a holder have got names in an earlier command.
    Holder(AppId),
}

impl AppsHandler<'_> {
    /// Handles the next timer that is due.
    pub(crate) fn fire_timer(&mut self) {
        let Some(timer) = self.cx.take_due_timer() else { return };
        match timer {
            Timer::Backoff(app) => self.instances().refresh_launchable(&app),
            Timer::MachinePorts(_) | Timer::DeclinedOffers(_) => self.cx.want_offers(),
            Timer::Kills => self.instances().send_kills(),
            Timer::Launch(instance) => self.instances().check_launch(&instance),
            Timer::Unreachable(instance) => self.instances().check_unreachable(&instance),
            Timer::Probe(instance, check) => self.instances().probe(&instance, check),
            Timer::Relay(probe) => self.instances().repeat_probe(probe),
            Timer::Reconcile => self.instances().reconcile_tasks(),
            Timer::App(app) => self.tracking.pending.touch(&app),
            Timer::Drain(task) => self.instances().end_drain(&task),
            Timer::Balancer(name) => self.instances().forget_balancer(&name),
            Timer::Vacating => self.placement().review_vacating(),
            Timer::InverseOffers => self.placement().stop_vacating_unconfirmed(),
            Timer::Holder(app) => self.destroy_holder(&app),
            Timer::Confirm => self.instances().confirm_tasks(),
            Timer::WriteBehind => self.instances().write_behind(),
            Timer::Postponed => self.tracking.pending.resume_postponed(),
        }
    }
}
