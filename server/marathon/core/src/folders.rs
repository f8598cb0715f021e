//! What the owner of a writable folder has chosen for deploys that would change it after a program has written to it.
//!
//! **Invariant:** the choice is no part of a definition, so no rollback takes it back, and making it restarts nothing.

use std::collections::BTreeSet;

use bytes::Bytes;
use model::AppId;
use model::content::Digest;
use wire::content::FolderPolicy;

use crate::document::{Collection, DocumentKey};
use crate::run_spec::{RunSpec, Storage};
use crate::snapshot::Snapshot;

/// A folder that is filled from the user's files.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Folder {
    /// A named volume.
    Volume(model::VolumePath),
    /// The copies with this name that the instances of an app have.
    Copies(AppId, String),
}

/// Where a definition mounts a folder, and with which files.
#[derive(Debug)]
pub struct FolderMount<'a> {
    pub folder: Folder,
    pub tree: Digest,
    pub container_path: &'a str,
}

impl Folder {
    /// Those of a definition.
    pub fn all_of(spec: &RunSpec) -> impl Iterator<Item = FolderMount<'_>> {
        spec.volumes().filter_map(|volume| {
            let (folder, tree) = match &volume.storage {
                Storage::Named(mount) => (Self::Volume(mount.path(spec.id())?), mount.tree?),
                Storage::Copy(copy) => {
                    (Self::Copies(spec.id().clone(), copy.name.clone()), copy.tree?)
                }
                Storage::Files(_)
                | Storage::Host(_)
                | Storage::External(_)
                | Storage::Persistent(_) => return None,
            };
            Some(FolderMount { folder, tree, container_path: &volume.container_path })
        })
    }

    /// The document with its policy.
    pub fn key(&self) -> DocumentKey {
        let name = match self {
            Self::Volume(path) => format!("volume:{path}"),
            Self::Copies(app, name) => format!("copy:{app}/{name}"),
        };
        DocumentKey { collection: Collection::Folders, name }
    }
}

/// The value of a folder's document.
pub fn encode(policy: FolderPolicy) -> Bytes {
    Bytes::from_static(policy.name().as_bytes())
}

impl Snapshot {
    /// `None` until somebody has chosen.
    pub fn policy_of(&self, folder: &Folder) -> Option<FolderPolicy> {
        let stored = &self.documents.get(&folder.key())?.value;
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
        let keys = |spec| Folder::all_of(spec).map(|mount| mount.folder.key());
        let mut abandoned: BTreeSet<_> =
            removed.flat_map(keys).filter(|key| self.documents.contains_key(key)).collect();
        if !abandoned.is_empty() {
            for mount in self.present_specs().flat_map(Folder::all_of) {
                abandoned.remove(&mount.folder.key());
            }
        }
        abandoned
    }
}
