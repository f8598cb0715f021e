//! Chronos' API.

use std::cmp::Reverse;
use std::sync::Arc;

use axum::Extension;
use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Response};
use jobs_core::dialect::chronos as form;
use jobs_core::{Job, Refusal, Request, Snapshot};
use run_spec::InvalidDefinition;
use serde_json::{Value, json};
use web::query::Query;

use crate::api::{Api, Call, ok, warned};
use crate::error::{Error, Result};

const STATISTICS: [&str; 6] =
    ["99thPercentile", "98thPercentile", "95thPercentile", "75thPercentile", "median", "mean"];

pub(crate) async fn serve(
    Extension(api): Extension<Api>,
    request: axum::extract::Request,
) -> Result<Response> {
    let call = api.read(request).await?;
    let path = Vec::from_iter(call.path.split('/').skip_while(|it| *it != "scheduler").skip(1));
    let outcome = if call.method.is_safe() {
        read(&api, &call, &path).await
    } else {
        change(&api, &call, &path)
            .await
            .map(|()| warned(StatusCode::NO_CONTENT.into_response(), &call))
    };
    // Compat: bad input and unknown jobs get 400, and clients show only the `message`.
    outcome.map_err(|error| match error.renamed(form::renamed) {
        Error::Refused(it) => bad_request(it.to_string()),
        Error::Invalid(it) => bad_request(it.explained()),
        Error::Other(StatusCode::UNPROCESSABLE_ENTITY, body) => {
            Error::Other(StatusCode::BAD_REQUEST, body)
        }
        other => other,
    })
}

async fn read(api: &Api, call: &Call, path: &[&str]) -> Result<Response> {
    let state = api.backend.state().await?;
    Ok(match path {
        ["leader"] => ok(json!({"leader": api.backend.address()})),
        ["jobs"] => ok(Vec::from_iter(state.jobs.values().map(|it| form::job(&state, it)))),
        ["jobs", "summary"] => ok(form::summary(&state)),
        ["jobs", "search"] => ok(search(&state, &call.query)?),
        ["job", name] => ok(form::job(&state, &*find(api, name, call).await?)),
        ["job", "stat", name] => ok(form::statistics(&*find(api, name, call).await?)),
        ["graph", "csv"] => form::csv(&state).into_response(),
        ["graph", "dot"] => form::dot(&state).into_response(),
        ["stats", name] if STATISTICS.contains(name) => ok(ranking(&state, name)),
        _ => return Err(call.unknown()),
    })
}

async fn change(api: &Api, call: &Call, path: &[&str]) -> Result<()> {
    match (call.method.as_str(), path) {
        ("POST" | "PUT", [kind @ ("iso8601" | "dependency")]) => {
            let (id, now) =
                (form::id(call.body["name"].as_str().unwrap_or_default())?, api.backend.wall());
            if (*kind == "dependency") != call.body["parents"].get(0).is_some() {
                return Err(InvalidDefinition::rule(
                    "/parents",
                    "must name a job at `dependency`, and none at `iso8601`",
                )
                .into());
            }
            api.put(&id, &|old| Ok(form::read_job(&call.body, old, now)?)).await.map(drop)
        }
        ("PUT", ["job", name]) => {
            api.run(find(api, name, call).await?.id(), call.query.get("arguments")).await.map(drop)
        }
        ("PUT", ["job", "success", name]) => {
            let job = find(api, name, call).await?.id().clone();
            api.backend.ask(Request::MarkSucceeded { job, user: api.user.clone() }).await.map(drop)
        }
        ("DELETE", ["job", name]) => api.remove(find(api, name, call).await?.id(), true).await,
        ("DELETE", ["task", "kill", name]) => {
            api.stop(find(api, name, call).await?.id(), None, call).await.map(drop)
        }
        _ => Err(call.unknown()),
    }
}

/// Several names lead to one id, but only one is the job's.
async fn find(api: &Api, name: &str, call: &Call) -> Result<Arc<Job>> {
    match api.find(&form::id(name)?, call).await {
        Ok(job) if form::name(&job.definition) == name => Ok(job),
        Ok(_) | Err(Error::Refused(Refusal::Unknown(_))) => {
            Err(bad_request(format!("Job '{name}' not found")))
        }
        Err(error) => Err(error),
    }
}

fn search(state: &Snapshot, query: &Query) -> Result<Vec<Value>> {
    let number = |name| {
        query.parsed(name, |it| it.parse().map_err(|_| "a whole number")).map_err(bad_request)
    };
    let has = |job: &Value, member: &str, parameter: &str| {
        let text = job[member].as_str().unwrap_or_default().to_lowercase();
        text.contains(&query.get(parameter).unwrap_or_default().to_lowercase())
    };
    let found = state.jobs.values().map(|it| form::job(state, it)).filter(|it| {
        has(it, "name", "name")
            && has(it, "command", "command")
            && (has(it, "name", "any") || has(it, "command", "any"))
    });
    Ok(found.skip(number("offset")?.unwrap_or(0)).take(number("limit")?.unwrap_or(10)).collect())
}

/// One statistic of all jobs in seconds, the slowest first.
fn ranking(state: &Snapshot, statistic: &str) -> Vec<Value> {
    let mut all = Vec::from_iter(
        state.jobs.values().map(|it| (form::statistics(it)["histogram"][statistic].take(), it)),
    );
    all.sort_by_key(|(millis, _)| Reverse(millis.as_u64()));
    let row = |(millis, job): (Value, &Arc<Job>)| json!({"jobNameLabel": form::name(&job.definition), "time": millis.as_f64().map(|it| it / 1_000.0)});
    all.into_iter().map(row).collect()
}

fn bad_request(message: String) -> Error {
    Error::new(StatusCode::BAD_REQUEST, message)
}
