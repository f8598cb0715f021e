//! The operations that make an agent's reservations agree with a set.
//!
//! They are worked out from what an offer has, never from what was asked for earlier. So one that was lost or refused is
//! simply made again.

use std::sync::Arc;

use model::protocol::OwnLabel;
use model::v1::{operations, resources_to_v1};
use model::{FrameworkId, Kind, Origin, Reservation, Resources, Role, Volume};
use proto::mesos::v1::Resource;
use proto::mesos::v1::offer::Operation;

use crate::{LocalVolume, VolumeSet};

/// The role for which the sets of apps in `*` are reserved. Mesos reserves nothing for `*`.
pub const ROLE: &str = model::copying::ROLE;

/// The role for which the sets of apps in `role` are reserved. It is below that, and so under its quota.
pub fn role_within(role: &Role) -> Role {
    match role.as_str() {
        "*" | ROLE => Role::from(ROLE),
        other => Role::new(format!("{other}/{ROLE}")),
    }
}

/// Whether sets are reserved for `role`.
pub fn is_role(role: &Role) -> bool {
    model::copying::is_role(role.as_str())
}

/// Compat: the labels of the original's reservations. The second holds the id of an instance.
pub(crate) const FRAMEWORK_LABEL: &str = "marathon_framework_id";
pub(crate) const SET_LABEL: &str = "marathon_task_id";

/// The reservation of a new set.
pub(crate) fn reservation(
    framework: &FrameworkId,
    principal: Option<String>,
    set: &VolumeSet,
) -> Arc<Reservation> {
    let labels = [
        (OwnLabel::DelaysRemoval.key(), framework.as_str()),
        (FRAMEWORK_LABEL, framework.as_str()),
        (SET_LABEL, set.reserved_as()),
    ];
    let mut labels = Vec::from(labels.map(|(key, value)| (key.to_owned(), Some(value.to_owned()))));
    labels.sort();
    Arc::new(Reservation { role: set.role.clone(), origin: Origin::Dynamic { principal, labels } })
}

/// The part of an offer that is reserved for one set.
#[derive(Debug, Clone, Default)]
pub(crate) struct Reserved {
    pub(crate) volumes: Resources,
    pub(crate) rest: Resources,
}

impl Reserved {
    /// What `set` has of `offered`. A reservation that has been split has the volumes of other sets too.
    pub(crate) fn of(offered: &Resources, set: &VolumeSet) -> Self {
        let Self { volumes, rest } = Self::within(offered, set.reserved_as());
        let is_own = |id| set.volumes.iter().any(|it| it.id == id);
        Self {
            volumes: volumes.filter(|kind| kind.volume().is_some_and(|it| is_own(it.id.clone()))),
            rest,
        }
    }

    pub(crate) fn within(offered: &Resources, label: &str) -> Self {
        let all = offered.filter(|it| it.label(SET_LABEL) == Some(label));
        Self {
            volumes: all.filter(|it| it.volume().is_some()),
            rest: all.filter(|it| it.volume().is_none()),
        }
    }

    pub(crate) fn reservation(&self) -> Option<&Arc<Reservation>> {
        self.volumes.kinds().next()?.reservations().last()
    }

    /// One volume; empty if it is not there.
    pub(crate) fn volume(&self, wanted: &LocalVolume) -> Resources {
        self.volumes.filter(|kind| kind.volume().is_some_and(|it| it.id == wanted.id))
    }

    pub(crate) fn has_all(&self, volumes: &[LocalVolume]) -> bool {
        volumes.iter().all(|it| !self.volume(it).is_empty())
    }

    /// The volumes as they describe themselves.
    pub(crate) fn described(&self) -> Vec<LocalVolume> {
        let described = |(kind, volume): (&Kind, &Volume)| LocalVolume {
            id: volume.id.clone(),
            name: volume.container_path.clone(),
            size: self.volumes.filter(|it| it == kind).disk(),
            source: kind.source().cloned(),
        };
        self.volumes.volumes().map(described).collect()
    }

    /// Gives back all but the volumes.
    pub(crate) fn trim(&self) -> Vec<Operation> {
        Vec::from_iter((!self.rest.is_empty()).then(|| operations::unreserve(listed(&self.rest))))
    }

    /// Destroys the volumes, and gives back everything.
    pub(crate) fn destroy(&self) -> Vec<Operation> {
        let mut all = self.trim();
        if let Some(disk) =
            self.volumes.with_reservation(self.reservation()).filter(|it| !it.is_empty())
        {
            all.extend([
                operations::destroy(listed(&self.volumes)),
                operations::unreserve(listed(&disk)),
            ]);
        }
        all
    }

    /// Makes ready for a task that needs `room`, and `volumes` with so much more disk each. Also returns its resources.
    pub(crate) fn reserve<'a>(
        &self,
        reservation: &Arc<Reservation>,
        room: &Resources,
        volumes: impl Iterator<Item = (&'a LocalVolume, &'a Resources)>,
    ) -> Option<(Vec<Operation>, Resources)> {
        let (mut all, mut resources) = (Vec::new(), room.with_reservation(Some(reservation))?);
        if resources != self.rest {
            all.extend(self.trim());
            all.extend((!resources.is_empty()).then(|| operations::reserve(listed(&resources))));
        }
        for (volume, more) in volumes {
            let (present, more) = (self.volume(volume), more.with_reservation(Some(reservation))?);
            let disk = present.with_reservation(Some(reservation))?.checked_add(&more)?;
            let whole = disk.as_volume(Volume {
                id: volume.id.clone(),
                is_shared: false,
                principal: reservation.principal().map(str::to_owned),
                container_path: volume.name.clone(),
                is_writable: true,
            })?;
            if let Some(addition) = listed(&more).pop() {
                all.push(operations::reserve(vec![addition.clone()]));
                all.push(match listed(&present).pop() {
                    Some(present) => operations::grow(present, addition),
                    None => operations::create(listed(&whole)),
                });
            }
            resources = resources.checked_add(&whole)?;
        }
        Some((all, resources))
    }
}

fn listed(resources: &Resources) -> Vec<Resource> {
    resources_to_v1(resources, resources.kinds().find_map(Kind::role))
}
