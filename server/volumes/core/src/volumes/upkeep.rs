//! Compares the sets with what offers show of them.
//!
//! An offer without a volume proves little, since a task may still be using it. So a confirmed set is waited for
//! for ever, and volumes without a record are kept until an operator decides.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use matching::offer::Offer;
use model::copying::Stamp;
use model::identity::app_of;
use model::{Conversion, InstanceId, Kind, OfferId, Role, Scalar};
use proto::mesos::v1::offer::Operation;
use wire::volumes::Reason;

use crate::reservation::{FRAMEWORK_LABEL, Reserved, SET_LABEL};
use crate::volumes::handlers::{PlacementHandler, StoreHandler};
use crate::{Attachment, Disk, Lifecycle, Owner, Presence, ROLE, VolumeSet};

impl PlacementHandler<'_> {
    /// See [`crate::Volumes::offered`].
    pub(super) fn offered(
        &mut self,
        role: &Role,
        offers: &mut [Offer],
    ) -> BTreeMap<OfferId, Vec<Operation>> {
        let mut operations = self.reconcile_reservations(offers);
        // The offers of other roles may be cut to a quota, and so hide free disk.
        if role.as_str() == ROLE {
            self.note_peers(offers);
        }
        self.place_names(role, offers, &mut operations);
        for offer in offers {
            let more = self.place_transfers(offer);
            self.keep_offer_for_upgrades(offer);
            operations.entry(offer.id.clone()).or_default().extend(more);
        }
        operations
    }

    /// Returns the operations that give back what no instance needs, and applies them to `offers`.
    fn reconcile_reservations(
        &mut self,
        offers: &mut [Offer],
    ) -> BTreeMap<OfferId, Vec<Operation>> {
        let (mut all, mut seen) = (BTreeMap::<_, Vec<_>>::new(), BTreeSet::new());
        for offer in offers.iter_mut() {
            let labels = offer.resources.kinds().filter_map(|it| self.label_of(it));
            for label in labels.collect::<BTreeSet<_>>() {
                for operation in self.reconcile_reservation(&label, offer) {
                    let converted = Conversion::of(&operation)
                        .ok()
                        .and_then(|it| it.apply(&offer.resources).ok());
                    let Some(converted) = converted else { break };
                    offer.resources = converted;
                    all.entry(offer.id.clone()).or_default().push(operation);
                }
                seen.insert(label);
            }
        }
        let agents: BTreeSet<_> = offers.iter().map(|it| (&it.agent, &it.role)).collect();
        for label in self.sets.unconfirmed() - &seen {
            if self.sets.get(&label).is_some_and(|it| {
                agents.contains(&(&it.agent, &it.role))
                    && !self.inventory.has_task(it)
                    && !it.disk.is_unverified
            }) {
                self.store().forget(&label);
            }
        }
        all
    }

    /// The label of the set that `kind` is reserved for, which may have no record.
    fn label_of(&self, kind: &Kind) -> Option<InstanceId> {
        let label = kind.label(SET_LABEL)?;
        let has = |set: &&Arc<VolumeSet>| {
            kind.volume().is_none_or(|volume| set.volumes.iter().any(|it| it.id == volume.id))
        };
        match self.sets.reserved_as(label).find(has) {
            Some(set) => Some(set.label.clone()),
            // Only its description says which part of a split set it is.
            None => {
                InstanceId::named(label).filter(|_| self.sets.reserved_as(label).next().is_none())
            }
        }
    }

    fn reconcile_reservation(&mut self, label: &InstanceId, offer: &Offer) -> Vec<Operation> {
        let Some(mut set) = self.sets.get(label).map(|it| VolumeSet::clone(it)) else {
            return self.adopt_reservation(
                label,
                offer,
                &Reserved::within(&offer.resources, label.as_str()),
            );
        };
        let reserved = Reserved::of(&offer.resources, &set);
        if set.agent != offer.agent && set.is_described() && set.disk.written != Stamp::ZERO {
            // Only the disk can tell whether it is the set's own or an older copy.
            self.inspections.request(self.copying, self.cx.now, &offer.agent, None);
            let runs =
                self.inventory.attachment(&set).is_some_and(|it| it.task == Presence::Running);
            return if runs { reserved.trim() } else { Vec::new() };
        }
        let is_lost = self.inventory.attachment(&set).is_some_and(Attachment::is_unreachable);
        let is_name = set.owner.is_name();
        if is_lost && !is_name && set.agent != offer.agent && reserved.has_all(&set.volumes) {
            // The machine is back under a new id, so nobody will ever report the end of the old task.
            self.store().decommission(&set.instance);
            return Vec::new();
        }
        if self.inventory.has_task(&set) && !is_name {
            return Vec::new();
        }
        if reserved.has_all(&set.volumes) {
            set.volumes.iter_mut().for_each(|it| it.size = reserved.volume(it).disk());
            (set.agent, set.host) = (offer.agent.clone(), Arc::clone(&offer.host));
            set.attributes = Arc::clone(&offer.attributes);
            // The master offers new volumes before their agent has them, which it may never do.
            let is_inspected = is_name && set.is_held();
            set.is_confirmed |= set.lifecycle != Lifecycle::Incoming && !is_inspected;
            if reserved.rest.is_empty() {
                set.footprint = [Scalar::ZERO; 3];
            }
            // Compat: Apache's agents offer volumes, and never answer.
            let never_answers = set.disk.written == Stamp::ZERO
                && !self.inspections.is_complete
                && !self.resync.is_under_way();
            set.disk.is_unverified &= !never_answers;
            if set.copies.is_away {
                set = self.env.with_renewed_expiry(self.cx, &set);
                Arc::make_mut(&mut set.copies).is_away = false;
            }
        }
        let operations = match (set.lifecycle, self.inventory.attachment(&set)) {
            (Lifecycle::Held, _) if is_name => reserved.trim(),
            (Lifecycle::Incoming | Lifecycle::Held, _) | (_, Some(_)) => Vec::new(),
            (Lifecycle::Kept { .. }, None) => {
                (set.footprint, set.ports) = ([Scalar::ZERO; 3], Vec::new());
                reserved.trim()
            }
            (Lifecycle::Deleting { .. }, None) => {
                set.is_confirmed = false;
                reserved.destroy()
            }
        };
        self.store().put(set);
        operations
    }

    /// Takes over a reservation without a record, unless it is that of another Marathon.
    fn adopt_reservation(
        &mut self,
        label: &InstanceId,
        offer: &Offer,
        reserved: &Reserved,
    ) -> Vec<Operation> {
        let own = self.env.framework.as_ref().map(|it| it.as_str());
        let is_own = reserved
            .volumes
            .kinds()
            .chain(reserved.rest.kinds())
            .all(|it| it.label(FRAMEWORK_LABEL) == own);
        let Some(app) = app_of(label).filter(|_| is_own) else { return Vec::new() };
        if !reserved.volumes.is_empty() {
            let disk = Disk { is_unverified: true, ..Disk::default() };
            let empty = VolumeSet::new(Owner::App(app), label.clone(), offer, self.cx.wall);
            self.store().keep(
                &VolumeSet { volumes: reserved.described(), is_confirmed: true, disk, ..empty },
                Reason::Found,
            );
        }
        reserved.trim()
    }
}

impl StoreHandler<'_> {
    /// See [`crate::Volumes::scan_roles`].
    pub(super) fn scan_roles(&mut self, roles: BTreeSet<Role>) {
        if !self.inventory.sets.is_empty() || !roles.is_empty() {
            self.pending.scan.add_roles(roles);
            self.pending.scan_offers(self.cx);
        }
    }

    /// See [`crate::Volumes::task_started`].
    pub(super) fn task_started(&mut self, instance: &InstanceId) {
        if let Some(set) = self.inventory.set_of(instance).filter(|it| !it.is_confirmed) {
            self.put(VolumeSet { is_confirmed: true, ..VolumeSet::clone(&set) });
        }
    }

    /// See [`crate::Volumes::task_ended`].
    pub(super) fn task_ended(&mut self, instance: &InstanceId) {
        if let Some(set) =
            self.inventory.set_of(instance).filter(|it| !it.is_confirmed || !it.is_held())
        {
            self.await_reservation(&set.label);
            self.pending.scan_offers(self.cx);
        }
    }

    /// Gives up a set in which nothing has ever started, and which no offer has shown.
    pub(super) fn check_reservation(&mut self, label: &InstanceId) {
        let is_new = |it: &&Arc<VolumeSet>| {
            !it.is_confirmed && !matches!(it.lifecycle, Lifecycle::Deleting { .. })
        };
        let Some(set) = self.sets.get(label).filter(is_new) else {
            return;
        };
        if self.cx.is_connected
            && (set.owner.is_name() || !self.inventory.has_task(set))
            && !set.disk.is_unverified
        {
            tracing::warn!(
                "{} has not offered the new volumes of {}; giving them up",
                set.host,
                set.instance
            );
            self.forget(label);
        } else {
            self.await_reservation(label);
        }
    }
}
