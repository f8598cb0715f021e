//! Corrects the records by what an agent has found on its disks.
//!
//! **Invariant:** nothing here takes a set away from its app, since the app would then start empty. A held set that has
//! been given up is only marked, and `promotion` replaces it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use model::copying::{Findings, OnDisk, Stamp};
use model::{AgentId, InstanceId, Scalar, VolumeId};
use wire::volumes::{Protection, Reason};

use crate::copies::{Lease, Series};
use crate::disk::Description;
use crate::set::new_label;
use crate::volumes::handlers::DiskHandler;
use crate::{Attachment, Conflict, Disk, Fault, Lineage, LocalVolume, VolumeSet};

pub(super) type Found<'a> = BTreeMap<&'a VolumeId, &'a OnDisk>;

impl DiskHandler<'_> {
    /// `asked` has the sets that the agent should have had when the inspection was sent.
    pub(super) fn reconcile_disks(
        &mut self,
        agent: &AgentId,
        asked: &[InstanceId],
        findings: &Findings,
    ) {
        let found: Found<'_> = findings.volumes.iter().map(|it| (&it.id, it)).collect();
        let mut labels = BTreeSet::from_iter(self.sets.on(agent).iter().map(|it| it.label.clone()));
        for description in findings.volumes.iter().filter_map(description_of) {
            labels.insert(description.label.clone());
            let is_own = description.framework == self.env.framework;
            if is_own && self.sets.get(&description.label).is_none() {
                self.discover(agent, description, &found);
            }
        }
        for label in &labels {
            let Some(set) = self.sets.get(label).cloned().filter(|it| it.is_described()) else {
                continue;
            };
            if set.agent != *agent {
                self.seen_elsewhere(&set, agent, &found);
            } else if asked.contains(label) || (is_new_name(&set) && oldest(&set, &found).is_some())
            {
                self.check_disk(&set, &found);
            }
        }
        self.snapshots().note_repositories(agent, findings);
        self.note_use(agent, &found);
    }

    /// Makes a record for a set that has none. The next inspection fills it in.
    fn discover(&mut self, agent: &AgentId, description: Description, found: &Found<'_>) {
        let Description { label, owner, role, volumes, created_at, folder, .. } = description;
        let volume = |(id, name): (VolumeId, String)| {
            let disk = found.get(&id);
            let size = disk.map_or(Scalar::ZERO, |it| it.size);
            LocalVolume { source: disk.and_then(|it| it.source.clone()), id, name, size }
        };
        let host = self.inspections.host_of(agent);
        tracing::warn!("{host} has volumes of {owner} that the masters had no record of");
        let instance = new_label(self.entropy, self.cx.wall, &owner);
        let set = VolumeSet {
            instance,
            label,
            owner,
            incarnation: 1,
            agent: agent.clone(),
            host,
            attributes: Arc::default(),
            role,
            volumes: volumes.into_iter().map(volume).collect(),
            footprint: Default::default(),
            ports: Vec::new(),
            created_at,
            turn: 0,
            was_running: false,
            is_confirmed: true,
            lifecycle: self.env.kept(self.cx, Reason::Found),
            copies: Arc::default(),
            lineage: Lineage::default(),
            disk: Disk { is_unverified: true, ..Disk::default() },
            is_given_up: false,
            has_firm_size: false,
            folder,
        };
        self.store().put(set);
        self.pending.scan_offers(self.cx);
    }

    fn check_disk(&mut self, before: &VolumeSet, found: &Found<'_>) {
        let is_gone = before.volumes.iter().all(|it| !found.contains_key(&it.id));
        let is_needless = !before.is_held() && before.copies.series.is_none();
        if is_gone && is_needless && self.inventory.attachment(before).is_none() {
            return self.store().forget(&before.label);
        }
        let mut set = before.clone();
        set.disk.fault = match oldest(before, found) {
            None => Some(Fault::Missing),
            Some(revision) if revision < set.disk.written => Some(Fault::Outdated),
            Some(revision) => {
                (set.disk.written, set.is_confirmed) = (revision, true);
                None
            }
        };
        if let Some(fault) = set.disk.fault.filter(|it| before.disk.fault != Some(*it)) {
            tracing::warn!(
                "the volumes of {} on {} cannot be used: {fault:?}",
                set.instance,
                set.host
            );
        }
        // A disk that is not there cannot be verified either.
        set.disk.is_unverified &= set.disk.fault == Some(Fault::Missing) && !is_gone;
        if before.disk != set.disk && before.disk.is_unverified {
            self.cx.want_offers();
        }
        // The disk may know that the set has been split. The description of its first part counts then.
        let is_own = |volume: &OnDisk| {
            description_of(volume).is_some_and(|description| description.label == before.label)
        };
        let newest = before
            .volumes
            .iter()
            .filter_map(|it| found.get(&it.id))
            .max_by_key(|it| (is_own(it), it.revision()));
        match newest.and_then(|it| Some((it.revision(), description_of(it)?))) {
            Some((revision, description)) if is_news(before, revision, &description) => {
                set.disk.revision = revision;
                self.apply_description(set, description);
            }
            Some(_) | None => self.store().put(set),
        }
    }

    /// Takes over a description that is newer than the record.
    fn apply_description(&mut self, mut set: VolumeSet, description: Description) {
        let has_been_left = self.view().has_been_left(&set, &description.lineage);
        let Description {
            label,
            mut owner,
            mut volumes,
            created_at,
            incarnation,
            mut lineage,
            given_up,
            repository,
            protection,
            folder,
            ..
        } = description;
        // The restored definitions use the earlier name, so the restore takes a rename back as a rollback does.
        let line = lineage.line.as_ref().unwrap_or(&set.label);
        let earlier = if set.is_held() {
            lineage.former_owners.get(&set.owner).cloned()
        } else {
            // It may have been moved after the rename.
            let mut held =
                self.sets.all().filter(|it| it.is_held() && it.owner.is_name() && owner.is_name());
            held.find(|it| it.line() == line).map(|it| it.owner.clone()).filter(|it| *it != owner)
        };
        if let Some(earlier) = earlier {
            lineage.note_rename(&owner, &earlier);
            if let Some(path) = earlier.path() {
                volumes.iter_mut().for_each(|(_, name)| *name = path.name().to_owned());
            }
            owner = earlier;
        }
        // A set that an offer has shown first bears that time, and its age decides which instance goes on.
        set.created_at = created_at;
        set.folder = folder;
        set.incarnation = set.incarnation.max(incarnation);
        Arc::make_mut(&mut set.copies).lease = Lease::Unsure;
        if set.is_held() {
            // Giving it to an owner may have put it into another line. Two held sets in one line would leave an instance without data.
            let line = lineage.line.as_ref().unwrap_or(&set.label);
            let is_taken = self.inventory.of(&owner).any(|it| it.is_held() && it.line() == line);
            let is_same = owner == set.owner && (line == set.line() || !is_taken);
            let reason = if is_same && !has_been_left { given_up } else { Some(Reason::Replaced) };
            set.disk.conflict = reason.map(Conflict::Superseded);
            set.lineage = if is_same { lineage } else { set.lineage };
        } else {
            set.disk.conflict = given_up.is_none().then_some(Conflict::Claimed);
            set.lifecycle = self.env.kept(self.cx, given_up.unwrap_or(Reason::Found));
            if owner.is_name() && label.as_str().starts_with(set.label.as_str()) {
                // The other parts of a split set have been discovered under labels of their own.
                if label != set.label {
                    return self.store().forget(&set.label);
                }
                set.volumes.retain(|it| volumes.iter().any(|(id, _)| *id == it.id));
            }
            for (id, name) in volumes {
                set.volumes
                    .iter_mut()
                    .filter(|it| it.id == id)
                    .for_each(|it| it.name.clone_from(&name));
            }
            if set.owner != owner {
                set.instance = new_label(self.entropy, self.cx.wall, &owner);
            }
            (set.owner, set.lineage) = (owner.clone(), lineage);
        }
        let is_current = given_up.is_none() && owner == set.owner;
        if is_current && self.inventory.protection_of(&owner) == Protection::default() {
            self.store().put_protection(&owner, protection);
        }
        // A superseded set keeps its snapshots for its successor.
        let is_known = set.copies.series.as_ref().map(|it| &it.id) == repository.as_ref();
        if !is_known && (is_current || !set.is_held()) {
            let series =
                repository.map(|id| Series { id, since: self.cx.wall, ..Series::default() });
            Arc::make_mut(&mut set.copies).series = series;
        }
        self.view().require_listing(&mut set, protection.offsite);
        self.resync.unsettle([set.owner.clone()]);
        self.store().put_unrevised(set);
    }

    /// Follows a set to an agent that was installed anew or has got its disk. A copy of the disk is never used.
    fn seen_elsewhere(&mut self, before: &VolumeSet, agent: &AgentId, found: &Found<'_>) {
        let (mut set, host) = (before.clone(), self.inspections.host_of(agent));
        let Some(revision) = oldest(before, found) else {
            set.disk.twin.take_if(|(it, _)| it == agent);
            return self.store().put(set);
        };
        let attachment = self.inventory.attachment(before);
        let is_in_use = attachment.is_some_and(|it| it.has_task() && !it.is_unreachable());
        let has_left =
            set.disk.fault.is_some() || !self.inspections.agents.contains_key(&set.agent);
        if has_left && !is_in_use && revision >= set.disk.written {
            tracing::info!(
                "the volumes of {} are with the agent {agent} on {host} now",
                set.instance
            );
            (set.agent, set.host, set.disk.twin) = (agent.clone(), host, None);
            for volume in &mut set.volumes {
                volume.source = found.get(&volume.id).and_then(|it| it.source.clone());
            }
            let copies = Arc::make_mut(&mut set.copies);
            copies.lease = if copies.lease == Lease::On { Lease::Unsure } else { copies.lease };
            self.store().put(set);
            if attachment.is_some_and(Attachment::is_unreachable) {
                // Nobody will ever report the end of the old task.
                self.store().decommission(&before.instance);
            }
            self.pending.scan_offers(self.cx);
        } else if set
            .disk
            .twin
            .as_ref()
            .is_none_or(|(it, _)| !self.inspections.agents.contains_key(it))
        {
            // If the first agent is alive, it gets ahead of the copy with this.
            set.disk.twin = Some((agent.clone(), host));
            self.store().renew_description(set);
        }
    }
}

/// Whether a set is a named volume that cannot be used until its agent has reported it.
pub(super) fn is_new_name(set: &VolumeSet) -> bool {
    set.owner.is_name() && set.is_held() && !set.is_confirmed
}

fn description_of(volume: &OnDisk) -> Option<Description> {
    serde_json::from_str(&volume.note.as_ref()?.content).ok()
}

/// The lowest revision among the volumes of `set`; `None` if one of them is not there.
fn oldest(set: &VolumeSet, found: &Found<'_>) -> Option<Stamp> {
    let present =
        |volume: &LocalVolume| found.get(&volume.id).filter(|on_disk| !on_disk.is_missing);
    set.volumes.iter().map(|it| Some(present(it)?.revision())).min().flatten()
}

/// Whoever has given up a set before it was verified did not know that another app had got it since.
fn is_news(set: &VolumeSet, revision: Stamp, description: &Description) -> bool {
    let is_of_another = description.given_up.is_none() && description.owner != set.owner;
    revision > set.disk.revision || (set.disk.is_unverified && !set.is_held() && is_of_another)
}
