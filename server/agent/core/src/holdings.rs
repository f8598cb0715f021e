//! The reservations and volumes of a work directory. They outlive tasks, reboots and the agent's id.
//!
//! **Invariant:** every volume gets a folder whose name is never used again. So destroying a volume moves no files, a new
//! volume with the same id starts empty, and a deletion that is repeated after a crash cannot hit live data.

use std::sync::Arc;

use bytes::Bytes;
use imbl::OrdMap;
use model::v1::{resources_from_v1, resources_to_v1};
use model::{Conversion, Kind, Resources, Role, Timestamp, VolumeId};
use proto::mesos::v1;
use serde::{Deserialize, Serialize};

use crate::container::ContainerName;
use crate::record::{Entry, Proto, UnreadableRecord};

/// The folder for volumes, in the work directory and on every further disk.
pub const VOLUMES: &str = "volumes";
/// The folder in that with the descriptions.
pub const DESCRIPTIONS: &str = "descriptions";

/// Where the data of a volume is.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Folder {
    role: Role,
    id: VolumeId,
    /// The root of its disk; `None` for the work directory.
    root: Option<String>,
    name: String,
}

impl Folder {
    /// A folder for a new volume; `None` for any other resource.
    pub(crate) fn new(kind: &Kind, uuid: &str) -> Option<Self> {
        let hint: String = kind
            .volume()?
            .id
            .as_str()
            .chars()
            .take(64)
            .map(|c| if c.is_ascii_alphanumeric() || c == '-' { c } else { '_' })
            .collect();
        Self::named(kind, format!("{hint}.{uuid}"))
    }

    pub(crate) fn named(kind: &Kind, name: String) -> Option<Self> {
        let (role, id) = key(kind)?;
        Some(Self { role, id, root: kind.source().map(|it| it.root.clone()), name })
    }

    /// Its absolute path.
    #[must_use]
    pub fn path(&self, work_dir: &str) -> String {
        format!("{}/{VOLUMES}/data/{}", self.root.as_deref().unwrap_or(work_dir), self.name)
    }

    /// The last part of its path, which no other volume has on any agent.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The volume that it is for.
    #[must_use]
    pub const fn id(&self) -> &VolumeId {
        &self.id
    }

    /// Whether one instance of an app has it for itself.
    #[must_use]
    pub fn is_of_instance(&self) -> bool {
        self.id.is_of_instance()
    }

    /// Where its copies are prepared. That is on its own disk, so that files can be cloned and renamed.
    #[must_use]
    pub fn workshop(&self, work_dir: &str) -> String {
        format!("{}/{VOLUMES}/workshops/{}", self.root.as_deref().unwrap_or(work_dir), self.name)
    }

    /// The folder with what describes the volume. It is on the same disk, and out of every task's reach.
    #[must_use]
    pub fn descriptions(&self, work_dir: &str) -> String {
        format!(
            "{}/{VOLUMES}/{DESCRIPTIONS}/{}",
            self.root.as_deref().unwrap_or(work_dir),
            self.name
        )
    }

    /// Compat: the path that the volume has in Mesos. A link there leads to the folder.
    #[must_use]
    pub fn link(&self, work_dir: &str) -> String {
        let role = self.role.as_str().replace('/', " ");
        format!("{}/{VOLUMES}/roles/{role}/{}", self.root.as_deref().unwrap_or(work_dir), self.id)
    }

    fn key(&self) -> (Role, VolumeId) {
        (self.role.clone(), self.id.clone())
    }
}

fn key(kind: &Kind) -> Option<(Role, VolumeId)> {
    Some((kind.role()?.clone(), kind.volume()?.id.clone()))
}

/// All that one operation changes. It is one record, so a crash leaves all of it or none.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Change {
    /// The reservations and volumes that go, as `mesos.v1.Resource`.
    pub(crate) removed: Vec<Proto>,
    /// Those that come.
    pub(crate) added: Vec<Proto>,
    /// The folders of the new volumes.
    pub created: Vec<Folder>,
    /// Those of the destroyed volumes, each with the time of its end.
    pub destroyed: Vec<(Folder, Timestamp)>,
    /// The `mesos.v1.Operation` with its outcome, if a framework has to acknowledge that.
    pub(crate) operation: Option<Proto>,
}

/// Encodes the part of `resources` that has to be stored.
pub(crate) fn stored(resources: &Resources) -> Vec<Proto> {
    resources_to_v1(&resources.filter(Kind::is_converted), None).iter().map(Proto::of).collect()
}

/// What operations have made on this agent. A copy costs O(1).
#[derive(Debug, Clone, Default)]
pub struct Holdings {
    /// The dynamic reservations and the volumes.
    pub converted: Resources,
    /// The folders of the volumes.
    pub folders: OrdMap<(Role, VolumeId), Folder>,
    /// The folders of destroyed volumes that have not been deleted yet, each with the time of its end.
    pub kept: OrdMap<Folder, Timestamp>,
    /// The folders that each container may be using.
    pub(crate) mounts: OrdMap<ContainerName, Vec<Folder>>,
    /// The operations whose outcome has not been acknowledged, by uuid.
    pub operations: OrdMap<Bytes, Arc<v1::Operation>>,
}

impl Holdings {
    /// The containers that have a volume of the container `name`, itself too.
    pub fn sharers(&self, name: &ContainerName) -> impl Iterator<Item = &ContainerName> {
        let own = self.mounts.get(name).map_or(&[][..], Vec::as_slice);
        self.mounts.iter().filter(|(_, it)| it.iter().any(|it| own.contains(it))).map(|(it, _)| it)
    }

    /// Whether some container may be using a folder.
    #[must_use]
    pub fn is_mounted(&self, folder: &Folder) -> bool {
        self.mounts.values().any(|it| it.contains(folder))
    }

    /// The agent's resources, given those that it declares.
    ///
    /// # Errors
    /// If the declared ones no longer cover the reservations and volumes.
    pub fn total(
        &self,
        declared: &[v1::Resource],
    ) -> Result<Resources, Box<dyn std::error::Error + Send + Sync>> {
        Ok(Conversion::restoring(self.converted.clone())?.apply(&resources_from_v1(declared)?)?)
    }

    /// The folder of a volume.
    #[must_use]
    pub fn folder(&self, volume: &Kind) -> Option<&Folder> {
        self.folders.get(&key(volume)?)
    }

    /// Makes a change, for the first time or from the journal.
    pub(crate) fn apply(&mut self, change: &Change) -> Result<(), UnreadableRecord> {
        let read = |list: &[Proto]| {
            let list: Vec<_> = list.iter().map(Proto::read).collect::<Result<_, _>>()?;
            resources_from_v1(&list).map_err(|error| UnreadableRecord(error.to_string()))
        };
        let (removed, added) = (read(&change.removed)?, read(&change.added)?);
        let operation: Option<v1::Operation> =
            change.operation.as_ref().map(Proto::read).transpose()?;
        let converted =
            self.converted.checked_sub(&removed).and_then(|rest| rest.checked_add(&added));
        self.converted = converted
            .ok_or_else(|| UnreadableRecord(format!("`{removed}` cannot become `{added}`")))?;
        for (folder, at) in &change.destroyed {
            self.folders.remove(&folder.key());
            self.kept.insert(folder.clone(), *at);
        }
        self.folders.extend(change.created.iter().map(|folder| (folder.key(), folder.clone())));
        self.operations.extend(operation.map(|it| (it.uuid.value.clone(), Arc::new(it))));
        Ok(())
    }

    /// The entries that lead from nothing to this.
    pub(crate) fn checkpoint(&self) -> impl Iterator<Item = Entry> {
        // Kept folders come first, since a live volume may have the id of a destroyed one.
        let kept = self.kept.iter().map(|(folder, at)| Change {
            destroyed: vec![(folder.clone(), *at)],
            ..Change::default()
        });
        let live = Change {
            added: stored(&self.converted),
            created: self.folders.values().cloned().collect(),
            ..Change::default()
        };
        let outcomes = self
            .operations
            .values()
            .map(|it| Change { operation: Some(Proto::of(&**it)), ..Change::default() });
        let changes = kept.chain([live]).chain(outcomes).filter(|it| *it != Change::default());
        let mounts =
            self.mounts.clone().into_iter().map(|(name, folders)| Entry::Mounts { name, folders });
        changes.map(|change| Entry::Converted(Box::new(change))).chain(mounts)
    }
}
