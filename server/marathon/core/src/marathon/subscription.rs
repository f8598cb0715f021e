//! The subscription to the Mesos master: its roles, the demand for offers, and the list of agents.

use std::collections::BTreeMap;
use std::sync::Arc;

use model::{AgentId, FrameworkId, InstanceId, Instant, Role, TaskId};
use runtime::Deadlines;
use wire::marathon::Event as ApiEvent;

use super::Marathon;
use super::outbox::Stage;
use crate::effect::Call;
use crate::events;
use crate::records::{self, Path};
use crate::roster::{Agent, Roster};

/// The state of our subscription to the master.
#[derive(Debug, Default)]
pub(super) struct Subscription {
    pub(super) is_connected: bool,
    /// Whether the present command has found a new use for offers.
    pub(super) wants_offers: bool,
    /// The roles that we are subscribed to.
    roles: BTreeMap<Role, Demand>,
    /// When the offers of a role may be revived again.
    revives: Deadlines<Role>,
    /// The acknowledgements that are held back until a move has ended, by the label of its volumes.
    withheld: BTreeMap<InstanceId, BTreeMap<TaskId, Call>>,
}

/// What the master has been told about the offers of one role.
#[derive(Debug, Clone, Copy, Default)]
struct Demand {
    /// Whether new launches have been queued since offers were last revived.
    has_grown: bool,
    is_suppressed: bool,
    revived: Option<Instant>,
}

impl Subscription {
    pub(super) fn next_revive(&self) -> Option<Instant> {
        self.revives.next()
    }

    /// A new subscription has only `role`. The limit on the rate of its revives goes on.
    fn connect(&mut self, role: &Role) {
        let revived = self.roles.get(role).and_then(|demand| demand.revived);
        self.roles = [(role.clone(), Demand { revived, ..Demand::default() })].into();
        (self.is_connected, self.wants_offers) = (true, true);
    }
}

impl Marathon {
    pub(super) fn subscribed(&mut self, framework: FrameworkId, master: &str) {
        self.subscription.connect(&self.settings.role);
        self.set_clocks();
        self.state.master = Some(Arc::from(master));
        self.state.roster =
            Roster { absent: self.state.roster.absent.clone(), ..Roster::default() };
        let event = if self.state.framework.replace(framework.clone()).as_ref() == Some(&framework)
        {
            ApiEvent::SchedulerReregistered(events::scheduler_connected(None, master, self.wall()))
        } else {
            self.outbox.write(Stage::FollowUp, records::put_framework(&framework));
            let id = Some(framework.to_string());
            ApiEvent::SchedulerRegistered(events::scheduler_connected(id, master, self.wall()))
        };
        self.outbox.publish(event);
        let rebalanced = self.state.strategies.iter().filter(|(_, strategy)| strategy.rebalances());
        let rebalanced = rebalanced.filter_map(|(app, _)| self.state.tree.get(app));
        for role in Vec::from_iter(rebalanced.map(|it| it.spec.role().clone())) {
            self.join(&role);
        }
        self.with_volumes(|volumes, cx| volumes.subscribed(cx, framework));
        self.with_network(|network, cx, _| network.connected(cx));
        self.with_content(|content, cx, _| content.connected(cx));
        self.with_apps(|apps| {
            apps.placement().await_inverse_offers();
            apps.await_roster();
            apps.instances().subscribed();
        });
    }

    pub(super) fn disconnected(&mut self) {
        if !std::mem::take(&mut self.subscription.is_connected) {
            return;
        }
        self.set_clocks();
        self.state.master = None;
        self.content.get_mut().disconnected();
        self.volumes.get_mut().disconnected();
        self.with_apps(|apps| apps.instances().disconnected());
        let timestamp = self.wall().to_string();
        self.outbox.publish(ApiEvent::SchedulerDisconnected { timestamp });
    }

    /// The master has removed our framework, so the next subscription gets a new id.
    pub(super) fn framework_removed(&mut self) {
        self.disconnected();
        if self.state.framework.take().is_some() {
            self.outbox.write(Stage::FollowUp, Path::Framework.delete());
        }
        self.with_apps(|apps| apps.instances().framework_removed());
    }

    /// The master has news of some agents. One without an entry is unreachable or gone.
    pub(super) fn agents_listed(
        &mut self,
        agents: Vec<(AgentId, Option<Agent>)>,
        is_complete: bool,
    ) {
        let host = |agent: &Agent| Arc::clone(&agent.host);
        let hosts = agents.iter().map(|(id, agent)| (id.clone(), agent.as_ref().map(host)));
        self.with_volumes(|volumes, cx| volumes.agents_listed(cx, hosts.collect(), is_complete));
        self.with_apps(|apps| {
            apps.placement().machines_listed(&agents);
            apps.placement().presences_listed(&agents);
        });
        let members = super::content::members(&agents);
        for (id, agent) in agents {
            match agent {
                Some(agent) => self.state.roster.agents.insert(id, agent),
                None => self.state.roster.agents.remove(&id),
            };
        }
        self.state.roster.is_complete = is_complete;
        self.list_stores(members, is_complete);
        self.with_network(|network, cx, _| network.agents_changed(cx));
        self.with_apps(|apps| apps.roster_changed());
    }

    /// An operator has removed these agents for good.
    pub(super) fn agents_gone(&mut self, agents: &[AgentId]) {
        self.with_volumes(|volumes, cx| volumes.agents_gone(cx, agents));
        self.with_network(|network, cx, _| network.expel(cx, agents));
    }

    /// Holds back the acknowledgement of a task's end while its data moves. Until then the master does not call the agent
    /// drained, and so nobody switches it off.
    pub(super) fn acknowledge_end(&mut self, instance: &InstanceId, task: TaskId, call: Call) {
        match self.volumes.sets_of(instance).iter().find(|set| set.copies.is_moving()) {
            Some(set) => {
                self.subscription.withheld.entry(set.label.clone()).or_default().insert(task, call);
            }
            None => self.outbox.call(call),
        }
    }

    /// The data of the set with `label` is no longer leaving its agent.
    pub(super) fn send_withheld_acknowledgements(&mut self, label: &InstanceId) {
        let withheld = self.subscription.withheld.remove(label).unwrap_or_default();
        withheld.into_values().for_each(|call| self.outbox.call(call));
    }

    /// Revives offers when instances are waiting to be launched, at most once per `min_revive_interval`. Suppresses
    /// offers when none are waiting.
    pub(super) fn ask_for_offers(&mut self) {
        // These timers only wake the core. What is due follows from the demands.
        while self.subscription.revives.take_due(self.now).is_some() {}
        if !self.subscription.is_connected {
            return;
        }
        let has_grown = std::mem::take(&mut self.subscription.wants_offers);
        let is_scanning = self.volumes.is_scanning_offers();
        let mut needed: Vec<_> = self.apps.tracking.launches.busy_roles().cloned().collect();
        needed.extend(
            (is_scanning || self.volumes.has_channels()).then(|| Role::from(volumes_core::ROLE)),
        );
        needed.extend(self.volumes.roles().iter().filter(|_| is_scanning).cloned());
        needed.iter().for_each(|role| self.join(role));
        for role in Vec::from_iter(self.subscription.roles.keys().cloned()) {
            // New machines are only discovered through offers, so do not suppress offers while rebalancing is enabled.
            let is_resident = volumes_core::is_role(&role);
            let is_watched = (is_resident && is_scanning)
                || (self.apps.agents.moves.is_enabled()
                    && (!is_resident || role == self.settings.role));
            self.demand(
                &role,
                is_watched || !self.apps.tracking.launches.is_idle(&role),
                has_grown,
            );
        }
    }

    /// Subscribes to one more role. The master's `--roles` or ACLs may forbid it, which must cost neither the
    /// subscription nor the other roles.
    pub(super) fn join(&mut self, role: &Role) {
        if self.subscription.is_connected && !self.subscription.roles.contains_key(role) {
            self.subscription.roles.insert(role.clone(), Demand::default());
            let roles =
                self.subscription.roles.iter().map(|(role, it)| (role.clone(), it.is_suppressed));
            self.outbox.call(Call::SetRoles(roles.collect()));
        }
    }

    fn demand(&mut self, role: &Role, is_wanted: bool, has_grown: bool) {
        let Some(demand) = self.subscription.roles.get_mut(role) else { return };
        demand.has_grown = is_wanted && (demand.has_grown || has_grown);
        if !is_wanted && !std::mem::replace(&mut demand.is_suppressed, true) {
            return self.outbox.call(Call::Suppress(role.clone()));
        }
        if !demand.has_grown {
            return;
        }
        // REVIVE calls are rate-limited, unless offers are suppressed. In that case, revive immediately.
        let revived = demand.revived.filter(|_| !demand.is_suppressed);
        let earliest = revived.map(|at| at + self.settings.min_revive_interval);
        match earliest.filter(|earliest| *earliest > self.now) {
            Some(earliest) => self.subscription.revives.arm(earliest, role.clone()),
            None => {
                *demand = Demand { revived: Some(self.now), ..Demand::default() };
                self.outbox.call(Call::Revive(role.clone()));
            }
        }
    }
}
