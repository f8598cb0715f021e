//! The rules for volumes that depend on an app's earlier definition, or on other apps.

use std::collections::BTreeMap;

use model::PathId;

use crate::deployment::Intent;
use crate::effect::VolumeRefusal;
use crate::snapshot::Snapshot;
use crate::tree::Tree;

/// `tree` has the definitions after the change.
pub(super) fn check(
    state: &Snapshot,
    intents: &[Intent],
    tree: &Tree,
    is_rollback: bool,
) -> Result<(), VolumeRefusal> {
    let changes = intents.iter().filter_map(|it| {
        Some((it.original.as_ref().map(|it| &it.spec), &it.target.as_ref()?.spec))
    });
    let changes = Vec::from_iter(changes);
    state.volumes.check(&changes, &|id| Some(&tree.get(id)?.spec), is_rollback)?;
    let mut external = BTreeMap::new();
    for (app, new) in changes.iter().map(|(_, it)| (it.id(), it)) {
        for volume in new.external_volumes() {
            if !volume.is_shared && new.instances() > 1 {
                return Err(VolumeRefusal::OneInstance(app.clone(), volume.name.clone()));
            }
            external.insert(&volume.name, (app, volume.is_shared));
        }
    }
    if external.is_empty() {
        return Ok(());
    }
    // An app that is being destroyed or changed may still be writing.
    let running =
        state.deployments.values().filter(|_| !is_rollback).flat_map(|it| it.plan.intents.iter());
    let leaving = running.filter_map(|it| Some((&it.app, it.original.as_ref()?)));
    for (other, definition) in tree.apps_within(&PathId::root()).chain(leaving) {
        for volume in definition.spec.external_volumes() {
            if let Some(&(app, is_shared)) = external.get(&volume.name)
                && app != other
                && !(is_shared && volume.is_shared)
            {
                return Err(VolumeRefusal::NameTaken(app.clone(), volume.name.clone()));
            }
        }
    }
    Ok(())
}
