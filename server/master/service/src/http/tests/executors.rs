//! Custom executors over the scheduler API and the agent's link.

use web::auth::policy::Action;
use web::auth::policy::samples::{self, OTHER, SHOP, bare_call, denied, deployer, user};
use web::auth::{Caller, Role};

use super::*;

/// A framework with an offer of the only agent.
struct Scheduler {
    stream: String,
    events: Events,
    offer: pb::Offer,
}

impl Scheduler {
    async fn start(cluster: &TestService) -> (Self, Agent) {
        let agent = cluster.agent().await;
        let (stream, mut events) = cluster.subscribe(PROTOBUF).await;
        let offer = loop {
            if let Some(mut offers) = events.next().await.offers {
                break offers.offers.remove(0);
            }
        };
        (Self { stream, events, offer }, agent)
    }

    fn task(&self, id: &str, executor: &str, user: &str) -> Value {
        json!({"name": "t", "task_id": {"value": id}, "agent_id": self.offer.agent_id,
            "resources": [{"name": "mem", "type": "SCALAR", "scalar": {"value": 0.01}}],
            "executor": {"executor_id": {"value": executor}, "command": {"value": "run", "user": user}}})
    }

    async fn launch(&self, cluster: &TestService, caller: Caller, tasks: Vec<Value>) {
        let accept = json!({"type": "ACCEPT", "framework_id": self.offer.framework_id, "accept": {
            "offer_ids": [self.offer.id], "operations": [{"type": "LAUNCH", "launch": {"task_infos": tasks}}]}});
        let request = TestService::call(Some(&self.stream)).extension(caller);
        assert_eq!(cluster.send(request, accept.to_string()).await.status(), 202);
    }

    async fn update(&mut self) -> pb::TaskStatus {
        loop {
            if let Some(update) = self.events.next().await.update {
                return update.status;
            }
        }
    }
}

/// The agent reads nothing until the master has handled the whole call.
#[tokio::test]
async fn one_accept_runs_ten_thousand_tasks_on_one_executor() {
    const TASKS: usize = 10_000;
    let cluster = cluster().await;
    let (mut scheduler, mut agent) = Scheduler::start(&cluster).await;
    let tasks = (0..TASKS).map(|n| scheduler.task(&format!("t{n}"), "e", "")).collect();
    scheduler.launch(&cluster, Caller::default(), tasks).await;
    for _ in 0..TASKS {
        let Some(master_frame::Body::RunTask(run)) = agent.next().await.body else { panic!() };
        assert_eq!(run.executor_launch_id(), "m-L0");
        let status = pb::TaskStatus {
            task_id: run.task.task_id,
            state: TaskState::Finished.number(),
            uuid: Some(Bytes::copy_from_slice(uuid::Uuid::new_v4().as_bytes())),
            ..pb::TaskStatus::default()
        };
        let (framework_id, latest_state) = (scheduler.offer.framework_id.clone(), status.state);
        let update = link::UpdateStatus { framework_id, status, latest_state };
        agent.send(agent_frame::Body::UpdateStatus(update)).await;
    }
    for _ in 0..TASKS {
        let status = scheduler.update().await;
        let call = json!({"type": "ACKNOWLEDGE", "framework_id": scheduler.offer.framework_id,
        "acknowledge": call::Acknowledge {
            agent_id: scheduler.offer.agent_id.clone(),
            task_id: status.task_id,
            uuid: status.uuid.unwrap(),
        }});
        assert_eq!(cluster.post(Some(&scheduler.stream), &call).await.0, 202);
    }
    let state = cluster.until(|state| state.tasks().next().is_none()).await;
    assert_eq!((state.counters.tasks_finished, state.executors().count()), (10_000, 1));
}

#[tokio::test]
async fn the_acls_decide_as_which_user_an_executor_may_run() {
    let cluster = cluster().await;
    let (mut scheduler, _agent) = Scheduler::start(&cluster).await;
    let tasks = vec![scheduler.task("a", "a", "spark"), scheduler.task("b", "b", "www")];
    scheduler.launch(&cluster, denied(Action::RunTask, Some("www")), tasks).await;
    assert_eq!(scheduler.update().await.message(), "Not authorized to launch as user 'www'");
    cluster.until(|state| state.executors().count() == 1).await;
}

#[tokio::test]
async fn responses_list_only_the_executors_that_the_caller_may_see() {
    let cluster = cluster().await;
    let (scheduler, _agent) = Scheduler::start(&cluster).await;
    let [shop, other] = [SHOP, OTHER].map(|task| format!("marathon-{task}"));
    let tasks = vec![scheduler.task(SHOP, &shop, "www"), scheduler.task(OTHER, &other, "")];
    scheduler.launch(&cluster, Caller::default(), tasks).await;
    cluster.until(|state| state.executors().count() == 2).await;
    let in_state = "/get_state/get_executors/executors";
    for (caller, expected) in [
        (user(Role::Viewer), [true, true]),
        (deployer(), [true, false]),
        (denied(Action::ViewExecutor, Some("www")), [false, true]),
        (denied(Action::ViewExecutor, Some("root")), [true, false]),
        (denied(Action::ViewFramework, Some("root")), [false, false]),
    ] {
        for (target, path) in [
            ("/state".to_owned(), "/frameworks/0/executors".to_owned()),
            (bare_call("GET_EXECUTORS"), "/get_executors/executors".to_owned()),
            (bare_call("GET_STATE"), in_state.to_owned()),
            (bare_call("SUBSCRIBE"), format!("/subscribed{in_state}")),
        ] {
            let request = samples::request(&caller, &target);
            let response = cluster.router.clone().oneshot(request).await.unwrap();
            let answer: Value = if target.contains("SUBSCRIBE") {
                let decoder = Decoder::new(1 << 20);
                let mut events = Events { body: response.into_body(), decoder, is_json: true };
                json!(events.record::<pb::master::Event>().await)
            } else {
                serde_json::from_slice(&body(response).await).unwrap()
            };
            let listed = json!(answer.pointer(&path)).to_string();
            assert_eq!(
                [&shop, &other].map(|id| listed.contains(id)),
                expected,
                "{target} {caller:?}"
            );
        }
    }
}
