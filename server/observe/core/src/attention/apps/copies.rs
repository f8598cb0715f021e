//! The concerns about the copies of an app's data: a lost machine, what has failed or is overdue, and moves.

use std::collections::BTreeSet;

use marathon_core::Snapshot;
use marathon_core::snapshot::App;
use volumes_core::{HostFolder, VolumeSet};
use wire::attention::{Cause, Concern, Fix, Severity, Shortage, Subject};
use wire::volumes::{Activity, Copies, State, Step};

use super::{Diagnosis, raw, subject};

/// How long a move may look for room before it counts as stuck.
const PLACING_MS: u64 = 10_000;
/// How long a failed move or restore is listed. It has changed nothing, and nobody may want to try it again.
const TRANSFER_FAILURE_MS: u64 = 15 * 60_000;

impl Diagnosis<'_> {
    pub(super) fn homes(&self, app: &App) -> Vec<(&VolumeSet, Copies)> {
        let (id, volumes, wall) =
            (app.definition.spec.id(), &self.snapshot.volumes, self.snapshot.wall(self.now));
        // A volume that several apps mount is one concern.
        let own = volumes.data_of(id).into_iter().filter(|it| volumes.shown_under(&it.owner) == id);
        own.map(|it| (&**it, volumes.copies_of(it, wall))).collect()
    }

    /// The concerns of a named volume that no app mounts. They are shown under its group.
    pub fn unmounted(&self, set: &VolumeSet) -> Vec<Concern> {
        let (volumes, group) = (&self.snapshot.volumes, set.owner.place());
        let has_data = set.folder.as_ref().is_none_or(HostFolder::holds_data);
        if !set.is_held()
            || !set.owner.is_name()
            || !has_data
            || volumes.shown_under(&set.owner) != group
        {
            return Vec::new();
        }
        let subject = Subject::App { id: group.to_string(), running: 0, wanted: 0 };
        let homes = [(set, volumes.copies_of(set, self.snapshot.wall(self.now)))];
        let mut lost = homes[0].1.is_lost.then(|| Concern {
            severity: Severity::Warning,
            ..lost(self.snapshot, &subject, set, &homes[0].1)
        });
        if let Some(lost) = lost.as_mut().filter(|_| volumes.is_of_its_machine(&set.owner)) {
            lost.fixes.retain(|it| !matches!(it, Fix::Restore { .. }));
        }
        lost.or_else(|| self.doubted_among(&subject, &homes))
            .into_iter()
            .chain(self.copies_among(&subject, &homes))
            .collect()
    }

    /// An instance that should run, and whose machine does not answer. One that waits for a decision comes first.
    pub(super) fn lost_volume(&self, app: &App) -> Option<Concern> {
        let all = self.homes(app).into_iter().filter(|(home, copies)| {
            // An instance whose lease has run out is dead, although the master may still call it running.
            let state = self.snapshot.volumes.state_of(home);
            copies.is_lost
                && (state == State::Waiting || (state == State::InUse && copies.is_leased))
        });
        let Some((home, copies)) = all.min_by_key(|(_, copies)| copies.transfer.is_some()) else {
            return self.doubted_volume(app);
        };
        Some(lost(self.snapshot, &subject(app), home, &copies))
    }

    /// The Mesos master sees by itself which tasks have persistent volumes, but not which mount named ones.
    pub(super) fn volume_holds_drain(&self, app: &App) -> Option<Concern> {
        let volumes = &self.snapshot.volumes;
        let is_in_the_way = |set: &VolumeSet| {
            let is_there = volumes.observations.get(&set.label).is_some_and(|it| it.is_in_the_way);
            is_there
                && set.owner.is_name()
                && !set.copies.is_moving()
                && !self.snapshot.is_unwritten_set(set)
        };
        // Only a release or a move of its paths lets such a service go, which `holds_drain` says.
        let spec = Some(&app.definition.spec).filter(|it| volumes.tied_host(it.id()).is_none())?;
        let set = volumes.data_of(spec.id()).into_iter().find(|it| is_in_the_way(it));
        let host = set.filter(|_| spec.has_mounts() || !spec.may_start_empty())?.host.to_string();
        let why =
            Shortage::WithData { host: host.clone(), why: Some(Box::new(Shortage::Maintenance)) };
        let cause = Cause::NoPlace { instances: 1, why };
        Some(Concern {
            fixes: vec![Fix::Move { host }],
            ..Concern::new(Severity::Warning, subject(app), cause)
        })
    }

    /// The latest failure of each kind, an overdue snapshot that none of them explains, and the moves.
    pub fn copies(&self, app: &App) -> Vec<Concern> {
        self.copies_among(&subject(app), &self.homes(app))
    }

    fn copies_among(&self, subject: &Subject, homes: &[(&VolumeSet, Copies)]) -> Vec<Concern> {
        let warning = |home: &VolumeSet, cause| Concern {
            fixes: vec![Fix::SeeVolumes { host: home.host.to_string() }],
            ..Concern::new(Severity::Warning, subject.clone(), cause)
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
        let overdue = overdue
            .map(|(home, it)| warning(home, Cause::SnapshotOverdue { snapshot_ms: taken(it) }));
        // A row for a host says that the app is leaving it, which is not so while another instance stays.
        let mut hosts: BTreeSet<_> =
            homes.iter().filter(|it| it.1.holds_agent).map(|it| &it.0.host).collect();
        let moves = homes.iter().filter_map(|(home, copies)| {
            let transfer =
                copies.transfer.as_ref().filter(|it| it.snapshot.is_none() && !it.is_import)?;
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
        failed.chain(overdue).chain(moves).collect()
    }
}

fn lost(snapshot: &Snapshot, subject: &Subject, home: &VolumeSet, copies: &Copies) -> Concern {
    let (host, is_restoring) = (home.host.to_string(), copies.transfer.is_some());
    let restorable = home.volumes.first().filter(|_| copies.latest.is_some() && !is_restoring);
    let restore = restorable.map(|it| Fix::Restore { volume: it.uuid().to_owned() });
    let mut writers = home.folder.iter().filter(|_| !is_restoring).flat_map(|it| &it.writers);
    let writer = writers.find(|it| snapshot.apps.contains_key(*it));
    let release = writer.map(|it| Fix::Run { command: format!("ekiden app release {it}") });
    let fixes = restore
        .into_iter()
        .chain(release)
        .chain([Fix::SeeVolumes { host: host.clone() }])
        .collect();
    let has_new_agent = snapshot.roster.agents.iter().any(|(id, agent)| {
        *id != home.agent && agent.host == home.host && !snapshot.roster.absent.contains_key(id)
    });
    let cause = Cause::VolumeLost { host, snapshot_ms: taken(copies), is_restoring, has_new_agent };
    Concern {
        fixes,
        raw: home.owner.path().map(ToString::to_string),
        ..Concern::new(Severity::Critical, subject.clone(), cause)
    }
}

fn taken(copies: &Copies) -> Option<u64> {
    copies.latest.as_ref().map(|it| it.id.unsigned_abs())
}
