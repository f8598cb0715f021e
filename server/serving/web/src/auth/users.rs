//! `/ekiden/v1/users`, the API of the [`Registrar`].
//!
//! Handlers with a body check the caller before they read it, so that 403 comes before any complaint about the body.

use axum::extract::{Path, Request, State};
use axum::response::{IntoResponse as _, Response};
use axum::routing::{get, post, put};
use axum::{Extension, Json, RequestExt as _, Router};
use bytes::Bytes;
pub use console_data::accounts::User;
use http::request::Parts;
use http::{StatusCode, Uri};
use serde::{Deserialize, Serialize};

use super::accounts::Stored;
use super::policy::Action;
use super::registrar::check_owner;
use super::{Caller, Redacted, Registrar};
use crate::ApiError;
use crate::query::Query;

pub const PATH: &str = "/ekiden/v1/users";

#[derive(Debug, Serialize, Deserialize)]
pub struct Users {
    pub users: Vec<User>,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewUser {
    pub name: String,
    pub password: Redacted,
    pub role: String,
    #[serde(default)]
    pub groups: Vec<String>,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewPassword {
    pub password: Redacted,
    /// Required when users change their own password.
    pub old_password: Option<Redacted>,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewRole {
    pub role: String,
    #[serde(default)]
    pub groups: Vec<String>,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TokenRequest {
    /// Without it, the token is valid for [`wire::accounts::TOKEN_DAYS`].
    pub valid_for_seconds: Option<u64>,
    /// Whether it ends with the password, and otherwise only after [`wire::accounts::LOGIN_DAYS`] without use.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub login: bool,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct NewToken {
    pub token: Redacted,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_ms: Option<i64>,
}

type Done = Result<(StatusCode, Stored), ApiError>;

/// Requests to these routes must be forwarded to the leader of the registrar's election.
pub fn routes(registrar: Registrar) -> Router {
    Router::new()
        .route(PATH, get(list).post(add))
        .route(&format!("{PATH}/{{name}}"), get(show).delete(remove))
        .route(&format!("{PATH}/{{name}}/role"), put(set_role))
        .route(&format!("{PATH}/{{name}}/password"), put(set_password))
        .route(&format!("{PATH}/{{name}}/tokens/{{label}}"), post(add_token).delete(revoke_token))
        .with_state(registrar)
}

async fn list(
    registrar: State<Registrar>,
    caller: Extension<Caller>,
) -> Result<Json<Users>, ApiError> {
    Ok(Json(Users { users: registrar.list(&caller)? }))
}

async fn show(
    registrar: State<Registrar>,
    caller: Extension<Caller>,
    name: Path<String>,
) -> Result<Json<User>, ApiError> {
    Ok(Json(registrar.show(&caller, &name)?))
}

async fn add(registrar: State<Registrar>, caller: Extension<Caller>, request: Request) -> Done {
    caller.check(Action::Administer, None)?;
    let Json(new) = request.extract().await?;
    Ok((StatusCode::CREATED, registrar.add(&caller, new).await?))
}

async fn remove(
    registrar: State<Registrar>,
    caller: Extension<Caller>,
    name: Path<String>,
    uri: Uri,
) -> Done {
    let may_open = Query::of(&uri).get("open_cluster") == Some("true");
    Ok((StatusCode::NO_CONTENT, registrar.remove(&caller, &name, may_open).await?))
}

async fn set_password(
    registrar: State<Registrar>,
    caller: Extension<Caller>,
    name: Path<String>,
    head: Parts,
    request: Request,
) -> Done {
    check_owner(&caller, &name)?;
    let Json(new) = request.extract().await?;
    Ok((StatusCode::NO_CONTENT, registrar.set_password(&head, &name, new).await?))
}

async fn set_role(
    registrar: State<Registrar>,
    caller: Extension<Caller>,
    name: Path<String>,
    request: Request,
) -> Done {
    caller.check(Action::Administer, None)?;
    let Json(new) = request.extract().await?;
    Ok((StatusCode::NO_CONTENT, registrar.set_role(&caller, &name, &new).await?))
}

async fn add_token(
    registrar: State<Registrar>,
    caller: Extension<Caller>,
    Path((name, label)): Path<(String, String)>,
    head: Parts,
    request: Request,
) -> Result<Response, ApiError> {
    check_owner(&caller, &name)?;
    // Whoever gives the time in the wrong place must not get a token with another.
    if let Some(name) =
        Query::of(&head.uri).names().find(|it| it.starts_with("valid") || it.starts_with("expir"))
    {
        let problem = format!(
            "there is no parameter `{name}`; send {{\"valid_for_seconds\": N}} as the body"
        );
        return Err(ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, problem));
    }
    let body: Result<Bytes, _> = request.extract().await;
    let body = body.map_err(|it| ApiError::new(it.status(), it.body_text()))?;
    let wish = if body.trim_ascii().is_empty() {
        TokenRequest::default()
    } else {
        serde_json::from_slice(&body).map_err(|error| {
            let problem =
                format!("the body must be empty or like {{\"valid_for_seconds\": 3600}}: {error}");
            ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, problem)
        })?
    };
    let (stored, new) = registrar.add_token(&head, &name, &label, &wish).await?;
    Ok((StatusCode::CREATED, stored, Json(new)).into_response())
}

async fn revoke_token(
    registrar: State<Registrar>,
    caller: Extension<Caller>,
    Path((name, label)): Path<(String, String)>,
) -> Done {
    Ok((StatusCode::NO_CONTENT, registrar.revoke_token(&caller, &name, &label).await?))
}
