//! What the readers of event streams cost, and how events are divided into chunks.

use fixtures::cost::{assert_proportional, in_use};
use proto::mesos::v1::master as api;
use tokio::net::TcpSocket;
use web::streams::Budget;

use super::operator::subscribe;
use super::*;

fixtures::count_allocations!();

/// Has an agent return with `count` tasks, each with a label of `bytes`. Returns the open connections.
async fn fill(cluster: &TestService, count: usize, bytes: usize) -> ([Agent; 2], Events) {
    let (_, mut framework) = cluster.subscribe(PROTOBUF).await;
    let framework_id = framework.next().await.subscribed.unwrap().framework_id;
    let first = cluster.agent().await;
    let state = cluster.until(|state| !state.agents.is_empty()).await;
    let known = state.agents.values().next().unwrap();
    let agent_id = pb::AgentId { value: known.id.to_string() };
    let task = |number: usize| {
        let task = json!({"name": "t", "task_id": {"value": format!("t{number}")},
            "framework_id": framework_id, "agent_id": agent_id, "state": "TASK_RUNNING",
            "labels": {"labels": [{"key": "long", "value": "x".repeat(bytes)}]}});
        link::HeldTask { task: serde_json::from_value(task).unwrap(), ..link::HeldTask::default() }
    };
    let reregister = link::Reregister {
        tasks: (0..count).map(task).collect(),
        agent_id,
        agent: (*known.description).clone(),
        frameworks: Vec::new(),
        executors: Vec::new(),
        ..Default::default()
    };
    let mut agent = cluster.connect();
    agent.send(agent_frame::Body::Reregister(reregister)).await;
    // The agent is offered anew, and after that the state stays as it is.
    cluster.until(|state| state.tasks().count() == count && !state.offers.is_empty()).await;
    ([first, agent], framework)
}

async fn chunk(events: &mut Events) -> Bytes {
    events.body.frame().await.unwrap().unwrap().into_data().unwrap()
}

/// The one record of which `chunk` consists.
fn only_record(chunk: &Bytes) -> Bytes {
    let mut decoder = Decoder::new(usize::MAX);
    decoder.feed(chunk);
    let record = decoder.next_frame().unwrap().unwrap();
    assert_eq!(proto::recordio::encode(&record).len(), chunk.len());
    record
}

#[test]
fn many_subscribers_share_the_state() {
    assert_proportional(4, async |size, meter| {
        let cluster = cluster().await;
        let _open = fill(&cluster, size, 50_000).await;
        let mut stalled = Vec::new();
        meter.start();
        for _ in 0..size {
            let mut events = subscribe(&cluster, JSON).await;
            let unsent = chunk(&mut events).await;
            assert!(unsent.len() > size * 50_000);
            stalled.push((unsent, events));
        }
        meter.allocated("subscribing");
    });
}

#[tokio::test]
async fn subscribers_share_only_the_same_state_in_the_same_encoding() {
    let cluster = cluster().await;
    let before = chunk(&mut subscribe(&cluster, JSON).await).await;
    let _open = fill(&cluster, 1, 1).await;
    let json = chunk(&mut subscribe(&cluster, JSON).await).await;
    let protobuf = chunk(&mut subscribe(&cluster, PROTOBUF).await).await;
    let read = |chunk| serde_json::from_slice::<api::Event>(&only_record(chunk)).unwrap();
    let events = [read(&before), read(&json), api::Event::decode(only_record(&protobuf)).unwrap()];
    let states = events.map(|event| event.subscribed.unwrap().get_state.unwrap());
    assert_eq!(states.map(|state| state.get_tasks.unwrap().tasks.len()), [0, 1, 1]);
}

#[tokio::test]
async fn stalled_subscribers_are_disconnected_and_their_memory_is_freed() {
    // More than the kernel buffers for a connection.
    const STATE: usize = 8 << 20;
    let mut follower = follower();
    follower.router = Router::new();
    let budget = Budget::new(STATE / 2);
    Arc::get_mut(&mut follower.shared).unwrap().config.stream_budget = budget.clone();
    follower.router = router(Arc::clone(&follower.shared), Router::new());
    let cluster = elect(follower, InstantJournal).await;
    let _open = fill(&cluster, 16, STATE / 16).await;
    let listener = web::listen::bind("127.0.0.1:0".parse().unwrap()).await.unwrap();
    let address = listener.local_addr().unwrap();
    let site = web::Site::new(cluster.router.clone(), web::Access::default());
    let tracker = &cluster.shared.tracker;
    tracker.spawn(web::listen::serve(listener, site, tracker.clone(), cluster.stop.clone()));

    let (before, mut open) = (in_use(), Vec::new());
    for _ in 0..6 {
        // A new framework changes the state, so that the subscribers cannot share it.
        let (_, mut framework) = cluster.subscribe(PROTOBUF).await;
        framework.next().await.subscribed.unwrap();
        let socket = TcpSocket::new_v4().unwrap();
        socket.set_recv_buffer_size(4 << 10).unwrap();
        let mut client = socket.connect(address).await.unwrap();
        let call = r#"{"type":"SUBSCRIBE"}"#;
        let request = format!(
            "POST /api/v1 HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: {JSON}\r\nAccept: {PROTOBUF}\r\n\
             Content-Length: {}\r\n\r\n{call}",
            call.len()
        );
        client.write_all(request.as_bytes()).await.unwrap();
        client.read_exact(&mut [0; 1_000]).await.unwrap();
        open.push((framework, client));
    }
    let state = cluster.until(|state| state.subscribers == 1).await;
    assert!(state.frameworks.values().all(|framework| framework.is_connected()));
    assert!(budget.used() > STATE, "the newest one still gets a state that exceeds the budget");
    let kept = in_use() - before;
    assert!(kept < 3 * STATE, "{kept} bytes");
}

#[tokio::test]
async fn each_event_is_a_chunk_of_its_own() {
    let cluster = cluster().await;
    let mut operator = subscribe(&cluster, JSON).await;
    let (_, mut framework) = cluster.subscribe(JSON).await;
    let _agent = cluster.agent().await;
    cluster.until(|state| !state.offers.is_empty()).await;
    for (events, last) in [(&mut framework, "OFFERS"), (&mut operator, "FRAMEWORK_ADDED")] {
        for expected in ["SUBSCRIBED", "HEARTBEAT", last] {
            let event: Value = serde_json::from_slice(&only_record(&chunk(events).await)).unwrap();
            assert_eq!(event["type"], expected);
        }
    }
}
