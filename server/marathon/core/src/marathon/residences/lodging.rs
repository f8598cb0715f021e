//! Places the instances of resident apps: in their residences if they have any, and else in new ones.
//!
//! One ACCEPT reserves, creates and launches. The residence is stored before it is sent.

use std::sync::Arc;

use matching::Placement;
use model::{AppId, InstanceId, Resources, Scalar, VolumeId};
use proto::mesos::v1::offer::Operation;

use crate::effect::Launch;
use crate::instance::Instance;
use crate::marathon::Marathon;
use crate::offer::Offer;
use crate::queue::RejectReason;
use crate::residence::operations::{RESIDENCE_LABEL, Reserved, reservation};
use crate::residence::{LocalVolume, Residence};
use crate::run_spec::{RunSpec, VersionedRunSpec};

impl Marathon {
    /// The app of each waiting instance that has its volumes in `offered`.
    pub(in crate::marathon) fn owners_of(&self, offered: &Resources) -> Vec<AppId> {
        self.residents_in(None, offered).map(|it| it.app.clone()).collect()
    }

    /// The waiting instances, of `app` or of any, that have all their volumes in `left`.
    pub(in crate::marathon) fn residents_in(
        &self,
        app: Option<&AppId>,
        left: &Resources,
    ) -> impl Iterator<Item = &Arc<Instance>> {
        left.volumes().filter_map(move |(kind, volume)| {
            let home =
                self.register.by_label.get(&InstanceId::named(kind.label(RESIDENCE_LABEL)?)?)?;
            let is_first =
                app.is_none_or(|app| home.app == *app) && home.volumes.first()?.id == volume.id;
            let is_free = is_first && !home.copies.is_halted();
            let tenant = self.state.tenant(home).filter(|it| is_free && it.waits_for_launch());
            tenant.filter(|_| Reserved::within(left, &home.label).has_all(&home.volumes))
        })
    }

    /// Fits an instance into its residence, and into as much more of `left` as a changed definition needs.
    pub(in crate::marathon) fn place_at_home(
        &mut self,
        instance: &Instance,
        definition: &VersionedRunSpec,
        offer: &Offer,
        left: &Resources,
    ) -> Option<Result<Placement, Vec<RejectReason>>> {
        let home = self.state.residence_of(instance)?;
        let Reserved { volumes, rest } = Reserved::within(left, &home.label);
        let others = left.checked_sub(&volumes)?.checked_sub(&rest)?;
        let room = others.checked_add(&rest.with_reservation(None)?)?;
        Some(matching::place_at_home(definition, offer, &room, home.home(), &mut self.entropy))
    }

    /// Stores the residence as `placement` makes it, and returns the launch with the operations that must precede it.
    pub(in crate::marathon) fn lodge(
        &mut self,
        instance: &Instance,
        definition: &Arc<VersionedRunSpec>,
        offer: &Offer,
        placement: &Placement,
    ) -> Option<(Vec<Operation>, Launch)> {
        let before = match self.state.residence_of(instance) {
            Some(home) => Residence::clone(home),
            None => Residence {
                turn: self.register.turn,
                ..Residence::new(instance.app.clone(), instance.id.clone(), offer, self.wall())
            },
        };
        let (home, operations, resources) =
            self.furnish(before, &definition.spec, offer, placement)?;
        let instance = Instance { volumes: home.volumes.clone(), ..instance.clone() };
        self.store_residence(Residence { incarnation: instance.incarnation + 1, ..home });
        Some((
            operations,
            self.provision(&instance, definition, offer, placement.ports.clone(), resources),
        ))
    }

    /// Returns a residence as `placement` makes it, the operations that do that, and the resources of its task.
    pub(in crate::marathon) fn furnish(
        &mut self,
        before: Residence,
        spec: &RunSpec,
        offer: &Offer,
        placement: &Placement,
    ) -> Option<(Residence, Vec<Operation>, Resources)> {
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
        let reserved = Reserved::within(&offer.resources, &before.label);
        let reservation = match reserved.reservation() {
            Some(made) => Arc::clone(made),
            None => reservation(
                self.state.framework.as_ref()?,
                self.settings.principal.clone(),
                &before,
            ),
        };
        let (operations, resources) = reserved.furnish(
            &reservation,
            &placement.used,
            volumes.iter().zip(&placement.disks),
        )?;
        let (footprint, ports) = (spec.footprint(), placement.ports.clone());
        Some((Residence { volumes, footprint, ports, ..before }, operations, resources))
    }
}
