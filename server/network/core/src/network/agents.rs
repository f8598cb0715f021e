//! The table of agents: their channels, subnets and keys, and the updates that they are sent.
//!
//! Updates work like a long poll. An agent reports its position in the feed, which makes its channel due. As soon as the
//! map differs from that position, the agent gets one update, and then no other until it reports again.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use model::{AgentId, Instant, Timestamp};
use overlay::encryption::{PublicKey, Tunnel};
use overlay::feed::{Feed, Position};
use overlay::messages::{Notice, Progress};
use overlay::pool::Pool;
use overlay::{Endpoint, Entry, Machine, Map, Range, Site};
use runtime::Channels;

use super::{BATCH_INTERVAL, publish_soon};
use crate::Context;
use crate::records::{Key, Path, Socket};

/// The agents that have reported, or have an endpoint.
#[derive(Debug, Default)]
pub(super) struct Agents {
    channels: Channels<AgentState>,
    /// Allocated by socket, so that an agent which comes back with a new id keeps its subnet.
    subnets: Pool<SocketAddr>,
    rate_limit: RateLimit,
}

/// What the network knows of one agent.
#[derive(Debug, Default)]
pub(super) struct AgentState {
    /// Known, and stored, once the agent is in the map.
    pub(super) socket: Option<SocketAddr>,
    pub(super) endpoints: EndpointCounts,
    /// Whether it is silent, or has reported that the network is broken on its machine.
    pub(super) is_down: bool,
    /// From its latest report.
    pub(super) tunnel: Option<Tunnel>,
    /// From its latest report.
    position: Option<Position>,
    /// Stored, while the agent has a socket and the network is not plain.
    key: Option<PublicKey>,
}

/// How many endpoints of the map are on one agent.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct EndpointCounts {
    /// Containers on the network.
    pub(super) attached: usize,
    /// Instances that a VIP reaches through a host port.
    pub(super) on_host_ports: usize,
}

impl Agents {
    /// Takes over the stored subnets, sockets and keys.
    pub(super) fn restore(
        &mut self,
        now: Instant,
        subnets: Pool<SocketAddr>,
        sockets: BTreeMap<AgentId, SocketAddr>,
        mut keys: BTreeMap<AgentId, PublicKey>,
    ) {
        self.subnets = subnets;
        for (agent, socket) in sockets {
            let state = self.channels.open(&agent, now);
            state.socket = Some(socket);
            state.key = keys.remove(&agent);
        }
    }

    pub(super) fn ids(&self) -> Vec<AgentId> {
        self.channels.agents()
    }

    pub(super) fn get(&self, agent: &AgentId) -> Option<&AgentState> {
        self.channels.get(agent)
    }

    /// The agents that have a subnet in `map`.
    pub(super) fn with_subnet(&self, map: &Map) -> impl Iterator<Item = (&AgentId, &AgentState)> {
        self.channels.iter().filter(|(agent, _)| map.subnet_of(agent).is_some())
    }

    /// Another agent that is registered with the same socket.
    pub(super) fn predecessor(&self, agent: &AgentId, socket: SocketAddr) -> Option<AgentId> {
        let mut others = self.channels.iter().filter(|(other, _)| *other != agent);
        let (predecessor, _) = others.find(|(_, state)| state.socket == Some(socket))?;
        Some(predecessor.clone())
    }

    pub(super) fn is_key_taken(&self, key: &PublicKey) -> bool {
        self.channels.iter().any(|(_, state)| state.key.as_ref() == Some(key))
    }

    pub(super) fn silence(&self, cx: &Context, agent: &AgentId) -> Duration {
        self.channels.silence(cx, agent)
    }

    /// The revision of the working agent that is furthest behind, or `u64::MAX` if none works.
    pub(super) fn oldest_revision(&self, feed: &Feed) -> u64 {
        let working = self.with_subnet(feed.map()).filter(|(_, state)| !state.is_down);
        working.map(|(_, state)| feed.progress(state.position)).min().unwrap_or(u64::MAX)
    }

    /// Forgets `agent`, which must have left the map.
    pub(super) fn remove(&mut self, agent: &AgentId) {
        self.channels.close(agent);
    }

    /// Enters all agents in an empty map, and frees the subnets that a crash has left without an agent.
    pub(super) fn republish(&mut self, cx: &Context, feed: &mut Feed) {
        self.subnets.resize(feed.map().ranges().subnet_count());
        let sockets: BTreeSet<_> =
            self.channels.iter().filter_map(|(_, state)| state.socket).collect();
        let holders: BTreeSet<_> = self.subnets.holders().copied().collect();
        for orphan in holders.difference(&sockets) {
            self.subnets.release(orphan, cx.wall);
        }
        for agent in self.channels.agents() {
            let state = self.channels.open(&agent, cx.now);
            state.endpoints = EndpointCounts::default();
            feed.set(Entry::PublicKey(agent.clone(), state.key.clone()));
            self.publish_machine(feed, &agent);
        }
    }

    /// Writes the address, the subnet and the health of `agent` into the map.
    fn publish_machine(&self, feed: &mut Feed, agent: &AgentId) {
        let machine = self.channels.get(agent).and_then(|state| {
            let socket = state.socket?;
            let subnet = self.subnets.slot_of(&socket).map(|slot| feed.map().ranges().subnet(slot));
            Some(Machine {
                address: socket.ip(),
                subnet,
                is_mute: state.is_down && subnet.is_some(),
            })
        });
        feed.set(Entry::Machine(agent.clone(), machine));
    }

    /// Counts a change of one endpoint. An agent is asked to report when it gets its first endpoint of either kind.
    pub(super) fn count_endpoint(
        &mut self,
        cx: &mut Context,
        old: Option<&Endpoint>,
        new: Option<&Endpoint>,
    ) {
        if let Some(new) = new {
            let count = self.channels.open(&new.agent, cx.now).endpoints.of_kind(new);
            *count += 1;
            if *count == 1 {
                cx.send(&new.agent, Notice::RollCall);
            }
        }
        if let Some(old) = old {
            *self.channels.open(&old.agent, cx.now).endpoints.of_kind(old) -= 1;
        }
    }

    /// Gives the agent at `socket` a subnet, or returns the reason why it cannot have one.
    pub(super) fn allocate_subnet(&mut self, map: &Map, socket: SocketAddr) -> Result<(), String> {
        let own = socket.ip();
        let kind = |address: IpAddr| (address.is_loopback(), address.is_ipv4());
        let other = map.machines().values().find(|machine| machine.subnet.is_some());
        if let Some(&Machine { address: other, .. }) = other
            && kind(other) != kind(own)
        {
            return Err(format!(
                "no tunnel can lead from {own} to the agent at {other}; give both an --ip that the other reaches"
            ));
        }
        let contains_agent = |range: Range| matches!(own, IpAddr::V4(ip) if range.contains(ip));
        let collision =
            map.ranges().by_flag().into_iter().find(|(_, range)| contains_agent(*range));
        if let Some((flag, range)) = collision {
            return Err(format!(
                "{range} collides with the agent's address {own}; start the masters with another {flag}"
            ));
        }
        match self.subnets.claim(&socket, Site::number(socket)) {
            Some(_) => Ok(()),
            None => Err(format!(
                "{} has no /24 left; start the masters with a larger --network_container_range",
                map.ranges().containers
            )),
        }
    }

    pub(super) fn release_subnet(&mut self, socket: SocketAddr, wall: Timestamp) {
        self.subnets.release(&socket, wall);
    }

    /// Forgets who had the subnets that were freed before this time.
    pub(super) fn expire_reservations(&mut self, freed_before: Timestamp) {
        self.subnets.forget(freed_before);
    }

    /// Stores the allocations that have changed since the last call.
    pub(super) fn persist_subnets(&mut self, cx: &mut Context) {
        for (slot, claim) in self.subnets.take_writes() {
            cx.persist(Path::Subnet(slot).write(claim));
        }
    }

    /// Stores and publishes the socket of `agent`. `None` takes the agent and its key out of the map.
    pub(super) fn set_socket(
        &mut self,
        cx: &mut Context,
        feed: &mut Feed,
        agent: &AgentId,
        socket: Option<SocketAddr>,
    ) {
        self.channels.open(agent, cx.now).socket = socket;
        cx.persist(Path::Socket(agent.clone()).write(socket.map(|socket| Socket { socket })));
        if socket.is_none() {
            self.set_key(cx, feed, agent, None);
        }
        self.publish_machine(feed, agent);
    }

    /// Stores and publishes the WireGuard key of `agent`, if it differs.
    pub(super) fn set_key(
        &mut self,
        cx: &mut Context,
        feed: &mut Feed,
        agent: &AgentId,
        key: Option<PublicKey>,
    ) {
        let state = self.channels.open(agent, cx.now);
        if state.key != key {
            cx.persist(Path::Key(agent.clone()).write(key.clone().map(|key| Key { key })));
            feed.set(Entry::PublicKey(agent.clone(), key.clone()));
            state.key = key;
        }
    }

    /// Publishes whether `agent` is down, if that has changed.
    pub(super) fn set_down(
        &mut self,
        cx: &mut Context,
        feed: &mut Feed,
        agent: &AgentId,
        is_down: bool,
    ) {
        let state = self.channels.open(agent, cx.now);
        if state.is_down != is_down {
            state.is_down = is_down;
            self.publish_machine(feed, agent);
            publish_soon(cx);
        }
    }

    /// Asks every agent for a report, and counts its silence from now.
    pub(super) fn request_reports(&mut self, cx: &mut Context) {
        self.channels.reset_silence(cx.now);
        for (agent, _) in self.channels.iter() {
            cx.send(agent, Notice::RollCall);
        }
    }

    /// Notes that a report of `agent` has arrived, whether or not it will be accepted.
    pub(super) fn heard_from(&mut self, agent: &AgentId, now: Instant) {
        self.channels.open(agent, now);
        self.channels.heard_from(agent, now);
    }

    /// Records a report. An agent that follows the map, and so has a `progress`, waits for an update from now on.
    pub(super) fn accept_report(&mut self, agent: &AgentId, progress: Option<&Progress>) {
        let Some(state) = self.channels.get_mut(agent) else { return };
        state.position = progress.and_then(|progress| progress.position);
        state.tunnel = progress.and_then(|progress| progress.tunnel.clone());
        if progress.is_some() {
            self.channels.mark_due(agent);
        } else {
            self.channels.clear_due(agent);
        }
    }

    /// Answers a report with `notice` instead of an update.
    pub(super) fn reject_report(&mut self, cx: &mut Context, agent: &AgentId, notice: Notice) {
        self.channels.clear_due(agent);
        cx.send(agent, notice);
    }

    /// Sends an update to each agent that waits for one, beginning with the one that has waited longest.
    pub(super) fn send_updates(&mut self, cx: &mut Context, feed: &Feed) {
        for agent in self.channels.due_by_age() {
            self.send_update(cx, feed, &agent);
        }
    }

    /// Sends `agent` what has changed since its position, if it waits for that and the rate limit allows it.
    pub(super) fn send_update(&mut self, cx: &mut Context, feed: &Feed, agent: &AgentId) {
        if !self.rate_limit.allows(cx.now) {
            return publish_soon(cx);
        }
        if self.channels.is_due(agent)
            && let Some(state) = self.channels.get(agent)
            && let Some(update) = feed.after(state.position)
        {
            self.channels.clear_due(agent);
            self.rate_limit.spend(update.size());
            cx.send(agent, Notice::Update(update));
        }
    }
}

impl EndpointCounts {
    pub(super) const fn is_empty(self) -> bool {
        self.attached == 0 && self.on_host_ports == 0
    }

    const fn of_kind(&mut self, endpoint: &Endpoint) -> &mut usize {
        if endpoint.is_attached { &mut self.attached } else { &mut self.on_host_ports }
    }
}

/// Keeps updates from crowding out launches and kills, which wait in the same queue for the master.
#[derive(Debug, Default)]
struct RateLimit {
    window_start: Instant,
    /// In entries of the map.
    spent: usize,
}

impl RateLimit {
    /// What may be sent in each [`BATCH_INTERVAL`]: two full updates, or fifty small ones.
    const BUDGET: usize = 4_000;
    const MIN_COST: usize = 80;

    fn allows(&mut self, now: Instant) -> bool {
        if now >= self.window_start + BATCH_INTERVAL {
            *self = Self { window_start: now, spent: 0 };
        }
        self.spent < Self::BUDGET
    }

    fn spend(&mut self, entries: usize) {
        self.spent += entries.max(Self::MIN_COST);
    }
}
