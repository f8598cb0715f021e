//! Follows what agents say of how full their volumes are.

use model::AgentId;

use super::disk_reports::Found;
use crate::volumes::handlers::DiskHandler;
use crate::{NewVolume, VolumeSet};

const MIB: u64 = 1 << 20;

impl DiskHandler<'_> {
    pub(super) fn note_use(&mut self, agent: &AgentId, found: &Found<'_>) {
        for (id, volume) in found {
            if volume.is_paused {
                self.inventory.paused.insert((*id).clone());
            } else if self.inventory.paused.contains(*id) {
                self.inventory.paused.remove(*id);
            }
        }
        for set in self.sets.on(agent) {
            let is_own = set.owner.instance().is_some();
            let is_open =
                (is_own || !set.has_firm_size) && set.agent == *agent && set.is_mountable();
            let used = set.volumes.first().and_then(|it| found.get(&it.id)?.used_bytes);
            if let Some(used) = used.filter(|_| is_open).map(|it| it.div_ceil(MIB)) {
                // Nobody has chosen the size of an instance's own volume, so it grows in steps.
                let size = if is_own { used.next_power_of_two() } else { used };
                self.raise_size(&set, u32::try_from(size).unwrap_or(u32::MAX));
            }
        }
    }

    /// Only a named volume can grow without a change of its app. No migration can do this, since only the agent knows `used`.
    fn raise_size(&mut self, set: &VolumeSet, used: u32) {
        if let Some(path) = set.owner.path()
            && used > self.inventory.demand(path).map_or(0, |it| it.size).max(set.whole_size())
        {
            tracing::info!("{path} has outgrown its size, which is raised to {used} MiB");
            self.store().put_request(path, Some(NewVolume::new(used, None, set.role.clone())));
        }
        self.store().put(VolumeSet { has_firm_size: true, ..set.clone() });
    }
}
