//! The transfers of named volumes. Those of linked volumes form a transfer group.
//!
//! **Invariant:** a transfer group goes to one agent, stops its users once, and is committed only when all of it is ready. If one
//! of its transfers fails, all are given up.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use matching::offer::Offer;
use matching::{RejectReason, Spread};
use model::VolumePath;
use run_spec::{Disk, Persistent};

use super::placing::Reserved;
use crate::copies::{Phase, Purpose, Transfer};
use crate::volumes::creation::without_disks;
use crate::volumes::room::Need;
use crate::{Context, HostFolder, VolumeSet, Volumes};

/// A set, and why it is transferred.
pub(super) type Member = (Arc<VolumeSet>, Purpose);

impl Volumes {
    /// Begins the transfer of `set` for its own owner, and those of `others` with it.
    pub(super) fn begin_group(
        &mut self,
        cx: &mut Context,
        set: &VolumeSet,
        purpose: Purpose,
        others: &[Member],
        host: Option<String>,
    ) {
        // Linked volumes that have been rescued without this one are joined.
        let linked = self.inventory.linked_sets(&set.owner);
        let ahead = linked.iter().find(|it| it.agent != set.agent && !self.inventory.is_lost(it));
        let host = host.or_else(|| ahead.map(|it| it.host.to_string()));
        let own = (!others.is_empty()).then_some(&set.label);
        let group = Vec::from_iter(others.iter().map(|(it, _)| &it.label).chain(own).cloned());
        for (set, purpose) in
            others.iter().map(|(it, purpose)| (&**it, *purpose)).chain([(set, purpose)])
        {
            let transfer = Transfer {
                group: group.clone(),
                ..self.new_transfer(cx, set, purpose, host.clone())
            };
            self.begin_transfer(cx, set, transfer);
        }
    }

    /// The other sets of a transfer's group that are still on their way, with their transfers.
    pub(super) fn companions(&self, transfer: &Transfer) -> Vec<(Arc<VolumeSet>, Transfer)> {
        let sources = transfer.group.iter().filter_map(|it| self.set(it));
        let is_other = |it: &&Transfer| it.group == transfer.group && it.id != transfer.id;
        sources
            .filter_map(|set| {
                Some((Arc::clone(&set), set.copies.transfer.as_ref().filter(is_other)?.clone()))
            })
            .collect()
    }

    /// Whether a failover has come while a transfer group was begun or given up.
    pub(super) fn leaves_any_behind(&self, transfer: &Transfer) -> bool {
        let mut all = transfer.group.iter().filter_map(|it| self.sets.get(it));
        all.any(|it| {
            it.is_held() && it.copies.transfer.as_ref().is_none_or(|it| it.group != transfer.group)
        })
    }

    /// Whether a transfer has to wait until the others have come as far.
    pub(super) fn is_ahead(&self, transfer: &Transfer) -> bool {
        let is_copying = |it: &Transfer| {
            let mut later =
                std::iter::successors(Some(it.phase), |phase| it.purpose.phase_after(*phase))
                    .skip(1);
            later.any(|it| it == Phase::Stop)
        };
        self.companions(transfer).iter().any(|(_, it)| {
            (transfer.phase == Phase::Stop && is_copying(it))
                || (transfer.phase == Phase::Ready && it.phase != Phase::Ready)
        })
    }

    /// Reserves the new set of a transfer to a name, if `offer` will do.
    pub(super) fn reserve_for_name(
        &mut self,
        cx: &Context,
        set: &VolumeSet,
        transfer: &Transfer,
        path: &VolumePath,
        offer: &mut Offer,
    ) -> Option<Reserved> {
        let (others, demand) = (self.companions(transfer), self.demand_after(set, path));
        let mut demands = vec![demand.clone()];
        let fit = match others.iter().find_map(|(_, it)| self.set(&it.target.as_ref()?.0)) {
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
                let is_modest = transfer.purpose != Purpose::Move
                    && set.copies.problems.contains_key(&transfer.purpose.activity());
                match without_disks(offer, &demands) {
                    Ok(_) if offer.agent == set.agent => Ok(()),
                    _ if self.avoids(cx, offer) => Err(vec![RejectReason::AgentMaintenance]),
                    left => left.and_then(|it| {
                        self.fit_users(
                            &owners,
                            offer,
                            &it,
                            if is_modest { Need::Least } else { Need::All },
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
        let reserved =
            fit.map(|()| self.reserve_name(cx, path, &demand, None, offer)).transpose()?;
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
            Some((number, self.set(&set.copies.transfer.as_ref()?.target.as_ref()?.0)?))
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
