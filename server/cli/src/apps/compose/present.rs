//! What the cluster has already. A project's group is often just named after a folder, so it may be somebody else's.

use std::collections::BTreeMap;

use anyhow::{Result, bail, ensure};
use compose::{Input, Project, task_of};
use model::protocol::OwnLabel;
use model::{PathId, VolumePath};
use serde_json::Value;
use wire::marathon::additions::{DEFINITIONS_PATH, SERVICE};
use wire::volumes::{self, State};

use crate::apps::{Api, Kind, deploy};

/// The definitions of the apps directly in `group`, by the last parts of their ids.
pub(super) async fn apps(api: &Api, group: &PathId) -> Result<BTreeMap<String, Value>> {
    if api.rows(group).await?.iter().all(|it| it.id == group.as_str()) {
        return Ok(BTreeMap::new());
    }
    let mut all = BTreeMap::new();
    let mut services = services(api, group).await?;
    for mut app in api.get::<Vec<Value>>(&format!("/v2/groups{group}/apps")).await? {
        if let Some(service) = app["id"].as_str().and_then(|it| services.remove(it)) {
            app[SERVICE] = service;
        }
        let id = app["id"].as_str().unwrap_or_default();
        ensure!(
            is_member(&app),
            "{id} is from no compose file, and would be lost; destroy it, or choose another group with --project-name"
        );
        all.insert(id.rsplit('/').next().unwrap_or_default().to_owned(), app);
    }
    Ok(all)
}

/// The member `service` of each app in `group`, which `/v2` does not show.
async fn services(api: &Api, group: &PathId) -> Result<BTreeMap<String, Value>> {
    let whole = api.get::<Value>(&format!("{DEFINITIONS_PATH}{group}")).await?;
    let apps = whole["apps"].as_array().into_iter().flatten();
    Ok(apps
        .filter_map(|it| Some((it["id"].as_str()?.to_owned(), it.get(SERVICE)?.clone())))
        .collect())
}

fn is_member(definition: &Value) -> bool {
    definition["labels"][OwnLabel::DockerDefaults.key()] == "true"
        || task_of(definition)[SERVICE].is_object()
}

/// The same for the jobs that have come from a compose file.
pub(super) async fn jobs(api: &Api, group: &PathId) -> Result<BTreeMap<String, Value>> {
    let mut all = BTreeMap::new();
    for job in api.jobs_within(group).await? {
        let id = PathId::parse(&job.id)?;
        if id.parent().as_ref() == Some(group)
            && let Some(json) = deploy::deployed(api, &id, Kind::Job).await?
            && is_member(&json)
            && json["oneOff"].is_null()
        {
            all.insert(id.name().unwrap_or_default().to_owned(), json);
        }
    }
    Ok(all)
}

/// The named volumes that a name in the file may mean. One of `group` counts also while it is only kept, so that its data
/// can be given back. The deployers' groups come with them.
pub(super) async fn volumes(
    api: &Api,
    group: &PathId,
) -> Result<(Vec<VolumePath>, Vec<Vec<String>>)> {
    let volumes::List { volumes: all, teams } = api.get(volumes::PATH).await?;
    let paths = all.iter().filter_map(|it| {
        let path = VolumePath::parse(it.path.as_deref()?).ok()?;
        let is_own = path.group() == group && it.state != State::Deleting;
        (is_own || it.state.is_held()).then_some(path)
    });
    Ok((paths.collect(), teams))
}

/// Refuses a project that would take the place of something else.
pub(super) async fn check(
    api: &Api,
    project: &Project,
    input: &Input<'_>,
    is_forced: bool,
) -> Result<()> {
    let (group, jobs) = (&project.group, api.jobs_within(&project.group).await?);
    let apps = &input.deployed;
    let mut is_known = apps.is_empty() || !project.others.is_empty();
    for compose::Member { id, kind, .. } in &project.members {
        let was_app = apps.contains_key(id.name().unwrap_or_default());
        let was_job = jobs.iter().any(|it| it.id == id.as_str());
        // One change can put an app in the place of a job of the same project, and the reverse.
        let is_own = input.member(id.name().unwrap_or_default()).is_some();
        if !kind.is_job() && was_job && !is_own {
            bail!(
                "{id} is a job, and would become an app; rename the service, or run `ekiden job remove {id}` first"
            );
        }
        is_known |= was_app || was_job;
    }
    ensure!(
        is_known || is_forced,
        "{group} has only other services than this file; choose another group with --project-name, or replace them with --force"
    );
    if is_forced || !input.only.is_empty() { Ok(()) } else { check_orphans(project, input) }
}

/// People set this variable to bring up one project from several files in turn, whose services Compose then leaves alone.
fn check_orphans(project: &Project, input: &Input<'_>) -> Result<()> {
    let setting = compose::setting(input, "COMPOSE_IGNORE_ORPHANS")?.unwrap_or_default();
    let is_set = matches!(setting.trim().to_ascii_lowercase().as_str(), "1" | "t" | "true" | "y");
    let names = input.deployed.keys().chain(input.deployed_jobs.keys()).map(String::as_str);
    let orphans = Vec::from_iter(
        names.filter(|name| project.members.iter().all(|it| it.id.name() != Some(*name))),
    );
    ensure!(
        !is_set || orphans.is_empty(),
        "COMPOSE_IGNORE_ORPHANS asks to keep the services that these files lack, but a deploy removes them from {}: {}; name their files too, or remove them with --force",
        project.group,
        orphans.join(", ")
    );
    Ok(())
}

#[cfg(test)]
mod tests {
    use compose::translate;
    use serde_json::json;

    use super::*;
    use crate::apps::content::Trees;

    #[test]
    fn services_that_the_user_has_asked_to_keep_are_not_removed() {
        let disk = Trees::new(".".into());
        let text = "name: shop\nservices: {web: {image: i}}".to_owned();
        let mut input = Input::new(vec![(String::new(), text)], &disk);
        let project = translate(&input).project.unwrap();
        input.deployed.extend(["web", "db"].map(|it| (it.to_owned(), json!({"service": {}}))));
        check_orphans(&project, &input).unwrap();
        input.environment.insert("COMPOSE_IGNORE_ORPHANS".to_owned(), "True".to_owned());
        let refusal = check_orphans(&project, &input).unwrap_err().to_string();
        assert!(refusal.contains("from /shop: db;"), "{refusal}");
        input.deployed.remove("db");
        check_orphans(&project, &input).unwrap();
    }
}
