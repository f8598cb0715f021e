//! Finds the named volume that one of Docker's flat names means.
//!
//! The projects of one parent group have these names in common, as those of one engine do. `PROJECT_KEY` is the volume `KEY`
//! of that project. Any other is `name.NAME` in the group of the project that has made it.
//!
//! **Invariant:** a project that has data for a volume keeps it, whatever other projects have.

use std::path::Path;

use model::docker::SHARED_NAME_PREFIX;
use model::{PathId, VolumePath};
use run_spec::service::ENGINE_VOLUMES;
use serde_json::Value;

use super::Item;
use crate::context::Context;
use crate::node::Node;
use crate::service::{Reader, slug};
use crate::{Form, Mount, Problem, Result, project, task_of};

impl Reader<'_, '_> {
    /// Mounts a volume without a driver that has a `name` or is `external`. Returns `false` if the name plays no part, or
    /// is one of the engine.
    pub(super) fn shared(
        &mut self,
        item: &Item<'_>,
        volume: &Node,
        is_external: bool,
    ) -> Result<bool> {
        let (input, key) = (self.cx.input, item.source);
        let Some(group) = project::group(self.cx) else { return Ok(false) };
        let given = volume.read("name", Node::text)?.filter(|it| !it.is_empty());
        let Some(flat) = given.or(is_external.then_some(key)) else { return Ok(false) };
        let project = self.cx.project_name.clone().unwrap_or_default();
        let own_key = flat.strip_prefix(&format!("{project}_"));
        let mounted = mounted(self.cx, &group);
        let all = || mounted.iter().chain(&input.volumes);
        let has_key = || {
            all().any(|it| *it.group() == group && it.name() == key)
                || items(self.cx).any(|it| it["containerPath"] == key)
        };
        if is_external && has_engine_volume(self.cx, flat) {
            return Ok(false);
        } else if !is_external && own_key != Some(key) && has_key() {
            self.cx.warn(volume, Problem::NotSharedByName(format!("{project}_{key}")));
            return self.own(item, volume, flat, key).map(|()| true);
        }
        let meant = all().filter(|it| it.group().parent() == group.parent() && is_called(it, flat));
        let found = meant.min_by_key(|it| (!mounted.contains(it), *it.group() != group, *it));
        match (found, own_key) {
            (Some(path), _) if is_external || *path.group() != group => {
                if !mounted.contains(path) {
                    if !is_external && !have_same_deployers(&input.teams, [&group, path.group()]) {
                        return Err(volume.place.has(Problem::OtherTeamsVolume(path.to_string())));
                    }
                    self.cx.warn(volume, Problem::SharedVolume(path.to_string()));
                }
                // Without a size it is never made from here, and `down` leaves it.
                let (mut json, name) = (item.json(), path.to_string());
                json["hostPath"] =
                    Mount { form: Form::Volume, name: &name, tree: None }.host_path().into();
                self.service.mounts.push(json);
            }
            (Some(path), _) => self.own(item, volume, path.name(), path.name())?,
            (None, _) if is_external => return Ok(false),
            (None, Some(name)) => self.own(item, volume, name, name)?,
            (None, None) => {
                let name = format!("{SHARED_NAME_PREFIX}{flat}");
                self.own(item, volume, &name, &name)?;
            }
        }
        Ok(true)
    }
}

/// Whoever may change one of the groups may read what the other writes to a volume that they share.
fn have_same_deployers(teams: &[Vec<String>], groups: [&PathId; 2]) -> bool {
    teams.iter().all(|team| {
        let own = Vec::from_iter(team.iter().filter_map(|it| PathId::parse(it).ok()));
        let [first, second] = groups.map(|group| own.iter().any(|it| group.is_within(it)));
        first == second
    })
}

fn is_called(path: &VolumePath, flat: &str) -> bool {
    let project = flat.strip_suffix(path.name()).and_then(|it| it.strip_suffix('_'));
    path.name().strip_prefix(SHARED_NAME_PREFIX) == Some(flat)
        || project.is_some_and(|it| path.group().name() == Some(slug(it).as_str()))
}

/// The named volumes that the project mounts now.
fn mounted(cx: &Context<'_>, group: &PathId) -> Vec<VolumePath> {
    let all = cx.input.members().flat_map(Mount::all).filter(|(it, _)| it.form == Form::Volume);
    all.filter_map(|(it, _)| {
        VolumePath::parse(it.name).or_else(|_| VolumePath::new(group.clone(), it.name)).ok()
    })
    .collect()
}

/// The items of `volumes` of all that is deployed. Before 0.25.0, a volume's key was the `containerPath` of one.
fn items<'a>(cx: &Context<'a>) -> impl Iterator<Item = &'a Value> + use<'a> {
    let input = cx.input;
    input.members().filter_map(|it| task_of(it)["container"]["volumes"].as_array()).flatten()
}

/// Whether the project mounts the engine's volume `name`, or has written to it before it was taken down.
fn has_engine_volume(cx: &Context<'_>, name: &str) -> bool {
    let path = Path::new(ENGINE_VOLUMES).join(name);
    items(cx).any(|it| it["external"]["name"] == name)
        || cx.input.ties.iter().flat_map(|it| &it.volume).any(|it| Path::new(it) == path)
}
