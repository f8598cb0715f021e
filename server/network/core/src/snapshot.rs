//! The network as readers see it.

use std::collections::BTreeSet;
use std::net::IpAddr;

use imbl::{OrdMap, OrdSet};
use model::{AgentId, AppId, Timestamp};
use overlay::encryption::Stage;
use overlay::messages::Condition;
use overlay::names::{self, Meaning};
use overlay::settings::Isolation;
use overlay::{Map, Service};
use run_spec::RunSpec;
use serde::{Deserialize, Serialize};
use wire::routes::Alias;

/// The state of the network.
#[derive(Debug, Clone, Default)]
pub struct Snapshot {
    /// What the agents are told. It is empty while no app is on the network.
    pub map: Map,
    /// Whether the network works on each agent that follows the map. Kept in memory only.
    pub conditions: OrdMap<AgentId, Condition>,
    /// Whether projects and top-level groups are closed to each other.
    pub isolation: Isolation,
    /// Whether the network is to be encrypted, and how far the switch has got.
    pub encryption: Encryption,
    /// The agents that block the next stage of encryption, each with the reason. Kept in memory only.
    pub awaited: OrdMap<AgentId, &'static str>,
    /// Where the balancers are, by name. Kept in memory only.
    pub balancers: OrdMap<String, IpAddr>,
    /// The agents that the balancers need on the network, even without containers. Kept in memory only.
    pub invited: OrdMap<AgentId, IpAddr>,
    /// The agents that are too old to have an alias. Kept in memory only.
    pub unaliased: OrdSet<AgentId>,
    /// By client and target, which is `None` for the outside. Kept in memory only.
    pub refusals: OrdMap<(AppId, Option<AppId>), Refused>,
}

/// Where the network stands between VXLAN and WireGuard. It is stored as it is.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Encryption {
    /// What an operator has asked for.
    pub is_wanted: bool,
    /// What the agents are told.
    pub stage: Stage,
}

/// How a balancer reaches the ports of an agent's machine.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Way {
    /// At the machine's own address.
    Direct,
    /// Through the encrypted network.
    Tunnel(Alias),
    /// Not at all, until the agent has joined that.
    Closed,
}

/// The refused connections of one app to another.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Refused {
    /// How many there were.
    pub count: u64,
    /// When the last one was reported.
    pub last: Timestamp,
}

impl Snapshot {
    /// Whether any app is on the network.
    pub fn is_in_use(&self) -> bool {
        !self.map.services().is_empty()
    }

    /// The machines on which a balancer has to reach the apps through the network, so that its requests are encrypted too.
    pub fn encrypting(&self) -> Vec<IpAddr> {
        let mut all = if self.encryption.stage.encrypts() { self.attached() } else { Vec::new() };
        all.retain(|it| !it.is_loopback());
        all
    }

    /// The machines that are on the network, or about to be.
    pub fn attached(&self) -> Vec<IpAddr> {
        let members = self.map.machines().values().filter(|it| it.subnet.is_some());
        let all = members.map(|it| it.address).chain(self.invited.values().copied());
        Vec::from_iter(BTreeSet::from_iter(all))
    }

    /// Whether each of the `count` balancers that are registered is known to have one of `agents` on its machine. On an
    /// encrypted network and on loopback, no other serves anything.
    pub fn reaches_containers(&self, count: usize, agents: &[(AgentId, IpAddr)]) -> bool {
        let has_agent = |own: &IpAddr| agents.iter().any(|(_, it)| it == own);
        self.encryption.stage.encrypts()
            || agents.iter().all(|(_, it)| it.is_loopback())
            || (self.balancers.len() == count && self.balancers.values().all(has_agent))
    }

    /// The way to the ports of `agent`, which has announced `address`. An alias cannot stand for an IPv6 address.
    pub fn way_to(&self, agent: &AgentId, address: Option<IpAddr>) -> Way {
        let address = self.map.machines().get(agent).map(|it| it.address).or(address);
        let is_wanted = self.encryption.stage.encrypts() && !self.unaliased.contains(agent);
        match (
            address.filter(|it| is_wanted && it.is_ipv4() && !it.is_loopback()),
            self.map.subnet_of(agent),
        ) {
            (None, _) => Way::Direct,
            (Some(machine), Some(subnet)) => {
                Way::Tunnel(Alias { machine, address: subnet.alias() })
            }
            (Some(_), None) => Way::Closed,
        }
    }

    /// The names of the balancers that have none of `agents` on their machine. One on loopback has not said where it is.
    pub fn lone_balancers(&self, agents: &[(AgentId, IpAddr)]) -> Vec<&str> {
        let is_lone =
            |address: &IpAddr| !address.is_loopback() && agents.iter().all(|(_, it)| it != address);
        self.balancers.iter().filter(|(_, it)| is_lone(it)).map(|(name, _)| name.as_str()).collect()
    }

    /// `GET /ekiden/v1/network/encryption`. `host_of` knows the agents' names.
    pub fn encryption_state<'a>(
        &self,
        host_of: impl Fn(&AgentId) -> Option<&'a str>,
    ) -> wire::network::Encryption {
        let awaited = self.awaited.iter().map(|(id, reason)| {
            let address = self.map.machines().get(id).map(|it| it.address.to_string());
            let name = host_of(id).map(str::to_owned).or(address).unwrap_or_else(|| id.to_string());
            format!(
                "{name}: {}",
                self.conditions.get(id).and_then(Condition::problem).unwrap_or(reason)
            )
        });
        let stage = match self.encryption.stage {
            Stage::Plain => wire::network::Stage::Plain,
            Stage::Preparing => wire::network::Stage::Preparing,
            Stage::Moving => wire::network::Stage::Moving,
            Stage::Encrypted => wire::network::Stage::Encrypted,
        };
        wire::network::Encryption {
            encrypted: self.encryption.is_wanted,
            stage,
            waiting_for: awaited.collect(),
        }
    }

    /// Whether the network is broken on `agent`, so that attached apps would fail there.
    pub fn is_broken_on(&self, agent: &AgentId) -> bool {
        self.conditions.get(agent).is_some_and(|it| it.failure().is_some())
    }

    /// Whether `host` is the address of a container that only machines on the network can reach.
    pub fn hides(&self, agent: &AgentId, host: &str) -> bool {
        let Some(subnet) = self.map.subnet_of(agent) else { return false };
        host.parse().is_ok_and(|address| subnet.contains(address))
    }

    /// What clients can connect to for the VIPs of `spec`.
    pub fn vips_of(&self, spec: &RunSpec) -> BTreeSet<String> {
        let all = spec.vips().filter(|_| self.is_in_use());
        all.map(|(.., vip)| format!("{}:{}", vip.service().name(), vip.port)).collect()
    }

    /// Why a name or a VIP of `spec` leads nowhere.
    pub fn problems_of(&self, spec: &RunSpec) -> Vec<String> {
        if !self.is_in_use() {
            return Vec::new();
        }
        let (mut all, ranges) = (spec.vip_problems(), self.map.ranges());
        let mut services =
            BTreeSet::from_iter(spec.is_attached().then(|| Service::App(spec.id().clone())));
        services.extend(spec.vips().map(|(.., vip)| vip.service()));
        all.extend(spec.vip_collision(ranges));
        let (name, own) = (Service::App(spec.id().clone()).name(), self.map.address_of(spec.id()));
        if own.is_some_and(|it| names::look_up(&self.map, &name, None) != Meaning::Found(vec![it]))
        {
            all.push(format!("{name} is the name of another app; choose an id without a dot"));
        }
        if self.map.services().len() >= ranges.address_count() as usize {
            services.retain(|it| !self.map.services().contains_key(it));
            all.extend(
                services
                    .iter()
                    .map(|it| format!("{} has no address; enlarge --network_app_range", it.name())),
            );
        }
        all
    }

    /// The names of an app, its address and its VIPs.
    pub fn addresses_of(&self, spec: &RunSpec) -> Vec<String> {
        let mut all = Vec::new();
        if let Some(address) = self.map.address_of(spec.id()) {
            all.extend(names::bare(spec.id()).map(str::to_owned));
            let member = spec.service().map(|it| &it.network);
            all.extend(member.into_iter().flat_map(|it| it.all_names()).map(str::to_owned));
            all.extend([Service::App(spec.id().clone()).name(), address.to_string()]);
        }
        all.extend(self.vips_of(spec));
        all
    }
}
