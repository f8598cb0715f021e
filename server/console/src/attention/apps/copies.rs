//! The concerns about the copies of an app's data: a lost machine, what has failed or is overdue, and moves.

use std::collections::BTreeSet;

use marathon_core::snapshot::App;
use volumes_core::VolumeSet;
use wire::attention::{Cause, Concern, Fix, Severity};
use wire::volumes::{Activity, Copies, State, Step};

use super::{Diagnosis, raw, subject};

/// How long a move may look for room before it counts as stuck.
const PLACING_MS: u64 = 10_000;
/// How long a failed move or restore is listed. It has changed nothing, and nobody may want to try it again.
const TRANSFER_FAILURE_MS: u64 = 15 * 60_000;

impl Diagnosis<'_> {
    pub(super) fn homes(&self, app: &App) -> Vec<(&VolumeSet, Copies)> {
        let wall = self.snapshot.wall(self.now);
        let held = self.snapshot.volumes.of(app.definition.spec.id()).filter(|it| it.is_held());
        held.map(|it| (&**it, self.snapshot.volumes.copies_of(it, wall))).collect()
    }

    /// An instance that should run, and whose machine does not answer. One that waits for a decision comes first.
    pub(super) fn lost_volume(&self, app: &App) -> Option<Concern> {
        let lost = self.homes(app).into_iter().filter(|(home, copies)| {
            // An instance whose lease has run out is dead, although the master may still call it running.
            let state = self.snapshot.volumes.state_of(home);
            copies.is_lost
                && (state == State::Waiting || (state == State::InUse && copies.is_leased))
        });
        let Some((home, copies)) = lost.min_by_key(|(_, copies)| copies.transfer.is_some()) else {
            return self.doubted_volume(app);
        };
        let (host, is_restoring) = (home.host.to_string(), copies.transfer.is_some());
        let restorable = home.volumes.first().filter(|_| copies.latest.is_some() && !is_restoring);
        let restore = restorable.map(|it| Fix::Restore { volume: it.uuid().to_owned() });
        let fixes = restore
            .into_iter()
            .chain([Fix::SeeVolumes { schedule: None, host: host.clone() }])
            .collect();
        let cause = Cause::VolumeLost { host, snapshot_ms: taken(&copies), is_restoring };
        Some(Concern { fixes, ..Concern::new(Severity::Critical, subject(app), cause) })
    }

    /// The latest failure of each kind, an overdue snapshot that none of them explains, and the moves.
    pub(crate) fn copies(&self, app: &App) -> Vec<Concern> {
        let homes = self.homes(app);
        let warning = |home: &VolumeSet, cause| Concern {
            fixes: vec![Fix::SeeVolumes { schedule: None, host: home.host.to_string() }],
            ..Concern::new(Severity::Warning, subject(app), cause)
        };
        let problems =
            homes.iter().flat_map(|(home, it)| it.problems.iter().map(move |it| (home, it)));
        let (mut problems, mut kinds) = (problems.collect::<Vec<_>>(), BTreeSet::new());
        problems.sort_by_key(|(_, it)| std::cmp::Reverse(it.at_ms));
        problems.retain(|(_, it)| {
            let is_transfer = matches!(it.of, Activity::Move | Activity::Restore);
            let is_stale =
                is_transfer && self.now_ms > it.at_ms.unsigned_abs() + TRANSFER_FAILURE_MS;
            !is_stale && kinds.insert(it.of)
        });
        let failed = problems.into_iter().map(|(home, it)| Concern {
            since_ms: Some(it.at_ms.unsigned_abs()),
            raw: raw(&it.message),
            ..warning(home, Cause::CopyFailed { of: it.of, host: home.host.to_string() })
        });
        let overdue = homes.iter().find(|(_, it)| it.is_overdue && !it.is_lost);
        let overdue = overdue.filter(|_| !kinds.contains(&Activity::Snapshot));
        let overdue = overdue.map(|(home, it)| {
            warning(home, Cause::SnapshotOverdue { is_unscheduled: false, snapshot_ms: taken(it) })
        });
        // A row for a host says that the app is leaving it, which is not so while another instance stays.
        let mut hosts: BTreeSet<_> =
            homes.iter().filter(|it| it.1.holds_agent).map(|it| &it.0.host).collect();
        let moves = homes.iter().filter_map(|(home, copies)| {
            let transfer = copies.transfer.as_ref().filter(|it| it.snapshot.is_none())?;
            let since = transfer.since_ms.unsigned_abs();
            let is_stuck = transfer.step == Step::Placing && self.now_ms > since + PLACING_MS;
            hosts.insert(&home.host).then(|| Concern {
                severity: if is_stuck { Severity::Warning } else { Severity::Notice },
                since_ms: Some(since),
                ..warning(
                    home,
                    Cause::Moving { host: home.host.to_string(), to: transfer.host.clone() },
                )
            })
        });
        failed.chain(overdue).chain(moves).chain(self.uncopied(app)).collect()
    }
}

fn taken(copies: &Copies) -> Option<u64> {
    copies.latest.as_ref().map(|it| it.id.unsigned_abs())
}
