//! API tests against a core that has no driver or store. They check the HTTP responses, and also which commands the
//! core receives.

mod additions;
mod certificates;
mod change_records;
mod changes;
mod cluster;
mod content;
mod cost;
mod definitions;
mod description;
mod domains;
mod groups;
mod jobs;
mod network;
mod one_offs;
mod plan;
mod pods;
mod projects;
mod reads;
mod roles;
mod scaling;
mod secrets;
mod strategies;
mod streams;
mod subscriptions;
mod system;
mod volumes;

use axum::Router;
use axum::body::{Body, to_bytes};
use axum::http::{HeaderMap, Request, StatusCode};
use serde_json::{Value, json};
use tower::ServiceExt as _;

pub(super) use cluster::TestMarathon;

/// A response.
#[derive(Debug)]
pub(super) struct TestResponse {
    pub(super) status: StatusCode,
    pub(super) headers: HeaderMap,
    pub(super) text: String,
}

impl TestResponse {
    /// The body as JSON.
    #[track_caller]
    pub(super) fn json(&self) -> Value {
        serde_json::from_str(&self.text).unwrap_or_else(|error| panic!("{error}: {}", self.text))
    }

    pub(super) fn header(&self, name: &str) -> &str {
        self.headers.get(name).map_or("", |value| value.to_str().unwrap())
    }

    /// Status code and `message`.
    #[track_caller]
    pub(super) fn error(&self) -> (u16, String) {
        (self.status.as_u16(), self.json()["message"].as_str().unwrap().to_owned())
    }
}

/// Sends a request; a body is sent as JSON.
pub(super) async fn send(
    router: &Router,
    method: &str,
    path: &str,
    body: Option<Value>,
) -> TestResponse {
    let request = Request::builder().method(method).uri(path).header("host", "10.0.0.1:8080");
    let request = match body {
        Some(body) => {
            request.header("content-type", "application/json").body(Body::from(body.to_string()))
        }
        None => request.body(Body::empty()),
    };
    raw(router, request.unwrap()).await
}

pub(super) async fn raw(router: &Router, request: Request<Body>) -> TestResponse {
    let response = router.clone().oneshot(request).await.unwrap();
    let (parts, body) = response.into_parts();
    let bytes = to_bytes(body, usize::MAX).await.unwrap();
    let text = String::from_utf8(bytes.to_vec()).unwrap();
    TestResponse { status: parts.status, headers: parts.headers, text }
}

pub(super) async fn get(router: &Router, path: &str) -> TestResponse {
    send(router, "GET", path, None).await
}

/// Sends a request that must succeed, and returns the answer's JSON.
async fn accepted(router: &Router, method: &str, path: &str, body: Option<Value>) -> Value {
    let answer = send(router, method, path, body).await;
    assert!(answer.status.is_success(), "{method} {path}: {answer:?}");
    answer.json()
}

/// Extracts the field `member` from every object in a JSON array.
fn column(list: &Value, member: &str) -> Value {
    list.as_array().unwrap().iter().map(|item| item[member].clone()).collect()
}

/// The app `nginx.json` from the deployment guide.
pub(super) fn nginx() -> Value {
    json!({
        "id": "nginx", "cpus": 0.2, "mem": 32.0, "instances": 1,
        "constraints": [["hostname", "UNIQUE", ""]],
        "container": {"type": "DOCKER", "docker": {
            "image": "docker.io/nginx", "network": "BRIDGE",
            "portMappings": [{"containerPort": 80, "hostPort": 0, "servicePort": 0, "protocol": "tcp"}],
        }},
    })
}
