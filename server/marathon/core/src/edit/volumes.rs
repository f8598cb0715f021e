//! The rules for volumes that depend on an app's earlier definition, or on other apps.

use std::collections::BTreeMap;

use model::{PathId, Scalar};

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
    let mut external = BTreeMap::new();
    for Intent { app, original, target } in intents {
        let Some(new) = target.as_ref().map(|it| &it.spec) else { continue };
        // After a rollback, a volume that has grown stays larger than its definition.
        let least =
            |name: &str| if is_rollback { Scalar::ZERO } else { state.largest_volume(app, name) };
        if original.as_ref().is_some_and(|old| !old.spec.keeps_volumes_in(new, least)) {
            return Err(VolumeRefusal::Changed(app.clone()));
        }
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
