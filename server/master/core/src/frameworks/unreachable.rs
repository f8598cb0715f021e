//! The tasks of one framework on unreachable agents.

use std::sync::Arc;

use imbl::OrdMap;
use model::TaskId;

use crate::tasks::Task;

/// Tasks on unreachable agents. The oldest are evicted when there are too many.
#[derive(Debug, Clone, Default)]
pub struct UnreachableTasks {
    /// The tasks by id, each with its key in `by_age`.
    by_id: OrdMap<TaskId, (u64, Arc<Task>)>,
    /// Ids of the same tasks, oldest first.
    by_age: OrdMap<u64, TaskId>,
}

impl UnreachableTasks {
    /// Returns the task with this id.
    pub fn get(&self, id: &TaskId) -> Option<&Arc<Task>> {
        self.by_id.get(id).map(|(_, task)| task)
    }

    /// Whether there is a task with this id.
    pub fn contains_key(&self, id: &TaskId) -> bool {
        self.by_id.contains_key(id)
    }

    /// Returns the tasks, sorted by id.
    pub fn values(&self) -> impl Iterator<Item = &Arc<Task>> {
        self.by_id.values().map(|(_, task)| task)
    }

    /// Returns the tasks that have become unreachable since the list was `earlier`.
    pub fn since<'a>(&'a self, earlier: Option<&'a Self>) -> impl Iterator<Item = &'a Arc<Task>> {
        let is_new = move |task: &&Arc<Task>| {
            earlier.and_then(|it| it.get(&task.id)).is_none_or(|known| !Arc::ptr_eq(known, task))
        };
        self.by_age.values().rev().filter_map(|id| self.get(id)).take_while(is_new)
    }

    /// Returns the number of tasks.
    pub fn len(&self) -> usize {
        self.by_id.len()
    }

    /// Whether there are no tasks.
    pub fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }

    /// Adds a task. If there are now more than `limit` tasks, removes and returns the oldest task.
    pub(crate) fn insert(&mut self, task: Arc<Task>, limit: usize) -> Option<Arc<Task>> {
        self.remove(&task.id);
        let number = self.by_age.get_max().map_or(0, |(last, _)| last + 1);
        self.by_age.insert(number, task.id.clone());
        self.by_id.insert(task.id.clone(), (number, task));
        if self.by_id.len() <= limit {
            return None;
        }
        let (_, oldest) = self.by_age.get_min()?.clone();
        self.remove(&oldest)
    }

    /// Puts a task in the place of the one with its id.
    pub(crate) fn replace(&mut self, task: Arc<Task>) {
        if let Some((_, known)) = self.by_id.get_mut(&task.id) {
            *known = task;
        }
    }

    pub(crate) fn remove(&mut self, id: &TaskId) -> Option<Arc<Task>> {
        let (number, task) = self.by_id.remove(id)?;
        self.by_age.remove(&number);
        Some(task)
    }
}
