use model::TaskState;
use model::protocol::OwnLabel;
use proto::link::master_frame;

use crate::fixture::{
    cluster, frames, framework_info, offers, resources, sent_updates, task, updates, uuid,
};

const TOTAL: &str = "cpus:4;mem:1000;ports:[31000-31009]";

#[test]
fn an_update_is_forwarded_unchanged() {
    let mut cluster = cluster().agent(TOTAL).framework("F").running("t", "cpus:1");
    let effects = cluster.update("m-S0", "t", TaskState::Running, 2);
    let status = updates(&effects)[0];
    assert_eq!(status.uuid, Some(uuid(2)));
    assert_eq!(status.data.as_deref(), Some(&b"inspect"[..]));
    let stored = cluster.get_task("t");
    assert_eq!(stored.forwarded, Some((TaskState::Running, uuid(2))));
    assert!(stored.statuses.iter().all(|status| status.data.is_none()));
    assert_eq!(stored.statuses.len(), 1, "consecutive updates of the same state count as one");
}

#[test]
fn launch_progress_is_sent_only_to_frameworks_that_opt_in() {
    let mut cluster = cluster().agent(TOTAL).framework("F").running("t", "cpus:1");
    let launch = |cluster: &mut crate::fixture::TestMaster, id: &str, n: u8| {
        cluster.wait_with_pongs(crate::LinkId(0), 6);
        let offer = cluster.offer_on("m-S0");
        cluster.accept(&[offer], &[task(id, "cpus:1")]);
        let effects = cluster.update("m-S0", id, TaskState::Staging, n);
        assert!(
            matches!(frames(&effects)[..], [master_frame::Body::AcknowledgeUpdate(_)]),
            "the master acknowledges progress itself"
        );
        effects
    };
    assert!(
        updates(&launch(&mut cluster, "a", 2)).is_empty(),
        "without the label no progress is sent"
    );
    let mut info = framework_info("F");
    info.id = Some(proto::mesos::v1::FrameworkId { value: "m-0000".into() });
    let label = serde_json::json!({"labels": [{"key": OwnLabel::Progress.key(), "value": "true"}]});
    info.labels = Some(serde_json::from_value(label).unwrap());
    cluster.subscribe(info);
    let effects = launch(&mut cluster, "b", 3);
    assert_eq!((updates(&effects).len(), &updates(&effects)[0].uuid), (1, &None));
    let staging = crate::view::state(&cluster.master.snapshot(), &crate::view::Facts::default());
    assert!(staging.frameworks[0].tasks.iter().any(|task| task.statuses.is_empty()));
}

#[test]
fn a_terminal_update_frees_the_resources_at_once() {
    let mut cluster =
        cluster().agent(TOTAL).framework("F").running("t", "cpus:1;ports:[31005-31005]");
    let effects = cluster.update("m-S0", "t", TaskState::Finished, 2);
    assert!(cluster.get_agent("m-S0").ledger.used().is_empty());
    assert_eq!(offers(&effects).len(), 1, "the freed resources are not covered by the filter");
    assert_eq!(
        cluster.get_task("t").state,
        TaskState::Finished,
        "the task is kept until the update is acknowledged"
    );
    assert_eq!(cluster.master.counters.tasks_finished, 1);
}

#[test]
fn a_repeated_terminal_update_counts_once() {
    let mut cluster = cluster().agent(TOTAL).framework("F").running("t", "cpus:1");
    cluster.update("m-S0", "t", TaskState::Failed, 2);
    let effects = cluster.update("m-S0", "t", TaskState::Failed, 2);
    assert_eq!(updates(&effects).len(), 1);
    assert_eq!(cluster.master.counters.tasks_failed, 1);
    assert_eq!(
        *cluster.get_agent("m-S0").ledger.free(),
        resources(TOTAL).checked_sub(cluster.get_agent("m-S0").ledger.offered()).unwrap()
    );
}

#[test]
fn an_update_for_an_unknown_task_is_still_forwarded() {
    let mut cluster = cluster().agent(TOTAL).framework("F");
    let effects = cluster.update("m-S0", "x", TaskState::Failed, 2);
    assert_eq!(updates(&effects).len(), 1, "otherwise the agent would resend it forever");
    assert_eq!(cluster.master.counters.invalid_status_updates, 1);
}

#[test]
fn an_update_for_a_disconnected_framework_stays_unacknowledged() {
    let mut cluster = cluster().agent(TOTAL).framework("F").running("t", "cpus:1");
    cluster.close_stream(0);
    let effects = cluster.update("m-S0", "t", TaskState::Finished, 2);
    assert!(updates(&effects).is_empty());
    assert_eq!(cluster.get_task("t").state, TaskState::Finished);
    assert!(frames(&effects).is_empty(), "only the framework may acknowledge the update");
}

#[test]
fn a_task_whose_id_was_reused_elsewhere_is_killed_on_the_returning_agent() {
    let mut cluster = cluster().agent(TOTAL).agent(TOTAL).framework("F").running("t", "cpus:1");
    cluster.close_link("m-S0");
    cluster.wait(20);
    // A master does not let a framework reuse the id of an unreachable task. So fail over to a new master, which does
    // not know the unreachable task and therefore accepts the id.
    let mut cluster = cluster.fail_over();
    let mut info = framework_info("F");
    info.id = Some(proto::mesos::v1::FrameworkId { value: "m-0000".into() });
    cluster.subscribe(info);
    cluster.reregister("m-S1", TOTAL, &[(task("t@m-S1", "cpus:1"), TaskState::Running)]);
    let effects = cluster.reregister("m-S0", TOTAL, &[(task("t", "cpus:1"), TaskState::Running)]);
    assert!(matches!(frames(&effects)[1], master_frame::Body::KillTask(_)));
    assert_eq!(cluster.get_task("t").agent.as_str(), "m-S1");
    assert!(sent_updates(&effects).is_empty());
}

#[test]
fn agent_updates_are_mapped_to_task_lost_without_partition_awareness() {
    let mut cluster = cluster().agent(TOTAL);
    let mut info = framework_info("F");
    info.capabilities.clear();
    cluster.subscribe(info);
    let mut cluster = cluster.running("t", "cpus:1");
    let effects = cluster.update("m-S0", "t", TaskState::Gone, 2);
    assert_eq!(updates(&effects)[0].state, TaskState::Lost.number());
    assert_eq!(cluster.get_task("t").state, TaskState::Lost);
    assert_eq!(cluster.master.counters.tasks_lost, 1);
}

#[test]
fn an_update_for_a_removed_framework_shuts_it_down_on_the_agent() {
    let mut cluster = cluster().agent(TOTAL).framework("F").running("t", "cpus:1");
    let teardown =
        crate::Command::Teardown { request: model::RequestId(9), framework: "m-0000".into() };
    cluster.apply(teardown);
    let effects = cluster.update("m-S0", "t", TaskState::Running, 2);
    assert!(updates(&effects).is_empty());
    assert!(matches!(
        frames(&effects)[..],
        [master_frame::Body::ShutdownFramework(shutdown)] if shutdown.framework_id.value == "m-0000"
    ));
}

#[test]
fn a_terminal_latest_state_frees_resources_before_the_final_update() {
    let mut cluster = cluster().agent(TOTAL).framework("F").running("t", "cpus:1");
    let link = cluster.get_agent("m-S0").link.unwrap();
    let mut update = proto::link::UpdateStatus {
        framework_id: proto::mesos::v1::FrameworkId { value: "m-0000".into() },
        latest_state: TaskState::Finished.number(),
        ..proto::link::UpdateStatus::default()
    };
    update.status.task_id.value = "t".into();
    update.status.state = TaskState::Running.number();
    update.status.uuid = Some(uuid(2));
    let effects = cluster.frame(link, proto::link::agent_frame::Body::UpdateStatus(update));
    assert_eq!(
        updates(&effects)[0].state,
        TaskState::Running.number(),
        "updates are forwarded in order"
    );
    assert!(cluster.get_agent("m-S0").ledger.used().is_empty());
    let stored = cluster.get_task("t");
    assert_eq!(
        (stored.state, stored.forwarded.clone().unwrap().0),
        (TaskState::Finished, TaskState::Running)
    );
}

#[test]
fn an_older_update_does_not_bring_a_task_back_to_life() {
    let mut cluster = cluster().agent(TOTAL).framework("F").running("t", "cpus:1");
    cluster.update("m-S0", "t", TaskState::Failed, 2);
    cluster.update("m-S0", "t", TaskState::Running, 3);
    assert_eq!(cluster.get_task("t").state, TaskState::Failed);
    assert!(cluster.get_agent("m-S0").ledger.used().is_empty());
    assert_eq!(cluster.master.counters.tasks_failed, 1);
}

#[test]
fn an_agent_cannot_change_the_state_of_another_agents_task() {
    let mut cluster = cluster().agent(TOTAL).agent(TOTAL).framework("F").running("t", "cpus:1");
    cluster.update("m-S1", "t", TaskState::Failed, 2);
    assert_eq!(cluster.get_task("t").state, TaskState::Running);
    assert_eq!(*cluster.get_agent("m-S0").ledger.used(), resources("cpus:1"));
    assert_eq!(cluster.master.counters.invalid_status_updates, 1);
}
