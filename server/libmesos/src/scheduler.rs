//! The scheduler's driver: turns the events of the v1 scheduler API into callbacks, and requests into calls.
//!
//! Invariant: no launch disappears silently. A task that has not reached the master gets a terminal update from the
//! driver, and one that may have is reconciled.
//!
//! Source: apache/mesos: src/sched/sched.cpp.

mod calls;
#[cfg(test)]
pub(crate) mod tests;

use std::collections::BTreeSet;
use std::time::Duration;

use proto::mesos::v1::framework_info::capability;
use proto::mesos::v1::scheduler::{Call, Event, OfferConstraints, call, event};
use proto::mesos::v1::task_status::{Reason, Source};
use proto::mesos::v1::{
    self, AgentId, ExecutorId, FrameworkId, FrameworkInfo, MasterInfo, Offer, OfferId, TaskId,
    TaskState, TaskStatus,
};

use crate::driver::{Misuse, Outbox, Role, Undelivered};

/// The master's usual interval, which holds until it has named its own.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(15);

/// The methods of `SchedulerDriver` that concern the master.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Request {
    Resources(Vec<v1::Request>),
    Accept(call::Accept),
    Decline(call::Decline),
    Kill(TaskId),
    /// No roles stand for all.
    Revive(Vec<String>),
    /// No roles stand for all.
    Suppress(Vec<String>),
    Acknowledge(Box<TaskStatus>),
    Message(call::Message),
    Reconcile(Vec<TaskStatus>),
    Update(Box<Description>),
}

/// The methods of `Scheduler`.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Callback {
    Registered(FrameworkId, Box<MasterInfo>),
    Reregistered(Box<MasterInfo>),
    Disconnected,
    ResourceOffers(Vec<Offer>),
    OfferRescinded(OfferId),
    StatusUpdate(Box<TaskStatus>),
    FrameworkMessage(event::Message),
    SlaveLost(AgentId),
    ExecutorLost(ExecutorId, AgentId, i32),
    Error(String),
}

/// What a framework tells each master about itself.
#[derive(Debug, Clone, PartialEq, Default)]
pub(crate) struct Description {
    pub(crate) framework: FrameworkInfo,
    pub(crate) suppressed_roles: BTreeSet<String>,
    pub(crate) constraints: Option<OfferConstraints>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Phase {
    /// This driver has never been subscribed, though its framework may have.
    New,
    Connected,
    Disconnected,
}

pub(crate) struct Scheduler {
    description: Description,
    acknowledges: bool,
    /// Returns the seconds since 1970.
    clock: fn() -> f64,
    phase: Phase,
    /// Whether the description has changed since the subscription that is under way was sent.
    is_outdated: bool,
    is_aborted: bool,
    heartbeat_interval: Duration,
    /// Ids of the offers that have been neither answered nor rescinded.
    offers: BTreeSet<String>,
    /// Reconciliations that the last master did not get.
    deferred: Vec<Call>,
}

impl Scheduler {
    /// With `acknowledges`, the driver acknowledges each update once the program has handled it.
    pub(crate) fn new(
        mut description: Description,
        acknowledges: bool,
        clock: fn() -> f64,
    ) -> Self {
        description.framework.id.take_if(|id| id.value.is_empty());
        Self {
            description,
            acknowledges,
            clock,
            phase: Phase::New,
            is_outdated: false,
            is_aborted: false,
            heartbeat_interval: HEARTBEAT_INTERVAL,
            offers: BTreeSet::new(),
            deferred: Vec::new(),
        }
    }

    fn send(&self, mut call: Call, out: &mut Outbox<Self>) {
        if self.phase == Phase::Connected {
            call.framework_id.clone_from(&self.description.framework.id);
            out.calls.push_back(call);
        } else {
            self.fail_launches(&call, None, out);
        }
    }

    /// Sends a call about a change to the description, or has the next master told all of it.
    fn send_change(&mut self, call: Call, out: &mut Outbox<Self>) {
        self.is_outdated |= self.phase != Phase::Connected;
        self.send(call, out);
    }

    fn subscribed(&mut self, subscribed: event::Subscribed, out: &mut Outbox<Self>) {
        let master = Box::new(subscribed.master_info.unwrap_or_default());
        out.callbacks.push_back(match self.phase {
            Phase::New => Callback::Registered(subscribed.framework_id.clone(), master),
            Phase::Connected | Phase::Disconnected => Callback::Reregistered(master),
        });
        self.phase = Phase::Connected;
        self.description.framework.id = Some(subscribed.framework_id);
        self.heartbeat_interval = (subscribed.heartbeat_interval_seconds)
            .and_then(|seconds| Duration::try_from_secs_f64(seconds).ok())
            .filter(|interval| !interval.is_zero())
            .unwrap_or(HEARTBEAT_INTERVAL);
        if std::mem::take(&mut self.is_outdated) {
            self.send(calls::update(&self.description), out);
        }
        out.calls.extend(self.deferred.drain(..));
    }

    fn update(&mut self, new: Description, out: &mut Outbox<Self>) {
        let id = |framework: &FrameworkInfo| framework.id.clone().unwrap_or_default().value;
        let (known, given) = (id(&self.description.framework), id(&new.framework));
        if known.is_empty() {
            out.error = Some("updateFramework needs a framework id; wait for `registered`".into());
        } else if given != known {
            out.error = Some(format!("updateFramework needs the id `{known}`, but got `{given}`"));
        } else {
            self.description = new;
            self.send_change(calls::update(&self.description), out);
        }
    }

    fn answer_offers(&mut self, offers: &[OfferId]) {
        for offer in offers {
            self.offers.remove(&offer.value);
        }
    }

    fn decline_all(&mut self, out: &mut Outbox<Self>) {
        let offers = std::mem::take(&mut self.offers).into_iter();
        let offer_ids: Vec<_> = offers.map(|value| OfferId { value }).collect();
        if !offer_ids.is_empty() {
            self.send(calls::decline(call::Decline { offer_ids, filters: None }), out);
        }
    }

    /// Reports the end of the tasks in a call that the master has refused, or has never got.
    fn fail_launches(&self, call: &Call, refusal: Option<&str>, out: &mut Outbox<Self>) {
        let mut capabilities = self.description.framework.capabilities.iter();
        let knows_partitions =
            capabilities.any(|it| it.r#type() == capability::Type::PartitionAware);
        let (state, reason) = match refusal {
            Some(_) => (TaskState::TaskError, Reason::TaskInvalid),
            None if knows_partitions => (TaskState::TaskDropped, Reason::MasterDisconnected),
            None => (TaskState::TaskLost, Reason::MasterDisconnected),
        };
        out.callbacks.extend(calls::launches(call).map(|task| {
            Callback::StatusUpdate(Box::new(TaskStatus {
                task_id: task.task_id.clone(),
                // The original leaves it out, which makes Spark throw.
                agent_id: Some(task.agent_id.clone()),
                state: state.into(),
                source: Some(Source::Master.into()),
                reason: Some(reason.into()),
                message: Some(refusal.unwrap_or("Master disconnected").to_owned()),
                timestamp: Some((self.clock)()),
                ..TaskStatus::default()
            }))
        }));
    }
}

impl Role for Scheduler {
    type Request = Request;
    type Callback = Callback;
    type Call = Call;
    type Event = Event;

    fn error(message: String) -> Callback {
        Callback::Error(message)
    }

    fn subscription(&mut self, _: &mut Outbox<Self>) -> Call {
        self.is_outdated = false;
        calls::subscribe(&self.description)
    }

    fn request(&mut self, request: Request, out: &mut Outbox<Self>) -> Result<(), Misuse> {
        match request {
            Request::Resources(requests) => self.send(calls::request(requests), out),
            Request::Accept(accept) => {
                if accept.operations.iter().any(|operation| operation.id.is_some()) {
                    return Err(Misuse::OperationId);
                }
                self.answer_offers(&accept.offer_ids);
                self.send(calls::accept(accept), out);
            }
            Request::Decline(decline) => {
                self.answer_offers(&decline.offer_ids);
                self.send(calls::decline(decline), out);
            }
            Request::Kill(task) => self.send(calls::kill(task), out),
            Request::Revive(roles) => {
                let suppressed = &mut self.description.suppressed_roles;
                suppressed.retain(|role| !roles.is_empty() && !roles.contains(role));
                self.send_change(calls::revive(roles), out);
            }
            Request::Suppress(roles) => {
                // Compat: a framework without `roles` gets offers again from the next master.
                let Description { framework, suppressed_roles, .. } = &mut self.description;
                let named = if roles.is_empty() { &framework.roles } else { &roles };
                suppressed_roles.extend(named.iter().cloned());
                self.send_change(calls::suppress(roles), out);
            }
            Request::Acknowledge(_) if self.acknowledges => {
                return Err(Misuse::ImplicitAcknowledgements);
            }
            Request::Acknowledge(status) => {
                if let Some(call) = calls::acknowledge(*status) {
                    self.send(call, out);
                }
            }
            Request::Message(message) => self.send(calls::message(message), out),
            Request::Reconcile(statuses) => {
                let tasks = statuses.into_iter().map(|it| (it.task_id, it.agent_id));
                self.send(calls::reconcile(tasks), out);
            }
            Request::Update(description) => self.update(*description, out),
        }
        Ok(())
    }

    /// Inverse offers and the statuses of operations have no callbacks.
    fn receive(&mut self, event: Event, out: &mut Outbox<Self>) {
        let callback = match event {
            Event { subscribed: Some(subscribed), .. } => return self.subscribed(subscribed, out),
            Event { error: Some(error), .. } => {
                self.phase = Phase::Disconnected;
                out.error = Some(error.message);
                return;
            }
            Event { offers: Some(event::Offers { offers }), .. } if !offers.is_empty() => {
                self.offers.extend(offers.iter().map(|offer| offer.id.value.clone()));
                if self.is_aborted {
                    return self.decline_all(out);
                }
                Callback::ResourceOffers(offers)
            }
            Event { rescind: Some(event::Rescind { offer_id }), .. } => {
                self.offers.remove(&offer_id.value);
                Callback::OfferRescinded(offer_id)
            }
            Event { update: Some(update), .. } => Callback::StatusUpdate(Box::new(update.status)),
            Event { message: Some(message), .. } => Callback::FrameworkMessage(message),
            Event {
                failure: Some(event::Failure { agent_id: Some(agent), executor_id, status }),
                ..
            } => match executor_id {
                Some(executor) => Callback::ExecutorLost(executor, agent, status.unwrap_or(-1)),
                None => Callback::SlaveLost(agent),
            },
            _ => return,
        };
        out.callbacks.push_back(callback);
    }

    fn undelivered(&mut self, call: Call, why: Undelivered, out: &mut Outbox<Self>) {
        if let Some(accept) = &call.accept {
            // If the offers have been used after all, declining them does nothing.
            let decline = call::Decline { offer_ids: accept.offer_ids.clone(), filters: None };
            self.send(calls::decline(decline), out);
        }
        match (call.r#type(), why) {
            (call::Type::Accept, Undelivered::Refused(reason)) => {
                self.fail_launches(&call, Some(&reason), out)
            }
            // Reconciling no tasks would mean all of them.
            (call::Type::Accept, Undelivered::InDoubt)
                if calls::launches(&call).next().is_some() =>
            {
                let tasks = calls::launches(&call);
                let tasks = tasks.map(|task| (task.task_id.clone(), Some(task.agent_id.clone())));
                self.send(calls::reconcile(tasks), out);
            }
            (call::Type::UpdateFramework, Undelivered::Refused(reason)) => out.error = Some(reason),
            (call::Type::Accept | call::Type::Message, _) | (_, Undelivered::Refused(_)) => {}
            // It does no harm if these arrive twice.
            (_, Undelivered::InDoubt) => out.calls.push_front(call),
        }
    }

    fn disconnected(&mut self, out: &mut Outbox<Self>) {
        if self.phase == Phase::Connected {
            self.phase = Phase::Disconnected;
            out.callbacks.push_back(Callback::Disconnected);
        }
        self.offers.clear();
        for call in std::mem::take(&mut out.calls) {
            self.fail_launches(&call, None, out);
            self.deferred.extend(Some(call).filter(|call| call.reconcile.is_some()));
        }
    }

    fn heartbeat_interval(&self) -> Option<Duration> {
        Some(self.heartbeat_interval)
    }

    fn returned(&mut self, callback: Callback, out: &mut Outbox<Self>) {
        if self.acknowledges
            && let Callback::StatusUpdate(status) = callback
            && let Some(call) = calls::acknowledge(*status)
        {
            self.send(call, out);
        }
    }

    /// The original deactivates the framework, for which the v1 API has no call. This frees its offers just as well.
    fn aborted(&mut self, out: &mut Outbox<Self>) {
        self.is_aborted = true;
        self.send(calls::suppress(Vec::new()), out);
        self.decline_all(out);
    }

    fn stopped(&mut self, failover: bool, out: &mut Outbox<Self>) {
        if !failover {
            self.send(calls::teardown(), out);
        }
    }
}
