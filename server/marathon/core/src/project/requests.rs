//! The edits that bring a project up, and that take it down.

use std::collections::BTreeSet;
use std::sync::Arc;

use jobs_core::JobId;
use model::{PathId, VolumePath};
use wire::projects::Action;

use super::{Project, ProjectEdit, Record, place_of};
use crate::document::{Collection, DocumentKey};
use crate::run_spec::RunSpec;
use crate::secret::SecretPath;
use crate::snapshot::Snapshot;
use crate::tree::within;

impl ProjectEdit {
    /// All of `project` but its group. It has the `composed` jobs if it has no record yet.
    pub(crate) fn up(
        state: &Snapshot,
        group: &PathId,
        project: Project,
        composed: BTreeSet<JobId>,
    ) -> Self {
        let Project { group: _, jobs, run, secrets, source, is_partial, now } = project;
        let mut edit = Self { run, now, is_whole: true, is_partial, ..Self::default() };
        let key = Record::key(group);
        let stored = state.documents.get(&key).and_then(|it| Record::read(&it.value));
        let mut record = stored.unwrap_or(Record { jobs: composed, ..Record::default() });
        if let Some(jobs) = jobs {
            let listed = BTreeSet::from_iter(jobs.iter().map(|it| it.id().clone()));
            let mut had = std::mem::replace(&mut record.jobs, listed);
            if is_partial {
                record.jobs.append(&mut had);
            }
            let is_own =
                |id: &PathId| state.jobs.jobs.get(id).is_some_and(|it| !it.definition.is_one_off());
            edit.jobs.extend(had.into_iter().filter(is_own).map(|id| (id, None)));
            for new in jobs {
                let old = state.jobs.jobs.get(new.id()).map(|it| &it.definition);
                let is_same = old.is_some_and(|it| it.is_same_as(&new));
                let new = old.filter(|_| is_same).map_or(new, Arc::clone);
                edit.jobs.insert(new.id().clone(), Some(new));
            }
        }
        for (path, value) in secrets {
            record.secrets.insert(path.to_string());
            edit.documents.extend(value.map(|it| (DocumentKey::from(&path), Some(it))));
        }
        record.source = source.or(record.source.filter(|_| is_partial));
        edit.documents.insert(key, (record != Record::default()).then(|| record.to_bytes()));
        edit
    }

    pub(crate) fn acting(action: Action) -> Self {
        // As `docker compose start` does, a start includes the services that have ended.
        let (is_whole, suspends) = (action == Action::Start, action == Action::Stop);
        Self { is_whole, corrects: suspends, suspends, ..Self::default() }
    }

    /// Removes every job within `group`, and perhaps its named volumes. The secrets that its projects have set go only if
    /// no data stays, since a database may need its password.
    pub(crate) fn down(state: &Snapshot, group: &PathId, with_volumes: bool) -> Self {
        let mut edit = Self { keeps_data: !with_volumes, is_whole: true, ..Self::default() };
        edit.jobs.extend(within(&state.jobs.jobs, group).map(|(id, _)| (id.clone(), None)));
        if with_volumes {
            edit.volumes = Vec::from_iter(state.names_within(group));
            edit.volumes.retain(|it| !state.volumes.outlasts(it, group));
        }
        let has_data = has_data(state, group);
        for (name, document) in state.documents_in(Collection::Projects) {
            let key = DocumentKey { collection: Collection::Projects, name: name.to_owned() };
            if !place_of(&key).is_some_and(|it| it.is_within(group)) {
                continue;
            }
            let record = Record::read(&document.value).unwrap_or_default();
            if has_data && !record.secrets.is_empty() {
                let rest = Record { jobs: BTreeSet::new(), ..record };
                edit.documents.insert(key, Some(rest.to_bytes()));
            } else {
                let paths = record.secrets.iter().filter_map(|it| SecretPath::parse(it).ok());
                edit.documents.extend(paths.map(|it| (DocumentKey::from(&it), None)));
                edit.documents.insert(key, None);
            }
        }
        edit
    }
}

impl Project {
    /// If this comes from a compose file, the jobs in its group that do too. The console adds those one by one to a group with
    /// other apps, so no record may name them.
    pub(crate) fn composed_jobs(&self, state: &Snapshot, group: &PathId) -> BTreeSet<JobId> {
        let jobs = self.jobs.iter().flatten().map(|it| it.spec());
        if !self.group.apps.iter().flatten().chain(jobs).any(RunSpec::has_docker_defaults) {
            return BTreeSet::new();
        }
        let own = within(&state.jobs.jobs, group).filter(|(id, job)| {
            id.parent().as_ref() == Some(group) && job.definition.spec().has_docker_defaults()
        });
        own.map(|(id, _)| id.clone()).collect()
    }
}

impl Snapshot {
    /// The named volumes within `group` that exist or have been asked for, without those in their days of grace.
    pub(crate) fn names_within(&self, group: &PathId) -> BTreeSet<VolumePath> {
        let held = self.volumes.all().filter(|it| it.is_held()).filter_map(|it| it.owner.path());
        let all = held.chain(self.volumes.requested.keys());
        // As under Compose, the paths of machines outlast a project.
        all.filter(|it| it.group().is_within(group) && self.volumes.host_volume(it).is_none())
            .cloned()
            .collect()
    }
}

fn has_data(state: &Snapshot, group: &PathId) -> bool {
    let mut specs = state.present_specs().filter(|it| it.id().is_within(group));
    let mut sets = state
        .volumes
        .all()
        .filter(|it| it.folder.as_ref().is_none_or(|folder| folder.holds_data()));
    sets.any(|it| it.owner.place().is_within(group))
        || specs.any(|it| it.has_mounts() || it.external_volumes().next().is_some())
}
