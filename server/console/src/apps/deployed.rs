//! What the cluster has of a group, as the translation of a compose file needs it.
//!
//! The command line reads it from `/ekiden/v1/deployed/{group}`, and the console's dialogs call [`view`]. So a file
//! becomes the same definitions wherever it is deployed from.

use std::sync::Arc;

use axum::extract::Path;
use axum::response::IntoResponse as _;
use axum::routing::get;
use axum::{Extension, Json, Router};
use kit::backend::ConsoleError;
use marathon_core::Snapshot;
use marathon_core::run_spec::render;
use marathon_core::tree::within;
use model::PathId;
use serde_json::json;
use wire::content::Tie;
use wire::projects::{DEPLOYED_PATH, Deployed};

use super::AppsConsole;
use crate::api::public_refusal;

pub(crate) fn routes() -> Router {
    let show = |console: Extension<Arc<AppsConsole>>, Path(group): Path<String>| async move {
        match console.deployed_for_client(&group) {
            Ok(deployed) => Json(deployed).into_response(),
            Err(error) => public_refusal(&error),
        }
    };
    Router::new().route(&format!("{DEPLOYED_PATH}/{{*group}}"), get(show))
}

impl AppsConsole {
    /// As far as the caller may see it, but with the values of variables also for a viewer.
    pub(crate) fn deployed(&self, group: &PathId) -> Result<Deployed, ConsoleError> {
        Ok(view(&self.state()?.0, group, self.teams()))
    }

    /// Only those who may deploy the group get its definitions.
    fn deployed_for_client(&self, id: &str) -> Result<Deployed, ConsoleError> {
        // The refusal of a deployer's scope names the groups that would be allowed.
        if let (Some(scope), Ok(group)) = (&self.observer.scope, PathId::parse(id)) {
            let forbidden = |refusal| ConsoleError::Forbidden { message: format!("{refusal}") };
            scope.check_id(&group).map_err(forbidden)?;
        }
        self.deployed(&self.to_deploy(id)?.0)
    }
}

/// `state` and `teams` must be limited to what the caller may see.
pub(super) fn view(state: &Snapshot, group: &PathId, teams: Vec<Vec<String>>) -> Deployed {
    let workloads = state.apps.values().flat_map(|app| app.definition.spec.workloads());
    let mut images = workloads.filter_map(|workload| workload.image());
    let host_paths = state.volumes.all().filter(|volume| volume.folder.is_some());
    let host_volumes = host_paths.filter_map(|volume| volume.owner.path());
    let mut deployed = Deployed {
        volumes: state.volumes.names_for(group).iter().map(ToString::to_string).collect(),
        host_volumes: host_volumes.map(ToString::to_string).collect(),
        teams,
        ties: ties(state, group),
        has_traefik: images.any(|docker| compose::is_traefik(&docker.image)),
        reaches_containers: state.balancers_reach_containers(),
        ..Deployed::default()
    };
    // The single containers in the root group are no project.
    if !group.is_root() {
        add_members(state, group, &mut deployed);
    }
    deployed
}

fn add_members(state: &Snapshot, group: &PathId, deployed: &mut Deployed) {
    let name_in_group =
        |id: &PathId| id.name().filter(|_| id.parent().as_ref() == Some(group)).map(str::to_owned);
    for (id, app) in within(&state.apps, group) {
        let spec = &app.definition.spec;
        let Some(name) = name_in_group(id).filter(|_| !spec.is_pod()) else { continue };
        if spec.has_docker_defaults() {
            let domains = state.added_domains(id).into_iter();
            deployed.added_domains.extend(domains.map(|it| (it.name.to_string(), name.clone())));
            deployed.apps.insert(name, render::json(spec));
        } else {
            deployed.other_apps.push(id.to_string());
        }
    }
    for (id, job) in within(&state.jobs.jobs, group) {
        let definition = &job.definition;
        let Some(name) = name_in_group(id).filter(|_| !definition.is_one_off()) else { continue };
        if definition.spec().has_docker_defaults() {
            deployed.jobs.insert(name, json!(definition.json));
        } else {
            deployed.other_jobs.push(id.to_string());
        }
    }
}

/// Only an agent can tell that a folder is still unwritten, and none is asked here. So every deployed one counts as written.
fn ties(state: &Snapshot, group: &PathId) -> Vec<Tie> {
    let tie = |app: &PathId, volume| Tie { app: app.to_string(), volume, ..Tie::default() };
    let specs = Vec::from_iter(state.present_specs().filter(|spec| spec.id().is_within(group)));
    let mut ties = state.volumes.engine_ties(group);
    for spec in &specs {
        let folders = spec.mounts().filter(|mount| mount.tree.is_some());
        let volumes = folders.filter_map(|mount| mount.path(spec.id()));
        ties.extend(volumes.map(|path| tie(spec.id(), Some(path.to_string()))));
    }
    // The data of instances also counts if their app is gone.
    let with_copies = specs.iter().filter(|spec| spec.has_own_copies()).map(|spec| spec.id());
    let with_left_copies = state.content.copies.keys().filter(|app| app.is_within(group));
    ties.extend(with_copies.chain(with_left_copies).map(|app| tie(app, None)));
    let held = state.volumes.all().filter(|volume| volume.is_held());
    let owners = held.filter_map(|volume| volume.owner.instance()).map(|(app, _)| app);
    ties.extend(owners.filter(|app| app.is_within(group)).map(|app| tie(&app, None)));
    ties
}
