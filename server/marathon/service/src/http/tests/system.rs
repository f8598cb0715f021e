//! Metrics and log levels.

use axum::Router;
use host::log::Levels;
use serde_json::json;
use tokio_util::sync::CancellationToken;
use tracing_subscriber::EnvFilter;

use super::{TestMarathon, get, send};
use crate::http::{Api, router};

#[tokio::test]
async fn metrics_have_marathons_names_in_json_and_prometheus_format() {
    let (cluster, api) = TestMarathon::leading();
    send(&api, "PUT", "/v2/apps/shop/web", Some(json!({"cmd": "x"}))).await;
    cluster.run_on("S1");
    get(&api, "/nope").await;
    let all = get(&api, "/metrics").await.json();
    for (kind, name, member, expected) in [
        ("gauges", "groups.active.gauge", "value", 2),
        ("gauges", "instances.running.gauge", "value", 1),
        ("gauges", "http.requests.active.gauge", "value", 1),
        ("counters", "http.requests.size.counter.bytes", "count", 11),
        ("meters", "http.responses.4xx.rate.meter", "count", 1),
        ("timers", "http.requests.duration.timer.seconds", "count", 2),
    ] {
        assert_eq!(all[kind][format!("marathon.{name}")][member], expected, "{name}");
    }
    let text = get(&api, "/metrics/prometheus").await.text;
    let scrape = http::Request::get("/metrics").header("Accept", "text/plain;version=0.0.4");
    let scraped = super::raw(&api, scrape.body(Default::default()).unwrap()).await.text;
    fixtures::metrics::assert_serves_packaged_metrics("marathon_", &scraped);
    for expected in [
        "# TYPE marathon_deployments_counter counter",
        "marathon_apps_active_gauge 1",
        "marathon_http_event_streams_active_gauge 0",
        "marathon_http_responses_1xx_rate_meter_m1_rate 0.0",
        "marathon_http_requests_put_duration_timer_seconds{quantile=\"0.999\"} 1",
        "marathon_http_requests_put_duration_timer_seconds_count 1",
    ] {
        assert!(text.lines().any(|line| line == expected), "no `{expected}` in {text}");
    }
}

#[tokio::test]
async fn a_log_level_is_changed_and_bad_changes_name_their_field() {
    let (_layer, levels) = Levels::of(&EnvFilter::new("info"));
    let mut api = Api::new(TestMarathon::leading().0, CancellationToken::new());
    api.levels = Some(levels);
    let api = router(api, Router::new());
    let change = json!({"level": "debug", "logger": "mesosphere.marathon", "durationSeconds": 60});
    for (name, value) in
        [("level", json!("loud")), ("logger", json!("")), ("durationSeconds", json!(0))]
    {
        let mut bad = change.clone();
        bad[name] = value;
        let answer = send(&api, "POST", "/logging", Some(bad)).await;
        assert_eq!(answer.status, 422);
        assert_eq!(answer.json()["details"][0]["path"], format!("/{name}"));
    }
    assert_eq!(get(&api, "/logging").await.json()["marathon_core"], "INFO (inherited)");
    assert_eq!(send(&api, "POST", "/logging", Some(change.clone())).await.json(), change);
    assert_eq!(get(&api, "/logging").await.json()["marathon_core"], "DEBUG");
}
