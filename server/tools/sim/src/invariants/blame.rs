//! A task that was running when its machine lost power never becomes the failure of its app.
//!
//! That holds whether the machine returns before or after it is declared unreachable, and whatever its probes have found
//! meanwhile.

use std::collections::BTreeSet;

use model::TaskId;
use model::cause::EndCause;

use crate::world::{Violation, World};

/// The tasks that a loss of power has ended.
pub(crate) type CutOff = BTreeSet<TaskId>;

impl World {
    /// Runs just before a machine loses power.
    pub(crate) fn note_cut_off(&mut self, machine: usize) {
        let containers = self.machines[machine].engine.containers.values();
        self.check.cut_off.extend(containers.flat_map(|it| it.running_tasks()));
    }

    /// Looks at the state that Marathon has just published.
    pub(super) fn check_blame(&mut self, node: usize) {
        let Some(marathon) = &self.nodes[node].marathon else { return };
        let mut failures = marathon.published.apps.values().flat_map(|it| &it.last_failure);
        // An engine that hangs may have started a container whose launch had failed for the agent.
        let blamed = failures.find(|it| {
            self.check.cut_off.contains(&it.task)
                && it.cause.as_ref().is_some_and(|it| *it != EndCause::LaunchFailed)
        });
        let found = blamed.map(|it| {
            format!("task {} went with its machine, but has failed: {}", it.task, it.message)
        });
        self.fail_if(found.map(|found| Violation { invariant: "blame", found }));
    }
}
