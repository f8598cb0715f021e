//! Tests of `/v2/eventSubscriptions`. They do not cover the delivery of events.

use std::sync::Arc;

use axum::Router;
use futures_util::FutureExt as _;
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;

use super::{TestMarathon, TestResponse, get, send};
use crate::MarathonConfig;
use crate::http::Backend as _;

const FIXED: &str = "http://fixed.example";

fn enabled() -> (Arc<TestMarathon>, Router) {
    let mut config = MarathonConfig::new("10.0.0.1", 8080);
    config.webhooks.allows_subscriptions = true;
    config.webhooks.fixed = vec![FIXED.parse().unwrap()];
    TestMarathon::configured(config, true, CancellationToken::new())
}

async fn send_callback(api: &Router, method: &str, url: &str) -> TestResponse {
    send(api, method, &format!("/v2/eventSubscriptions?callbackUrl={url}"), None).await
}

async fn listed(api: &Router) -> Value {
    get(api, "/v2/eventSubscriptions").await.json()["callbackUrls"].take()
}

#[tokio::test]
async fn a_subscription_is_stored_announced_once_and_shown_without_its_password() {
    let (cluster, api) = enabled();
    let mut events = cluster.events();
    let shown = "https://me:***@a.example/hook";
    for (method, url, kind, list) in [
        ("POST", "https://me:secret@a.example/hook", "subscribe_event", json!([FIXED, shown])),
        ("DELETE", shown, "unsubscribe_event", json!([FIXED])),
    ] {
        let answer = send_callback(&api, method, url).await.json();
        assert_eq!((&answer["eventType"], &answer["callbackUrl"]), (&json!(kind), &json!(shown)));
        assert_eq!(send_callback(&api, method, url).await.json(), answer);
        assert_eq!(json!(events.next().now_or_never()), answer);
        assert_eq!(events.next().now_or_never(), None);
        assert_eq!(listed(&api).await, list);
    }
}

#[tokio::test]
async fn bad_urls_and_too_many_are_refused() {
    let (_cluster, api) = enabled();
    let long = format!("http://a.example/{}", "a".repeat(2_048));
    for url in ["", "a.example", "ftp://a.example", "http://", "http://a.example/%0A", &long] {
        assert_eq!(send_callback(&api, "POST", url).await.status, 422, "{url}");
    }
    assert_eq!(send(&api, "POST", "/v2/eventSubscriptions", None).await.status, 422);
    assert_eq!(send_callback(&api, "DELETE", FIXED).await.status, 409);
    assert_eq!(listed(&api).await, json!([FIXED]));
    for number in 2..=101 {
        let answer = send_callback(&api, "POST", &format!("http://a.example/{number}")).await;
        assert_eq!(answer.status == 200, number <= 100, "{answer:?}");
    }
}

#[tokio::test]
async fn subscriptions_need_their_flag() {
    let (status, message) = send_callback(&TestMarathon::leading().1, "POST", FIXED).await.error();
    assert!(status == 400 && message.contains("--event_subscriber"), "{status}: {message}");
}
