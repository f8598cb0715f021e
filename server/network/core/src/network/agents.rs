//! The agents on the network: who gets a subnet, who is told what, and who is forgotten.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use model::probe::ProbeRequest;
use model::{AgentId, Instant};
use overlay::encryption::{PublicKey, Tunnel};
use overlay::feed::Position;
use overlay::messages::{Condition, Notice, Progress};
use overlay::{Endpoint, Entry, Machine, Site};

use super::encryption::TOO_OLD;
use super::{GATHERING, Network};
use crate::records::{Path, Socket};
use crate::{Apps, Context, Encryption, Event};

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
    /// Stored, while the agent has a socket and the network is not plain.
    pub(super) key: Option<PublicKey>,
    /// From its latest report.
    pub(super) tunnel: Option<Tunnel>,
}

impl Peer {
    pub(super) const fn has_containers(&self) -> bool {
        self.endpoints[1] > 0
    }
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

impl Network {
    pub(super) fn peer(&mut self, cx: &Context, agent: &AgentId) -> &mut Peer {
        let new = || Peer { heard_at: cx.now, ..Peer::default() };
        self.agents.entry(agent.clone()).or_insert_with(new)
    }

    pub(super) fn restore_peer(
        &mut self,
        cx: &Context,
        agent: &AgentId,
        socket: SocketAddr,
        key: Option<PublicKey>,
    ) {
        let peer = self.peer(cx, agent);
        (peer.socket, peer.key) = (Some(socket), key);
    }

    /// Puts the agents into a new map, and frees the subnets that a crash has left without one.
    pub(super) fn republish_peers(&mut self, cx: &Context) {
        let sockets: BTreeSet<_> = self.agents.values().filter_map(|it| it.socket).collect();
        let orphans = &self.subnets.holders().copied().collect() - &sockets;
        orphans.iter().for_each(|it| self.subnets.release(it, cx.wall));
        for agent in Vec::from_iter(self.agents.keys().cloned()) {
            self.peer(cx, &agent).endpoints = [0; 2];
            let key = self.peer(cx, &agent).key.clone();
            self.feed.set(Entry::PublicKey(agent.clone(), key));
            self.publish_peer(cx, &agent);
        }
    }

    fn publish_peer(&mut self, cx: &Context, agent: &AgentId) {
        let Peer { socket, is_mute, .. } = *self.peer(cx, agent);
        let subnet =
            |it| self.subnets.slot_of(&it).map(|slot| self.feed.map().ranges().subnet(slot));
        let machine = socket.map(|it| Machine {
            address: it.ip(),
            subnet: subnet(it),
            is_mute: is_mute && subnet(it).is_some(),
        });
        self.feed.set(Entry::Machine(agent.clone(), machine));
    }

    pub(super) fn count_endpoint(
        &mut self,
        cx: &mut Context,
        old: Option<&Endpoint>,
        new: Option<&Endpoint>,
    ) {
        if let Some(new) = new {
            let peer = self.peer(cx, &new.agent);
            let count = &mut peer.endpoints[usize::from(new.is_attached)];
            *count += 1;
            if *count == 1 {
                cx.send(&new.agent, Notice::RollCall);
            }
        }
        if let Some(old) = old {
            self.peer(cx, &old.agent).endpoints[usize::from(old.is_attached)] -= 1;
        }
    }

    /// Messages can reach the agents from now on.
    pub fn connected(&mut self, cx: &mut Context) {
        self.plan_survey(cx);
        self.call_roll(cx);
    }

    /// Has an agent probe a container that only machines on the network can reach.
    pub fn relay_probe(&mut self, cx: &mut Context, agent: &AgentId, probe: ProbeRequest) {
        cx.send(agent, Notice::Probe(self.term(), probe));
    }

    /// Asks every agent where it stands, because reports or answers may have been lost.
    pub(super) fn call_roll(&mut self, cx: &mut Context) {
        if self.is_founded || !self.stale.is_empty() {
            cx.join_role();
        }
        for agent in Vec::from_iter(self.agents.keys().cloned()) {
            self.peer(cx, &agent).heard_at = cx.now;
            cx.send(&agent, Notice::RollCall);
        }
    }

    /// An agent says where it listens and, if it follows the map, how far it is.
    pub fn reported(
        &mut self,
        cx: &mut Context,
        agent: &AgentId,
        socket: SocketAddr,
        progress: Option<Progress>,
        apps: &dyn Apps,
    ) {
        self.peer(cx, agent).heard_at = cx.now;
        if progress.as_ref().is_some_and(|it| it.revisions.is_ahead_of(self.revisions)) {
            self.peer(cx, agent).is_waiting = false;
            return cx.send(agent, Notice::SendSettings);
        }
        let needs_subnet = progress.is_some() && self.feed.map().subnet_of(agent).is_none();
        if needs_subnet {
            // The agent may have its task before the map has the endpoint.
            self.publish(cx, apps);
        }
        let Peer { endpoints: [exposed, attached], socket: known, .. } = *self.peer(cx, agent);
        let is_wanted = attached > 0 || self.snapshot.invited.contains_key(agent);
        let is_joining = progress.is_some() && is_wanted && (needs_subnet || known != Some(socket));
        let is_too_old = progress.as_ref().is_some_and(|it| it.tunnel.is_none());
        let refusal = is_too_old.then(|| TOO_OLD.to_owned());
        if let Some(reason) =
            refusal.or_else(|| is_joining.then(|| self.grant_subnet(socket).err())?)
        {
            self.peer(cx, agent).is_waiting = false;
            self.set_condition(cx, agent, Some(Condition::Broken(reason.clone())));
            return cx.send(agent, Notice::Refused(reason));
        }
        if is_joining || (exposed > 0 && known != Some(socket)) {
            self.admit_peer(cx, agent, socket);
            self.publish(cx, apps);
        }
        let position = progress.as_ref().and_then(|it| it.position);
        let peer = self.peer(cx, agent);
        (peer.is_waiting, peer.position) = (progress.is_some(), position);
        if let Some(progress) = &progress {
            self.alias_reported(cx, agent, progress.has_alias);
        }
        self.tunnel_reported(cx, agent, progress.as_ref().and_then(|it| it.tunnel.clone()));
        // A refusal is left to expire, so that the agent is not tried again at once.
        if self.feed.map().subnet_of(agent).is_some() {
            self.set_condition(cx, agent, progress.map(|it| it.condition));
        }
        self.answer_peer(cx, agent);
    }

    fn grant_subnet(&mut self, socket: SocketAddr) -> Result<(), String> {
        let (map, own) = (self.feed.map(), socket.ip());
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
        self.subnets.claim(&socket, Site::number(socket)).map(drop).ok_or(full)
    }

    /// An agent that has come back with a new id takes the place of its old self, and keeps the subnet.
    fn admit_peer(&mut self, cx: &mut Context, agent: &AgentId, socket: SocketAddr) {
        let old = self.agents.iter().find(|(id, it)| *id != agent && it.socket == Some(socket));
        if let Some(old) = old.map(|(id, _)| id.clone()) {
            self.set_socket(cx, &old, None);
        }
        if self.peer(cx, agent).socket != Some(socket) {
            self.dismiss_peer(cx, agent);
        }
        self.set_socket(cx, agent, Some(socket));
    }

    pub(super) fn dismiss_peer(&mut self, cx: &mut Context, agent: &AgentId) {
        if let Some(socket) = self.peer(cx, agent).socket {
            self.subnets.release(&socket, cx.wall);
            self.set_socket(cx, agent, None);
        }
    }

    fn set_socket(&mut self, cx: &mut Context, agent: &AgentId, socket: Option<SocketAddr>) {
        self.peer(cx, agent).socket = socket;
        cx.persist(Path::Socket(agent.clone()).write(socket.map(|socket| Socket { socket })));
        if socket.is_none() {
            self.set_key(cx, agent, None);
        }
        if self.snapshot.encryption.stage.encrypts() {
            cx.emit(Event::Reroute);
        }
        self.publish_peer(cx, agent);
        // An address counts only within its agent's subnet.
        let own = self.feed.map().endpoints().filter(|(.., it)| it.agent == *agent);
        self.stale.extend(own.map(|(app, ..)| app.clone()));
    }

    pub(super) fn set_condition(
        &mut self,
        cx: &mut Context,
        agent: &AgentId,
        condition: Option<Condition>,
    ) {
        let is_mute = condition.as_ref().is_none_or(|it| it.failure().is_some());
        if std::mem::replace(&mut self.peer(cx, agent).is_mute, is_mute) != is_mute {
            self.publish_peer(cx, agent);
            self.publish_soon(cx);
        }
        let all = &mut self.snapshot.conditions;
        if all.get(agent) != condition.as_ref() {
            if all.remove(agent).is_some_and(|it| it.failure().is_some()) {
                cx.want_offers();
            }
            if let Some(problem) = condition.as_ref().and_then(Condition::problem) {
                tracing::warn!(agent.id = %agent, "the cluster's network on agent `{agent}`: {problem}");
            }
            all.extend(condition.map(|it| (agent.clone(), it)));
        }
    }

    pub(super) fn send_news(&mut self, cx: &mut Context) {
        let waiting = self.agents.iter().filter(|(_, it)| it.is_waiting);
        for (_, agent) in BTreeSet::from_iter(waiting.map(|(id, it)| (it.heard_at, id.clone()))) {
            self.answer_peer(cx, &agent);
        }
    }

    fn answer_peer(&mut self, cx: &mut Context, agent: &AgentId) {
        if !self.pace.allows(cx.now) {
            return self.publish_soon(cx);
        }
        if let Some(peer) = self.agents.get_mut(agent).filter(|it| it.is_waiting)
            && let Some(update) = self.feed.after(peer.position)
        {
            peer.is_waiting = false;
            self.pace.spent += update.size().max(Pace::LEAST_COST);
            cx.send(agent, Notice::Update(update));
        }
    }

    pub(super) fn review_peers(&mut self, cx: &mut Context) {
        // Nobody is silent who cannot be heard.
        let all = self.agents.keys().filter(|_| cx.is_connected);
        for agent in Vec::from_iter(all.cloned()) {
            let Peer { socket, endpoints, heard_at, .. } = *self.peer(cx, &agent);
            let silence = cx.now.duration_since(heard_at);
            let is_gone = silence > LONG_SILENCE && endpoints == [0; 2];
            if silence > SILENCE {
                self.set_condition(cx, &agent, None);
            }
            // A new leader knows of no balancer yet, so the members of an encrypted network stay.
            if is_gone
                || (self.attached.is_empty() && self.snapshot.encryption == Encryption::default())
            {
                self.dismiss_peer(cx, &agent);
            }
            if is_gone {
                self.agents.remove(&agent);
                self.snapshot.unaliased.remove(&agent);
            } else if socket.is_none() && endpoints != [0; 2] {
                cx.send(&agent, Notice::RollCall);
            }
        }
    }
}
