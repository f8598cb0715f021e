//! Offer operations other than launches. None of them is implemented yet, so the master never tracks an operation.

use model::AgentId;
use proto::mesos::v1::scheduler::call;
use proto::mesos::v1::{OperationState, OperationStatus};

use crate::master::Master;

impl Master {
    /// Handles RECONCILE_OPERATIONS. The master tracks no operations, so the state that it reports for an operation
    /// depends only on the agent's state.
    pub(crate) fn reconcile_operations(
        &self,
        call: &call::ReconcileOperations,
    ) -> Vec<OperationStatus> {
        let status = |operation: &call::reconcile_operations::Operation| OperationStatus {
            operation_id: Some(operation.operation_id.clone()),
            state: self.unknown_operation(operation).into(),
            agent_id: operation.agent_id.clone(),
            resource_provider_id: operation.resource_provider_id.clone(),
            ..OperationStatus::default()
        };
        call.operations.iter().map(status).collect()
    }

    fn unknown_operation(
        &self,
        operation: &call::reconcile_operations::Operation,
    ) -> OperationState {
        let agent = operation.agent_id.as_ref().and_then(|agent| AgentId::named(&agent.value));
        let Some(agent) = agent else { return OperationState::OperationUnknown };
        if self.agents.recovered.contains_key(&agent) {
            OperationState::OperationRecovering
        } else if self.agents.unreachable.contains_key(&agent) {
            OperationState::OperationUnreachable
        } else if self.agents.gone.contains_key(&agent) {
            OperationState::OperationGoneByOperator
        } else {
            OperationState::OperationUnknown
        }
    }
}

#[cfg(test)]
mod tests {
    use proto::mesos::v1::scheduler::Call;
    use proto::mesos::v1::{AgentId as PbAgentId, OperationId};

    use super::*;
    use crate::Reply;
    use crate::fixture::{cluster, reply};

    #[test]
    fn reconciled_operation_states_depend_on_the_agents_state() {
        let mut cluster = cluster().agent("cpus:4").agent("cpus:4").framework("F");
        cluster.close_link("m-S1");
        cluster.wait_with_pongs(crate::LinkId(0), 16);
        let operation = |agent: &str| call::reconcile_operations::Operation {
            operation_id: OperationId { value: "o".into() },
            agent_id: Some(PbAgentId { value: agent.into() }),
            resource_provider_id: None,
        };
        let operations = ["m-S0", "m-S1", "x"].map(operation).to_vec();
        let reconcile_operations = Some(call::ReconcileOperations { operations });
        let r#type = Some(call::Type::ReconcileOperations.into());
        let effects = cluster.call(Call { r#type, reconcile_operations, ..Call::default() });
        let Reply::Operations(statuses) = reply(&effects) else { panic!("{effects:?}") };
        let states: Vec<_> = statuses.iter().map(OperationStatus::state).collect();
        use OperationState::{OperationUnknown, OperationUnreachable};
        assert_eq!(states, [OperationUnknown, OperationUnreachable, OperationUnknown]);
    }
}
