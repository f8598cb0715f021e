//! The calls of the v1 scheduler API, each with its type. The sender adds the framework's id.

use proto::mesos::v1::scheduler::Call;
use proto::mesos::v1::scheduler::call::{self, Type};
use proto::mesos::v1::{AgentId, Request, TaskId, TaskInfo, TaskStatus};

use super::Description;

pub(super) fn subscribe(description: &Description) -> Call {
    let subscribe = Some(call::Subscribe {
        framework_info: description.framework.clone(),
        suppressed_roles: description.suppressed_roles.iter().cloned().collect(),
        offer_constraints: description.constraints.clone(),
    });
    Call { subscribe, framework_id: description.framework.id.clone(), ..of(Type::Subscribe) }
}

pub(super) fn update(description: &Description) -> Call {
    let update_framework = Some(call::UpdateFramework {
        framework_info: description.framework.clone(),
        suppressed_roles: description.suppressed_roles.iter().cloned().collect(),
        offer_constraints: description.constraints.clone(),
    });
    Call { update_framework, ..of(Type::UpdateFramework) }
}

pub(super) fn teardown() -> Call {
    of(Type::Teardown)
}

pub(super) fn request(requests: Vec<Request>) -> Call {
    Call { request: Some(call::Request { requests }), ..of(Type::Request) }
}

pub(super) fn accept(accept: call::Accept) -> Call {
    Call { accept: Some(accept), ..of(Type::Accept) }
}

pub(super) fn decline(decline: call::Decline) -> Call {
    Call { decline: Some(decline), ..of(Type::Decline) }
}

pub(super) fn kill(task_id: TaskId) -> Call {
    Call { kill: Some(call::Kill { task_id, ..call::Kill::default() }), ..of(Type::Kill) }
}

pub(super) fn revive(roles: Vec<String>) -> Call {
    Call { revive: Some(call::Revive { roles }), ..of(Type::Revive) }
}

pub(super) fn suppress(roles: Vec<String>) -> Call {
    Call { suppress: Some(call::Suppress { roles }), ..of(Type::Suppress) }
}

/// `None` for an update that no agent waits for, such as the answer to a reconciliation.
pub(super) fn acknowledge(status: TaskStatus) -> Option<Call> {
    let uuid = status.uuid.filter(|uuid| !uuid.is_empty())?;
    let acknowledge =
        call::Acknowledge { agent_id: status.agent_id?, task_id: status.task_id, uuid };
    Some(Call { acknowledge: Some(acknowledge), ..of(Type::Acknowledge) })
}

pub(super) fn message(message: call::Message) -> Call {
    Call { message: Some(message), ..of(Type::Message) }
}

pub(super) fn reconcile(tasks: impl Iterator<Item = (TaskId, Option<AgentId>)>) -> Call {
    let tasks =
        tasks.map(|(task_id, agent_id)| call::reconcile::Task { task_id, agent_id }).collect();
    Call { reconcile: Some(call::Reconcile { tasks }), ..of(Type::Reconcile) }
}

/// The tasks that a call would start.
pub(super) fn launches(call: &Call) -> impl Iterator<Item = &TaskInfo> {
    call.accept.iter().flat_map(|accept| &accept.operations).flat_map(|operation| {
        let single = operation.launch.iter().flat_map(|launch| &launch.task_infos);
        single.chain(operation.launch_group.iter().flat_map(|launch| &launch.task_group.tasks))
    })
}

fn of(kind: Type) -> Call {
    Call { r#type: Some(kind.into()), ..Call::default() }
}
