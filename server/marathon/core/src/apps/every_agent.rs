//! Keeps one instance on every agent, for the apps that ask for that.
//!
//! Nothing of this is stored. Until the master has listed all agents, such an app stays as it is.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use model::{AgentId, AppId, Instant, TaskId};

use crate::apps::Timer;
use crate::apps::handlers::AppsHandler;
use crate::change::Outcome;
use crate::instance::Instance;
use crate::rollout::every_agent::{Site, cover};
use crate::roster::Agent;
use crate::run_spec::{RunSpec, VersionedRunSpec};

/// The list of agents comes right after SUBSCRIBED. A master that has sent none by this time never will.
const ROSTER_TIMEOUT: Duration = Duration::from_secs(5);
/// Reconciling an app looks at all agents. After each time, it pauses this long for every full hundred of them. Otherwise the
/// status updates of one deployment would cost the square of their number.
const PAUSE_PER_HUNDRED: Duration = Duration::from_millis(5);
/// A maintenance window may be endless.
const LONGEST_WAIT: Duration = Duration::from_secs(3_600);

/// The apps that run on every agent.
#[derive(Debug, Default)]
pub(crate) struct Following {
    pub(super) apps: BTreeMap<AppId, Follower>,
    /// By when the list of agents must have come.
    pub(super) roster_deadline: Option<Instant>,
}

#[derive(Debug, Default)]
pub(super) struct Follower {
    paused_until: Option<Instant>,
    /// Whether something has happened during the pause.
    is_due: bool,
    /// Its tasks that have come back after their instances were given up, and are being killed.
    pub(super) strays: BTreeMap<TaskId, AgentId>,
}

impl AppsHandler<'_> {
    /// Ends the pauses before offers are matched, if other apps could take the room that an upgrade has just freed.
    pub(crate) fn catch_up(&mut self) {
        if self.tracking.launches.apps().all(|app| self.agents.following.apps.contains_key(app)) {
            return;
        }
        let due = self.agents.following.apps.iter_mut().filter(|(_, it)| it.is_due);
        let woken = due.map(|(app, follower)| {
            follower.paused_until = None;
            app.clone()
        });
        for app in Vec::from_iter(woken) {
            self.follow_agents(&app);
        }
    }

    /// Reconciles `app` if it runs on every agent, and returns whether it does.
    pub(crate) fn follow_agents(&mut self, app: &AppId) -> bool {
        let Some((definition, is_held)) =
            self.in_force(app).filter(|it| it.0.spec.follows_agents())
        else {
            if self.agents.following.apps.remove(app).is_some() {
                self.state.change_app(app, |app| app.coverage = None);
            }
            return false;
        };
        let follower = self.agents.following.apps.entry(app.clone()).or_default();
        let pause = follower.paused_until.filter(|it| *it > self.cx.now);
        follower.is_due = pause.is_some();
        if let Some(until) = pause {
            self.cx.timers.arm_by(until, Timer::App(app.clone()));
        } else if self.state.roster.is_complete {
            let hundreds = u32::try_from(self.state.roster.agents.len() / 100).unwrap_or(u32::MAX);
            follower.paused_until = Some(self.cx.now + PAUSE_PER_HUNDRED * hundreds);
            follower.strays.retain(|task, _| self.tracking.kills.contains(task));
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

    /// Starts an instance on each agent that lacks one, and stops those that are on the wrong agents or outdated.
    fn cover(&mut self, definition: &VersionedRunSpec, is_held: bool) {
        let app = definition.spec.id();
        // An upgrade goes on after its deployment, for the agents that were closed then, unless somebody has stopped it.
        let end = self.state.changes.get(&definition.version).and_then(|it| it.end.as_ref());
        let upgrades = !is_held && end.is_none_or(|it| it.outcome != Outcome::Stopped);
        let strays = self
            .agents
            .following
            .apps
            .get(app)
            .into_iter()
            .flat_map(|it| it.strays.values())
            .collect();
        let sites = self
            .state
            .roster
            .agents
            .iter()
            .map(|(id, agent)| (id, self.site(&definition.spec, id, agent, &strays)));
        let observed = self.view().observe(app);
        let (misfits, others): (Vec<_>, Vec<_>) =
            observed.values().map(|it| &**it).partition(|it| self.is_misfit(it, definition));
        let (mut next, coverage) = cover(definition, upgrades, sites, others.into_iter());
        next.decommission.extend(misfits.iter().map(|it| it.id.clone()));
        if coverage.vacant.iter().any(|it| !self.view().is_vacant(app, it)) {
            self.cx.want_offers();
        }
        self.state.change_app(app, |app| app.coverage = Some(coverage));
        if next.is_done && !is_held {
            self.deployments().finish_action(app);
        }
        self.instances().decommission_batch(app, &next.decommission);
        self.add_instances(definition, next.schedule);
    }

    /// Whether the instance would be launched with a definition that is on hold, or is from before the app ran on every agent
    /// and would keep a drain waiting.
    fn is_misfit(&self, instance: &Instance, in_force: &VersionedRunSpec) -> bool {
        let is_ordinary =
            || self.state.definition_of(instance).is_some_and(|it| !it.spec.is_on_every_agent());
        (instance.waits_for_launch() && instance.version > in_force.version)
            || (instance.is_wanted() && self.view().displaces(instance) && is_ordinary())
    }

    /// Whether the agent `id` can have an instance of `spec`. `strays` are the agents on which an unowned task is being killed.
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
        match self.agents.vacating.apps_on(id) {
            Some(apps) if !agent.is_emptying && apps.iter().all(leaves_last) => Site::Vacated,
            _ if !matching::belongs_on(spec, &agent.host, &agent.attributes) => Site::Unsuitable,
            Some(_) => Site::Closed,
            None if agent.is_deactivated || window.is_some_and(|it| it.contains(&self.cx.wall)) => {
                Site::Closed
            }
            None if strays.contains(id) => Site::Clearing,
            None => Site::Open,
        }
    }

    /// Has `app` reconciled when the next maintenance window begins or ends.
    fn watch_windows(&mut self, app: &AppId) {
        let (wall, lead) = (self.cx.wall, self.settings.maintenance_lead);
        let windows =
            self.state.roster.agents.values().filter_map(|it| it.unavailability?.avoided(lead));
        if let Some(edge) = windows.flat_map(|it| [it.start, it.end]).filter(|it| *it > wall).min()
        {
            let wait = Duration::from_millis(edge.as_millis().abs_diff(wall.as_millis()));
            self.cx.timers.arm_by(self.cx.now + wait.min(LONGEST_WAIT), Timer::App(app.clone()));
        }
    }

    /// The master has accepted a subscription, and is about to list its agents.
    pub(crate) fn await_roster(&mut self) {
        self.agents.following.roster_deadline = Some(self.cx.now + ROSTER_TIMEOUT);
    }

    /// The list of agents has changed.
    pub(crate) fn roster_changed(&mut self) {
        self.agents.following.roster_deadline = None;
        self.placement().touch_followers();
    }
}
