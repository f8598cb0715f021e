//! Roles and ACLs on the agent's port.

use http_body_util::BodyExt as _;
use proto::mesos::v1::TaskState;
use serde_json::json;
use tempfile::TempDir;
use tower::ServiceExt as _;
use web::auth::policy::Action;
use web::auth::policy::samples::{OTHER, SHOP, bare_call, denied, deployer, matrix, request, user};
use web::auth::{Caller, Role};

use super::master::{Master, docker_task};
use super::{Engine, Running, config};

/// Sends a request as `caller`. `target` is a URL path, an operator API call in JSON, or the name of a call.
async fn send_as(agent: &Running, caller: &Caller, target: &str) -> (u16, String) {
    let target = if target.starts_with(['/', '{']) { target.to_owned() } else { bare_call(target) };
    let response = agent.router.clone().oneshot(request(caller, &target)).await.unwrap();
    let status = response.status().as_u16();
    let body = response.into_body().collect().await.unwrap().to_bytes();
    (status, String::from_utf8_lossy(&body).into_owned())
}

/// Every request that reads `path`.
fn readers(path: &str) -> Vec<String> {
    let endpoints = ["browse", "list", "read", "search", "download"];
    let mut all = Vec::from(endpoints.map(|name| format!("/files/{name}?path={path}")));
    all.push(json!({"type": "LIST_FILES", "list_files": {"path": path}}).to_string());
    all.push(json!({"type": "READ_FILE", "read_file": {"path": path, "offset": 0}}).to_string());
    all
}

fn sandbox(task: &str) -> String {
    format!("/frameworks/F-0000/executors/{task}/runs/latest")
}

#[tokio::test]
async fn every_endpoint_and_call_enforces_its_role_and_its_acl() {
    let (folder, master) = (TempDir::new().unwrap(), Master::listen().await);
    let agent = Running::start(config(&folder, &master, Engine::NoOp)).await;
    let (log, own) =
        (readers("/slave/log").join(" "), readers(&format!("{}/stdout", sandbox(SHOP))).join(" "));
    let table: &[(&str, bool, &[Action])] = &[
        ("/state /version /health /help /system/stats.json /nothing", false, &[]),
        ("GET_STATE GET_TASKS GET_EXECUTORS GET_FRAMEWORKS GET_CONTAINERS GET_AGENT", false, &[]),
        ("/flags /slave(1)/flags.json GET_FLAGS", false, &[Action::ViewFlags]),
        ("/metrics /metrics/snapshot GET_METRICS /logging/toggle", false, &[Action::GetEndpoint]),
        ("/monitor/statistics /containers /files/debug", false, &[Action::GetEndpoint]),
        (own.as_str(), false, &[Action::AccessSandbox]),
        (log.as_str(), true, &[Action::AccessLog]),
        ("/logging/toggle?level=1", true, &[Action::GetEndpoint, Action::SetLogLevel]),
        ("SET_LOGGING_LEVEL", true, &[Action::SetLogLevel]),
        ("PRUNE_IMAGES", true, &[]),
    ];
    for &(targets, is_for_operators, needs) in table {
        for (caller, is_refused) in matrix(is_for_operators, needs) {
            for target in targets.split(' ') {
                let (status, text) = send_as(&agent, &caller, target).await;
                assert_eq!(status == 403, is_refused, "{target} for {caller:?}: {text}");
            }
        }
    }
    agent.stop().await;
}

#[tokio::test]
async fn tasks_sandboxes_and_containers_of_other_users_are_inaccessible() {
    let (folder, master) = (TempDir::new().unwrap(), Master::listen().await);
    let agent = Running::start(config(&folder, &master, Engine::NoOp)).await;
    let (mut connection, _) = master.admit().await;
    connection.run(docker_task(SHOP, "image", "true", 31_000)).await;
    connection.update_to(TaskState::TaskRunning).await;
    connection.run(docker_task(OTHER, "image", "true", 31_001)).await;
    let status = connection.update_to(TaskState::TaskRunning).await;
    for (target, action) in [
        ("/state", Action::ViewFramework),
        ("GET_STATE", Action::ViewTask),
        ("GET_TASKS", Action::ViewTask),
        ("GET_EXECUTORS", Action::ViewExecutor),
        ("GET_CONTAINERS", Action::ViewContainer),
        ("/containers", Action::ViewContainer),
        ("/files/debug", Action::AccessSandbox),
    ] {
        for (caller, expected) in [
            (user(Role::Viewer), [true, true]),
            (deployer(), [true, false]),
            (denied(action, Some("www")), [true, true]),
            (denied(action, Some("root")), [false, false]),
        ] {
            let (_, text) = send_as(&agent, &caller, target).await;
            assert_eq!([SHOP, OTHER].map(|id| text.contains(id)), expected, "{target} {caller:?}");
        }
    }
    let (own, other) = (sandbox(SHOP), sandbox(OTHER));
    let long = format!("{}/slaves/S0{other}", folder.path().join("work").display());
    for path in [long, other.replace('/', "/.//"), format!("{other}/../../../../../..{own}"), other]
    {
        for target in readers(&path) {
            assert_eq!(send_as(&agent, &deployer(), &target).await.0, 403, "{target}");
        }
    }
    let viewer = user(Role::Viewer);
    for target in [readers(&own), readers(&format!("{own}/upload"))].concat() {
        assert_eq!(send_as(&agent, &viewer, &target).await.0, 403, "{target}");
    }
    let lines = format!("/files/lines?framework=F-0000&executor={SHOP}");
    assert_eq!(send_as(&agent, &viewer, &lines).await.0, 200);
    assert_eq!(send_as(&agent, &deployer(), &lines).await.0, 200);
    assert_eq!(send_as(&agent, &deployer(), &format!("{lines}&executor={OTHER}")).await.0, 403);
    for (banned, expected) in [("www", 200), ("root", 403)] {
        let caller = denied(Action::AccessSandbox, Some(banned));
        assert_eq!(
            send_as(&agent, &caller, &format!("/files/browse?path={own}")).await.0,
            expected
        );
    }
    let id = status.container_status.unwrap().container_id;
    for (name, action) in [
        ("wait_container", Action::WaitContainer),
        ("attach_container_output", Action::AttachContainerOutput),
    ] {
        let call = json!({"type": name.to_uppercase(), name: {"container_id": id}}).to_string();
        for caller in [deployer(), denied(action, Some("root"))] {
            assert_eq!(send_as(&agent, &caller, &call).await.0, 403, "{name}");
        }
    }
    agent.stop().await;
}
