//! A task reported as ended is not running and never starts again.
//!
//! Terminal states are final. A re-registering agent reports all of its tasks, so any task missing from its report no
//! longer exists.

use std::collections::BTreeMap;

use marathon_core::command::StatusUpdate;
use model::{TaskId, TaskState};

use super::updates::Updates;
use crate::world::{Violation, World};

/// Tasks that have been reported as ended.
#[derive(Debug, Default)]
pub(crate) struct Terminal {
    ended: BTreeMap<TaskId, TaskState>,
}

impl Terminal {
    /// Records that the framework acknowledged an update.
    pub(crate) fn acknowledged(&mut self, updates: &Updates, task: &TaskId, uuid: &[u8]) {
        if let Some(state) = updates.state_of(uuid).filter(|state| state.is_terminal()) {
            self.ended.entry(task.clone()).or_insert(state);
        }
    }

    /// Runs before a container starts, and checks that its task has not been reported as ended.
    pub(crate) fn started(&self, task: &TaskId) -> Option<Violation> {
        let state = self.ended.get(task)?;
        Some(Violation {
            invariant: "terminal",
            found: format!("task {task} was started after it had been reported as {state:?}"),
        })
    }
}

impl World {
    /// Runs when a framework learns that a task has ended, and checks that the task's container is not running.
    ///
    /// Failed launches are exempt while the engine is unresponsive: the agent reports the failure at once, although the
    /// engine may have started the container. The agent removes such a container once the engine responds again, and
    /// the convergence check waits for the removal.
    pub(crate) fn check_ended(&mut self, update: &StatusUpdate) {
        self.check.terminal.ended.entry(update.task.clone()).or_insert(update.state);
        let launch_reasons = ["REASON_CONTAINER_LAUNCH_FAILED", "REASON_TASK_KILLED_DURING_LAUNCH"];
        let is_launch = update.reason.as_deref().is_some_and(|r| launch_reasons.contains(&r));
        for (number, machine) in self.machines.iter().enumerate() {
            if is_launch && (machine.engine.hangs() || machine.engine.is_down) {
                continue;
            }
            let mut containers = machine.engine.containers.values();
            if containers.any(|container| container.running_tasks().contains(&update.task)) {
                let (task, state) = (&update.task, update.state);
                let message = update.message.as_deref().unwrap_or_default();
                let found = format!(
                    "task {task} was reported as {state:?} ({message}), but runs on machine {number}"
                );
                return self.fail("terminal", found);
            }
        }
    }
}
