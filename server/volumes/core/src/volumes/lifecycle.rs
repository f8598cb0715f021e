//! The life of sets: instances leave them and come back, and those without an instance are kept, then deleted.
//!
//! **Invariant:** no timer deletes a set that nobody has given up, unless all its data is elsewhere too.

use std::sync::Arc;
use std::time::Duration;

use model::{AppId, InstanceId, Timestamp};
use wire::volumes::Reason;

use super::Volumes;
use crate::parts::Timer;
use crate::records::{self, Path};
use crate::{Context, Event, Lifecycle, Owner, Presence, VolumeSet};

/// How long a deletion waits for its agent. Volumes that turn up later count as found.
const DELETION_TIMEOUT: Duration = Duration::from_secs(30 * 86_400);
/// How long a new leader keeps volumes at least. Its clock may be ahead, or its records from an old backup.
const RESPITE: Duration = Duration::from_secs(86_400);

impl Volumes {
    pub(super) fn set(&self, label: &InstanceId) -> Option<Arc<VolumeSet>> {
        self.sets.get(label).cloned()
    }

    pub(super) fn set_of(&self, instance: &InstanceId) -> Option<Arc<VolumeSet>> {
        self.inventory.of_instance(&model::identity::app_of(instance)?, instance).cloned()
    }

    /// Adds a set that was read from its record.
    pub(super) fn restore_set(&mut self, cx: &mut Context, mut set: VolumeSet) {
        if let Lifecycle::Kept { until, .. } = &mut set.lifecycle {
            *until = cx.wall_after(RESPITE.min(self.env.settings.keep_volumes_for)).max(*until);
        }
        self.resync.unsettle(set.owner.is_name().then(|| set.owner.clone()));
        self.list(cx, set);
    }

    pub(super) fn list(&mut self, cx: &mut Context, set: VolumeSet) {
        let (label, set) = (set.label.clone(), Arc::new(set));
        self.scan.add_roles([set.role.clone()]);
        if let Some(old) = self.set(&label).filter(|it| it.is_held() && it.agent != set.agent) {
            // Nobody will ever report the end of their tasks.
            self.evict_users(cx, &old);
            cx.emit_all(old.owner.instance().map(|(app, _)| Event::Changed(app)));
        }
        let old = self.unlist(&label);
        if let Some(former) =
            old.as_ref().filter(|it| it.owner != set.owner).and_then(|it| it.owner.path())
        {
            self.index_host_volume(former);
        }
        let outline = |it: &VolumeSet| {
            (it.agent.clone(), it.disk.revision, it.is_confirmed, it.disk.is_unverified)
        };
        if set.is_described() && old.as_deref().map(outline) != Some(outline(&set)) {
            self.inspect(cx, &set.agent, Some(&label));
        }
        if set.is_mountable()
            && !old.as_ref().is_some_and(|it| it.is_mountable() && it.agent == set.agent)
        {
            self.inspections
                .gated
                .extend((!self.inventory.users.is_empty()).then(|| label.clone()));
        }
        self.creation.due.extend(set.owner.path().cloned());
        if let Some(app) = set.owner.app().filter(|it| self.is_convertible(it)) {
            cx.emit(Event::Changed(app.clone()));
        }
        if old.is_none_or(|old| old.lifecycle != set.lifecycle) {
            // From here on, a jump of the wall clock deletes nothing early.
            let timer = Timer::Expiry(label.clone());
            match set.lifecycle {
                Lifecycle::Incoming | Lifecycle::Held => cx.timers.disarm(&timer),
                Lifecycle::Kept { reason, .. } if !reason.expires() => cx.timers.disarm(&timer),
                Lifecycle::Kept { until, .. } | Lifecycle::Deleting { until } => {
                    let left = u64::try_from(until.as_millis() - cx.wall.as_millis()).unwrap_or(0);
                    cx.timers.arm(cx.now + Duration::from_millis(left), timer);
                }
            }
            if let Some(app) = set.owner.app().filter(|_| !set.is_held()) {
                self.apps.forget_review(app);
            }
            self.announce(cx, &set.owner);
        }
        if !set.is_confirmed {
            self.await_reservation(cx, &label);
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

    pub(super) fn store(&mut self, cx: &mut Context, mut set: VolumeSet) {
        self.revise(&mut set);
        self.store_unrevised(cx, set);
    }

    /// For a change that is no decision of ours, and so must not outrank the disk.
    pub(super) fn store_unrevised(&mut self, cx: &mut Context, set: VolumeSet) {
        if self.sets.get(&set.label).is_none_or(|old| **old != set) {
            cx.persist(records::put_set(&set));
            self.list(cx, set);
        }
    }

    /// The lifecycle of a set that is kept from now on.
    pub(super) fn kept(&self, cx: &Context, reason: Reason) -> Lifecycle {
        Lifecycle::Kept {
            reason,
            since: cx.wall,
            until: cx.wall_after(self.env.settings.keep_volumes_for),
        }
    }

    /// Whether a kept set may be the only place of some writes after all, because it or its successor is out of sight.
    fn may_be_needed(&self, set: &VolumeSet) -> bool {
        let mut line =
            self.inventory.of(&set.owner).filter(|it| it.is_held() && it.line() == set.line());
        set.copies.is_away
            || set.disk.is_unverified
            || self.is_resyncing()
            || line.any(|it| it.doubt().is_some() || self.is_out_of_reach(it))
    }

    pub(super) fn is_out_of_reach(&self, set: &VolumeSet) -> bool {
        self.inventory.is_lost(set)
            || (self.inspections.is_complete && !self.inspections.agents.contains_key(&set.agent))
    }

    /// Drops the record of a set that does not exist. Its instance goes too, so that no label is used twice.
    pub(super) fn forget(&mut self, cx: &mut Context, label: &InstanceId) {
        let Some(set) = self.unlist(label) else { return };
        cx.timers.disarm(&Timer::Expiry(label.clone()));
        self.decommission(cx, &set.instance);
        self.copying.note(label, None);
        self.inventory.exports.remove(label);
        set.owner.path().into_iter().for_each(|it| self.index_host_volume(it));
        self.announce(cx, &set.owner);
        if set.owner.path().is_some_and(|it| !self.inventory.has_name(it)) {
            self.forget_owner(cx, &set.owner);
        }
        cx.persist(Path::Set(label.clone()).delete());
    }

    fn unlist(&mut self, label: &InstanceId) -> Option<Arc<VolumeSet>> {
        let set = self.sets.remove(label)?;
        let Some(of_app) = self.inventory.sets.get_mut(&set.owner) else {
            return Some(set);
        };
        of_app.remove(&set.instance);
        if of_app.is_empty() {
            self.inventory.sets.remove(&set.owner);
            set.owner.app().into_iter().for_each(|it| self.apps.forget_review(it));
        }
        Some(set)
    }

    /// Notes that an instance is about to be stopped.
    pub fn stopping(&mut self, cx: &mut Context, instance: &InstanceId) {
        if let Some(set) = self.set_of(instance) {
            let is_restarting =
                set.is_confirmed && set.is_described() && !self.is_out_of_reach(&set);
            let was_running = is_restarting
                || self.inventory.attachment(&set).is_some_and(|it| it.task == Presence::Running);
            self.store(
                cx,
                VolumeSet { turn: self.sets.turn(), was_running, ..VolumeSet::clone(&set) },
            );
        }
    }

    pub(super) fn decommission(&mut self, cx: &mut Context, instance: &InstanceId) {
        if self.inventory.attachments.get(instance).is_some_and(|it| it.is_wanted) {
            // The host then finds this noted, and so cannot write the set out of turn.
            self.stopping(cx, instance);
            cx.emit(Event::Decommission(instance.clone()));
        }
    }

    /// Runs before an app is reconciled. It also completes a destruction or a wipe that a failover has interrupted.
    ///
    /// A rollback tells destructions apart by the time from `removal`, so that must not depend on which leader gets here.
    pub fn review(
        &mut self,
        cx: &mut Context,
        app: &AppId,
        removal: &dyn Fn() -> Option<(Timestamp, Reason)>,
    ) {
        self.convert(cx, app);
        let Some(all) = self.inventory.sets.get(&Owner::from(app)).cloned() else { return };
        let definition = self.apps.get(app).cloned();
        if !self.apps.begin_review(app) {
            return;
        }
        for set in all.values() {
            if set.is_held() && !definition.as_ref().is_some_and(|it| set.suits(&it.spec)) {
                let (since, reason) = removal().unwrap_or((cx.wall, Reason::Omitted));
                self.keep_since(cx, set, reason, since);
            } else if !set.is_held() && definition.is_some() {
                self.decommission(cx, &set.instance);
            }
        }
        if all.values().any(|it| it.disk.conflict.is_some()) {
            self.resync.unsettle([app.into()]);
            self.promote_newest_sets(cx);
        }
    }

    /// Takes a set away from its app.
    pub(super) fn keep(&mut self, cx: &mut Context, set: &VolumeSet, reason: Reason) {
        self.keep_since(cx, set, reason, cx.wall);
    }

    fn keep_since(&mut self, cx: &mut Context, set: &VolumeSet, reason: Reason, since: Timestamp) {
        if set.is_held() {
            self.evict_users(cx, set);
        }
        let until = cx.wall_after(self.env.settings.keep_volumes_for);
        let end = if reason.expires() {
            until.to_string()
        } else {
            "an operator deletes them".to_owned()
        };
        tracing::info!("keeping the volumes of {} on {} until {end}", set.instance, set.host);
        self.store(
            cx,
            VolumeSet {
                lifecycle: Lifecycle::Kept { reason, since, until },
                is_given_up: false,
                ..set.clone()
            },
        );
        self.scan_offers(cx);
    }

    pub(super) fn delete(&mut self, cx: &mut Context, set: &VolumeSet) {
        tracing::info!("deleting the volumes of {} on {}", set.instance, set.host);
        let lifecycle = Lifecycle::Deleting { until: cx.wall_after(DELETION_TIMEOUT) };
        // A found one was only seen in an offer, which may have shown a volume that its agent never made.
        let is_found = matches!(set.lifecycle, Lifecycle::Kept { reason: Reason::Found, .. });
        let is_confirmed = set.is_confirmed && !is_found;
        let mut set = VolumeSet { lifecycle, is_confirmed, ..set.clone() };
        set.disk.is_unverified = false;
        self.discard_snapshots(cx, &mut set);
        self.store(cx, set);
        self.scan_offers(cx);
    }

    pub(super) fn expire(&mut self, cx: &mut Context, label: &InstanceId) {
        let Some(set) = self.sets.get(label).cloned() else { return };
        match set.lifecycle {
            Lifecycle::Incoming | Lifecycle::Held => {}
            Lifecycle::Kept { reason, .. } if !reason.expires() => {}
            Lifecycle::Kept { .. } if self.may_be_needed(&set) => {
                self.store(cx, self.kept_anew(cx, &set))
            }
            Lifecycle::Kept { .. } => self.delete(cx, &set),
            Lifecycle::Deleting { .. } => self.forget(cx, label),
        }
    }

    /// A kept set whose time begins again.
    pub(super) fn kept_anew(&self, cx: &Context, set: &VolumeSet) -> VolumeSet {
        let mut set = set.clone();
        if let Lifecycle::Kept { until, .. } = &mut set.lifecycle {
            *until = cx.wall_after(self.env.settings.keep_volumes_for.max(Duration::from_secs(1)));
        }
        set
    }
}
