//! Roles and ACLs on the master's port.

use proto::mesos::v1::master as api;
use web::auth::policy::Action;
use web::auth::policy::samples::{
    self, OTHER, SHOP, bare_call, denied, deployer, matrix, under, user,
};
use web::auth::{Caller, Identity, Role};

use super::*;

pub(super) async fn request_as(cluster: &TestService, caller: &Caller, target: &str) -> Response {
    cluster.router.clone().oneshot(samples::request(caller, target)).await.unwrap()
}

pub(super) async fn scheduler_call(
    cluster: &TestService,
    caller: &Caller,
    stream: Option<&str>,
    call: &Value,
) -> Response {
    let request = TestService::call(stream).header(header::ACCEPT, JSON).extension(caller.clone());
    cluster.send(request, call.to_string()).await
}

fn events_of(response: Response) -> Events {
    Events { body: response.into_body(), decoder: Decoder::new(1 << 20), is_json: true }
}

/// Launches one task per (id, user) pair, in a framework whose user is root. Returns the open connections.
async fn launch(cluster: &TestService, caller: &Caller, tasks: &[(&str, &str)]) -> (Agent, Events) {
    let agent = cluster.agent().await;
    let (stream, mut events) = cluster.subscribe(JSON).await;
    let offer = loop {
        if let Some(mut offers) = events.next().await.offers {
            break offers.offers.remove(0);
        }
    };
    let resources =
        model::v1::resources_to_v1(&model::Resources::parse("cpus:1;mem:32").unwrap(), None);
    let task = |(id, user): &(&str, &str)| {
        json!({"name": "web", "task_id": {"value": id}, "agent_id": offer.agent_id,
            "resources": resources, "command": {"value": "true", "user": user}})
    };
    let tasks: Vec<_> = tasks.iter().map(task).collect();
    let accept = json!({"type": "ACCEPT", "framework_id": offer.framework_id, "accept": {
        "offer_ids": [offer.id], "operations": [{"type": "LAUNCH", "launch": {"task_infos": tasks}}]}});
    assert_eq!(scheduler_call(cluster, caller, Some(&stream), &accept).await.status(), 202);
    (agent, events)
}

#[tokio::test]
async fn every_route_and_call_enforces_its_role_and_acl() {
    let mut cluster = cluster().await;
    let paths = [wire::members::PATH, wire::members::BACKUP_PATH, "/ekiden/v1/unlisted"];
    let extra_routes =
        paths.into_iter().fold(Router::new(), |all, path| all.route(path, any(|| async {})));
    cluster.router = router(Arc::clone(&cluster.shared), extra_routes);
    let table: &[(&str, bool, &[Action])] = &[
        ("/state, /state-summary, /slaves, /frameworks, /tasks, /roles, /quota", false, &[]),
        ("/health, /version, /redirect, /help, /system/stats.json, /nothing", false, &[]),
        ("/ekiden/v1/version, /ekiden/v1/directory, /ekiden/v1/members", false, &[]),
        ("GET_STATE, GET_TASKS, GET_AGENTS, GET_ROLES, GET_MASTER, SUBSCRIBE", false, &[]),
        ("/flags, /master/%66lags/x, GET_FLAGS", false, &[Action::ViewFlags]),
        ("/metrics, /metrics/snapshot, GET_METRICS", false, &[Action::GetEndpoint]),
        ("/files/debug, /logging/toggle", false, &[Action::GetEndpoint]),
        (
            "/maintenance/schedule, GET_MAINTENANCE_SCHEDULE",
            false,
            &[Action::GetMaintenanceSchedule],
        ),
        ("/maintenance/status, GET_MAINTENANCE_STATUS", false, &[Action::GetMaintenanceStatus]),
        ("/logging/toggle?level=1", true, &[Action::GetEndpoint, Action::SetLogLevel]),
        ("SET_LOGGING_LEVEL", true, &[Action::SetLogLevel]),
        (
            "/files/read, /files/browse, /files/download, LIST_FILES, READ_FILE",
            true,
            &[Action::AccessLog],
        ),
        ("PUT /weights, POST /machine/down, POST /ekiden/v1/drain/cancel", true, &[]),
        ("TEARDOWN", true, &[Action::TeardownFramework]),
        ("POST /teardown, POST /api/v1/scheduler, POST /quota", true, &[]),
        ("POST /reserve, POST /unreserve, POST /create-volumes, POST /destroy-volumes", true, &[]),
        ("DELETE /quota/db", true, &[Action::UpdateQuota]),
        ("/ekiden/v1/agent-link", true, &[Action::RegisterAgent]),
        ("/registrar(1)/registry, POST /ekiden/v1/members", true, &[Action::Administer]),
        ("/ekiden/v1/backup, /ekiden/v1/unlisted", true, &[Action::Administer]),
    ];
    for &(targets, is_for_operators, needs) in table {
        for (caller, is_refused) in matrix(is_for_operators, needs) {
            for name in targets.split(", ") {
                let target = if name.contains('/') { name.to_owned() } else { bare_call(name) };
                let status = request_as(&cluster, &caller, &target).await.status();
                assert_eq!(status == 403, is_refused, "{name}: {status} for {caller:?}");
            }
        }
    }
}

#[tokio::test]
async fn responses_show_only_what_the_caller_may_see() {
    let cluster = cluster().await;
    let _open = launch(&cluster, &Caller::default(), &[(OTHER, ""), (SHOP, "www")]).await;
    let state = cluster.until(|state| state.tasks().count() == 2).await;
    assert!(Arc::ptr_eq(&state, &visible(&user(Role::Viewer), &state)));
    for (caller, expected) in [
        (user(Role::Viewer), [true, true]),
        (deployer(), [true, false]),
        (denied(Action::ViewTask, Some("www")), [false, true]),
        (denied(Action::ViewTask, Some("root")), [true, false]),
        (denied(Action::ViewFramework, Some("root")), [false, false]),
    ] {
        let calls = ["GET_STATE", "GET_TASKS", "SUBSCRIBE"].map(bare_call);
        let paths = ["/state", "/tasks", "/frameworks", wire::directory::PATH];
        for target in paths.into_iter().chain(calls.iter().map(String::as_str)) {
            let response = request_as(&cluster, &caller, target).await;
            let bytes = if target.contains("SUBSCRIBE") || target == wire::directory::PATH {
                response.into_body().frame().await.unwrap().unwrap().into_data().unwrap()
            } else {
                body(response).await
            };
            let text = String::from_utf8_lossy(&bytes);
            assert_eq!([SHOP, OTHER].map(|id| text.contains(id)), expected, "{target} {caller:?}");
        }
    }
    for (action, path, part) in [
        (Action::ViewFlags, "/state", r#""port":"5050""#),
        (Action::ViewRole, "/roles", "weight"),
        (Action::ViewRole, "/metrics/snapshot", "roles/*"),
        (Action::ViewFramework, "/metrics/snapshot", "m-0000"),
    ] {
        assert!(status_and_text(cluster.get(path).await).await.1.contains(part), "{part}");
        let (_, text) =
            status_and_text(request_as(&cluster, &denied(action, None), path).await).await;
        assert!(!text.contains(part), "{part}");
    }
}

#[tokio::test]
async fn a_subscriber_gets_no_events_about_hidden_tasks() {
    let cluster = cluster().await;
    let mut events = events_of(request_as(&cluster, &deployer(), &bare_call("SUBSCRIBE")).await);
    let _open = launch(&cluster, &Caller::default(), &[(OTHER, ""), (SHOP, "")]).await;
    let first = loop {
        if let Some(added) = events.record::<api::Event>().await.task_added {
            break added.task;
        }
    };
    assert_eq!(first.task_id.value, SHOP);
}

#[tokio::test]
async fn the_run_tasks_acl_applies_to_principals_and_the_built_in_marathon() {
    let rule = json!({"principals": {"values": ["ada"]}, "users": {"values": ["www"]}});
    for caller in [
        under(&json!({"permissive": false, "run_tasks": [rule]})),
        Caller { identity: Identity::Cluster, ..denied(Action::RunTask, Some("root")) },
    ] {
        let cluster = cluster().await;
        let (_agent, mut events) =
            launch(&cluster, &caller, &[("a", ""), ("b", "0:1"), ("c", "www")]).await;
        let status = loop {
            if let Some(update) = events.next().await.update {
                break update.status;
            }
        };
        assert_eq!(status.state, TaskState::Error.number());
        assert_eq!(status.reason(), pb::task_status::Reason::TaskUnauthorized);
        assert_eq!(status.message(), "Not authorized to launch as user 'root'");
        let state = cluster.until(|state| state.tasks().next().is_some()).await;
        assert_eq!(state.tasks().map(|task| task.id.as_str()).collect::<Vec<_>>(), ["c"]);
    }
}

#[tokio::test]
async fn roles_and_teardown_of_a_framework_follow_the_acls() {
    let (cluster, caller) = (cluster().await, denied(Action::RegisterFramework, Some("prod")));
    let subscribe = |role: &str| {
        let info = json!({"user": "www", "name": "test", "role": role});
        json!({"type": "SUBSCRIBE", "subscribe": {"framework_info": info}})
    };
    let mut refused = events_of(scheduler_call(&cluster, &caller, None, &subscribe("prod")).await);
    assert!(refused.next().await.error.unwrap().message.starts_with("Not authorized"));
    let mut events = events_of(scheduler_call(&cluster, &caller, None, &subscribe("dev")).await);
    let id = events.next().await.subscribed.unwrap().framework_id;
    let update = json!({"type": "UPDATE_FRAMEWORK", "framework_id": id, "update_framework": {
        "framework_info": {"id": id, "user": "www", "name": "test", "role": "prod"}}});
    assert_eq!(scheduler_call(&cluster, &caller, None, &update).await.status(), 403);
    for (protected, expected) in [("ada", 403), ("bob", 200)] {
        let caller = denied(Action::TeardownFramework, Some(protected));
        let request = Request::post("/teardown").extension(caller);
        assert_eq!(cluster.send(request, "frameworkId=m-0000").await.status(), expected);
    }
}

#[tokio::test]
async fn taking_over_a_framework_without_a_principal_needs_teardown_permission() {
    let cluster = cluster().await;
    let _open = cluster.subscribe(JSON).await;
    cluster.until(|state| state.frameworks.len() == 1).await;
    let id = json!({"value": "m-0000"});
    let call = json!({"type": "SUBSCRIBE", "framework_id": id, "subscribe": {
        "framework_info": {"id": id, "user": "root", "name": "test"}}});
    let stranger = denied(Action::TeardownFramework, None);
    let mut refused = events_of(scheduler_call(&cluster, &stranger, None, &call).await);
    assert!(refused.next().await.error.unwrap().message.contains("take over"));
    let marathon = Caller { identity: Identity::Cluster, ..stranger };
    let mut events = events_of(scheduler_call(&cluster, &marathon, None, &call).await);
    assert!(events.next().await.subscribed.is_some());
}
