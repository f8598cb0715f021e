//! `ekiden down`, and what it and `ekiden app destroy` leave.

use std::path::Path;

use anyhow::{Context as _, Result};
use host::text::inert;
use http::Method;
use marathon_core::run_spec::service::holds_data;
use model::PathId;
use model::protocol::OwnLabel;
use serde_json::Value;
use wire::changes::Kind::Delete;
use wire::projects::{DEPLOYED_PATH, Deployed, PATH, Plan, Project};
use wire::volumes::{self, State, Volume};
use wording::format::clipped;

use super::find;
use crate::apps::deploy::check_unlocked;
use crate::apps::order::Order;
use crate::apps::wait::Wait;
use crate::apps::{Api, diff};
use crate::flags::DownFlags;
use crate::output::{confirm, note, print, warn};

/// The most characters of a list of names.
const MAX_LISTED: usize = 500;

pub(crate) async fn run(api: &Api, flags: &DownFlags) -> Result<()> {
    let DownFlags { id, volumes, yes, dry_run, force, waiting } = flags;
    let (is_named, id) = (id.is_some(), &id.clone().map_or_else(crate::here::group, Ok)?);
    anyhow::ensure!(
        is_named || !volumes || *dry_run,
        "--volumes deletes data, so it needs the project's name; run `ekiden down {id} --volumes`"
    );
    anyhow::ensure!(!id.is_root(), "/ is every app of the cluster; name a group");
    anyhow::ensure!(
        api.rows(id).await?.iter().all(|it| it.id != id.as_str()),
        "{id} is an app, but `down` takes a group; use `ekiden app destroy {id}`"
    );
    find(api, id).await?.with_context(|| {
        format!("cannot take {id} down: that needs the right to deploy it; otherwise use `ekiden app destroy`")
    })?;
    let path = format!("{PATH}{id}?volumes={volumes}");
    let preview = format!("{path}&dryRun=true");
    let plan = api.client.read::<Plan>(Method::DELETE, &preview, Vec::new());
    let plan = plan.await.with_context(|| format!("cannot take {id} down"))?;
    if plan.is_empty {
        note(&format!("{id} has no app and no job."));
    } else if *dry_run {
        return print(&describe(&plan));
    } else {
        check_unlocked(id, &plan, *force)?;
        note(&describe(&plan));
        warn_of_unkept_volumes(api, id).await;
        let deployed: Deployed = api.get(&format!("{DEPLOYED_PATH}{id}")).await.unwrap_or_default();
        if !yes && !plan.volumes.is_empty() {
            confirm(
                &format!("Take {id} down at {}, with these volumes?", api.cluster.place.url()),
                &format!(
                    "there is no terminal to ask on; confirm with --yes to delete the volumes of {id}"
                ),
            )?;
        }
        let order = Order::new(Method::DELETE, format!("{path}&force={force}"));
        Wait::new(api, id, *waiting).carry_out(&order).await?;
        added_domains(&deployed).iter().for_each(|it| note(it));
        if waiting.detach {
            return Ok(());
        }
        if !plan.volumes.is_empty() {
            note(
                "The volumes are kept for their days of grace; `ekiden volume list` shows until when, and `ekiden volume give` brings one back.",
            );
        }
    }
    let all = api.get::<volumes::List>(volumes::PATH).await?.volumes;
    earlier_data(id, &all)
        .iter()
        .filter(|_| *volumes)
        .chain(&host_paths(id, &all))
        .for_each(|it| note(it));
    find(api, id).await?.iter().flat_map(|it| leftovers(id, it, *volumes)).for_each(|it| note(&it));
    Ok(())
}

/// Only a deploy finds the `VOLUME`s of the services that an earlier release has deployed.
async fn warn_of_unkept_volumes(api: &Api, id: &PathId) {
    let apps = api.get::<Vec<Value>>(&format!("/v2/groups{id}/apps")).await.unwrap_or_default();
    let is_service = |app: &&Value| app["labels"][OwnLabel::DockerDefaults.key()] == "true";
    if apps.iter().filter(is_service).any(compose::has_unkept_volumes) {
        warn(&format!(
            "an earlier release has deployed {id}, so what its images' VOLUMEs hold goes with the containers; a deploy before `down` would keep it"
        ));
    }
}

/// An added domain is in no definition, so it waits for its app to come back.
fn added_domains(deployed: &Deployed) -> Option<String> {
    let names = Vec::from_iter(deployed.added_domains.keys().map(String::as_str));
    let names = (!names.is_empty()).then(|| clipped(&names.join(", "), MAX_LISTED))?;
    Some(format!("These domains stay until `ekiden domain remove`: {names}"))
}

/// Names the data that a restore or a move has replaced. It is in no plan, because no app mounts it.
fn earlier_data(id: &PathId, all: &[Volume]) -> Option<String> {
    let is_earlier = |it: &&Volume| {
        is_within(it, id) && matches!(it.state, State::Kept { reason, .. } if !reason.is_removal())
    };
    let ids = Vec::from_iter(all.iter().filter(is_earlier).map(|it| format!("{:.8}", it.id)));
    (!ids.is_empty()).then(|| {
        format!(
            "Earlier data of its volumes is kept too; `ekiden volume remove ID` deletes it: {}",
            clipped(&ids.join(", "), MAX_LISTED)
        )
    })
}

/// Names the paths of machines that the services have written to. Nothing deletes their files.
fn host_paths(id: &PathId, all: &[Volume]) -> Option<String> {
    let own = all.iter().filter(|it| it.state.is_held() && is_within(it, id));
    let paths = own.filter_map(|it| Some((&it.host, it.host_path.as_ref()?)));
    let with_files = paths.filter(|(_, path)| holds_data(Path::new(path)));
    let places = Vec::from_iter(with_files.map(|(host, path)| format!("{host}:{path}")));
    (!places.is_empty()).then(|| {
        format!(
            "These paths stay on their machines: {}",
            inert(&clipped(&places.join(", "), MAX_LISTED))
        )
    })
}

fn is_within(volume: &Volume, group: &PathId) -> bool {
    volume.path.as_ref().is_some_and(|path| path.starts_with(&format!("{group}/")))
}

fn describe(plan: &Plan) -> String {
    let apps = plan.apps.iter().map(|it| it.id.clone());
    let all = apps
        .chain(plan.jobs.iter().map(|it| format!("job {}", it.id)))
        .chain(plan.secrets.iter().map(|it| format!("secret {}", it.id)))
        .chain(plan.volumes.iter().map(|it| format!("volume {it}")));
    all.map(|it| diff::render(&it, Delete, &[])).collect()
}

/// Names the volumes and secrets that the destruction of `id` does not touch.
pub(in crate::apps) async fn tell_leftovers(api: &Api, id: &PathId) {
    let project = find(api, id).await.unwrap_or_default();
    project.iter().flat_map(|it| leftovers(id, it, false)).for_each(|it| note(&it));
}

fn leftovers(id: &PathId, project: &Project, was_with_volumes: bool) -> Vec<String> {
    let are_own = project.source.is_some();
    let whole = if are_own { format!(" or `ekiden down {id} --volumes`") } else { String::new() };
    let volumes = if was_with_volumes {
        "These volumes stay, since they are external or another project mounts them".to_owned()
    } else {
        format!("These volumes stay until `ekiden volume remove`{whole}")
    };
    let all = [
        (&project.volumes, volumes),
        (&project.secrets, "These secrets stay until `ekiden secret remove`".to_owned()),
    ];
    let some = all.into_iter().filter(|(names, _)| !names.is_empty());
    some.map(|(names, head)| format!("{head}: {}", clipped(&names.join(", "), MAX_LISTED)))
        .collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_added_domains_are_named() {
        let mut deployed = Deployed::default();
        assert_eq!(added_domains(&deployed), None);
        deployed.added_domains.insert("shop.test".to_owned(), "web".to_owned());
        assert!(added_domains(&deployed).unwrap().ends_with("domain remove`: shop.test"));
    }

    #[test]
    fn the_paths_that_have_files_are_named() {
        let volume = |(path, host_path): (&str, Option<&str>)| {
            let json = json!({"id": "", "name": "", "path": path, "host_path": host_path, "persistence_id": "", "app": "", "instance": "",
                "agent": "S", "host": "h", "size": 1.0, "used": null, "state": "suspended"});
            serde_json::from_value::<Volume>(json).unwrap()
        };
        let all = [
            ("/shop/@a", Some("/srv/db")),
            ("/shop/@b", Some("/run/docker.sock")),
            ("/shop/data", None),
            ("/blog/@a", Some("/srv/blog")),
        ];
        let said = host_paths(&PathId::parse("/shop").unwrap(), &all.map(volume));
        assert_eq!(said.unwrap(), "These paths stay on their machines: h:/srv/db");
    }

    #[test]
    fn data_that_a_restore_has_replaced_is_named() {
        let kept = |id: &str, path: &str, reason: &str| {
            let json = json!({"id": id, "name": "data", "path": path, "persistence_id": id, "app": "/shop", "instance": id,
                "agent": "S", "host": "h", "size": 1.0, "used": null, "state": "kept", "reason": reason, "since_ms": 0, "until_ms": 1});
            serde_json::from_value::<Volume>(json).unwrap()
        };
        let all = [
            kept("a", "/shop/data", "restored"),
            kept("b", "/shop/data", "destroyed"),
            kept("c", "/shop2/data", "restored"),
        ];
        let shop = PathId::parse("/shop").unwrap();
        assert!(earlier_data(&shop, &all).unwrap().ends_with("deletes it: a"));
        assert_eq!(earlier_data(&shop, &all[1..]), None);
    }
}
