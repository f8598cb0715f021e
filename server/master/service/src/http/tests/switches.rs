//! The endpoints for weights, maintenance and drains, and who may use them.

use coordination::{NoSpace, Storage};
use web::audit::Note;
use web::auth::{Caller, Identity, Role};

use super::operator::{machines, run_task, sample, window};
use super::*;

const SCHEDULE: &str = "/maintenance/schedule";
const ADD: &str = "/ekiden/v1/maintenance/add";
const CANCEL: &str = "/ekiden/v1/maintenance/cancel";
const CANCEL_DRAIN: &str = "/ekiden/v1/drain/cancel";

async fn change_as(cluster: &TestService, caller: Caller, path: &str, body: &Value) -> Response {
    let request = if path == "/weights" { Request::put(path) } else { Request::post(path) };
    cluster
        .send(request.header(header::CONTENT_TYPE, JSON).extension(caller), body.to_string())
        .await
}

async fn change(cluster: &TestService, path: &str, body: &Value) -> (u16, String) {
    status_and_text(change_as(cluster, Caller::default(), path, body).await).await
}

async fn succeed(cluster: &TestService, path: &str, body: &Value) {
    assert_eq!(change(cluster, path, body).await, (200, String::new()), "{path}");
}

/// Returns a caller whose ACLs deny `action` on `objects`.
fn denied(action: &str, objects: &str) -> Caller {
    let entity =
        if objects == "roles" { json!({"values": ["web"]}) } else { json!({"type": "ANY"}) };
    let acls = json!({action: [{"principals": {"type": "NONE"}, objects: entity}]});
    let acls = Some(Arc::new(acls.to_string().parse().unwrap()));
    Caller { identity: Identity::Principal("ann".to_owned()), acls }
}

/// Every mutating request, paired with a caller who lacks permission for it.
fn changes() -> Vec<(&'static str, Value, Caller)> {
    let mut drain_and_mark_gone = sample("DRAIN_AGENT");
    drain_and_mark_gone["drain_agent"]["mark_gone"] = json!(true);
    let no_scheduling = || denied("update_maintenance_schedules", "machines");
    vec![
        (
            "/weights",
            json!([{"role": "a", "weight": 2}, {"role": " web", "weight": 2}]),
            denied("update_weights", "roles"),
        ),
        (SCHEDULE, json!({"windows": [window("a")]}), no_scheduling()),
        (ADD, window("a"), no_scheduling()),
        (CANCEL, machines("a"), no_scheduling()),
        ("/machine/down", machines("a"), denied("start_maintenances", "machines")),
        ("/machine/up", machines("a"), denied("stop_maintenances", "machines")),
        (
            CANCEL_DRAIN,
            json!({"agent_id": {"value": "m-S0"}}),
            denied("reactivate_agents", "agents"),
        ),
        ("/api/v1", sample("DRAIN_AGENT"), denied("drain_agents", "agents")),
        ("/api/v1", drain_and_mark_gone, denied("mark_agents_gone", "agents")),
        ("/api/v1", sample("MARK_AGENT_GONE"), denied("mark_agents_gone", "agents")),
        ("/api/v1", sample("DEACTIVATE_AGENT"), denied("deactivate_agents", "agents")),
        ("/api/v1", sample("REACTIVATE_AGENT"), denied("reactivate_agents", "agents")),
    ]
}

#[tokio::test]
async fn a_change_needs_permission_a_leader_and_free_disk_space() {
    let (full, is_full) = watch::channel(None);
    let cluster = cluster_on(InstantJournal, Storage::new(is_full)).await;
    let _agent = cluster.agent().await;
    for (path, body, denied) in changes() {
        let identity = Identity::User { name: "vic".to_owned(), role: Role::Viewer };
        for caller in [denied, Caller { identity, acls: None }] {
            assert_eq!(
                change_as(&cluster, caller, path, &body).await.status(),
                403,
                "{path} {body}"
            );
        }
        assert_eq!(change(&follower(), path, &body).await.0, 503);
        full.send_replace(Some(NoSpace::DiskFull));
        assert_eq!(change(&cluster, path, &body).await, (503, NoSpace::DiskFull.to_string()));
        assert_eq!(cluster.get_json("/weights").await, json!([]));
        full.send_replace(None);
    }
    let state = cluster.shared.leading().unwrap().snapshot();
    assert_eq!((state.agents.len(), &state.switches), (1, &master_core::Switches::default()));
}

#[tokio::test]
async fn reads_show_only_what_the_acls_allow() {
    let cluster = cluster().await;
    succeed(&cluster, "/weights", &json!([{"role": "web", "weight": 2.5}])).await;
    assert_eq!(cluster.get_json("/master/weights").await, json!([{"role": "web", "weight": 2.5}]));
    succeed(&cluster, ADD, &window("web")).await;
    let reads = [
        ("/weights", denied("view_roles", "roles")),
        (SCHEDULE, denied("get_maintenance_schedules", "machines")),
        ("/maintenance/status", denied("get_maintenance_statuses", "machines")),
    ];
    for (hidden, caller) in &reads {
        for (path, _) in &reads {
            let (_, text) = status_and_text(
                cluster.send(Request::get(*path).extension(caller.clone()), "").await,
            )
            .await;
            assert_eq!(text.contains("web"), path != hidden, "{path} without {hidden}: {text}");
        }
    }
}

#[tokio::test]
async fn a_machine_is_scheduled_goes_down_and_comes_up() {
    let cluster = cluster().await;
    let _agent = cluster.agent().await;
    succeed(&cluster, SCHEDULE, &json!({"windows": [window("node1")]})).await;
    succeed(&cluster, ADD, &window("other")).await;
    assert_eq!(
        cluster.get_json(SCHEDULE).await["windows"],
        json!([window("node1"), window("other")])
    );
    succeed(&cluster, "/machine/down", &machines("NODE1")).await;
    let status = cluster.get_json("/maintenance/status").await;
    assert_eq!(status["down_machines"], machines("node1"));
    assert_eq!(status["draining_machines"][0]["id"]["hostname"], "other");
    assert_eq!(cluster.get_json("/ekiden/v1/agents").await, json!({"agents": []}));
    assert_eq!(change(&cluster, CANCEL, &machines("node1")).await.0, 400, "the machine is down");
    succeed(&cluster, "/machine/up", &machines("node1")).await;
    succeed(&cluster, CANCEL, &machines("other")).await;
    assert_eq!(cluster.get_json(SCHEDULE).await, json!({}));
}

#[tokio::test]
async fn bad_requests_are_refused_with_the_reason_and_change_nothing() {
    let cluster = cluster().await;
    succeed(&cluster, ADD, &window("a")).await;
    let before = cluster.shared.leading().unwrap().snapshot();
    let mut too_long = sample("DRAIN_AGENT");
    too_long["drain_agent"]["max_grace_period"]["seconds"] = json!(i64::MAX);
    for (path, body, status, reason) in [
        ("/weights", json!([{"role": "a", "weight": 0}]), 400, "must be positive"),
        ("/weights", json!([{"role": "a"}]), 400, "missing field `weight`"),
        (SCHEDULE, json!({"window": []}), 400, "unknown field `window`"),
        (SCHEDULE, json!([]), 400, "expected a map"),
        (ADD, window("A"), 400, "more than once"),
        (CANCEL, machines("b"), 400, "not part of a maintenance schedule"),
        ("/machine/down", json!([]), 400, "List of machines is empty"),
        ("/machine/up", machines("a"), 400, "not in DOWN mode"),
        ("/maintenance/status", json!({}), 405, "{ 'GET' }"),
        ("/api/v1", json!({"type": "DRAIN_AGENT"}), 400, "Expecting 'drain_agent'"),
        ("/api/v1", too_long, 400, "292 years"),
        ("/api/v1", sample("MARK_AGENT_GONE"), 404, "'m-S0' not found"),
    ] {
        let (actual, text) = change(&cluster, path, &body).await;
        assert!(actual == status && text.contains(reason), "{path} {body}: {actual} {text}");
    }
    assert_eq!(cluster.get("/machine/down").await.headers()[header::ALLOW], "POST");
    assert_eq!(cluster.shared.leading().unwrap().snapshot().switches, before.switches);
}

#[tokio::test]
async fn a_drain_is_noted_for_the_audit_trail_and_can_be_cancelled() {
    let cluster = cluster().await;
    let _connections = run_task(&cluster).await;
    let response = change_as(&cluster, Caller::default(), "/api/v1", &sample("DRAIN_AGENT")).await;
    assert_eq!(
        response.extensions().get::<Note>(),
        Some(&Note::new("DRAIN_AGENT").with_subject("m-S0"))
    );
    let drain =
        cluster.shared.leading().unwrap().snapshot().switches.drain(&"m-S0".into()).unwrap();
    assert_eq!(drain.max_grace_period.unwrap().nanoseconds, 30_000_000_005);
    assert_eq!(cluster.get_json("/ekiden/v1/agents").await["agents"][0]["state"], "draining");
    assert_eq!(change(&cluster, "/api/v1", &sample("REACTIVATE_AGENT")).await.0, 400);
    succeed(&cluster, CANCEL_DRAIN, &json!({"agent_id": {"value": "m-S0"}})).await;
    assert_eq!(cluster.get_json("/ekiden/v1/agents").await["agents"][0]["state"], "active");
}
