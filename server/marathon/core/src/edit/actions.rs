//! What stopping, starting and restarting a project does to each of its apps.

use model::PathId;
use wire::projects::Action;

use crate::command::AppChange;
use crate::project::ProjectChange;
use crate::run_spec::VersionedRunSpec;
use crate::snapshot::Snapshot;

/// `id` is a group or an app.
pub(super) fn changes(state: &Snapshot, id: &PathId, action: Action) -> Vec<AppChange> {
    let all = state.tree.apps_within(id).filter_map(|(app, definition)| {
        let scale = |instances| AppChange::Scale { app: app.clone(), instances };
        match (action, definition.spec.instances()) {
            (Action::Stop | Action::Restart, 0) | (Action::Start, 1..) => None,
            (Action::Stop, _) => Some(scale(0)),
            (Action::Restart, _) => Some(AppChange::Restart(app.clone())),
            (Action::Start, 0) if app == id => {
                Some(scale(last_number(state, definition).unwrap_or(1)))
            }
            (Action::Start, 0) => last_number(state, definition)
                .filter(|_| !is_off_in_file(state, definition))
                .map(scale),
        }
    });
    all.collect()
}

fn last_number(state: &Snapshot, definition: &VersionedRunSpec) -> Option<u32> {
    let spec = &definition.spec;
    let number =
        state.own_versions(spec.id()).rev().map(|it| it.spec.instances()).find(|it| *it > 0)?;
    Some(spec.autoscale().map_or(number, |it| it.bound(number)))
}

/// Whether it has its 0 from a deploy of the project's files, and not from a stop.
fn is_off_in_file(state: &Snapshot, definition: &VersionedRunSpec) -> bool {
    state.changes.get(&definition.version).is_some_and(|it| it.project != ProjectChange::default())
}
