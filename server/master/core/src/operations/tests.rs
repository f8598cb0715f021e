use model::v1::operations::{self as op, as_volume};
use model::v1::resources_from_v1;
use model::{Resources, TaskState};
use proto::link::{self, agent_frame, master_frame};
use proto::mesos::v1::OperationState::{self, *};
use proto::mesos::v1::agent_info::{Capability, capability};
use proto::mesos::v1::framework_info::capability::Type as Able;
use proto::mesos::v1::offer::Operation;
use proto::mesos::v1::scheduler::{Call, call};

use super::*;
use crate::fixture::{
    TestMaster, cluster, description, events, frames, framework_info, offered, reply, resources,
    sent_updates, task,
};
use crate::{Effect, Refusal, Reply, Switch};

const AGENT: &str = "m-S0";
const TOTAL: &str = "cpus:4;disk:100";

pub(crate) fn framework(role: &str, able: &[Able]) -> pb::FrameworkInfo {
    let capabilities = able
        .iter()
        .map(|it| pb::framework_info::Capability { r#type: Some((*it).into()) })
        .collect();
    pb::FrameworkInfo {
        role: Some(role.into()),
        principal: Some("ann".into()),
        capabilities,
        ..framework_info("F")
    }
}

/// One agent, offered to a framework in the role `db`.
fn ready(able: &[Able]) -> TestMaster {
    let mut cluster = cluster().agent(TOTAL);
    cluster.come_back(Vec::new(), Vec::new());
    cluster.subscribe(framework("db", able));
    cluster
}

impl TestMaster {
    fn come_back(
        &mut self,
        converted: Vec<pb::Resource>,
        operations: Vec<pb::Operation>,
    ) -> Vec<Effect> {
        let capabilities =
            vec![Capability { r#type: Some(capability::Type::AgentOperationFeedback.into()) }];
        let agent = link::AgentDescription { capabilities, ..description(5051, TOTAL) };
        let agent_id = pb::AgentId { value: AGENT.into() };
        let link = self.open_link();
        self.first_frame(
            link,
            agent_frame::Body::Reregister(link::Reregister {
                agent_id,
                agent,
                converted,
                operations,
                ..Default::default()
            }),
        )
    }

    fn perform(&mut self, operations: Vec<Operation>) -> Vec<Effect> {
        self.accept_with(&[self.offer_on(AGENT)], operations)
    }

    fn by_operator(&mut self, operation: Operation) -> Vec<Effect> {
        let switch = Switch::Convert(Box::new(OperatorOperation {
            agent: AGENT.into(),
            operation,
            principal: None,
        }));
        self.apply(crate::Command::Operate { request: RequestId(77), switch })
    }

    fn confirm(&mut self, operation: &pb::Operation) -> Vec<Effect> {
        let update = link::UpdateOperation { status: operation.latest_status.clone() };
        self.frame(self.get_agent(AGENT).link.unwrap(), agent_frame::Body::UpdateOperation(update))
    }

    fn total(&self) -> Resources {
        self.get_agent(AGENT).ledger.total().clone()
    }

    fn reconciled(&mut self, ids: &[&str]) -> Vec<OperationState> {
        let ask = |id: &&str| call::reconcile_operations::Operation {
            operation_id: pb::OperationId { value: (*id).into() },
            agent_id: Some(pb::AgentId { value: AGENT.into() }),
            resource_provider_id: None,
        };
        let reconcile_operations =
            Some(call::ReconcileOperations { operations: ids.iter().map(ask).collect() });
        let effects = self.call(Call {
            r#type: Some(call::Type::ReconcileOperations.into()),
            reconcile_operations,
            ..Call::default()
        });
        assert_eq!(reply(&effects), Reply::Operations(statuses(&effects)));
        states(&effects)
    }
}

fn kept(text: &str, role: &str) -> Vec<pb::Resource> {
    op::reserved(&resources(text), role, Some("ann"))
}

fn volume(is_shared: bool) -> Vec<pb::Resource> {
    let shared = is_shared.then(Default::default);
    vec![pb::Resource { shared, ..as_volume(kept("disk:10", "db").remove(0), "one", "data") }]
}

fn named(id: &str, operation: Operation) -> Operation {
    Operation { id: Some(pb::OperationId { value: id.into() }), ..operation }
}

fn launch(id: &str, more: Vec<pb::Resource>) -> Operation {
    let mut info = task(id, "cpus:1");
    info.resources.extend(more);
    op::launch(vec![info])
}

/// The first operation that was sent, as its agent has it afterwards.
fn finished(effects: &[Effect]) -> pb::Operation {
    let master_frame::Body::ApplyOperation(apply) = frames(effects)[0] else {
        panic!("{effects:?}")
    };
    let mut operation = apply.operation.clone();
    operation.latest_status.set_state(OperationFinished);
    operation.latest_status.uuid = Some(operation.uuid.clone());
    operation
}

fn statuses(effects: &[Effect]) -> Vec<pb::OperationStatus> {
    events(effects)
        .iter()
        .filter_map(|it| Some(it.update_operation_status.clone()?.status))
        .collect()
}

fn states(effects: &[Effect]) -> Vec<OperationState> {
    statuses(effects).iter().map(pb::OperationStatus::state).collect()
}

fn refusal(effects: &[Effect]) -> InvalidOperation {
    let Reply::Refused(Refusal::Operation(problem)) = reply(effects) else { panic!("{effects:?}") };
    problem
}

#[test]
fn one_accept_reserves_creates_and_launches_and_the_volume_stays_with_its_role() {
    let mut cluster = ready(&[]);
    let effects = cluster.perform(vec![
        op::reserve(kept("disk:10", "db")),
        op::create(volume(false)),
        launch("a", volume(false)),
        launch("b", volume(false)),
    ]);
    assert_eq!(frames(&effects).len(), 3);
    assert!(sent_updates(&effects)[0].starts_with("TASK_ERROR: Task uses more resources"));
    assert_eq!(
        refusal(&cluster.by_operator(op::destroy(volume(false)))),
        InvalidOperation::VolumeInUse("one".into())
    );
    cluster.call(Call { r#type: Some(call::Type::Teardown.into()), ..Call::default() });
    assert_eq!(offered(&cluster.subscribe(framework("web", &[]))), resources("cpus:4;disk:90"));
    cluster.close_stream(1);
    assert_eq!(offered(&cluster.subscribe(framework("db/eu", &[]))).volumes().count(), 1);
}

#[test]
fn a_shared_volume_serves_many_tasks_and_outlasts_the_last() {
    let mut cluster = ready(&[Able::SharedResources]);
    let effects = cluster.perform(vec![
        op::reserve(kept("disk:10", "db")),
        op::create(volume(true)),
        launch("a", volume(true)),
        launch("b", volume(true)),
    ]);
    assert_eq!((frames(&effects).len(), offered(&effects).volumes().count()), (4, 1));
    cluster.subscribe(framework("db", &[]));
    assert_eq!(offered(&cluster.update(AGENT, "a", TaskState::Finished, 1)), resources("cpus:1"));
    assert_eq!(
        refusal(&cluster.by_operator(op::destroy(volume(true)))),
        InvalidOperation::VolumeInUse("one".into())
    );
    cluster.subscribe(framework("db", &[Able::SharedResources]));
    assert_eq!(offered(&cluster.update(AGENT, "b", TaskState::Finished, 2)).volumes().count(), 1);
    cluster.perform(vec![op::destroy(volume(true)), op::unreserve(kept("disk:10", "db"))]);
    assert_eq!(cluster.total(), resources(TOTAL));
    assert!(cluster.master.offers.values().all(|it| it.resources.volumes().count() == 0));
}

#[test]
fn a_refined_reservation_goes_only_to_capable_frameworks_of_its_role() {
    let mut cluster = ready(&[Able::ReservationRefinement]);
    let refined =
        op::reserved(&resources_from_v1(&kept("cpus:2", "db")).unwrap(), "db/eu", Some("ann"));
    let effects = cluster.perform(vec![
        op::reserve(kept("cpus:2", "db")),
        op::reserve(refined.clone()),
        launch("a", refined.clone()),
    ]);
    assert!(sent_updates(&effects)[0].starts_with("TASK_ERROR"));
    assert_eq!(offered(&cluster.subscribe(framework("db/eu", &[]))), resources("cpus:2;disk:100"));
    let effects = cluster.subscribe(framework("db/eu", &[Able::ReservationRefinement]));
    assert_eq!(crate::fixture::offers(&effects)[0].resources, refined);
}

#[test]
fn what_a_framework_may_not_do_is_refused_with_the_reason() {
    let refined = op::reserved(&resources("cpus(db):1"), "db/eu", Some("ann"));
    for (operation, reason) in [
        (op::reserve(kept("cpus:1", "web")), "not for `web`"),
        (op::reserve(kept("cpus:5", "db")), "needs `cpus:5`"),
        (op::reserve(op::reserved(&resources("cpus:1"), "db", Some("bob"))), "which is `ann`"),
        (op::reserve(refined), "RESERVATION_REFINEMENT"),
        (op::create(volume(true)), "SHARED_RESOURCES"),
        (op::rereserve(kept("cpus:1", "db"), kept("cpus:1", "db/eu")), "only operators"),
    ] {
        let mut cluster = ready(&[]);
        let effects = cluster.perform(vec![named("o", operation)]);
        assert!(statuses(&effects)[0].message().contains(reason), "{effects:?}");
        assert_eq!(
            (states(&effects), frames(&effects).len(), cluster.total()),
            (vec![OperationError], 0, resources(TOTAL))
        );
    }
}

#[test]
fn older_agents_and_too_many_open_operations_stop_new_ones() {
    let small = |n: usize| named(&n.to_string(), op::reserve(kept("cpus:0.001", "db")));
    let reason = |cluster: &mut TestMaster, operations| {
        statuses(&cluster.perform(operations))[0].message().to_owned()
    };
    assert!(reason(&mut ready(&[]), vec![small(0), small(0)]).contains("choose another id"));
    assert!(
        reason(&mut ready(&[]), (0..=MAX_OPEN).map(small).collect()).contains("1000 operations")
    );
    let mut cluster = ready(&[]);
    let accept = Some(call::Accept {
        operations: (0..=MAX_OPEN).map(small).collect(),
        ..Default::default()
    });
    let flood = Call {
        r#type: Some(call::Type::Accept.into()),
        framework_id: cluster.get_framework().info.id.clone(),
        accept,
        ..Call::default()
    };
    assert!(crate::validation::call(&flood).unwrap_err().to_string().contains("at most 1000"));
    cluster.reregister(AGENT, TOTAL, &[]);
    assert_eq!(refusal(&cluster.by_operator(small(0))), InvalidOperation::OldAgent("node".into()));
}

#[test]
fn an_outcome_is_repeated_through_a_failover_until_it_is_acknowledged() {
    let mut cluster = ready(&[]);
    let effects = cluster.perform(vec![named("o", op::reserve(kept("cpus:1", "db")))]);
    let (operation, total) = (finished(&effects), cluster.total());
    assert_eq!((states(&effects), offered(&effects)), (vec![], total.clone()));
    assert_eq!(cluster.reconciled(&["o", "x", "o"]), [OperationPending, OperationUnknown]);
    assert_eq!(states(&cluster.confirm(&operation)), [OperationFinished]);
    assert_eq!(states(&cluster.wait(10)), [OperationFinished]);
    let mut cluster = cluster.fail_over();
    cluster.subscribe(pb::FrameworkInfo {
        id: operation.framework_id.clone(),
        ..framework("db", &[])
    });
    assert_eq!(cluster.reconciled(&["o"]), [OperationRecovering]);
    assert_eq!(
        states(&cluster.come_back(kept("cpus:1", "db"), vec![operation.clone()])),
        [OperationFinished]
    );
    assert_eq!((cluster.reconciled(&[]), cluster.total()), (vec![OperationFinished], total));
    let acknowledge_operation_status = Some(call::AcknowledgeOperationStatus {
        uuid: operation.uuid.value,
        operation_id: operation.info.id.unwrap(),
        ..Default::default()
    });
    let effects = cluster.call(Call {
        r#type: Some(call::Type::AcknowledgeOperationStatus.into()),
        acknowledge_operation_status,
        ..Call::default()
    });
    assert!(matches!(frames(&effects)[..], [master_frame::Body::AcknowledgeOperation(_)]));
    assert!(cluster.reconciled(&[]).is_empty() && states(&cluster.wait(10)).is_empty());
}

#[test]
fn an_operation_that_is_lost_with_its_link_or_its_agent_is_reported() {
    let pending = || {
        let mut cluster = ready(&[]);
        cluster.perform(vec![
            named("o", op::reserve(kept("cpus:1", "db"))),
            launch("a", kept("cpus:1", "db")),
        ]);
        cluster.close_link(AGENT);
        cluster
    };
    let mut cluster = pending();
    let effects = cluster.come_back(Vec::new(), Vec::new());
    assert_eq!((states(&effects), offered(&effects)), (vec![OperationDropped], resources(TOTAL)));
    let mut cluster = pending();
    let agent = description(5051, TOTAL);
    let (link, nonce) = (cluster.open_link(), "nonce-0".into());
    let again = agent_frame::Body::Register(link::Register { agent, nonce, converted: Vec::new() });
    assert_eq!(states(&cluster.first_frame(link, again)), [OperationDropped]);
    let mut cluster = pending();
    assert_eq!(states(&cluster.wait(60)), [OperationUnreachable]);
    assert_eq!(cluster.reconciled(&["o"]), [OperationUnreachable]);
    cluster.operate(Switch::MarkGone(AGENT.into()));
    assert_eq!(cluster.reconciled(&["o"]), [OperationGoneByOperator]);
}

#[test]
fn an_operator_is_answered_only_by_the_agent_and_a_refusal_rescinds_nothing() {
    let mut cluster = ready(&[]).running("a", "cpus:1");
    cluster.wait(5);
    let effects = cluster.by_operator(op::reserve(kept("cpus:4", "web")));
    assert!(effects.len() == 1 && matches!(refusal(&effects), InvalidOperation::InUse(_)));
    let effects = cluster.by_operator(op::reserve(kept("cpus:2", "web")));
    assert!(
        events(&effects)[0].rescind.is_some()
            && !effects.iter().any(|it| matches!(it, Effect::Reply { .. }))
    );
    assert_eq!(offered(&effects), resources("cpus:1;disk:100"));
    assert_eq!(reply(&cluster.confirm(&finished(&effects))), Reply::Accepted);
    let effects = cluster.by_operator(op::rereserve(kept("cpus:2", "web"), kept("cpus:2", "db")));
    assert_eq!(offered(&effects).cpus().to_string(), "3");
    assert_eq!(refusal(&cluster.close_link(AGENT)), InvalidOperation::Unconfirmed);
    assert_eq!(
        refusal(&cluster.by_operator(op::unreserve(kept("cpus:2", "db")))),
        InvalidOperation::Disconnected
    );
}
