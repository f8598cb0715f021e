//! Deploys a compose project or a group's file with one request, which the cluster checks and carries out as a whole.

pub(crate) mod down;
pub(crate) mod source;

use std::collections::BTreeMap;

use anyhow::{Context as _, Result, bail, ensure};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use console_data::{AppRow, Review};
use http::{Method, StatusCode};
use model::PathId;
use serde_json::json;
use wire::changes::Kind::{Create, Delete, Update};
use wire::projects::{PATH, Plan, Posted, Project, Source};

use super::content::Release;
use super::definition::Definition;
use super::jobs::deploy::{self as jobs, warn_of_others};
use super::order::Order;
use super::report::{Action, Change};
use super::wait::{Wait, summary};
use super::{Api, Interrupted, data, deploy, diff};
use crate::client::Failure;
use crate::flags::DeployFlags;
use crate::output::{GREEN, note, paint};

/// What goes with the definition of a group.
#[derive(Default)]
pub(super) struct Extras {
    /// The jobs that run after the apps.
    pub(super) run: Vec<String>,
    /// Those of them that apps wait for.
    pub(super) migrations: Vec<String>,
    pub(super) secrets: BTreeMap<String, Vec<u8>>,
    pub(super) snapshots: BTreeMap<String, wire::projects::SnapshotChoice>,
    pub(super) source: Option<Source>,
    /// Whether the apps and jobs that the definition lacks stay.
    pub(super) is_partial: bool,
    /// Whether each service gets one line, in place of its diff.
    pub(super) is_brief: bool,
}

/// What there is at `id` beside apps.
pub(super) async fn show(api: &Api, id: &PathId) -> Result<Project> {
    api.get(&format!("{PATH}{id}")).await
}

/// The same; `None` if the cluster takes no such project from this user, as when `id`
/// reaches beyond the user's groups.
pub(super) async fn find(api: &Api, id: &PathId) -> Result<Option<Project>> {
    let statuses = [StatusCode::FORBIDDEN, StatusCode::UNPROCESSABLE_ENTITY];
    match show(api, id).await {
        Err(error) if statuses.iter().any(|it| Failure::has_status(&error, *it)) => Ok(None),
        project => project.map(Some),
    }
}

/// Nothing is uploaded before the cluster has checked the rest.
pub(super) async fn deploy(
    api: &Api,
    definition: &Definition,
    extras: Extras,
    flags: &DeployFlags,
    release: &Release<'_>,
) -> Result<Vec<Change>> {
    let id = &definition.parts[0].id;
    let jobs = Box::pin(jobs::Plan::unchecked(api, definition.jobs())).await?;
    let (migrations, is_partial, is_brief) =
        (extras.migrations.clone(), extras.is_partial, extras.is_brief);
    let body = json!(posted(definition, extras));
    let dry_run = format!("{PATH}{id}?dryRun=true");
    let plan = api.client.read::<Plan>(Method::PUT, &dry_run, serde_json::to_vec(&body)?).await;
    let mut plan = plan.with_context(|| format!("cannot deploy {id}"))?;
    if flags.show_values {
        Box::pin(add_values(api, definition, flags, &mut plan)).await?;
    }
    let choice = flags.data.choice();
    data::check(&plan.left_behind, choice)?;
    Box::pin(deploy::check_meaning(api, definition, flags)).await?;
    let changes = changes(&plan, &jobs);
    let text =
        if is_brief { summarize(&changes, &plan) } else { describe(definition, &plan, flags) };
    let files = Box::pin(release.file_diffs(definition, flags)).await;
    if flags.dry_run {
        deploy::check_pushed(definition)?;
    } else {
        check_unlocked(id, &plan, flags.force)?;
        release.upload(definition).await?;
        // The user sees what changes in a folder before being asked about it.
        files.lines().for_each(note);
        Box::pin(release.settle(definition, &flags.folders)).await?;
    }
    if is_brief {
        jobs.tell_doubts()
    } else {
        jobs.tell(flags)?
    }
    let is_meant = |job: &str| {
        definition.parts.iter().any(|it| it.id.as_str() == job)
            || plan.jobs.iter().any(|it| it.id == job)
    };
    if !is_partial {
        warn_of_others(api, id, is_meant).await;
    }
    if plan.apps.is_empty() {
        note(&format!("No app of {id} changes."));
    }
    if !flags.dry_run && !text.is_empty() {
        note(&text);
    }
    let is_changed = |app: &str| plan.apps.iter().any(|it| it.id == app);
    Box::pin(data::tell(api, definition, release, (&plan.left_behind, choice))).await;
    Box::pin(deploy::warn_of_room(api, definition, &is_changed)).await;
    if flags.dry_run {
        return flags.print(&(text + &files)).map(|()| changes);
    }
    if plan.is_empty {
        return Box::pin(join(api, definition, flags, None)).await.map(|()| changes);
    }
    let path = format!("{PATH}{id}?force={}{}", flags.force, data::parameter(api, choice));
    let order = Order::new(Method::PUT, path).with(&body);
    let deployment = order.send(api, id).await?;
    jobs.tell_outlooks(api, is_brief).await;
    Box::pin(follow(api, definition, flags, (&plan, &migrations, is_brief), &deployment)).await?;
    Ok(changes)
}

fn changes(plan: &Plan, jobs: &jobs::Plan) -> Vec<Change> {
    let mut all = Vec::from_iter(plan.apps.iter().map(|app| match app.kind {
        Create | Delete => Change::of(&app.id, app.kind, &[]),
        _ if app.diff.is_empty() => {
            Change::new(&app.id, if app.kept > 0 { Action::Start } else { Action::Restart })
        }
        kind => Change::of(&app.id, kind, &app.diff),
    }));
    let job = |id: &str, action| Change { is_job: true, ..Change::new(id, action) };
    all.extend(jobs.changes());
    all.extend(
        plan.jobs.iter().filter(|it| it.kind == Delete).map(|it| job(&it.id, Action::Destroy)),
    );
    for id in &plan.runs {
        match all.iter_mut().find(|it| it.is_job && it.id == *id) {
            Some(change) => change.runs = true,
            None => all.push(Change { runs: true, ..job(id, Action::Run) }),
        }
    }
    all
}

fn summarize(changes: &[Change], plan: &Plan) -> String {
    let secrets = Vec::from_iter(plan.secrets.iter().map(|it| it.id.as_str())).join(", ");
    let secrets = (!secrets.is_empty())
        .then(|| format!("set secrets: {}\n", wording::format::clipped(&secrets, 500)));
    changes.iter().map(Change::line).chain(secrets).collect()
}

fn posted(definition: &Definition, extras: Extras) -> Posted {
    let Extras { run, secrets, snapshots, source, is_partial, .. } = extras;
    // As with `apps`, a file without the list leaves what there is.
    let has_jobs = definition.parts.iter().any(|it| definition.json_of(it)["jobs"].is_array());
    Posted {
        group: definition.body(),
        jobs: has_jobs.then(|| definition.jobs().into_iter().map(|it| it.1.clone()).collect()),
        run,
        secrets: secrets.into_iter().map(|(path, it)| (path, BASE64_STANDARD.encode(it))).collect(),
        snapshots,
        source,
        partial: is_partial,
        ..Posted::default()
    }
}

fn check_unlocked(id: &PathId, plan: &Plan, is_forced: bool) -> Result<()> {
    ensure!(
        is_forced || plan.locked_by.is_empty(),
        "another deployment is changing {id}; wait for it, or replace it with --force"
    );
    Ok(())
}

/// No plan of the cluster has values, so that no client prints one unasked.
async fn add_values(
    api: &Api,
    definition: &Definition,
    flags: &DeployFlags,
    plan: &mut Plan,
) -> Result<()> {
    let written = BTreeMap::from_iter(definition.apps().map(|it| (it.id.as_str(), it)));
    for app in plan.apps.iter_mut().filter(|it| it.kind == Update) {
        let Some(part) = written.get(app.id.as_str()) else { continue };
        let Review { before, after, .. } =
            deploy::review(api, &app.id, definition.json_of(part)).await?;
        for whole in diff::between(flags, &json!(before), &after.json()) {
            if let Some(hidden) = app.diff.iter_mut().find(|it| it.path == whole.path) {
                *hidden = whole;
            }
        }
    }
    Ok(())
}

/// All of a plan but the jobs that it stores.
fn describe(definition: &Definition, plan: &Plan, flags: &DeployFlags) -> String {
    let written = BTreeMap::from_iter(definition.apps().map(|it| (it.id.as_str(), it)));
    let apps = plan.apps.iter().map(|app| match written.get(app.id.as_str()) {
        // The cluster's defaults would drown what the file says.
        Some(part) if app.kind == Create => diff::render(
            &app.id,
            Create,
            &diff::between(flags, &json!({}), definition.json_of(part)),
        ),
        _ if app.kind != Delete && app.diff.is_empty() => {
            format!("{} {}\n", if app.kept > 0 { "start" } else { "restart" }, app.id)
        }
        _ => diff::render(&app.id, app.kind, &app.diff),
    });
    let gone = plan.jobs.iter().filter(|it| it.kind == Delete);
    apps.chain(gone.map(|it| diff::render(&format!("job {}", it.id), Delete, &[])))
        .chain(plan.secrets.iter().map(|it| format!("secret {} is set\n", it.id)))
        .chain(plan.runs.iter().map(|it| format!("run {it}\n")))
        .collect()
}

/// Waits for the deployment that the request has started, and prints what its last jobs have written.
async fn follow(
    api: &Api,
    definition: &Definition,
    flags: &DeployFlags,
    (plan, migrations, is_brief): (&Plan, &[String], bool),
    deployment: &str,
) -> Result<()> {
    if plan.apps.is_empty() && plan.runs.is_empty() {
        return Box::pin(join(api, definition, flags, Some(deployment))).await;
    }
    let mut wait = Wait::new(api, &definition.parts[0].id, flags.waiting);
    wait.apps = plan.apps.iter().map(|it| it.id.clone()).collect();
    // `Done` is about all services, as with `docker compose up --wait`. But a change is not taken back for another's fault.
    let services = definition.apps().filter(|it| definition.json_of(it)["service"].is_object());
    wait.apps.extend(services.filter(|_| !flags.rollback).map(|it| it.id.to_string()));
    (wait.rolls_back, wait.gives_way, wait.is_brief) = (flags.rollback, true, is_brief);
    let outcome = wait.join(Some(deployment)).await;
    if flags.waiting.detach || outcome.as_ref().is_err_and(|it| it.is::<Interrupted>()) {
        return outcome;
    }
    // Scripts read the addresses from standard output, so a migration that has succeeded keeps its output to its log.
    let is_shown =
        |job: &&String| outcome.is_err() || !(migrations.contains(job) || flags.keeps_stdout());
    for job in plan.runs.iter().filter(is_shown) {
        let shown =
            Box::pin(super::jobs::print_run_for(api, &PathId::parse(job)?, deployment)).await;
        if let (Err(error), Ok(())) = (shown, &outcome) {
            bail!(error.context(format!("{job} has run, but its output cannot be shown")));
        }
    }
    outcome
}

/// No app changes, so it is enough that they run. `own` is the deployment of a request that had nothing to wait for.
async fn join(
    api: &Api,
    definition: &Definition,
    flags: &DeployFlags,
    own: Option<&str>,
) -> Result<()> {
    let id = &definition.parts[0].id;
    let running = api.deployments(id).await?.into_iter().next();
    let mut wait = Wait::new(api, id, flags.waiting);
    wait.apps = definition.apps().map(|it| it.id.to_string()).collect();
    wait.gives_way = true;
    if flags.waiting.detach || running.is_some() {
        return wait.join(running.as_deref().or(own)).await;
    }
    let rows = api.rows(id).await?;
    if !rows.iter().filter(|it| wait.apps.contains(&it.id)).all(is_well) {
        return wait.join(None).await;
    }
    if !rows.is_empty() {
        note(&format!("{} {id}: {}", paint(GREEN, "Done."), summary(&rows)));
    }
    Ok(())
}

/// An app of which this is not known is watched for some seconds.
fn is_well(row: &AppRow) -> bool {
    let AppRow { tally, concern, step, per_agent, .. } = row;
    // A service's row says how long it has run, so watching it takes no time unless it has just started.
    let is_up = row.service.is_none() && tally.running >= tally.wanted && tally.unhealthy == 0;
    is_up && concern.is_none() && step.is_none() && (tally.wanted > 0 || per_agent.is_none())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_file_with_a_list_of_jobs_decides_which_there_are() {
        let jobs = |json| posted(&Definition::new(json).unwrap(), Extras::default()).jobs;
        assert_eq!(jobs(json!({"id": "shop", "apps": []})), None);
        assert_eq!(jobs(json!({"id": "shop", "jobs": []})), Some(Vec::new()));
        assert_eq!(
            jobs(json!({"id": "shop", "groups": [{"id": "eu", "jobs": [{"id": "a"}]}]})),
            Some(vec![json!({"id": "/shop/eu/a"})])
        );
    }
}
