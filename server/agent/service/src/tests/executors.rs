//! Custom executors in real containers. The test plays the executor's program, with the token from its environment.

use std::time::Duration;

use axum::body::Body;
use axum::http::{Request, StatusCode};
use axum::response::Response;
use http_body_util::BodyExt as _;
use prost::Message as _;
use proto::link::{ShutdownExecutor, agent_frame, master_frame};
use proto::mesos::v1::executor::{Call, Event, event};
use proto::mesos::v1::{self, TaskState};
use serde_json::{Value, from_value, json};
use tower::ServiceExt as _;
use web::auth::policy::samples::{OTHER, SHOP, deployer, request};

use super::commands::{World, shell_task};
use super::docker::Image;
use super::master::{Connection, framework_id, run_task};
use super::{AgentConfig, Engine, Running, config};

/// Sends a task for an executor that prints its token, and that the launch of the task `first` has started.
pub(super) async fn give(
    master: &mut Connection,
    executor: &str,
    [first, task]: [&str; 2],
    image: Option<&Image>,
) {
    let container = image.map(|it| json!({"type": "DOCKER", "docker": {"image": it.0}}));
    let script =
        "echo \"$MESOS_EXECUTOR_AUTHENTICATION_TOKEN at $MESOS_AGENT_ENDPOINT\"; sleep 600";
    let info = json!({"executor_id": {"value": executor}, "framework_id": framework_id(), "name": "worker",
        "command": {"value": script}, "container": container, "shutdown_grace_period": {"nanoseconds": 1},
        "resources": [{"name": "mem", "type": "SCALAR", "scalar": {"value": 100}}]});
    let task =
        v1::TaskInfo { command: None, executor: from_value(info).unwrap(), ..shell_task(task, "") };
    let master_frame::Body::RunTask(mut request) = run_task(task) else { unreachable!() };
    request.executor_launch_id = Some(format!("launch of {first}"));
    master.send(master_frame::Body::RunTask(request)).await;
}

pub(super) async fn token(world: &World, executor: &str) -> String {
    world.output(executor, " at 127.0.0.91:5051").await;
    let output = std::fs::read_to_string(world.sandbox(executor).join("stdout")).unwrap();
    output.split(' ').next().unwrap().to_owned()
}

/// Shuts an executor down, and waits until it has ended.
pub(super) async fn shut_down(master: &mut Connection, executor: &str) -> Option<i32> {
    let executor_id = v1::ExecutorId { value: executor.to_owned() };
    master
        .send(master_frame::Body::ShutdownExecutor(ShutdownExecutor {
            framework_id: framework_id(),
            executor_id,
        }))
        .await;
    loop {
        if let agent_frame::Body::ExecutorEnded(ended) = master.next().await {
            return ended.status;
        }
    }
}

/// The program of an executor.
struct Program<'a> {
    agent: &'a Running,
    id: &'a str,
    token: Option<&'a str>,
    is_json: bool,
}

impl Program<'_> {
    async fn call(&self, kind: &str, content: Value) -> Response {
        let call = json!({"type": kind.to_uppercase(), kind: content, "executor_id": {"value": self.id}, "framework_id": framework_id()});
        let (media, body) = match self.is_json {
            true => ("application/json", call.to_string().into_bytes()),
            false => ("application/x-protobuf", from_value::<Call>(call).unwrap().encode_to_vec()),
        };
        let mut request =
            Request::post("/api/v1/executor").header("content-type", media).header("accept", media);
        if let Some(token) = self.token {
            request = request.header("authorization", format!("Bearer {token}"));
        }
        self.agent.router.clone().oneshot(request.body(Body::from(body)).unwrap()).await.unwrap()
    }

    /// The next chunk of a stream, which has to be exactly one event; `None` at its end.
    async fn next(&self, stream: &mut Body) -> Option<Event> {
        let chunk = tokio::time::timeout(Duration::from_secs(60), stream.frame()).await.unwrap()?;
        let chunk = chunk.unwrap().into_data().unwrap();
        let (length, record) =
            chunk.split_at(chunk.iter().position(|byte| *byte == b'\n').unwrap() + 1);
        assert_eq!(length, format!("{}\n", record.len()).as_bytes());
        Some(if self.is_json {
            serde_json::from_slice(record).unwrap()
        } else {
            Event::decode(record).unwrap()
        })
    }
}

fn status(task: &str, state: &str) -> Value {
    let uuid = if state == "TASK_RUNNING" {
        "cnVubmluZy4uLi4uLi4uLg=="
    } else {
        "ZmluaXNoZWQuLi4uLi4uLg=="
    };
    json!({"status": {"task_id": {"value": task}, "state": state, "source": "SOURCE_EXECUTOR", "uuid": uuid, "data": "NDI="}})
}

/// Takes an executor through two tasks and a restart of the agent.
async fn two_tasks_and_a_restart(image: Option<&Image>, is_json: bool) {
    let world = World::new().await;
    let config = config(
        &world.folder,
        &world.master,
        if image.is_some() { Engine::Docker } else { Engine::None },
    );
    let agent = Running::start(config.clone()).await;
    let (mut master, _) = world.master.admit().await;
    give(&mut master, "e", ["a", "a"], image).await;
    let token = token(&world, "e").await;
    let program = Program { agent: &agent, id: "e", token: Some(&token), is_json };
    let mut stream = program.call("subscribe", json!({})).await.into_body();
    let subscribed = program.next(&mut stream).await.unwrap().subscribed.unwrap();
    assert_eq!(
        (subscribed.agent_info.hostname.as_str(), subscribed.framework_info.id),
        ("node1", Some(framework_id()))
    );
    give(&mut master, "e", ["a", "b"], image).await;
    for task in ["a", "b"] {
        assert_eq!(
            program.next(&mut stream).await.unwrap().launch.unwrap().task.task_id.value,
            task
        );
    }
    let usage = agent.json("/monitor/statistics").await;
    assert_eq!(
        (&usage[0]["executor_name"], &usage[0]["statistics"]["mem_limit_bytes"]),
        (&json!("worker"), &json!(120 << 20))
    );
    assert_eq!(
        program.call("update", status("a", "TASK_RUNNING")).await.status(),
        StatusCode::ACCEPTED
    );
    assert_eq!(program.next(&mut stream).await.unwrap().r#type(), event::Type::Acknowledged);
    assert_eq!(master.update_to(TaskState::TaskRunning).await.data.unwrap(), "42");
    master.settle().await;
    agent.stop().await;
    assert!(stream.frame().await.is_none(), "the stream ends with the agent");

    let agent = Running::start(config).await;
    let (mut master, held) = world.master.readmit(2).await;
    assert_eq!((held.executors.len(), held.tasks.len()), (1, 2));
    let program = Program { agent: &agent, id: "e", token: Some(&token), is_json };
    let unacknowledged = json!({"unacknowledged_updates": [status("a", "TASK_FINISHED")]});
    let mut stream = program.call("subscribe", unacknowledged).await.into_body();
    for kind in [event::Type::Subscribed, event::Type::Acknowledged, event::Type::Launch] {
        assert_eq!(program.next(&mut stream).await.unwrap().r#type(), kind);
    }
    master.update_to(TaskState::TaskFinished).await;
    let state = agent.json("/state").await;
    let shown = &state["frameworks"][0]["executors"][0];
    assert_eq!((&shown["id"], &shown["resources"]["mem"]), (&json!("e"), &json!(110.0)));
    assert_eq!(
        (&shown["tasks"][0]["executor_id"], &shown["completed_tasks"][0]["id"]),
        (&json!("e"), &json!("a"))
    );
    assert!(!state.to_string().contains(&token));

    assert!(shut_down(&mut master, "e").await.is_some_and(|status| status != 0));
    assert_eq!(program.next(&mut stream).await.unwrap().r#type(), event::Type::Shutdown);
    assert_eq!(program.next(&mut stream).await, None);
    assert_eq!(agent.json("/metrics/snapshot").await["slave/executors_terminated"], 1.0);
    agent.stop().await;
}

#[tokio::test]
async fn a_command_is_an_executor_in_json() {
    two_tasks_and_a_restart(None, true).await;
}

#[tokio::test]
async fn a_docker_container_is_an_executor_in_protobuf() {
    two_tasks_and_a_restart(Some(&Image::busybox("executor")), false).await;
}

#[tokio::test]
async fn with_the_flag_or_with_accounts_an_executor_needs_its_own_token() {
    for has_flag in [true, false] {
        let world = World::new().await;
        let mut config: AgentConfig = config(&world.folder, &world.master, Engine::None);
        config.executors.requires_tokens = has_flag;
        let agent = Running::start(config.clone()).await;
        let (mut master, _) = world.master.admit().await;
        give(&mut master, "e", ["a", "a"], None).await;
        give(&mut master, "other", ["b", "b"], None).await;
        let (own, other) = (token(&world, "e").await, token(&world, "other").await);
        if !has_flag {
            let program = Program { agent: &agent, id: "e", token: None, is_json: true };
            let mut stream = program.call("subscribe", json!({})).await.into_body();
            assert!(program.next(&mut stream).await.is_some());
            config
                .callers
                .learn(
                    "127.0.0.1:1",
                    from_value(json!({"has_accounts": true, "pass": "x"})).unwrap(),
                )
                .await;
            assert_eq!(
                program.next(&mut stream).await,
                None,
                "a stream without a token ends with the first account"
            );
        }
        let forged =
            format!("{}.{}", own.rsplit_once('.').unwrap().0, other.rsplit_once('.').unwrap().1);
        for (token, status) in [
            (None, 401),
            (Some(""), 401),
            (Some(&forged), 401),
            (Some(&other), 403),
            (Some(&own), 200),
        ] {
            let response = Program { agent: &agent, id: "e", token, is_json: true }
                .call("subscribe", json!({}))
                .await;
            assert_eq!(response.status(), status, "{token:?}");
            assert_eq!(response.headers().contains_key("www-authenticate"), status == 401);
        }
        shut_down(&mut master, "e").await;
        shut_down(&mut master, "other").await;
        agent.stop().await;
    }
}

#[tokio::test]
async fn a_deployer_sees_the_executors_of_its_own_apps() {
    let world = World::new().await;
    let agent = Running::start(config(&world.folder, &world.master, Engine::NoOp)).await;
    let (mut master, _) = world.master.admit().await;
    for task in [SHOP, OTHER] {
        give(&mut master, &format!("marathon-{task}"), [task, task], None).await;
    }
    master.settle().await;
    let get =
        async |path: &str| agent.router.clone().oneshot(request(&deployer(), path)).await.unwrap();
    let state = get("/state").await.into_body().collect().await.unwrap().to_bytes();
    for (task, is_own) in [(SHOP, true), (OTHER, false)] {
        assert_eq!(String::from_utf8_lossy(&state).contains(task), is_own);
        let sandbox = get(&format!(
            "/files/browse?path=/frameworks/F-0000/executors/marathon-{task}/runs/latest"
        ))
        .await;
        assert_eq!(sandbox.status() != StatusCode::FORBIDDEN, is_own);
    }
    agent.stop().await;
}
