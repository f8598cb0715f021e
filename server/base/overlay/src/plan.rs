//! The network as one agent sees it.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use model::{AgentId, AppId};

use crate::encryption::PublicKey;
use crate::{Map, Range};

/// Where an agent answers names. The kernel leads port 53 there, which another server may hold on all addresses.
pub const NAME_SERVER_PORT: u16 = 61_053;
/// The UDP port of the tunnel, which is IANA's for VXLAN.
pub const TUNNEL_PORT: u16 = 4_789;
/// How the names of the agents' bridges and tunnels begin.
pub(crate) const BRIDGES: &str = "ekb";
pub(crate) const TUNNELS: &str = "ekv";

/// A map in which the agent has a subnet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Plan {
    /// The map.
    pub map: Map,
    /// The subnet.
    pub subnet: Range,
    /// The agent's own containers. They may connect before the map has their addresses.
    pub tenants: BTreeMap<Ipv4Addr, AppId>,
}

impl Plan {
    /// `None` if the agent is not on the network.
    pub fn of(map: &Map, agent: &AgentId) -> Option<Self> {
        map.subnet_of(agent).map(|subnet| Self {
            map: map.clone(),
            subnet,
            tenants: BTreeMap::new(),
        })
    }

    /// Whether both need the same devices and routes.
    pub fn has_links_of(&self, other: &Self) -> bool {
        let links = |it: &Self| (it.map.ranges(), it.subnet, it.map.stage(), it.peers());
        links(self) == links(other) && self.keyed_peers() == other.keyed_peers()
    }

    /// Those of [`Self::peers`] that have a key.
    pub(crate) fn keyed_peers(&self) -> BTreeMap<Range, (IpAddr, &PublicKey)> {
        let all = self.map.machines().iter();
        let keyed =
            all.filter_map(|(id, it)| Some((it.subnet?, (it.address, self.map.key_of(id)?))));
        keyed.filter(|(subnet, _)| *subnet != self.subnet).collect()
    }

    /// The address that both tunnels have while there are two. Without one, a device fails even the loose `rp_filter`.
    pub fn tunnel_address(&self) -> Ipv4Addr {
        self.subnet.nth(0)
    }

    /// The subnets of the other agents, and where those are.
    pub(crate) fn peers(&self) -> BTreeMap<Range, IpAddr> {
        let all = self.map.machines().values().filter_map(|it| Some((it.subnet?, it.address)));
        all.filter(|(subnet, _)| *subnet != self.subnet).collect()
    }

    /// The subnets of the other agents that can answer names while this one is down.
    pub fn spares(&self) -> BTreeSet<Range> {
        let able = self.map.machines().values().filter(|it| !it.is_mute).filter_map(|it| it.subnet);
        able.filter(|it| *it != self.subnet).collect()
    }

    /// The next `count` agents on other machines that are said to work, in a ring by subnet. So every agent is somebody's neighbour.
    pub fn neighbours(&self, count: usize) -> Vec<(Range, IpAddr)> {
        let working =
            self.map.machines().values().filter(|it| !it.is_mute && !it.address.is_loopback());
        let mut all = Vec::from_iter(
            working.filter_map(|it| Some((it.subnet.filter(|it| *it != self.subnet)?, it.address))),
        );
        all.sort_by_key(|(subnet, _)| (*subnet < self.subnet, *subnet));
        all.truncate(count);
        all
    }

    /// The VXLAN id, which sets our packets apart from those of Swarm or another cluster on the same port.
    pub(crate) fn tunnel_id(&self) -> u32 {
        self.map.ranges().containers.nth(0).to_bits() >> 8
    }
}

/// The names of what an agent sets up on its machine.
///
/// They follow from its socket, so the agents of one machine stay apart, and one that has lost its work directory finds
/// what it left.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Site {
    /// The agent's address on the machine.
    pub address: IpAddr,
    /// Its port.
    pub port: u16,
    /// The engine's network, and the table of nftables.
    pub name: String,
    /// The device of that network.
    pub bridge: String,
    /// The device that leads to other machines. An agent on loopback has none.
    pub tunnel: Option<String>,
    /// The one that does so while the network is encrypted. It begins as the other does, so that the rules of a firewall
    /// hold for both.
    pub wireguard: Option<String>,
}

impl Site {
    /// That of the agent at `socket`.
    pub fn new(socket: SocketAddr) -> Self {
        // A device's name has at most 15 characters.
        let (address, tag) =
            (socket.ip(), format!("{:08x}{:04x}", Self::number(socket), socket.port()));
        Self {
            address,
            port: socket.port(),
            name: format!("ekiden_{tag}"),
            bridge: format!("{BRIDGES}{tag}"),
            tunnel: (!address.is_loopback()).then(|| format!("{TUNNELS}{tag}")),
            wireguard: (!address.is_loopback())
                .then(|| format!("{TUNNELS}w{}", Self::short_tag(socket))),
        }
    }

    /// The devices that may lead to other machines.
    pub fn tunnels(&self) -> impl Iterator<Item = &String> {
        self.tunnel.iter().chain(&self.wireguard)
    }

    /// The usual tag in base 32.
    fn short_tag(socket: SocketAddr) -> String {
        let bits = u64::from(Self::number(socket)) << 16 | u64::from(socket.port());
        let digit = |place: u32| char::from_digit((bits >> (5 * place) & 31).try_into().ok()?, 32);
        (0..10).rev().filter_map(digit).collect()
    }

    /// The last four bytes of an agent's address.
    pub fn number(socket: SocketAddr) -> u32 {
        match socket.ip() {
            IpAddr::V4(address) => address.to_bits(),
            IpAddr::V6(address) => {
                let [.., a, b, c, d] = address.octets();
                u32::from_be_bytes([a, b, c, d])
            }
        }
    }
}
