//! Reacts when the master suspects that a machine is down, which is well before it declares the agent unreachable.
//!
//! The instances of a suspected machine get no traffic while others can serve. Once the master takes it for lost, the
//! instances that may safely run twice are treated as unreachable, and so are replaced at once.

use std::collections::{BTreeMap, BTreeSet};

use model::roster::Presence;
use model::{AgentId, TaskId};

use crate::apps::handlers::PlacementHandler;
use crate::command::StatusUpdate;
use crate::instance::Instance;
use crate::roster::Agent;

/// The tasks that have been replaced early, by agent. They are killed if their machine comes back. The master still takes them
/// for running, so no status update would tell of that. A new leader finds them when it reconciles.
pub(crate) type ReplacedEarly = BTreeMap<AgentId, Vec<TaskId>>;

impl PlacementHandler<'_> {
    pub(crate) fn presences_listed(&mut self, agents: &[(AgentId, Option<Agent>)]) {
        let mut changed = BTreeSet::new();
        for (id, agent) in agents {
            let absent = &mut self.state.roster.absent;
            let Some(presence) = agent.as_ref().map(|it| it.presence) else {
                self.agents.replaced_early.remove(id);
                continue;
            };
            if absent.get(id).copied().unwrap_or_default() == presence {
                continue;
            }
            changed.insert(id);
            if presence == Presence::Present {
                absent.remove(id);
                for task in self.agents.replaced_early.remove(id).unwrap_or_default() {
                    self.instances().kill_task(task, Some(id.clone()));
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
                self.tracking.pending.touch(&instance.app);
                if self.state.roster.absent.get(agent) == Some(&Presence::Lost) {
                    self.replace_early(instance, agent);
                }
            }
        }
        let (roster, absent) = (self.state.roster.agents.clone(), self.state.roster.absent.clone());
        let is_relevant = |id: &AgentId| roster.contains_key(id) || occupied.contains(id);
        self.state.roster.absent = absent.into_iter().filter(|(id, _)| is_relevant(id)).collect();
        self.state.reroute();
    }

    fn replace_early(&mut self, instance: &Instance, agent: &AgentId) {
        let definitions = [self.state.definition_of(instance), self.state.tree.get(&instance.app)];
        let may_overlap = definitions.into_iter().flatten().all(|it| {
            it.spec.may_run_twice() && !it.spec.is_on_every_agent() && it.spec.guest_of().is_none()
        });
        let is_live = instance.condition.is_active() && !instance.condition.is_unreachable();
        let is_free = may_overlap && is_live && !self.state.is_bound(instance);
        for task in instance.run.iter().filter(|_| is_free).flat_map(|it| it.live_tasks()) {
            self.agents.replaced_early.entry(agent.clone()).or_default().push(task.id.clone());
            self.instances().status_update(&StatusUpdate::of_lost_machine(&task.id, agent));
        }
    }
}
