//! What a change has to mind where apps sleep.

use std::collections::BTreeSet;

use model::AppId;

use crate::deployment::Intent;
use crate::run_spec::{CannotSleep, VersionedRunSpec};
use crate::snapshot::Snapshot;
use crate::tree::Tree;

/// The apps that are asleep in the groups of the apps that a change starts, and of the jobs that it runs. They join the deployment, since those may need them.
pub(super) fn woken<'a>(state: &Snapshot, started: impl Iterator<Item = &'a AppId>) -> Vec<AppId> {
    let groups = BTreeSet::from_iter(started.filter_map(AppId::parent));
    let asleep = groups.iter().flat_map(|it| state.sleeping_in(it)).filter(|it| it.is_asleep);
    asleep.map(|it| it.definition.spec.id().clone()).collect()
}

/// `tree` has the definitions after the change.
pub(super) fn check(intents: &[Intent], tree: &Tree) -> Result<(), CannotSleep> {
    let way = |it: Option<&VersionedRunSpec>| {
        it.and_then(|it| it.spec.sleep()).map(|it| it.is_with_group)
    };
    let begin = intents.iter().filter(|it| {
        way(it.target.as_deref()).is_some_and(|new| way(it.original.as_deref()) != Some(new))
    });
    let groups = BTreeSet::from_iter(begin.filter_map(|it| it.app.parent()));
    let beside = groups.iter().flat_map(|it| tree.apps_within(it)).map(|(_, it)| it);
    let mut all = intents.iter().filter_map(|it| it.target.as_ref()).chain(beside);
    all.try_for_each(|it| it.spec.check_sleep(|id| tree.get(id).map(|it| &it.spec)))
}
