//! Takes snapshots of the volumes that have no schedule, whenever they have changed.
//!
//! Checking for changes pauses nothing and stores nothing. A snapshot remembers the fingerprint from before it began, so a
//! write during the snapshot counts as a change.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use model::content::messages::{Seeded, Writes};
use model::copying::{Fingerprint, Job, Order, Outcome};
use model::{AgentId, InstanceId, Instant, VolumeId, VolumePath};
use wire::volumes::Activity;

use crate::VolumeSet;
use crate::copies::pacing::{SOON, Urgency};
use crate::copies::{Series, SnapshotRequest};
use crate::parts::Timer;
use crate::volumes::handlers::SnapshotHandler;

#[derive(Debug, Default)]
pub(super) struct Automatic {
    watches: BTreeMap<InstanceId, Watch>,
    /// On each agent, the volumes that have only the files of their trees. The store has those.
    unwritten: BTreeMap<AgentId, BTreeSet<VolumeId>>,
}

/// How far this leader is with checking one set for changes. A check is a job that takes a fingerprint.
#[derive(Debug, Clone, Copy)]
enum Watch {
    /// No check has run since the set was first seen at this time. A program that has just started gets some time to set up its data.
    New(Instant),
    /// The check with this id is under way.
    Checking(u64),
    /// The last check ended at this time, and took so long.
    Idle(Instant, Duration),
}

impl Automatic {
    pub(super) fn forget(&mut self, label: &InstanceId) {
        self.watches.remove(label);
    }

    /// Whether `set` gets automatic snapshots now.
    pub(super) fn is_watching(&self, set: &VolumeSet) -> bool {
        self.watches.contains_key(&set.label)
    }

    fn is_checking(&self, set: &VolumeSet) -> bool {
        matches!(self.watches.get(&set.label), Some(Watch::Checking(_)))
    }

    fn is_unwritten(&self, set: &VolumeSet) -> bool {
        let unwritten = self.unwritten.get(&set.agent);
        unwritten.is_some_and(|all| set.volumes.iter().all(|it| all.contains(&it.id)))
    }
}

impl SnapshotHandler<'_> {
    /// Remembers the volumes of `agent` that no program has written to, since they need no snapshot.
    pub(in crate::volumes) fn note_unwritten(&mut self, agent: &AgentId, reported: &[Seeded]) {
        let unwritten = reported.iter().filter(|it| it.state != Writes::Some);
        let unwritten = BTreeSet::from_iter(unwritten.map(|it| it.id.clone()));
        if unwritten.is_empty() {
            self.copying.automatic.unwritten.remove(agent);
        } else {
            self.copying.automatic.unwritten.insert(agent.clone(), unwritten);
        }
    }

    /// Has a written folder copied before a deploy changes it. If that fails, the deploy goes on, and the failure needs attention.
    pub(in crate::volumes) fn save_before_sync(&mut self, path: &VolumePath) {
        let Some(set) = self.inventory.held_by(path).cloned() else { return };
        let is_written = set.incarnation > 0 && !self.copying.automatic.is_unwritten(&set);
        let is_wanted =
            !self.inventory.protection_of(path).manual_only && !set.copies.holds_up_sync();
        if is_written && is_wanted && self.can_copy(&set) {
            self.request_snapshots(&set, |it| SnapshotRequest {
                precedes_sync: it.label == set.label,
                ..SnapshotRequest::default()
            });
        }
    }

    fn can_copy(&self, set: &VolumeSet) -> bool {
        self.inspections.fitness(&set.agent).is_some_and(|it| it.obstacle.is_none())
            && self.inventory.check_usable(set).is_ok()
            && !self.inventory.only_reads(set)
    }

    /// The size of `set`, if the snapshot that it waits for is an automatic one.
    pub(super) fn automatic_bytes(&self, set: &VolumeSet) -> Option<u64> {
        let request = set.copies.series.as_ref()?.wanted.as_ref()?;
        let is_automatic =
            !request.is_manual && self.inventory.protection_of(&set.owner).is_automatic();
        is_automatic.then(|| request.fingerprint.unwrap_or_default().bytes)
    }

    /// Takes a step with a set that nothing else keeps busy. Returns whether it gets automatic snapshots.
    pub(super) fn advance_automatic(&mut self, set: &VolumeSet) -> bool {
        if !(self.inventory.protection_of(&set.owner).is_automatic() && self.can_copy(set)) {
            self.copying.automatic.forget(&set.label);
            return false;
        }
        self.watch_holders(set);
        let watches = &mut self.copying.automatic.watches;
        let watch = *watches.entry(set.label.clone()).or_insert(Watch::New(self.cx.now));
        let due = match watch {
            Watch::Checking(id) => {
                self.run_fingerprint_job(set, id);
                return true;
            }
            Watch::New(since) => since + SOON,
            Watch::Idle(since, work) if self.needs_eviction(set) => {
                since + Urgency::Unprotected.rest(work)
            }
            Watch::Idle(since, work) => since + self.urgency(set).rest(work),
        };
        if self.cx.now < due {
            self.cx.timers.arm_by(due, Timer::Copies(set.label.clone()));
        } else if self.may_fingerprint(set) {
            let id = self.entropy.next_u64();
            self.copying.automatic.watches.insert(set.label.clone(), Watch::Checking(id));
            self.run_fingerprint_job(set, id);
        }
        true
    }

    fn urgency(&self, set: &VolumeSet) -> Urgency {
        let has_problem = set.copies.problems.contains_key(&Activity::Snapshot);
        let series = set.copies.series.as_ref();
        let failed = Urgency::Failed(series.map_or(Duration::MAX, |series| {
            let since =
                series.taken.last().map_or(series.since.as_millis(), |taken| taken.request.id);
            Duration::from_millis(series.last_id.abs_diff(since))
        }));
        let Some(latest) = series.and_then(|it| it.taken.last()) else {
            return if has_problem { failed } else { Urgency::Unprotected };
        };
        let mut holders = series.into_iter().flat_map(|it| it.holders_of(latest));
        let is_at_risk = set.is_exposed()
            || (self.inspections.is_complete && holders.any(|it| !self.is_good_holder(&it.agent)));
        let lacks_a_place = (is_at_risk && !self.is_well_placed(set))
            || (self.inventory.goes_offsite(&set.owner) && !latest.is_offsite());
        if has_problem && series.is_some_and(Series::has_failed) {
            failed
        } else if lacks_a_place && !has_problem {
            Urgency::Unprotected
        } else {
            Urgency::Routine
        }
    }

    /// Whether the latest snapshot is in as many good places as it could be.
    pub(super) fn is_well_placed(&self, set: &VolumeSet) -> bool {
        let Some(series) = &set.copies.series else { return false };
        let Some(latest) = series.taken.last() else { return false };
        let wanted = self.inventory.protection_of(&set.owner).copies as usize;
        let others = series.holders_of(latest).filter(|it| it.host != set.host);
        let good = others.filter(|it| self.is_good_holder(&it.agent)).count();
        good >= self.good_hosts(set).take(wanted).count()
            && (latest.is_offsite() || !self.inventory.goes_offsite(&set.owner))
    }

    /// `set` and those that get their snapshots with it.
    fn group_of(&self, set: &VolumeSet) -> Vec<Arc<VolumeSet>> {
        let mut all = self.in_step_with(set);
        all.extend(self.sets.get(&set.label).cloned());
        all
    }

    fn may_fingerprint(&mut self, set: &VolumeSet) -> bool {
        if self.copying.automatic.is_unwritten(set) && set.copies.series.is_none() {
            return false;
        }
        let group = self.group_of(set);
        group.iter().all(|it| !it.copies.is_busy() && !self.copying.automatic.is_checking(it))
            && (self.needs_eviction(set) || self.is_interval_over(set, &group))
    }

    /// Whether the last snapshot of `group` is long enough ago for what `set` needs.
    fn is_interval_over(&mut self, set: &VolumeSet, group: &[Arc<VolumeSet>]) -> bool {
        let all = || group.iter().flat_map(|it| &it.copies.series);
        let urgency = self.urgency(set);
        // A snapshot that goes to a safer place is taken only once, however long it takes.
        let counted = all().filter(|_| urgency != Urgency::Unprotected);
        let work = Duration::from_millis(counted.map(|it| it.work_ms).fold(0, u64::saturating_add));
        let (last, rest) = (all().map(|it| it.last_id).max(), urgency.rest(work));
        last.is_none_or(|it| self.jobs().has_elapsed(&set.label, it, rest))
    }

    fn run_fingerprint_job(&mut self, set: &VolumeSet, id: u64) {
        let group = self.group_of(set);
        // Every job names a repository, also one that opens none.
        let job = Job {
            volumes: group.iter().flat_map(|it| &it.volumes).map(|it| it.id.clone()).collect(),
            ..super::job(format!("look-{id}"), "none", None, Order::Fingerprint)
        };
        let Some(result) = self.jobs().run_job(&set.label, (&set.agent, &set.host), job) else {
            return;
        };
        let rest = Watch::Idle(self.cx.now, self.jobs().work_time(&set.label));
        self.copying.automatic.watches.extend(group.iter().map(|it| (it.label.clone(), rest)));
        // That ends the job, and sets the timer for the next check.
        self.copying.wake(set.label.clone());
        match result {
            Ok(Outcome::Fingerprints(found)) => {
                self.compare_fingerprints(set, &group, &BTreeMap::from_iter(found))
            }
            other => self.store().finish_activity(set, Activity::Snapshot, other.err(), |_| {}),
        }
    }

    fn compare_fingerprints(
        &mut self,
        set: &VolumeSet,
        group: &[Arc<VolumeSet>],
        found: &BTreeMap<VolumeId, Fingerprint>,
    ) {
        if group.iter().any(|it| it.copies.is_busy())
            || group.iter().filter(|it| self.evict(it)).count() > 0
        {
            return;
        }
        let fingerprint = |member: &VolumeSet| {
            let mut volumes = member.volumes.iter();
            volumes
                .try_fold(Fingerprint::default(), |sum, volume| Some(sum + *found.get(&volume.id)?))
        };
        let latest =
            |it: &VolumeSet| Some(it.copies.series.as_ref()?.taken.last()?.request.fingerprint);
        let has_data = |member: &Arc<VolumeSet>| {
            let is_empty = fingerprint(member).is_some_and(|found| found.entries == 0);
            latest(member).is_some() || !(is_empty || self.copying.automatic.is_unwritten(member))
        };
        let is_behind = |it: &Arc<VolumeSet>| {
            fingerprint(it).is_none_or(|now| latest(it).flatten() != Some(now))
                || it.copies.problems.contains_key(&Activity::Snapshot)
                || !self.is_well_placed(it)
        };
        if !group.iter().any(has_data) {
            for it in group.iter().filter(|it| it.copies.problems.contains_key(&Activity::Snapshot))
            {
                self.store().finish_activity(it, Activity::Snapshot, None, |_| {});
            }
        } else if group.iter().any(is_behind) && self.is_interval_over(set, group) {
            self.request_snapshots(set, |it| SnapshotRequest {
                fingerprint: fingerprint(it),
                ..SnapshotRequest::default()
            });
        } else if set.copies.problems.contains_key(&Activity::Thinning) {
            // Without a change, no further snapshot would bring the next attempt.
            self.store().change_series(set, |it| it.is_pruning = true);
        }
    }
}
