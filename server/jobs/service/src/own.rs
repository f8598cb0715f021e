//! `/ekiden/v1/jobs` and `/ekiden/v1/runs`.

use axum::Extension;
use axum::extract::Request;
use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Response};
use jobs_core::dialect::{self, Dialect, typed};
use jobs_core::{Definition, Job, JobId, Refusal, render};
use serde_json::{Map, Value, json};
use wire::jobs::{self as json, List};

use crate::api::{Api, Call, created, ok, warned};
use crate::error::{Error, Result};

pub(crate) async fn serve(Extension(api): Extension<Api>, request: Request) -> Result<Response> {
    let call = api.read(request).await?;
    let dialect = Dialect::of(&call.body).unwrap_or(Dialect::Own);
    let response = answer(&api, &call).await.map_err(|it| it.renamed(|it| dialect.renamed(it)))?;
    Ok(warned(response, &call))
}

async fn answer(api: &Api, call: &Call) -> Result<Response> {
    let path = call.path.trim_start_matches("/ekiden/v1/");
    let Some((kind, id)) = path.split_once('/') else { return collection(api, call).await };
    let id = Definition::parse_id(id)?;
    Ok(match (call.method.as_str(), kind) {
        ("GET", "jobs") => ok(render::whole(&*api.find(&id, call).await?)),
        ("PUT", "jobs") => replace(api, &id, call).await?,
        ("PATCH", "jobs") => {
            check_parameters(call, &[])?;
            ok(render::whole(&*api.update(&id, &|old| patched(old, &call.body)).await?))
        }
        ("DELETE", "jobs") => {
            check_parameters(call, &["stopRuns"])?;
            api.remove(&id, call.query.bool("stopRuns", false)?).await?;
            StatusCode::NO_CONTENT.into_response()
        }
        ("POST", "runs") => {
            check_parameters(call, &[])?;
            let (job, run) = api.run(&id, None).await?;
            created(render::run(&job, &run))
        }
        ("DELETE", "runs") => {
            check_parameters(call, &["run"])?;
            ok(render::whole(&*api.stop(&id, call.query.get("run"), call).await?))
        }
        _ => return Err(call.unknown()),
    })
}

async fn collection(api: &Api, call: &Call) -> Result<Response> {
    check_parameters(call, &[])?;
    match call.method.as_str() {
        "GET" => Ok(ok(List {
            jobs: api.backend.state().await?.jobs.values().map(|it| render::summary(it)).collect(),
        })),
        "POST" => Ok(created(render::whole(
            &*api.create(dialect::read(&call.body, None, api.backend.wall())?).await?,
        ))),
        _ => Err(call.unknown()),
    }
}

async fn replace(api: &Api, id: &JobId, call: &Call) -> Result<Response> {
    check_parameters(call, &["version", "dryRun"])?;
    let edit = |old: Option<&Job>| {
        if call
            .query
            .get("version")
            .is_some_and(|read| old.is_none_or(|it| it.version().to_string() != read))
        {
            return Err(Refusal::Outdated(id.clone()).into());
        }
        let json = dialect::read(&call.body, old, api.backend.wall())?;
        Ok(if json.id.is_empty() { json::Definition { id: id.to_string(), ..json } } else { json })
    };
    if call.query.bool("dryRun", false)? {
        let (definition, expected) = api.prepare(id, &edit).await?;
        api.backend.check(jobs_core::Request::Put { definition, expected }).await?;
        return Ok(StatusCode::NO_CONTENT.into_response());
    }
    Ok(ok(render::whole(&*api.put(id, &edit).await?)))
}

/// The definition with these members replaced.
fn patched(old: &Job, members: &Value) -> Result<json::Definition> {
    let mut all: Map<_, _> = typed(&json!(old.definition.json))?;
    all.extend(typed::<Map<_, _>>(members)?);
    all.retain(|_, it| !it.is_null());
    Ok(typed(&all.into())?)
}

/// A misspelt `dryRun` or `run` would do more than was meant.
fn check_parameters(call: &Call, own: &[&str]) -> Result<()> {
    let known = [own, &["pretty"]].concat();
    match call.query.names().find(|it| !known.contains(it)) {
        Some(name) => Err(Error::new(
            StatusCode::UNPROCESSABLE_ENTITY,
            format!("there is no parameter `{name}` here, only {}", known.join(", ")),
        )),
        None => Ok(()),
    }
}
