//! Takes the agents through the stages of encryption, and invites onto the network those that the balancers need there.
//!
//! **Invariant:** the stage changes only when every affected agent has reported the current one. So no two of them are
//! ever more than one stage apart.

use std::net::IpAddr;

use imbl::OrdMap;
use model::AgentId;
use overlay::encryption::{Stage, Tunnel};
use overlay::messages::Notice;

use super::{Network, publish_soon};
use crate::{Apps, Context, Encryption, Event};

pub(super) const TOO_OLD: &str =
    "this agent is too old to follow the network of these masters; upgrade it";
const SILENT: &str = "it does not report; start or upgrade it, or remove its machine";
const BEHIND: &str = "it has not taken the last step yet";
const NO_HANDSHAKE: &str = "it has not shaken hands with all other agents yet";

impl Network {
    /// Starts the switch to WireGuard, or back to VXLAN.
    pub fn encrypt(&mut self, cx: &mut Context, is_wanted: bool, apps: &dyn Apps) {
        self.set_encryption(cx, Encryption { is_wanted, ..self.snapshot.encryption });
        self.are_invitations_stale = true;
        if self.is_initialized || self.balancers_need_all_agents() {
            self.publish(cx, apps);
        } else {
            self.advance_encryption(cx);
        }
    }

    /// Notes where a balancer is, or that it has gone.
    pub fn balancer_at(&mut self, cx: &mut Context, name: &str, address: Option<IpAddr>) {
        let balancers = &mut self.snapshot.balancers;
        if balancers.get(name).copied() != address {
            match address {
                Some(address) => balancers.insert(name.to_owned(), address),
                None => balancers.remove(name),
            };
            self.agents_changed(cx);
        }
    }

    /// Notes that [`Apps::agents`] may have changed.
    pub fn agents_changed(&mut self, cx: &mut Context) {
        if self.balancers_need_all_agents()
            || self.balancers_need_containers()
            || !self.snapshot.invited.is_empty()
        {
            self.are_invitations_stale = true;
            publish_soon(cx);
        }
    }

    /// A balancer may forward to any agent, so with encryption all agents have to be on the network.
    fn balancers_need_all_agents(&self) -> bool {
        self.snapshot.encryption != Encryption::default() && !self.snapshot.balancers.is_empty()
    }

    /// A domain can lead to a container without a host port. To reach it, a balancer's own machine has to be on the network.
    pub(super) fn balancers_need_containers(&self) -> bool {
        !self.snapshot.balancers.is_empty() && !self.feed.map().services().is_empty()
    }

    /// Invites the agents that have to be on the network even without a container.
    pub(super) fn review_invitations(&mut self, cx: &mut Context, apps: &dyn Apps) {
        if !std::mem::take(&mut self.are_invitations_stale) {
            return;
        }
        let reachable = || apps.agents().into_iter().filter(|(_, address)| !address.is_loopback());
        let mut invited = OrdMap::new();
        if self.balancers_need_all_agents() {
            invited.extend(reachable());
        } else if self.balancers_need_containers() {
            let balancers = &self.snapshot.balancers;
            let has_balancer = |address: &IpAddr| balancers.values().any(|other| other == address);
            invited.extend(reachable().filter(|(_, address)| has_balancer(address)));
        }
        for agent in invited.keys().filter(|agent| self.feed.map().subnet_of(agent).is_none()) {
            cx.send(agent, Notice::Invite);
        }
        if invited != self.snapshot.invited {
            self.snapshot.invited = invited;
            cx.emit(Event::Reroute);
        }
    }

    /// Records whether the ports of `agent` can be reached through its address inside the network.
    pub(super) fn alias_reported(&mut self, cx: &mut Context, agent: &AgentId, has_alias: bool) {
        let unaliased = &mut self.snapshot.unaliased;
        let has_changed = if has_alias {
            unaliased.remove(agent).is_some()
        } else {
            unaliased.insert(agent.clone()).is_none()
        };
        if has_changed && self.snapshot.encryption.stage.encrypts() {
            cx.emit(Event::Reroute);
        }
    }

    /// Publishes a new key of `agent`, and schedules the check for the next stage. `None` if it does not follow the map.
    pub(super) fn tunnel_reported(
        &mut self,
        cx: &mut Context,
        agent: &AgentId,
        tunnel: Option<&Tunnel>,
    ) {
        let Encryption { is_wanted, stage } = self.snapshot.encryption;
        let map = self.feed.map();
        if let Some(key) = tunnel.and_then(|tunnel| tunnel.key.as_ref())
            && stage != Stage::Plain
            && map.subnet_of(agent).is_some()
            && map.key_of(agent) != Some(key)
            // If two agents had the same key, WireGuard would route the subnet of the first to the second.
            && !self.agents.is_key_taken(key)
        {
            self.agents.set_key(cx, &mut self.feed, agent, Some(key.clone()));
            publish_soon(cx);
        }
        if stage.towards(is_wanted).is_some() {
            publish_soon(cx);
        }
    }

    /// Goes on to the next stage for as long as no agent blocks that.
    pub(super) fn advance_encryption(&mut self, cx: &mut Context) {
        self.snapshot.awaited = OrdMap::new();
        while let Encryption { is_wanted, stage } = self.snapshot.encryption
            && let Some(next) = stage.towards(is_wanted)
        {
            self.snapshot.awaited = self.blocking_agents(stage, next);
            if !self.snapshot.awaited.is_empty() {
                return;
            }
            tracing::info!(
                "the encryption of the cluster's network goes from {stage:?} to {next:?}"
            );
            self.set_encryption(cx, Encryption { is_wanted, stage: next });
            cx.emit(Event::Reroute);
            if next == Stage::Plain {
                for agent in self.agents.ids() {
                    self.agents.set_key(cx, &mut self.feed, &agent, None);
                }
            }
        }
    }

    /// The agents that are not ready for the step from `stage` to `next`, each with the reason.
    fn blocking_agents(&self, stage: Stage, next: Stage) -> OrdMap<AgentId, &'static str> {
        // An agent that is down and has no containers is not affected. It gets the current stage before its next container.
        let affected = self
            .agents
            .with_subnet(self.feed.map())
            .filter(|(_, state)| !state.is_down || state.endpoints.attached > 0)
            .map(|(agent, _)| agent);
        let invited = self.snapshot.invited.keys().filter(|_| next > stage);
        let needs_handshakes = stage == Stage::Preparing && next > stage;
        let reason = |agent: &AgentId| match self.agents.get(agent) {
            Some(state) if self.snapshot.conditions.contains_key(agent) => match &state.tunnel {
                None => Some(TOO_OLD),
                Some(tunnel) if tunnel.stage != Some(stage) => Some(BEHIND),
                Some(tunnel) => (needs_handshakes && !tunnel.is_proven).then_some(NO_HANDSHAKE),
            },
            Some(_) | None => Some(SILENT),
        };
        affected.chain(invited).filter_map(|agent| Some((agent.clone(), reason(agent)?))).collect()
    }
}
