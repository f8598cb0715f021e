//! Checks that the OpenAPI document matches the routes.

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::Router;
use axum::body::{Body, to_bytes};
use axum::http::{Request, StatusCode};
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;
use tower::ServiceExt as _;
use wire::marathon::PostedGroup;
use wire::strategy::{Strategy, Upgrade};

use super::{TestMarathon, get, send};
use crate::http::{Api, all_routes, history};

/// A router with all routes. The cluster behind it has the app `/shop/web` and the pod `/shop/site`. The
/// history store has no writer running.
pub(super) async fn routes() -> Router {
    let folder = tempfile::tempdir().unwrap();
    let (history, _) = store::open(store::Settings::new(folder.path().join("h"), Arc::new(|| 0)));
    let api = Api::new(TestMarathon::leading().0, CancellationToken::new());
    let routes = all_routes(api, history::routes(history));
    send(&routes, "PUT", "/v2/apps/shop/web", Some(json!({"cmd": "x", "instances": 0}))).await;
    let container = json!({"name": "web", "resources": {}, "image": {"id": "nginx"}});
    let pod = json!({"containers": [container], "scaling": {"instances": 0}});
    send(&routes, "PUT", "/v2/pods/shop/site", Some(pod)).await;
    routes
}

/// The OpenAPI document. The paths that separate routers serve are left out.
pub(super) async fn document() -> Value {
    let mut document = get(&TestMarathon::standby(), "/ekiden/v1/openapi.json").await.json();
    document["paths"].as_object_mut().unwrap().retain(|path, _| {
        ![
            "/ekiden/v1/whoami",
            "/ui/api/v1/jobs/upcoming",
            wire::attention::PATH,
            wire::domains::PATH,
            wire::logs::PATH,
            wire::members::LIST_PATH,
            wire::status::APPS_PATH,
            wire::status::APP_PATH,
            wire::status::FIT_PATH,
            wire::status::JOBS_PATH,
            wire::status::REVIEW_PATH,
            "/ekiden/v1/tasks/{task}/download/{file}",
            "/ekiden/v1/agents/{agent}/files/download",
            wire::terminal::PATH,
            wire::volumes::PATH,
        ]
        .contains(&&**path)
            && !path.starts_with(wire::consumers::PATH)
            && !path.starts_with(wire::offsite::PATH)
            && ![wire::alerts::PATH, wire::alerts::MUTES_PATH, wire::alerts::RECEIVERS_PATH]
                .iter()
                .any(|it| path.starts_with(it))
    });
    document
}

/// Fills the parameters of a path template with their examples from the OpenAPI document.
pub(super) fn example_path(document: &Value, template: &str) -> String {
    let parts = template.split('/').map(|part| match part.strip_prefix('{') {
        Some(rest) => {
            let (name, after) = rest.split_once('}').expect(template);
            document["components"]["parameters"][name]["example"]
                .as_str()
                .expect(template)
                .to_owned()
                + after
        }
        None => part.to_owned(),
    });
    parts.collect::<Vec<_>>().join("/")
}

async fn is_served(method: &str, path: &str) -> bool {
    let request = Request::builder().method(method).uri(path).header("accept", "text/event-stream");
    let response = routes().await.oneshot(request.body(Body::empty()).unwrap()).await.unwrap();
    match response.status() {
        StatusCode::METHOD_NOT_ALLOWED | StatusCode::NOT_IMPLEMENTED => false,
        StatusCode::NOT_FOUND => {
            let body = to_bytes(response.into_body(), usize::MAX).await.unwrap();
            !String::from_utf8_lossy(&body).contains("URI not found")
        }
        _ => true,
    }
}

#[tokio::test]
async fn each_described_path_serves_exactly_the_described_methods() {
    let document = document().await;
    let mut differences = Vec::new();
    for (template, operations) in document["paths"].as_object().unwrap() {
        // A path marked `x-also-an-id` may accept methods that are not documented for it. For those methods, the server
        // treats the path's last segment as part of an app or group id, so a different endpoint handles the request.
        let is_ambiguous = operations["x-also-an-id"] == true;
        for method in ["GET", "POST", "PUT", "PATCH", "DELETE"] {
            let is_described = operations.get(method.to_lowercase()).is_some();
            let is_served = is_served(method, &example_path(&document, template)).await;
            if is_described != is_served && (is_described || !is_ambiguous) {
                differences.push(format!("{method} {template}: served is {is_served}"));
            }
        }
    }
    assert!(differences.is_empty(), "openapi.json disagrees: {differences:#?}");
}

#[tokio::test]
async fn every_route_is_described() {
    let document = document().await;
    // The `Debug` output is the only way to list an axum router's paths.
    let printed = format!("{:?}", routes().await);
    let is_route =
        |text: &&str| text.starts_with('/') && *text != "/" && !text.contains("__private");
    let mut routes: BTreeSet<_> = printed.split('"').filter(is_route).collect();
    assert!(routes.contains("/v2/apps"), "{printed}");
    for template in document["paths"].as_object().unwrap().keys() {
        routes.retain(|route| {
            let (served, described) = (route.split('/'), template.split('/'));
            let lengths = served.clone().count().cmp(&described.clone().count());
            let is_match = served
                .zip(described)
                .all(|(served, described)| served == described || served.starts_with('{'));
            !(is_match && (lengths.is_eq() || lengths.is_lt() && route.contains("{*")))
        });
    }
    assert!(routes.is_empty(), "add these to openapi.json: {routes:#?}");
}

#[tokio::test]
async fn example_bodies_get_a_documented_status() {
    let document = document().await;
    for (template, operations) in document["paths"].as_object().unwrap() {
        for (method, operation) in operations.as_object().unwrap() {
            let Some(body) = operation["requestBody"]["content"]["application/json"].get("example")
            else {
                continue;
            };
            let path = example_path(&document, template);
            let answer =
                send(&routes().await, &method.to_uppercase(), &path, Some(body.clone())).await;
            let is_described = operation["responses"].get(answer.status.as_str()).is_some();
            assert!(is_described, "{method} {path}: {} {}", answer.status, answer.text);
        }
    }
}

#[tokio::test]
async fn schemas_help_and_plugins_are_served_and_references_resolve() {
    let api = TestMarathon::standby();
    assert_eq!(get(&api, "/v2/plugins").await.json(), json!({"plugins": []}));
    assert!(get(&api, "/help").await.text.contains("/v2/eventSubscriptions\n  GET "));
    assert_eq!(get(&api, "/v2/schemas").await.json(), json!(["app", "group"]));
    assert_eq!(get(&api, "/v2/schemas/pod").await.status, 404);
    for path in ["/v2/schemas/app", "/v2/schemas/group", "/ekiden/v1/openapi.json"] {
        let answer = get(&api, path).await;
        assert_eq!(answer.status, 200, "{path}");
        let document = answer.json();
        for rest in answer.text.split("\"$ref\":\"#").skip(1) {
            let (pointer, _) = rest.split_once('"').unwrap();
            assert!(document.pointer(pointer).is_some(), "{path}: nothing at {pointer}");
        }
    }
}

#[tokio::test]
async fn the_group_and_strategy_schemas_list_exactly_the_parsed_fields() {
    let schemas = document().await["components"]["schemas"].take();
    let names = |object: &Value| -> BTreeSet<String> {
        object.as_object().unwrap().keys().cloned().collect()
    };
    let upgrades = &schemas["Strategy"]["properties"]["upgrade"]["oneOf"];
    let canary = Upgrade::Canary { steps: Vec::new(), timeout_seconds: 1 };
    let blue_green = Upgrade::BlueGreen { wait_seconds: None, keep_seconds: 0, timeout_seconds: 1 };
    for (schema, read) in [
        (&schemas["Group"], json!(PostedGroup::default())),
        (&schemas["Strategy"], json!(Strategy::default())),
        (&upgrades[1], json!(canary)),
        (&upgrades[2], json!(blue_green)),
    ] {
        assert_eq!(names(&schema["properties"]), names(&read));
    }
}
