//! What the cluster has already. A project's group is often just named after a folder, so it may be somebody else's.

use anyhow::{Context as _, Result, bail, ensure};
use compose::{Input, Project};
use model::PathId;
use wire::content::Tie;
use wire::projects::{DEPLOYED_PATH, Deployed};

use crate::apps::Api;
use crate::apps::content::Release;
use crate::apps::deploy::explain_missing_route;

/// Reads the cluster's view of `group`, and tells `release` the definitions in it. Whoever may not deploy the whole group
/// is refused here, before anything is built.
pub(super) async fn read(api: &Api, group: &PathId, release: &mut Release<'_>) -> Result<Deployed> {
    ensure!(
        !group.is_root(),
        "a project needs a group of its own, but --project-name is `/`; give a name"
    );
    let answer = api.get::<Deployed>(&format!("{DEPLOYED_PATH}{group}")).await;
    let deployed =
        answer.map_err(explain_missing_route).with_context(|| format!("cannot deploy {group}"))?;
    if let Some(id) = deployed.other_apps.first() {
        bail!(
            "{id} is from no compose file, and would be lost; destroy it, or choose another group with --project-name"
        );
    }
    for (name, json) in deployed.apps.iter().chain(&deployed.jobs) {
        release.deployed.insert(PathId::resolve(name, group)?, json.clone());
    }
    // The view takes every writable folder for written. The agents know which really are.
    Box::pin(release.refresh_ties()).await;
    let is_own =
        |tie: &&Tie| PathId::parse(&tie.app).is_ok_and(|app| app.parent().as_ref() == Some(group));
    Ok(Deployed { ties: release.listing.ties.iter().filter(is_own).cloned().collect(), ..deployed })
}

/// Refuses a project that would take the place of something else.
pub(super) fn check(
    project: &Project,
    input: &Input<'_>,
    deployed: &Deployed,
    is_forced: bool,
) -> Result<()> {
    let group = &project.group;
    let mut is_known = deployed.apps.is_empty() || !project.others.is_empty();
    for compose::Member { id, kind, .. } in &project.members {
        // One change can put an app in the place of a job of the same project, but not of any other job.
        let is_other_job = deployed.other_jobs.iter().any(|job| job == id.as_str());
        ensure!(
            kind.is_job() || !is_other_job,
            "{id} is a job, and would become an app; rename the service, or run `ekiden job remove {id}` first"
        );
        is_known |= is_other_job || input.member(id.name().unwrap_or_default()).is_some();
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
