//! The tasks of an app, a job or a group that may have written in a period: those that run, and those that are known to have ended.

use std::cmp::{Ordering, Reverse};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use console_data::{ConsoleError, LogLocation};
use console_data::{LogTask, LogTaskLife};
use marathon_core::Snapshot;
use marathon_core::snapshot::App;
use marathon_core::tree::within;
use model::identity::{app_of, instance_of};
use model::{AppId, TaskId};
use observe_core::attention::apps::cause_of;
use observe_core::attention::failure;
use observe_core::attention::millis;
use observe_core::places;
use store::TaskRecord;
use wire::logs::{Line, LineId, Stream};
use wording::format;

use crate::Observer;

/// The most ended tasks that one request reads.
const MAX_ENDED: u32 = 1_000;
/// How many running tasks, and how many ended ones, the tab offers to choose from.
const OFFERED: [usize; 2] = [200, 30];
/// A task may write this long before its recorded start or after its recorded end, since updates lag and clocks differ.
const SLACK_MS: i64 = 60_000;

/// Where a task's output is. Only `place` is compared: the history may lack the host that Marathon knew.
#[derive(Debug, Eq)]
pub(super) struct Source {
    pub(super) place: LogLocation,
    pub(super) task: String,
    pub(super) host: String,
}

impl Ord for Source {
    fn cmp(&self, other: &Self) -> Ordering {
        self.place.cmp(&other.place)
    }
}

impl PartialOrd for Source {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Source {
    fn eq(&self, other: &Self) -> bool {
        self.place == other.place
    }
}

pub(super) struct Found {
    tasks: Vec<(Arc<Source>, LogTaskLife)>,
    pub(super) is_incomplete: bool,
}

impl Found {
    pub(super) fn sources(&self) -> impl Iterator<Item = &Arc<Source>> {
        self.tasks.iter().map(|(source, _)| source)
    }
}

impl Observer {
    /// The tasks for the tab's list.
    pub async fn log_tasks(&self, app: &AppId) -> Result<Vec<LogTask>, ConsoleError> {
        let mut tasks = self.sources(app, &BTreeSet::new(), LineId::MIN..LineId::MAX).await?.tasks;
        tasks.sort_by_key(|(_, life)| match life {
            LogTaskLife::New => (0, Reverse(0)),
            LogTaskLife::Old => (1, Reverse(0)),
            LogTaskLife::Ended { at_ms, .. } => (2, Reverse(*at_ms)),
        });
        let ended = tasks
            .split_off(tasks.partition_point(|(_, it)| !matches!(it, LogTaskLife::Ended { .. })));
        let offered = [tasks, ended]
            .into_iter()
            .zip(OFFERED)
            .flat_map(|(all, most)| all.into_iter().take(most));
        Ok(offered
            .map(|(it, life)| LogTask { task: it.task.clone(), host: it.host.clone(), life })
            .collect())
    }

    pub(super) async fn sources(
        &self,
        id: &AppId,
        chosen: &BTreeSet<TaskId>,
        period: Range<LineId>,
    ) -> Result<Found, ConsoleError> {
        let (snapshot, _) = self.state()?;
        let [start, end] = [period.start, period.end].map(|id| id.millis().cast_signed());
        let period = start - SLACK_MS..end + SLACK_MS;
        let Members { apps, jobs, prefix } = Members::of(&snapshot, id)?;
        let (mut records, mut is_incomplete) = (Vec::new(), false);
        let history = self.history.as_ref().filter(|_| !apps.is_empty());
        if let Some((history, framework)) = history.zip(snapshot.framework.as_ref()) {
            let mut prefixes: Vec<_> = chosen.iter().map(ToString::to_string).collect();
            prefixes.extend(chosen.is_empty().then_some(prefix));
            for prefix in prefixes {
                let read = history
                    .tasks_during(framework.as_str(), &prefix, period.clone(), MAX_ENDED)
                    .await;
                is_incomplete |= !read.as_ref().is_ok_and(|rows| rows.len() < MAX_ENDED as usize);
                records.extend(read.unwrap_or_default());
            }
        }
        // The tasks of an app `/web.instance-2` have the prefix of those of `/web`, and a group has apps that a deployer
        // may not see.
        let is_wanted = |task: &TaskId| {
            instance_of(task)
                .and_then(|(it, _)| app_of(&it))
                .is_some_and(|it| apps.contains_key(&it))
                && (chosen.is_empty() || chosen.contains(task))
        };
        // Of several entries for one task, the last counts.
        let known = apps.values().flat_map(|it| known(&snapshot, it, period.start));
        let all = records.into_iter().map(recorded).chain(known);
        let by_task: BTreeMap<_, _> = all
            .filter_map(|(it, life)| {
                Some((TaskId::named(&it.task).filter(is_wanted)?, (Arc::new(it), life)))
            })
            .collect();
        let jobs = jobs.iter().filter(|_| self.caller.sees_values());
        let runs = jobs.flat_map(|it| of_job(it, chosen, period.start));
        Ok(Found { tasks: by_task.into_values().chain(runs).collect(), is_incomplete })
    }
}

/// The apps and jobs that an id stands for.
pub(super) struct Members<'a> {
    pub(super) apps: BTreeMap<&'a AppId, &'a App>,
    pub(super) jobs: Vec<&'a jobs_core::Job>,
    /// What the ids of the apps' tasks begin with.
    prefix: String,
}

impl<'a> Members<'a> {
    pub(super) fn of(snapshot: &'a Snapshot, id: &'a AppId) -> Result<Self, ConsoleError> {
        let (app, job) = (snapshot.apps.get(id), snapshot.jobs.jobs.get(id));
        if app.is_some() || job.is_some() {
            let apps = app.map(|it| (id, &**it)).into_iter().collect();
            let jobs = Vec::from_iter(job.map(Arc::as_ref));
            return Ok(Self { apps, jobs, prefix: id.safe_path() + ".instance-" });
        }
        let apps = BTreeMap::from_iter(within(&snapshot.apps, id).map(|(id, it)| (id, &**it)));
        let jobs = within(&snapshot.jobs.jobs, id).map(|(_, it)| &**it);
        let jobs = Vec::from_iter(jobs.filter(|it| !it.definition.is_one_off()));
        if apps.is_empty() && jobs.is_empty() && snapshot.tree.group(id).is_none() {
            return Err(ConsoleError::NotFound { what: format!("App '{id}'") });
        }
        let prefix = if id.is_root() { String::new() } else { id.safe_path() + "_" };
        Ok(Self { apps, jobs, prefix })
    }
}

fn of_job(
    job: &jobs_core::Job,
    chosen: &BTreeSet<TaskId>,
    since_ms: i64,
) -> Vec<(Arc<Source>, LogTaskLife)> {
    let attempts = job.runs.values().flat_map(|it| &it.attempts);
    let tasks =
        attempts.filter(|it| chosen.is_empty() || chosen.contains(&it.task)).filter_map(|it| {
            let life = match &it.end {
                Some(end) if end.at.as_millis() < since_ms => return None,
                Some(end) => LogTaskLife::Ended {
                    at_ms: millis(end.at),
                    state: end.state.clone(),
                    cause: None,
                },
                None => LogTaskLife::New,
            };
            let (place, task, host) =
                (places::place_of_attempt(it), it.task.to_string(), it.host.to_string());
            Some((Arc::new(Source { place, task, host }), life))
        });
    tasks.collect()
}

fn recorded(record: TaskRecord) -> (Source, LogTaskLife) {
    let (state, cause) =
        failure::recorded(record.cause.as_deref(), &record.state, record.message.as_deref());
    let at_ms = u64::try_from(record.ended_ms).unwrap_or(0);
    let host = record.host.unwrap_or_else(|| record.agent_id.clone());
    let place = LogLocation {
        agent: record.agent_id,
        framework: record.framework_id,
        executor: record.executor_id,
    };
    (Source { place, task: record.task_id, host }, LogTaskLife::Ended { at_ms, state, cause })
}

/// The failures that Marathon remembers, then the tasks that run.
fn known(snapshot: &Snapshot, app: &App, since_ms: i64) -> Vec<(Source, LogTaskLife)> {
    let failures = app.last_failure.iter().chain(&app.setbacks);
    let ended = failures.filter(|it| it.timestamp.as_millis() >= since_ms).filter_map(|it| {
        let place = places::location_of_failure(snapshot, it)?;
        let (state, cause) = (it.state.name().to_owned(), cause_of(snapshot, app, it));
        let life = LogTaskLife::Ended { at_ms: millis(it.timestamp), state, cause };
        Some((Source { place, task: it.task.to_string(), host: it.host.clone() }, life))
    });
    let runs = snapshot
        .instances_of(app.definition.spec.id())
        .filter_map(|it| Some((it, it.run.as_ref()?)));
    let tasks =
        runs.flat_map(|(instance, run)| run.tasks.iter().map(move |task| (instance, run, task)));
    let running = tasks.filter_map(|(instance, run, task)| {
        let has_ended = task.state.is_some_and(|state| state.is_terminal());
        let place = places::place(snapshot, &task.id).filter(|_| !has_ended)?;
        let is_new = instance.version >= app.definition.info.last_config_change_at;
        let life = if is_new { LogTaskLife::New } else { LogTaskLife::Old };
        Some((Source { place, task: task.id.to_string(), host: run.host.to_string() }, life))
    });
    ended.chain(running).collect()
}

/// Tells each line which task has written it.
pub(super) fn attribute<'a>(
    lines: Vec<logs::Line>,
    sources: impl Iterator<Item = &'a Arc<Source>>,
) -> Vec<Line> {
    let streams = |it: &'a Arc<Source>| {
        Stream::BOTH.map(|stream| (logs::source_of(&it.place.executor, stream), (it, stream)))
    };
    let by_number: BTreeMap<_, _> = sources.flat_map(streams).collect();
    let attributed = lines.into_iter().filter_map(|logs::Line { id, text, partial }| {
        let (source, stream) = *by_number.get(&id.source)?;
        let (task, host) = (source.task.clone(), source.host.clone());
        Some(Line { id, time: format::iso(id.millis()), task, host, stream, text, partial })
    });
    attributed.collect()
}
