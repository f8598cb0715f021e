//! Schedulers that speak libprocess. The test plays their drivers, on real sockets.

mod logins;

use master_core::Connection;
use prost::Name;
use proto::mesos::internal::*;
use web::libprocess::samples::Process;
use web::libprocess::{MASTER, Message};

use super::*;

impl TestService {
    async fn deliver(&self, from: &Process, message: Message) -> (u16, String) {
        let response = self.router.clone().oneshot(from.request(MASTER, message)).await;
        status_and_text(response.unwrap()).await
    }

    async fn tell(&self, from: &Process, content: &impl Name) -> u16 {
        self.deliver(from, Message::of(content)).await.0
    }

    /// Registers a new framework.
    async fn driver(&self) -> (Process, pb::FrameworkId) {
        let mut driver = Process::listen().await;
        assert_eq!(self.tell(&driver, &registration()).await, 202);
        let id = driver.next::<FrameworkRegisteredMessage>().await.framework_id;
        (driver, id)
    }
}

fn registration() -> RegisterFrameworkMessage {
    let info = json!({"user": "root", "name": "old", "failover_timeout": 600});
    RegisterFrameworkMessage { framework: serde_json::from_value(info).unwrap() }
}

fn reregistration(id: &pb::FrameworkId, failover: bool) -> ReregisterFrameworkMessage {
    let framework = pb::FrameworkInfo { id: Some(id.clone()), ..registration().framework };
    ReregisterFrameworkMessage { framework, failover }
}

fn revival(id: &pb::FrameworkId) -> ReviveOffersMessage {
    ReviveOffersMessage { framework_id: id.clone(), roles: Vec::new() }
}

fn v0_call(content: &impl prost::Message) -> Message {
    Message { name: "mesos.scheduler.Call".to_owned(), body: content.encode_to_vec().into() }
}

fn task(offer: &pb::Offer) -> pb::TaskInfo {
    let task = json!({"name": "t", "task_id": {"value": "t"}, "agent_id": offer.agent_id,
        "resources": offer.resources, "executor": {"executor_id": {"value": "e"}, "command": {"value": "run"}}});
    serde_json::from_value(task).unwrap()
}

fn launch(offer: &pb::Offer) -> LaunchTasksMessage {
    let (framework_id, offer_ids) = (offer.framework_id.clone(), vec![offer.id.clone()]);
    LaunchTasksMessage { framework_id, offer_ids, tasks: vec![task(offer)], filters: None }
}

#[tokio::test]
async fn a_scheduler_launches_acknowledges_reconciles_messages_and_kills() {
    let cluster = cluster().await;
    let mut agent = cluster.agent().await;
    let (mut driver, framework_id) = cluster.driver().await;
    let ResourceOffersMessage { offers, pids } = driver.next().await;
    assert_eq!(pids, ["slave(1)@127.0.0.21:5051"]);
    let shown = cluster.get_json("/state").await["frameworks"][0]["pid"].take();
    assert!(shown.as_str().is_some_and(|it| it.contains("@127.0.0.1:")), "{shown}");
    assert_eq!(cluster.tell(&driver, &launch(&offers[0])).await, 202);
    let Some(master_frame::Body::RunTask(run)) = agent.next().await.body else { panic!() };

    let (task_id, agent_id, uuid) = (run.task.task_id, run.task.agent_id, Bytes::from(vec![7; 16]));
    let state = TaskState::Running.number();
    let status = pb::TaskStatus {
        task_id: task_id.clone(),
        agent_id: Some(agent_id.clone()),
        state,
        uuid: Some(uuid.clone()),
        ..Default::default()
    };
    let update =
        link::UpdateStatus { framework_id: framework_id.clone(), status, latest_state: state };
    agent.send(agent_frame::Body::UpdateStatus(update)).await;
    let StatusUpdateMessage { update, pid } = driver.next().await;
    assert_eq!((update.uuid.as_ref(), update.agent_id.as_ref()), (Some(&uuid), Some(&agent_id)));
    assert_eq!(pid.as_deref(), Some("master@10.0.0.11:5050"), "or the driver does not acknowledge");
    let ids = || (agent_id.clone(), framework_id.clone(), task_id.clone());
    let acknowledgement = {
        let (agent_id, framework_id, task_id) = ids();
        StatusUpdateAcknowledgementMessage { agent_id, framework_id, task_id, uuid }
    };
    assert_eq!(cluster.tell(&driver, &acknowledgement).await, 202);
    assert!(matches!(agent.next().await.body, Some(master_frame::Body::AcknowledgeUpdate(_))));

    let query = ReconcileTasksMessage { framework_id: ids().1, statuses: vec![update.status] };
    assert_eq!(cluster.tell(&driver, &query).await, 202);
    let StatusUpdateMessage { update, pid } = driver.next().await;
    assert_eq!((update.status.state, update.uuid, pid), (state, None, None));

    let (agent_id, framework_id, task_id) = ids();
    let executor_id = pb::ExecutorId { value: "e".to_owned() };
    let message =
        FrameworkToExecutorMessage { agent_id, framework_id, executor_id, data: "ping".into() };
    assert_eq!(cluster.tell(&driver, &message).await, 202);
    let Some(master_frame::Body::ExecutorMessage(ping)) = agent.next().await.body else { panic!() };
    agent.send(agent_frame::Body::ExecutorMessage(ping)).await;
    assert_eq!(driver.next::<ExecutorToFrameworkMessage>().await.data, "ping");

    let kill = KillTaskMessage { framework_id: message.framework_id, task_id, kill_policy: None };
    assert_eq!(cluster.tell(&driver, &kill).await, 202);
    assert!(matches!(agent.next().await.body, Some(master_frame::Body::KillTask(_))));
    let teardown = UnregisterFrameworkMessage { framework_id: kill.framework_id };
    assert_eq!(cluster.tell(&driver, &teardown).await, 202);
    cluster.until(|state| state.completed_frameworks.len() == 1).await;
}

#[tokio::test]
async fn a_v0_subscription_keeps_its_suppressed_roles() {
    let cluster = cluster().await;
    let _agent = cluster.agent().await;
    let (mut driver, framework_info) = (Process::listen().await, registration().framework);
    let suppressed_roles = vec!["*".to_owned()];
    let subscribe = subscribe_call::Subscribe {
        framework_info,
        force: Some(true),
        suppressed_roles,
        offer_constraints: None,
    };
    let message = v0_call(&SubscribeCall { subscribe: Some(subscribe) });
    assert_eq!(cluster.deliver(&driver, message).await.0, 202);
    let id = driver.next::<FrameworkRegisteredMessage>().await.framework_id;
    let (mut other, other_id) = cluster.driver().await;
    let offer = other.next::<ResourceOffersMessage>().await.offers.remove(0);

    let revive: Call =
        serde_json::from_value(json!({"type": "REVIVE", "framework_id": id})).unwrap();
    assert_eq!(cluster.deliver(&driver, v0_call(&revive)).await.0, 202);
    // An aborted driver gives its offers back.
    assert_eq!(
        cluster.tell(&other, &DeactivateFrameworkMessage { framework_id: other_id }).await,
        202
    );
    assert_eq!(driver.next::<ResourceOffersMessage>().await.offers[0].agent_id, offer.agent_id);
}

#[tokio::test]
async fn a_repeated_subscription_makes_no_second_framework_and_replaces_missed_offers() {
    let cluster = cluster().await;
    let _agent = cluster.agent().await;
    let (mut driver, id) = cluster.driver().await;
    let missed = driver.next::<ResourceOffersMessage>().await.offers.remove(0);
    assert_eq!(cluster.tell(&driver, &registration()).await, 202);
    assert_eq!(driver.next::<FrameworkRegisteredMessage>().await.framework_id, id);

    assert_eq!(cluster.tell(&driver, &reregistration(&id, false)).await, 202);
    driver.next::<FrameworkReregisteredMessage>().await;
    assert_eq!(driver.next::<RescindResourceOfferMessage>().await.offer_id, missed.id);
    assert_ne!(driver.next::<ResourceOffersMessage>().await.offers[0].id, missed.id);
    assert_eq!(cluster.until(|_| true).await.frameworks.len(), 1);
}

#[tokio::test]
async fn a_new_scheduler_replaces_the_old_one_which_cannot_come_back() {
    let cluster = cluster().await;
    let (mut old, id) = cluster.driver().await;
    let mut new = Process::listen().await;
    assert_eq!(cluster.tell(&new, &revival(&id)).await, 403);
    assert_eq!(cluster.tell(&new, &reregistration(&id, true)).await, 202);
    assert_eq!(new.next::<FrameworkRegisteredMessage>().await.framework_id, id);
    assert_eq!(old.next::<FrameworkErrorMessage>().await.message, "Framework failed over");
    assert_ne!(cluster.tell(&old, &revival(&id)).await, 202);

    let mut cut_off = Process::listen().await;
    assert_eq!(cluster.tell(&cut_off, &reregistration(&id, false)).await, 400);
    assert_eq!(cut_off.next::<FrameworkErrorMessage>().await.message, "Framework failed over");
    assert_eq!(cluster.tell(&new, &revival(&id)).await, 202);
}

#[tokio::test]
async fn a_broken_link_disconnects_the_framework_and_its_next_call_says_so() {
    let cluster = cluster().await;
    let (mut driver, id) = cluster.driver().await;
    driver.hang_up();
    let connection = |state: &Snapshot| state.frameworks[&*id.value].connection.clone();
    cluster.until(|state| matches!(connection(state), Connection::Disconnected(_))).await;
    assert_eq!(cluster.tell(&driver, &revival(&id)).await, 403);
    assert_eq!(driver.next::<FrameworkErrorMessage>().await.message, "Framework disconnected");
    assert_eq!(cluster.tell(&driver, &reregistration(&id, false)).await, 202);
    driver.next::<FrameworkReregisteredMessage>().await;
}

#[tokio::test]
async fn only_the_schedulers_own_machine_may_accept_without_a_stream_id() {
    let cluster = cluster().await;
    let _agent = cluster.agent().await;
    let (_driver, id) = cluster.driver().await;
    for (ip, kind, status) in [(2, "ACCEPT", 400), (1, "TEARDOWN", 400), (1, "ACCEPT", 202)] {
        let client = axum::extract::ConnectInfo(std::net::SocketAddr::from(([127, 0, 0, ip], 9)));
        let call = json!({"type": kind, "framework_id": id, "accept": {}}).to_string();
        assert_eq!(
            cluster.send(TestService::call(None).extension(client), call).await.status(),
            status
        );
    }
}

#[tokio::test]
async fn what_cannot_work_is_refused_with_the_reason_and_changes_nothing() {
    let (full, is_full) = watch::channel(None);
    let cluster = cluster_on(InstantJournal, coordination::Storage::new(is_full)).await;
    let mut driver = Process::listen().await;
    let register = Message::of(&registration());
    let refused = async |cluster: &TestService, message: Message, status: u16, text: &str| {
        let answer = cluster.deliver(&driver, message).await;
        assert!(answer.0 == status && answer.1.contains(text), "{answer:?}");
    };
    refused(&follower(), register.clone(), 503, "zk://").await;
    refused(&cluster, Message::of(&RunTaskMessage::default()), 404, "RunTaskMessage").await;
    refused(&cluster, Message { body: vec![0xff].into(), ..register.clone() }, 400, "parse").await;
    refused(&cluster, Message { body: vec![0; 2 << 20].into(), ..register.clone() }, 413, "1 MiB")
        .await;
    full.send_replace(Some(NoSpace::DiskFull));
    refused(&cluster, register.clone(), 503, "the disk is full").await;
    full.send_replace(None);
    let mut invalid = registration();
    invalid.framework.failover_timeout = Some(-1.0);
    refused(&cluster, Message::of(&invalid), 400, "failover_timeout").await;
    for reason in ["1 MiB", "failover_timeout"] {
        assert!(driver.next::<FrameworkErrorMessage>().await.message.contains(reason));
    }

    // Nothing listens on this address.
    let mut request = driver.request(MASTER, register);
    let client = std::net::SocketAddr::from(([127, 0, 0, 251], 9));
    request.extensions_mut().insert(axum::extract::ConnectInfo(client));
    let (status, text) =
        status_and_text(cluster.router.clone().oneshot(request).await.unwrap()).await;
    assert!(
        status == 400 && text.contains("(in mesos-go, BindingAddress) to 127.0.0.251"),
        "{text}"
    );
    assert!(cluster.until(|_| true).await.frameworks.is_empty());
}
