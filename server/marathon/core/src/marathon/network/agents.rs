//! The agents on the network: who gets a subnet, who is told what, and who is forgotten.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use model::{AgentId, AttributeValue, Instant, Role};
use overlay::feed::Position;
use overlay::messages::{Condition, Notice, Progress, Report};
use overlay::{Endpoint, Entry, Machine, Site};

use super::GATHERING;
use crate::effect::Call;
use crate::marathon::Marathon;
use crate::offer::{self, Offer};
use crate::records::network::Path;
use crate::residence;

/// An agent that follows the map reports every 10 s. After this long, what it has said no longer counts.
const SILENCE: Duration = Duration::from_secs(25);
/// After this long, one without endpoints is taken off the network.
const LONG_SILENCE: Duration = Duration::from_secs(600);

#[derive(Debug, Default)]
pub(super) struct Peer {
    /// Known, and stored, once the agent is in the map.
    socket: Option<SocketAddr>,
    /// How many of its endpoints are behind host ports, and how many are attached.
    endpoints: [usize; 2],
    heard_at: Instant,
    pub(super) position: Option<Position>,
    /// Whether its latest report has not been answered.
    is_waiting: bool,
    pub(super) is_mute: bool,
}

/// Keeps updates from crowding out launches and kills, which wait in the same queue for the master.
#[derive(Debug, Default)]
pub(super) struct Pace {
    since: Instant,
    /// In entries.
    spent: usize,
}

impl Pace {
    /// What may be sent in each [`GATHERING`]: two full updates, or fifty small ones.
    const BUDGET: usize = 4_000;
    const LEAST_COST: usize = 80;

    fn allows(&mut self, now: Instant) -> bool {
        if now >= self.since + GATHERING {
            *self = Self { since: now, spent: 0 };
        }
        self.spent < Self::BUDGET
    }
}

impl Marathon {
    fn peer(&mut self, agent: &AgentId) -> &mut Peer {
        let new = || Peer { heard_at: self.now, ..Peer::default() };
        self.network.agents.entry(agent.clone()).or_insert_with(new)
    }

    pub(super) fn restore_peer(&mut self, agent: &AgentId, socket: SocketAddr) {
        self.peer(agent).socket = Some(socket);
    }

    /// Puts the agents into a new map, and frees the subnets that a crash has left without one.
    pub(super) fn republish_peers(&mut self) {
        let (wall, keeper) = (self.wall(), &mut self.network);
        let sockets: BTreeSet<_> = keeper.agents.values().filter_map(|it| it.socket).collect();
        let orphans = &keeper.subnets.holders().copied().collect() - &sockets;
        orphans.iter().for_each(|it| keeper.subnets.release(it, wall));
        for agent in Vec::from_iter(keeper.agents.keys().cloned()) {
            self.peer(&agent).endpoints = [0; 2];
            self.publish_peer(&agent);
        }
    }

    fn publish_peer(&mut self, agent: &AgentId) {
        let Peer { socket, is_mute, .. } = *self.peer(agent);
        let keeper = &mut self.network;
        let subnet =
            |it| keeper.subnets.slot_of(&it).map(|slot| keeper.feed.map().ranges().subnet(slot));
        let machine = socket.map(|it| Machine {
            address: it.ip(),
            subnet: subnet(it),
            is_mute: is_mute && subnet(it).is_some(),
        });
        keeper.feed.set(Entry::Machine(agent.clone(), machine));
    }

    pub(super) fn count_endpoint(&mut self, old: Option<&Endpoint>, new: Option<&Endpoint>) {
        if let Some(new) = new {
            let peer = self.peer(&new.agent);
            let count = &mut peer.endpoints[usize::from(new.is_attached)];
            *count += 1;
            if *count == 1 {
                self.tell(&new.agent, Notice::RollCall);
            }
        }
        if let Some(old) = old {
            self.peer(&old.agent).endpoints[usize::from(old.is_attached)] -= 1;
        }
    }

    /// The master passes on these messages only for a framework with this role.
    pub(super) fn join_as_keeper(&mut self) {
        self.join(&Role::from(residence::ROLE));
    }

    pub(in crate::marathon) fn tell(&mut self, agent: &AgentId, notice: Notice) {
        if self.subscription.is_connected {
            self.call(Call::Network { agent: agent.clone(), notice });
        }
    }

    /// Asks every agent where it stands, because reports or answers may have been lost.
    pub(in crate::marathon) fn call_roll(&mut self) {
        if self.network.is_founded || !self.network.stale.is_empty() {
            self.join_as_keeper();
        }
        for agent in Vec::from_iter(self.network.agents.keys().cloned()) {
            self.peer(&agent).heard_at = self.now;
            self.tell(&agent, Notice::RollCall);
        }
    }

    pub(in crate::marathon) fn network_reported(&mut self, agent: &AgentId, report: Report) {
        match report {
            Report::Here(socket, progress) => self.peer_reported(agent, socket, progress),
            Report::Probed(term, id, outcome) if term == self.network.term() => {
                self.probed(id, outcome)
            }
            Report::Probed(..) => {}
        }
    }

    fn peer_reported(&mut self, agent: &AgentId, socket: SocketAddr, progress: Option<Progress>) {
        self.peer(agent).heard_at = self.now;
        let needs_subnet = progress.is_some() && self.network.feed.map().subnet_of(agent).is_none();
        if needs_subnet {
            // The agent may have its task before the map has the endpoint.
            self.publish_network();
        }
        let Peer { endpoints: [exposed, attached], socket: known, .. } = *self.peer(agent);
        let is_joining =
            progress.is_some() && attached > 0 && (needs_subnet || known != Some(socket));
        if is_joining && let Err(reason) = self.grant_subnet(socket) {
            self.set_condition(agent, Some(Condition::Broken(reason.clone())));
            return self.tell(agent, Notice::Refused(reason));
        }
        if is_joining || (exposed > 0 && known != Some(socket)) {
            self.admit_peer(agent, socket);
        }
        let peer = self.peer(agent);
        (peer.is_waiting, peer.position) =
            (progress.is_some(), progress.as_ref().and_then(|it| it.position));
        // A refusal is left to expire, so that the agent is not tried again at once.
        if self.network.feed.map().subnet_of(agent).is_some() {
            self.set_condition(agent, progress.map(|it| it.condition));
        }
        self.answer_peer(agent);
    }

    fn grant_subnet(&mut self, socket: SocketAddr) -> Result<(), String> {
        let (map, own) = (self.network.feed.map(), socket.ip());
        let kind = |it: IpAddr| (it.is_loopback(), it.is_ipv4());
        let other = map.machines().values().find(|it| it.subnet.is_some()).map(|it| it.address);
        if let Some(other) = other.filter(|it| kind(*it) != kind(own)) {
            return Err(format!(
                "no tunnel can lead from {own} to the agent at {other}; give both an --ip that the other reaches"
            ));
        }
        let holds_agent =
            |range: overlay::Range| matches!(own, IpAddr::V4(it) if range.contains(it));
        if let Some((flag, range)) =
            map.ranges().by_flag().into_iter().find(|(_, it)| holds_agent(*it))
        {
            return Err(format!(
                "{range} collides with the agent's address {own}; start the masters with another {flag}"
            ));
        }
        let full = format!(
            "{} has no /24 left; start the masters with a larger --network_container_range",
            map.ranges().containers
        );
        self.network.subnets.claim(&socket, Site::number(socket)).map(drop).ok_or(full)
    }

    /// An agent that has come back with a new id takes the place of its old self, and keeps the subnet.
    fn admit_peer(&mut self, agent: &AgentId, socket: SocketAddr) {
        let old =
            self.network.agents.iter().find(|(id, it)| *id != agent && it.socket == Some(socket));
        if let Some(old) = old.map(|(id, _)| id.clone()) {
            self.set_socket(&old, None);
        }
        if self.peer(agent).socket != Some(socket) {
            self.dismiss_peer(agent);
        }
        self.set_socket(agent, Some(socket));
        self.publish_network();
    }

    fn dismiss_peer(&mut self, agent: &AgentId) {
        if let Some(socket) = self.peer(agent).socket {
            self.network.subnets.release(&socket, self.wall());
            self.set_socket(agent, None);
        }
    }

    fn set_socket(&mut self, agent: &AgentId, socket: Option<SocketAddr>) {
        self.peer(agent).socket = socket;
        self.persist(Path::Socket(agent.clone()).write(socket));
        self.publish_peer(agent);
        // An address counts only within its agent's subnet.
        let own = self.network.feed.map().endpoints().filter(|(.., it)| it.agent == *agent);
        self.network.stale.extend(own.map(|(app, ..)| app.clone()));
    }

    fn set_condition(&mut self, agent: &AgentId, condition: Option<Condition>) {
        let is_mute = condition.as_ref().is_none_or(|it| it.failure().is_some());
        if std::mem::replace(&mut self.peer(agent).is_mute, is_mute) != is_mute {
            self.publish_peer(agent);
            self.publish_network_soon();
        }
        let all = &mut self.state.network.conditions;
        if all.get(agent) != condition.as_ref() {
            self.subscription.wants_offers |=
                all.remove(agent).is_some_and(|it| it.failure().is_some());
            if let Some(problem) = condition.as_ref().and_then(Condition::problem) {
                tracing::warn!(agent.id = %agent, "the cluster's network on agent `{agent}`: {problem}");
            }
            all.extend(condition.map(|it| (agent.clone(), it)));
        }
    }

    /// Marks an offer whose agent would only fail the apps on the network.
    pub(in crate::marathon) fn mark_if_detached(&self, offer: &mut Offer) {
        if self.state.network.conditions.get(&offer.agent).is_some_and(|it| it.failure().is_some())
        {
            Arc::make_mut(&mut offer.attributes)
                .push(offer::DETACHED, AttributeValue::Text("true".into()));
        }
    }

    pub(super) fn send_news(&mut self) {
        let waiting = self.network.agents.iter().filter(|(_, it)| it.is_waiting);
        for (_, agent) in BTreeSet::from_iter(waiting.map(|(id, it)| (it.heard_at, id.clone()))) {
            self.answer_peer(&agent);
        }
    }

    fn answer_peer(&mut self, agent: &AgentId) {
        if !self.network.pace.allows(self.now) {
            return self.publish_network_soon();
        }
        if let Some(peer) = self.network.agents.get_mut(agent).filter(|it| it.is_waiting)
            && let Some(update) = self.network.feed.after(peer.position)
        {
            peer.is_waiting = false;
            self.network.pace.spent += update.size().max(Pace::LEAST_COST);
            self.tell(agent, Notice::Update(update));
        }
    }

    pub(super) fn review_peers(&mut self) {
        // Nobody is silent who cannot be heard.
        let all = self.network.agents.keys().filter(|_| self.subscription.is_connected);
        for agent in Vec::from_iter(all.cloned()) {
            let Peer { socket, endpoints, heard_at, .. } = *self.peer(&agent);
            let silence = self.now.duration_since(heard_at);
            let is_gone = silence > LONG_SILENCE && endpoints == [0; 2];
            if silence > SILENCE {
                self.set_condition(&agent, None);
            }
            if is_gone || self.network.attached.is_empty() {
                self.dismiss_peer(&agent);
            }
            if is_gone {
                self.network.agents.remove(&agent);
            } else if socket.is_none() && endpoints != [0; 2] {
                self.tell(&agent, Notice::RollCall);
            }
        }
    }
}
