//! The copies of a set as clients see them.

use model::Timestamp;
use wire::volumes::{self, Activity, Problem, Protection, Step};

use super::{Lease, Phase, Purpose, Reading, Taken, Transfer};
use crate::{Attachment, Inventory, Owner, VolumeSet};

/// How much later than its time a snapshot may be there.
const SLACK_MS: i64 = 60_000;

impl Inventory {
    /// The protection of `owner`, which may be the default.
    pub fn protection_of(&self, owner: impl Into<Owner>) -> Protection {
        self.protections.get(&owner.into()).copied().unwrap_or_default()
    }

    /// Whether the snapshots of `owner` go off site.
    pub(crate) fn goes_offsite(&self, owner: &Owner) -> bool {
        let protection = self.protection_of(owner);
        protection.offsite
            || ((self.internal.has_offsite || self.internal.is_offsite_read_only)
                && !protection.onsite_only)
    }

    /// Why a set that has been used gets none of the automatic snapshots that it should.
    pub fn obstacle_of(&self, set: &VolumeSet) -> Option<&String> {
        self.obstacles.get(&set.agent).filter(|_| {
            set.is_held() && set.incarnation > 0 && self.protection_of(&set.owner).is_automatic()
        })
    }

    /// Whether the agent of a set does not answer.
    pub fn is_lost(&self, set: &VolumeSet) -> bool {
        set.copies.is_away
            || self.attachment(set).is_some_and(Attachment::is_unreachable)
            || self.observations.get(&set.label).is_some_and(|it| it.is_silent)
    }

    /// What exists of a set elsewhere, and what is under way.
    pub fn copies_of(&self, set: &VolumeSet, wall: Timestamp) -> volumes::Copies {
        let (copies, seen) =
            (&set.copies, self.observations.get(&set.label).copied().unwrap_or_default());
        let problem = |(of, (at, message)): (&Activity, &(Timestamp, String))| Problem {
            of: *of,
            at_ms: at.as_millis(),
            message: message.clone(),
        };
        let transfer = |it: &Transfer| volumes::Transfer {
            snapshot: it.purpose.snapshot(),
            app: it.owner.to_string(),
            host: it.target.as_ref().map(|(_, host)| host.to_string()).or_else(|| it.host.clone()),
            is_import: it.purpose == Purpose::Import,
            step: step_of(it),
            percent: seen.percent,
            since_ms: it.since.as_millis(),
        };
        volumes::Copies {
            protection: self.protection_of(&set.owner),
            goes_offsite: self.goes_offsite(&set.owner),
            obstacle: self.obstacle_of(set).cloned(),
            snapshots: copies.all_series().map(|it| it.taken.len()).sum(),
            latest: self.restorable(set, None).map(|it| set.show(it)),
            is_taking: copies
                .series
                .as_ref()
                .is_some_and(|it| it.wanted.is_some() || it.queued.is_some()),
            is_listing: copies.series.as_ref().is_some_and(|it| it.awaits_listing),
            doubt: set.doubt(),
            is_checking: copies
                .series
                .as_ref()
                .is_some_and(|it| it.reading.is_some_and(|it| it != Reading::List)),
            checked_ms: copies.series.as_ref().and_then(|it| it.checked_at),
            is_overdue: self.is_overdue(set, wall.as_millis()),
            is_lost: self.is_lost(set),
            is_leased: copies.lease == Lease::On,
            holds_agent: seen.is_in_the_way && !copies.is_moving(),
            transfer: copies.transfer.as_ref().map(transfer),
            problems: copies.problems.iter().map(problem).collect(),
        }
    }

    /// The snapshot with this id, or else the latest. One that has been lost with the machine does not count.
    pub(crate) fn restorable<'a>(&self, set: &'a VolumeSet, id: Option<i64>) -> Option<&'a Taken> {
        let (series, taken) = set.copies.find(id)?;
        if !self.is_lost(set) {
            return Some(taken);
        }
        let earlier =
            series.taken.iter().rev().filter(|it| id.is_none() && it.request.id < taken.request.id);
        let shared = id.is_none().then(|| self.shared_before(set, taken)).flatten();
        shared.into_iter().chain([taken]).chain(earlier).find(|it| series.outlasts(it, &set.host))
    }

    /// The snapshot before `latest`, if the machine was lost before it had stored that one of every linked volume. A
    /// database would not start on tables that are newer than its log.
    fn shared_before<'a>(&self, set: &'a VolumeSet, latest: &Taken) -> Option<&'a Taken> {
        let protection = self.protection_of(&set.owner);
        let before = set
            .copies
            .series
            .as_ref()?
            .taken
            .iter()
            .rfind(|it| it.request.id < latest.request.id)?;
        // Automatic snapshots are skipped only while nothing changes, so the one before is recent at any age.
        let is_recent = protection.every_seconds.map_or(protection.is_automatic(), |every| {
            latest.request.id - before.request.id <= 2_000 * i64::from(every) + SLACK_MS
        });
        let ends_there = |other: &VolumeSet| {
            let newest = other.copies.series.as_ref().and_then(|it| it.taken.last());
            self.protection_of(&other.owner).schedule() == protection.schedule()
                && newest.is_some_and(|it| it.request.id == before.request.id)
        };
        (is_recent && self.neighbours(set).iter().any(|it| ends_there(it))).then_some(before)
    }

    /// Whether a set gets no snapshots, since those would go off site or thin out the ones that are there.
    pub(crate) fn only_reads(&self, set: &VolumeSet) -> bool {
        self.internal.is_offsite_read_only
            && (self.goes_offsite(&set.owner)
                || set.copies.all_series().any(crate::copies::Series::is_offsite))
    }

    fn is_overdue(&self, set: &VolumeSet, now: i64) -> bool {
        let every = self.protection_of(&set.owner).every_seconds.filter(|_| set.is_held());
        let Some((series, every)) = set.copies.series.as_ref().zip(every) else { return false };
        let newest = series.taken.last().map_or(series.since.as_millis(), |it| it.request.id);
        // A schedule that is new, or an instance that is back, gets the time for one attempt.
        let has_just_begun = series.wanted.as_ref().is_some_and(|it| now - it.id < SLACK_MS)
            && !set.copies.problems.contains_key(&Activity::Snapshot);
        self.attachment(set).is_some()
            && !self.only_reads(set)
            && !has_just_begun
            && now - newest > 2_000 * i64::from(every) + SLACK_MS
    }
}

impl VolumeSet {
    /// Newest first.
    pub fn snapshots(&self) -> Vec<volumes::Snapshot> {
        self.copies
            .all_series()
            .flat_map(|it| it.taken.iter().rev())
            .map(|it| self.show(it))
            .collect()
    }

    /// Whether only its own machine has its latest snapshot, as on a lone agent, or after a move to the holder.
    pub(crate) fn is_exposed(&self) -> bool {
        self.copies.find(None).is_some_and(|(series, it)| !series.outlasts(it, &self.host))
    }

    fn show(&self, taken: &Taken) -> volumes::Snapshot {
        let series = self.copies.find(Some(taken.request.id)).into_iter();
        let holders = series.flat_map(|(it, _)| it.holders_of(taken));
        volumes::Snapshot {
            id: taken.request.id,
            is_manual: taken.request.is_manual,
            user: taken.request.user.clone(),
            added_bytes: taken.added_bytes,
            pause_ms: taken.pause_ms,
            hosts: holders
                .filter(|it| it.host != self.host)
                .map(|it| it.host.to_string())
                .collect(),
            is_offsite: taken.is_offsite(),
        }
    }
}

fn step_of(transfer: &Transfer) -> Step {
    match transfer.phase {
        _ if transfer.target.is_none() => Step::Placing,
        Phase::Ready => Step::Finishing,
        Phase::Stop => Step::Stopping,
        Phase::SendRest | Phase::Fill if transfer.purpose == Purpose::Move => Step::Finishing,
        Phase::Open | Phase::Send | Phase::Fetch | Phase::SendRest | Phase::Fill => Step::Copying,
    }
}
