//! The rules for volumes that depend on an app's earlier definition, or on other apps.

use std::collections::{BTreeMap, BTreeSet};

use model::PathId;
use volumes_core::Rename;
use wire::volumes::DataTransfer;

use super::Edit;
use crate::deployment::Intent;
use crate::effect::VolumeRefusal;
use crate::left_behind::{LeftBehind, is_within_one_group, pairs};
use crate::project::ProjectChange;
use crate::snapshot::Snapshot;
use crate::tree::Tree;

impl Edit {
    /// The renames that the user has chosen. Without a choice, data only returns to a name that it has had: a rollback, or an
    /// earlier version through `/v2`, would otherwise start empty.
    pub(super) fn renames(
        &self,
        state: &Snapshot,
        intents: &[Intent],
        project: &ProjectChange,
    ) -> Result<Vec<Rename>, VolumeRefusal> {
        let impossible =
            |Rename { from, to }: &Rename| VolumeRefusal::NotRenamed(from.clone(), to.clone());
        if let Some(chosen) = &self.renames {
            let outdated = chosen.iter().find(|rename| !state.volumes.can_rename(rename));
            return outdated.map_or_else(|| Ok(chosen.clone()), |rename| Err(impossible(rename)));
        }
        let changes = pairs(intents, project);
        let has_volumes = changes
            .iter()
            .filter_map(|(_, new)| *new)
            .any(|new| new.has_mounts() || new.is_resident());
        let mut returns = BTreeSet::new();
        if has_volumes && state.changes.values().any(|change| !change.project.renames.is_empty()) {
            for LeftBehind { rename, transfer, .. } in state.left_behind(&changes) {
                let is_possible = !matches!(transfer, DataTransfer::Impossible(_))
                    && is_within_one_group(&rename);
                match (state.was_renamed(&rename.to), is_possible) {
                    (true, true) => {
                        returns.insert(rename);
                    }
                    (true, false) if self.is_rollback => return Err(impossible(&rename)),
                    _ => {}
                }
            }
        }
        Ok(Vec::from_iter(returns))
    }
}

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
