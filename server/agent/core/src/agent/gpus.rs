//! Gives each GPU to one container at a time.
//!
//! **Invariant:** an assignment is journalled before its container is created, and lasts as long as its executor.

use std::collections::BTreeSet;

use model::TaskState;
use model::v1::resources_from_v1;
use proto::mesos::v1::Resource;
use proto::mesos::v1::task_status::Reason;

use crate::Agent;
use crate::container::ContainerName;
use crate::effect::Effect;
use crate::record::Entry;
use crate::task::StatusChange;

impl Agent {
    /// Assigns the GPUs among `resources` to a container, or else returns the update that ends its launch.
    pub(super) fn assign_gpus(
        &mut self,
        name: &ContainerName,
        resources: &[Resource],
    ) -> Result<Option<Effect>, Box<StatusChange>> {
        let wanted = count(resources);
        if self.live(name).is_none_or(|it| it.is_default() || it.gpus.len() >= wanted) {
            return Ok(None);
        }
        let others = self.executors.values().filter(|it| it.is_live() && it.name != *name);
        let taken: BTreeSet<_> = others.flat_map(|it| &it.gpus).collect();
        let free = self.settings.gpus.iter().filter(|it| !taken.contains(it));
        let gpus: Vec<u32> = free.take(wanted).copied().collect();
        if gpus.len() < wanted {
            let text = format!(
                "Failed to launch container: it needs {wanted} GPUs, and only {} are free on this agent; launch it again \
                 when the containers that have the others have ended",
                gpus.len()
            );
            let reason = Reason::ContainerLaunchFailed;
            return Err(StatusChange::from_agent(TaskState::Failed, reason, text).into());
        }
        self.live_mut(name).into_iter().for_each(|it| it.gpus.clone_from(&gpus));
        Ok(Some(Self::journal(Entry::GpusAssigned { name: name.clone(), gpus })))
    }

    /// Whether a custom executor has enough GPUs for one more task. A running container cannot be given any.
    pub(super) fn has_gpus_for(&self, name: &ContainerName, resources: &[Resource]) -> bool {
        let wanted = count(resources);
        wanted == 0
            || self.live(name).is_some_and(|executor| {
                let own = executor.custom.as_ref().map_or(0, |it| count(&it.info.resources));
                let used: usize =
                    self.live_tasks(name).iter().map(|it| count(&it.info.resources)).sum();
                own + used + wanted <= executor.gpus.len()
            })
    }
}

fn count(resources: &[Resource]) -> usize {
    let gpus: Vec<_> = resources.iter().filter(|it| it.name == "gpus").cloned().collect();
    let thousandths = resources_from_v1(&gpus).unwrap_or_default().gpus().thousandths();
    usize::try_from(thousandths).unwrap_or_default().div_ceil(1_000)
}
