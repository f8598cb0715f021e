//! The folders that a program may write to, and that a deploy fills with the user's files.

use model::content::Digest;
use model::{AppId, VolumePath};

use crate::{RunSpec, Storage};

/// A folder that is filled from the user's files.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Folder {
    /// A named volume.
    Volume(VolumePath),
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
}
