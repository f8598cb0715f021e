//! What the agent remembers of ended tasks, executors and frameworks, and when it forgets them.

use std::collections::BTreeSet;
use std::sync::Arc;

use model::FrameworkId;

use crate::Agent;
use crate::container::ContainerName;
use crate::task::TaskKey;

/// How many frameworks are remembered after their shutdown.
///
/// Source: apache/mesos: src/slave/constants.hpp (`MAX_COMPLETED_FRAMEWORKS`).
const MAX_COMPLETED_FRAMEWORKS: usize = 50;

/// How many completed tasks of one executor are remembered.
///
/// Source: apache/mesos: src/slave/constants.hpp (`MAX_COMPLETED_TASKS_PER_EXECUTOR`).
const MAX_COMPLETED_TASKS: usize = 200;

impl Agent {
    /// Moves a task to its executor's completed tasks, if it has ended and all its updates are acknowledged.
    pub(super) fn complete_task(&mut self, key: &TaskKey) {
        let Some(task) = self.task_mut(key).filter(|task| task.is_complete()) else { return };
        if let Some(kept) = model::ended::task_info(&task.info) {
            task.info = Arc::new(kept);
        }
        let (name, number) = (task.executor.clone(), task.number);
        let Some(executor) = self.executor_mut(&name) else { return };
        let Some(task) = executor.tasks.remove(&number) else { return };
        executor.completed_tasks.push_back(task);
        if executor.completed_tasks.len() > MAX_COMPLETED_TASKS
            && let Some(oldest) = executor.completed_tasks.pop_front()
        {
            self.tasks.remove(&TaskKey { framework: key.framework.clone(), task: oldest });
        }
        self.complete_executor(&name);
    }

    /// Moves an executor to its framework's completed executors, if it has ended and all its tasks are complete.
    pub(super) fn complete_executor(&mut self, name: &ContainerName) {
        let Some(executor) = self.executors.get(name).filter(|it| it.is_complete()) else { return };
        let framework = executor.framework.clone();
        let completed = self.completed.entry(framework.clone()).or_default();
        completed.push_back(name.clone());
        let surplus = completed.len().saturating_sub(self.settings.max_completed_executors);
        for name in completed.drain(..surplus).collect::<Vec<_>>() {
            self.forget_executor(&name);
        }
        if self.ended_frameworks.contains(&framework) {
            self.forget_frameworks();
        }
    }

    /// Forgets a completed task whose id is about to be used again, and its executor if nothing else is left of that.
    pub(super) fn forget_task(&mut self, key: &TaskKey) {
        let Some(task) = self.tasks.remove(key) else { return };
        let Some(executor) = self.executor_mut(&task.executor) else { return };
        executor.tasks.remove(&task.number);
        executor.completed_tasks.retain(|completed| *completed != key.task);
        if executor.is_complete() && executor.completed_tasks.is_empty() {
            self.forget_executor(&task.executor);
            if let Some(completed) = self.completed.get_mut(&key.framework) {
                completed.retain(|name| *name != task.executor);
            }
        }
    }

    fn forget_executor(&mut self, name: &ContainerName) {
        let Some(executor) = self.executors.remove(name) else { return };
        self.groups.forget(&executor);
        for key in executor.task_keys() {
            self.tasks.remove(&key);
        }
    }

    /// The frameworks that have a live executor, or updates to deliver.
    pub(super) fn busy_frameworks(&self) -> BTreeSet<&FrameworkId> {
        let busy = self.executors.values().filter(|executor| !executor.is_complete());
        busy.map(|executor| &executor.framework).collect()
    }

    /// Trims the list of shut-down frameworks to its limit, dropping the oldest that are not busy.
    pub(super) fn forget_frameworks(&mut self) {
        if self.ended_frameworks.len() <= MAX_COMPLETED_FRAMEWORKS {
            return;
        }
        let busy = self.busy_frameworks();
        let idle = self.ended_frameworks.iter().filter(|framework| !busy.contains(*framework));
        let idle: Vec<FrameworkId> = idle.cloned().collect();
        for framework in idle.iter().take(idle.len().saturating_sub(MAX_COMPLETED_FRAMEWORKS)) {
            self.ended_frameworks.retain(|ended| ended != framework);
            self.frameworks.remove(framework);
            for name in self.completed.remove(framework).unwrap_or_default() {
                self.forget_executor(&name);
            }
        }
    }
}
