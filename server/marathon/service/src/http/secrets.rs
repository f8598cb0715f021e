//! Sets, lists and deletes secrets, and brings back their earlier values.
//!
//! Invariant: a secret's value is encrypted before it reaches the core, and no response contains the value.

use std::collections::{BTreeMap, BTreeSet};

use axum::Json;
use axum::extract::Request;
use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use marathon_core::command::{AppChange, PutDocument};
use marathon_core::document::{Collection, DocumentKey, Expected};
use marathon_core::effect::Refusal;
use marathon_core::secret::{SecretPath, sharing_key};
use marathon_core::{Command, Snapshot};
use model::{AppId, Timestamp};
use percent_encoding::percent_decode_str;
use wire::secrets::{FORMER_DAYS, List, MAX_BYTES, PATH, Summary};

use super::Api;
use super::change::{Outcome, add_deployment_id, caller};
use super::error::ApiError;
use super::query::Query;
use crate::secrets::StoredSecret;
use crate::secrets::former::Former;

/// `/ekiden/v1/secrets`.
pub(super) async fn collection(api: Api, method: Method) -> Result<Response, ApiError> {
    if !matches!(method, Method::GET | Method::HEAD) {
        return Err(ApiError::method_not_allowed());
    }
    let state = api.snapshot().await?;
    let users = state.secret_users();
    let stored = state.documents_in(Collection::Secrets);
    let secrets = stored.map(|(path, _)| summary(&api, &state, &users, path)).collect();
    Ok(Json(List { secrets }).into_response())
}

/// `/ekiden/v1/secrets/{path}`.
pub(super) async fn member(api: Api, request: Request) -> Result<Response, ApiError> {
    let text = request.uri().path().strip_prefix(PATH).unwrap_or_default().trim_start_matches('/');
    let path = SecretPath::parse(&percent_decode_str(text).decode_utf8_lossy())
        .map_err(|invalid| ApiError::unprocessable(invalid.to_string()))?;
    let method = request.method().clone();
    if !method.is_safe() {
        api.check_id(path.scope())?;
    }
    match method {
        Method::GET | Method::HEAD => Ok(Json(describe(&api, &path).await?).into_response()),
        Method::PUT | Method::POST => set(&api, &path, request).await,
        Method::DELETE => {
            remove(&api, &path, Query::of(request.uri()).bool("forever", false)?).await?;
            Ok(StatusCode::NO_CONTENT.into_response())
        }
        _ => Err(ApiError::method_not_allowed()),
    }
}

/// Stores the request body as the secret's value. Any content type is accepted. This does not allow cross-site request
/// forgery, because browsers always send a CORS preflight before a cross-origin PUT. A POST stores an earlier value.
async fn set(api: &Api, path: &SecretPath, request: Request) -> Result<Response, ApiError> {
    let query = Query::of(request.uri());
    let (restart, force) = (query.bool("restart", false)?, query.bool("force", false)?);
    let caller = caller(request.extensions(), request.uri());
    let value = if request.method() == Method::POST {
        earlier_value(api, path, query.get("steps")).await?
    } else {
        web::read(request.into_body(), MAX_BYTES).await?.to_vec()
    };
    if value.is_empty() {
        return Err(ApiError::unprocessable(format!(
            "the value of the secret '{path}' is empty; send it as the request body"
        )));
    }
    let state = api.snapshot().await?;
    let restarts = if restart { restarts(&state, path, force)? } else { Vec::new() };
    let sealed = StoredSecret::close(api.seal()?, path, &value, api.backend.wall());
    // A value that is not to be shared is never stored under the mark of an earlier one.
    let (was_shared, key) = (state.is_shared(&path.to_string()), sharing_key(&path.to_string()));
    let is_kept = was_shared && state.documents.contains_key(&DocumentKey::from(path));
    let is_shared = query.bool("shared", is_kept)?;
    keep_present(api, path, Some(&value)).await?;
    if was_shared && !is_shared {
        write(api, key.clone(), None).await?;
    }
    write(api, path.into(), Some(sealed)).await?;
    if is_shared && !was_shared {
        write(api, key, Some(Bytes::from_static(b"true"))).await?;
    }
    let mut response = Json(describe(api, path).await?).into_response();
    if !restarts.is_empty() {
        let outcome = api.change(restarts, force, caller).await;
        let context = "the new value is stored, but its apps could not be restarted";
        if let Outcome::Deploying(deploying) = outcome.map_err(|error| error.context(context))? {
            add_deployment_id(response.headers_mut(), &deploying);
        }
    }
    Ok(response)
}

/// Builds the changes that restart every app that uses the secret. Unless `force` is set, fails if a deployment has
/// locked any of those apps. This check comes before the secret is written, so that a conflict leaves the secret
/// unchanged.
fn restarts(state: &Snapshot, path: &SecretPath, force: bool) -> Result<Vec<AppChange>, Refusal> {
    let specs = state.apps.values().map(|app| &app.definition.spec);
    let users = specs.filter(|spec| spec.secret_paths().any(|used| used == path));
    let users: Vec<AppId> = users.map(|spec| spec.id().clone()).collect();
    let others = state.restarting_with(users.iter());
    let locks: BTreeSet<_> =
        users.iter().chain(&others).filter_map(|app| state.locks.get(app).cloned()).collect();
    if !force && !locks.is_empty() {
        return Err(Refusal::Locked(locks.into_iter().collect()));
    }
    Ok(users.into_iter().map(AppChange::Restart).collect())
}

async fn remove(api: &Api, path: &SecretPath, is_forever: bool) -> Result<(), ApiError> {
    let (state, former) = (api.unfiltered_snapshot().await?, Former::key(&path.to_string()));
    if !(is_forever && state.documents.contains_key(&former)) {
        describe(api, path).await?;
    }
    // The removal of a secret that is in use is refused, and has to change nothing.
    if !is_forever && !state.secret_users().contains_key(&former.name) {
        keep_present(api, path, None).await?;
    }
    write(api, path.into(), None).await?;
    if state.is_shared(&former.name) {
        write(api, sharing_key(&former.name), None).await?;
    }
    if is_forever { write(api, former, None).await } else { Ok(()) }
}

/// Runs before the present value gives way to `new`.
async fn keep_present(api: &Api, path: &SecretPath, new: Option<&[u8]>) -> Result<(), ApiError> {
    let (state, name, now) =
        (api.unfiltered_snapshot().await?, path.to_string(), api.backend.wall());
    let Ok(seal) = api.seal() else { return Ok(()) };
    let mut former = Former::open(seal, &state, &name);
    former.expire(now);
    let present = StoredSecret::open(Some(seal), &state, &name);
    let Some(present) = present.filter(|it| new.is_none_or(|new| !it.has(new))) else {
        return Ok(());
    };
    former.add(present, now);
    write(api, Former::key(&name), former.close(seal, &name)).await
}

async fn earlier_value(
    api: &Api,
    path: &SecretPath,
    steps: Option<&str>,
) -> Result<Vec<u8>, ApiError> {
    let (seal, state, name) = (api.seal()?, api.unfiltered_snapshot().await?, path.to_string());
    let mut former = Former::open(seal, &state, &name);
    former.expire(api.backend.wall());
    // Going back to the present value would change nothing.
    StoredSecret::open(Some(seal), &state, &name).iter().for_each(|it| former.forget(it));

    let value = steps.map_or(Some(1), |it| it.parse().ok()).and_then(|it| former.value(it));
    value.ok_or_else(|| match former.count() {
        0 => ApiError::not_found(format!(
            "the secret '{path}' has had no other value in the last {FORMER_DAYS} days"
        )),
        count => ApiError::unprocessable(format!(
            "the secret '{path}' has {count} earlier values, so `steps` must be from 1 to {count}"
        )),
    })
}

async fn write(api: &Api, key: DocumentKey, value: Option<Bytes>) -> Result<(), ApiError> {
    let expected = Expected::Any;
    let command =
        move |request| Command::PutDocument(PutDocument { request, key, value, expected });
    api.perform(Box::new(command)).await
}

async fn describe(api: &Api, path: &SecretPath) -> Result<Summary, ApiError> {
    let (state, key) = (api.snapshot().await?, DocumentKey::from(path));
    if !state.documents.contains_key(&key) {
        return Err(ApiError::not_found(format!("Secret '{path}' does not exist")));
    }
    Ok(summary(api, &state, &state.secret_users(), &key.name))
}

fn summary(
    api: &Api,
    state: &Snapshot,
    users: &BTreeMap<String, BTreeSet<AppId>>,
    path: &str,
) -> Summary {
    let stored = StoredSecret::open(api.seal().ok(), state, path);
    let error = "it was encrypted with a cluster secret that this master does not have; restore that file, or set the value again";
    Summary {
        path: path.to_owned(),
        shared: state.is_shared(path),
        error: stored.is_none().then(|| error.to_owned()),
        changed_at: stored.map(|it| Timestamp::from_millis(it.changed_ms).to_rfc3339_millis()),
        jobs: users
            .get(path)
            .into_iter()
            .flatten()
            .filter(|it| state.jobs.jobs.contains_key(*it))
            .map(ToString::to_string)
            .collect(),
        used_by: users.get(path).into_iter().flatten().map(ToString::to_string).collect(),
    }
}
