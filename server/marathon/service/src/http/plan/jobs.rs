//! The jobs in a plan: their differences, their next runs, and the order in which a client can store them.

use std::collections::BTreeSet;
use std::sync::Arc;

use jobs_core::dialect::{self, chronos};
use jobs_core::{Definition, Job, JobId, Request};
use jobs_service::Backend;
use marathon_core::difference::Compare;
use marathon_core::run_spec::InvalidDefinition;
use model::{PathId, Timestamp};
use serde_json::{Value, json};
use wire::changes::Kind;
use wire::projects::{Item, Plan};
use wording::Lang::En;
use wording::schedules::{doubts, upcoming, words};

use super::{Members, Planner};
use crate::http::error::ApiError;

/// Pairs each job with its id, which may be relative to `group`.
pub(super) fn with_ids(
    group: &PathId,
    jobs: Vec<Value>,
) -> Result<Vec<(JobId, Value)>, InvalidDefinition> {
    let with_id = |(at, mut job): (usize, Value)| {
        let id = job["id"].as_str().and_then(|text| PathId::resolve(text, group).ok());
        let Some(id) = id.filter(|id| id.is_within(group)) else {
            let error = format!("must be an id in {group}, got {}", job["id"]);
            return Err(InvalidDefinition::rule(format!("/jobs({at})/id"), error));
        };
        job["id"] = id.as_str().into();
        Ok((id, job))
    };
    jobs.into_iter().enumerate().map(with_id).collect()
}

impl Planner<'_> {
    /// Adds jobs that the client stores with one request each. Those of a project are part of its preview instead.
    pub(super) async fn add_jobs(
        self,
        posted: &[(JobId, Value)],
        plan: &mut Plan,
        members: &mut Members,
    ) -> Result<(), ApiError> {
        let (listed, mut jobs) = (BTreeSet::from_iter(posted.iter().map(|(id, _)| id)), Vec::new());
        for (id, json) in posted {
            let checked = Box::pin(self.check_job(id, json, &listed)).await;
            let in_group = |error: ApiError| {
                if id == self.id { error } else { error.context(&format!("job '{id}'")) }
            };
            jobs.push(checked.map_err(in_group)?);
        }
        let state = self.api.snapshot().await?;
        for after in &parents_first(jobs)? {
            members.add(after.id(), &after.dependencies);
            let before = state.jobs.jobs.get(after.id()).map(|job| &*job.definition);
            if before.is_none_or(|before| !before.is_same_as(after)) {
                let change = JobChange { before, after };
                plan.jobs.push(change.item(self.compare, self.api.backend.wall()));
                plan.warnings.extend(change.warnings());
                plan.is_empty = false;
            }
        }
        Ok(())
    }

    /// Returns the definition that would be stored. `listed` has all jobs of the deploy.
    async fn check_job(
        self,
        id: &JobId,
        posted: &Value,
        listed: &BTreeSet<&JobId>,
    ) -> Result<Arc<Definition>, ApiError> {
        let read = |old: Option<&Job>| -> Result<_, jobs_service::Error> {
            let mut json = dialect::read(posted, old, self.api.backend.wall())?;
            if json.id.is_empty() {
                json.id = id.to_string();
            }
            Ok(json)
        };
        let jobs = jobs_service::Api { backend: Arc::new(self.api.clone()), user: None };
        let (definition, expected) = jobs.prepare(id, &read).await?;
        // The other jobs of the deploy may not exist yet, but will by the time that this one is stored.
        let mut alone = Definition::clone(&definition);
        alone.after.retain(|parent| !listed.contains(parent));
        Backend::check(self.api, Request::Put { definition: Arc::new(alone), expected }).await?;
        let state = self.api.snapshot().await?;
        Ok(definition.pinned(|name| state.content.pushed(name)).map_or(definition, Arc::new))
    }
}

/// Sorts the jobs so that each comes after those in its `after`.
fn parents_first(mut open: Vec<Arc<Definition>>) -> Result<Vec<Arc<Definition>>, ApiError> {
    let mut open_ids = BTreeSet::from_iter(open.iter().map(|job| job.id().clone()));
    let mut sorted = Vec::new();
    while let Some(first) = open.first() {
        let Some(at) = open.iter().position(|job| job.after.is_disjoint(&open_ids)) else {
            let id = first.id();
            return Err(ApiError::unprocessable(format!("the `after` of {id} leads in a circle")));
        };
        open_ids.remove(open[at].id());
        sorted.push(open.remove(at));
    }
    Ok(sorted)
}

/// A job that is created or updated.
pub(super) struct JobChange<'a> {
    pub(super) before: Option<&'a Definition>,
    pub(super) after: &'a Definition,
}

impl JobChange<'_> {
    pub(super) fn item(&self, compare: Compare, now: Timestamp) -> Item {
        let (kind, before) = match self.before {
            Some(before) => (Kind::Update, flattened(before)),
            None => (Kind::Create, json!({})),
        };
        let diff = compare(&before, &flattened(self.after));
        Item { id: self.after.id().to_string(), kind, diff, schedules: self.schedules(now) }
    }

    pub(super) fn warnings(&self) -> Vec<String> {
        let of_schedules = self.after.json.schedules.iter().flat_map(|it| doubts(En, it));
        // Chronos' names `A_b` and `a b` have the same id, so a file can replace a job that its author knows by another name.
        let other_name =
            self.before.map(chronos::name).filter(|name| *name != chronos::name(self.after));
        let of_name =
            other_name.map(|name| format!("this replaces the job `{name}`, which has the same id"));
        of_schedules.chain(of_name).map(|text| format!("{}: {text}", self.after.id())).collect()
    }

    /// Each schedule in words, with its next runs.
    fn schedules(&self, now: Timestamp) -> Vec<String> {
        let job = self.after;
        let lines = job.schedules.iter().map(|schedule| {
            let is_unchanged = self.before.is_some_and(|old| {
                old.json.schedules.contains(&schedule.json) && old.json.labels == job.json.labels
            });
            let from = if is_unchanged { now } else { schedule.beginning(now) };
            let is_active = schedule.is_enabled() && !job.is_paused();
            let runs = if is_active { schedule.upcoming(from) } else { Vec::new() };
            format!("{}. {}", words(En, &schedule.json), upcoming(En, &runs))
        });
        lines.collect()
    }
}

/// The job with the members of its `task` at the top, where their values are hidden like those of an app.
fn flattened(job: &Definition) -> Value {
    let mut json = json!(job.json);
    if let Some(members) = json.as_object_mut() {
        members.remove("task");
        members.extend(job.json.task.clone());
    }
    json
}
