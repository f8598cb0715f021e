//! Tells the core of volumes what it needs in order to find the data that a change would leave behind.

use std::collections::BTreeMap;

use model::{AgentId, AppId, PathId, VolumeId};
use volumes_core::Rename;
pub use volumes_core::left_behind::LeftBehind;
use volumes_core::left_behind::{Apps, Finder, Pair};

use crate::deployment::Intent;
use crate::project::ProjectChange;
use crate::run_spec::RunSpec;
use crate::snapshot::Snapshot;

/// The apps and jobs that a planned change concerns.
pub(crate) fn pairs<'a>(intents: &'a [Intent], project: &'a ProjectChange) -> Vec<Pair<'a>> {
    let apps = intents.iter().map(|Intent { original, target, .. }| {
        (original.as_ref().map(|old| &old.spec), target.as_ref().map(|new| &new.spec))
    });
    let jobs = project.jobs.values().map(|job| {
        (job.before.as_ref().map(|old| old.spec()), job.after.as_ref().map(|new| new.spec()))
    });
    apps.chain(jobs).collect()
}

impl Snapshot {
    pub fn data_finder(&self) -> Finder<'_> {
        Finder { volumes: &self.volumes, apps: self }
    }
}

impl Apps for Snapshot {
    fn is_vacant(&self, group: &PathId) -> bool {
        self.tree.apps_within(group).next().is_none()
    }

    fn departed(&self) -> BTreeMap<&AppId, &RunSpec> {
        let all = self.changes.values().flat_map(|change| &change.apps);
        all.filter(|(id, versions)| versions.after.is_none() && self.tree.get(id).is_none())
            .filter_map(|(id, versions)| Some((id, &self.version_of(id, versions.before?)?.spec)))
            .collect()
    }

    fn versions(&self, app: &AppId) -> Vec<&RunSpec> {
        let stored = self.versions.get(app).into_iter().flat_map(|all| all.values());
        stored.map(|it| &it.spec).collect()
    }

    fn renames(&self) -> Vec<&Rename> {
        self.changes.values().flat_map(|change| &change.project.renames).collect()
    }

    fn awaits_adoption(&self, app: &AppId) -> bool {
        self.content.copies.contains_key(app)
    }

    fn is_unwritten(&self, agent: &AgentId, volume: &VolumeId) -> bool {
        self.content.is_unwritten(agent, volume)
    }
}
