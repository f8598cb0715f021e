//! Places the instances of resident apps: in their sets if they have any, and else in new ones.
//!
//! One ACCEPT reserves, creates and launches. The set is stored before it is sent.

use std::sync::Arc;

use matching::entropy::Entropy;
use matching::offer::Offer;
use matching::{Placement, RejectReason};
use model::{InstanceId, Reservation, Resources, Scalar, VolumeId};
use proto::mesos::v1::offer::Operation;
use run_spec::{RunSpec, VersionedRunSpec};

use crate::reservation::{Reserved, reservation};
use crate::volumes::handlers::PlacementHandler;
use crate::{LocalVolume, VolumeSet};

/// What the launch of an instance with volumes needs.
#[derive(Debug)]
pub struct Prepared {
    pub volumes: Vec<LocalVolume>,
    /// These must precede the launch in its ACCEPT.
    pub operations: Vec<Operation>,
    /// The resources of the task.
    pub resources: Resources,
}

impl PlacementHandler<'_> {
    /// See [`crate::Volumes::prepare`].
    pub(super) fn prepare(
        &mut self,
        (instance, incarnation): (&InstanceId, u64),
        spec: &RunSpec,
        offer: &Offer,
        placement: &Placement,
    ) -> Option<Prepared> {
        self.store().protect_by_default(&spec.id().into());
        let before = match self.inventory.of_instance(spec.id(), instance) {
            Some(set) => VolumeSet::clone(set),
            None => VolumeSet {
                turn: self.sets.turn(),
                ..VolumeSet::new(spec.id().into(), instance.clone(), offer, self.cx.wall)
            },
        };
        let (set, operations, resources) = self.reserve(before, spec, offer, placement)?;
        let volumes = set.volumes.clone();
        self.store().put(VolumeSet { incarnation, ..set });
        Some(Prepared { volumes, operations, resources })
    }

    pub(super) fn reservation_of(
        &self,
        set: &VolumeSet,
        reserved: &Reserved,
    ) -> Option<Arc<Reservation>> {
        let new = || {
            Some(reservation(
                self.env.framework.as_ref()?,
                self.env.settings.principal.clone(),
                set,
            ))
        };
        reserved.reservation().cloned().or_else(new)
    }

    /// Returns a set as `placement` makes it, the operations that do that, and the resources of its task.
    pub(super) fn reserve(
        &mut self,
        before: VolumeSet,
        spec: &RunSpec,
        offer: &Offer,
        placement: &Placement,
    ) -> Option<(VolumeSet, Vec<Operation>, Resources)> {
        let volumes = spec.persistent_volumes().zip(&placement.disks).map(|((name, _), more)| {
            let volume = before.volume(name).cloned().unwrap_or_else(|| LocalVolume {
                id: VolumeId::generate(format_args!(
                    "{}#{name}#{}",
                    spec.id().safe_path(),
                    self.entropy.random_uuid()
                )),
                name: name.to_owned(),
                size: Scalar::ZERO,
                source: more.kinds().find_map(|it| it.source().cloned()),
            });
            LocalVolume { size: volume.size.saturating_add(more.disk()), ..volume }
        });
        let volumes: Vec<_> = volumes.collect();
        let reserved = Reserved::of(&offer.resources, &before);
        let reservation = self.reservation_of(&before, &reserved)?;
        let (operations, resources) = reserved.reserve(
            &reservation,
            &placement.used,
            volumes.iter().zip(&placement.disks),
        )?;
        let (footprint, ports) = (spec.footprint(), placement.ports.clone());
        Some((VolumeSet { volumes, footprint, ports, ..before }, operations, resources))
    }
}

/// See [`crate::Volumes::place`].
pub(super) fn place_in_set(
    entropy: &mut Entropy,
    set: &VolumeSet,
    definition: &VersionedRunSpec,
    offer: &Offer,
    left: &Resources,
) -> Option<Result<Placement, Vec<RejectReason>>> {
    let reserved = Some(Reserved::of(left, set));
    let Reserved { volumes, rest } = reserved.filter(|it| it.has_all(&set.volumes))?;
    let others = left.checked_sub(&volumes)?.checked_sub(&rest)?;
    let room = others.checked_add(&rest.with_reservation(None)?)?;
    Some(matching::place_at_home(definition, offer, &room, set.home(), entropy))
}
