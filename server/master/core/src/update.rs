//! Scheduler events, and task status updates that originate in the master.

use model::{TaskState, Timestamp};
use proto::mesos::v1 as pb;
use proto::mesos::v1::{TaskStatus, task_status};

use crate::tasks::Task;

/// A task status decided by the master, without an update from the agent.
#[derive(Debug, Clone)]
pub(crate) struct MasterStatus {
    /// The state that is sent to partition-aware frameworks. Other frameworks may receive TASK_LOST instead.
    pub(crate) state: TaskState,
    pub(crate) reason: task_status::Reason,
    pub(crate) message: String,
    /// When the agent became unreachable, if that is the reason for the update.
    pub(crate) unreachable_since: Option<Timestamp>,
    /// The task's custom executor.
    pub(crate) executor: Option<pb::ExecutorId>,
}

impl MasterStatus {
    pub(crate) fn new(
        state: TaskState,
        reason: task_status::Reason,
        message: impl Into<String>,
    ) -> Self {
        Self { state, reason, message: message.into(), unreachable_since: None, executor: None }
    }

    /// Names the custom executor of `task`, if it has one.
    pub(crate) fn about(self, task: &Task) -> Self {
        Self { executor: task.description.executor_id.clone(), ..self }
    }

    /// Builds the status. It has no uuid, so frameworks do not acknowledge it.
    pub(crate) fn status(
        self,
        task: &str,
        agent: Option<&str>,
        is_partition_aware: bool,
        wall: Timestamp,
    ) -> TaskStatus {
        let state =
            if is_partition_aware { self.state } else { self.state.without_partition_awareness() };
        // Compat: REASON_AGENT_REMOVED_BY_OPERATOR is unknown to frameworks that are not partition-aware, so they get
        // REASON_AGENT_REMOVED instead.
        let is_too_new =
            !is_partition_aware && self.reason == task_status::Reason::AgentRemovedByOperator;
        let reason = if is_too_new { task_status::Reason::AgentRemoved } else { self.reason };
        TaskStatus {
            task_id: pb::TaskId { value: task.to_owned() },
            state: state.number(),
            message: Some(self.message),
            source: Some(task_status::Source::Master.into()),
            reason: Some(reason.into()),
            agent_id: agent.map(|agent| pb::AgentId { value: agent.to_owned() }),
            executor_id: self.executor,
            timestamp: Some(wall.as_secs_f64()),
            unreachable_time: self.unreachable_since.map(time_info),
            ..TaskStatus::default()
        }
    }
}

pub(crate) fn time_info(time: Timestamp) -> pb::TimeInfo {
    pb::TimeInfo { nanoseconds: time.as_millis().saturating_mul(1_000_000) }
}

/// Constructors for scheduler events. Each sets the event type and the matching payload field.
pub(crate) mod events {
    use model::OfferId;
    use proto::mesos::v1 as pb;
    use proto::mesos::v1::scheduler::{Event, event};

    fn event_of(r#type: event::Type) -> Event {
        Event { r#type: Some(r#type.into()), ..Event::default() }
    }

    pub(crate) fn subscribed(subscribed: event::Subscribed) -> Event {
        Event { subscribed: Some(subscribed), ..event_of(event::Type::Subscribed) }
    }

    pub(crate) fn offers(offers: Vec<pb::Offer>) -> Event {
        Event { offers: Some(event::Offers { offers }), ..event_of(event::Type::Offers) }
    }

    pub(crate) fn rescind(offer: &OfferId) -> Event {
        let offer_id = pb::OfferId { value: offer.to_string() };
        Event { rescind: Some(event::Rescind { offer_id }), ..event_of(event::Type::Rescind) }
    }

    pub(crate) fn inverse_offer(offer: pb::InverseOffer) -> Event {
        let inverse_offers = Some(event::InverseOffers { inverse_offers: vec![offer] });
        Event { inverse_offers, ..event_of(event::Type::InverseOffers) }
    }

    pub(crate) fn rescind_inverse_offer(offer: &OfferId) -> Event {
        let inverse_offer_id = pb::OfferId { value: offer.to_string() };
        let rescind_inverse_offer = Some(event::RescindInverseOffer { inverse_offer_id });
        Event { rescind_inverse_offer, ..event_of(event::Type::RescindInverseOffer) }
    }

    pub(crate) fn update(status: pb::TaskStatus) -> Event {
        Event { update: Some(event::Update { status }), ..event_of(event::Type::Update) }
    }

    pub(crate) fn operation(status: pb::OperationStatus) -> Event {
        Event {
            update_operation_status: Some(event::UpdateOperationStatus { status }),
            ..event_of(event::Type::UpdateOperationStatus)
        }
    }

    pub(crate) fn message(message: event::Message) -> Event {
        Event { message: Some(message), ..event_of(event::Type::Message) }
    }

    pub(crate) fn failure(failure: event::Failure) -> Event {
        Event { failure: Some(failure), ..event_of(event::Type::Failure) }
    }

    pub(crate) fn error(message: impl Into<String>) -> Event {
        let message = message.into();
        Event { error: Some(event::Error { message }), ..event_of(event::Type::Error) }
    }
}
