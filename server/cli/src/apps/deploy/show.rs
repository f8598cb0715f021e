//! Shows the cluster's plan of a deploy.

use std::collections::BTreeMap;

use anyhow::Result;
use console_data::Fit;
use http::Method;
use serde_json::json;
use wire::changes::Kind::{Create, Delete};
use wire::projects::{DeployKind, Item, Plan};

use super::Request;
use crate::apps::definition::Definition;
use crate::apps::report::{Action, Change};
use crate::apps::{Api, diff, jobs};
use crate::flags::DeployFlags;
use crate::output::{note, warn};
use crate::volumes::warnings::has_data;

/// Prints the jobs, the warnings and what stays unchanged. Returns the text for the rest of the plan.
pub(super) fn plan(request: &Request<'_>, plan: &Plan, flags: &DeployFlags) -> Result<String> {
    let (definition, id) = (request.definition, request.id());
    if !request.is_brief {
        for (job, _) in definition.jobs() {
            if plan.jobs.iter().all(|changed| changed.id != job.as_str()) {
                note(&format!("{job} is unchanged."));
            }
        }
    }
    plan.warnings.iter().for_each(|warning| warn(warning));
    if !request.is_brief {
        let text = String::from_iter(stored_jobs(definition, plan).into_iter().map(job_diff));
        if flags.dry_run {
            flags.print(&text)?;
        } else if !text.is_empty() {
            note(&text);
        }
    }
    jobs::warn_of_remaining(&plan.unlisted_jobs);
    match request.kind {
        _ if !plan.apps.is_empty() => {}
        DeployKind::App | DeployKind::Pod => note(&format!("{id} is unchanged.")),
        DeployKind::Group | DeployKind::Project => note(&format!("No app of {id} changes.")),
        DeployKind::Job => {}
    }
    Ok(if request.is_brief { summary(definition, plan) } else { diffs(definition, plan, flags) })
}

/// The jobs that are created or updated, in the order of the file.
pub(super) fn stored_jobs<'a>(definition: &Definition, plan: &'a Plan) -> Vec<&'a Item> {
    let listed = definition.jobs();
    let mut stored = Vec::from_iter(plan.jobs.iter().filter(|job| job.kind != Delete));
    stored.sort_by_cached_key(|job| listed.iter().position(|(id, _)| id.as_str() == job.id));
    stored
}

fn removed_jobs(plan: &Plan) -> impl Iterator<Item = &Item> {
    plan.jobs.iter().filter(|job| job.kind == Delete)
}

fn job_diff(job: &Item) -> String {
    let mut text = diff::render(&format!("job {}", job.id), job.kind, &job.diff);
    text.extend(job.schedules.iter().map(|schedule| format!("  {schedule}\n")));
    text
}

/// One entry for each app and job that changes or runs.
pub(super) fn changes(definition: &Definition, plan: &Plan) -> Vec<Change> {
    let mut all = Vec::from_iter(plan.apps.iter().map(|app| match app.kind {
        Create | Delete => Change::of(&app.id, app.kind, &[]),
        _ if app.diff.is_empty() => {
            Change::new(&app.id, if app.kept > 0 { Action::Start } else { Action::Restart })
        }
        kind => Change::of(&app.id, kind, &app.diff),
    }));
    for job in stored_jobs(definition, plan).into_iter().chain(removed_jobs(plan)) {
        all.push(Change { is_job: true, ..Change::of(&job.id, job.kind, &job.diff) });
    }
    for id in &plan.runs {
        match all.iter_mut().find(|change| change.is_job && change.id == *id) {
            Some(change) => change.runs = true,
            None => all.push(Change { is_job: true, runs: true, ..Change::new(id, Action::Run) }),
        }
    }
    all
}

/// One line for each service.
fn summary(definition: &Definition, plan: &Plan) -> String {
    let secrets = Vec::from_iter(plan.secrets.iter().map(|secret| secret.id.as_str())).join(", ");
    let secrets = (!secrets.is_empty())
        .then(|| format!("set secrets: {}\n", wording::format::clipped(&secrets, 500)));
    changes(definition, plan).iter().map(Change::line).chain(secrets).collect()
}

/// All of a plan but the jobs that it stores.
fn diffs(definition: &Definition, plan: &Plan, flags: &DeployFlags) -> String {
    let written = BTreeMap::from_iter(definition.apps().map(|part| (part.id.as_str(), part)));
    let apps = plan.apps.iter().map(|app| match written.get(app.id.as_str()) {
        // A new app is shown as the file has it, without the cluster's many defaults.
        Some(part) if app.kind == Create => {
            let members = diff::between(flags, &json!({}), definition.json_of(part));
            diff::render(&app.id, Create, &members)
        }
        _ if app.kind != Delete && app.diff.is_empty() => {
            format!("{} {}\n", if app.kept > 0 { "start" } else { "restart" }, app.id)
        }
        _ => diff::render(&app.id, app.kind, &app.diff),
    });
    apps.chain(removed_jobs(plan).map(job_diff))
        .chain(plan.secrets.iter().map(|secret| format!("secret {} is set\n", secret.id)))
        .chain(plan.runs.iter().map(|job| format!("run {job}\n")))
        .collect()
}

/// Warns of each changed app that no longer fits on the agent with its volumes, since it cannot go to another.
pub(super) async fn lack_of_room(api: &Api, definition: &Definition, plan: &Plan) {
    for part in Vec::from_iter(definition.apps()) {
        let (id, json) = (part.id.as_str(), definition.json_of(part));
        if !has_data(json) || plan.apps.iter().all(|changed| changed.id != id) {
            continue;
        }
        let path = format!("{}?id={id}&whole=true", wire::status::FIT_PATH);
        let fit = api.client.read::<Fit>(Method::POST, &path, json.to_string().into()).await;
        for why in fit.iter().flat_map(|fit| &fit.apps).flat_map(|app| &app.outlook.why) {
            let why = wording::attention::shortage(wording::Lang::En, why);
            warn(&format!(
                "{id} would not fit beside its volumes, so the deployment would wait, and what runs would go on. {why}"
            ));
        }
    }
}
