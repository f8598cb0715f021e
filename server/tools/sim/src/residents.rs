//! A run in which one of Marathon's apps has a persistent volume, and what must hold in it.
//!
//! An instance always gets the same folder, and a folder has one writer. A folder is deleted only if its app has given it
//! up long enough before. In the end, the agents have reserved exactly what Marathon has records of.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use agent_core::holdings::Folder;
use marathon_core::Snapshot;
use model::identity::instance_of;
use model::{InstanceId, Instant, Scalar};
use volumes_core::Lifecycle;

use crate::world::World;

/// The app that has the volume.
pub(crate) const APP: &str = "/group/api";
pub(crate) const KEPT_FOR: Duration = Duration::from_secs(15);

#[derive(Debug, Default)]
pub(crate) struct Residents {
    /// The folder of each instance, and the latest of its runs that has been seen there.
    folders: BTreeMap<InstanceId, (String, u64)>,
    /// When a leader last counted each volume as one of its app.
    held_at: BTreeMap<String, Instant>,
    has_clock_jumped: bool,
}

impl Residents {
    /// From now on, a new leader may be wrong about how long a volume has been kept.
    pub(crate) fn clock_jumped(&mut self) {
        self.has_clock_jumped = true;
    }

    /// A volume is kept from the decision on, which without a quorum is published much later.
    pub(crate) fn decided(&mut self, state: &Snapshot, now: Instant) {
        let held = state.volumes.all().filter(|it| it.is_held());
        self.held_at.extend(held.flat_map(|it| &it.volumes).map(|it| (it.id.to_string(), now)));
    }
}

impl World {
    pub(crate) fn returned_residents(&self) -> usize {
        let runs = self.check.residents.iter().flat_map(|it| it.folders.values());
        runs.filter(|(_, run)| *run > 1).count()
    }

    /// Runs after each batch of an agent.
    pub(crate) fn check_residents(&mut self, machine: usize) {
        let Some(residents) = &mut self.check.residents else { return };
        let mut mounted = BTreeSet::new();
        for container in
            self.machines[machine].engine.containers.values().filter(|it| it.is_running())
        {
            let Some(volume) =
                container.data().next().filter(|it| it.target != crate::borrower::TARGET)
            else {
                continue;
            };
            let Some((instance, run)) = instance_of(&container.task()) else { continue };
            let folder = format!("{machine}:{}", volume.source);
            let before = residents.folders.insert(instance.clone(), (folder.clone(), run));
            if before.is_some_and(|(before, _)| before != folder) || !mounted.insert(folder) {
                return self.fail(
                    "residents",
                    format!("{instance} has other data than before, or shares it"),
                );
            }
        }
    }

    /// Runs when an agent deletes a folder.
    pub(crate) fn check_kept(&mut self, folder: &Folder) {
        let Some(residents) = self.check.residents.as_ref().filter(|it| !it.has_clock_jumped)
        else {
            return;
        };
        let link = folder.link("");
        // A new leader takes the time from the wall clock, which is not exact.
        let least = KEPT_FOR - Duration::from_secs(1);
        let held_at = link.rsplit('/').next().and_then(|id| residents.held_at.get(id));
        if held_at.is_some_and(|at| self.now.duration_since(*at) < least) {
            self.fail("residents", format!("{link} is deleted early"));
        }
    }

    pub(crate) fn check_volumes_settled(&self, state: &Snapshot) -> Result<(), String> {
        let (mut reserved, mut recorded) = (BTreeSet::new(), BTreeSet::new());
        for agent in self.machines.iter().flat_map(|it| &it.agent) {
            let converted = agent.driver.pipeline.core().snapshot().holdings.converted;
            let labelled = converted.kinds().filter_map(|it| {
                Some((it.label("marathon_task_id")?.to_owned(), it.volume().is_some()))
            });
            reserved.extend(labelled);
        }
        for set in state.volumes.all() {
            // After the clock was set back, a new leader keeps one until the clock has caught up. Some stay for good.
            if matches!(set.lifecycle, Lifecycle::Kept { since, reason, .. } if since > self.wall() || !reason.expires())
            {
                recorded.insert((set.label.to_string(), true));
                continue;
            }
            if !set.is_held() || set.copies.transfer.is_some() {
                return Err(format!("{} is {:?}", set.label, set.lifecycle));
            }
            recorded.insert((set.label.to_string(), true));
            // One that was restored in place reserves the rest when its instance starts.
            if set.footprint != [Scalar::ZERO; 3] {
                recorded.insert((set.label.to_string(), false));
            }
        }
        if reserved == recorded {
            self.check_borrower_settled()
        } else {
            Err(format!("agents have {reserved:?}, and Marathon has {recorded:?}"))
        }
    }
}
