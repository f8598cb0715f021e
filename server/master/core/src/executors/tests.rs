//! Custom executors from launch to end.

mod validation;
mod views;

use model::TaskState;
use proto::link::{self, agent_frame, master_frame};
use proto::mesos::v1::scheduler::{Call, call};
use proto::mesos::v1::{DrainState, TaskInfo};

use super::*;
use crate::fixture::{
    TestMaster, cluster, events, frames, offers, resources, sent_updates, task, updates, uuid,
};
use crate::switches::tests::drain;
use crate::{Effect, Switch};

const TOTAL: &str = "cpus:4;mem:1000;ports:[1-9]";
const AGENT: &str = "m-S0";

/// Replaces the task's command with a custom executor that has the resources `own`.
pub(crate) fn on_executor(mut task: TaskInfo, id: &str, own: &str) -> TaskInfo {
    task.executor = Some(Box::new(ExecutorInfo {
        executor_id: pb::ExecutorId { value: id.into() },
        command: task.command.take(),
        resources: model::v1::resources_to_v1(&resources(own), None),
        ..ExecutorInfo::default()
    }));
    task
}

/// The executors that these effects start, as their agent reports them.
pub(crate) fn started(effects: &[Effect]) -> Vec<HeldExecutor> {
    let starting = runs(effects).into_iter();
    let starting = starting.filter(|run| run.executor_launch_id() == run.launch_id);
    let held = |run: &link::RunTask| HeldExecutor {
        info: run.task.executor.as_ref().unwrap().without_secret_values(),
        launch_id: run.launch_id.clone(),
    };
    starting.map(held).collect()
}

pub(crate) fn end_of(held: &HeldExecutor) -> ExecutorEnded {
    ExecutorEnded {
        framework_id: held.info.framework_id.clone().unwrap(),
        executor_id: held.info.executor_id.clone(),
        launch_id: held.launch_id.clone(),
        status: Some(256),
    }
}

pub(crate) fn shutdown(executor: &str, agent: &str) -> Call {
    let shutdown = Some(call::Shutdown {
        executor_id: pb::ExecutorId { value: executor.into() },
        agent_id: pb::AgentId { value: agent.into() },
    });
    Call { r#type: Some(call::Type::Shutdown.into()), shutdown, ..Call::default() }
}

fn runs(effects: &[Effect]) -> Vec<&link::RunTask> {
    let mut runs: Vec<&link::RunTask> = Vec::new();
    for frame in frames(effects) {
        if let master_frame::Body::RunTask(run) = frame {
            runs.push(run);
        }
    }
    runs
}

fn json_of(message: impl serde::Serialize) -> serde_json::Value {
    serde_json::to_value(message).unwrap()
}

/// A task with one CPU on the executor `e`.
fn job(id: &str) -> TaskInfo {
    on_executor(task(id, "cpus:1"), "e", "cpus:0.5;mem:100")
}

fn empty() -> TestMaster {
    cluster().agent(TOTAL).framework("F")
}

/// The executor `e` with the running task `t`.
fn busy() -> (TestMaster, HeldExecutor) {
    let mut cluster = empty();
    let held = started(&cluster.launch(&[job("t")])).remove(0);
    cluster.update(AGENT, "t", TaskState::Running, 1);
    (cluster, held)
}

/// The executor `e` without tasks.
fn idle() -> (TestMaster, HeldExecutor) {
    let (mut cluster, held) = busy();
    cluster.finish("t");
    (cluster, held)
}

impl TestMaster {
    /// Launches tasks on all that is free.
    pub(crate) fn launch(&mut self, tasks: &[TaskInfo]) -> Vec<Effect> {
        self.call(Call { r#type: Some(call::Type::Revive.into()), ..Call::default() });
        let offers: Vec<_> = self.master.offers.keys().cloned().collect();
        self.accept(&offers, tasks)
    }

    /// Reports a task as finished and acknowledges that. Returns the effects of the report.
    fn finish(&mut self, id: &str) -> Vec<Effect> {
        let effects = self.update(AGENT, id, TaskState::Finished, 2);
        self.acknowledge_end(id);
        effects
    }

    fn acknowledge_end(&mut self, id: &str) {
        let acknowledge = Some(call::Acknowledge {
            agent_id: pb::AgentId { value: AGENT.into() },
            task_id: pb::TaskId { value: id.into() },
            uuid: uuid(2),
        });
        let r#type = Some(call::Type::Acknowledge.into());
        self.call(Call { r#type, acknowledge, ..Call::default() });
    }

    fn report(&mut self, body: agent_frame::Body) -> Vec<Effect> {
        self.frame(self.get_agent(AGENT).link.unwrap(), body)
    }

    fn end(&mut self, held: &HeldExecutor) -> Vec<Effect> {
        self.report(agent_frame::Body::ExecutorEnded(end_of(held)))
    }

    fn used(&self) -> Resources {
        self.get_agent(AGENT).ledger.used().clone()
    }
}

/// The FAILURE events, each as its agent, executor and status.
fn failures(effects: &[Effect]) -> Vec<(&str, Option<&str>, Option<i32>)> {
    let all = events(effects).into_iter().filter_map(|event| event.failure.as_ref());
    all.map(|it| {
        let executor = it.executor_id.as_ref().map(|id| id.value.as_str());
        (it.agent_id.as_ref().unwrap().value.as_str(), executor, it.status)
    })
    .collect()
}

fn shutdowns(effects: &[Effect]) -> usize {
    use master_frame::Body::ShutdownExecutor;
    let all = frames(effects).into_iter();
    all.filter(|frame| matches!(frame, ShutdownExecutor(it) if it.executor_id.value == "e")).count()
}

fn shuts_down_framework(effects: &[Effect]) -> bool {
    frames(effects).iter().any(|frame| matches!(frame, master_frame::Body::ShutdownFramework(_)))
}

#[test]
fn an_executor_is_booked_once_from_its_first_task_until_it_ends() {
    let mut cluster = empty();
    let effects = cluster.launch(&[job("a"), job("b"), task("c", "cpus:1")]);
    let ids: Vec<_> = runs(&effects).iter().map(|run| run.executor_launch_id.as_deref()).collect();
    assert_eq!(ids, [Some("m-L0"), Some("m-L0"), None]);
    assert_eq!(cluster.used(), resources("cpus:3.5;mem:100"));
    // These tasks go straight from TASK_STAGING to their end.
    cluster.finish("a");
    cluster.finish("c");
    let lost = cluster.update(AGENT, "b", TaskState::Lost, 1);
    assert_eq!(sent_updates(&lost), ["TASK_LOST: "]);
    assert_eq!(cluster.used(), resources("cpus:0.5;mem:100"));
    let ended = cluster.end(&started(&effects)[0]);
    assert_eq!(failures(&ended), [(AGENT, Some("e"), Some(256))]);
    assert!(cluster.used().is_empty() && cluster.get_framework().executors.is_empty());
    assert_eq!(cluster.master.counters.messages_exited_executor, 1);
}

#[test]
fn the_end_of_one_run_does_not_free_the_next() {
    let (mut cluster, first) = idle();
    cluster.end(&first);
    let second = started(&cluster.launch(&[job("u")])).remove(0);
    assert_ne!(second.launch_id, first.launch_id);
    assert!(failures(&cluster.end(&first)).is_empty());
    assert_eq!(cluster.used(), resources("cpus:1.5;mem:100"));
}

#[test]
fn offers_name_the_executors_that_the_framework_has_on_the_agent() {
    let (mut cluster, _) = busy();
    let effects = cluster.finish("t");
    assert_eq!(offers(&effects)[0].executor_ids, [pb::ExecutorId { value: "e".into() }]);
}

#[test]
fn an_executor_that_a_returning_agent_lacks_has_ended() {
    let (mut cluster, held) = busy();
    let tasks = [(job("t"), TaskState::Running)];
    assert!(failures(&cluster.reregister_with(AGENT, TOTAL, &tasks, vec![held])).is_empty());
    assert_eq!(cluster.used(), resources("cpus:1.5;mem:100"));
    let effects = cluster.reregister(AGENT, TOTAL, &[]);
    assert_eq!(failures(&effects), [(AGENT, Some("e"), Some(-1))]);
    let position = |has: fn(&pb::scheduler::Event) -> bool| {
        events(&effects).into_iter().position(has).unwrap()
    };
    assert!(position(|it| it.update.is_some()) < position(|it| it.failure.is_some()));
    assert!(cluster.used().is_empty());
}

#[test]
fn a_new_leader_learns_the_executors_from_their_agents() {
    let (cluster, held) = idle();
    let mut cluster = cluster.fail_over();
    cluster.reregister_with(AGENT, TOTAL, &[], vec![held.clone()]);
    assert_eq!(cluster.used(), resources("cpus:0.5;mem:100"));
    let effects = cluster.resubscribe();
    assert!(matches!(frames(&effects)[..], [master_frame::Body::UpdateFramework(_)]));
    assert_eq!(crate::fixture::offered(&effects), resources("cpus:3.5;mem:900;ports:[1-9]"));
    let effects = cluster.launch(&[job("u")]);
    assert_eq!(runs(&effects)[0].executor_launch_id(), held.launch_id);
}

#[test]
fn the_idle_executor_of_a_removed_framework_is_shut_down_and_not_booked_again() {
    let (mut cluster, held) = idle();
    let effects =
        cluster.call(Call { r#type: Some(call::Type::Teardown.into()), ..Call::default() });
    assert!(shuts_down_framework(&effects) && cluster.used().is_empty());
    assert!(cluster.master.frameworks.completed[0].executors.is_empty());
    let effects = cluster.reregister_with(AGENT, TOTAL, &[], vec![held]);
    assert!(shuts_down_framework(&effects) && cluster.used().is_empty());
}

#[test]
fn executors_go_with_a_lost_agent_and_come_back_with_it() {
    let (mut cluster, held) = busy();
    cluster.close_link(AGENT);
    let effects = cluster.wait(20);
    assert_eq!(failures(&effects), [(AGENT, None, None)]);
    assert!(cluster.get_framework().executors.is_empty());
    cluster.reregister_with(AGENT, TOTAL, &[(job("t"), TaskState::Running)], vec![held]);
    assert_eq!(cluster.used(), resources("cpus:1.5;mem:100"));
    cluster.operate(Switch::MarkGone(AGENT.into()));
    assert!(cluster.get_framework().executors.is_empty());
}

#[test]
fn the_updates_that_the_master_makes_name_the_executor() {
    let (mut cluster, held) = busy();
    let reconcile = |tasks| {
        let reconcile = Some(call::Reconcile { tasks });
        Call { r#type: Some(call::Type::Reconcile.into()), reconcile, ..Call::default() }
    };
    let named = call::reconcile::Task { task_id: job("t").task_id, agent_id: None };
    let mut effects = cluster.launch(&[job("t")]);
    effects.extend(cluster.call(reconcile(Vec::new())));
    cluster.close_link(AGENT);
    effects.extend(cluster.wait(20));
    effects.extend(cluster.call(reconcile(Vec::new())));
    effects.extend(cluster.call(reconcile(vec![named])));
    let tasks = [(job("t"), TaskState::Running)];
    effects.extend(cluster.reregister_with(AGENT, TOTAL, &tasks, vec![held]));
    effects.extend(cluster.operate(Switch::MarkGone(AGENT.into())));
    assert_eq!(updates(&effects).len(), 7, "{:?}", sent_updates(&effects));
    for status in updates(&effects) {
        assert_eq!(
            status.executor_id.as_ref().map(|id| id.value.as_str()),
            Some("e"),
            "{status:?}"
        );
    }
}

#[test]
fn a_shutdown_is_repeated_to_an_agent_that_may_have_missed_it() {
    let (mut cluster, held) = idle();
    assert_eq!(shutdowns(&cluster.call(shutdown("e", "m-S1"))), 0);
    assert_eq!(shutdowns(&cluster.reregister_with(AGENT, TOTAL, &[], vec![held.clone()])), 0);
    assert_eq!(shutdowns(&cluster.call(shutdown("e", AGENT))), 1);
    assert_eq!(shutdowns(&cluster.reregister_with(AGENT, TOTAL, &[], vec![held])), 1);
    assert_eq!(cluster.used(), resources("cpus:0.5;mem:100"));
}

#[test]
fn the_id_of_a_task_does_not_name_its_custom_executor() {
    let (mut cluster, _) = busy();
    assert!(frames(&cluster.call(shutdown("t", AGENT))).is_empty());
}

#[test]
fn messages_to_an_executor_are_delivered_or_counted_as_invalid() {
    let (mut cluster, _) = idle();
    let send = |cluster: &mut TestMaster, executor: &str, data: Vec<u8>| {
        let message = Some(call::Message {
            agent_id: pb::AgentId { value: AGENT.into() },
            executor_id: pb::ExecutorId { value: executor.into() },
            data: data.into(),
        });
        cluster.call(Call { r#type: Some(call::Type::Message.into()), message, ..Call::default() })
    };
    let effects = send(&mut cluster, "e", vec![7]);
    let [master_frame::Body::ExecutorMessage(sent)] = frames(&effects)[..] else {
        panic!("{effects:?}");
    };
    assert_eq!((sent.framework_id.value.as_str(), &sent.data[..]), ("m-0000", &[7][..]));
    assert!(frames(&send(&mut cluster, "other", vec![7])).is_empty());
    assert!(frames(&send(&mut cluster, "e", vec![7; link::MAX_FRAME])).is_empty());
    cluster.close_link(AGENT);
    assert!(frames(&send(&mut cluster, "e", vec![7])).is_empty());
    let counters = &cluster.master.counters;
    assert_eq!(counters.valid_framework_to_executor_messages, 1);
    assert_eq!(counters.invalid_framework_to_executor_messages, 3);
}

#[test]
fn messages_from_an_executor_reach_its_framework_while_that_is_connected() {
    let (mut cluster, _) = idle();
    let from = |executor: &str| {
        agent_frame::Body::ExecutorMessage(link::ExecutorMessage {
            framework_id: pb::FrameworkId { value: "m-0000".into() },
            executor_id: pb::ExecutorId { value: executor.into() },
            data: "hello".into(),
        })
    };
    let effects = cluster.report(from("e"));
    let expected = serde_json::json!([{"type": "MESSAGE", "message":
        {"agent_id": {"value": AGENT}, "executor_id": {"value": "e"}, "data": "aGVsbG8="}}]);
    assert_eq!(json_of(events(&effects)), expected);
    assert!(events(&cluster.report(from("other"))).is_empty());
    cluster.close_stream(0);
    assert!(events(&cluster.report(from("e"))).is_empty());
    let metrics = crate::view::metrics(Some(&cluster.master.snapshot()));
    assert_eq!(metrics.get("master/messages_executor_to_framework"), Some(&3.0));
    assert_eq!(metrics.get("master/valid_executor_to_framework_messages"), Some(&1.0));
    assert_eq!(metrics.get("master/invalid_executor_to_framework_messages"), Some(&2.0));
}

#[test]
fn a_drain_shuts_an_executor_down_after_its_last_task_and_waits_for_its_end() {
    let (mut cluster, held) = busy();
    cluster.launch(&[job("u")]);
    assert_eq!(shutdowns(&cluster.operate(drain(AGENT, None, false))), 0);
    assert_eq!(shutdowns(&cluster.finish("t")), 0);
    assert_eq!(shutdowns(&cluster.finish("u")), 1);
    let state =
        |cluster: &TestMaster| cluster.master.switches.drain(&AGENT.into()).unwrap().info().state();
    assert_eq!(state(&cluster), DrainState::Draining);
    cluster.end(&held);
    assert_eq!(state(&cluster), DrainState::Drained);
}

#[test]
fn a_drain_shuts_down_idle_executors_at_once_and_again_after_a_failover() {
    let (mut cluster, held) = idle();
    assert_eq!(shutdowns(&cluster.operate(drain(AGENT, None, false))), 1);
    let mut cluster = cluster.fail_over();
    assert_eq!(shutdowns(&cluster.reregister_with(AGENT, TOTAL, &[], vec![held])), 1);
}

#[test]
fn data_and_labels_reach_the_framework_and_only_the_labels_are_kept() {
    let mut cluster = empty();
    let input = Bytes::from(vec![1; 100]);
    cluster.launch(&[TaskInfo { data: Some(input.clone()), ..job("t") }]);
    assert!(input.is_unique());
    // The bytes of a decoded message are slices of its frame.
    let frame = Bytes::from([&uuid(2)[..], b"result"].concat());
    let labels = vec![pb::Label { key: "wallTime".into(), value: Some("3".into()) }];
    let status = pb::TaskStatus {
        task_id: job("t").task_id,
        state: TaskState::Finished.number(),
        uuid: Some(frame.slice(..16)),
        data: Some(frame.slice(16..)),
        labels: Some(pb::Labels { labels }),
        ..pb::TaskStatus::default()
    };
    let update = link::UpdateStatus {
        framework_id: pb::FrameworkId { value: "m-0000".into() },
        latest_state: status.state,
        status: status.clone(),
    };
    assert_eq!(updates(&cluster.report(agent_frame::Body::UpdateStatus(update))), [&status]);
    cluster.acknowledge_end("t");
    let kept = Arc::clone(&cluster.get_framework().completed_tasks[0].statuses[0]);
    assert_eq!((&kept.data, &kept.labels), (&None, &status.labels));
    drop(status);
    assert!(frame.is_unique(), "the frame is still in memory");
}

#[test]
fn the_history_of_a_task_that_keeps_changing_its_state_is_limited() {
    let (mut cluster, _) = busy();
    for n in 2..50 {
        let state = [TaskState::Starting, TaskState::Running][usize::from(n % 2)];
        cluster.update(AGENT, "t", state, n);
    }
    let statuses = &cluster.get_task("t").statuses;
    assert_eq!(statuses.len(), 16);
    assert_eq!((&statuses[0].uuid, &statuses[15].uuid), (&Some(uuid(1)), &Some(uuid(49))));
}
