//! The life of sets: instances leave them and come back, and those without an instance are kept, then deleted.
//!
//! **Invariant:** no timer deletes a set that nobody has given up, unless all its data is elsewhere too.

use std::sync::Arc;
use std::time::Duration;

use model::{AppId, InstanceId, Timestamp};
use wire::volumes::Reason;

use crate::parts::Timer;
use crate::records::{self, Path};
use crate::volumes::handlers::{OwnershipHandler, StoreHandler};
use crate::{Event, Lifecycle, Owner, Presence, VolumeSet};

/// How long a deletion waits for its agent. Volumes that turn up later count as found.
const DELETION_TIMEOUT: Duration = Duration::from_secs(30 * 86_400);

impl StoreHandler<'_> {
    /// Puts a set into the indexes, arms its timers, and notes all that has to follow from its change. It writes no record.
    pub(super) fn insert(&mut self, set: VolumeSet) {
        let (label, set) = (set.label.clone(), Arc::new(set));
        self.pending.scan.add_roles([set.role.clone()]);
        if let Some(old) =
            self.sets.get(&label).cloned().filter(|it| it.is_held() && it.agent != set.agent)
        {
            // Nobody will ever report the end of their tasks.
            self.evict_users(&old);
            self.cx.emit_all(old.owner.instance().map(|(app, _)| Event::Changed(app)));
        }
        let old = self.remove(&label);
        if let Some(former) =
            old.as_ref().filter(|it| it.owner != set.owner).and_then(|it| it.owner.path())
        {
            self.index_host_volume(former);
        }
        let outline = |it: &VolumeSet| {
            (it.agent.clone(), it.disk.revision, it.is_confirmed, it.disk.is_unverified)
        };
        if set.is_described() && old.as_deref().map(outline) != Some(outline(&set)) {
            self.inspections.request(self.copying, self.cx.now, &set.agent, Some(&label));
        }
        if set.is_mountable()
            && !old.as_ref().is_some_and(|it| it.is_mountable() && it.agent == set.agent)
        {
            self.inspections
                .gated
                .extend((!self.inventory.users.is_empty()).then(|| label.clone()));
        }
        self.pending.names.extend(set.owner.path().cloned());
        if let Some(app) = set.owner.app().filter(|it| self.view().is_convertible(it)) {
            self.cx.emit(Event::Changed(app.clone()));
        }
        if old.is_none_or(|old| old.lifecycle != set.lifecycle) {
            // From here on, a jump of the wall clock deletes nothing early.
            let timer = Timer::Expiry(label.clone());
            match set.lifecycle {
                Lifecycle::Incoming | Lifecycle::Held => self.cx.timers.disarm(&timer),
                Lifecycle::Kept { reason, .. } if !reason.expires() => {
                    self.cx.timers.disarm(&timer)
                }
                Lifecycle::Kept { until, .. } | Lifecycle::Deleting { until } => {
                    let left =
                        u64::try_from(until.as_millis() - self.cx.wall.as_millis()).unwrap_or(0);
                    self.cx.timers.arm(self.cx.now + Duration::from_millis(left), timer);
                }
            }
            if let Some(app) = set.owner.app().filter(|_| !set.is_held()) {
                self.pending.forget_review(app);
            }
            self.notify_users(&set.owner);
        }
        if !set.is_confirmed {
            self.await_reservation(&label);
        }
        self.copying.note(&label, Some(&set));
        self.sets.insert(Arc::clone(&set));
        if set.lifecycle == Lifecycle::Incoming {
            return;
        }
        let of_app = self.inventory.sets.entry(set.owner.clone()).or_default();
        of_app.insert(set.instance.clone(), Arc::clone(&set));
        set.owner.path().into_iter().for_each(|it| self.index_host_volume(it));
    }

    /// Stores a set, with a new revision if its description has changed.
    pub(super) fn put(&mut self, mut set: VolumeSet) {
        self.view().revise(&mut set);
        self.put_unrevised(set);
    }

    /// Stores a set without a new revision, for a change that must not overwrite the description on its disk.
    pub(super) fn put_unrevised(&mut self, set: VolumeSet) {
        if self.sets.get(&set.label).is_none_or(|old| **old != set) {
            self.cx.persist(records::put_set(&set));
            self.insert(set);
        }
    }

    /// Whether a kept set may be the only place of some writes after all, because it or its successor cannot be reached.
    fn may_be_needed(&self, set: &VolumeSet) -> bool {
        let mut line =
            self.inventory.of(&set.owner).filter(|it| it.is_held() && it.line() == set.line());
        set.copies.is_away
            || set.disk.is_unverified
            || self.resync.is_under_way()
            || line.any(|it| it.doubt().is_some() || self.view().is_out_of_reach(it))
    }

    /// Drops the record of a set that does not exist. Its instance goes too, so that no label is used twice.
    pub(super) fn forget(&mut self, label: &InstanceId) {
        let Some(set) = self.remove(label) else { return };
        self.cx.timers.disarm(&Timer::Expiry(label.clone()));
        self.decommission(&set.instance);
        self.copying.note(label, None);
        self.inventory.exports.remove(label);
        set.owner.path().into_iter().for_each(|it| self.index_host_volume(it));
        self.notify_users(&set.owner);
        if set.owner.path().is_some_and(|it| !self.inventory.has_name(it)) {
            self.forget_owner(&set.owner);
        }
        self.cx.persist(Path::Set(label.clone()).delete());
    }

    fn remove(&mut self, label: &InstanceId) -> Option<Arc<VolumeSet>> {
        let set = self.sets.remove(label)?;
        let Some(of_app) = self.inventory.sets.get_mut(&set.owner) else {
            return Some(set);
        };
        of_app.remove(&set.instance);
        if of_app.is_empty() {
            self.inventory.sets.remove(&set.owner);
            set.owner.app().into_iter().for_each(|it| self.pending.forget_review(it));
        }
        Some(set)
    }

    /// See [`crate::Volumes::stopping`].
    pub(super) fn stopping(&mut self, instance: &InstanceId) {
        if let Some(set) = self.inventory.set_of(instance) {
            let is_restarting =
                set.is_confirmed && set.is_described() && !self.view().is_out_of_reach(&set);
            let was_running = is_restarting
                || self.inventory.attachment(&set).is_some_and(|it| it.task == Presence::Running);
            self.put(VolumeSet { turn: self.sets.turn(), was_running, ..VolumeSet::clone(&set) });
        }
    }

    pub(super) fn decommission(&mut self, instance: &InstanceId) {
        if self.inventory.internal.attachments.get(instance).is_some_and(|it| it.is_wanted) {
            // The set is written here, so that the scheduler finds nothing left to write when it stops the instance.
            self.stopping(instance);
            self.cx.emit(Event::Decommission(instance.clone()));
        }
    }

    /// Takes a set away from its app.
    pub(super) fn keep(&mut self, set: &VolumeSet, reason: Reason) {
        self.keep_since(set, reason, self.cx.wall);
    }

    fn keep_since(&mut self, set: &VolumeSet, reason: Reason, since: Timestamp) {
        if set.is_held() {
            self.evict_users(set);
        }
        let until = self.cx.wall_after(self.env.settings.keep_volumes_for);
        let end = if reason.expires() {
            until.to_string()
        } else {
            "an operator deletes them".to_owned()
        };
        tracing::info!("keeping the volumes of {} on {} until {end}", set.instance, set.host);
        self.put(VolumeSet {
            lifecycle: Lifecycle::Kept { reason, since, until },
            is_given_up: false,
            ..set.clone()
        });
        self.pending.scan_offers(self.cx);
    }

    pub(super) fn delete(&mut self, set: &VolumeSet) {
        tracing::info!("deleting the volumes of {} on {}", set.instance, set.host);
        let lifecycle = Lifecycle::Deleting { until: self.cx.wall_after(DELETION_TIMEOUT) };
        // A found one was only seen in an offer, which may have shown a volume that its agent never made.
        let is_found = matches!(set.lifecycle, Lifecycle::Kept { reason: Reason::Found, .. });
        let is_confirmed = set.is_confirmed && !is_found;
        let mut set = VolumeSet { lifecycle, is_confirmed, ..set.clone() };
        set.disk.is_unverified = false;
        self.discard_snapshots(&mut set);
        self.put(set);
        self.pending.scan_offers(self.cx);
    }

    pub(super) fn expire(&mut self, label: &InstanceId) {
        let Some(set) = self.sets.get(label).cloned() else { return };
        match set.lifecycle {
            Lifecycle::Incoming | Lifecycle::Held => {}
            Lifecycle::Kept { reason, .. } if !reason.expires() => {}
            Lifecycle::Kept { .. } if self.may_be_needed(&set) => {
                self.put(self.env.with_renewed_expiry(self.cx, &set))
            }
            Lifecycle::Kept { .. } => self.delete(&set),
            Lifecycle::Deleting { .. } => self.forget(label),
        }
    }
}

impl OwnershipHandler<'_> {
    /// Takes from `app` the sets that its definition no longer names. Returns whether a disk contradicts one of its sets.
    pub(super) fn review_app(
        &mut self,
        app: &AppId,
        removal: &dyn Fn() -> Option<(Timestamp, Reason)>,
    ) -> bool {
        self.convert(app);
        let Some(all) = self.inventory.sets.get(&Owner::from(app)).cloned() else { return false };
        let definition = self.apps.get(app).cloned();
        if !self.pending.begin_review(app, definition.as_ref().map(|it| it.version)) {
            return false;
        }
        for set in all.values() {
            if set.is_held() && !definition.as_ref().is_some_and(|it| set.suits(&it.spec)) {
                let (since, reason) = removal().unwrap_or((self.cx.wall, Reason::Omitted));
                self.store().keep_since(set, reason, since);
            } else if !set.is_held() && definition.is_some() {
                self.store().decommission(&set.instance);
            }
        }
        all.values().any(|it| it.disk.conflict.is_some())
    }
}
