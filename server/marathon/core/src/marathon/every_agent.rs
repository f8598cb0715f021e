//! Keeps the roster, and has the apps that run on every agent follow it.
//!
//! Nothing of this is stored. Until the master has listed all agents, such an app stays as it is.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use model::identity::{app_of, instance_of};
use model::{AgentId, AppId, Instant, TaskId};

use super::Marathon;
use crate::change::Outcome;
use crate::deployment::DeploymentPlan;
use crate::effect::Refusal;
use crate::instance::Instance;
use crate::rollout::every_agent::{Site, cover};
use crate::roster::{Agent, Coverage, Roster};
use crate::run_spec::{RunSpec, VersionedRunSpec};
use crate::timers::Timer;

/// The roster comes right after SUBSCRIBED. A master that has sent none after this time has none.
const ROSTER_TIMEOUT: Duration = Duration::from_secs(5);
/// Reconciling an app looks at all agents. After each time, it rests so long for every full hundred of them, or the updates
/// of one deployment would cost the square of their number.
const REST_PER_HUNDRED: Duration = Duration::from_millis(5);
/// A maintenance window may be endless.
const LONGEST_WAIT: Duration = Duration::from_secs(3_600);

#[derive(Debug, Default)]
pub(super) struct Following {
    apps: BTreeMap<AppId, Follower>,
    /// By when the roster must have come.
    roster_deadline: Option<Instant>,
}

#[derive(Debug, Default)]
struct Follower {
    rests_until: Option<Instant>,
    /// Whether something has happened during the rest.
    is_behind: bool,
    /// Its tasks that have come back after their instances were given up, and are being killed.
    strays: BTreeMap<TaskId, AgentId>,
}

impl Marathon {
    pub(super) fn await_roster(&mut self) {
        self.state.roster =
            Roster { absent: self.state.roster.absent.clone(), ..Roster::default() };
        self.following.roster_deadline = Some(self.now + ROSTER_TIMEOUT);
    }

    pub(super) fn agents_listed(
        &mut self,
        agents: Vec<(AgentId, Option<Agent>)>,
        is_complete: bool,
    ) {
        let hosts =
            agents.iter().map(|(id, it)| (id.clone(), it.as_ref().map(|it| it.host.clone())));
        self.with_volumes(|it| it.agents_listed(hosts.collect(), is_complete));
        self.machines_listed(&agents);
        self.presences_listed(&agents);
        let members = super::content::members(&agents);
        for (id, agent) in agents {
            match agent {
                Some(agent) => self.state.roster.agents.insert(id, agent),
                None => self.state.roster.agents.remove(&id),
            };
        }
        self.state.roster.is_complete = is_complete;
        self.following.roster_deadline = None;
        self.list_stores(members, is_complete);
        self.with_network(|network, _| network.agents_changed());
        self.touch_followers();
    }

    pub(super) fn touch_followers(&mut self) {
        self.following.apps.keys().for_each(|app| self.pending.touch(app));
    }

    /// Refuses a deployment that would wait for ever, as under Apache's master.
    pub(super) fn require_roster(&self, plan: &DeploymentPlan) -> Result<(), Refusal> {
        let is_missing = self.subscription.is_connected
            && self.following.roster_deadline.is_some_and(|it| it <= self.now);
        let mut targets = plan.intents.iter().filter_map(|it| it.target.as_ref());
        let stuck = targets.find(|it| is_missing && it.spec.follows_agents());
        stuck.map_or(Ok(()), |it| Err(Refusal::NoRoster(it.spec.id().clone())))
    }

    /// Notes an update of a task that no instance owns. While it is being killed, its agent gets no other.
    pub(super) fn note_stray(&mut self, task: &TaskId, agent: Option<&AgentId>) {
        if let Some(app) = instance_of(task).and_then(|(instance, _)| app_of(&instance))
            && let Some(follower) = self.following.apps.get_mut(&app)
        {
            follower.strays.extend(agent.map(|it| (task.clone(), it.clone())));
            self.pending.touch(&app);
        }
    }

    /// The apps that may launch their instance on `agent` now.
    pub(super) fn missing_on(&self, agent: &AgentId) -> impl Iterator<Item = &AppId> {
        self.following.apps.keys().filter(move |app| self.is_vacant(app, agent))
    }

    pub(super) fn is_vacant(&self, app: &AppId, agent: &AgentId) -> bool {
        self.coverage(app).is_some_and(|it| it.vacant.contains(agent))
    }

    pub(super) fn fill_vacancy(&mut self, app: &AppId, agent: &AgentId) {
        self.change_app(app, |app| {
            if let Some(coverage) = &mut app.coverage {
                coverage.vacant.remove(agent);
            }
        });
    }

    /// Cuts the rests short before offers are matched, if other apps could take the room that an upgrade has just freed.
    pub(super) fn catch_up(&mut self) {
        if self.launches.apps().all(|app| self.following.apps.contains_key(app)) {
            return;
        }
        let behind = self.following.apps.iter_mut().filter(|(_, it)| it.is_behind);
        let woken = behind.map(|(app, follower)| {
            follower.rests_until = None;
            app.clone()
        });
        for app in Vec::from_iter(woken) {
            self.follow_agents(&app);
        }
    }

    /// Reconciles `app` if it runs on every agent, and returns whether it does.
    pub(super) fn follow_agents(&mut self, app: &AppId) -> bool {
        let Some((definition, is_held)) =
            self.in_force(app).filter(|it| it.0.spec.follows_agents())
        else {
            if self.following.apps.remove(app).is_some() {
                self.change_app(app, |app| app.coverage = None);
            }
            return false;
        };
        let follower = self.following.apps.entry(app.clone()).or_default();
        let rest = follower.rests_until.filter(|it| *it > self.now);
        follower.is_behind = rest.is_some();
        if let Some(until) = rest {
            self.timers.arm_by(until, Timer::App(app.clone()));
        } else if self.state.roster.is_complete {
            let hundreds = u32::try_from(self.state.roster.agents.len() / 100).unwrap_or(u32::MAX);
            follower.rests_until = Some(self.now + REST_PER_HUNDRED * hundreds);
            follower.strays.retain(|task, _| self.kills.contains(task));
            self.cover(&definition, is_held);
            self.watch_windows(app);
        }
        true
    }

    /// The definition that new instances get, and whether that is the earlier one because a deployment is on hold.
    fn in_force(&self, app: &AppId) -> Option<(Arc<VersionedRunSpec>, bool)> {
        let current = self.state.tree.get(app)?;
        Some(match self.state.deployment_of(app).filter(|it| it.holds(app)) {
            Some(held) => (held.plan.intent_of(app)?.original.clone()?, true),
            None => (Arc::clone(current), false),
        })
    }

    fn coverage(&self, app: &AppId) -> Option<&Coverage> {
        self.state.apps.get(app)?.coverage.as_ref()
    }

    fn cover(&mut self, definition: &VersionedRunSpec, is_held: bool) {
        let app = definition.spec.id();
        // An upgrade goes on after its deployment, for the agents that were closed then, unless somebody has stopped it.
        let end = self.state.changes.get(&definition.version).and_then(|it| it.end.as_ref());
        let upgrades = !is_held && end.is_none_or(|it| it.outcome != Outcome::Stopped);
        let strays =
            self.following.apps.get(app).into_iter().flat_map(|it| it.strays.values()).collect();
        let sites = self
            .state
            .roster
            .agents
            .iter()
            .map(|(id, agent)| (id, self.site(&definition.spec, id, agent, &strays)));
        let observed = self.observe(app);
        let (misfits, others): (Vec<_>, Vec<_>) =
            observed.values().map(|it| &**it).partition(|it| self.is_misfit(it, definition));
        let (mut next, coverage) = cover(definition, upgrades, sites, others.into_iter());
        next.decommission.extend(misfits.iter().map(|it| it.id.clone()));
        self.subscription.wants_offers |= coverage.vacant.iter().any(|it| !self.is_vacant(app, it));
        self.change_app(app, |app| app.coverage = Some(coverage));
        if next.is_done && !is_held {
            self.finish_action(app);
        }
        self.carry_out(app, &next, None, Some(definition));
    }

    /// Whether the instance would be launched with a definition that is on hold, or is from before the app ran on every agent
    /// and would keep a drain waiting.
    fn is_misfit(&self, instance: &Instance, in_force: &VersionedRunSpec) -> bool {
        let is_ordinary =
            || self.state.definition_of(instance).is_some_and(|it| !it.spec.is_on_every_agent());
        (instance.waits_for_launch() && instance.version > in_force.version)
            || (instance.is_wanted() && self.displaces(instance) && is_ordinary())
    }

    fn site(
        &self,
        spec: &RunSpec,
        id: &AgentId,
        agent: &Agent,
        strays: &BTreeSet<&AgentId>,
    ) -> Site {
        let window = agent.unavailability.and_then(|it| it.avoided(self.settings.maintenance_lead));
        let leaves_last =
            |app| self.state.tree.get(app).is_some_and(|it| it.spec.is_on_every_agent());
        match self.vacating.apps_on(id) {
            Some(apps) if !agent.is_emptying && apps.iter().all(leaves_last) => Site::Vacated,
            _ if !matching::belongs_on(spec, &agent.host, &agent.attributes) => Site::Unsuitable,
            Some(_) => Site::Closed,
            None if agent.is_deactivated || window.is_some_and(|it| it.contains(&self.wall())) => {
                Site::Closed
            }
            None if strays.contains(id) => Site::Clearing,
            None => Site::Open,
        }
    }

    /// Has `app` reconciled when the next maintenance window begins or ends.
    fn watch_windows(&mut self, app: &AppId) {
        let (wall, lead) = (self.wall(), self.settings.maintenance_lead);
        let windows =
            self.state.roster.agents.values().filter_map(|it| it.unavailability?.avoided(lead));
        if let Some(edge) = windows.flat_map(|it| [it.start, it.end]).filter(|it| *it > wall).min()
        {
            let wait = Duration::from_millis(edge.as_millis().abs_diff(wall.as_millis()));
            self.timers.arm_by(self.now + wait.min(LONGEST_WAIT), Timer::App(app.clone()));
        }
    }
}
