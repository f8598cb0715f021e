//! Operations that change reservations and volumes, from the call to the acknowledgement of their outcome.
//!
//! The master books an operation at once, so that the same ACCEPT can launch on its result, and sends it to the agent.
//! Nothing of it is replicated. The agent's journal is the truth, and each re-registration replaces the master's view.
//!
//! **Invariant:** OPERATION_FINISHED, and an operator's 202, are sent only after the agent has synced the change.

mod apply;
mod feedback;
mod refusal;
#[cfg(test)]
pub(crate) mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use model::{AgentId, FrameworkId, RequestId};
use proto::mesos::v1 as pb;

use crate::master::Master;

pub use self::refusal::InvalidOperation;

/// The most operations of one framework that one agent has not finished, or that the framework has not acknowledged.
pub(crate) const MAX_OPEN: usize = 1_000;

/// An operator's change to one agent's reservations or volumes.
#[derive(Debug, Clone, PartialEq)]
pub struct OperatorOperation {
    /// The agent.
    pub agent: AgentId,
    /// The change.
    pub operation: pb::offer::Operation,
    /// The operator's name, which new reservations and volumes must carry.
    pub principal: Option<String>,
}

/// Indexes of the operations, which themselves are listed with their agents.
#[derive(Debug, Default)]
pub(crate) struct Operations {
    /// The agent and the uuid of each that has an id. An id may come back with an agent after it has been used again.
    named: BTreeMap<FrameworkId, BTreeMap<String, BTreeSet<(AgentId, Bytes)>>>,
    /// The operators who wait for an answer, by uuid.
    waiting: BTreeMap<Bytes, RequestId>,
    is_resend_armed: bool,
}

/// The framework that wants to hear about an operation, and its name for it.
fn recipient(operation: &pb::Operation) -> Option<(FrameworkId, &str)> {
    Some((
        FrameworkId::named(&operation.framework_id.as_ref()?.value)?,
        &operation.info.id.as_ref()?.value,
    ))
}

fn is_pending(operation: &pb::Operation) -> bool {
    operation.latest_status.state() == pb::OperationState::OperationPending
}

impl Master {
    fn track_operation(&mut self, id: &AgentId, operation: pb::Operation) {
        let Some(agent) = self.agents.get_mut(id) else { return };
        let uuid = operation.uuid.value.clone();
        if let Some((framework, name)) = recipient(&operation) {
            let named = self.operations.named.entry(framework).or_default();
            named.entry(name.to_owned()).or_default().insert((id.clone(), uuid.clone()));
        }
        agent.operations.insert(uuid, Arc::new(operation));
    }

    fn take_operation(&mut self, agent: &AgentId, uuid: &Bytes) -> Option<Arc<pb::Operation>> {
        let operation = self.agents.get_mut(agent)?.operations.remove(uuid)?;
        if let Some((framework, name)) = recipient(&operation)
            && let Some(named) = self.operations.named.get_mut(&framework)
            && let Some(places) = named.get_mut(name)
        {
            places.remove(&(agent.clone(), uuid.clone()));
            if places.is_empty() {
                named.remove(name);
            }
        }
        Some(operation)
    }

    fn operations_on(&self, agent: &AgentId) -> Vec<Arc<pb::Operation>> {
        self.agents.get(agent).iter().flat_map(|it| it.operations.values().cloned()).collect()
    }

    /// A framework's operations with this id, or with any.
    fn operations_named(
        &self,
        framework: &FrameworkId,
        id: Option<&str>,
    ) -> Vec<(AgentId, Arc<pb::Operation>)> {
        let Some(named) = self.operations.named.get(framework) else { return Vec::new() };
        let places =
            id.map_or_else(|| named.values().collect(), |id| Vec::from_iter(named.get(id)));
        let find = |(agent, uuid): &(AgentId, Bytes)| {
            Some((agent.clone(), Arc::clone(self.agents.get(agent)?.operations.get(uuid)?)))
        };
        places.into_iter().flatten().filter_map(find).collect()
    }
}
