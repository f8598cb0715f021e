//! Handles the reports of agents, and decides which agents join the network and which leave it.

use std::net::SocketAddr;
use std::time::Duration;

use model::AgentId;
use model::probe::ProbeRequest;
use overlay::messages::{Condition, Notice, Progress};

use super::agents::AgentState;
use super::encryption::TOO_OLD;
use super::{Network, publish_soon};
use crate::{Apps, Context, Encryption, Event};

/// An agent that follows the map reports every 10 s. After this much silence, it counts as down.
const DOWN_AFTER: Duration = Duration::from_secs(25);
/// After this much, an agent without endpoints is taken off the network.
const REMOVE_AFTER: Duration = Duration::from_secs(600);

impl Network {
    /// Messages can reach the agents from now on.
    pub fn connected(&mut self, cx: &mut Context) {
        self.schedule_auto_encryption(cx);
        self.request_reports(cx);
    }

    /// Has an agent probe a container that only machines on the network can reach.
    pub fn relay_probe(&mut self, cx: &mut Context, agent: &AgentId, probe: ProbeRequest) {
        cx.send(agent, Notice::Probe(self.term(), probe));
    }

    /// Handles a report, which says where an agent listens and, if it follows the map, how much of that it has applied.
    pub fn reported(
        &mut self,
        cx: &mut Context,
        agent: &AgentId,
        socket: SocketAddr,
        progress: Option<Progress>,
        apps: &dyn Apps,
    ) {
        self.agents.heard_from(agent, cx.now);
        if let Some(progress) = &progress
            && progress.revisions.is_ahead_of(self.revisions)
        {
            return self.agents.reject_report(cx, agent, Notice::SendSettings);
        }
        if let Err(reason) = self.admit(cx, agent, socket, progress.as_ref(), apps) {
            self.set_condition(cx, agent, Some(Condition::Broken(reason.clone())));
            return self.agents.reject_report(cx, agent, Notice::Refused(reason));
        }
        self.agents.accept_report(agent, progress.as_ref());
        if let Some(progress) = &progress {
            self.alias_reported(cx, agent, progress.has_alias);
        }
        let tunnel = progress.as_ref().and_then(|progress| progress.tunnel.as_ref());
        self.tunnel_reported(cx, agent, tunnel);
        // An agent that was refused a subnet stays broken until that expires, so that it gets no new task at once.
        if self.feed.map().subnet_of(agent).is_some() {
            self.set_condition(cx, agent, progress.map(|progress| progress.condition));
        }
        self.agents.send_update(cx, &self.feed, agent);
    }

    /// Takes agents off the network at once, so that no other accepts their packets any more.
    pub fn expel(&mut self, cx: &mut Context, agents: &[AgentId]) {
        for agent in agents {
            if self.agents.get(agent).is_some() {
                self.deregister(cx, agent);
                self.set_condition(cx, agent, None);
                publish_soon(cx);
            }
        }
    }

    /// Asks every agent for a report, because reports or updates may have been lost.
    pub(super) fn request_reports(&mut self, cx: &mut Context) {
        if self.is_initialized || self.tracked_apps.has_stale() {
            cx.join_role();
        }
        self.agents.request_reports(cx);
    }

    /// Marks silent agents as down, and removes those that are no longer needed.
    pub(super) fn review_agents(&mut self, cx: &mut Context) {
        if !cx.is_connected {
            return;
        }
        // A new leader knows of no balancer yet, so the agents of an encrypted network stay even without apps.
        let is_unused = !self.has_clients() && self.snapshot.encryption == Encryption::default();
        for agent in self.agents.ids() {
            let Some(&AgentState { socket, endpoints, .. }) = self.agents.get(&agent) else {
                continue;
            };
            let silence = self.agents.silence(cx, &agent);
            let is_gone = silence > REMOVE_AFTER && endpoints.is_empty();
            if silence > DOWN_AFTER {
                self.set_condition(cx, &agent, None);
            }
            if is_gone || is_unused {
                self.deregister(cx, &agent);
            }
            if is_gone {
                self.agents.remove(&agent);
                self.snapshot.unaliased.remove(&agent);
            } else if socket.is_none() && !endpoints.is_empty() {
                cx.send(&agent, Notice::RollCall);
            }
        }
    }

    /// Puts a reporting agent into the map if it is needed there, or returns the reason why it is refused.
    fn admit(
        &mut self,
        cx: &mut Context,
        agent: &AgentId,
        socket: SocketAddr,
        progress: Option<&Progress>,
        apps: &dyn Apps,
    ) -> Result<(), String> {
        let follows_map = progress.is_some();
        let lacks_subnet = follows_map && self.feed.map().subnet_of(agent).is_none();
        if lacks_subnet {
            // The agent may have its task before the map has the endpoint.
            self.publish(cx, apps);
        }
        if progress.is_some_and(|progress| progress.tunnel.is_none()) {
            return Err(TOO_OLD.to_owned());
        }
        let endpoints = self.agents.get(agent).map(|state| state.endpoints).unwrap_or_default();
        let is_new_socket = self.socket_of(agent) != Some(socket);
        let is_wanted = endpoints.attached > 0 || self.snapshot.invited.contains_key(agent);
        let is_joining = follows_map && is_wanted && (lacks_subnet || is_new_socket);
        if is_joining {
            self.agents.allocate_subnet(self.feed.map(), socket)?;
        }
        if is_joining || (endpoints.on_host_ports > 0 && is_new_socket) {
            self.register(cx, agent, socket);
            self.publish(cx, apps);
        }
        Ok(())
    }

    /// An agent that has come back with a new id replaces its predecessor, and keeps the subnet.
    fn register(&mut self, cx: &mut Context, agent: &AgentId, socket: SocketAddr) {
        if let Some(predecessor) = self.agents.predecessor(agent, socket) {
            self.set_socket(cx, &predecessor, None);
        }
        if self.socket_of(agent) != Some(socket) {
            self.deregister(cx, agent);
        }
        self.set_socket(cx, agent, Some(socket));
    }

    /// Takes `agent` out of the map, and frees its subnet.
    fn deregister(&mut self, cx: &mut Context, agent: &AgentId) {
        if let Some(socket) = self.socket_of(agent) {
            self.agents.release_subnet(socket, cx.wall);
            self.set_socket(cx, agent, None);
        }
    }

    fn socket_of(&self, agent: &AgentId) -> Option<SocketAddr> {
        self.agents.get(agent)?.socket
    }

    fn set_socket(&mut self, cx: &mut Context, agent: &AgentId, socket: Option<SocketAddr>) {
        self.agents.set_socket(cx, &mut self.feed, agent, socket);
        if self.snapshot.encryption.stage.encrypts() {
            cx.emit(Event::Reroute);
        }
        // An endpoint's address is valid only within its agent's subnet, which may have changed.
        let on_agent =
            self.feed.map().endpoints().filter(|(.., endpoint)| endpoint.agent == *agent);
        self.tracked_apps.mark_stale(on_agent.map(|(app, ..)| app.clone()));
    }

    /// Records whether the network works on `agent`. `None` means that this is unknown.
    fn set_condition(&mut self, cx: &mut Context, agent: &AgentId, condition: Option<Condition>) {
        let is_down = condition.as_ref().is_none_or(|condition| condition.failure().is_some());
        self.agents.set_down(cx, &mut self.feed, agent, is_down);
        let conditions = &mut self.snapshot.conditions;
        if conditions.get(agent) == condition.as_ref() {
            return;
        }
        let was_broken = conditions.remove(agent).is_some_and(|old| old.failure().is_some());
        if was_broken {
            cx.want_offers();
        }
        let Some(condition) = condition else { return };
        if let Some(problem) = condition.problem() {
            tracing::warn!(agent.id = %agent, "the cluster's network on agent `{agent}`: {problem}");
        }
        conditions.insert(agent.clone(), condition);
    }
}
