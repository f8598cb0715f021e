//! Finds and reserves the new set of a transfer.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use matching::offer::Offer;
use matching::{Placement, RejectReason, Spread};
use model::{AppId, InstanceId, VolumePath};
use proto::mesos::v1::offer::Operation;
use run_spec::{Disk, Persistent, VersionedRunSpec};

use crate::copies::{Purpose, Transfer};
use crate::set::new_label;
use crate::volumes::creation::without_disks;
use crate::volumes::handlers::PlacementHandler;
use crate::volumes::room::Need;
use crate::{HostFolder, Lifecycle, Owner, VolumeSet, role_within};

/// For how long a transfer that may go anywhere passes over an agent at which one has failed.
const FAILURE_BACKOFF: Duration = Duration::from_secs(15);

/// A new set with the operations that make it, or why an offer will not do.
type Reserved = Result<(VolumeSet, Vec<Operation>), Vec<RejectReason>>;

impl PlacementHandler<'_> {
    /// Places the transfers that wait for an agent on `offer`, and takes from that what they reserve.
    pub(in crate::volumes) fn place_transfers(&mut self, offer: &mut Offer) -> Vec<Operation> {
        let is_searching = |label: &&InstanceId| {
            self.copying.states.get(*label).is_some_and(|it| it.searches_since.is_some())
        };
        let sources = self
            .copying
            .transfers
            .keys()
            .filter(is_searching)
            .filter_map(|it| self.sets.get(it).cloned());
        let sources: Vec<_> = sources.collect();
        sources.iter().filter_map(|set| self.place_transfer(set, offer)).flatten().collect()
    }

    fn place_transfer(&mut self, set: &VolumeSet, offer: &mut Offer) -> Option<Vec<Operation>> {
        let transfer = set
            .copies
            .transfer
            .as_ref()
            .filter(|it| it.target.is_none() && !set.copies.is_busy())?;
        let is_in_place =
            offer.agent == set.agent && !matches!(transfer.purpose, Purpose::Copy { .. });
        let is_candidate = match &transfer.host {
            Some(host) => *host == *offer.host,
            // A person has just asked for this, and may have only one agent left.
            None if matches!(transfer.purpose, Purpose::Restore { .. } | Purpose::Copy { .. }) => {
                !is_in_place
            }
            None => {
                !is_in_place
                    && !self.copying.peers.has_failed_within(
                        &offer.agent,
                        self.cx.now,
                        FAILURE_BACKOFF,
                    )
            }
        };
        let reserved = match &transfer.owner {
            Owner::App(app) if is_candidate => {
                self.reserve_for_app(set, transfer, app, offer, is_in_place)?
            }
            Owner::Name(path) if is_candidate && offer.role == set.role => {
                self.reserve_for_name(set, transfer, path, offer)?
            }
            Owner::App(_) | Owner::Name(_) => return None,
        };
        let (target, operations) = reserved
            .map_err(|reasons| self.copying.state(&set.label).rejections.extend(reasons))
            .ok()?;
        // In this order, a failover in between leaves no set that nothing refers to.
        let transfer = Transfer {
            target: Some((target.label.clone(), offer.host.clone())),
            ..transfer.clone()
        };
        self.store().change_copies(set, |it| it.transfer = Some(transfer));
        self.store().put(VolumeSet { lifecycle: Lifecycle::Incoming, ..target });
        Some(operations)
    }

    fn reserve_for_app(
        &mut self,
        set: &VolumeSet,
        transfer: &Transfer,
        app: &AppId,
        offer: &mut Offer,
        is_in_place: bool,
    ) -> Option<Reserved> {
        let definition =
            self.apps.get(app).filter(|it| role_within(it.spec.role()) == offer.role).cloned()?;
        let placement = match self.fit_transfer(set, transfer, &definition, offer, is_in_place) {
            Ok(placement) => placement,
            Err(reasons) => return Some(Err(reasons)),
        };
        let empty = VolumeSet::new(
            app.into(),
            new_label(self.entropy, self.cx.wall, &transfer.owner),
            offer,
            self.cx.wall,
        );
        let (mut target, operations, _) =
            self.reserve(empty, &definition.spec, offer, &placement)?;
        if is_in_place {
            // It takes over the rest when the old set gives that back, and so keeps its address.
            (target.footprint, target.ports) = (Default::default(), set.ports.clone());
        }
        offer.resources = placement.left;
        Some(Ok((target, operations)))
    }

    fn fit_transfer(
        &mut self,
        set: &VolumeSet,
        transfer: &Transfer,
        definition: &VersionedRunSpec,
        offer: &Offer,
        is_in_place: bool,
    ) -> Result<Placement, Vec<RejectReason>> {
        if is_in_place {
            return matching::place_volumes(&definition.spec, &offer.resources);
        }
        if self.env.avoids(self.cx, offer) {
            return Err(vec![RejectReason::AgentMaintenance]);
        }
        let is_leaving = |other: &VolumeSet| {
            let Some(own) = &other.copies.transfer else { return false };
            let is_placed = own.id == transfer.id || own.target.is_some();
            is_placed && !matches!(own.purpose, Purpose::Copy { .. })
        };
        let staying =
            self.inventory.of(&transfer.owner).filter(|it| it.is_held() && !is_leaving(it));
        let others = self
            .copying
            .transfers
            .iter()
            .filter(|(label, app)| **app == transfer.owner && **label != set.label);
        let coming = others.filter_map(|(label, _)| {
            self.sets.get(&self.sets.get(label)?.copies.transfer.as_ref()?.target.as_ref()?.0)
        });
        let mut spread = Spread::new(definition);
        staying.chain(coming).for_each(|it| spread.add(definition, &it.host, &it.attributes));
        matching::place(definition, offer, &offer.resources, &spread, self.entropy)
    }

    /// Reserves the new set of a transfer to a name, if `offer` will do.
    fn reserve_for_name(
        &mut self,
        set: &VolumeSet,
        transfer: &Transfer,
        path: &VolumePath,
        offer: &mut Offer,
    ) -> Option<Reserved> {
        let (others, demand) =
            (self.view().others_in_group(transfer), self.demand_after(set, path));
        let mut demands = vec![demand.clone()];
        let fit = match others
            .iter()
            .find_map(|(_, it)| self.sets.get(&it.target.as_ref()?.0).cloned())
        {
            Some(first) => {
                (first.agent == offer.agent).then(|| without_disks(offer, &demands).map(drop))?
            }
            None => {
                demands.extend(
                    others
                        .iter()
                        .filter_map(|(it, _)| Some(self.demand_after(it, it.owner.path()?))),
                );
                let owners = BTreeSet::from_iter(
                    others.into_iter().map(|(_, it)| it.owner).chain([path.into()]),
                );
                // Once a restore has found no room for all instances, fewer are better than none.
                let accepts_fewer = transfer.purpose != Purpose::Move
                    && set.copies.problems.contains_key(&transfer.purpose.activity());
                match without_disks(offer, &demands) {
                    Ok(_) if offer.agent == set.agent => Ok(()),
                    _ if self.env.avoids(self.cx, offer) => {
                        Err(vec![RejectReason::AgentMaintenance])
                    }
                    left => left.and_then(|it| {
                        self.fit_users(
                            &owners,
                            offer,
                            &it,
                            if accepts_fewer { Need::Least } else { Need::All },
                            self.spread_after_transfers(path).as_ref(),
                        )
                    }),
                }
            }
        };
        let attributes = Arc::clone(&offer.attributes);
        // A copy under another name is an ordinary volume.
        let folder =
            set.folder.clone().filter(|_| !matches!(transfer.purpose, Purpose::Copy { .. }));
        let folder = folder.map(|it| HostFolder { attributes, ..it });
        let reserved = fit.map(|()| self.reserve_name(path, &demand, None, offer)).transpose()?;
        Some(reserved.map(|(new, operations)| (VolumeSet { folder, ..new }, operations)))
    }

    /// The spread for the own volume `path`. An instance that is on its way counts at both ends.
    fn spread_after_transfers(&self, path: &VolumePath) -> Option<Spread> {
        let (mut spread, (app, user)) =
            (self.inventory.spread_beside(path)?, self.inventory.instance_user(path)?);
        let others = self
            .inventory
            .own_sets(app)
            .into_iter()
            .filter(|(number, _)| Some(*number) != user.number());
        let targets = others.filter_map(|(number, set)| {
            Some((
                number,
                self.sets.get(&set.copies.transfer.as_ref()?.target.as_ref()?.0).cloned()?,
            ))
        });
        for target in BTreeMap::from_iter(targets).values() {
            spread.add(user.definition.as_ref()?, &target.host, &target.attributes);
        }
        Some(spread)
    }

    /// The disk for the data of `set` under `path`. Where nobody has named a kind of disk, it is the same as before.
    fn demand_after(&self, set: &VolumeSet, path: &VolumePath) -> Persistent {
        let disk = match set.volumes.iter().find_map(|it| it.source.as_ref()) {
            None => Disk::Root,
            Some(it) if it.is_mount => Disk::Mount { max_size: None },
            Some(_) => Disk::Path,
        };
        let wanted = self.inventory.demand(path).unwrap_or(Persistent {
            size: 0,
            disk,
            constraints: Vec::new(),
        });
        // It grows afterwards, so that asking for more disk than exists prevents no rescue.
        Persistent { size: set.whole_size(), ..wanted }
    }
}
