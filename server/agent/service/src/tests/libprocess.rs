//! Executors that speak libprocess. Their containers are real, and the test plays the driver.

use axum::http::StatusCode;
use bytes::Bytes;
use http_body_util::BodyExt as _;
use prost::Name;
use proto::link::{ExecutorMessage, agent_frame, master_frame};
use proto::mesos::internal::*;
use proto::mesos::v1::{self, TaskState};
use serde_json::{from_value, json};
use tower::ServiceExt as _;
use web::libprocess::samples::Process;
use web::libprocess::{AGENT, Message};

use super::commands::{World, until};
use super::executors::{give, shut_down, token};
use super::master::{Connection, framework_id};
use super::{AgentConfig, Engine, Running, config};

/// An agent that has started the executor `e` for the task `a`.
async fn started(world: &World, config: &AgentConfig) -> (Running, Connection) {
    let agent = Running::start(config.clone()).await;
    let (mut master, _) = world.master.admit().await;
    give(&mut master, "e", ["a", "a"], None).await;
    token(world, "e").await;
    (agent, master)
}

async fn send(agent: &Running, from: &Process, content: &impl Name) -> (StatusCode, String) {
    let request = from.request(AGENT, Message::of(content));
    let (head, body) = agent.router.clone().oneshot(request).await.unwrap().into_parts();
    (head.status, String::from_utf8(body.collect().await.unwrap().to_bytes().into()).unwrap())
}

fn id(executor: &str) -> v1::ExecutorId {
    v1::ExecutorId { value: executor.to_owned() }
}

fn registration(executor: &str) -> RegisterExecutorMessage {
    RegisterExecutorMessage { framework_id: framework_id(), executor_id: id(executor) }
}

/// Registers a process as `e`, and takes the task `a`.
async fn registered(agent: &Running) -> Process {
    let mut driver = Process::listen().await;
    assert_eq!(send(agent, &driver, &registration("e")).await.0, 202);
    let greeting: ExecutorRegisteredMessage = driver.next().await;
    assert_eq!((greeting.agent_id.value.as_str(), greeting.framework_id), ("S0", framework_id()));
    assert_eq!(driver.next::<RunTaskMessage>().await.task.task_id.value, "a");
    driver
}

/// An update as mesos-go makes it, with the UUID only in the envelope.
fn envelope(executor: &str, task: &str, state: TaskState) -> StatusUpdate {
    let task_id = v1::TaskId { value: task.to_owned() };
    StatusUpdate {
        framework_id: framework_id(),
        executor_id: Some(id(executor)),
        agent_id: None,
        status: v1::TaskStatus { task_id, state: state.into(), ..Default::default() },
        timestamp: 1_700_000_000.0,
        uuid: Some(format!("{task}{:15}", state as i32).into()),
    }
}

fn update(executor: &str, task: &str, state: TaskState) -> StatusUpdateMessage {
    StatusUpdateMessage { update: envelope(executor, task, state), pid: None }
}

fn from_scheduler(data: &'static str) -> FrameworkToExecutorMessage {
    let (framework_id, executor_id) = (framework_id(), id("e"));
    FrameworkToExecutorMessage {
        framework_id,
        executor_id,
        data: data.into(),
        ..Default::default()
    }
}

fn reregistration(updates: Vec<StatusUpdate>) -> ReregisterExecutorMessage {
    let (framework_id, executor_id) = (framework_id(), id("e"));
    ReregisterExecutorMessage { framework_id, executor_id, tasks: Vec::new(), updates }
}

#[tokio::test]
async fn an_executor_gets_tasks_kills_and_messages_and_reports_back() {
    let world = World::new().await;
    let (agent, mut master) =
        started(&world, &config(&world.folder, &world.master, Engine::None)).await;
    let mut driver = registered(&agent).await;
    let running = update("e", "a", TaskState::TaskRunning);
    assert_eq!(send(&agent, &driver, &running).await.0, 202);
    let acknowledged: StatusUpdateAcknowledgementMessage = driver.next().await;
    assert_eq!(Some(acknowledged.uuid), running.update.uuid);
    let status = master.update_to(TaskState::TaskRunning).await;
    assert_eq!(
        (status.source(), status.timestamp),
        (v1::task_status::Source::Executor, Some(1.7e9))
    );

    let (framework_id, executor_id, data) = (framework_id(), id("e"), Bytes::from("relayed"));
    let relayed = ExecutorMessage { framework_id, executor_id, data };
    master.send(master_frame::Body::ExecutorMessage(relayed.clone())).await;
    assert_eq!(driver.next::<FrameworkToExecutorMessage>().await.data, "relayed");
    assert_eq!(send(&agent, &Process::listen().await, &from_scheduler("direct")).await.0, 202);
    assert_eq!(driver.next::<FrameworkToExecutorMessage>().await.data, "direct");
    let ExecutorMessage { framework_id, executor_id, data } = relayed.clone();
    let reply =
        ExecutorToFrameworkMessage { framework_id, executor_id, data, ..Default::default() };
    assert_eq!(send(&agent, &driver, &reply).await.0, 202);
    assert_eq!(master.next().await, agent_frame::Body::ExecutorMessage(relayed));

    master.kill("a").await;
    assert_eq!(driver.next::<KillTaskMessage>().await.task_id.value, "a");
    shut_down(&mut master, "e").await;
    driver.next::<ShutdownExecutorMessage>().await;
    drop(driver);
    let folder = world.work_dir().join("meta/libprocess");
    until("the address is forgotten", || folder.read_dir().unwrap().next().is_none()).await;
    agent.stop().await;
}

#[tokio::test]
async fn an_executor_is_called_back_after_a_broken_link_and_after_a_restart() {
    let world = World::new().await;
    let config = config(&world.folder, &world.master, Engine::None);
    let (agent, mut master) = started(&world, &config).await;
    let mut driver = registered(&agent).await;
    driver.hang_up();
    assert_eq!(driver.next::<ReconnectExecutorMessage>().await.agent_id.value, "S0");
    assert_eq!(send(&agent, &driver, &reregistration(Vec::new())).await.0, 202);
    driver.next::<ExecutorReregisteredMessage>().await;
    assert_eq!(driver.next::<RunTaskMessage>().await.task.task_id.value, "a", "it was not held");
    master.settle().await;
    agent.stop().await;

    let agent = Running::start(config).await;
    let (mut master, _) = world.master.readmit(2).await;
    driver.next::<ReconnectExecutorMessage>().await;
    let states = [TaskState::TaskStarting, TaskState::TaskRunning, TaskState::TaskFinished];
    let updates = states.iter().rev().map(|state| envelope("e", "a", *state)).collect();
    assert_eq!(send(&agent, &driver, &reregistration(updates)).await.0, 202);
    driver.next::<ExecutorReregisteredMessage>().await;
    for state in states {
        driver.next::<StatusUpdateAcknowledgementMessage>().await;
        assert_eq!(master.update().await.state(), state);
    }
    shut_down(&mut master, "e").await;
    agent.stop().await;
}

#[tokio::test]
async fn where_tokens_are_needed_an_executor_is_sent_away_with_the_cure() {
    let world = World::new().await;
    let config = config(&world.folder, &world.master, Engine::None);
    let (agent, mut master) = started(&world, &config).await;
    let mut earlier = registered(&agent).await;
    let notice = from_value(json!({"has_accounts": true, "pass": "x"})).unwrap();
    config.callers.learn("127.0.0.1:1", notice).await;
    earlier.next::<ShutdownExecutorMessage>().await;
    assert_eq!(send(&agent, &earlier, &update("e", "a", TaskState::TaskRunning)).await.0, 401);

    give(&mut master, "later", ["b", "b"], None).await;
    token(&world, "later").await;
    let mut driver = Process::listen().await;
    for _ in 0..2 {
        let (status, text) = send(&agent, &driver, &registration("later")).await;
        assert!(status == 401 && text.starts_with("The cluster has accounts"), "{status} {text}");
        driver.next::<ShutdownExecutorMessage>().await;
    }
    for executor in ["e", "later"] {
        let stderr = std::fs::read_to_string(world.sandbox(executor).join("stderr")).unwrap();
        assert_eq!(stderr.matches("--trust_libprocess_executors").count(), 1, "{stderr}");
    }
    shut_down(&mut master, "e").await;
    shut_down(&mut master, "later").await;
    agent.stop().await;
}

#[tokio::test]
async fn an_executor_whose_update_cannot_be_taken_is_shut_down_with_the_reason() {
    let world = World::new().await;
    let (agent, mut master) =
        started(&world, &config(&world.folder, &world.master, Engine::None)).await;
    let mut driver = registered(&agent).await;
    let mut finished = update("e", "a", TaskState::TaskFinished);
    finished.update.status.data = Some(vec![0; 9 << 20].into());
    assert_eq!(send(&agent, &driver, &finished).await.0, 400);
    driver.next::<ShutdownExecutorMessage>().await;
    let stderr = std::fs::read_to_string(world.sandbox("e").join("stderr")).unwrap();
    assert!(stderr.contains("'data' to have at most"), "{stderr}");
    shut_down(&mut master, "e").await;
    agent.stop().await;
}

#[tokio::test]
async fn the_flag_admits_executors_but_lets_none_speak_for_another() {
    let world = World::new().await;
    let mut config = config(&world.folder, &world.master, Engine::None);
    (config.executors.requires_tokens, config.executors.trusts_libprocess) = (true, true);
    let (agent, mut master) = started(&world, &config).await;
    give(&mut master, "other", ["b", "b"], None).await;
    token(&world, "other").await;
    let (driver, stranger) = (registered(&agent).await, Process::listen().await);
    let finished = |executor, task| update(executor, task, TaskState::TaskFinished);
    assert_eq!(send(&agent, &stranger, &registration("e")).await.0, 403);
    assert_eq!(send(&agent, &stranger, &registration("nobody")).await.0, 400);
    assert_eq!(send(&agent, &stranger, &reregistration(Vec::new())).await.0, 403);
    assert_eq!(send(&agent, &stranger, &finished("e", "a")).await.0, 403);
    assert_eq!(send(&agent, &stranger, &from_scheduler("hello")).await.0, 401);
    assert_eq!(send(&agent, &driver, &finished("other", "b")).await.0, 403);
    assert_eq!(send(&agent, &driver, &finished("e", "b")).await.0, 403);
    assert_eq!(send(&agent, &driver, &LostSlaveMessage::default()).await.0, 404);
    master.settle().await;
    agent.stop().await;

    // The agent can no longer tell whether `other` had subscribed with its token.
    let agent = Running::start(config).await;
    let (mut master, _) = world.master.readmit(2).await;
    assert_eq!(send(&agent, &stranger, &registration("other")).await.0, 403);
    shut_down(&mut master, "e").await;
    shut_down(&mut master, "other").await;
    agent.stop().await;
}
