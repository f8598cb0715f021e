//! The rules for volumes that depend on an app's earlier definition, or on other apps.

use std::collections::{BTreeMap, BTreeSet};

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
    check_loans(state, intents, tree, is_rollback)?;
    let mut external = BTreeMap::new();
    for Intent { app, original, target } in intents {
        let Some(new) = target.as_ref().map(|it| &it.spec) else { continue };
        // After a rollback, a volume that has grown stays larger than its definition.
        let least = |name: &str| {
            if is_rollback { Scalar::ZERO } else { state.volumes.largest_volume(app, name) }
        };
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

/// A lender may be destroyed. Its borrowers then wait for another app with that id.
fn check_loans(
    state: &Snapshot,
    intents: &[Intent],
    tree: &Tree,
    is_rollback: bool,
) -> Result<(), VolumeRefusal> {
    let mut crowded = BTreeSet::new();
    for Intent { app, original, target } in intents.iter().filter(|_| !is_rollback) {
        let Some(new) = target.as_ref().map(|it| &it.spec) else { continue };
        let id = new.lender().unwrap_or_else(|| app.clone());
        let owner = tree.get(&id).map(|it| &it.spec);
        let has = |name| owner.is_some_and(|it| it.persistent_volumes().any(|it| it.0 == name));
        if let Some(missing) = new.borrowed_volumes().find(|it| !has(&it.name))
            && original.as_ref().is_none_or(|old| new.is_upgrade_from(&old.spec))
        {
            return Err(VolumeRefusal::NotLent(app.clone(), id, missing.name.clone()));
        }
        crowded
            .extend(owner.is_some_and(|it| it.is_resident() && it.instances() > 1).then_some(id));
    }
    let apps = tree.apps_within(&PathId::root()).map(|(_, it)| &it.spec);
    let jobs = state.jobs.jobs.values().map(|it| it.definition.spec());
    for spec in apps.chain(jobs).take_while(|_| !crowded.is_empty()) {
        if let Some(lender) = spec.lender().filter(|it| crowded.contains(it)) {
            return Err(VolumeRefusal::Lent(spec.id().clone(), lender));
        }
    }
    Ok(())
}
