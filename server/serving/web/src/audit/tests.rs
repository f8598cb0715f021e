//! Sends requests through the audit middleware, and checks the entries in a real history file.

use std::future::pending;

use axum::body::{Body, to_bytes};
use axum::extract::Request;
use axum::response::Response;
use axum::{Extension, Router};
use futures_util::FutureExt as _;
use http::{StatusCode, Uri};
use tower::ServiceExt as _;

use super::samples::Recorder;
use super::trail::PER_ADDRESS;
use super::{Note, carry, note, subscription};
use crate::relay::Relayed;

async fn send(router: &Router, line: &str, body: &str) -> Response {
    let (method, path) = line.split_once(' ').unwrap();
    // An audit entry id supplied by a client must be ignored.
    let request = Request::builder().method(method).uri(path).header("ekiden-audit-entry", "1");
    router.clone().oneshot(request.body(Body::from(body.to_owned())).unwrap()).await.unwrap()
}

#[tokio::test]
async fn changes_are_recorded_without_values_and_routine_requests_are_skipped() {
    let recorder = Recorder::start(tempfile::tempdir().unwrap());
    let router = recorder.without_accounts(Router::new().fallback(|body: String| async move {
        if body.contains("DRAIN_AGENT") {
            note(Note::new("DRAIN_AGENT").with_subject("S1"));
        }
    }));
    for (line, body) in [
        ("GET /v2/apps", ""),
        ("POST /master/api/v1", r#"{"type":"GET_STATE"}"#),
        ("POST /api/v1/scheduler", ""),
        ("PUT /v2/groups/a?dryRun=true", ""),
        ("POST /ui/api/v1/fit?id=/a", "{}"),
        ("POST /ekiden/v1/fit?id=/a", "{}"),
        ("POST /ekiden/v1/review?id=/a", "{}"),
        ("POST /ekiden/v1/plan/app/a", "{}"),
        ("POST /ekiden/v1/plan/project/a", "{}"),
        ("POST /ui/api/v1/compose", "{}"),
        ("POST /ui/api/v1/loss", "{}"),
        ("PUT /ekiden/v1/balancers/a", ""),
        ("PUT /ekiden/v1/content/a", "{}"),
        ("POST /ekiden/v1/content/a/blobs", ""),
        ("POST /ekiden/v1/images/lookup", "{}"),
        ("POST /ekiden/v1/folders/compare", "{}"),
        ("POST /v2/eventSubscriptions?callbackUrl=http://a:secret@b.test&force=true", "secret"),
        ("GET /ekiden/v1/backup", ""),
        ("POST /api/v1", r#"{"type":"DRAIN_AGENT","drain_agent":{"agent_id":{"value":"S1"}}}"#),
    ] {
        send(&router, line, body).await;
    }
    let expected = [
        "POST /ekiden/v1/plan/project/a done",
        "POST /v2/eventSubscriptions?force=true done",
        "GET /ekiden/v1/backup done",
        "POST /api/v1 DRAIN_AGENT S1 done",
    ];
    assert_eq!(recorder.lines(4).await, expected);
}

#[tokio::test]
async fn a_forwarded_request_has_one_entry_even_if_its_client_hangs_up() {
    let recorder = Recorder::start(tempfile::tempdir().unwrap());
    let leader = recorder.without_accounts(Router::new().fallback(|uri: Uri| async move {
        note(Note::new("DELETE_APP"));
        if uri.path() == "/slow" {
            pending::<()>().await;
        }
        tokio::spawn(carry(async { note(Note::default().with_subject("/a")) })).await.unwrap();
        Extension(Note::default().with_subject("/b"))
    }));
    let follower =
        recorder.without_accounts(Router::new().fallback_service(leader.layer(Extension(Relayed))));
    assert!(send(&follower, "DELETE /slow", "").now_or_never().is_none());
    assert!(
        !send(&follower, "DELETE /quick", "").await.headers().contains_key("ekiden-audit-entry")
    );
    let expected = ["DELETE /slow DELETE_APP unknown", "DELETE /quick DELETE_APP /a /b done"];
    assert_eq!(recorder.lines(2).await, expected);
}

#[tokio::test]
async fn the_first_event_decides_the_outcome_of_a_subscription() {
    let recorder = Recorder::start(tempfile::tempdir().unwrap());
    let router = recorder.without_accounts(Router::new().fallback(|event: String| async move {
        note(Note::new(subscription::SUBSCRIBE));
        ([("content-type", "application/json")], format!("{}\n{event}", event.len()))
    }));
    for event in
        [r#"{"error":{"message":"no"}}"#, r#"{"subscribed":{"framework_id":{"value":"F"}}}"#]
    {
        to_bytes(send(&router, "POST /", event).await.into_body(), 1_024).await.unwrap();
    }
    assert_eq!(recorder.lines(2).await, ["POST / SUBSCRIBE refused", "POST / SUBSCRIBE F done"]);
}

#[tokio::test]
async fn anonymous_failures_beyond_the_budget_are_counted() {
    let recorder = Recorder::start(tempfile::tempdir().unwrap());
    let router = recorder.around(Router::new().fallback(|| async { StatusCode::UNAUTHORIZED }));
    for _ in 0..PER_ADDRESS + 70 {
        send(&router, "POST /api/v1", "").await;
    }
    recorder.trail.end_period();
    send(&router, "POST /later", "").await;
    let lines = recorder.lines(PER_ADDRESS + 2).await;
    assert_eq!(lines[PER_ADDRESS..], [" TOO_MANY_FAILURES +70 refused", "POST /later refused"]);
}
