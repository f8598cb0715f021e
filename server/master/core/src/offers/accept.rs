//! ACCEPT: launches tasks on, or converts, the offered resources and releases the rest.
//!
//! First the offers are validated as a set. Then the tasks are validated in order, each against the resources that
//! remain. A refused task does not block later tasks.

use std::collections::BTreeSet;

use allocator::Share;
use model::{AgentId, FrameworkId, OfferId, Resources, Role, TaskState};
use proto::mesos::v1 as pb;
use proto::mesos::v1::offer::operation;
use proto::mesos::v1::scheduler::call;
use proto::mesos::v1::task_status::Reason;
use proto::mesos::v1::{OperationState, TaskInfo};
use tracing::warn;

use crate::command::Rules;
use crate::master::Master;
use crate::offers::decline::refusal_of;
use crate::update::{MasterStatus, events};

/// Combined resources of the accepted offers.
pub(crate) struct Accepted {
    pub(crate) framework: FrameworkId,
    pub(crate) agent: AgentId,
    pub(crate) role: Role,
    /// Resources that no task or executor has taken yet.
    pub(crate) remaining: Resources,
}

impl Accepted {
    pub(crate) fn share(&self) -> Share {
        Share { framework: self.framework.clone(), role: self.role.clone() }
    }
}

impl Master {
    /// Handles an ACCEPT call.
    pub(crate) fn accept(&mut self, framework: &FrameworkId, accept: call::Accept, rules: &Rules) {
        self.counters.messages_launch_tasks += 1;
        let mut accepted = match self.take_accepted(framework, &accept.offer_ids) {
            Ok(accepted) => accepted,
            Err(problem) => {
                warn!(framework.id = %framework, "refused an ACCEPT call from framework `{framework}`: {problem}");
                self.refuse_operations(framework, &accept, &problem);
                return;
            }
        };
        let offered = accepted.remaining.clone();
        for (place, operation) in accept.operations.into_iter().enumerate() {
            match rules.forbidden_operations.get(&place) {
                Some(reason) => self.refuse_operation(framework, &operation, reason),
                None => self.operate(&mut accepted, operation, rules),
            }
        }
        let mut refuse = refusal_of(accept.filters.as_ref());
        let (share, remaining) = (accepted.share(), &accepted.remaining);
        if *remaining == offered {
            refuse = self.filter_for_unused_offer(refuse);
        }
        // Compat: as in Mesos, a filter does not keep from a framework what it has just reserved or created.
        let refuse = offered.contains(remaining).then_some(refuse);
        if !remaining.is_empty() {
            self.take_back(&share, &accepted.agent, remaining, refuse);
        }
    }

    /// Consumes the accepted offers if all of them are valid and can be combined.
    ///
    /// Otherwise the valid offers are dropped, and no offer filter is set.
    fn take_accepted(
        &mut self,
        framework: &FrameworkId,
        ids: &[pb::OfferId],
    ) -> Result<Accepted, String> {
        let checked = self.check_offers(framework, ids);
        let ids: Vec<_> = ids.iter().filter_map(|id| OfferId::named(&id.value)).collect();
        if checked.is_err() {
            for id in &ids {
                if self.offers.get(id).is_some_and(|offer| offer.framework == *framework) {
                    self.drop_offer(id);
                }
            }
        }
        let accepted = checked?;
        for id in &ids {
            self.take_offer(id);
        }
        Ok(accepted)
    }

    /// Checks that the offers can be combined, and sums their resources.
    fn check_offers(
        &self,
        framework: &FrameworkId,
        ids: &[pb::OfferId],
    ) -> Result<Accepted, String> {
        let mut seen = BTreeSet::new();
        let mut accepted: Option<Accepted> = None;
        for pb::OfferId { value: id } in ids {
            if !seen.insert(id) {
                return Err(format!("Duplicate offer {id} in offer list"));
            }
            let offer = OfferId::named(id).and_then(|id| self.offers.get(&id));
            let offer = offer.filter(|offer| offer.framework == *framework);
            let Some(offer) = offer else { return Err(format!("Offer {id} is no longer valid")) };
            let accepted = accepted.get_or_insert_with(|| Accepted {
                framework: framework.clone(),
                agent: offer.agent.clone(),
                role: offer.role.clone(),
                remaining: Resources::new(),
            });
            if accepted.agent != offer.agent {
                return Err(format!(
                    "Aggregated offers must belong to one single agent. Offer {id} uses agent {} \
                     and agent {}",
                    offer.agent, accepted.agent
                ));
            }
            if accepted.role != offer.role {
                return Err("Aggregated offers must be allocated to the same role".to_owned());
            }
            let sum = accepted.remaining.checked_add(&offer.resources);
            accepted.remaining =
                sum.ok_or_else(|| format!("Offer {id} cannot be added to the other offers"))?;
        }
        accepted.ok_or_else(|| "No offers specified".to_owned())
    }

    /// Refuses the whole ACCEPT call, sending a status update for each task and for each operation that has an id.
    fn refuse_operations(&mut self, id: &FrameworkId, accept: &call::Accept, problem: &str) {
        for operation in &accept.operations {
            let tasks = tasks_of(operation);
            for task in tasks {
                let message = format!("Task launched with invalid offers: {problem}");
                let dropped = MasterStatus::new(TaskState::Dropped, Reason::InvalidOffers, message);
                self.reject_launch(id, task, dropped);
            }
            if tasks.is_empty() {
                self.refuse_operation(
                    id,
                    operation,
                    &format!("Operation attempted with invalid offers: {problem}"),
                );
            }
        }
    }

    fn refuse_operation(
        &mut self,
        id: &FrameworkId,
        operation: &pb::offer::Operation,
        message: &str,
    ) {
        warn!(framework.id = %id, "refused an operation from framework `{id}`: {message}");
        let stream = self.frameworks.get(id).and_then(|framework| framework.stream().cloned());
        if let (Some(operation_id), Some(stream)) = (operation.id.clone(), stream) {
            let status = pb::OperationStatus {
                operation_id: Some(operation_id),
                state: OperationState::OperationError.into(),
                message: Some(message.to_owned()),
                ..pb::OperationStatus::default()
            };
            self.send_event(&stream, events::operation(status));
        }
    }

    fn operate(&mut self, accepted: &mut Accepted, operation: pb::offer::Operation, rules: &Rules) {
        let r#type = operation::Type::try_from(operation.r#type.unwrap_or_default());
        match r#type {
            Ok(kind @ (operation::Type::Launch | operation::Type::LaunchGroup)) => {
                if operation.id.is_some() {
                    let text = format!(
                        "{} has no feedback of its own; follow the updates of its tasks",
                        kind.as_str_name()
                    );
                    self.refuse_operation(&accepted.framework, &operation, &text);
                }
                if kind == operation::Type::LaunchGroup {
                    return self.launch_group(
                        accepted,
                        operation.launch_group.unwrap_or_default(),
                        rules,
                    );
                }
                for task in operation.launch.unwrap_or_default().task_infos {
                    self.launch(accepted, task, rules);
                }
            }
            Ok(_) => {
                if let Err(problem) = self.convert_offered(accepted, &operation) {
                    self.refuse_operation(&accepted.framework, &operation, &problem.to_string());
                }
            }
            Err(_) => self.refuse_operation(&accepted.framework, &operation, "Unknown operation"),
        }
    }
}

/// Returns the tasks that an operation launches.
fn tasks_of(operation: &pb::offer::Operation) -> &[TaskInfo] {
    if let Some(launch) = &operation.launch {
        return &launch.task_infos;
    }
    operation.launch_group.as_ref().map_or(&[], |group| &group.task_group.tasks)
}

#[cfg(test)]
mod tests;
