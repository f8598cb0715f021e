//! Tests the history of versions and deployments on a complete Marathon that keeps its records on disk. There is no
//! master, so no task runs.

use std::net::SocketAddr;

use axum::extract::ConnectInfo;
use coordination::{Config, Node, NodeId};
use marathon_service::MarathonConfig;
use serde_json::json;
use store::Settings;

use super::*;

/// Marathon in one process, with its history.
struct Platform {
    process: Process,
    node: Node,
    router: Router,
}

impl Platform {
    async fn start(folder: &Path) -> Self {
        Self::start_with(folder, Process::start(folder)).await
    }

    async fn start_with(folder: &Path, process: Process) -> Self {
        let mut config = Config::new(NodeId(1), folder, || Clock.wall());
        config.segment_bytes = 1 << 20;
        let node = Node::start(config).await.unwrap();
        let (stop, past) = (process.stop.clone(), process.history.clone());
        let mut config = MarathonConfig::new("127.0.0.1", 8080);
        // Keep only a few change records. A change record keeps its app versions in Marathon's state, but these tests
        // need versions that exist only in the history database.
        config.core.kept_changes = 5;
        let service = marathon_service::start(
            node.session(),
            config,
            Clock,
            &process.tracker,
            stop.clone(),
            past,
            driver::members::Backups::new(node.cluster(), folder),
        );
        let follow = follow_changes(service.handle.clone(), process.history.clone(), Clock);
        process.tracker.spawn(async move {
            tokio::select! {
                () = stop.cancelled() => {}
                () = follow => {}
            }
        });
        // Wait until Marathon is the leader, because it refuses changes until then.
        until(async || service.handle.snapshot()).await;
        Self { process, node, router: service.router }
    }

    async fn stop(self) {
        self.process.stop().await;
        self.node.shutdown().await;
    }

    async fn send(&self, method: &str, path: &str, body: Value) -> (StatusCode, Value) {
        let mut request = Request::builder()
            .method(method)
            .uri(path)
            .header("host", "127.0.0.1:8080")
            .header("content-type", "application/json")
            .body(Body::from(body.to_string()))
            .unwrap();
        request.extensions_mut().insert(ConnectInfo(SocketAddr::from(([10, 9, 8, 7], 4_000))));
        let response = self.router.clone().oneshot(request).await.unwrap();
        let status = response.status();
        let body = to_bytes(response.into_body(), usize::MAX).await.unwrap();
        (status, serde_json::from_slice(&body).unwrap_or(Value::Null))
    }

    /// Polls a history list until its rows satisfy `is_wanted`, and returns them.
    async fn rows(&self, list: &str, is_wanted: impl Fn(&[Value]) -> bool) -> Vec<Value> {
        until(async || {
            let (status, page) = get(&self.router, &format!("/ekiden/v1/history/{list}")).await;
            let rows = page["rows"].as_array().cloned().unwrap_or_default();
            (status == StatusCode::OK && is_wanted(&rows)).then_some(rows)
        })
        .await
    }
}

fn web(instances: u32) -> Value {
    json!({"id": "/web", "cpus": 0.1, "mem": 16, "instances": instances,
        "container": {"type": "DOCKER", "docker": {"image": "nginx", "network": "BRIDGE"}}})
}

fn outcomes(rows: &[Value]) -> Vec<&str> {
    rows.iter().map(|row| row["outcome"].as_str().unwrap()).collect()
}

/// Creates `/web` with no instances, scales it to one instance, and then cancels the scaling deployment. That
/// deployment would never finish on its own, because the instance cannot run.
async fn change(platform: &Platform) {
    let (status, body) = platform.send("POST", "/v2/apps", web(0)).await;
    assert_eq!(status, StatusCode::CREATED, "{body}");
    platform.rows("deployments", |rows| outcomes(rows) == ["succeeded"]).await;
    let (status, body) = platform.send("PUT", "/v2/apps/web", json!({"instances": 1})).await;
    assert_eq!(status, StatusCode::OK, "{body}");
    let deployment = body["deploymentId"].as_str().unwrap();
    platform.rows("deployments", |rows| outcomes(rows) == ["running", "succeeded"]).await;
    // A refused change has no deployment, so it leaves no row.
    let refused = platform.send("PUT", "/v2/apps/web", json!({"instances": 2})).await;
    assert_eq!(refused.0, StatusCode::CONFLICT, "{}", refused.1);
    let path = format!("/v2/deployments/{deployment}?force=true");
    assert_eq!(platform.send("DELETE", &path, Value::Null).await.0, StatusCode::ACCEPTED);
}

#[tokio::test]
async fn a_change_is_recorded_with_its_caller_and_outcome() {
    let folder = tempfile::tempdir().unwrap();
    let platform = Platform::start(folder.path()).await;
    change(&platform).await;
    let ended = |rows: &[Value]| outcomes(rows) == ["failed", "succeeded"];
    let deployments = platform.rows("deployments", ended).await;
    let [cancelled, created] = deployments.as_slice() else { panic!("{deployments:?}") };
    assert_eq!(cancelled["reason"], "The upgrade has been cancelled");
    assert_eq!(cancelled["affected_apps"], json!(["/web"]));
    assert_eq!(cancelled["steps"][0]["actions"][0]["action"], "ScaleApplication");
    assert_eq!(
        (&cancelled["client_ip"], &cancelled["uri"]),
        (&"10.9.8.7".into(), &"/v2/apps/web".into())
    );
    assert_eq!((&created["reason"], &created["uri"]), (&Value::Null, &"/v2/apps".into()));
    assert!(created["ended_ms"].as_u64() >= created["started_ms"].as_u64());
    // The caller is added to the row later, once it is known.
    let are_complete =
        |rows: &[Value]| rows.len() == 2 && rows.iter().all(|row| row["uri"].is_string());
    let versions = platform.rows("versions?app_id=/web", are_complete).await;
    assert_eq!(versions[0]["definition"]["instances"], 1);
    assert_eq!(versions[1]["definition"]["instances"], 0);
    assert_eq!(versions[0]["version"], cancelled["version"]);
    assert_eq!(
        (&versions[1]["client_ip"], &versions[1]["uri"]),
        (&"10.9.8.7".into(), &"/v2/apps".into())
    );
    assert!(platform.rows("versions?app_id=/other", |_| true).await.is_empty());
    assert_eq!(
        platform.rows("deployments?outcome=failed", |_| true).await,
        std::slice::from_ref(cancelled)
    );
    platform.stop().await;

    let restarted = Platform::start(folder.path()).await;
    let (status, body) = restarted.send("PUT", "/v2/apps/web", json!({"instances": 0})).await;
    assert_eq!(status, StatusCode::OK, "{body}");
    let later = restarted.rows("deployments", |rows| rows.len() > 2).await;
    assert_eq!(later[1..], deployments, "the old records must be neither duplicated nor changed");
    assert_eq!(restarted.rows("versions", |rows| rows.len() > 2).await[1..], versions);
    restarted.stop().await;
}

#[tokio::test]
async fn a_change_larger_than_the_write_queue_is_recorded_completely() {
    const APPS: usize = 300;
    let folder = tempfile::tempdir().unwrap();
    let now = Arc::new(|| Clock.wall().as_millis());
    // Half of the queue is kept for urgent records, and the two deployments make five.
    let settings = Settings { queue: 16, ..Settings::new(folder.path().join(FILE), now) };
    let platform =
        Platform::start_with(folder.path(), Process::with_store(store::open(settings))).await;
    let apps = |label: &str| -> Value {
        let app = |number| {
            json!({"id": format!("/app{number}"), "cmd": "true", "instances": 0,
            "labels": {"turn": label}})
        };
        (0..APPS).map(app).collect()
    };
    for turn in ["first", "second"] {
        let (status, body) = platform.send("PUT", "/v2/apps", apps(turn)).await;
        assert_eq!(status, StatusCode::OK, "{body}");
    }
    let all = |rows: &[Value]| rows.len() == 2 * APPS;
    let rows = platform.rows("versions?limit=1000", all).await;
    assert_eq!(
        rows.iter().filter(|row| row["definition"]["labels"]["turn"] == "first").count(),
        APPS
    );
    assert_eq!(platform.process.history.status().borrow().skipped, 0);
    platform.stop().await;
}

#[tokio::test]
async fn versions_that_marathon_has_dropped_are_read_and_restored_from_history() {
    let folder = tempfile::tempdir().unwrap();
    let platform = Platform::start(folder.path()).await;
    assert_eq!(platform.send("POST", "/v2/apps", web(0)).await.0, StatusCode::CREATED);
    for turn in 1..15 {
        // Nobody waits for the history, so it misses versions that Marathon drops before it has seen them.
        platform.rows("versions", |rows| rows.len() == turn).await;
        let change = json!({"labels": {"turn": turn.to_string()}});
        assert_eq!(platform.send("PUT", "/v2/apps/web", change).await.0, StatusCode::OK);
    }
    platform.rows("versions", |rows| rows.len() == 15).await;
    let (_, listed) = platform.send("GET", "/v2/apps/web/versions", Value::Null).await;
    let versions = listed["versions"].as_array().unwrap();
    assert_eq!(versions.len(), 15);
    let oldest = versions[14].as_str().unwrap();
    let path = format!("/v2/apps/web/versions/{oldest}");
    let (status, app) = platform.send("GET", &path, Value::Null).await;
    assert_eq!(
        (status, &app["labels"], &app["version"]),
        (StatusCode::OK, &json!({}), &json!(oldest))
    );
    let (status, body) = platform.send("PUT", "/v2/apps/web", json!({"version": oldest})).await;
    assert_eq!(status, StatusCode::OK, "{body}");
    let (_, app) = platform.send("GET", "/v2/apps/web", Value::Null).await;
    assert_eq!(app["app"]["labels"], json!({}));
    // Versions of a deleted app do not belong to a new app with the same name.
    platform.send("DELETE", "/v2/apps/web", Value::Null).await;
    platform.send("POST", "/v2/apps", web(0)).await;
    assert_eq!(platform.send("GET", &path, Value::Null).await.0, StatusCode::NOT_FOUND);
    platform.stop().await;
}

#[tokio::test]
async fn a_deleted_history_file_loses_no_app_and_is_refilled_from_the_state() {
    let folder = tempfile::tempdir().unwrap();
    let platform = Platform::start(folder.path()).await;
    change(&platform).await;
    platform.rows("deployments", |rows| outcomes(rows) == ["failed", "succeeded"]).await;
    let versions = platform.rows("versions", |rows| rows.len() == 2).await;
    platform.stop().await;
    std::fs::remove_file(folder.path().join(FILE)).unwrap();

    let restarted = Platform::start(folder.path()).await;
    let kept = restarted.rows("versions", |rows| rows.len() == 2).await;
    let version_ids =
        |rows: &[Value]| rows.iter().map(|row| row["version"].clone()).collect::<Vec<_>>();
    assert_eq!(version_ids(&kept), version_ids(&versions));
    assert_eq!(kept[0]["definition"], versions[0]["definition"]);
    let (status, app) = restarted.send("GET", "/v2/apps/web", Value::Null).await;
    assert_eq!((status, &app["app"]["instances"]), (StatusCode::OK, &json!(1)));
    restarted.stop().await;
}

#[tokio::test]
async fn corrupting_the_file_at_runtime_affects_only_the_history() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join(FILE);
    let platform = Platform::start(folder.path()).await;
    assert_eq!(platform.send("POST", "/v2/apps", web(0)).await.0, StatusCode::CREATED);
    platform.rows("versions", |rows| rows.len() == 1).await;
    std::fs::write(&path, vec![0xA5; 64 << 10]).unwrap();
    for instances in 0..8 {
        let change = json!({"instances": 0, "labels": {"turn": instances.to_string()}});
        let (status, body) = platform.send("PUT", "/v2/apps/web", change).await;
        assert_eq!(status, StatusCode::OK, "{body}");
    }
    let (status, app) = platform.send("GET", "/v2/apps/web", Value::Null).await;
    assert_eq!((status, &app["app"]["labels"]["turn"]), (StatusCode::OK, &json!("7")));
    platform.stop().await;
    // Although the history file was corrupted above, the history works again after a restart.
    let restarted = Platform::start(folder.path()).await;
    let change = json!({"labels": {"turn": "8"}});
    let (status, body) = restarted.send("PUT", "/v2/apps/web", change).await;
    assert_eq!(status, StatusCode::OK, "{body}");
    let is_newest =
        |rows: &[Value]| rows.first().is_some_and(|row| row["definition"]["labels"]["turn"] == "8");
    restarted.rows("versions", is_newest).await;
    restarted.stop().await;
}
