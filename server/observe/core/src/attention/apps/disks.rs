//! The concerns about what disks have: a volume that may not be used, writes in one place only, and data without a copy.

use marathon_core::snapshot::App;
use volumes_core::{Lifecycle, VolumeSet};
use wire::attention::{Cause, Concern, Fix, Severity, Subject};
use wire::volumes::{Copies, Doubt, Reason, State};

use super::{Diagnosis, subject};
use crate::attention::millis;

impl Diagnosis<'_> {
    pub(super) fn doubted_volume(&self, app: &App) -> Option<Concern> {
        self.doubted_among(&subject(app), &self.homes(app))
    }

    pub(super) fn doubted_among(
        &self,
        subject: &Subject,
        homes: &[(&VolumeSet, Copies)],
    ) -> Option<Concern> {
        let doubted = homes.iter().filter_map(|(set, copies)| {
            let doubt = copies.doubt.filter(|_| copies.transfer.is_none())?;
            let severity = match (doubt, self.snapshot.volumes.state_of(set)) {
                (Doubt::Unheard, State::InUse | State::Suspended) => Severity::Notice,
                (_, State::Suspended) => Severity::Warning,
                _ => Severity::Critical,
            };
            let host = set.host.to_string();
            let restorable =
                uuid(set).filter(|_| copies.latest.is_some() && doubt != Doubt::Unheard);
            let mut fixes = vec![Fix::SeeVolumes { schedule: None, host: host.clone() }];
            fixes.extend(restorable.map(|volume| Fix::Restore { volume }));
            let cause = Cause::VolumeDoubted { host, doubt };
            Some(Concern { fixes, ..Concern::new(severity, subject.clone(), cause) })
        });
        doubted.min_by_key(|it| it.severity)
    }

    /// The app of such a set may not exist.
    pub fn left_over(&self, set: &VolumeSet) -> Option<Concern> {
        let (host, volume, since) = match (set.lifecycle, &set.disk.twin) {
            (Lifecycle::Kept { reason: Reason::Found | Reason::Lost, since, .. }, _) => {
                (set.host.to_string(), uuid(set), Some(since))
            }
            // Until the first agent has shown that it is alive, the disk may only have moved.
            (_, Some((_, host))) if set.disk.written == set.disk.revision => {
                (host.to_string(), None, None)
            }
            _ => return None,
        };
        let app = self.snapshot.volumes.shown_under(&set.owner);
        let absent = || Subject::App { id: app.to_string(), running: 0, wanted: 0 };
        let subject = self.snapshot.apps.get(app).map_or_else(absent, |it| subject(it));
        let fixes = Vec::from_iter(since.map(|_| Fix::SeeKeptVolumes { host: host.clone() }));
        let snapshot_ms = set.copies.forked_at.map(i64::unsigned_abs);
        let cause = Cause::VolumeLeftOver { host, volume, snapshot_ms };
        Some(Concern {
            fixes,
            since_ms: since.map(millis),
            ..Concern::new(Severity::Warning, subject, cause)
        })
    }
}

/// With a schedule, a missing snapshot is overdue instead.
pub(super) fn uncopied(subject: &Subject, homes: &[(&VolumeSet, Copies)]) -> Option<Concern> {
    let (set, _) = homes.iter().find(|(set, it)| {
        let is_usable =
            set.is_confirmed && set.incarnation > 0 && !it.is_lost && it.doubt.is_none();
        is_usable && it.snapshots == 0 && !it.is_taking && it.protection.every_seconds.is_none()
    })?;
    let fixes = vec![Fix::SeeVolumes { schedule: uuid(set), host: set.host.to_string() }];
    let cause = Cause::SnapshotOverdue { is_unscheduled: true, snapshot_ms: None };
    Some(Concern {
        fixes,
        raw: set.owner.path().map(ToString::to_string),
        ..Concern::new(Severity::Notice, subject.clone(), cause)
    })
}

fn uuid(set: &VolumeSet) -> Option<String> {
    set.volumes.first().map(|it| it.uuid().to_owned())
}
