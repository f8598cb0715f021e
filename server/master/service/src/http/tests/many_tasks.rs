//! An agent that re-registers with more tasks than fit into one frame.

use super::*;

const TASKS: usize = 10_000;

/// Returns the agent's re-registration, with tasks whose labels are long.
fn reregistration(agent: &pb::AgentId, description: link::AgentDescription) -> AgentFrame {
    let long = pb::Label { key: "text".to_owned(), value: Some("x".repeat(4 << 10)) };
    let task = |number: usize| pb::Task {
        name: "t".to_owned(),
        task_id: pb::TaskId { value: format!("t.{number}") },
        framework_id: pb::FrameworkId { value: "m-0000".to_owned() },
        agent_id: agent.clone(),
        state: TaskState::Running.number(),
        labels: Some(pb::Labels { labels: vec![long.clone()] }),
        ..pb::Task::default()
    };
    let held = |number| link::HeldTask { task: task(number), ..link::HeldTask::default() };
    let reregister = link::Reregister {
        agent_id: agent.clone(),
        agent: description,
        tasks: (0..TASKS).map(held).collect(),
        frameworks: Vec::new(),
        executors: Vec::new(),
        ..Default::default()
    };
    let body = Some(agent_frame::Body::Reregister(reregister));
    AgentFrame { epoch: 0, link: 0, body }
}

/// Registers an agent, subscribes a framework, and then re-registers the agent with its tasks.
async fn with_tasks(cluster: &TestService) -> (Agent, String, Events) {
    let _first = cluster.agent().await;
    let (stream, mut events) = cluster.subscribe(PROTOBUF).await;
    events.next().await.subscribed.unwrap();
    let state = cluster.until(|state| !state.agents.is_empty()).await;
    let known = state.agents.values().next().unwrap();
    let id = pb::AgentId { value: known.id.to_string() };
    let frame = reregistration(&id, (*known.description).clone());
    assert!(frame.encoded_len() > 2 * link::MAX_FRAME, "the message is too small to be split");

    let mut agent = cluster.connect();
    for part in link::split(frame) {
        let record = proto::recordio::encode(&part.encode_to_vec());
        agent.connection.write_all(&record).await.unwrap();
    }
    let answer = agent.next().await.body;
    assert!(matches!(answer, Some(master_frame::Body::Reregistered(_))), "{answer:?}");
    let has_all = |state: &Snapshot| state.agents.values().all(|agent| agent.tasks.len() == TASKS);
    assert_eq!(cluster.until(has_all).await.agents.len(), 1);
    (agent, stream, events)
}

#[tokio::test]
async fn an_agent_re_registers_with_ten_thousand_tasks_and_none_is_lost() {
    let cluster = cluster().await;
    let _all = with_tasks(&cluster).await;
}

/// Every task is reported twice: once for explicit and once for implicit reconciliation.
#[tokio::test]
async fn reconciling_ten_thousand_tasks_does_not_overflow_the_stream() {
    let cluster = cluster().await;
    let (agent, stream, mut events) = with_tasks(&cluster).await;
    let agent_id = cluster.until(|_| true).await.agents.keys().next().unwrap().to_string();
    let named = |number: usize| {
        json!({"task_id": {"value": format!("t.{number}")},
        "agent_id": {"value": agent_id}})
    };
    let framework = json!({"value": "m-0000"});
    for tasks in [(0..TASKS).map(named).collect(), Vec::new()] {
        let call =
            json!({"type": "RECONCILE", "framework_id": framework, "reconcile": {"tasks": tasks}});
        assert_eq!(cluster.post(Some(&stream), &call).await.0, 202);
    }
    // No event is read before all calls have been made.
    let revive = json!({"type": "REVIVE", "framework_id": framework});
    assert_eq!(cluster.post(Some(&stream), &revive).await.0, 202);
    let mut updates = 0;
    while updates < 2 * TASKS {
        if let Some(update) = events.next().await.update {
            assert_eq!(update.status.state(), pb::TaskState::TaskRunning);
            updates += 1;
        }
    }
    drop(agent);
}

#[tokio::test]
async fn an_incomplete_re_registration_closes_the_link_without_a_reply() {
    let cluster = cluster().await;
    let _first = cluster.agent().await;
    let state = cluster.until(|state| !state.agents.is_empty()).await;
    let known = state.agents.values().next().unwrap();
    let id = pb::AgentId { value: known.id.to_string() };
    let mut parts = link::split(reregistration(&id, (*known.description).clone()));
    parts.truncate(2);
    let pong = agent_frame::Body::Pong(link::Pong { sequence: 1, disk_used_percent: None });
    parts.push(AgentFrame { epoch: 0, link: 0, body: Some(pong) });
    let mut agent = cluster.connect();
    for part in parts {
        let record = proto::recordio::encode(&part.encode_to_vec());
        agent.connection.write_all(&record).await.unwrap();
    }
    let mut answer = Vec::new();
    let closed = agent.connection.read_to_end(&mut answer);
    tokio::time::timeout(TIMEOUT, closed).await.unwrap().unwrap();
    assert!(answer.is_empty(), "the master answered an incomplete message: {answer:?}");
}
