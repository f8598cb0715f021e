//! `/v2/pods`: pods, their status, versions and instances.
//!
//! Ids contain slashes, so the path is parsed by hand: `::` begins the name of a resource of the pod.

use std::sync::Arc;

use axum::Json;
use axum::extract::Request;
use axum::http::{Method, StatusCode, Uri};
use axum::response::{IntoResponse as _, Response};
use marathon_core::command::{AppChange, TaskSelection};
use marathon_core::effect::Deploying;
use marathon_core::run_spec::{MAX_INSTANCES, RunSpec, invalid_id};
use marathon_core::snapshot::App;
use marathon_core::{Snapshot, render};
use model::AppId;
use percent_encoding::percent_decode_str;
use serde::Deserialize;
use wire::marathon::Pod;

use super::change::{add_deployment_id, add_location, base, caller, deployment_result};
use super::error::ApiError;
use super::query::Query;
use super::{Api, body, tasks, versions};

type Answer = Result<Response, ApiError>;

/// `/v2/pods` and everything below it.
pub(super) async fn dispatch(api: Api, request: Request) -> Answer {
    let path = request.uri().path().strip_prefix("/v2/pods").unwrap_or_default();
    let path = percent_decode_str(path).decode_utf8_lossy().into_owned();
    let (id, resource) = path.split_once("::").map_or((&*path, None), |(id, it)| (id, Some(it)));
    let segments: Vec<_> = id.split('/').filter(|segment| !segment.is_empty()).collect();
    let id = format!("/{}", segments.join("/"));
    let resource: Vec<_> = resource.into_iter().flat_map(|it| it.split('/')).collect();
    let method = match request.method() {
        &Method::HEAD => Method::GET,
        other => other.clone(),
    };
    match (segments.is_empty(), resource.as_slice(), method) {
        (true, [], Method::GET) => {
            let snapshot = api.snapshot().await?;
            json(Vec::from_iter(
                snapshot.apps.values().filter_map(|it| render::pod(&it.definition)),
            ))
        }
        (true, [], Method::POST) => create(&api, request).await,
        (true, ["status"], Method::GET) => {
            let snapshot = api.snapshot().await?;
            let present = snapshot.apps.values().filter_map(|it| render::pod_status(&snapshot, it));
            json(Vec::from_iter(present.chain(snapshot.leaving_pods())))
        }
        (false, [], Method::GET) => {
            json(render::pod(&find(&*api.snapshot().await?, &id)?.definition))
        }
        (false, [], Method::PUT) => update(&api, &id, request).await,
        (false, [], Method::PATCH) => scale(&api, &id, request).await,
        (false, [], Method::DELETE) => {
            let deploying = change(&api, &id, &parts_of(&request), AppChange::Delete).await?;
            Ok(started(StatusCode::ACCEPTED.into_response(), &deploying))
        }
        (false, ["restart"], Method::POST) => {
            let parts = parts_of(&request);
            body::none(request).await?;
            Ok(deployment_result(&change(&api, &id, &parts, AppChange::Restart).await?))
        }
        (false, ["status"], Method::GET) => status(&*api.snapshot().await?, &id),
        (false, ["versions"], Method::GET) => {
            let snapshot = api.snapshot().await?;
            json(versions::all(&api, &snapshot, find(&snapshot, &id)?).await)
        }
        (false, ["versions", version], Method::GET) => {
            let (version, snapshot) = (versions::timestamp(version)?, api.snapshot().await?);
            let id = find(&snapshot, &id)?.definition.spec.id();
            json(api.version(&snapshot, id, version).await?.into_json::<Pod>()?.without_additions())
        }
        (false, ["instances"], Method::DELETE) => {
            let parts = parts_of(&request);
            kill(&api, &id, &parts, &body::json::<Vec<String>>(request).await?, false).await
        }
        (false, ["instances", instance], Method::DELETE) => {
            kill(&api, &id, &parts_of(&request), &[(*instance).to_owned()], true).await
        }
        (true, [] | ["status"], _)
        | (
            false,
            []
            | ["status" | "restart"]
            | ["versions" | "instances"]
            | ["versions" | "instances", _],
            _,
        ) => Err(ApiError::method_not_allowed()),
        _ => Err(ApiError::unknown_uri(request.uri())),
    }
}

/// What a change needs of its request apart from the body.
struct Parts {
    uri: Uri,
    caller: marathon_core::command::Caller,
}

fn parts_of(request: &Request) -> Parts {
    Parts { uri: request.uri().clone(), caller: caller(request.extensions(), request.uri()) }
}

impl Parts {
    async fn deploy(&self, api: &Api, change: AppChange) -> Result<Deploying, ApiError> {
        let (query, id) = (Query::of(&self.uri), change.app().clone());
        let (force, data) = (query.bool("force", false)?, super::left_behind::choice(&query)?);
        api.change_with_data(change, data, force, self.caller.clone()).await?.of(id)
    }
}

fn json(body: impl serde::Serialize) -> Answer {
    Ok(Json(body).into_response())
}

fn started(mut response: Response, deploying: &Deploying) -> Response {
    add_deployment_id(response.headers_mut(), deploying);
    response
}

/// The pod with this id, or 404.
fn find<'a>(snapshot: &'a Snapshot, id: &str) -> Result<&'a App, ApiError> {
    let found = AppId::parse(id).ok().and_then(|id| snapshot.apps.get(&id)).map(Arc::as_ref);
    match found {
        Some(pod) if pod.definition.spec.is_pod() => Ok(pod),
        Some(_) => {
            Err(ApiError::missing(format!("Pod '{id}' does not exist; see the app /v2/apps{id}")))
        }
        None => Err(ApiError::missing(format!("Pod '{id}' does not exist"))),
    }
}

/// Like [`find`], for a pod that is about to be changed.
fn find_own<'a>(api: &Api, snapshot: &'a Snapshot, id: &str) -> Result<&'a AppId, ApiError> {
    AppId::parse(id).iter().try_for_each(|id| api.check_id(id))?;
    Ok(find(snapshot, id)?.definition.spec.id())
}

fn status(snapshot: &Snapshot, id: &str) -> Answer {
    match find(snapshot, id) {
        Ok(pod) => json(render::pod_status(snapshot, pod)),
        Err(missing) => json(snapshot.leaving_pods().find(|it| it.id == id).ok_or(missing)?),
    }
}

async fn parse(api: &Api, mut posted: Pod) -> Result<RunSpec, ApiError> {
    api.defaults(&*api.snapshot().await?).fill_in_pod(&mut posted);
    Ok(RunSpec::parse_pod(posted)?)
}

fn stored(status: StatusCode, deploying: &Deploying) -> Response {
    let pod = deploying.apps.first().and_then(|it| render::pod(it));
    started((status, Json(pod)).into_response(), deploying)
}

async fn create(api: &Api, request: Request) -> Answer {
    let (parts, base) = (parts_of(&request), base(request.headers(), api));
    let spec = parse(api, body::json(request).await?).await?;
    let id = spec.id().clone();
    let mut response =
        stored(StatusCode::CREATED, &parts.deploy(api, AppChange::Create(spec)).await?);
    add_location(response.headers_mut(), &base, &id);
    Ok(response)
}

async fn update(api: &Api, id: &str, request: Request) -> Answer {
    let (parts, id) = (parts_of(&request), AppId::parse(id).map_err(|_| invalid_id())?);
    let change = replacement(api, &id, body::json(request).await?).await?;
    Ok(stored(StatusCode::OK, &parts.deploy(api, change).await?))
}

/// The change that a `PUT` of the pod `id` asks for.
pub(super) async fn replacement(
    api: &Api,
    id: &AppId,
    mut posted: Pod,
) -> Result<AppChange, ApiError> {
    let named = posted.id.get_or_insert_with(|| id.to_string());
    if AppId::parse(named).is_ok_and(|named| named != *id) {
        return Err(ApiError::bad_request(format!(
            "'{id}' does not match definition's id ('{named}')"
        )));
    }
    Ok(AppChange::Put { spec: Box::new(parse(api, posted).await?), based_on: None })
}

async fn change(
    api: &Api,
    id: &str,
    parts: &Parts,
    make: impl FnOnce(AppId) -> AppChange,
) -> Result<Deploying, ApiError> {
    let id = find_own(api, &*api.snapshot().await?, id)?.clone();
    parts.deploy(api, make(id)).await
}

/// The body of a PATCH.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Scale {
    scaling: Scaling,
}

#[derive(Deserialize)]
struct Scaling {
    instances: u32,
}

/// The original Marathon has no PATCH, so its clients send the whole pod, and may undo what another has changed.
async fn scale(api: &Api, id: &str, request: Request) -> Answer {
    let parts = parts_of(&request);
    let cure = "PATCH takes only {\"scaling\": {\"instances\": N}}; use PUT for everything else";
    let Scale { scaling: Scaling { instances } } =
        body::json(request).await.map_err(|error| error.context(cure))?;
    let single =
        find(&*api.snapshot().await?, id).is_ok_and(|it| it.definition.spec.is_single_instance());
    let most = if single { 1 } else { MAX_INSTANCES };
    if instances > most {
        return Err(ApiError::unprocessable(format!(
            "'{id}' may have at most {most} instances, got {instances}"
        )));
    }
    Ok(deployment_result(
        &change(api, id, &parts, |app| AppChange::Scale { app, instances }).await?,
    ))
}

/// Kills instances, and answers with their status from before. Unknown ones are skipped, unless there `is_one`.
async fn kill(api: &Api, id: &str, parts: &Parts, names: &[String], is_one: bool) -> Answer {
    let snapshot = api.snapshot().await?;
    let names: std::collections::BTreeSet<_> = names.iter().map(String::as_str).collect();
    let all = snapshot.listed_instances(find_own(api, &snapshot, id)?);
    let named: Vec<_> = all.filter(|it| names.contains(it.id.as_str())).collect();
    let statuses: Vec<_> =
        named.iter().filter_map(|it| render::pod_instance(&snapshot, it)).collect();
    if let Some(name) = names.first().filter(|_| is_one && statuses.is_empty()) {
        return Err(ApiError::missing(format!("Instance '{name}' of pod '{id}' does not exist")));
    }
    let leads = named.iter().filter_map(|it| Some(it.run.as_ref()?.lead().clone())).collect();
    match tasks::kill(api, TaskSelection::Named(leads), &parts.uri, parts.caller.clone()).await? {
        (_, Some(deployment)) => Ok(deployment),
        (_, None) if is_one => json(statuses.first()),
        (_, None) => json(statuses),
    }
}
