//! Questions about apps that several handlers and the scheduler ask. Nothing here changes any state.

use std::sync::Arc;

use model::{AgentId, AppId};

use crate::apps::handlers::View;
use crate::apps::placement::vacating::occupied_agent;
use crate::deployment::DeploymentPlan;
use crate::effect::Refusal;
use crate::instance::{Condition, Counts, Goal, Instance};
use crate::offer::Offer;
use crate::roster::Coverage;
use crate::run_spec::RunSpec;
use crate::snapshot::Instances;

impl View<'_> {
    /// Refuses to deploy an app on every agent if the master does not list its agents. Apache's master does not, so the
    /// deployment would wait for ever.
    pub(crate) fn require_roster(&self, plan: &DeploymentPlan) -> Result<(), Refusal> {
        let is_missing = self.cx.is_connected
            && self.agents.following.roster_deadline.is_some_and(|it| it <= self.cx.now);
        let mut targets = plan.intents.iter().filter_map(|it| it.target.as_ref());
        let stuck = targets.find(|it| is_missing && it.spec.follows_agents());
        stuck.map_or(Ok(()), |it| Err(Refusal::NoRoster(it.spec.id().clone())))
    }

    /// The apps that may launch their instance on `agent` now.
    pub(crate) fn missing_on(&self, agent: &AgentId) -> impl Iterator<Item = &AppId> {
        self.agents.following.apps.keys().filter(move |app| self.is_vacant(app, agent))
    }

    pub(crate) fn is_vacant(&self, app: &AppId, agent: &AgentId) -> bool {
        self.coverage(app).is_some_and(|it| it.vacant.contains(agent))
    }

    pub(crate) fn coverage(&self, app: &AppId) -> Option<&Coverage> {
        self.state.apps.get(app)?.coverage.as_ref()
    }

    pub(crate) fn counts_of(&self, app: &AppId) -> Counts {
        self.tracking.tallies.get(app).map(|tally| tally.counts).unwrap_or_default()
    }

    /// Whether the instance's task is being killed even though the instance's goal is to keep running.
    ///
    /// After a failover, no other record would show that such a kill is pending, so this fact is stored in the
    /// instance's record.
    pub(crate) fn is_being_killed(&self, instance: &Instance) -> bool {
        let is_requested = instance.run.as_ref().is_some_and(|run| {
            run.tasks.iter().any(|task| self.tracking.kills.contains(&task.id))
                || self.state.draining.contains(run.lead())
        });
        is_requested && instance.goal == Goal::Running && instance.condition.is_active()
    }

    /// Returns the app's instances as input for the reconciler. Running instances with a pending kill appear as
    /// `Killing`.
    pub(crate) fn observe(&self, app: &AppId) -> Instances {
        let mut observed = self.state.instance_map(app);
        for instance in self.state.instances_of(app) {
            if instance.condition == Condition::Running && self.is_being_killed(instance) {
                let killing = Instance { condition: Condition::Killing, ..(**instance).clone() };
                observed.insert(instance.id.clone(), Arc::new(killing));
            }
        }
        self.overlook_unproven_check(app, &mut observed);
        observed
    }

    /// Whether the instance has to leave its agent. Unreachable instances follow the unreachable strategy instead,
    /// and those with volumes stay with their data.
    pub(crate) fn displaces(&self, instance: &Instance) -> bool {
        !instance.condition.is_unreachable()
            && !instance.is_resident()
            && occupied_agent(instance).is_some_and(|agent| self.agents.vacating.includes(agent))
            && !self.state.volumes.users.get(&instance.app).is_some_and(|it| it.has_mounts())
            && !self.state.has_own_data(&instance.app, instance.number())
            && !self.state.is_bound(instance)
    }

    /// Whether launches on the offer's agent are currently blocked.
    pub(crate) fn avoids(&self, offer: &Offer) -> bool {
        self.agents.vacating.includes(&offer.agent) || self.is_in_maintenance(offer)
    }

    pub(crate) fn is_in_maintenance(&self, offer: &Offer) -> bool {
        offer.is_avoided(self.settings.maintenance_lead, self.cx.wall)
    }

    /// Whether the agent `id` takes new tasks, and meets the constraints and the affinity of `spec`.
    pub(crate) fn may_run_on(&self, spec: &RunSpec, id: &AgentId) -> bool {
        let Some(agent) = self.state.roster.agents.get(id) else { return false };
        let window = agent.unavailability.and_then(|it| it.avoided(self.settings.maintenance_lead));
        let is_closed = agent.is_deactivated
            || self.agents.vacating.includes(id)
            || window.is_some_and(|window| window.contains(&self.cx.wall));
        !is_closed
            && self.state.content.agents.contains_key(id)
            && self.state.volumes.tied_host(spec.id()).is_none_or(|host| host == &*agent.host)
            && matching::belongs_on(spec, &agent.host, &agent.attributes)
    }
}
