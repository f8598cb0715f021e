//! What the owner of a writable folder has chosen for deploys that would change it after a program has written to it.
//!
//! **Invariant:** the choice is no part of a definition, so no rollback takes it back, and making it restarts nothing.

use std::collections::BTreeSet;

use bytes::Bytes;
use wire::content::FolderPolicy;

use crate::document::{Collection, DocumentKey};
use crate::run_spec::{Folder, RunSpec};
use crate::snapshot::Snapshot;

/// The document with the policy of `folder`.
pub fn key_of(folder: &Folder) -> DocumentKey {
    let name = match folder {
        Folder::Volume(path) => format!("volume:{path}"),
        Folder::Copies(app, name) => format!("copy:{app}/{name}"),
    };
    DocumentKey { collection: Collection::Folders, name }
}

/// The value of a folder's document.
pub fn encode(policy: FolderPolicy) -> Bytes {
    Bytes::from_static(policy.name().as_bytes())
}

impl Snapshot {
    /// `None` until somebody has chosen.
    pub fn policy_of(&self, folder: &Folder) -> Option<FolderPolicy> {
        let stored = &self.documents.get(&key_of(folder))?.value;
        FolderPolicy::ALL.into_iter().find(|policy| encode(*policy) == stored)
    }

    /// The paths in the container at which a launch may change files although a program has written there.
    pub(crate) fn synced_paths(&self, spec: &RunSpec) -> BTreeSet<String> {
        Folder::all_of(spec)
            .filter(|mount| self.policy_of(&mount.folder) == Some(FolderPolicy::Sync))
            .map(|mount| mount.container_path.to_owned())
            .collect()
    }

    /// The policies of the folders of `removed` that nothing mounts any more. Whatever gets their names later may
    /// hold data where these held source.
    pub(crate) fn abandoned_policies<'a>(
        &self,
        removed: impl Iterator<Item = &'a RunSpec>,
    ) -> BTreeSet<DocumentKey> {
        let keys = |spec| Folder::all_of(spec).map(|mount| key_of(&mount.folder));
        let mut abandoned: BTreeSet<_> =
            removed.flat_map(keys).filter(|key| self.documents.contains_key(key)).collect();
        if !abandoned.is_empty() {
            for mount in self.present_specs().flat_map(Folder::all_of) {
                abandoned.remove(&key_of(&mount.folder));
            }
        }
        abandoned
    }
}
