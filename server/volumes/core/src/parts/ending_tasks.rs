//! The tasks that no app wants any more, and that may still write to a volume.

use std::collections::{BTreeMap, BTreeSet};

use model::identity::{app_of, instance_of};
use model::{AgentId, AppId, TaskId};

#[derive(Debug, Default)]
pub(crate) struct EndingTasks {
    /// The tasks without an instance that are alive, with their agents.
    strays: BTreeMap<TaskId, AgentId>,
    /// The users that have been destroyed, and still have tasks.
    destroyed_users: BTreeSet<AppId>,
}

impl EndingTasks {
    pub(crate) fn add_stray(&mut self, task: &TaskId, agent: &AgentId) {
        self.strays.insert(task.clone(), agent.clone());
    }

    /// Returns its agent.
    pub(crate) fn remove_stray(&mut self, task: &TaskId) -> Option<AgentId> {
        self.strays.remove(task)
    }

    /// The master reports them again after each subscription.
    pub(crate) fn forget_strays(&mut self) {
        self.strays.clear();
    }

    /// The apps from which `agent` has such tasks.
    pub(crate) fn strays_on(&self, agent: &AgentId) -> impl Iterator<Item = AppId> {
        self.strays
            .iter()
            .filter(move |(_, at)| *at == agent)
            .filter_map(|(task, _)| app_of_task(task))
    }

    pub(crate) fn note_user(&mut self, id: &AppId, is_ending: bool) {
        if is_ending {
            self.destroyed_users.insert(id.clone());
        } else {
            self.destroyed_users.remove(id);
        }
    }

    pub(crate) const fn destroyed_users(&self) -> &BTreeSet<AppId> {
        &self.destroyed_users
    }
}

pub(crate) fn app_of_task(task: &TaskId) -> Option<AppId> {
    app_of(&instance_of(task)?.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stray_counts_for_its_app_on_its_agent_until_it_has_ended() {
        let (mut ending, agent) = (EndingTasks::default(), AgentId::from("S0"));
        let task = TaskId::from("shop_db.instance-c0caec0a-927a-11e9-a7a2-0242ac110002._app.3");
        ending.add_stray(&task, &agent);
        ending.add_stray(&"foreign".into(), &agent);
        assert_eq!(Vec::from_iter(ending.strays_on(&agent)), [AppId::parse("/shop/db").unwrap()]);
        assert_eq!(ending.strays_on(&"S1".into()).count(), 0);
        assert_eq!(ending.remove_stray(&task).as_ref(), Some(&agent));
        assert_eq!(ending.strays_on(&agent).count(), 0);
    }
}
