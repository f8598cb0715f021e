use model::TaskState;
use proto::link::{UpdateStatus, agent_frame};
use proto::mesos::v1 as pb;
use proto::mesos::v1::scheduler::Call;
use proto::mesos::v1::scheduler::call::{self, reconcile};
use proto::mesos::v1::task_status::{Reason, Source};

use crate::fixture::{TestMaster, cluster, framework_info, sent_updates, task, updates};

const TOTAL: &str = "cpus:4;mem:1000";

fn reconcile(cluster: &mut TestMaster, tasks: &[(&str, Option<&str>)]) -> Vec<crate::Effect> {
    let tasks = tasks.iter().map(|(id, agent)| reconcile::Task {
        task_id: pb::TaskId { value: (*id).into() },
        agent_id: agent.map(|agent| pb::AgentId { value: agent.into() }),
    });
    let reconcile = Some(call::Reconcile { tasks: tasks.collect() });
    let r#type = Some(call::Type::Reconcile.into());
    cluster.call(Call { r#type, reconcile, ..Call::default() })
}

#[test]
fn implicit_reconciliation_reports_all_tasks() {
    let mut cluster = cluster().agent(TOTAL).framework("F").running("t", "cpus:1");
    let effects = reconcile(&mut cluster, &[]);
    assert_eq!(sent_updates(&effects), ["TASK_RUNNING: Reconciliation: Latest task state"]);
    let status = updates(&effects)[0];
    assert_eq!((status.source(), status.reason()), (Source::Master, Reason::Reconciliation));
    assert!(status.uuid.is_none() && status.data.is_none() && status.executor_id.is_none());
}

#[test]
fn a_known_task_is_answered_with_its_last_forwarded_state() {
    let mut cluster = cluster().agent(TOTAL).framework("F").running("t", "cpus:1");
    // The task finishes while the agent is still resending a TASK_RUNNING update that has not been acknowledged.
    let update = UpdateStatus {
        framework_id: pb::FrameworkId { value: "m-0000".into() },
        status: cluster.get_task("t").pending.as_deref().unwrap().clone(),
        latest_state: TaskState::Finished.number(),
    };
    cluster.frame(crate::LinkId(0), agent_frame::Body::UpdateStatus(update));
    assert_eq!(cluster.get_task("t").state, TaskState::Finished);
    cluster.close_stream(0);
    cluster.resubscribe();
    let effects = reconcile(&mut cluster, &[("t", None)]);
    assert_eq!(sent_updates(&effects), ["TASK_RUNNING: Reconciliation: Latest task state"]);
}

#[test]
fn a_task_is_not_reconciled_until_its_recovered_agent_reregisters() {
    let cluster = cluster().agent(TOTAL).framework("F").running("t", "cpus:1");
    let mut cluster = cluster.fail_over();
    cluster.resubscribe();
    assert!(sent_updates(&reconcile(&mut cluster, &[("t", Some("m-S0"))])).is_empty());
    assert!(sent_updates(&reconcile(&mut cluster, &[("t", None)])).is_empty());
    cluster.reregister("m-S0", TOTAL, &[(task("t", "cpus:1"), TaskState::Running)]);
    let effects = reconcile(&mut cluster, &[("t", Some("m-S0"))]);
    assert_eq!(sent_updates(&effects), ["TASK_RUNNING: Reconciliation: Latest task state"]);
}

#[test]
fn the_answer_for_an_unknown_task_depends_on_the_agents_state() {
    let mut cluster = cluster().agent(TOTAL).agent(TOTAL).framework("F");
    cluster.close_link("m-S1");
    let other = crate::LinkId(0);
    cluster.wait_with_pongs(other, 20);
    cluster.master.agents.gone.insert("m-S8".into(), model::Timestamp::from_millis(0));
    for (agent, answer) in [
        (Some("m-S0"), "TASK_GONE: Reconciliation: Task is unknown to the agent"),
        (Some("m-S1"), "TASK_UNREACHABLE: Reconciliation: Task is unreachable"),
        (Some("m-S8"), "TASK_GONE_BY_OPERATOR: Reconciliation: Task is gone"),
        (Some("m-S9"), "TASK_UNKNOWN: Reconciliation: Task is unknown"),
        (None, "TASK_UNKNOWN: Reconciliation: Task is unknown"),
    ] {
        assert_eq!(sent_updates(&reconcile(&mut cluster, &[("x", agent)])), [answer]);
    }
}

#[test]
fn an_unreachable_task_is_answered_with_the_time_of_the_loss() {
    let mut cluster = cluster().agent(TOTAL).framework("F").running("t", "cpus:1");
    cluster.close_link("m-S0");
    cluster.wait(20);
    for tasks in [vec![], vec![("t", None)], vec![("t", Some("m-S0"))]] {
        let effects = reconcile(&mut cluster, &tasks);
        assert_eq!(
            sent_updates(&effects),
            ["TASK_UNREACHABLE: Reconciliation: Task is unreachable"]
        );
        assert!(updates(&effects)[0].unreachable_time.is_some());
    }
}

#[test]
fn a_task_is_known_until_its_final_update_is_acknowledged() {
    let mut cluster = cluster().agent(TOTAL).framework("F").running("t", "cpus:1");
    cluster.update("m-S0", "t", TaskState::Finished, 2);
    for tasks in [vec![], vec![("t", None)]] {
        let effects = reconcile(&mut cluster, &tasks);
        assert_eq!(sent_updates(&effects), ["TASK_FINISHED: Reconciliation: Latest task state"]);
    }
    let acknowledge = call::Acknowledge {
        agent_id: pb::AgentId { value: "m-S0".into() },
        task_id: pb::TaskId { value: "t".into() },
        uuid: crate::fixture::uuid(2),
    };
    let r#type = Some(call::Type::Acknowledge.into());
    cluster.call(Call { r#type, acknowledge: Some(acknowledge), ..Call::default() });
    assert!(sent_updates(&reconcile(&mut cluster, &[])).is_empty());
    let effects = reconcile(&mut cluster, &[("t", None)]);
    assert_eq!(sent_updates(&effects), ["TASK_UNKNOWN: Reconciliation: Task is unknown"]);
}

#[test]
fn frameworks_that_are_not_partition_aware_get_task_lost() {
    let mut cluster = cluster();
    let mut info = framework_info("F");
    info.capabilities.clear();
    cluster.subscribe(info);
    let effects = reconcile(&mut cluster, &[("x", None)]);
    assert_eq!(sent_updates(&effects), ["TASK_LOST: Reconciliation: Task is unknown"]);
}

#[test]
fn the_answer_about_an_ended_task_names_its_cause() {
    use model::cause::EndCause;
    let mut cluster = cluster().agent(TOTAL).framework("F").running("t", "cpus:1");
    let cause = model::protocol::OwnLabel::Cause.with(EndCause::MachineLost.to_string());
    let status = pb::TaskStatus {
        state: TaskState::Failed.number(),
        labels: Some(pb::Labels { labels: vec![cause] }),
        ..cluster.get_task("t").pending.as_deref().unwrap().clone()
    };
    let (framework_id, latest_state) = (pb::FrameworkId { value: "m-0000".into() }, status.state);
    let update = UpdateStatus { framework_id, status, latest_state };
    cluster.frame(crate::LinkId(0), agent_frame::Body::UpdateStatus(update));
    let effects = reconcile(&mut cluster, &[("t", None)]);
    assert_eq!(EndCause::named_in(updates(&effects)[0]), Some(EndCause::MachineLost));
}
