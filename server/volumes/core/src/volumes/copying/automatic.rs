//! Takes snapshots of the volumes that have no schedule, whenever they have changed.
//!
//! Looking for changes pauses nothing and stores nothing. A snapshot remembers the fingerprint from before it began, so a
//! write during the snapshot counts as a change.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use model::content::messages::{Seeded, Writes};
use model::copying::{Fingerprint, Job, Order, Outcome};
use model::{AgentId, InstanceId, Instant, VolumeId, VolumePath};
use wire::volumes::Activity;

use crate::copies::pacing::{SOON, Urgency};
use crate::copies::{Series, SnapshotRequest};
use crate::parts::Timer;
use crate::{Context, VolumeSet, Volumes};

#[derive(Debug, Default)]
pub(super) struct Automatic {
    watches: BTreeMap<InstanceId, Watch>,
    /// On each agent, the volumes that have only the files of their trees. The store has those.
    unwritten: BTreeMap<AgentId, BTreeSet<VolumeId>>,
}

/// The looks of this leader at one set.
#[derive(Debug, Clone, Copy)]
enum Watch {
    /// There has been none since then. A program that has just started gets some time to set up its data.
    New(Instant),
    /// The one with this id is under way.
    Looking(u64),
    /// The last has ended then, after so much work.
    Resting(Instant, Duration),
}

impl Automatic {
    pub(super) fn forget(&mut self, label: &InstanceId) {
        self.watches.remove(label);
    }

    /// Whether `set` gets automatic snapshots now.
    pub(super) fn is_watching(&self, set: &VolumeSet) -> bool {
        self.watches.contains_key(&set.label)
    }

    fn is_looking_at(&self, set: &VolumeSet) -> bool {
        matches!(self.watches.get(&set.label), Some(Watch::Looking(_)))
    }

    fn is_unwritten(&self, set: &VolumeSet) -> bool {
        let unwritten = self.unwritten.get(&set.agent);
        unwritten.is_some_and(|all| set.volumes.iter().all(|it| all.contains(&it.id)))
    }
}

impl Volumes {
    /// `agent` has said which of its volumes with trees a program has written to.
    pub fn note_writes(&mut self, cx: &mut Context, agent: &AgentId, reported: &[Seeded]) {
        let unwritten = reported.iter().filter(|it| it.state != Writes::Some);
        let unwritten = BTreeSet::from_iter(unwritten.map(|it| it.id.clone()));
        if unwritten.is_empty() {
            self.copying.automatic.unwritten.remove(agent);
        } else {
            self.copying.automatic.unwritten.insert(agent.clone(), unwritten);
        }
        self.settle_given_up(cx, agent, reported);
    }

    /// Has a written folder copied before a deploy changes it. If that fails, the deploy goes on, and the failure needs attention.
    pub(in crate::volumes) fn save_before_sync(&mut self, cx: &mut Context, path: &VolumePath) {
        let Some(set) = self.inventory.held_by(path).cloned() else { return };
        let is_written = set.incarnation > 0 && !self.copying.automatic.is_unwritten(&set);
        let is_wanted =
            !self.inventory.protection_of(path).manual_only && !set.copies.holds_up_sync();
        if is_written && is_wanted && self.can_copy(&set) {
            self.request_snapshots(cx, &set, |it| SnapshotRequest {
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
    pub(super) fn advance_automatic(&mut self, cx: &mut Context, set: &VolumeSet) -> bool {
        if !(self.inventory.protection_of(&set.owner).is_automatic() && self.can_copy(set)) {
            self.copying.automatic.forget(&set.label);
            return false;
        }
        self.watch_holders(cx, set);
        let watches = &mut self.copying.automatic.watches;
        let watch = *watches.entry(set.label.clone()).or_insert(Watch::New(cx.now));
        let due = match watch {
            Watch::Looking(id) => {
                self.look(cx, set, id);
                return true;
            }
            Watch::New(since) => since + SOON,
            Watch::Resting(since, work) if self.is_crowding(set) => {
                since + Urgency::Unprotected.rest(work)
            }
            Watch::Resting(since, work) => since + self.urgency(cx, set).rest(work),
        };
        if cx.now < due {
            cx.timers.arm_by(due, Timer::Copies(set.label.clone()));
        } else if self.may_look(cx, set) {
            let id = self.env.entropy.next_u64();
            self.copying.automatic.watches.insert(set.label.clone(), Watch::Looking(id));
            self.look(cx, set, id);
        }
        true
    }

    fn urgency(&self, cx: &Context, set: &VolumeSet) -> Urgency {
        let has_problem = set.copies.problems.contains_key(&Activity::Snapshot);
        let series = set.copies.series.as_ref();
        let failed = Urgency::Failed(series.map_or(Duration::MAX, |it| {
            let since = it.taken.last().map_or(it.since.as_millis(), |it| it.request.id);
            Duration::from_millis(it.last_id.abs_diff(since))
        }));
        let Some(latest) = series.and_then(|it| it.taken.last()) else {
            return if has_problem { failed } else { Urgency::Unprotected };
        };
        let mut holders = series.into_iter().flat_map(|it| it.holders_of(latest));
        let is_at_risk = set.is_exposed()
            || (self.inspections.is_complete && holders.any(|it| !self.is_good_holder(&it.agent)));
        let lacks_a_place = (is_at_risk && !self.is_well_placed(cx, set))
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
    pub(super) fn is_well_placed(&self, cx: &Context, set: &VolumeSet) -> bool {
        let Some(series) = &set.copies.series else { return false };
        let Some(latest) = series.taken.last() else { return false };
        let wanted = self.inventory.protection_of(&set.owner).copies as usize;
        let others = series.holders_of(latest).filter(|it| it.host != set.host);
        let good = others.filter(|it| self.is_good_holder(&it.agent)).count();
        good >= self.good_hosts(cx, set).take(wanted).count()
            && (latest.is_offsite() || !self.inventory.goes_offsite(&set.owner))
    }

    /// `set` and those that get their snapshots with it.
    fn group_of(&self, set: &VolumeSet) -> Vec<Arc<VolumeSet>> {
        let mut all = self.in_step_with(set);
        all.extend(self.set(&set.label));
        all
    }

    fn may_look(&mut self, cx: &mut Context, set: &VolumeSet) -> bool {
        if self.copying.automatic.is_unwritten(set) && set.copies.series.is_none() {
            return false;
        }
        let group = self.group_of(set);
        group.iter().all(|it| !it.copies.is_busy() && !self.copying.automatic.is_looking_at(it))
            && (self.is_crowding(set) || self.has_rested(cx, set, &group))
    }

    /// Whether the last snapshot of `group` is long enough ago for what `set` needs.
    fn has_rested(&mut self, cx: &mut Context, set: &VolumeSet, group: &[Arc<VolumeSet>]) -> bool {
        let all = || group.iter().flat_map(|it| &it.copies.series);
        let urgency = self.urgency(cx, set);
        // A snapshot that goes to a safer place is taken only once, however long it takes.
        let counted = all().filter(|_| urgency != Urgency::Unprotected);
        let work = Duration::from_millis(counted.map(|it| it.work_ms).fold(0, u64::saturating_add));
        let (last, rest) = (all().map(|it| it.last_id).max(), urgency.rest(work));
        last.is_none_or(|it| self.has_waited(cx, &set.label, it, rest))
    }

    fn look(&mut self, cx: &mut Context, set: &VolumeSet, id: u64) {
        let group = self.group_of(set);
        // Every job names a repository, also one that opens none.
        let job = Job {
            volumes: group.iter().flat_map(|it| &it.volumes).map(|it| it.id.clone()).collect(),
            ..super::job(format!("look-{id}"), "none", None, Order::Fingerprint)
        };
        let Some(result) = self.pursue(cx, &set.label, (&set.agent, &set.host), job) else {
            return;
        };
        let rest = Watch::Resting(cx.now, self.work_time(cx, &set.label));
        self.copying.automatic.watches.extend(group.iter().map(|it| (it.label.clone(), rest)));
        // That ends the job, and sets the timer for the next look.
        self.copying.wake(set.label.clone());
        match result {
            Ok(Outcome::Fingerprints(found)) => {
                self.looked(cx, set, &group, &BTreeMap::from_iter(found))
            }
            other => self.conclude(cx, set, Activity::Snapshot, other.err(), |_| {}),
        }
    }

    fn looked(
        &mut self,
        cx: &mut Context,
        set: &VolumeSet,
        group: &[Arc<VolumeSet>],
        found: &BTreeMap<VolumeId, Fingerprint>,
    ) {
        if group.iter().any(|it| it.copies.is_busy())
            || group.iter().filter(|it| self.evict(cx, it)).count() > 0
        {
            return;
        }
        let fingerprint = |it: &VolumeSet| {
            it.volumes
                .iter()
                .try_fold(Fingerprint::default(), |all, it| Some(all + *found.get(&it.id)?))
        };
        let latest =
            |it: &VolumeSet| Some(it.copies.series.as_ref()?.taken.last()?.request.fingerprint);
        let has_data = |it: &Arc<VolumeSet>| {
            let is_empty = fingerprint(it).is_some_and(|it| it.entries == 0);
            latest(it).is_some() || !(is_empty || self.copying.automatic.is_unwritten(it))
        };
        let is_behind = |it: &Arc<VolumeSet>| {
            fingerprint(it).is_none_or(|now| latest(it).flatten() != Some(now))
                || it.copies.problems.contains_key(&Activity::Snapshot)
                || !self.is_well_placed(cx, it)
        };
        if !group.iter().any(has_data) {
            for it in group.iter().filter(|it| it.copies.problems.contains_key(&Activity::Snapshot))
            {
                self.conclude(cx, it, Activity::Snapshot, None, |_| {});
            }
        } else if group.iter().any(is_behind) && self.has_rested(cx, set, group) {
            self.request_snapshots(cx, set, |it| SnapshotRequest {
                fingerprint: fingerprint(it),
                ..SnapshotRequest::default()
            });
        } else if set.copies.problems.contains_key(&Activity::Thinning) {
            // Without a change, no further snapshot would bring the next attempt.
            self.change_series(cx, set, |it| it.is_pruning = true);
        }
    }
}
