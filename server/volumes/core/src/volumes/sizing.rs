//! Follows what agents say of how full their volumes are.

use model::AgentId;

use super::findings::Found;
use crate::{NewVolume, VolumeSet, Volumes};

const MIB: u64 = 1 << 20;

impl Volumes {
    pub(super) fn note_use(&mut self, agent: &AgentId, found: &Found<'_>) {
        for (id, volume) in found {
            if volume.is_paused {
                self.inventory.paused.insert((*id).clone());
            } else if self.inventory.paused.contains(*id) {
                self.inventory.paused.remove(*id);
            }
        }
        for set in self.sets_on(agent) {
            let is_open = !set.has_firm_size && set.agent == *agent && set.is_mountable();
            let used = set.volumes.first().and_then(|it| found.get(&it.id)?.used_bytes);
            if let Some(used) = used.filter(|_| is_open) {
                self.raise_size(&set, u32::try_from(used.div_ceil(MIB)).unwrap_or(u32::MAX));
            }
        }
    }

    /// Only a named volume can grow without a change of its app. No migration can do this, since only the agent knows `used`.
    fn raise_size(&mut self, set: &VolumeSet, used: u32) {
        if let Some(path) = set.owner.path()
            && used > self.inventory.demand(path).map_or(0, |it| it.size).max(set.whole_size())
        {
            tracing::info!("{path} uses {used} MiB, so its size is raised to that");
            self.store_request(
                path,
                Some(NewVolume { size: used, host: None, role: set.role.clone() }),
            );
        }
        self.store(VolumeSet { has_firm_size: true, ..set.clone() });
    }
}
