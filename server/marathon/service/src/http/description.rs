//! The API's self-description: JSON Schemas, the OpenAPI document, `/help` and `/v2/plugins`.
//!
//! The descriptions are data files. Tests compare them with the parser and with the routes.

use axum::extract::Path;
use axum::http::Method;
use axum::http::header::CONTENT_TYPE;
use axum::response::IntoResponse;
use axum::routing::any;
use axum::{Json, Router};
use marathon_core::run_spec::{APP_SCHEMA, GROUP_SCHEMA};
use openapi::Port;
use serde_json::{Value, json};

use super::Api;
use super::error::ApiError;

const DIALECT: &str = "http://json-schema.org/draft-07/schema#";

pub(super) fn routes() -> Router<Api> {
    let fixed = |make: fn() -> Value| {
        any(
            move |method: Method| async move { require_read_method(&method).map(|()| Json(make())) },
        )
    };
    Router::new()
        .route(openapi::PATH, any(openapi))
        .route("/help", any(help))
        .route("/v2/plugins", fixed(|| json!({"plugins": []})))
        .route("/v2/schemas", fixed(|| json!(["app", "group"])))
        .route("/v2/schemas/{name}", any(schema))
}

/// 405 unless `method` is GET or HEAD.
pub(super) fn require_read_method(method: &Method) -> Result<(), ApiError> {
    match *method {
        Method::GET | Method::HEAD => Ok(()),
        _ => Err(ApiError::method_not_allowed()),
    }
}

fn parse(text: &str) -> Value {
    serde_json::from_str(text).expect("tests parse every built-in description")
}

async fn openapi(method: Method) -> Result<impl IntoResponse, ApiError> {
    require_read_method(&method)?;
    Ok(([(CONTENT_TYPE, "application/json")], Port::Marathon.json()))
}

async fn schema(method: Method, Path(name): Path<String>) -> Result<Json<Value>, ApiError> {
    require_read_method(&method)?;
    let mut schema = match name.as_str() {
        "app" => parse(APP_SCHEMA),
        "group" => {
            let mut group = parse(&GROUP_SCHEMA.replace("#/definitions/Group", "#"));
            group["definitions"]["App"] = parse(APP_SCHEMA);
            group
        }
        _ => {
            let message = format!("Schema '{name}' does not exist; there are 'app' and 'group'");
            return Err(ApiError::missing(message));
        }
    };
    schema["$schema"] = DIALECT.into();
    Ok(Json(schema))
}

/// Lists the operations as plain text, which suits both terminals and browsers.
async fn help(method: Method) -> Result<String, ApiError> {
    require_read_method(&method)?;
    let document = Port::Marathon.description().0;
    let mut text = "Marathon's API. Parameters and bodies: /ekiden/v1/openapi.json\n".to_owned();
    for (path, operations) in document["paths"].as_object().into_iter().flatten() {
        text += &format!("\n{path}\n");
        for method in ["get", "post", "put", "patch", "delete"] {
            if let Some(summary) = operations[method]["summary"].as_str() {
                text += &format!("  {:<7}{summary}\n", method.to_ascii_uppercase());
            }
        }
    }
    Ok(text)
}
