//! The event stream.

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::http::Request;
use futures_util::StreamExt as _;
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;
use tower::ServiceExt as _;
use wire::marathon::Event;

use super::{TestMarathon, nginx, send};
use crate::http::{Api, Backend, router};

/// Opens the event stream.
pub(super) async fn open(api: &Router, path: &str) -> Events {
    let request = Request::get(path)
        .header("host", "10.0.0.1:8080")
        .header("accept", "text/event-stream")
        .body(Body::empty());
    let response = api.clone().oneshot(request.unwrap()).await.unwrap();
    assert_eq!(response.status(), 200);
    assert_eq!(response.headers()["content-type"], "text/event-stream;charset=utf-8");
    Events(response.into_body().into_data_stream())
}

pub(super) struct Events(axum::body::BodyDataStream);

impl Events {
    /// Name and data of the next event; `None` at the end.
    pub(super) async fn next(&mut self) -> Option<(String, Value)> {
        let wait = tokio::time::timeout(Duration::from_secs(5), self.0.next());
        let bytes = wait.await.expect("timed out while waiting for an event")?.unwrap();
        let text = String::from_utf8(bytes.to_vec()).unwrap();
        let (name, data) = text.strip_suffix("\r\n\r\n").unwrap().split_once("\r\n").unwrap();
        let data = serde_json::from_str(data.strip_prefix("data: ").unwrap()).unwrap();
        Some((name.strip_prefix("event: ").unwrap().to_owned(), data))
    }
}

#[tokio::test]
async fn a_reader_gets_its_own_attach_event_and_then_later_events() {
    let (_cluster, api) = TestMarathon::leading();
    let mut events = open(&api, "/v2/events").await;
    let (name, data) = events.next().await.unwrap();
    assert_eq!(
        (name.as_str(), &data["eventType"]),
        ("event_stream_attached", &Value::from(name.clone()))
    );
    send(&api, "POST", "/v2/apps", Some(nginx())).await;
    let mut names = Vec::new();
    while !names.contains(&"instance_changed_event".to_owned()) {
        let (name, data) = events.next().await.unwrap();
        assert_eq!(data["eventType"], name);
        assert_eq!(data["timestamp"].as_str().unwrap().len(), 24);
        names.push(name);
    }
    for name in ["deployment_info", "group_change_success", "api_post_event"] {
        assert!(names.contains(&name.to_owned()), "{name} in {names:?}");
    }
}

#[tokio::test]
async fn a_reader_may_choose_event_types() {
    let (_cluster, api) = TestMarathon::leading();
    let mut events =
        open(&api, "/v2/events?event_type=api_post_event&event_type=group_change_success").await;
    send(&api, "POST", "/v2/apps", Some(nginx())).await;
    let (first, _) = events.next().await.unwrap();
    let (second, data) = events.next().await.unwrap();
    assert_eq!((first.as_str(), second.as_str()), ("group_change_success", "api_post_event"));
    assert_eq!(
        (&data["uri"], &data["appDefinition"]["id"]),
        (&"/v2/apps".into(), &"/nginx".into())
    );
}

#[tokio::test]
async fn a_reader_that_filters_out_every_event_still_gets_heartbeats() {
    let (cluster, _) = TestMarathon::leading();
    let mut api = Api::new(Arc::clone(&cluster) as Arc<dyn Backend>, CancellationToken::new());
    api.heartbeat = Duration::from_millis(100);
    let api = router(api, Router::new());
    let mut events = open(&api, "/v2/events?event_type=api_post_event").await;
    let busy = async {
        loop {
            cluster.publish(Event::SchedulerDisconnected { timestamp: String::new() });
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    let heartbeat = tokio::time::timeout(Duration::from_secs(5), events.0.next());
    tokio::select! {
        bytes = heartbeat => {
            let bytes = bytes.expect("no heartbeat arrived in time").unwrap().unwrap();
            assert_eq!(bytes, "\r\n");
        }
        () = busy => {}
    }
}

#[tokio::test]
async fn plans_include_original_and_target_except_in_the_light_format() {
    let (_cluster, api) = TestMarathon::leading();
    let mut heavy = open(&api, "/v2/events?event_type=deployment_info").await;
    let mut light = open(&api, "/v2/events?event_type=deployment_info&plan-format=light").await;
    send(&api, "POST", "/v2/apps", Some(nginx())).await;
    let (_, mut data) = heavy.next().await.unwrap();
    let plan = data["plan"].as_object_mut().unwrap();
    assert_eq!(plan.remove("original").unwrap()["apps"], json!([]));
    assert_eq!(plan.remove("target").unwrap()["apps"][0]["id"], "/nginx");
    assert_eq!(light.next().await.unwrap().1, data, "the other members are the same");
}

#[tokio::test]
async fn detaching_is_announced_and_streams_end_when_the_process_stops() {
    let stop = CancellationToken::new();
    let (cluster, api) = TestMarathon::start(true, stop.clone());
    let mut first = open(&api, "/v2/events").await;
    first.next().await.unwrap();
    let mut second = open(&api, "/v2/events?event_type=event_stream_detached").await;
    drop(first);
    assert_eq!(second.next().await.unwrap().0, "event_stream_detached");
    stop.cancel();
    assert_eq!(second.next().await, None);
    drop(second);
    assert_eq!(cluster.readers(), 0);
}

#[tokio::test]
async fn a_full_plan_nests_the_apps_that_change_and_no_others() {
    let (_cluster, api) = TestMarathon::leading();
    let app = |cmd: &str| Some(json!({"cmd": cmd, "instances": 0}));
    send(&api, "PUT", "/v2/apps/shop/db", app("db")).await;
    let before = send(&api, "PUT", "/v2/apps/shop/front/web", app("old")).await.json();
    let mut events = open(&api, "/v2/events?event_type=deployment_success").await;
    let after = send(&api, "PUT", "/v2/apps/shop/front/web", app("new")).await.json();
    send(&api, "DELETE", "/v2/apps/shop/db", None).await;
    let (_, event) = events.next().await.unwrap();
    for (name, cmd, result) in [("original", "old", before), ("target", "new", after)] {
        let root = &event["plan"][name];
        assert_eq!((&root["id"], &root["version"]), (&json!("/"), &result["version"]));
        let shop = &root["groups"][0];
        assert_eq!(shop["apps"], json!([]), "{event}");
        assert_eq!(shop["groups"][0]["id"], "/shop/front", "{event}");
        assert_eq!(shop["groups"][0]["apps"][0]["cmd"], cmd, "{event}");
    }
    let (_, event) = events.next().await.unwrap();
    assert_eq!(event["plan"]["original"]["groups"][0]["apps"][0]["cmd"], "db", "{event}");
    assert_eq!(event["plan"]["target"]["groups"][0]["apps"], json!([]), "{event}");
}

#[tokio::test]
async fn apps_in_events_have_marathon_1_4_fields_when_enabled() {
    let settings = marathon_core::Settings { old_app_form: true, ..Default::default() };
    let (_cluster, api) = TestMarathon::start_with(settings, true, CancellationToken::new());
    let mut posts = open(&api, "/v2/events?event_type=api_post_event").await;
    let mut plans = open(&api, "/v2/events?event_type=deployment_info").await;
    send(&api, "POST", "/v2/apps", Some(nginx())).await;
    let (post, info) = (posts.next().await.unwrap().1, plans.next().await.unwrap().1);
    for app in [&post["appDefinition"], &info["plan"]["target"]["apps"][0]] {
        assert_eq!(app["container"]["docker"]["network"], "BRIDGE", "{app}");
    }
}
