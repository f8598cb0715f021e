//! Projects, and the dry runs of their changes.

use std::collections::BTreeSet;

use model::PathId;
use wire::changes::Kind;
use wire::projects as json;

use crate::difference::{self, Compare};
use crate::document::Collection;
use crate::edit::Preview;
use crate::project::{ProjectChange, Revision};
use crate::secret::SecretPath;
use crate::snapshot::Snapshot;
use crate::tree::within;

/// What there is at and below `id` beside apps, without the source.
pub fn project(snapshot: &Snapshot, id: &PathId) -> json::Project {
    let specs = || snapshot.present_specs().filter(|it| it.id().is_within(id));
    let mounted = specs().flat_map(|it| snapshot.volumes.named_in(it));
    let mut volumes = snapshot.names_within(id);
    volumes.extend(mounted.filter_map(|it| it.path().cloned()));
    let stored = snapshot.documents_in(Collection::Secrets).map(|(path, _)| path);
    let own = stored.filter(|it| SecretPath::parse(it).is_ok_and(|it| it.scope().is_within(id)));
    let used = specs().flat_map(|it| it.secret_paths()).map(ToString::to_string);
    json::Project {
        jobs: texts(within(&snapshot.jobs.jobs, id).map(|(id, _)| id)),
        volumes: texts(&volumes),
        secrets: Vec::from_iter(BTreeSet::from_iter(own.map(str::to_owned).chain(used))),
        source: None,
    }
}

/// [`deploy_plan`] for a project that has `revision`, without the values of variables and files.
pub fn project_plan(preview: &Preview, revision: Revision) -> json::Plan {
    json::Plan { revision: revision.to_string(), ..deploy_plan(preview, difference::between) }
}

/// The part of a dry run's answer that follows from the preview alone.
pub fn deploy_plan(preview: &Preview, compare: Compare) -> json::Plan {
    let Preview { apps, project, locked_by, is_empty, .. } = preview;
    let destroyed =
        apps.iter().map(|it| &it.intent).filter(|it| !project.keeps_data && it.removes_resident());
    json::Plan {
        is_empty: *is_empty,
        apps: apps.iter().map(|app| super::change::app_preview(app, compare)).collect(),
        jobs: jobs(project),
        secrets: secrets(project),
        runs: texts(&project.runs),
        volumes: [texts(&project.volumes), texts(destroyed.map(|it| &it.app))].concat(),
        locked_by: texts(locked_by),
        ..json::Plan::default()
    }
}

pub(super) fn jobs(change: &ProjectChange) -> Vec<json::Item> {
    change.jobs.iter().map(|(id, it)| item(id, [it.before.is_some(), it.after.is_some()])).collect()
}

pub(super) fn secrets(change: &ProjectChange) -> Vec<json::Item> {
    change.secrets().map(|(path, exists)| item(path, exists)).collect()
}

fn item(id: impl std::fmt::Display, exists: [bool; 2]) -> json::Item {
    let kind = match exists {
        [false, _] => Kind::Create,
        [_, false] => Kind::Delete,
        [true, true] => Kind::Update,
    };
    json::Item { id: id.to_string(), kind, diff: Vec::new(), schedules: Vec::new() }
}

fn texts(all: impl IntoIterator<Item = impl ToString>) -> Vec<String> {
    all.into_iter().map(|it| it.to_string()).collect()
}
