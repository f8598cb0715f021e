//! Acts on the master's suspicion of a machine, before its agent is unreachable.
//!
//! Its instances get no traffic while others can serve. Once the machine seems lost, those that may run twice are treated
//! as unreachable, and so are replaced.

use std::collections::{BTreeMap, BTreeSet};

use model::roster::Presence;
use model::{AgentId, TaskId};

use super::Marathon;
use crate::command::StatusUpdate;
use crate::instance::Instance;
use crate::roster::Agent;

/// The tasks that were given up early, by agent. The master still takes them for running, so no update would tell of their
/// return. A new leader finds them when it reconciles.
pub(super) type Forsaken = BTreeMap<AgentId, Vec<TaskId>>;

impl Marathon {
    pub(super) fn presences_listed(&mut self, agents: &[(AgentId, Option<Agent>)]) {
        let mut changed = BTreeSet::new();
        for (id, agent) in agents {
            let absent = &mut self.state.roster.absent;
            let Some(presence) = agent.as_ref().map(|it| it.presence) else {
                self.forsaken.remove(id);
                continue;
            };
            if absent.get(id).copied().unwrap_or_default() == presence {
                continue;
            }
            changed.insert(id);
            if presence == Presence::Present {
                absent.remove(id);
                for task in self.forsaken.remove(id).unwrap_or_default() {
                    self.kill_task(task, Some(id.clone()));
                }
            } else {
                absent.insert(id.clone(), presence);
            }
        }
        if !changed.is_empty() {
            self.follow_presences(&changed);
        }
    }

    fn follow_presences(&mut self, changed: &BTreeSet<&AgentId>) {
        let all = self.state.instances.clone();
        let mut occupied = changed.clone();
        for instance in all.values().flat_map(|it| it.values()) {
            let Some(agent) = instance.agent() else { continue };
            occupied.insert(agent);
            if changed.contains(agent) {
                self.pending.touch(&instance.app);
                if self.state.roster.absent.get(agent) == Some(&Presence::Lost) {
                    self.forsake(instance, agent);
                }
            }
        }
        let (roster, absent) = (self.state.roster.agents.clone(), self.state.roster.absent.clone());
        let is_relevant = |id: &AgentId| roster.contains_key(id) || occupied.contains(id);
        self.state.roster.absent = absent.into_iter().filter(|(id, _)| is_relevant(id)).collect();
        self.reroute();
    }

    fn forsake(&mut self, instance: &Instance, agent: &AgentId) {
        let definitions = [self.state.definition_of(instance), self.state.tree.get(&instance.app)];
        let may_overlap = definitions.into_iter().flatten().all(|it| {
            it.spec.may_run_twice() && !it.spec.is_on_every_agent() && it.spec.guest_of().is_none()
        });
        let is_live = instance.condition.is_active() && !instance.condition.is_unreachable();
        let is_free = may_overlap && is_live && !self.is_bound(instance);
        for task in instance.run.iter().filter(|_| is_free).flat_map(|it| it.live_tasks()) {
            self.forsaken.entry(agent.clone()).or_default().push(task.id.clone());
            self.status_update(&StatusUpdate::of_lost_machine(&task.id, agent));
        }
    }
}
