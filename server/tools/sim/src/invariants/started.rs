//! Checks that no task is started twice, and that no task ever has two containers.
//!
//! If an agent receives a second RunTask for a task that it already knows, the agent answers with the task's state.
//!
//! Containers removed by hand are an exception. If a container ran and was removed while the agent was down, the agent
//! cannot tell that the container ever existed, and creates it again.

use std::collections::BTreeMap;

use model::TaskId;

use crate::world::Violation;

/// Containers created and started by all engines.
#[derive(Debug, Default)]
pub(crate) struct Started {
    containers: BTreeMap<TaskId, String>,
    starts: BTreeMap<TaskId, u32>,
}

impl Started {
    /// Records that a container was created for a task.
    pub(crate) fn created(&mut self, task: &TaskId, name: &str) -> Option<Violation> {
        let known = self.containers.entry(task.clone()).or_insert_with(|| name.to_owned());
        (known != name).then(|| Violation {
            invariant: "started",
            found: format!("task {task} has two containers: {known} and {name}"),
        })
    }

    pub(crate) fn tasks(&self) -> impl Iterator<Item = &TaskId> {
        self.starts.keys()
    }

    /// Records that somebody removed the container of a task without the agent knowing.
    pub(crate) fn removed_manually(&mut self, task: &TaskId) {
        self.starts.remove(task);
    }

    /// Records that the container of a task was started.
    pub(crate) fn started(&mut self, task: &TaskId) -> Option<Violation> {
        let starts = self.starts.entry(task.clone()).or_default();
        *starts += 1;
        (*starts > 1).then(|| Violation {
            invariant: "started",
            found: format!("task {task} was started {starts} times"),
        })
    }
}
