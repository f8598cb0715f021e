//! Checks repositories, so that damage is found while the volume still exists.

use std::sync::Arc;
use std::time::Duration;

use model::InstanceId;
use model::copying::{Order, Place};
use wire::volumes::Activity;

use crate::VolumeSet;
use crate::copies::{Duty, Phase, Reading, Series, Transfer};
use crate::volumes::handlers::SnapshotHandler;

const INTERVAL: Duration = Duration::from_secs(86_400);
/// Each scheduled check reads the next of so many slices, so all data is read in a month.
const SLICES: u32 = 30;

impl SnapshotHandler<'_> {
    /// Returns whether a check has begun.
    pub(super) fn begin_due_check(&mut self, set: &VolumeSet) -> bool {
        let is_possible = set.is_held()
            && !self.inventory.is_lost(set)
            && self.inspections.has_answered(&set.agent);
        let series = set.copies.series.as_ref().filter(|it| is_possible && !it.taken.is_empty());
        let last = series.map(|it| it.checked_at.unwrap_or(it.since.as_millis()));
        let is_due = last.is_some_and(|it| self.jobs().has_elapsed(&set.label, it, INTERVAL));
        if is_due {
            // Another slice could pass although the damage is still there.
            let has_failed = set.copies.problems.contains_key(&Activity::Check);
            self.begin_check(set, if has_failed { Reading::Verify } else { Reading::Check });
        }
        is_due
    }

    /// A snapshot that could not be restored may be damaged, and then so is each later one that shares its data. A path of
    /// a machine is far more likely to have been in the way.
    pub(super) fn verify_after(&mut self, label: &InstanceId, failed: &Transfer) {
        let has_read = failed.phase == Phase::Fill && failed.purpose.snapshot().is_some();
        let is_possible = |set: &Arc<VolumeSet>| {
            set.folder.is_none()
                && !set.copies.is_busy()
                && self.inventory.check_usable(set).is_ok()
        };
        if let Some(set) = self.sets.get(label).cloned().filter(|it| has_read && is_possible(it)) {
            self.begin_check(&set, Reading::Verify);
        }
    }

    pub(super) fn begin_check(&mut self, set: &VolumeSet, reading: Reading) {
        let wall = self.cx.wall.as_millis();
        self.store()
            .change_series(set, |it| (it.reading, it.checked_at) = (Some(reading), Some(wall)));
    }

    pub(super) fn run_check(&mut self, set: &VolumeSet, series: &Series) {
        // A holder that has been replaced because it is gone must not fail the check.
        let is_gone = |place: &Place| {
            let mut retired = series.holders.iter().filter(|it| it.duty == Duty::Retired);
            retired.any(|it| {
                it.place.as_ref() == Some(place) && !self.inspections.agents.contains_key(&it.agent)
            })
        };
        let at = series.places().into_iter().filter(|it| !is_gone(it)).collect();
        let is_whole = series.reading == Some(Reading::Verify);
        let slice = if is_whole { (1, 1) } else { (series.checks % SLICES + 1, SLICES) };
        let id = format!("{}/check-{}", series.id, series.checked_at.unwrap_or(0));
        let job = super::job(id, &series.id, None, Order::Check { at, slice });
        if let Some(result) = self.jobs().run_job(&set.label, (&set.agent, &set.host), job) {
            let checks = series.checks + u32::from(result.is_ok());
            let series = Series { reading: None, checks, ..series.clone() };
            self.store()
                .finish_activity(set, Activity::Check, result.err(), |it| it.series = Some(series));
        }
    }
}
