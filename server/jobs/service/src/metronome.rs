//! Metronome's API.

use axum::Extension;
use axum::extract::Request;
use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Response};
use jobs_core::dialect::metronome::{self as form, named_schedules, read_job, read_schedule};
use jobs_core::{Job, JobId};
use run_spec::InvalidDefinition;
use serde_json::json;
use web::build_info::MESOS_VERSION;
use wire::jobs as json;

use crate::api::{Api, Call, created, ok};
use crate::error::{Error, Result};

/// The release whose API this is.
const VERSION: &str = "0.6.48";

pub(crate) async fn serve(Extension(api): Extension<Api>, request: Request) -> Result<Response> {
    answer(&api, &api.read(request).await?).await.map_err(|it| it.renamed(form::renamed))
}

async fn answer(api: &Api, call: &Call) -> Result<Response> {
    let segments = Vec::from_iter(call.path.split('/').skip(1));
    let mut embed = Vec::from_iter(call.query.all("embed").flat_map(|it| it.split(',')));
    embed.extend(call.path.starts_with("/v0").then_some("schedules"));
    let shown = |job: &Job| form::job(job, &embed, api.backend.wall());
    Ok(match (call.method.as_str(), &segments[..]) {
        ("GET", ["info"]) => ok(json!({"version": VERSION, "libVersion": MESOS_VERSION})),
        ("GET", ["leader"]) => ok(json!({"leader": api.backend.address()})),
        ("GET", ["v1", "queue"]) => ok(form::queue(&api.backend.state().await?)),
        ("GET", ["v1", "jobs"]) => {
            ok(Vec::from_iter(api.backend.state().await?.jobs.values().map(|it| shown(it))))
        }
        ("POST", [_, "jobs" | "scheduled-jobs"]) => {
            created(shown(&*api.create(read_job(&call.body, None)?).await?))
        }
        ("PUT", [_, _, id]) => ok(shown(
            &*api.update(&form::id(id)?, &|old| Ok(read_job(&call.body, Some(old))?)).await?,
        )),
        ("GET", ["v1", _, id]) => ok(shown(&*api.find(&form::id(id)?, call).await?)),
        ("DELETE", ["v1", _, id]) => api
            .remove(&form::id(id)?, call.query.bool("stopCurrentJobRuns", false)?)
            .await?
            .into_response(),
        (_, ["v1", _, id, "runs", rest @ ..]) => runs(api, &form::id(id)?, call, rest).await?,
        (_, ["v1", _, id, "schedules", rest @ ..]) => {
            // Only the schedule that was sent can be wrong.
            let alone =
                |path: &str| path.split_once(')').map_or(path, |(_, member)| member).to_owned();
            schedules(api, &form::id(id)?, call, rest)
                .await
                .map_err(|error| error.renamed(|it| it.renamed(alone)))?
        }
        _ => return Err(call.unknown()),
    })
}

async fn runs(api: &Api, id: &JobId, call: &Call, path: &[&str]) -> Result<Response> {
    Ok(match (call.method.as_str(), path) {
        ("GET", []) => {
            let job = api.find(id, call).await?;
            ok(Vec::from_iter(job.active().map(|it| form::run(&job, it))))
        }
        ("POST", []) => api.run(id, None).await.map(|(job, run)| created(form::run(&job, &run)))?,
        ("GET", [name]) => {
            let job = api.find(id, call).await?;
            let run = job.find_run(name)?;
            // Compat: scripts wait for the 404 with which Metronome answers for a run that has ended.
            if run.end().is_some() {
                return Err(Error::new(
                    StatusCode::NOT_FOUND,
                    format!("run `{name}` has ended; read its job with ?embed=history"),
                ));
            }
            ok(form::run(&job, run))
        }
        ("POST", [name, "actions", "stop"]) => {
            api.stop(id, Some(name), call).await.map(drop)?.into_response()
        }
        _ => return Err(call.unknown()),
    })
}

async fn schedules(api: &Api, id: &JobId, call: &Call, path: &[&str]) -> Result<Response> {
    let now = api.backend.wall();
    let shown = |job: &Job, name: &str| {
        place(job, name).map(|at| form::schedule(job, &job.definition.schedules[at], now))
    };
    let posted_id = call.body["id"].as_str().unwrap_or_default();
    let edit = |old: &Job| {
        let mut schedules = named_schedules(old);
        match (call.method.as_str(), path) {
            ("DELETE", [name]) => drop(schedules.remove(place(old, name)?)),
            (_, [name]) if *name == posted_id => {
                schedules[place(old, name)?] = read_schedule(&call.body, Some(old))?
            }
            (_, [name]) => {
                return Err(InvalidDefinition::rule(
                    "/id",
                    format!("must be `{name}`, as in the address, got `{posted_id}`"),
                )
                .into());
            }
            _ if place(old, posted_id).is_ok() => {
                return Err(Error::new(
                    StatusCode::CONFLICT,
                    format!("the schedule `{posted_id}` exists already; change it with PUT"),
                ));
            }
            _ => schedules.push(read_schedule(&call.body, None)?),
        }
        Ok(json::Definition { schedules, ..old.definition.json.clone() })
    };
    Ok(match (call.method.as_str(), path) {
        ("GET", []) => ok(form::schedules(&*api.find(id, call).await?, now)),
        ("GET", [name]) => ok(shown(&*api.find(id, call).await?, name)?),
        ("POST", []) => created(shown(&*api.update(id, &edit).await?, posted_id)?),
        ("PUT", [name]) => ok(shown(&*api.update(id, &edit).await?, name)?),
        ("DELETE", [_]) => api.update(id, &edit).await.map(drop)?.into_response(),
        _ => return Err(call.unknown()),
    })
}

fn place(job: &Job, name: &str) -> Result<usize> {
    let found =
        job.definition.schedules.iter().position(|it| it.id == name && it.json.cron.is_some());
    found.ok_or_else(|| {
        Error::new(StatusCode::NOT_FOUND, format!("job '{}' has no schedule `{name}`", job.id()))
    })
}
