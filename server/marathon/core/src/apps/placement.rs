//! Where instances may run, and which have to move.

mod affinity;
mod last_agents;
pub(crate) mod launching;
pub(crate) mod lost_machines;
pub(crate) mod machine_ports;
pub(crate) mod rebalancing;
mod residents;
pub(crate) mod vacating;

use model::identity::{app_of, instance_of};
use model::{AgentId, AppId, TaskId};

use crate::apps::handlers::PlacementHandler;

impl PlacementHandler<'_> {
    /// Has all apps reconciled that run on every agent.
    pub(crate) fn touch_followers(&mut self) {
        self.agents.following.apps.keys().for_each(|app| self.tracking.pending.touch(app));
    }

    /// Notes an update of a task that no instance owns. While it is being killed, its agent gets no other.
    pub(crate) fn note_stray(&mut self, task: &TaskId, agent: Option<&AgentId>) {
        if let Some(app) = instance_of(task).and_then(|(instance, _)| app_of(&instance))
            && let Some(follower) = self.agents.following.apps.get_mut(&app)
        {
            follower.strays.extend(agent.map(|it| (task.clone(), it.clone())));
            self.tracking.pending.touch(&app);
        }
    }

    /// `app`, which runs on every agent, is about to get its instance on `agent`.
    pub(crate) fn fill_vacancy(&mut self, app: &AppId, agent: &AgentId) {
        self.state.change_app(app, |app| {
            if let Some(coverage) = &mut app.coverage {
                coverage.vacant.remove(agent);
            }
        });
    }
}
