//! Checks that the OpenAPI document matches the routes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use axum::Router;
use axum::body::{Body, to_bytes};
use axum::http::{Request, StatusCode};
use openapi::{Description, Operation, Port};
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

/// The description of the port, without the paths that other routers serve.
pub(super) async fn description() -> Description {
    let mut description = Port::Marathon.description();
    let (routes, mut own) = (routes().await, BTreeSet::new());
    for operation in description.operations() {
        if is_served(&routes, &operation.method.to_uppercase(), &operation.example_target()).await {
            own.insert(operation.path.to_owned());
        }
    }
    description.0["paths"].as_object_mut().unwrap().retain(|path, _| own.contains(path));
    assert!(own.len() > 100, "{own:?}");
    description
}

/// The example of an operation's body, if that is JSON.
pub(super) fn example_body(operation: &Operation<'_>) -> Option<Value> {
    operation.bodies().find(|(kind, _)| *kind == "application/json")?.1.get("example").cloned()
}

async fn is_served(routes: &Router, method: &str, path: &str) -> bool {
    let request = Request::builder().method(method).uri(path).header("accept", "text/event-stream");
    let response = routes.clone().oneshot(request.body(Body::empty()).unwrap()).await.unwrap();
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
    let (description, routes) = (description().await, routes().await);
    let mut differences = BTreeSet::new();
    let targets =
        BTreeMap::from_iter(description.operations().map(|it| (it.path, it.example_target())));
    for (template, target) in targets {
        let operations = &description.0["paths"][template];
        // A path marked `x-also-an-id` may accept methods that are not documented for it. For those methods, the server
        // treats the path's last segment as part of an app or group id, so a different endpoint handles the request.
        let is_ambiguous = operations["x-also-an-id"] == true;
        for method in ["GET", "POST", "PUT", "PATCH", "DELETE"] {
            let is_described = operations.get(method.to_lowercase()).is_some();
            let is_served = is_served(&routes, method, &target).await;
            if is_described != is_served && (is_described || !is_ambiguous) {
                differences.insert(format!("{method} {template}: served is {is_served}"));
            }
        }
    }
    assert!(differences.is_empty(), "the description disagrees: {differences:#?}");
}

#[tokio::test]
async fn every_route_is_described() {
    let printed = format!("{:?}", routes().await);
    assert!(printed.contains("\"/v2/apps\""), "{printed}");
    let missing = Port::Marathon.description().lacks(&printed);
    assert!(missing.is_empty(), "describe these in server/serving/openapi/parts: {missing:#?}");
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
    let schemas = Port::Marathon.description().0["components"]["schemas"].take();
    let names = |object: &Value| -> BTreeSet<String> {
        object.as_object().unwrap().keys().cloned().collect()
    };
    let canary = Upgrade::Canary { steps: Vec::new(), timeout_seconds: 1 };
    let blue_green = Upgrade::BlueGreen { wait_seconds: None, keep_seconds: 0, timeout_seconds: 1 };
    for (schema, read) in [
        (&schemas["GroupDefinition"], json!(PostedGroup::default())),
        (&schemas["Strategy"], json!(Strategy::default())),
        (&schemas["CanaryUpgrade"], json!(canary)),
        (&schemas["BlueGreenUpgrade"], json!(blue_green)),
    ] {
        assert_eq!(names(&schema["properties"]), names(&read));
    }
}
