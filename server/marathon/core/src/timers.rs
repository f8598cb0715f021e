//! Timers of the core.
//!
//! A timer carries no action; it only says what the core should check when the timer fires. The core then decides what
//! to do from its current state, so a stale timer has no effect.

use std::sync::Arc;

use model::{AppId, InstanceId, Role, TaskId};

use crate::health::{CheckId, ProbeId};

/// What to check when the timer fires.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Timer {
    /// Offers may be revived again.
    Revive(Role),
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

pub(crate) type Timers = runtime::Deadlines<Timer>;
