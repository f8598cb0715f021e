//! Takes the snapshots of a set, by its schedule or on request, and thins out the old ones.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use model::copying::{Job, Order, Outcome, Place, Room, Stored, Tags};
use wire::volumes::Activity;

use crate::VolumeSet;
use crate::copies::pacing::{RETRY, Urgency};
use crate::copies::{Duty, Reading, Series, SnapshotRequest, Taken, thinning};
use crate::parts::Timer;
use crate::volumes::handlers::SnapshotHandler;

const SUSPECT: &str = "the last check of its repositories has failed, so this snapshot may not be restorable; run `ekiden volume \
    verify`, and if that fails too, take a snapshot with --new_repository";
/// The longest pause of a snapshot that nobody has asked for.
const AUTOMATIC_PAUSE_SECONDS: u32 = 1;
/// The agent keeps its staging folder for twice as long, unless the disk fills.
const AUTOMATIC_STAGING: Duration = Duration::from_secs(12 * 3_600);
/// A first snapshot of a volume that is younger than this shows it before its program has set it up.
const BLANK_MS: i64 = 60_000;
/// The second then follows after so long, and not only after a day.
const SECOND_SNAPSHOT_DELAY: Duration = Duration::from_secs(900);
/// Pruning reads the whole index, so frequent schedules do it only for so many snapshots at a time.
const PRUNED_TOGETHER: u32 = 8;
const FREQUENT_SECONDS: u32 = 1_800;
/// How often a snapshot looks whether one of a linked volume has ended without a job.
const TURN_POLL: Duration = Duration::from_secs(5);

impl SnapshotHandler<'_> {
    /// See [`crate::Volumes::offsite_moved`].
    pub(in crate::volumes) fn offsite_moved(&mut self) {
        for set in Vec::from_iter(self.sets.all().cloned()) {
            let is_concerned = set.is_held() && self.inventory.goes_offsite(&set.owner);
            if is_concerned && set.copies.series.as_ref().is_some_and(|it| it.queued.is_none()) {
                // A queued request waits for a transfer or another snapshot, and outlasts a failover.
                let request =
                    SnapshotRequest { id: self.cx.wall.as_millis(), ..SnapshotRequest::default() };
                self.store().change_series(&set, |it| it.queued = Some(request));
            }
        }
    }

    pub(super) fn begin_due_snapshot(&mut self, set: &VolumeSet) {
        let is_usable = set.is_held()
            && set.is_confirmed
            && !self.inventory.is_lost(set)
            && !self.inventory.only_reads(set);
        if let Some(queued) = set.copies.series.as_ref().and_then(|it| it.queued.as_ref()) {
            return self.request_snapshot(set, queued.clone());
        }
        if self.advance_automatic(set) {
            return;
        }
        let Some(wait) = self.next_snapshot_after(set).filter(|_| is_usable) else { return };
        let last = set.copies.series.as_ref().map(|it| it.last_id);
        if last.is_none_or(|it| self.jobs().has_elapsed(&set.label, it, wait))
            && self.in_step_with(set).iter().all(|it| !it.copies.is_busy())
        {
            self.request_snapshots(set, |_| SnapshotRequest::default());
        }
    }

    /// The linked volumes with the same schedule. A database may have its log on one and its tables on another, so their
    /// snapshots have to show the same moment.
    pub(super) fn in_step_with(&self, set: &VolumeSet) -> Vec<Arc<VolumeSet>> {
        let schedule = |it: &VolumeSet| self.inventory.protection_of(&it.owner).schedule();
        // A manual request for an ordinary volume may come from a deployer, so it must not copy a path of the machine.
        let is_ordinary_request =
            set.folder.is_none() && self.inventory.protection_of(&set.owner).manual_only;
        let mut all = self.inventory.neighbours(set);
        all.retain(|it| {
            schedule(it) == schedule(set)
                && !(is_ordinary_request && it.folder.is_some())
                && self.inventory.check_usable(it).is_ok()
                && !self.inventory.only_reads(it)
        });
        all
    }

    /// Asks for a snapshot of `set` and of those that are in step with it. The requests get one id.
    pub(super) fn request_snapshots(
        &mut self,
        set: &VolumeSet,
        request: impl Fn(&VolumeSet) -> SnapshotRequest,
    ) {
        let others = self.in_step_with(set);
        let all = || others.iter().map(|it| &**it).chain([set]);
        let earliest = all().flat_map(|it| &it.copies.series).map(|it| it.last_id + 1);
        let id = earliest.fold(self.cx.wall.as_millis(), i64::max);
        all().for_each(|it| self.request_snapshot(it, SnapshotRequest { id, ..request(it) }));
    }

    /// How long after the last attempt another is due, if ever.
    fn next_snapshot_after(&self, set: &VolumeSet) -> Option<Duration> {
        let every = self.inventory.protection_of(&set.owner).every_seconds;
        let every = every.map(|it| Duration::from_secs(it.into()));
        let Some(series) = &set.copies.series else { return every };
        let is_exposed = set.is_exposed() && !self.is_alone(set);
        let is_everywhere = !self.inventory.goes_offsite(&set.owner)
            || series.taken.last().is_some_and(Taken::is_offsite);
        let is_complete = is_everywhere
            && self.inventory.attachment(set).is_none()
            && series.complete_up_to == Some(set.incarnation);
        let age = series.last_id - set.created_at.as_millis();
        let is_blank = series.taken.len() == 1 && age < BLANK_MS;
        match (is_exposed, series.has_failed()) {
            (true, false) => Some(Duration::ZERO),
            (true, true) => Some(every.map_or(RETRY, |it| it.min(RETRY))),
            (false, _) if is_complete => None,
            (false, true) => every.map(|it| it.min(RETRY)),
            (false, false) if is_blank => every.map(|it| it.min(SECOND_SNAPSHOT_DELAY)),
            (false, false) => every,
        }
    }

    pub(super) fn request_snapshot(&mut self, set: &VolumeSet, request: SnapshotRequest) {
        let (wall, known) = (self.cx.wall, set.copies.series.clone());
        let mut series = known.unwrap_or_else(|| Series {
            id: self.entropy.random_uuid(),
            since: wall,
            ..Series::default()
        });
        let after_run = self.inventory.attachment(set).is_none().then_some(set.incarnation);
        let request =
            SnapshotRequest { id: request.id.max(series.last_id + 1), after_run, ..request };
        if series.wanted.is_some() || series.reading.is_some() {
            // The snapshot under way may lack what was written just before this request.
            let SnapshotRequest { is_manual, precedes_sync, .. } =
                series.queued.take().unwrap_or_default();
            let (is_manual, precedes_sync) =
                (is_manual || request.is_manual, precedes_sync || request.precedes_sync);
            series.queued = Some(SnapshotRequest { is_manual, precedes_sync, ..request });
        } else {
            (series.last_id, series.wanted, series.queued) = (request.id, Some(request), None);
        }
        self.store().change_copies(set, |it| it.series = Some(series));
    }

    /// Goes on with the pruning, the snapshot or the reading that is under way.
    pub(super) fn advance_series(&mut self, set: &VolumeSet) {
        let Some(series) = &set.copies.series else { return };
        if series.reading == Some(Reading::List) {
            return self.list_snapshots(set, series);
        }
        if self.inventory.is_lost(set) || !set.is_held() {
            let problem = series
                .wanted
                .as_ref()
                .filter(|_| set.is_held())
                .map(|_| format!("the agent {} is lost", set.host));
            let unreported = self.unreported_places(set, series);
            let mut series = Series {
                wanted: None,
                queued: None,
                reading: None,
                is_pruning: false,
                awaits_listing: series.awaits_listing || !unreported.is_empty(),
                ..series.clone()
            };
            series.unlisted.retain(|it| !unreported.contains(it));
            series.unlisted.extend(unreported);
            return self.store().finish_activity(set, Activity::Snapshot, problem, |it| {
                it.series = it.former.take().or(Some(series))
            });
        }
        match &series.wanted {
            _ if self.inventory.only_reads(set) && series.reading.is_none() => {
                self.store().change_series(set, |it| {
                    (it.wanted, it.queued, it.is_pruning) = Default::default()
                });
            }
            _ if series.is_pruning => self.prune(set, series),
            Some(request) => self.take_snapshot(set, series, request),
            None => self.run_check(set, series),
        }
    }

    /// The holders that may have the snapshot under way. Its agent reports only after the upload off site, which can take
    /// hours.
    fn unreported_places(&self, set: &VolumeSet, series: &Series) -> Vec<Place> {
        let mut places = self.places(set, series);
        let has_begun =
            |request| self.copying.job_status(&set.agent, &take_id(series, request)).is_some();
        let is_uploading =
            places.pop() == Some(Place::Offsite) && series.wanted.as_ref().is_some_and(has_begun);
        // If a linked volume lacks this snapshot, using it would restore the two to different moments.
        let lacks_it = |it: &Series| it.last_id == series.last_id && it.base != Some(it.last_id);
        let is_last =
            !self.inventory.neighbours(set).iter().flat_map(|it| &it.copies.series).any(lacks_it);
        if is_uploading && is_last && set.is_held() { places } else { Vec::new() }
    }

    /// Where new snapshots go.
    fn places(&self, set: &VolumeSet, series: &Series) -> Vec<Place> {
        let active = series.holders.iter().filter(|it| matches!(it.duty, Duty::Active { .. }));
        let offsite = self.inventory.goes_offsite(&set.owner).then_some(Place::Offsite);
        active.filter_map(|it| it.place.clone()).chain(offsite).collect()
    }

    fn take_snapshot(&mut self, set: &VolumeSet, series: &Series, request: &SnapshotRequest) {
        let id = take_id(series, request);
        let has_begun = self.copying.job_status(&set.agent, &id).is_some();
        // Linked volumes take turns, the oldest request first: the end of one pause would end the other too.
        let (others, turn) = (self.inventory.neighbours(set), (request.id, &set.label));
        let requested = |other: &VolumeSet| {
            let Some(series) = &other.copies.series else { return [None, None] };
            [&series.wanted, &series.queued].map(|request| Some(request.as_ref()?.id))
        };
        let is_first =
            |it: &Arc<VolumeSet>| requested(it)[0].is_some_and(|id| (id, &it.label) < turn);
        if !has_begun && (!self.has_holders(set, series) || others.iter().any(is_first)) {
            self.cx.timers.arm_by(self.cx.now + TURN_POLL, Timer::Copies(set.label.clone()));
            return;
        }
        let to = self.places(set, series);
        let result = if to.is_empty() {
            Err(self.copying.state(&set.label).refusal.take().unwrap_or_else(|| {
                "no other agent can hold the snapshot; add one, or use an off-site repository"
                    .to_owned()
            }))
        } else {
            let with = others.iter().filter(|it| requested(it).contains(&Some(request.id)));
            let job =
                self.take_job(set, (series, request), to, &Vec::from_iter(with.map(|it| &**it)));
            let Some(result) = self.jobs().run_job(&set.label, (&set.agent, &set.host), job) else {
                return;
            };
            result
        };
        let work_ms = self.jobs().work_time(&set.label).as_millis().try_into().unwrap_or(u64::MAX);
        let mut series = Series { wanted: None, work_ms, ..series.clone() };
        let problem = match result {
            Ok(Outcome::Copied { pause_ms, copies }) => {
                let taken = Taken {
                    request: request.clone(),
                    added_bytes: 0,
                    pause_ms,
                    copies: Vec::new(),
                };
                self.record_snapshot(set, &mut series, taken, copies)
            }
            other => other.err(),
        };
        // A snapshot refers to the data of earlier ones, and so shares their damage.
        let is_suspect =
            set.copies.former.is_none() && set.copies.problems.contains_key(&Activity::Check);
        let problem = problem.or_else(|| is_suspect.then(|| SUSPECT.to_owned()));
        self.remove_empty_holders(&mut series);

        let is_renewed = set.copies.former.is_some() && problem.is_none();
        if let Some(former) = set.copies.former.clone() {
            let dropped = if is_renewed { former } else { std::mem::replace(&mut series, former) };
            dropped
                .holders
                .iter()
                .for_each(|it| self.store().discard(&it.agent, &dropped.id, None));
        }
        self.store().finish_activity(set, Activity::Snapshot, problem, |it| {
            (it.series, it.former) = (Some(series), None);
            it.problems.retain(|of, _| !is_renewed || *of == Activity::Lease);
        });
    }

    /// The job that takes the snapshot `request` of `set`, and clones the sets `with` it.
    fn take_job(
        &self,
        set: &VolumeSet,
        (series, request): (&Series, &SnapshotRequest),
        to: Vec<Place>,
        with: &[&VolumeSet],
    ) -> Job {
        let protection = self.inventory.protection_of(&set.owner);
        let is_automatic = self.automatic_bytes(set).is_some();
        let order = Order::Take {
            to,
            snapshot: request.id,
            max_pause_seconds: if is_automatic {
                AUTOMATIC_PAUSE_SECONDS
            } else {
                protection.max_pause_seconds
            },
            next_in_seconds: match protection.every_seconds {
                None if is_automatic => {
                    let rest = Urgency::Routine.rest(Duration::from_millis(series.work_ms));
                    rest.max(AUTOMATIC_STAGING).as_secs().try_into().unwrap_or(u32::MAX)
                }
                every => every.unwrap_or(0),
            },
            tags: Tags {
                app: set.owner.to_string(),
                generation: set.lineage.generation,
                is_manual: request.is_manual,
            },
            with: with.iter().flat_map(|it| &it.volumes).map(|it| it.id.clone()).collect(),
        };
        let bytes = with.iter().chain([&set]).filter_map(|it| self.automatic_bytes(it)).sum();
        Job {
            automatic_bytes: is_automatic.then_some(bytes),
            ..super::job(take_id(series, request), &series.id, Some(set), order)
        }
    }

    /// Adds a snapshot if it has arrived anywhere, and returns what is wrong with its copies.
    fn record_snapshot(
        &self,
        set: &VolumeSet,
        series: &mut Series,
        mut taken: Taken,
        copies: Vec<(Place, Result<Stored, String>)>,
    ) -> Option<String> {
        let (protection, mut problems) = (self.inventory.protection_of(&set.owner), Vec::new());
        let holders = copies.iter().filter(|(place, _)| *place != Place::Offsite).count();
        if holders < protection.copies as usize {
            problems.push(format!("{} copies are wanted, but only {holders} other agents can hold one; add agents, or lower `copies`", protection.copies));
        }
        for (place, stored) in copies {
            for holder in series.holders.iter_mut().filter(|it| it.place.as_ref() == Some(&place)) {
                if let Duty::Active { failing_since } = &mut holder.duty {
                    *failing_since = stored.is_err().then(|| failing_since.unwrap_or(self.cx.wall));
                }
            }
            match stored {
                Ok(Stored { parts, added_bytes, is_first }) => {
                    series
                        .taken
                        .iter_mut()
                        .filter(|_| is_first)
                        .for_each(|it| it.copies.retain(|(at, _)| *at != place));
                    series.unlisted.retain(|it| !is_first || *it != place);
                    taken.added_bytes = taken.added_bytes.max(added_bytes);
                    taken.copies.push((place, parts));
                }
                Err(problem) => {
                    problems.push(format!("no copy could be stored in {place}: {problem}"))
                }
            }
        }
        if !taken.copies.is_empty() {
            (series.base, series.complete_up_to) =
                (Some(taken.request.id), taken.request.after_run);
            series.taken.retain(|it| !it.copies.is_empty());
            series.taken.push(taken);
            let mut kept = thinning::survivors(series.taken.iter().rev().map(|it| &it.request));
            // While the other agents are away, the newer snapshots are only on the volume's own machine.
            let elsewhere = series.taken.iter().rfind(|it| series.outlasts(it, &set.host));
            kept.extend(elsewhere.map(|it| it.request.id));
            // A transfer that waits for this snapshot to end may want an older one.
            let awaited = set.copies.transfer.as_ref().and_then(|it| it.purpose.snapshot());
            for thinned in series.taken.extract_if(.., |it| {
                !kept.contains(&it.request.id) && awaited != Some(it.request.id)
            }) {
                series.unpruned += 1;
                series.unwanted.add(thinned.copies);
            }
            let is_frequent = protection.is_automatic()
                || protection.every_seconds.is_some_and(|it| it < FREQUENT_SECONDS);
            series.is_pruning = set.copies.transfer.is_none()
                && (series.unpruned >= if is_frequent { PRUNED_TOGETHER } else { 1 }
                    || (protection.is_automatic()
                        && set.copies.problems.contains_key(&Activity::Thinning)));
        }
        (!problems.is_empty()).then(|| problems.join("; "))
    }

    fn prune(&mut self, set: &VolumeSet, series: &Series) {
        let newest = series.taken.last();
        let crowded =
            series.holders.iter().filter(|it| self.inspections.room_of(&it.agent) != Room::Ample);
        let automatic_bytes = crowded.clone().next().map(|_| 0);
        let at = newest.iter().flat_map(|it| &it.copies).map(|(at, _)| at);
        let at = BTreeSet::from_iter(at.chain(crowded.flat_map(|it| &it.place)).cloned());
        let at = Vec::from_iter(at);
        let mut elsewhere = series.unwanted.clone();
        let job = super::job(
            format!("{}/thin-{}-{}", series.id, series.last_id, series.unwanted.len()),
            &series.id,
            Some(set),
            Order::Thin { forget: elsewhere.take(&at), at, up_to: 0, keep: Vec::new() },
        );
        if let Some(result) =
            self.jobs().run_job(&set.label, (&set.agent, &set.host), Job { automatic_bytes, ..job })
        {
            // What a failure leaves goes with the next pruning.
            let unwanted = if result.is_ok() { elsewhere } else { series.unwanted.clone() };
            let series = Series { is_pruning: false, unpruned: 0, unwanted, ..series.clone() };
            self.store().finish_activity(set, Activity::Thinning, result.err(), |it| {
                it.series = Some(series)
            });
        }
    }
}

fn take_id(series: &Series, request: &SnapshotRequest) -> String {
    format!("{}/take-{}", series.id, request.id)
}
