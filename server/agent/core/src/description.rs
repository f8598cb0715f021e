//! What stands beside a volume's data, so that an agent without a journal, or with another's disk, finds the volume.

use model::v1::{resources_from_v1, resources_to_v1};
use model::{Kind, Resources, Source};
use proto::mesos::v1;
use serde::{Deserialize, Serialize};

use crate::holdings::{Folder, Holdings};

/// It is stored as JSON, so the names of its fields are a format.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Description {
    /// The volume with its id, its size and its reservation.
    resource: v1::Resource,
}

impl Description {
    /// The volume on the disk on which it has been found, which may be mounted elsewhere than before.
    pub(crate) fn on(&self, source: Option<&Source>) -> Option<Resources> {
        let size = resources_from_v1(std::slice::from_ref(&self.resource)).ok()?.disk();
        let disk = Resources::of(Kind::disk(source.cloned()), model::Quantity::Scalar(size));
        let mut resource = self.resource.clone();
        resource.disk.as_mut()?.source =
            resources_to_v1(&disk, None).pop()?.disk.and_then(|it| it.source);
        resources_from_v1(&[resource]).ok()
    }
}

impl Holdings {
    /// Every volume with its description.
    pub fn descriptions(&self) -> impl Iterator<Item = (&Folder, Description)> {
        let all = resources_to_v1(&self.converted.filter(|it| it.volume().is_some()), None);
        all.into_iter().filter_map(|resource| {
            let volume = resources_from_v1(std::slice::from_ref(&resource)).ok()?;
            Some((self.folder(volume.kinds().next()?)?, Description { resource }))
        })
    }
}
