//! The content store: the list of what it has, and the bytes that pass between a client and an agent.
//!
//! Invariant: every root that a handler uses comes from [`Api::snapshot`] or has just been uploaded, so a digest alone gives
//! no access.

mod agents;
mod claims;
mod external_volumes;
mod folders;
mod image_volumes;
mod images;
mod listing;
mod pinning;

use axum::Router;
use axum::body::Body;
use axum::extract::{Path, Request};
use axum::http::{Method, StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use axum::routing::any;
use content_core::{Change, Refusal as Content};
use marathon_core::Command;
use marathon_core::effect::Refusal;
use model::content::{Digest, ImageName, calls};
use model::{AgentId, PathId};
use web::query::Query;
use wire::content::{COMPARE_PATH, LOOKUP_PATH, PATH};

use super::Api;
use super::description::require_read_method;
use super::error::ApiError;
use super::volumes::require;

pub(super) const ITEM_ROUTE: &str = "/ekiden/v1/content/{root}";
pub(super) const UPLOAD_ROUTE: &str = "/ekiden/v1/content/{root}/blobs";
pub(super) const BLOB_ROUTE: &str = "/ekiden/v1/content/{root}/blobs/{blob}";

type Answer = Result<Response, ApiError>;

/// The routes that store nothing on the masters.
pub(super) fn routes() -> Router<Api> {
    Router::new()
        .route(PATH, any(listing::list))
        .route(UPLOAD_ROUTE, any(upload))
        .route(BLOB_ROUTE, any(read))
        .route(LOOKUP_PATH, any(images::lookup))
        .route(COMPARE_PATH, any(folders::compare))
}

/// `PUT` and `DELETE /ekiden/v1/content/{root}`.
pub(super) async fn member(api: Api, Path(root): Path<String>, request: Request) -> Answer {
    if request.method() != Method::DELETE {
        require(request.method(), &Method::PUT)?;
        return Box::pin(claims::claim(&api, digest(&root)?, request)).await;
    }
    let (root, query) = (digest(&root)?, Query::of(request.uri()));
    let name = image_name(parameter(&query, "name")?, true)?.to_string();
    api.change_content(Change::Remove { root, name }).await?;
    Ok(StatusCode::NO_CONTENT.into_response())
}

/// `POST /ekiden/v1/content/{root}/blobs`.
async fn upload(api: Api, Path(root): Path<String>, request: Request) -> Answer {
    require(request.method(), &Method::POST)?;
    let (_, query) = (digest(&root)?, Query::of(request.uri()));
    let group = id("group", parameter(&query, "group")?)?;
    api.check_id(&group)?;
    let (agent, state) = (parameter(&query, "agent")?, api.awake().await?);
    let agent =
        AgentId::named(agent).and_then(|it| state.content.agents.get(&it)).ok_or_else(|| {
            ApiError::bad_gateway(
                "the agent of this upload is lost; repeat the claim, which names another",
            )
        })?;
    let (head, body) = request.into_parts();
    let name = format!("{}{}", calls::UPLOAD, api.stage_of(&group)?);
    drop(api.send(agent, &name, head.headers.get(header::CONTENT_ENCODING), body).await?);
    Ok(StatusCode::NO_CONTENT.into_response())
}

/// `GET /ekiden/v1/content/{root}/blobs/{blob}`.
async fn read(api: Api, Path((root, blob)): Path<(String, String)>, method: Method) -> Answer {
    require_read_method(&method)?;
    let (root, blob) = (digest(&root)?, digest(&blob)?);
    let state = api.snapshot().await?;
    if state.content.kind_of(&root).ok_or_else(|| unknown(root))?.contradicts(false) {
        return Err(Refusal::from(Content::NoTree(root.to_string())).into());
    }
    let state = api.awake().await?;
    let mut failure = ApiError::bad_gateway(format!("no agent that can be reached holds {root}"));
    for (_, agent) in Vec::from_iter(state.content.sources(&root)) {
        let body = Body::from(model::copying::encode(&calls::Read { root, blob }));
        match api.send(agent, calls::READ, None, body).await {
            Ok(body) => {
                let headers = [
                    (header::CONTENT_TYPE, "application/octet-stream"),
                    (header::CACHE_CONTROL, "no-store"),
                ];
                return Ok((headers, body).into_response());
            }
            Err(error) => failure = error,
        }
    }
    Err(failure)
}

impl Api {
    async fn change_content(&self, change: Change) -> Result<(), ApiError> {
        self.perform(Box::new(move |request| Command::Content { request, change })).await
    }

    /// Where an agent keeps the blobs that a group has sent. No other group can guess it.
    fn stage_of(&self, group: &PathId) -> Result<String, ApiError> {
        Ok(self.seal()?.password(&format!("content stage {group}"))[..32].to_owned())
    }
}

fn unknown(root: Digest) -> ApiError {
    Refusal::from(Content::Unknown(root)).into()
}

fn digest(text: &str) -> Result<Digest, ApiError> {
    text.parse::<Digest>().map_err(|error| ApiError::unprocessable(error.to_string()))
}

fn id(member: &str, text: &str) -> Result<PathId, ApiError> {
    PathId::parse(text).map_err(|_| {
        let text: String = text.chars().take(300).collect();
        ApiError::unprocessable(format!("`{member}` must be an id such as `/shop`, got {text:?}"))
    })
}

fn parameter<'a>(query: &'a Query, name: &str) -> Result<&'a str, ApiError> {
    query
        .get(name)
        .ok_or_else(|| ApiError::unprocessable(format!("the parameter `{name}` is missing")))
}

/// The name as the store has it: without a digest, and with a tag only if it is pushed.
fn image_name(text: &str, is_pushed: bool) -> Result<ImageName, ApiError> {
    let name =
        ImageName::parse(text).map_err(|error| ApiError::unprocessable(error.to_string()))?;
    let tag = is_pushed.then(|| name.tag.unwrap_or_else(|| "latest".to_owned()));
    Ok(ImageName { path: name.path, tag, digest: None })
}
