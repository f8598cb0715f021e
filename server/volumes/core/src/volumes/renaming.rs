//! Gives the data of a named volume or of an app to a new name, on the disk where it is.
//!
//! A rename is part of the change that makes the definitions use the new name, so no launch sees one without the other.
//!
//! **Invariant:** a rename can be repeated, since a new leader does so after an interrupted change.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wire::volumes::Protection;

use crate::set::new_label;
use crate::volumes::handlers::OwnershipHandler;
use crate::{Inventory, Owner, VolumeSet};

/// Both are named volumes, or both are apps.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Rename {
    pub from: Owner,
    pub to: Owner,
}

impl Inventory {
    /// Whether `from` has data that can get the new name now, and `to` has none.
    ///
    /// A transfer fills a volume of the old name. A volume that disagrees with its disk would get a new description that overwrites the evidence there.
    pub fn can_rename(&self, Rename { from, to }: &Rename) -> bool {
        let is_stable =
            |set: &Arc<VolumeSet>| set.copies.transfer.is_none() && set.doubt().is_none();
        self.held_by(from).is_some()
            && self.held_by(to).is_none()
            && self.of(from).filter(|set| set.is_held()).all(is_stable)
    }
}

impl OwnershipHandler<'_> {
    /// See [`crate::Volumes::rename`].
    pub(super) fn rename(&mut self, Rename { from, to }: &Rename) {
        let held = Vec::from_iter(self.inventory.of(from).filter(|set| set.is_held()).cloned());
        if held.is_empty() {
            return;
        }
        tracing::info!("the data of {from} belongs to {to} from now on");
        let protection = self.inventory.protection_of(from);
        self.store().put_protection(to, protection);
        for set in held {
            let mut set = Arc::unwrap_or_clone(set);
            (set.owner, set.instance) = (to.clone(), new_label(self.entropy, self.cx.wall, to));
            set.lineage.note_rename(from, to);
            set.lineage.left_by.clear();
            if let Some(path) = to.path() {
                set.volumes.iter_mut().for_each(|volume| volume.name = path.name().to_owned());
            }
            self.store().put(set);
        }
        self.store().put_protection(from, Protection::default());
        if let Some(path) = from.path() {
            self.store().put_request(path, None);
        }
        self.store().notify_users(to);
    }
}
