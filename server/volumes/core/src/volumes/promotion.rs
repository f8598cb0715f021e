//! Puts an app on the newest of its sets, where the disks have shown the records to be behind.

use std::sync::Arc;

use model::AppId;
use wire::volumes::Reason;

use crate::copies::{Copies, Series};
use crate::set::new_label;
use crate::volumes::handlers::DiskHandler;
use crate::{Conflict, Lifecycle, Owner, VolumeSet};

impl DiskHandler<'_> {
    pub(super) fn promote_newest_sets(&mut self) {
        while let Some(owner) = self.resync.next_unsettled() {
            while self.follow_line(&owner)
                || self.resolve_claim(&owner)
                || self.undo_destruction(&owner)
            {}
        }
    }

    /// Replaces or marks one held set that is not the last of its line. Returns whether there was one.
    fn follow_line(&mut self, owner: &Owner) -> bool {
        let all = Vec::from_iter(self.inventory.of(owner).cloned());
        for held in all.iter().filter(|it| it.is_held() && it.copies.transfer.is_none()) {
            let later = all.iter().filter(|it| {
                it.line() == held.line() && it.lineage.generation > held.lineage.generation
            });
            let Some(last) = later.max_by_key(|it| it.lineage.generation) else { continue };
            if last.is_held() {
                self.demote(held, last);
            } else if self.is_promotable(last)
                && (is_claimed(last) || last.reason().is_some_and(Reason::is_removal))
            {
                self.promote(last, Some(held));
            } else if held.disk.conflict.is_none() {
                let mut marked = VolumeSet::clone(held);
                marked.disk.conflict = Some(Conflict::Superseded(Reason::Lost));
                self.store().put(marked);
            } else {
                continue;
            }
            return true;
        }
        false
    }

    /// Finds the place of one set that had belonged to `app`. One without a place waits for a deployment or a person.
    fn resolve_claim(&mut self, owner: &Owner) -> bool {
        let mut all = Vec::from_iter(self.inventory.of(owner).cloned());
        all.sort_by_key(|it| it.created_at);
        // An app that was wiped, or destroyed and created again, has gone on in a new line.
        let has_ended = |held: &&Arc<VolumeSet>| {
            let line = all.iter().filter(|it| it.line() == held.line());
            let last = line.max_by_key(|it| it.lineage.generation).and_then(|it| given_up(it));
            held.is_held()
                && matches!(
                    last,
                    Some(Reason::Wiped | Reason::Destroyed | Reason::Omitted | Reason::Found)
                )
        };
        let has_vacancy = self.view().has_vacancy(owner);
        for claimed in all.iter().filter(|it| is_claimed(it)) {
            let mut line = all.iter().filter(|it| it.line() == claimed.line());
            let ended = all.iter().find(has_ended);
            if line.clone().any(|it| it.lineage.generation > claimed.lineage.generation) {
                self.store().keep(&without_snapshots(claimed), Reason::Lost);
            } else if self.is_promotable(claimed)
                && !line.any(|it| it.is_held())
                && (ended.is_some() || has_vacancy)
            {
                self.promote(claimed, ended);
            } else {
                continue;
            }
            return true;
        }
        false
    }

    /// The restore has brought back an app that was destroyed since, and so it gets its data back as in a rollback.
    fn undo_destruction(&mut self, owner: &Owner) -> bool {
        let was_removed = |set: &&Arc<VolumeSet>| matches!(set.disk.conflict, Some(Conflict::Superseded(reason)) if reason.is_removal());
        let found = self.inventory.of(owner).find(was_removed).cloned();
        let Some(mut set) = found.map(Arc::unwrap_or_clone) else { return false };
        let is_last = self
            .inventory
            .of(owner)
            .all(|it| it.line() != set.line() || it.lineage.generation <= set.lineage.generation);
        set.disk.conflict = (!is_last).then_some(Conflict::Superseded(Reason::Lost));
        self.store().put(set);
        true
    }

    fn is_promotable(&self, set: &VolumeSet) -> bool {
        !set.disk.is_unverified
            && set
                .owner
                .app()
                .is_none_or(|app| self.apps.get(app).is_some_and(|it| set.suits(&it.spec)))
    }

    fn promote(&mut self, kept: &VolumeSet, replaced: Option<&Arc<VolumeSet>>) {
        tracing::info!("{} goes on with the volumes that were found on {}", kept.owner, kept.host);
        let instance = new_label(self.entropy, self.cx.wall, &kept.owner);
        let mut set = VolumeSet {
            instance,
            lifecycle: Lifecycle::Held,
            turn: self.sets.turn(),
            ..kept.clone()
        };
        if let Some(suspended) = replaced.filter(|it| self.inventory.attachment(it).is_none()) {
            (set.turn, set.was_running) = (suspended.turn, suspended.was_running);
        }
        // The record knows more of the older snapshots than their repository does.
        if let Some(known) = replaced.and_then(|it| shared_series(it, kept)) {
            let is_offsite = kept.copies.series.iter().any(Series::is_offsite);
            Arc::make_mut(&mut set.copies).series = Some(known.clone());
            self.view().require_listing(&mut set, is_offsite);
        }
        if let Some(inherited) = replaced.and_then(|it| it.copies.inherited.clone()) {
            Arc::make_mut(&mut set.copies).inherited = Some(inherited);
        }
        // In this order, a failover in between cannot leave the app with neither.
        self.store().put(set);
        replaced.into_iter().for_each(|it| self.demote(it, kept));
    }

    /// A disk that was never told of its successor may have writes which that lacks.
    fn demote(&mut self, held: &VolumeSet, successor: &VolumeSet) {
        let is_shared = shared_series(held, successor).is_some();
        let set = if is_shared { without_snapshots(held) } else { held.clone() };
        let reason = match given_up(held) {
            // The masters may have been restored in order to undo just that.
            Some(Reason::Destroyed | Reason::Omitted) => Reason::Found,
            reason => reason.unwrap_or(Reason::Lost),
        };
        self.store().keep(&set, reason);
        self.store().decommission(&held.instance);
    }

    /// Tries again to resolve the conflicts of the sets of `app`, whose definition has changed.
    pub(super) fn resolve_conflicts(&mut self, app: &AppId) {
        self.resync.unsettle([app.into()]);
        self.promote_newest_sets();
    }
}

fn is_claimed(set: &VolumeSet) -> bool {
    set.disk.conflict == Some(Conflict::Claimed)
}

fn given_up(set: &VolumeSet) -> Option<Reason> {
    if let Some(Conflict::Superseded(reason)) = set.disk.conflict {
        Some(reason)
    } else {
        set.reason()
    }
}

fn shared_series<'a>(set: &'a VolumeSet, other: &VolumeSet) -> Option<&'a Series> {
    let id = &other.copies.series.as_ref()?.id;
    set.copies.series.as_ref().filter(|it| it.id == *id)
}

/// Snapshots go on with the line, and must not be deleted with a set that is left behind.
fn without_snapshots(set: &VolumeSet) -> VolumeSet {
    let copies = Copies { lease: set.copies.lease, ..Copies::default() };
    VolumeSet { copies: Arc::new(copies), ..set.clone() }
}
