//! Subscribers of the operator API's event stream, and the changes that are sent to them.
//!
//! A subscriber first gets the whole state and then every later change, in order. `Change` values are built only while
//! there are subscribers. A `Change` holds only references to the state or to tasks. It is rendered outside the
//! master's core, so that rendering does not block the core.

use std::sync::Arc;

use model::{AgentId, FrameworkId, TaskId, TaskState};
use prost::Message as _;
use proto::mesos::v1 as pb;
use proto::mesos::v1::master::response::{get_agents, get_frameworks};
use proto::mesos::v1::task_status::Reason;
use proto::mesos::v1::{FrameworkInfo, TaskStatus};
use tracing::warn;

use crate::command::StreamId;
use crate::effect::Effect;
use crate::master::Master;
use crate::snapshot::Snapshot;
use crate::tasks::Task;
use crate::view::v1;

/// A change that is sent to subscribers, rendered by [`v1::event`]. Each change includes the data needed to decide
/// which subscribers may see it.
#[derive(Debug, Clone, PartialEq)]
pub enum Change {
    /// The subscription starts.
    Subscribed(InitialState),
    /// A task was launched, or reported by a returning agent.
    TaskAdded {
        /// The task's framework.
        framework: Arc<FrameworkInfo>,
        /// The task.
        task: Arc<Task>,
    },
    /// A task has a new state or status.
    TaskUpdated {
        /// The task's framework.
        framework: Arc<FrameworkInfo>,
        /// The parts of the task that do not change.
        description: Arc<pb::Task>,
        /// Its latest status, if one has arrived.
        status: Option<Arc<TaskStatus>>,
        /// The task's latest state, which may be newer than the state in `status`.
        state: TaskState,
    },
    /// An agent registered, or re-registered with a changed description.
    AgentAdded(Box<get_agents::Agent>),
    /// An agent is no longer registered.
    AgentRemoved(AgentId),
    /// A framework became known.
    FrameworkAdded(Box<get_frameworks::Framework>),
    /// A framework disconnected, subscribed again or changed its settings.
    FrameworkUpdated(Box<get_frameworks::Framework>),
    /// A framework was removed.
    FrameworkRemoved(Arc<FrameworkInfo>),
}

/// The state at the start of a subscription. Equality compares identity, not contents.
#[derive(Debug, Clone)]
pub struct InitialState(pub Arc<Snapshot>);

impl PartialEq for InitialState {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl Change {
    /// Estimates the bytes that this change occupies in a queue. The initial state is shared, so it is not counted.
    pub fn size(&self) -> usize {
        match self {
            Self::Subscribed(_) | Self::AgentRemoved(_) => 0,
            Self::TaskAdded { task, .. } => task.description.encoded_len(),
            Self::TaskUpdated { status, .. } => {
                status.as_deref().map_or(0, TaskStatus::encoded_len)
            }
            Self::AgentAdded(agent) => agent.encoded_len(),
            Self::FrameworkAdded(framework) | Self::FrameworkUpdated(framework) => {
                framework.encoded_len()
            }
            Self::FrameworkRemoved(info) => info.encoded_len(),
        }
    }
}

impl Master {
    /// Starts a subscription. If that exceeds the limit, the oldest subscription is closed, as in Mesos.
    pub(crate) fn add_subscriber(&mut self, stream: StreamId) {
        let change = Arc::new(Change::Subscribed(InitialState(Arc::new(self.snapshot()))));
        self.effects.push(Effect::Publish { streams: Arc::new(vec![stream.clone()]), change });
        let limit = self.config.max_subscribers;
        let subscribers = Arc::make_mut(&mut self.subscribers);
        subscribers.push(stream);
        if subscribers.len() > limit {
            warn!(
                "closing the oldest operator event stream, because --max_operator_event_stream_subscribers is {limit}"
            );
            self.effects.push(Effect::CloseStream { stream: subscribers.remove(0) });
        }
    }

    pub(crate) fn remove_subscriber(&mut self, stream: &StreamId) {
        Arc::make_mut(&mut self.subscribers).retain(|other| other != stream);
    }

    fn publish(&mut self, change: impl FnOnce(&Self) -> Option<Change>) {
        if !self.subscribers.is_empty()
            && let Some(change) = change(self)
        {
            let streams = Arc::clone(&self.subscribers);
            self.effects.push(Effect::Publish { streams, change: Arc::new(change) });
        }
    }

    pub(crate) fn publish_task_added(&mut self, framework: &FrameworkId, id: &TaskId) {
        self.publish(|master| {
            let framework = master.frameworks.get(framework)?;
            let task = Arc::clone(framework.tasks.get(id)?);
            Some(Change::TaskAdded { framework: Arc::clone(&framework.info), task })
        });
    }

    /// Publishes the new state of a task.
    pub(crate) fn publish_task_updated(&mut self, task: &Task) {
        self.publish(|master| master.task_update(task));
    }

    /// Publishes a task's latest status if that status contains new information. `before` is an earlier copy of the
    /// task; nothing is published if the task's state has changed since that copy was made.
    pub(crate) fn publish_task_status(&mut self, before: &Task) {
        self.publish(|master| {
            let task = master.frameworks.task(&before.framework, &before.id)?;
            let status = task.statuses.last()?;
            let is_new = before.statuses.last().is_none_or(|last| is_change(last, status));
            if is_new && task.state == before.state { master.task_update(task) } else { None }
        });
    }

    fn task_update(&self, task: &Task) -> Option<Change> {
        Some(Change::TaskUpdated {
            framework: Arc::clone(&self.frameworks.get(&task.framework)?.info),
            description: Arc::clone(&task.description),
            status: task.statuses.last().cloned(),
            state: task.state,
        })
    }

    pub(crate) fn publish_agent_added(&mut self, id: &AgentId) {
        self.publish(|master| {
            let agent = v1::agent(master.agents.get(id)?, &master.snapshot());
            Some(Change::AgentAdded(Box::new(agent)))
        });
    }

    pub(crate) fn publish_agent_removed(&mut self, id: &AgentId) {
        self.publish(|_| Some(Change::AgentRemoved(id.clone())));
    }

    pub(crate) fn publish_framework_added(&mut self, id: &FrameworkId) {
        self.publish(|master| master.rendered_framework(id).map(Change::FrameworkAdded));
    }

    pub(crate) fn publish_framework_updated(&mut self, id: &FrameworkId) {
        self.publish(|master| master.rendered_framework(id).map(Change::FrameworkUpdated));
    }

    pub(crate) fn publish_framework_removed(&mut self, info: &Arc<FrameworkInfo>) {
        self.publish(|_| Some(Change::FrameworkRemoved(Arc::clone(info))));
    }

    fn rendered_framework(&self, id: &FrameworkId) -> Option<Box<get_frameworks::Framework>> {
        Some(Box::new(v1::framework(self.frameworks.get(id)?, &self.snapshot())))
    }
}

/// Whether `status` reports a different state from `last`, or a new check result.
fn is_change(last: &TaskStatus, status: &TaskStatus) -> bool {
    let is_result = matches!(
        status.reason(),
        Reason::TaskCheckStatusUpdated | Reason::TaskHealthCheckStatusUpdated
    );
    status.state != last.state
        || status.healthy != last.healthy
        || (is_result && status.uuid != last.uuid)
}

#[cfg(test)]
mod tests;
