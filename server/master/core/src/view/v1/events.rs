//! The events of the operator API.

use proto::mesos::v1::TaskStatus;
use proto::mesos::v1::master::Event;
use proto::mesos::v1::master::event::{
    AgentAdded, AgentRemoved, FrameworkAdded, FrameworkRemoved, FrameworkUpdated, Subscribed,
    TaskAdded, TaskUpdated, Type,
};

use crate::subscribers::{Change, InitialState};
use crate::view::tasks::is_listed;

/// Renders a change as the event that subscribers receive.
pub fn event(change: &Change) -> Event {
    let event_of = |r#type: Type| Event { r#type: Some(r#type.into()), ..Event::default() };
    match change {
        Change::Subscribed(InitialState(snapshot)) => {
            let subscribed = Some(Subscribed {
                get_state: Some(super::state(snapshot)),
                heartbeat_interval_seconds: Some(snapshot.config.heartbeat_interval.as_secs_f64()),
            });
            Event { subscribed, ..event_of(Type::Subscribed) }
        }
        Change::TaskAdded { task, .. } => Event {
            task_added: Some(TaskAdded { task: super::task(task) }),
            ..event_of(Type::TaskAdded)
        },
        Change::TaskUpdated { description, status, state, .. } => {
            let (framework_id, state) = (description.framework_id.clone(), state.number());
            // There may be no status yet, because a re-registering agent reports a task's state before it resends the
            // task's status updates. Build a minimal status in that case.
            let status = status.as_deref().filter(|status| is_listed(status)).cloned();
            let status = status.unwrap_or_else(|| TaskStatus {
                task_id: description.task_id.clone(),
                agent_id: Some(description.agent_id.clone()),
                executor_id: description.executor_id.clone(),
                state,
                ..TaskStatus::default()
            });
            let task_updated = Some(TaskUpdated { framework_id, status, state });
            Event { task_updated, ..event_of(Type::TaskUpdated) }
        }
        Change::AgentAdded(agent) => {
            let agent_added = Some(AgentAdded { agent: (**agent).clone() });
            Event { agent_added, ..event_of(Type::AgentAdded) }
        }
        Change::AgentRemoved(id) => {
            let agent_id = proto::mesos::v1::AgentId { value: id.to_string() };
            Event { agent_removed: Some(AgentRemoved { agent_id }), ..event_of(Type::AgentRemoved) }
        }
        Change::FrameworkAdded(framework) => {
            let framework_added = Some(FrameworkAdded { framework: (**framework).clone() });
            Event { framework_added, ..event_of(Type::FrameworkAdded) }
        }
        Change::FrameworkUpdated(framework) => {
            let framework_updated = Some(FrameworkUpdated { framework: (**framework).clone() });
            Event { framework_updated, ..event_of(Type::FrameworkUpdated) }
        }
        Change::FrameworkRemoved(info) => {
            let framework_removed = Some(FrameworkRemoved { framework_info: (**info).clone() });
            Event { framework_removed, ..event_of(Type::FrameworkRemoved) }
        }
    }
}
