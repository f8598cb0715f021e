//! The data of the Jobs page.

use std::cmp::Ordering;

use console_data::{ListQuery, Page};
use host::clock::Clock;
use jobs_core::{Job, JobId, Schedule, Snapshot, render};
use model::Timestamp;
use web::auth::Caller;
use web::query::Query;
use wire::jobs as json;

use crate::lists::{Listed, page_of};

pub(super) fn page(state: &Snapshot, query: &str, caller: &Caller) -> Page<json::Job> {
    let named = Query::parse(query).get("job").map(JobId::parse);
    let all = match &named {
        Some(id) => Vec::from_iter(id.as_ref().ok().and_then(|it| state.jobs.get(it))),
        None => state.jobs.values().collect(),
    };
    let all = all.into_iter().map(|job| Row { job, command: render::command(job) }).collect();
    let Page { rows, total, matching, page, size, states } =
        page_of(all, &ListQuery::from_query(query, ""));
    let rows = rows.iter().map(|Row { job, .. }| {
        let mut shown = if named.is_some() { render::whole(job) } else { render::summary(job) };
        if !caller.sees_values() {
            shown.definition = shown.definition.map(|it| it.masked(&it));
        }
        shown
    });
    Page { rows: rows.collect(), total, matching, page, size, states }
}

/// The next runs of the schedule in the form; `None` while it is not valid. `after` stands for the present time.
pub(super) fn upcoming(query: &Query) -> Option<Vec<String>> {
    let [cron, timezone] = ["cron", "timezone"]
        .map(|name| query.get(name).filter(|it| !it.is_empty()).map(str::to_owned));
    let schedule =
        Schedule::parse(&json::Schedule { cron, timezone, ..json::Schedule::default() }, 0);
    let after = query.get("after").map_or(Ok(Clock.wall()), Timestamp::parse);
    Some(schedule.ok()?.upcoming(after.ok()?))
}

struct Row<'a> {
    job: &'a Job,
    command: String,
}

impl Listed for Row<'_> {
    const DEFAULT_COLUMN: &'static str = "";
    const STATES: &'static [&'static str] = &["failed", "active", "paused", "idle"];

    fn texts(&self) -> Vec<&str> {
        vec![
            self.key(),
            &self.command,
            self.job.definition.json.description.as_deref().unwrap_or_default(),
        ]
    }

    fn state(&self) -> &str {
        let job = self.job;
        let applies =
            [job.failure().is_some(), job.active().next().is_some(), job.definition.is_paused()];
        Self::STATES[applies.iter().take_while(|it| !**it).count()]
    }

    /// The list is always in the order of the ids.
    fn compare(&self, _: &Self, _: &str) -> Ordering {
        Ordering::Equal
    }

    fn key(&self) -> &str {
        self.job.id().as_str()
    }
}
