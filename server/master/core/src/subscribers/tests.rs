//! What subscribers are sent, and when their subscriptions end.

use proto::link::{UpdateStatus, agent_frame};

use super::*;
use crate::fixture::{TestMaster, cluster, config, task, uuid};
use crate::{Command, LinkId};

fn watch(cluster: &mut TestMaster, stream: &str) -> Vec<Effect> {
    cluster.apply(Command::AddSubscriber { stream: StreamId::new(stream) })
}

/// A cluster with the running task `t`, and a subscriber that has read its first event.
fn watched() -> TestMaster {
    let mut cluster = cluster().agent("cpus:4;mem:1000").framework("F").running("t", "cpus:1");
    watch(&mut cluster, "operator");
    assert_eq!(published(&mut cluster), ["SUBSCRIBED"]);
    cluster
}

/// Drains the published events and returns their type names. For a TASK_UPDATED event, returns the name of the task
/// state in the event's status instead.
fn published(cluster: &mut TestMaster) -> Vec<&'static str> {
    let events = cluster.published.drain(..).map(|change| v1::event(&change));
    events
        .map(|event| match &event.task_updated {
            Some(update) => update.status.state().as_str_name(),
            None => event.r#type().as_str_name(),
        })
        .collect()
}

fn report(cluster: &mut TestMaster, status: TaskStatus, latest: TaskState) {
    let update = UpdateStatus {
        framework_id: pb::FrameworkId { value: "m-0000".into() },
        status: TaskStatus { task_id: pb::TaskId { value: "t".into() }, ..status },
        latest_state: latest.number(),
    };
    cluster.frame(LinkId(0), agent_frame::Body::UpdateStatus(update));
}

#[test]
fn nothing_is_published_once_the_last_subscriber_has_left() {
    let mut cluster = watched();
    cluster.apply(Command::StreamClosed { stream: StreamId::new("operator") });
    cluster.update("m-S0", "t", TaskState::Finished, 2);
    assert!(cluster.published.is_empty());
}

#[test]
fn no_status_is_skipped_when_the_state_is_ahead() {
    let mut cluster = watched();
    for state in [TaskState::Killing, TaskState::Killing, TaskState::Killed] {
        let status = TaskStatus { state: state.number(), ..TaskStatus::default() };
        report(&mut cluster, status, TaskState::Killed);
    }
    assert_eq!(published(&mut cluster), ["TASK_KILLING", "TASK_KILLED"]);
}

#[test]
fn each_health_result_is_published_once() {
    let mut cluster = watched();
    for n in [2, 2, 3] {
        let status = TaskStatus {
            state: TaskState::Running.number(),
            reason: Some(Reason::TaskHealthCheckStatusUpdated.into()),
            healthy: Some(false),
            uuid: Some(uuid(n)),
            ..TaskStatus::default()
        };
        report(&mut cluster, status, TaskState::Running);
    }
    assert_eq!(published(&mut cluster), ["TASK_RUNNING"; 2]);
}

#[test]
fn an_agent_is_removed_after_its_tasks_and_added_before_them() {
    let mut cluster = watched();
    cluster.close_link("m-S0");
    cluster.wait(16);
    assert_eq!(published(&mut cluster), ["TASK_UNREACHABLE", "AGENT_REMOVED"]);
    cluster.reregister("m-S0", "cpus:4;mem:1000", &[(task("t", "cpus:1"), TaskState::Running)]);
    assert_eq!(published(&mut cluster), ["AGENT_ADDED", "TASK_ADDED"]);
}

#[test]
fn a_framework_is_removed_after_its_tasks() {
    let mut cluster = watched();
    cluster.close_stream(0);
    cluster.wait_with_pongs(LinkId(0), 101);
    assert_eq!(published(&mut cluster), ["FRAMEWORK_UPDATED", "TASK_KILLED", "FRAMEWORK_REMOVED"]);
}

#[test]
fn the_oldest_subscriber_makes_room_for_a_new_one() {
    let mut cluster = cluster();
    cluster.restart(crate::Config { max_subscribers: 2, ..config("m") }, 0);
    watch(&mut cluster, "a");
    let closed = Effect::CloseStream { stream: StreamId::new("a") };
    assert!(!watch(&mut cluster, "b").contains(&closed));
    assert!(watch(&mut cluster, "c").contains(&closed));
    assert_eq!(*cluster.master.subscribers, ["b", "c"].map(StreamId::new));
}
