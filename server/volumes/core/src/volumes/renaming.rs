//! Gives the data of a named volume or of an app to a new name, on the disk where it is.
//!
//! A rename is part of the change that makes the definitions use the new name, so no launch sees one without the other.
//!
//! **Invariant:** a rename can be repeated, since a new leader does so after an interrupted change.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wire::volumes::Protection;

use crate::{Context, Inventory, Owner, VolumeSet, Volumes};

/// Both are named volumes, or both are apps.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Rename {
    pub from: Owner,
    pub to: Owner,
}

impl Inventory {
    /// Whether `from` has data that can get the new name now, and `to` has none.
    ///
    /// A transfer fills a volume of the old name. The new description of a doubted volume would outrank what its disk knows.
    pub fn can_rename(&self, Rename { from, to }: &Rename) -> bool {
        let is_calm = |set: &Arc<VolumeSet>| set.copies.transfer.is_none() && set.doubt().is_none();
        self.held_by(from).is_some()
            && self.held_by(to).is_none()
            && self.of(from).filter(|set| set.is_held()).all(is_calm)
    }
}

impl Volumes {
    /// Carries out a rename that [`Inventory::can_rename`] has accepted, or what is left of it.
    pub fn rename(&mut self, cx: &mut Context, Rename { from, to }: &Rename) {
        let held = Vec::from_iter(self.inventory.of(from).filter(|set| set.is_held()).cloned());
        if held.is_empty() {
            return;
        }
        tracing::info!("the data of {from} belongs to {to} from now on");
        self.store_protection(cx, to, self.inventory.protection_of(from));
        for set in held {
            let mut set = Arc::unwrap_or_clone(set);
            (set.owner, set.instance) = (to.clone(), self.new_label(cx, to));
            set.lineage.note_rename(from, to);
            set.lineage.left_by.clear();
            if let Some(path) = to.path() {
                set.volumes.iter_mut().for_each(|volume| volume.name = path.name().to_owned());
            }
            self.store(cx, set);
        }
        self.store_protection(cx, from, Protection::default());
        if let Some(path) = from.path() {
            self.store_request(cx, path, None);
        }
        self.announce(cx, to);
    }
}
