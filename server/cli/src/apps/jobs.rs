//! `ekiden job`.

mod output;
mod tables;

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use console_data::escape;
use http::Method;
use model::PathId;
use serde_json::json;
use tokio::time::sleep;
use wire::jobs::{Job, List, PATH, RUNS_PATH, Run, State};

pub(super) use self::tables::outlook;
use super::Api;
use crate::client::RETRY_PAUSE;
use crate::flags::{Format, JobCommand};
use crate::output::{CutOff, confirm, json, note, print, warn};

pub(crate) async fn run(api: &Api, command: JobCommand) -> Result<()> {
    match command {
        JobCommand::List { within, format } => list(api, &within, format).await,
        JobCommand::Get(of) => print(&json(&api.job(&of.job).await?.definition)?),
        JobCommand::Run { of, detach, timeout } => {
            let run = tokio::time::timeout(
                timeout.unwrap_or(Duration::MAX),
                run_now(api, &of.job, detach),
            );
            run.await.ok().with_context(|| {
                format!(
                    "the run has not ended in time, and goes on; `ekiden job stop {}` stops it",
                    of.job
                )
            })?
        }
        JobCommand::Logs { of, run, follow } => {
            let job = api.job(&of.job).await?;
            let latest = job
                .runs
                .iter()
                .find(|it| !it.attempts.is_empty() || (follow && it.ended_ms.is_none()));
            let run = match run {
                Some(name) => find_run(&job, &name)?,
                None => latest.with_context(|| {
                    format!("{0} has not run yet; `ekiden job run {0}` runs it", job.id)
                })?,
            };
            output::print_run(api, &of.job, run.clone(), follow).await?.1
        }
        JobCommand::Stop { of, run } => stop(api, &of.job, run).await,
        JobCommand::Pause(of) => pause(api, &of.job, true).await,
        JobCommand::Resume(of) => pause(api, &of.job, false).await,
        JobCommand::Remove { of, yes, force } => remove(api, &of.job, yes, force).await,
    }
}

impl Api {
    /// A job as the console shows it, which hides passwords from viewers.
    pub(super) async fn find_job(&self, id: &PathId) -> Result<Option<Job>> {
        Ok(self
            .get::<console_data::Page<Job>>(&format!("{}?job={id}", wire::status::JOBS_PATH))
            .await?
            .rows
            .pop())
    }

    async fn job(&self, id: &PathId) -> Result<Job> {
        self.find_job(id).await?.ok_or_else(|| jobs_core::Refusal::Unknown(id.clone()).into())
    }

    /// Without one-off containers.
    pub(super) async fn jobs_within(&self, group: &PathId) -> Result<Vec<Job>> {
        Ok(self.all_jobs_within(group).await?.into_iter().filter(|it| !it.one_off).collect())
    }

    async fn all_jobs_within(&self, group: &PathId) -> Result<Vec<Job>> {
        let List { mut jobs } = self.get(PATH).await?;
        jobs.retain(|it| PathId::parse(&it.id).is_ok_and(|it| it.is_within(group)));
        Ok(jobs)
    }
}

/// Names the jobs that a change of their group leaves in place.
pub(super) fn warn_of_remaining(ids: &[String]) {
    if !ids.is_empty() {
        let ids = wording::format::clipped(&ids.join(", "), 500);
        warn(&format!("these jobs stay until `ekiden job remove`: {ids}"));
    }
}

fn find_run<'a>(job: &'a Job, name: &str) -> Result<&'a Run> {
    let found = job
        .runs
        .iter()
        .find(|it| it.id == name || name.trim_start_matches('#').parse() == Ok(it.number));
    found.with_context(|| {
        format!("{0} has no run `{name}`; `ekiden job list {0}` shows those that are kept", job.id)
    })
}

async fn list(api: &Api, id: &PathId, format: Format) -> Result<()> {
    if let Some(job) = api.find_job(id).await? {
        return print(&format.show(job.runs.as_slice(), tables::runs)?);
    }
    let jobs = api.all_jobs_within(id).await?;
    ensure!(id.is_root() || !jobs.is_empty(), jobs_core::Refusal::Unknown(id.clone()));
    print(&format.show(jobs.as_slice(), tables::jobs)?)
}

pub(super) async fn run_now(api: &Api, id: &PathId, detaches: bool) -> Result<()> {
    api.job(id).await?;
    let run: Run = serde_json::from_slice(
        &api.client.call(Method::POST, &format!("{RUNS_PATH}{id}"), Vec::new()).await?,
    )?;
    if detaches {
        return print(&format!("{}\n", run.number));
    }
    note(&format!("Run #{} of {id}. It goes on if you stop waiting.", run.number));
    let (run, delivery) = output::print_run(api, id, run, true).await.map_err(CutOff::of)?;
    let outcome = format!("run #{} of {id} {}", run.number, tables::outcome(&run));
    ensure!(run.state == State::Succeeded, outcome);
    note(&outcome);
    delivery
}

/// Prints what the run of a job for `deployment` has written, and how it has ended, if there is such a run.
pub(super) async fn print_run_for(api: &Api, id: &PathId, deployment: &str) -> Result<()> {
    let mut runs = api.find_job(id).await?.into_iter().flat_map(|it| it.runs);
    let Some(run) = runs.find(|it| it.by.as_deref() == Some(deployment)) else { return Ok(()) };
    let (run, _) = output::print_run(api, id, run, false).await?;
    note(&format!("run #{} of {id} {}", run.number, tables::outcome(&run)));
    Ok(())
}

async fn stop(api: &Api, id: &PathId, name: Option<String>) -> Result<()> {
    let job = api.job(id).await?;
    let named = name.map(|it| find_run(&job, &it)).transpose()?;
    let is_meant =
        |it: &&Run| it.ended_ms.is_none() && named.is_none_or(|named| named.number == it.number);
    let numbers = Vec::from_iter(job.runs.iter().filter(is_meant).map(|it| it.number));
    let only = named.map(|it| format!("?run={}", escape(&it.id))).unwrap_or_default();
    api.client.call(Method::DELETE, &format!("{RUNS_PATH}{id}{only}"), Vec::new()).await?;
    while api
        .job(id)
        .await?
        .runs
        .iter()
        .any(|it| it.ended_ms.is_none() && numbers.contains(&it.number))
    {
        sleep(RETRY_PAUSE).await;
    }
    note(&match numbers[..] {
        [] => format!("{id} had nothing to stop."),
        [number] => format!("Run #{number} of {id} has ended."),
        _ => format!("{} runs of {id} have ended.", numbers.len()),
    });
    Ok(())
}

async fn pause(api: &Api, id: &PathId, is_paused: bool) -> Result<()> {
    let reply = api
        .client
        .send(Method::PATCH, &format!("{PATH}{id}"), &json!({"paused": is_paused}))
        .await?;
    note(&outlook(&serde_json::from_slice(&reply)?));
    Ok(())
}

async fn remove(api: &Api, id: &PathId, is_confirmed: bool, stops_runs: bool) -> Result<()> {
    ensure!(
        api.job(id).await?.active == 0 || stops_runs,
        "{id} has active runs; wait for them, or stop them with --force"
    );
    if !is_confirmed {
        let question = format!("Remove the job {id} at {}?", api.cluster.place.url());
        confirm(
            &question,
            &format!("there is no terminal to ask on; confirm with --yes to remove {id}"),
        )?;
    }
    api.client
        .call(Method::DELETE, &format!("{PATH}{id}?stopRuns={stops_runs}"), Vec::new())
        .await?;
    note(&format!("{id} is removed."));
    Ok(())
}
