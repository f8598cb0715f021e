//! Tests of the whole service against a mock master. They use HTTP and keep the records on disk.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use axum::Router;
use axum::body::{Body, Bytes};
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use axum::routing::post;
use coordination::{Config, Election, Leadership, Node, NodeId};
use futures_util::StreamExt as _;
use marathon_core::command::{AppChange, ChangeApps};
use marathon_core::effect::Reply;
use marathon_core::instance::Condition;
use marathon_core::run_spec::RunSpec;
use marathon_core::{Command, Marathon, Snapshot, Start, records};
use model::{AppId, Instant};
use prost::Message as _;
use proto::mesos::v1::scheduler::call::Type as CallType;
use proto::mesos::v1::scheduler::{Call, Event};
use proto::recordio;
use serde_json::{Value, json};
use tokio::sync::{Mutex, mpsc};
use tokio_stream::wrappers::UnboundedReceiverStream;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::*;

mod suspended;

/// Longest wait for any condition in these tests.
const TIMEOUT: Duration = Duration::from_secs(30);

/// State that the mock master shares with its handler.
struct Master {
    calls: mpsc::UnboundedSender<(String, Call)>,
    /// The sending side of the newest event stream.
    stream: Mutex<Option<mpsc::UnboundedSender<Event>>>,
    /// Number of calls that are refused before one is accepted.
    calls_to_refuse: AtomicUsize,
}

struct TestService {
    master: Arc<Master>,
    calls: mpsc::UnboundedReceiver<(String, Call)>,
    node: Node,
    master_leads: Leadership,
    service: Service,
    stop: CancellationToken,
    tracker: TaskTracker,
}

async fn scheduler_api(
    State(master): State<Arc<Master>>,
    headers: HeaderMap,
    body: Bytes,
) -> Response {
    assert_eq!(headers[header::CONTENT_TYPE], "application/x-protobuf");
    let call = Call::decode(body).unwrap();
    let stream_id = headers.get("mesos-stream-id").map(|id| id.to_str().unwrap().to_owned());
    if call.r#type() != CallType::Subscribe {
        let left =
            master
                .calls_to_refuse
                .try_update(Ordering::Relaxed, Ordering::Relaxed, |left| left.checked_sub(1));
        if left.is_ok() {
            return (StatusCode::SERVICE_UNAVAILABLE, "Too many calls are waiting").into_response();
        }
        master.calls.send((stream_id.unwrap(), call)).unwrap();
        return StatusCode::ACCEPTED.into_response();
    }
    assert_eq!(stream_id, None);
    let (sender, events) = mpsc::unbounded_channel::<Event>();
    *master.stream.lock().await = Some(sender);
    master.calls.send((String::new(), call)).unwrap();
    let frames = UnboundedReceiverStream::new(events)
        .map(|event| Ok::<_, std::io::Error>(recordio::encode(&event.encode_to_vec())));
    let head = [
        (header::CONTENT_TYPE.as_str(), "application/x-protobuf"),
        ("mesos-stream-id", "stream-1"),
    ];
    (head, Body::from_stream(frames)).into_response()
}

impl TestService {
    async fn start(folder: &std::path::Path) -> Self {
        Self::start_with(folder, Arc::new(|| Clock.now())).await
    }

    async fn start_with(
        folder: &std::path::Path,
        boot_clock: Arc<dyn Fn() -> Instant + Send + Sync>,
    ) -> Self {
        let (calls, received) = mpsc::unbounded_channel();
        let master = Arc::new(Master {
            calls,
            stream: Mutex::new(None),
            calls_to_refuse: AtomicUsize::new(0),
        });
        let router = Router::new()
            .route("/api/v1/scheduler", post(scheduler_api))
            .with_state(master.clone());
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        let (stop, tracker) = (CancellationToken::new(), TaskTracker::new());
        let serving =
            axum::serve(listener, router).with_graceful_shutdown(stop.clone().cancelled_owned());
        tracker.spawn(async move { serving.await.unwrap() });

        let mut config = Config::new(NodeId(1), folder, || Clock.wall());
        config.segment_bytes = 1 << 20;
        config.boot_clock = boot_clock;
        let node = Node::start(config).await.unwrap();
        let session = node.session();
        let info = json!({"address": {"ip": "127.0.0.1", "port": port}});
        let leads = session.campaign(Election::Mesos, info.to_string().into()).await.unwrap();
        let config = MarathonConfig::new("127.0.0.1", 8080);
        // This history is neither written nor read.
        let (history, _) = store::open(store::Settings::new(folder.join("h"), Arc::new(|| 0)));
        let service = start(
            session,
            config,
            Clock,
            &tracker,
            stop.clone(),
            history,
            Backups::new(node.cluster(), folder),
        );
        Self { master, calls: received, node, master_leads: leads, service, stop, tracker }
    }

    async fn stop(self) {
        self.stop.cancel();
        self.tracker.close();
        *self.master.stream.lock().await = None;
        drop(self.master_leads);
        self.node.shutdown().await;
    }

    async fn event(&self, event: Value) {
        let event: Event = serde_json::from_value(event).unwrap();
        self.master.stream.lock().await.as_ref().unwrap().send(event).unwrap();
    }

    /// The next call of this type; other calls are skipped.
    async fn call(&mut self, expected: CallType) -> Call {
        let next = async {
            loop {
                let (stream_id, call) = self.calls.recv().await.unwrap();
                assert_eq!(stream_id == "stream-1", call.r#type() != CallType::Subscribe);
                if call.r#type() == expected {
                    return call;
                }
            }
        };
        tokio::time::timeout(TIMEOUT, next).await.unwrap_or_else(|_| panic!("no {expected:?}"))
    }

    async fn subscribed(&mut self) -> Call {
        let call = self.call(CallType::Subscribe).await;
        self.event(json!({"type": "SUBSCRIBED", "subscribed":
            {"framework_id": {"value": "M-0000"}, "heartbeat_interval_seconds": 15.0}}))
            .await;
        call
    }

    async fn ask(&self, change: AppChange) -> Reply {
        let changes = vec![change];
        let command = |request| {
            Command::ChangeApps(ChangeApps { request, changes, force: false, caller: None })
        };
        self.service.handle.ask(command).await.unwrap()
    }

    /// Waits until the stored state satisfies `condition`.
    async fn until(&self, what: &str, condition: impl Fn(&Snapshot) -> bool) -> Arc<Snapshot> {
        wait_for(what, || self.service.handle.snapshot().filter(|s| condition(s))).await
    }

    /// Waits for the state, which is only available while the lease is held.
    async fn snapshot(&self) -> Arc<Snapshot> {
        self.until("a snapshot", |_| true).await
    }

    /// The state that a process would recover if it started to lead now.
    fn stored(&self) -> Snapshot {
        let settings = MarathonConfig::new("127.0.0.1", 8080).core;
        let start =
            Start { generation: 0, settings, seed: 0, now: Clock.now(), wall: Clock.wall() };
        let stored = records::FOLDERS.map(|it| self.node.session().load(it));
        Marathon::recover(start, stored.iter().flat_map(|records| records.iter()))
            .unwrap()
            .snapshot()
    }
}

/// Calls `poll` until it returns a value.
async fn wait_for<T>(what: &str, poll: impl Fn() -> Option<T>) -> T {
    let found = async {
        loop {
            if let Some(found) = poll() {
                return found;
            }
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    tokio::time::timeout(TIMEOUT, found)
        .await
        .unwrap_or_else(|_| panic!("timed out while waiting for: {what}"))
}

fn nginx() -> RunSpec {
    let posted = json!({"id": "nginx", "cpus": 0.2, "mem": 32,
        "constraints": [["hostname", "UNIQUE", ""]],
        "container": {"type": "DOCKER", "docker": {"image": "docker.io/nginx", "network": "BRIDGE",
            "portMappings": [{"containerPort": 80, "hostPort": 0}]}}});
    RunSpec::parse(serde_json::from_value(posted).unwrap()).unwrap()
}

fn offer(id: &str) -> Value {
    json!({"type": "OFFERS", "offers": {"offers": [{"id": {"value": id},
        "framework_id": {"value": "M-0000"}, "agent_id": {"value": "M-S0"}, "hostname": "127.0.0.11",
        "allocation_info": {"role": "*"}, "resources": [
            {"name": "cpus", "type": "SCALAR", "scalar": {"value": 4.0}},
            {"name": "mem", "type": "SCALAR", "scalar": {"value": 1024.0}},
            {"name": "ports", "type": "RANGES", "ranges": {"range": [{"begin": 31000, "end": 32000}]}}]}]}})
}

fn running(task: &str) -> Value {
    json!({"type": "UPDATE", "update": {"status": {"task_id": {"value": task}, "state": "TASK_RUNNING",
        "agent_id": {"value": "M-S0"}, "uuid": "AAECAwQFBgcICQoLDA0ODw=="}}})
}

#[tokio::test]
async fn an_app_is_launched_through_the_scheduler_api_and_survives_a_restart() {
    let folder = tempfile::tempdir().unwrap();
    let nginx_id = AppId::parse("/nginx").unwrap();
    let mut cluster = TestService::start(folder.path()).await;
    let subscribe = cluster.subscribed().await;
    assert_eq!(subscribe.framework_id, None);
    cluster.until("registered", |snapshot| snapshot.framework.is_some()).await;
    let mut events = cluster.service.handle.events();

    let reply = cluster.ask(AppChange::Create(nginx())).await;
    assert!(matches!(reply, Reply::Deploying(_)), "{reply:?}");
    assert_eq!(
        cluster.snapshot().await.deployments.len(),
        1,
        "the snapshot must contain the client's own change"
    );
    cluster.call(CallType::Revive).await;
    cluster.event(offer("M-O1")).await;
    let accept = cluster.call(CallType::Accept).await.accept.unwrap();
    assert_eq!(accept.offer_ids[0].value, "M-O1");
    let task = &accept.operations[0].launch.as_ref().unwrap().task_infos[0];
    assert_eq!(task.name, "nginx");
    let task = task.task_id.value.clone();
    cluster.event(running(&task)).await;
    let acknowledge = cluster.call(CallType::Acknowledge).await.acknowledge.unwrap();
    assert_eq!((acknowledge.task_id.value.as_str(), acknowledge.uuid.len()), (task.as_str(), 16));
    let done = |snapshot: &Snapshot| {
        snapshot.deployments.is_empty() && snapshot.apps[&nginx_id].counts.running == 1
    };
    cluster.until("deployed", done).await;
    let mut first = tokio::time::timeout(TIMEOUT, events.next()).await.unwrap().unwrap();
    // The test subscribed to events after a snapshot showed that Marathon had registered. But Marathon publishes a
    // snapshot before it publishes the corresponding events, so the test may still receive the registration event. Skip
    // that event.
    if first.event_type() == "scheduler_registered_event" {
        first = tokio::time::timeout(TIMEOUT, events.next()).await.unwrap().unwrap();
    }
    assert_eq!(first.event_type(), "group_change_success");
    // The instance's record is written in the background. Wait until it is on disk before stopping the cluster.
    let is_written = || {
        let stored = cluster.stored();
        stored.instances_of(&nginx_id).any(|instance| instance.condition == Condition::Running)
    };
    wait_for("the running instance is written", || is_written().then_some(())).await;
    cluster.stop().await;

    let mut cluster = TestService::start(folder.path()).await;
    let subscribe = cluster.subscribed().await;
    assert_eq!(
        subscribe.framework_id.unwrap().value,
        "M-0000",
        "it must subscribe as the same framework"
    );
    let reconcile = cluster.call(CallType::Reconcile).await.reconcile.unwrap();
    assert_eq!(reconcile.tasks[0].task_id.value, task);
    let snapshot = cluster.until("recovered", |snapshot| !snapshot.apps.is_empty()).await;
    assert_eq!(snapshot.apps[&nginx_id].counts.running, 1);
    let instance = snapshot.instances_of(&nginx_id).next().unwrap();
    assert_eq!(instance.condition, Condition::Running);
    cluster.stop().await;
}

#[tokio::test]
async fn marathon_resubscribes_and_reconciles_after_a_broken_stream() {
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = TestService::start(folder.path()).await;
    cluster.subscribed().await;
    cluster.until("registered", |snapshot| snapshot.master.is_some()).await;
    *cluster.master.stream.lock().await = None;
    let subscribe = cluster.subscribed().await;
    assert_eq!(subscribe.framework_id.unwrap().value, "M-0000");
    cluster.call(CallType::Reconcile).await;
    cluster.until("registered again", |snapshot| snapshot.master.is_some()).await;
    let leader = wait_for("a leader", || cluster.service.handle.leader()).await;
    assert_eq!(leader, "127.0.0.1:8080");
    cluster.stop().await;
}

#[tokio::test]
async fn calls_to_a_busy_master_are_retried_without_resubscribing() {
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = TestService::start(folder.path()).await;
    cluster.master.calls_to_refuse.store(4, Ordering::Relaxed);
    cluster.subscribed().await;
    // The calls arrive in order, none is missing, and none of them is a SUBSCRIBE.
    let mut calls = Vec::new();
    while calls.last() != Some(&CallType::Reconcile) {
        let call = tokio::time::timeout(TIMEOUT, cluster.calls.recv()).await.unwrap().unwrap();
        calls.push(call.1.r#type());
    }
    assert!(!calls.contains(&CallType::Subscribe), "{calls:?}");
    assert_eq!(cluster.master.calls_to_refuse.load(Ordering::Relaxed), 0);
    assert!(cluster.snapshot().await.master.is_some());
    cluster.stop().await;
}

#[tokio::test]
async fn a_message_from_an_executor_becomes_an_event() {
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = TestService::start(folder.path()).await;
    cluster.subscribed().await;
    let mut events = cluster.service.handle.events();
    let message =
        json!({"agent_id": {"value": "M-S0"}, "executor_id": {"value": "e"}, "data": "Af8="});
    cluster.event(json!({"type": "MESSAGE", "message": message})).await;
    let mut event = Value::Null;
    while event["eventType"] != "framework_message_event" {
        event = json!(tokio::time::timeout(TIMEOUT, events.next()).await.unwrap().unwrap());
    }
    assert_eq!((&event["slaveId"], &event["message"]), (&json!("M-S0"), &json!([1, -1])));
    cluster.stop().await;
}

#[tokio::test]
async fn the_volumes_that_a_leader_of_the_previous_release_has_recorded_are_found() {
    let folder = tempfile::tempdir().unwrap();
    let cluster = TestService::start(folder.path()).await;
    cluster.snapshot().await;
    let set = json!({"label": "db.instance-1", "app": "/db", "instance": "db.instance-1", "incarnation": 2,
        "agent": "S0", "host": "h", "attributes": [], "volumes": [{"id": "db#data#1", "name": "data", "size": 1}],
        "footprint": [0, 0, 0], "ports": [], "created_at": 5, "turn": 1, "was_running": true, "is_confirmed": true,
        "standing": "Held"})
    .to_string();
    // The variant 0, and the text after its length.
    let mut record = vec![0];
    prost::encode_length_delimiter(set.len(), &mut record).unwrap();
    record.extend(set.bytes());
    let write = model::RecordWrite::put("/marathon-extensions/residences/db.instance-1", record);
    let session = cluster.node.session();
    session.write(&cluster.master_leads.fence, vec![write]).await.unwrap();
    assert_eq!(recorded_volumes(&session, &"S0".into()), ["db#data#1".into()]);
    cluster.stop().await;
}
