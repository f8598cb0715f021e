//! Leases on volumes. Once one has ended, the volume's framework may start its instance elsewhere.
//!
//! The agent kills nothing itself, since it may be dead or hung by then. A guard does, which only needs to know the time.
//!
//! **Invariant:** no container is launched on a leased volume unless the lease lasts and its guard has confirmed it. That
//! a volume is leased is synced before it is reported, so this also holds after a reboot.

use std::collections::BTreeMap;
use std::slice::from_ref;

use model::copying::{LeaseStatus, Request};
use model::{Instant, VolumeId};

use crate::Agent;
use crate::container::ContainerName;
use crate::effect::Effect;
use crate::holdings::Folder;
use crate::record::Entry;

pub(super) type Leases = BTreeMap<Folder, Lease>;

#[derive(Debug, Clone, Default)]
pub(super) struct Lease {
    /// `None` until this process has been granted it.
    until: Option<Instant>,
    /// The guard's latest answer.
    guard: Option<Result<(), String>>,
}

impl Lease {
    fn lasts(&self, now: Instant) -> bool {
        self.until.is_some_and(|it| it > now)
    }
}

impl Agent {
    pub(super) fn take_leases(&mut self, now: Instant, request: &Request) -> Vec<Effect> {
        let mut effects = Vec::new();
        let until = request.until.as_ref().filter(|it| it.process == self.process());
        let until = until.map(|it| Instant::from_millis(it.millis)).filter(|it| *it > now);
        for (volume, until) in request.leased.iter().filter_map(|it| Some((it, until?))) {
            let Some(folder) = self.folder_of(volume).cloned() else { continue };
            if !self.leases.contains_key(&folder) {
                effects
                    .push(Self::journal(Entry::Leased { folder: folder.clone(), is_leased: true }));
            }
            let is_in_use = self.users_of(from_ref(&folder)).any(|it| self.is_running(it));
            let lease = self.leases.entry(folder.clone()).or_default();
            if !lease.lasts(now) {
                // The guard may have left since.
                lease.guard = None;
            }
            lease.until = Some(until);
            effects.push(Effect::Guard { folder, until, is_in_use });
        }
        for volume in &request.released {
            let Some(folder) = self.folder_of(volume).cloned() else { continue };
            // Its instance may run elsewhere by now, so whatever is left of it here must not get away.
            let is_overstayed = self.users_of(from_ref(&folder)).next().is_some()
                && self.leases.get(&folder).is_some_and(|it| it.until.is_some() && !it.lasts(now));
            if !is_overstayed {
                effects.extend(self.release(folder));
            }
        }
        effects
    }

    pub(super) fn release(&mut self, folder: Folder) -> Vec<Effect> {
        if self.leases.remove(&folder).is_none() {
            return Vec::new();
        }
        let record = Entry::Leased { folder: folder.clone(), is_leased: false };
        vec![Self::journal(record), Effect::Unguard(folder)]
    }

    pub(super) fn guarded(
        &mut self,
        now: Instant,
        folder: &Folder,
        answer: Result<(), String>,
    ) -> Vec<Effect> {
        let lease = self.leases.get_mut(folder);
        match lease.map(|it| it.guard.replace(answer.clone())) {
            Some(before) if before != Some(answer) => self.report_to_all(now),
            Some(_) | None => Vec::new(),
        }
    }

    pub(super) fn lease_status(&self, volume: &VolumeId) -> LeaseStatus {
        match self.folder_of(volume).and_then(|it| self.leases.get(it)).map(|it| &it.guard) {
            None => LeaseStatus::Absent,
            Some(None) => LeaseStatus::Pending,
            Some(Some(Ok(()))) => LeaseStatus::Guarded,
            Some(Some(Err(problem))) => LeaseStatus::Failed(problem.clone()),
        }
    }

    /// The folders whose guards must stay. An agent that has restarted calls off any other.
    #[must_use]
    pub fn leased_folders(&self) -> Vec<Folder> {
        self.leases.keys().cloned().collect()
    }

    /// Why no container may be launched on these folders now.
    pub(super) fn lease_problem(&self, now: Instant, folders: &[Folder]) -> Option<String> {
        folders.iter().filter_map(|it| self.leases.get(it)).find_map(|lease| match &lease.guard {
            Some(Ok(())) if lease.lasts(now) => None,
            Some(Err(problem)) => Some(format!(
                "The lease on the task's persistent volume cannot be enforced: {problem}"
            )),
            Some(Ok(())) | None => Some(
                "The lease on the task's persistent volume has not been renewed yet".to_owned(),
            ),
        })
    }

    /// Whether a container has a volume whose lease is known to have ended.
    pub(super) fn has_outlived_lease(&self, now: Instant, name: &ContainerName) -> bool {
        let folders = self.holdings.mounts.get(name).into_iter().flatten();
        folders.filter_map(|it| self.leases.get(it)?.until).any(|until| until <= now)
    }
}
