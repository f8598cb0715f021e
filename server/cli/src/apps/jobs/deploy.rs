//! The jobs in a file for `ekiden deploy`. Outside a project they are stored before the apps, whose deployment may wait for them.

use anyhow::{Context as _, Result, anyhow, bail};
use host::clock::Clock;
use http::Method;
use jobs_core::dialect::{self, Dialect, chronos};
use marathon_core::difference;
use marathon_core::run_spec::default_bridge::bridge_task_by_default;
use model::PathId;
use serde_json::{Value, json};
use wire::changes::Kind::{Create, Update};
use wire::jobs::{Definition, Job, PATH};
use wording::Lang::En;
use wording::schedules::{doubts, upcoming, words};

use super::tables;
use crate::apps::report::Change;
use crate::apps::{Api, diff};
use crate::flags::DeployFlags;
use crate::output::{note, warn};

/// What a file of Metronome or Chronos makes of the job `old`, in our form; `None` for any other file.
pub(in crate::apps) fn translated(json: &Value, old: Option<&Job>) -> Result<Option<Value>> {
    if matches!(Dialect::of(json), None | Some(Dialect::Own)) {
        return Ok(None);
    }
    let read = dialect::read(json, old.and_then(jobs_core::Job::seen_as).as_ref(), Clock.wall());
    read.map(|it| Some(json!(it))).map_err(|error| anyhow!(error.explained()))
}

/// Jobs that the cluster has checked, each after those that it follows.
#[derive(Default)]
pub(in crate::apps) struct Plan {
    changed: Vec<Definition>,
    unchanged: Vec<String>,
    diffs: Vec<Diff>,
    doubts: Vec<String>,
}

struct Diff {
    id: String,
    kind: wire::changes::Kind,
    before: Value,
    after: Value,
    outlook: String,
}

/// The job that the cluster has in the place of `job`. If that is on the bridge because a deployer's file names no
/// network, `job` says so too, since it would otherwise seem to differ.
async fn predecessor(api: &Api, id: &PathId, job: &mut Definition) -> Result<Option<Job>> {
    let (old, mut bridged) = (api.find_job(id).await?, job.task.clone());
    bridge_task_by_default(&mut bridged);
    let stored = old.as_ref().and_then(|it| it.definition.as_ref()?.task.get("networks"));
    if bridged != job.task
        && stored == bridged.get("networks")
        && api.get::<Value>("/ekiden/v1/whoami").await?["role"] == "deployer"
    {
        job.task = bridged;
    }
    Ok(old)
}

impl Plan {
    /// For jobs that the cluster checks and stores with their project.
    pub(in crate::apps) async fn unchecked(
        api: &Api,
        jobs: Vec<(&PathId, &Value)>,
    ) -> Result<Self> {
        let mut plan = Self::default();
        for job in jobs {
            let (id, mut job) = read(job)?;
            plan.add(predecessor(api, &id, &mut job).await?, job);
        }
        Ok(plan)
    }

    pub(in crate::apps) async fn of(api: &Api, jobs: Vec<(&PathId, &Value)>) -> Result<Self> {
        let mut open: Vec<(PathId, Definition)> =
            jobs.into_iter().map(read).collect::<Result<_>>()?;
        let (mut plan, all) =
            (Self::default(), Vec::from_iter(open.iter().map(|(id, _)| id.clone())));
        let parent = |id: &PathId, text: &str| {
            PathId::resolve(text, &id.parent()?).ok().filter(|it| all.contains(it))
        };
        while let Some((first, _)) = open.first() {
            let is_open = |parent: PathId| open.iter().any(|(id, _)| *id == parent);
            let Some(at) = open.iter().position(|(id, job)| {
                !job.after.iter().filter_map(|it| parent(id, it)).any(is_open)
            }) else {
                bail!("cannot deploy {first}: its `after` leads in a circle");
            };
            let (id, mut job) = open.remove(at);
            // The cluster may not know the other jobs of the file yet.
            let after = job.after.iter().filter(|it| parent(&id, it).is_none()).cloned().collect();
            let (path, alone) =
                (format!("{PATH}{id}?dryRun=true"), Definition { after, ..job.clone() });
            api.client
                .send(Method::PUT, &path, &alone)
                .await
                .with_context(|| format!("cannot deploy {id}"))?;
            plan.add(predecessor(api, &id, &mut job).await?, job);
        }
        Ok(plan)
    }

    fn add(&mut self, old: Option<Job>, job: Definition) {
        let (is_rescheduled, old) = old.map_or((false, None), |it| (it.rescheduled, it.definition));
        let paused = job.paused.or(old.as_ref().and_then(|it| it.paused)).filter(|it| *it);
        let new = Definition { paused, ..job.clone() };
        if old.as_ref() == Some(&new) && !is_rescheduled {
            return self.unchanged.push(job.id);
        }
        // Beside the job's own members, those of its task are compared and hidden as an app's are.
        let flat = |mut it: Definition| {
            let (task, mut json) = (std::mem::take(&mut it.task), json!(it));
            json.as_object_mut().into_iter().for_each(|all| drop(all.remove("task")));
            task.into_iter().for_each(|(name, value)| json[name] = value);
            json
        };
        let outlook = outlook(&new, old.as_ref());
        let namesake = old.as_ref().and_then(|it| namesake(it, &new));
        let (kind, before) = old.map_or((Create, json!({})), |it| (Update, flat(it)));
        self.diffs.push(Diff { id: job.id.clone(), kind, before, after: flat(new), outlook });
        let all = job.schedules.iter().flat_map(|it| doubts(En, it)).chain(namesake);
        self.doubts.extend(all.map(|it| format!("{}: {it}", job.id)));
        self.changed.push(job);
    }

    pub(in crate::apps) fn changes(&self) -> Vec<Change> {
        let change =
            |it: &Diff| Change::of(&it.id, it.kind, &difference::between(&it.before, &it.after));
        self.diffs.iter().map(|it| Change { is_job: true, ..change(it) }).collect()
    }

    pub(in crate::apps) fn tell_doubts(&self) {
        self.doubts.iter().for_each(|it| warn(it));
    }

    /// Shows what changes.
    pub(in crate::apps) fn tell(&self, flags: &DeployFlags) -> Result<()> {
        self.unchanged.iter().for_each(|id| note(&format!("{id} is unchanged.")));
        self.tell_doubts();
        let text = String::from_iter(self.diffs.iter().map(
            |Diff { id, kind, before, after, outlook }| {
                diff::render(&format!("job {id}"), *kind, &diff::between(flags, before, after))
                    + outlook
            },
        ));
        if flags.dry_run || self.changed.is_empty() {
            return flags.print(&text);
        }
        note(&text);
        Ok(())
    }

    /// Says when the jobs that have been stored run next. If it `is_brief`, only of those with a schedule.
    pub(in crate::apps) async fn tell_outlooks(&self, api: &Api, is_brief: bool) {
        let told = self.changed.iter().filter(|it| !is_brief || !it.schedules.is_empty());
        for id in told.filter_map(|it| PathId::parse(&it.id).ok()) {
            if let Ok(Some(job)) = api.find_job(&id).await {
                note(&tables::outlook(&job));
            }
        }
    }

    pub(in crate::apps) async fn carry_out(self, api: &Api, flags: &DeployFlags) -> Result<()> {
        self.tell(flags)?;
        if !flags.dry_run {
            self.store(api).await?.iter().for_each(|it| note(&tables::outlook(it)));
        }
        Ok(())
    }

    pub(in crate::apps) async fn store(self, api: &Api) -> Result<Vec<Job>> {
        let mut all = Vec::new();
        for job in self.changed {
            // Storing the same definition twice does no harm, so this can be repeated during a failover.
            let stored = api
                .client
                .read(Method::PUT, &format!("{PATH}{}", job.id), serde_json::to_vec(&job)?)
                .await;
            all.push(stored.with_context(|| format!("cannot deploy {}", job.id))?);
        }
        Ok(all)
    }
}

fn read((id, json): (&PathId, &Value)) -> Result<(PathId, Definition)> {
    let job = dialect::read(json, None, Clock.wall());
    job.map(|it| (id.clone(), it))
        .map_err(|error| anyhow!("cannot deploy {id}: {}", error.explained()))
}

/// Several of Chronos' names have one id, so a file can replace a job that its author knows by another name.
fn namesake(old: &Definition, new: &Definition) -> Option<String> {
    let [old, new] = [old, new]
        .map(|it| jobs_core::Definition::of_client(it.clone()).map(|it| chronos::name(&it)));
    let (old, _) = old.zip(new).filter(|(old, new)| old != new)?;
    Some(format!("this replaces the job `{old}`, which has the same id"))
}

/// A line for each schedule, with its meaning and its next runs.
fn outlook(job: &Definition, old: Option<&Definition>) -> String {
    let (checked, now) = (jobs_core::Definition::of_client(job.clone()), Clock.wall());
    let lines = checked.iter().flat_map(|it| &it.schedules).map(|it| {
        let is_kept =
            old.is_some_and(|old| old.schedules.contains(&it.json) && old.labels == job.labels);
        let runs = match it.is_enabled() && job.paused.is_none() {
            true => it.upcoming(if is_kept { now } else { it.beginning(now) }),
            false => Vec::new(),
        };
        format!("  {}. {}\n", words(En, &it.json), upcoming(En, &runs))
    });
    lines.collect()
}

/// Says which jobs of a group go on although `is_meant` does not hold for them.
pub(in crate::apps) async fn warn_of_others(
    api: &Api,
    group: &PathId,
    is_meant: impl Fn(&str) -> bool,
) {
    let all = api.jobs_within(group).await.unwrap_or_default();
    let others = Vec::from_iter(all.iter().map(|it| it.id.as_str()).filter(|it| !is_meant(it)));
    if !others.is_empty() {
        warn(&format!(
            "these jobs stay until `ekiden job remove`: {}",
            wording::format::clipped(&others.join(", "), 500)
        ));
    }
}
