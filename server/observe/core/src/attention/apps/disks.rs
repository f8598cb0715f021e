//! The concerns about what disks have: a volume that may not be used, writes in one place only, and volumes that cannot be copied.

use std::collections::{BTreeMap, BTreeSet};

use marathon_core::snapshot::App;
use volumes_core::{Lifecycle, VolumeSet};
use wire::attention::{Cause, Concern, Fix, Severity, Subject};
use wire::volumes::{Activity, Copies, Doubt, Reason, State};

use super::{Diagnosis, subject};
use crate::attention::millis;

const MAX_NAMED: usize = 5;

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
            let mut fixes = vec![Fix::SeeVolumes { host: host.clone() }];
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

    /// One concern for each agent that cannot take the automatic snapshots of some of `sets`.
    pub fn uncopied<'s>(&self, sets: impl Iterator<Item = &'s VolumeSet>) -> Vec<Concern> {
        let mut by_agent = BTreeMap::<_, BTreeSet<_>>::new();
        for set in sets {
            if let Some(obstacle) = self.snapshot.volumes.obstacle_of(set) {
                by_agent.entry((&set.agent, &set.host, obstacle)).or_default().insert(&set.owner);
            }
        }
        let concerns = by_agent.into_iter().map(|((agent, host, obstacle), owners)| {
            let mut names = Vec::from_iter(owners.iter().take(MAX_NAMED).map(ToString::to_string));
            names.extend(
                owners.len().checked_sub(MAX_NAMED + 1).map(|it| format!("{} more", it + 1)),
            );
            let name = self.snapshot.roster.machine_name(agent.as_str());
            let subject = Subject::Agent { id: agent.to_string(), host: host.to_string(), name };
            let cause = Cause::CopyFailed { of: Activity::Snapshot, host: host.to_string() };
            Concern {
                fixes: vec![Fix::SeeVolumes { host: host.to_string() }],
                raw: Some(format!(
                    "no automatic snapshot is taken of {}: {obstacle}",
                    names.join(", ")
                )),
                ..Concern::new(Severity::Warning, subject, cause)
            }
        });
        concerns.collect()
    }
}

fn uuid(set: &VolumeSet) -> Option<String> {
    set.volumes.first().map(|it| it.uuid().to_owned())
}
