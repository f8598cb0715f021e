//! The endpoints for monitoring and debugging.

use fixtures::metrics::assert_serves_packaged_metrics;

use super::operator::{assert_golden, machines, run_task, window};
use super::*;

/// Starts a leader with one agent, whose resources are all offered to one framework.
async fn offering() -> (TestService, String, (Agent, Events)) {
    let cluster = cluster().await;
    let agent = cluster.agent().await;
    let (stream, events) = cluster.subscribe(JSON).await;
    cluster.until(|state| state.offers.len() == 1).await;
    (cluster, stream, (agent, events))
}

/// How many metrics Mesos does not have.
const OWN_METRICS: usize = 3;

#[tokio::test]
async fn a_follower_has_all_fixed_metrics_but_the_four_timers() {
    let metrics = follower().get_json("/metrics/snapshot").await;
    let mut names: Vec<_> = metrics.as_object().unwrap().keys().collect();
    names.sort();
    assert_eq!(names.len(), 129 - 4 + OWN_METRICS, "{metrics:#}");
    assert_golden("metric-names.json", JSON, names.into_iter().map(|name| json!(name)).collect());
}

#[tokio::test]
async fn the_classic_endpoints_match_the_golden_file() {
    let cluster = cluster().await;
    let _connections = run_task(&cluster).await;
    let reads =
        "/state /state-summary /slaves /frameworks /tasks /roles /quota /flags /version /health";
    let reads = reads.split(' ').map(|path| ("GET", path, Value::Null));
    let mut conversation = Vec::new();
    for (method, path, sent) in reads.chain([
        ("PUT", "/weights", json!([{"role": "web", "weight": 2.5}])),
        ("GET", "/weights", Value::Null),
        ("POST", "/maintenance/schedule", json!({"windows": [window("node1")]})),
        ("GET", "/maintenance/schedule", Value::Null),
        ("GET", "/registrar(1)/registry", Value::Null),
        ("POST", "/machine/down", machines("node1")),
        ("GET", "/maintenance/status", Value::Null),
        ("POST", "/machine/up", machines("node1")),
        ("GET", "/maintenance/status", Value::Null),
    ]) {
        let request = Request::builder().method(method).uri(path);
        let body = if sent.is_null() { String::new() } else { sent.to_string() };
        let (status, text) = status_and_text(cluster.send(request, body).await).await;
        assert_eq!(status, 200, "{method} {path}: {text}");
        let answer = serde_json::from_str(&text).unwrap_or(Value::String(text));
        conversation
            .push(json!({"request": format!("{method} {path}"), "body": sent, "answer": answer}));
    }
    assert_golden("endpoints.json", JSON, conversation);
}

#[tokio::test]
async fn metrics_count_a_frameworks_calls_and_offers() {
    let (cluster, stream, _connections) = offering().await;
    let metrics = cluster.get_json("/metrics/snapshot").await;
    assert_eq!(metrics["allocator/mesos/roles/*/shares/dominant"], 1.0);
    let decline = json!({"offer_ids": [{"value": "m-O0"}, {"value": "stale"}], "filters": {"refuse_seconds": 600}});
    for mut call in [json!({"type": "DECLINE", "decline": decline}), json!({"type": "SUPPRESS"})] {
        call["framework_id"] = json!({"value": "m-0000"});
        assert_eq!(cluster.post(Some(&stream), &call).await.0, 202);
    }
    cluster.until(|state| state.counters.messages_suppress_offers == 1).await;
    let metrics = cluster.get_json("/metrics/snapshot").await;
    for (name, value) in [
        ("calls", 3.0),
        ("calls/kill", 0.0),
        ("events/offers", 1.0),
        ("offers/sent", 1.0),
        ("offers/declined", 1.0),
        ("roles/*/suppressed", 1.0),
    ] {
        assert_eq!(metrics[format!("master/frameworks/test/m-0000/{name}")], value, "{name}");
    }
    assert_eq!(metrics["allocator/mesos/offer_filters/roles/*/active"], 1.0);
    assert_eq!(metrics["registrar/queued_operations"], 0.0);
    assert!(metrics["allocator/mesos/allocation_run_ms"].is_number());
}

#[tokio::test]
async fn prometheus_output_has_each_dashboard_and_alert_metric_exactly_once() {
    let (cluster, _, _connections) = offering().await;
    let (_, text) = status_and_text(cluster.get("/metrics").await).await;
    for prefix in ["mesos_master_", "mesos_allocator_", "mesos_registrar_", "mesos_system_"] {
        assert_serves_packaged_metrics(prefix, &text);
    }
    let mut seen = std::collections::BTreeSet::new();
    for line in text.lines() {
        assert!(seen.insert(line.rsplit_once(' ').unwrap().0), "{line}");
    }
}

#[tokio::test]
async fn only_the_leader_shows_the_registry_and_quotas() {
    let (cluster, _, _connections) = offering().await;
    for path in ["/registrar(1)/registry", "/registrar%281%29/registry"] {
        let registry = cluster.get_json(path).await;
        assert_eq!(registry["master"]["info"]["id"], "m");
        assert_eq!(registry["slaves"]["slaves"][0]["info"]["id"]["value"], "m-S0");
        assert_eq!(follower().get(path).await.status(), 503);
    }
    assert_eq!(cluster.get_json("/quota").await, json!({}));
    assert_eq!(follower().get("/quota").await.status(), 503);
}

#[tokio::test]
async fn a_follower_serves_system_logging_help_and_files_itself() {
    let follower = follower();
    for (method, path, status, part) in [
        ("GET", "/system/stats.json", 200, "avg_load_15min"),
        ("GET", "/logging/toggle", 200, "0\n"),
        ("POST", "/logging/toggle?level=1&duration=1ms", 200, ""),
        ("GET", "/logging/toggle?level=1", 400, "Expecting 'duration=value'"),
        ("GET", "/logging/toggle?duration=1secs", 400, "Expecting 'level=value'"),
        ("GET", "/logging/toggle?level=-1&duration=1secs", 400, "Invalid level '-1'"),
        ("GET", "/logging/toggle?level=1&duration=soon", 400, "not a duration"),
        ("PUT", "/logging/toggle", 405, "{ 'GET', 'POST' }"),
        ("GET", "/help", 200, "`/master/machine/down`"),
        ("GET", "/help/ekiden/v1/drain/cancel", 200, "`{\"agent_id\""),
        ("GET", "/help/master/tasks", 200, "`limit`"),
        ("GET", "/help/registrar%281%29?format=json", 200, r#""name":"/registry""#),
        ("GET", "/help/nothing", 404, "See /help"),
        ("GET", "/files/debug", 200, "{}"),
        ("GET", "/files/read?path=/master/log", 404, "not found"),
    ] {
        let request = Request::builder().method(method).uri(path);
        let (actual, text) = status_and_text(follower.send(request, Body::empty()).await).await;
        assert!(actual == status && text.contains(part), "{path}: {actual} {text}");
    }
}

#[tokio::test]
async fn the_log_is_the_only_file_that_the_master_serves() {
    let folder = tempfile::tempdir().unwrap();
    let follower = follower_with_log(folder.path());
    for (path, status, part) in [
        ("read?path=/master/log", 200, r#""offset":8"#),
        ("read.json?path=/master/log&offset=1&length=2", 200, r#""data":"le""#),
        ("download?path=/master/log", 200, "elected\n"),
        ("browse?path=/master/log", 200, "[]"),
        ("debug", 200, "mesos-master.INFO"),
        ("read", 400, "Expecting 'path=value'"),
        ("read?path=/master/log/../newest", 404, "not found"),
    ] {
        let (actual, text) = status_and_text(follower.get(&format!("/files/{path}")).await).await;
        assert!(actual == status && text.contains(part), "{path}: {actual} {text}");
    }
}
