//! Tells frameworks and operators how their operations have ended.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use model::{AgentId, FrameworkId};
use proto::link::{AcknowledgeOperation, master_frame};
use proto::mesos::v1 as pb;
use proto::mesos::v1::scheduler::call;
use proto::mesos::v1::{OperationState, OperationStatus};

use super::{InvalidOperation, is_pending, recipient};
use crate::command::{LinkId, Timer};
use crate::effect::{Refusal, Reply};
use crate::master::Master;
use crate::update::events;

/// How often outcomes are repeated until they are acknowledged.
const RESEND_INTERVAL: Duration = Duration::from_secs(10);

impl Master {
    /// Handles an agent's report that it has synced an operation.
    pub(crate) fn operation_ended(&mut self, link: LinkId, status: OperationStatus) {
        self.counters.messages_operation_status_update += 1;
        let Some(agent) = self.agents.of_link(link).map(|it| it.id.clone()) else { return };
        let Some(operation) =
            status.uuid.as_ref().and_then(|uuid| self.take_operation(&agent, &uuid.value))
        else {
            return;
        };
        self.counters.valid_operation_status_updates += 1;
        if let Some(request) = self.operations.waiting.remove(&operation.uuid.value) {
            self.reply(request, Reply::Accepted);
        }
        let statuses = vec![status.clone()];
        self.deliver_outcome(
            &agent,
            pb::Operation { latest_status: status, statuses, ..Arc::unwrap_or_clone(operation) },
        );
    }

    fn deliver_outcome(&mut self, agent: &AgentId, operation: pb::Operation) {
        let Some((framework, _)) = recipient(&operation) else { return };
        if self.frameworks.get(&framework).is_none() {
            return self.close_operation(agent, operation.uuid.value);
        }
        self.send_status(&framework, operation.latest_status.clone());
        self.track_operation(agent, operation);
        self.arm_resend();
    }

    /// Handles ACKNOWLEDGE_OPERATION_STATUS. If that does not reach the agent, the outcome is delivered again.
    pub(crate) fn acknowledge_operation(
        &mut self,
        framework: &FrameworkId,
        call: call::AcknowledgeOperationStatus,
    ) {
        let mut named =
            self.operations_named(framework, Some(&call.operation_id.value)).into_iter();
        if let Some((agent, _)) =
            named.find(|(_, it)| it.uuid.value == call.uuid && !is_pending(it))
        {
            self.counters.valid_operation_status_update_acknowledgements += 1;
            self.close_operation(&agent, call.uuid);
        }
    }

    fn close_operation(&mut self, agent: &AgentId, uuid: Bytes) {
        self.take_operation(agent, &uuid);
        if let Some(link) = self.agents.link(agent) {
            self.send_frame(
                link,
                master_frame::Body::AcknowledgeOperation(AcknowledgeOperation { uuid }),
            );
        }
    }

    /// Forgets the operations of a framework that is being removed. What they have made stays.
    pub(crate) fn close_operations_of(&mut self, framework: &FrameworkId) {
        for (agent, operation) in self.operations_named(framework, None) {
            self.close_operation(&agent, operation.uuid.value.clone());
        }
        self.operations.named.remove(framework);
    }

    /// Repeats the outcomes that a framework has not acknowledged.
    pub(crate) fn resend_outcomes(&mut self, framework: &FrameworkId) {
        for (_, operation) in
            self.operations_named(framework, None).iter().filter(|(_, it)| !is_pending(it))
        {
            self.send_status(framework, operation.latest_status.clone());
            self.arm_resend();
        }
    }

    pub(crate) fn resend_all_outcomes(&mut self) {
        self.operations.is_resend_armed = false;
        for framework in self.operations.named.keys().cloned().collect::<Vec<_>>() {
            self.resend_outcomes(&framework);
        }
    }

    fn arm_resend(&mut self) {
        if !std::mem::replace(&mut self.operations.is_resend_armed, true) {
            self.arm(self.now + RESEND_INTERVAL, Timer::ResendOutcomes);
        }
    }

    /// Answers the operators who wait for an agent whose link has ended.
    pub(crate) fn release_operators(&mut self, agent: &AgentId) {
        for operation in self.operations_on(agent) {
            if let Some(request) = self.operations.waiting.remove(&operation.uuid.value) {
                self.refuse(request, Refusal::Operation(InvalidOperation::Unconfirmed));
            }
        }
    }

    /// Replaces an agent's operations with those that it reports. One that it lacks was lost with the old link.
    pub(crate) fn adopt_operations(&mut self, agent: &AgentId, reported: &[pb::Operation]) {
        let uuids = reported.iter().map(|it| &it.uuid.value).collect();
        self.forget_operations(agent, &uuids, OperationState::OperationDropped);
        for operation in reported {
            self.deliver_outcome(agent, operation.clone());
        }
    }

    /// Forgets the operations of an agent that is unreachable, gone or removed.
    pub(crate) fn lose_operations(&mut self, agent: &AgentId) {
        self.forget_operations(agent, &BTreeSet::new(), self.state_on(Some(agent)));
    }

    fn forget_operations(
        &mut self,
        agent: &AgentId,
        except: &BTreeSet<&Bytes>,
        state: OperationState,
    ) {
        self.release_operators(agent);
        for operation in
            self.operations_on(agent).iter().filter(|it| !except.contains(&it.uuid.value))
        {
            self.take_operation(agent, &operation.uuid.value);
            if let Some((framework, _)) = recipient(operation).filter(|_| is_pending(operation)) {
                self.send_status(
                    &framework,
                    OperationStatus { state: state.into(), ..operation.latest_status.clone() },
                );
            }
        }
    }

    /// Handles RECONCILE_OPERATIONS. An empty list asks about all operations of the framework.
    ///
    /// Compat: clients of Mesos 1.7 read the states from the response, and later ones from events, so both have them.
    pub(crate) fn reconcile_operations(
        &mut self,
        framework: &FrameworkId,
        call: &call::ReconcileOperations,
    ) -> Vec<OperationStatus> {
        let latest = |(_, it): (_, Arc<pb::Operation>)| {
            self.in_form_of(framework, OperationStatus { uuid: None, ..it.latest_status.clone() })
        };
        let status = |asked: &call::reconcile_operations::Operation| {
            let agent = asked.agent_id.as_ref().and_then(|it| AgentId::named(&it.value));
            let unknown = || OperationStatus {
                operation_id: Some(asked.operation_id.clone()),
                state: self.state_on(agent.as_ref()).into(),
                agent_id: asked.agent_id.clone(),
                resource_provider_id: asked.resource_provider_id.clone(),
                ..OperationStatus::default()
            };
            self.operations_named(framework, Some(&asked.operation_id.value))
                .pop()
                .map_or_else(unknown, latest)
        };
        let statuses: Vec<_> = if call.operations.is_empty() {
            self.operations_named(framework, None).into_iter().map(latest).collect()
        } else {
            // A status can be large, so asking again must not multiply it.
            let mut seen = BTreeSet::new();
            call.operations
                .iter()
                .filter(|it| seen.insert(&it.operation_id.value))
                .map(status)
                .collect()
        };
        for status in &statuses {
            self.send_event_to(framework, events::operation(status.clone()));
        }
        statuses
    }

    /// The state of an operation that this leader does not know.
    fn state_on(&self, agent: Option<&AgentId>) -> OperationState {
        match agent {
            Some(id) if self.agents.recovered.contains_key(id) => {
                OperationState::OperationRecovering
            }
            Some(id) if self.agents.unreachable.contains_key(id) => {
                OperationState::OperationUnreachable
            }
            Some(id) if self.agents.gone.contains_key(id) => {
                OperationState::OperationGoneByOperator
            }
            None if !self.agents.recovered.is_empty() => OperationState::OperationRecovering,
            Some(_) | None => OperationState::OperationUnknown,
        }
    }

    fn send_status(&mut self, framework: &FrameworkId, status: OperationStatus) {
        self.send_event_to(framework, events::operation(self.in_form_of(framework, status)));
    }

    /// Agents write reservations in both forms. A framework gets only the one of its offers.
    fn in_form_of(&self, framework: &FrameworkId, mut status: OperationStatus) -> OperationStatus {
        let is_newer =
            self.frameworks.get(framework).is_some_and(|it| it.capabilities.reservation_refinement);
        for resource in &mut status.converted_resources {
            if is_newer {
                (resource.role, resource.reservation) = (None, None);
            } else {
                resource.reservations.clear();
            }
        }
        status
    }
}
