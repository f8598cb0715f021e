//! Deletes automatic snapshots where a disk is filling up.
//!
//! **Invariant:** that happens only right after the volume itself has been read, so nothing goes that a lost machine has
//! left behind.

use std::time::Duration;

use model::copying::{Place, Room};
use wire::volumes::Activity;

use crate::VolumeSet;
use crate::copies::eviction::Reach;
use crate::copies::{Duty, Holder};
use crate::volumes::handlers::SnapshotHandler;

/// How long an eviction gets to show on the disk, before a volume's last snapshot goes.
const EVICTION_DELAY: Duration = Duration::from_secs(10);

impl SnapshotHandler<'_> {
    /// Has the holders of `set` inspected, which may have no volumes of their own.
    pub(super) fn watch_holders(&mut self, set: &VolumeSet) {
        for holder in set.copies.series.iter().flat_map(|it| &it.holders) {
            self.inspections.request_regularly(self.copying, self.cx.now, &holder.agent);
        }
    }

    /// Whether `set` has copies that a holder needs the room of.
    pub(super) fn needs_eviction(&self, set: &VolumeSet) -> bool {
        [Reach::Older, Reach::All].into_iter().any(|it| self.find_full_holder(set, it).is_some())
    }

    /// A holder that is short enough of room for `reach`, with its place and the snapshots that can leave that.
    fn find_full_holder<'a>(
        &self,
        set: &'a VolumeSet,
        reach: Reach,
    ) -> Option<(&'a Holder, &'a Place, Vec<i64>)> {
        let least = if reach == Reach::All { Room::Exhausted } else { Room::Short };
        let series = set.copies.series.as_ref()?;
        series.holders.iter().filter(|it| self.inspections.room_of(&it.agent) >= least).find_map(
            |holder| {
                let place = holder.place.as_ref()?;
                let ids = series.evictable(place, &set.host, reach);
                (!ids.is_empty()).then_some((holder, place, ids))
            },
        )
    }

    /// Returns whether copies of `set` are being deleted.
    pub(super) fn evict(&mut self, set: &VolumeSet) -> bool {
        let older = self.find_full_holder(set, Reach::Older);
        let is_last = older.is_none();
        let last = || {
            self.find_full_holder(set, Reach::All).filter(|(it, ..)| self.is_last_resort(set, it))
        };
        let (Some((holder, place, ids)), Some(series)) = (older.or_else(last), &set.copies.series)
        else {
            return false;
        };
        let (owner, host) = (&set.owner, &holder.host);
        tracing::warn!(
            "deleting automatic snapshots of {owner}, since the disk of {host} is filling up"
        );
        let mut series = series.clone();
        series.evict(place, &ids);
        series.is_pruning = series.taken.iter().any(|it| it.is_at(place));
        if !series.is_pruning {
            let own = series.holders.iter_mut().filter(|it| it.agent == holder.agent);
            own.for_each(|it| it.duty = Duty::Retired);
            self.remove_empty_holders(&mut series);
        }
        self.copying.evicted_at.insert(holder.agent.clone(), self.cx.now);
        if is_last {
            let problem = format!(
                "its latest snapshot has been deleted, because the disk of {host} is full; free some space there, or add an agent"
            );
            self.store().finish_activity(set, Activity::Snapshot, Some(problem), |it| {
                it.series = Some(series)
            });
        } else {
            self.store().change_copies(set, |it| it.series = Some(series));
        }
        true
    }

    /// Whether no other agent takes the snapshot of `set`, and all other copies that could leave `holder` have left.
    fn is_last_resort(&self, set: &VolumeSet, holder: &Holder) -> bool {
        let has_more_to_give = |other: &VolumeSet| {
            let (Some(series), Some(place)) = (&other.copies.series, &holder.place) else {
                return false;
            };
            self.copying.automatic.is_watching(other)
                && ((series.is_pruning && series.places().contains(place))
                    || !series.evictable(place, &other.host, Reach::Older).is_empty())
        };
        let evicted_at = self.copying.evicted_at.get(&holder.agent);
        (self.is_well_placed(set) || set.copies.problems.contains_key(&Activity::Snapshot))
            && evicted_at.is_none_or(|at| self.cx.now.duration_since(*at) >= EVICTION_DELAY)
            && !self.sets.all().any(|it| has_more_to_give(it))
    }
}
