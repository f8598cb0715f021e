//! The public routes that the console serves, and their description.

use axum::Extension;
use serde_json::{Value, json};
use web::auth::policy::samples::deployer;
use wire::status;

use super::pods::post;
use super::*;

pub(super) const DOCUMENT: &str =
    include_str!("../../../../marathon/service/src/http/description/openapi.json");

/// Checks that `value` has the type of `schema`, and each member that it describes.
#[track_caller]
pub(super) fn assert_conforms(document: &Value, schema: &Value, value: &Value, at: &str) {
    if let Some(pointer) = schema["$ref"].as_str() {
        return assert_conforms(document, document.pointer(&pointer[1..]).unwrap(), value, at);
    }
    let kind = match value {
        Value::Null => "null",
        Value::Bool(_) => "boolean",
        Value::Number(it) if it.is_f64() => "number",
        Value::Number(_) => "integer",
        Value::String(_) => "string",
        Value::Array(_) => "array",
        Value::Object(_) => "object",
    };
    assert!(schema["type"].to_string().contains(kind), "{at}: {value} is no {}", schema["type"]);
    for item in value.as_array().into_iter().flatten() {
        assert_conforms(document, &schema["items"], item, at);
    }
    for (name, member) in schema["properties"].as_object().into_iter().flatten() {
        let is_required = schema["required"].as_array().is_some_and(|it| it.contains(&json!(name)));
        match value.get(name) {
            Some(found) => assert_conforms(document, member, found, &format!("{at}/{name}")),
            None => assert!(!is_required || value.is_null(), "{at} lacks {name}"),
        }
    }
}

#[tokio::test]
async fn each_answer_has_the_described_members() {
    let (core, document) = (Core::new(), json::<Value>(DOCUMENT));
    core.create(&command("/a"), 1);
    core.run_on("S0");
    for (method, path) in [
        ("get", status::APPS_PATH),
        ("get", status::APP_PATH),
        ("get", status::JOBS_PATH),
        ("post", status::REVIEW_PATH),
        ("post", status::FIT_PATH),
    ] {
        let url = format!("{path}?id=/a");
        let (status, body) = if method == "get" {
            let answer = get(core.router(), &url, &[]).await;
            (answer.status.as_u16(), answer.body)
        } else {
            post(core.router(), &url, json!({"instances": 1}).to_string()).await
        };
        let status = if status == 200 { "200" } else { "default" };
        let mut response = &document["paths"][path][method]["responses"][status];
        if let Some(pointer) = response["$ref"].as_str() {
            // A forecast needs the Mesos master, which is not here.
            assert_eq!(path, status::FIT_PATH, "{body}");
            response = document.pointer(&pointer[1..]).unwrap();
        }
        let schema = &response["content"]["application/json"]["schema"];
        assert_conforms(&document, schema, &json(&body), path);
    }
    let fit = json!(console_data::Fit { apps: vec![Default::default()], ..Default::default() });
    assert_conforms(&document, &document["components"]["schemas"]["Fit"], &fit, "Fit");
}

#[tokio::test]
async fn a_deployer_learns_nothing_of_other_groups() {
    let core = Core::new();
    let [_, foreign] = ["/shop/mine", "/bank/vault"].map(|id| {
        core.create(&command(id), 1);
        core.run_on("S1").remove(0)
    });
    let router = core.router().layer(Extension(deployer()));
    let list = get(router.clone(), status::APPS_PATH, &[]).await.body;
    assert!(list.contains("/shop/mine") && !list.contains("bank"), "{list}");
    let sandbox = format!("/frameworks/F-0000/executors/{foreign}/runs/latest");
    for (path, status) in [
        (format!("{}?id=/bank/vault", status::APP_PATH), 404),
        (format!("{}/{foreign}/download/stdout", status::TASKS_PATH), 404),
        (format!("/ekiden/v1/agents/S1/files/download?path={sandbox}/stdout"), 403),
    ] {
        let answer = get(router.clone(), &path, &[]).await;
        assert_eq!(answer.status, status, "{path}: {}", answer.body);
        assert!(json::<Value>(&answer.body)["message"].is_string(), "{path}: {}", answer.body);
    }
    let review = format!("{}?id=/bank/vault", status::REVIEW_PATH);
    assert_eq!(post(router, &review, "{}".to_owned()).await.0, 404);
}
