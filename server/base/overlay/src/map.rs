//! Everything that an agent has to know about the network.

use std::net::{IpAddr, Ipv4Addr, SocketAddrV4};
use std::sync::Arc;

use imbl::{OrdMap, OrdSet};
use model::{AgentId, AppId, InstanceId, PathId};
use serde::{Deserialize, Serialize};

use crate::encryption::{PublicKey, Stage};
use crate::settings::Settings;
use crate::{Member, Range, Ranges, Vip};

/// The agents, the virtual addresses, and the instances behind those. It is cheap to clone.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Map {
    ranges: Ranges,
    machines: OrdMap<AgentId, Machine>,
    services: OrdMap<Service, Ipv4Addr>,
    endpoints: OrdMap<AppId, OrdMap<InstanceId, Endpoint>>,
    /// Finds an endpoint by its address. Two have the same one while the end of the older is not known yet.
    tenants: OrdMap<Ipv4Addr, OrdSet<InstanceId>>,
    members: OrdMap<AppId, Arc<Member>>,
    /// Finds the members of a zone.
    zones: OrdMap<String, OrdSet<AppId>>,
    names: OrdMap<AppId, OrdMap<InstanceId, Vec<String>>>,
    is_isolated: bool,
    stage: Stage,
    keys: OrdMap<AgentId, PublicKey>,
    settings: Settings,
}

/// An agent that has, or has had, an endpoint.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Machine {
    /// Where the others reach it.
    pub address: IpAddr,
    /// `None` if it only has host ports behind VIPs, and so has set nothing up.
    pub subnet: Option<Range>,
    /// Whether it is silent or has failed to set up, and so cannot answer names for others.
    pub is_mute: bool,
}

/// What has a virtual address.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Service {
    /// An app or a pod on the network.
    App(AppId),
    /// The VIPs with this name.
    Vip(String),
    /// The VIPs that have chosen this address and port themselves.
    Fixed(SocketAddrV4),
}

/// A launched instance that is on the network, or behind a VIP.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Endpoint {
    /// Where it runs.
    pub agent: AgentId,
    /// Whether it is on the network.
    pub is_attached: bool,
    /// Its address there, once it has started.
    pub address: Option<Ipv4Addr>,
    /// Its share of new connections; 0 unless it is ready.
    pub weight: u16,
    /// The VIPs that lead to it.
    pub forwards: Vec<Forward>,
}

/// The way from a VIP to an endpoint.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Forward {
    /// From where.
    pub vip: Vip,
    /// For which packets.
    pub transport: Transport,
    /// The port of an attached container, or else of its machine.
    pub port: u16,
}

/// A protocol with ports.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Transport {
    /// TCP.
    Tcp,
    /// UDP.
    Udp,
}

/// The present value of one thing in the map; `None` if it is gone.
///
/// Agents journal it, so a variant never changes, and a new one comes last.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Entry {
    /// An agent.
    Machine(AgentId, Option<Machine>),
    /// A virtual address.
    Service(Service, Option<Ipv4Addr>),
    /// An instance.
    Endpoint(AppId, InstanceId, Option<Endpoint>),
    /// The zones of an app.
    Member(AppId, Option<Member>),
    /// The lasting names of an instance, as [`crate::names::key`] writes them.
    Names(AppId, InstanceId, Vec<String>),
    /// Whether all projects and top-level groups are closed to each other.
    Isolation(bool),
    /// How far the network is encrypted.
    Stage(Stage),
    /// The key of an agent.
    PublicKey(AgentId, Option<PublicKey>),
    /// What operators have chosen. An update has it beside its entries.
    Settings(Settings),
}

/// What an [`Entry`] is about.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Key {
    Machine(AgentId),
    Service(Service),
    Endpoint(AppId, InstanceId),
    Member(AppId),
    Names(AppId, InstanceId),
    Isolation,
    Stage,
    Public(AgentId),
    Settings,
}

impl Entry {
    pub(crate) fn key(&self) -> Key {
        match self {
            Self::Machine(agent, _) => Key::Machine(agent.clone()),
            Self::Service(service, _) => Key::Service(service.clone()),
            Self::Endpoint(app, id, _) => Key::Endpoint(app.clone(), id.clone()),
            Self::Member(app, _) => Key::Member(app.clone()),
            Self::Names(app, id, _) => Key::Names(app.clone(), id.clone()),
            Self::Isolation(_) => Key::Isolation,
            Self::Stage(_) => Key::Stage,
            Self::Settings(_) => Key::Settings,
            Self::PublicKey(agent, _) => Key::Public(agent.clone()),
        }
    }

    pub(crate) fn is_removal(&self) -> bool {
        matches!(self, Self::Machine(_, None) | Self::Service(_, None) | Self::Endpoint(.., None))
            || matches!(self, Self::Stage(Stage::Plain) | Self::PublicKey(_, None))
            || matches!(self, Self::Member(_, None) | Self::Isolation(false))
            || matches!(self, Self::Names(.., all) if all.is_empty())
    }
}

impl Map {
    /// An empty one.
    pub fn new(ranges: Ranges) -> Self {
        Self { ranges, ..Self::default() }
    }

    /// Where its addresses come from.
    pub fn ranges(&self) -> Ranges {
        self.ranges
    }

    /// The agents.
    pub fn machines(&self) -> &OrdMap<AgentId, Machine> {
        &self.machines
    }

    /// The subnet of an agent that is on the network.
    pub fn subnet_of(&self, agent: &AgentId) -> Option<Range> {
        self.machines.get(agent)?.subnet
    }

    /// The virtual addresses.
    pub fn services(&self) -> &OrdMap<Service, Ipv4Addr> {
        &self.services
    }

    /// The virtual address of an app that is on the network.
    pub fn address_of(&self, app: &AppId) -> Option<Ipv4Addr> {
        self.services.get(&Service::App(app.clone())).copied()
    }

    /// The instances of all apps.
    pub fn endpoints(&self) -> impl Iterator<Item = (&AppId, &InstanceId, &Endpoint)> {
        self.endpoints.iter().flat_map(|(app, all)| all.iter().map(move |(id, it)| (app, id, it)))
    }

    /// The instances of one app.
    pub fn endpoints_of<'a>(
        &'a self,
        app: &AppId,
    ) -> impl Iterator<Item = (&'a InstanceId, &'a Endpoint)> + use<'a> {
        self.endpoints.get(app).into_iter().flatten()
    }

    /// One instance.
    pub fn endpoint(&self, app: &AppId, instance: &InstanceId) -> Option<&Endpoint> {
        self.endpoints.get(app)?.get(instance)
    }

    /// The instance that has this address, if that is certain.
    pub fn tenant_of(&self, address: Ipv4Addr) -> Option<&InstanceId> {
        self.tenants.get(&address).filter(|all| all.len() == 1)?.get_min()
    }

    /// What an app has if it is in any zone.
    pub fn member(&self, app: &AppId) -> Option<&Member> {
        self.members.get(app).map(|it| &**it)
    }

    pub(crate) fn members_of<'a>(
        &'a self,
        zone: &str,
    ) -> impl Iterator<Item = (&'a AppId, &'a Member)> + use<'a> {
        self.zones.get(zone).into_iter().flatten().filter_map(|it| Some((it, self.member(it)?)))
    }

    /// The members that lie directly in a group.
    pub(crate) fn members_in<'a>(&'a self, group: &'a PathId) -> impl Iterator<Item = &'a Member> {
        // No segment sorts before this one.
        let first = PathId::resolve("0", group).ok();
        let below = first.into_iter().flat_map(|first| self.members.range(first..));
        let below = below.take_while(|(app, _)| app.is_within(group));
        below.filter(|(app, _)| app.parent().as_ref() == Some(group)).map(|(_, it)| &**it)
    }

    /// The lasting names of instances, by their apps.
    pub fn names(&self) -> &OrdMap<AppId, OrdMap<InstanceId, Vec<String>>> {
        &self.names
    }

    /// Whether projects and top-level groups are closed to each other, except for the open groups.
    pub fn is_isolated(&self) -> bool {
        self.is_isolated || !self.settings.isolation.open_groups.is_empty()
    }

    /// What operators have chosen.
    pub const fn settings(&self) -> &Settings {
        &self.settings
    }

    /// How far the network is encrypted.
    pub fn stage(&self) -> Stage {
        self.stage
    }

    /// The key of an agent, once it has one.
    pub fn key_of(&self, agent: &AgentId) -> Option<&PublicKey> {
        self.keys.get(agent)
    }

    /// Whether anything could be closed to anything else.
    pub fn has_borders(&self) -> bool {
        self.is_isolated() || !self.members.is_empty()
    }

    /// Adds, replaces or removes one thing.
    pub fn set(&mut self, entry: Entry) {
        match entry {
            Entry::Machine(agent, machine) => drop(put(&mut self.machines, agent, machine)),
            Entry::Service(service, address) => drop(put(&mut self.services, service, address)),
            Entry::Endpoint(app, id, endpoint) => {
                let address = endpoint.as_ref().and_then(|it| it.address);
                let mut all = self.endpoints.remove(&app).unwrap_or_default();
                if let Some(old) = put(&mut all, id.clone(), endpoint).and_then(|it| it.address) {
                    let others = self.tenants.get(&old).map(|it| it.without(&id));
                    put(&mut self.tenants, old, others.filter(|it| !it.is_empty()));
                }
                if let Some(address) = address {
                    self.tenants.entry(address).or_default().insert(id);
                }
                put(&mut self.endpoints, app, Some(all).filter(|it| !it.is_empty()));
            }
            Entry::Member(app, member) => self.set_member(&app, member),
            Entry::Names(app, id, names) => {
                let mut all = self.names.remove(&app).unwrap_or_default();
                put(&mut all, id, Some(names).filter(|it| !it.is_empty()));
                put(&mut self.names, app, Some(all).filter(|it| !it.is_empty()));
            }
            Entry::Isolation(is_isolated) => self.is_isolated = is_isolated,
            Entry::Stage(stage) => self.stage = stage,
            Entry::Settings(settings) => self.settings = settings,
            Entry::PublicKey(agent, key) => drop(put(&mut self.keys, agent, key)),
        }
    }

    fn set_member(&mut self, app: &AppId, member: Option<Member>) {
        let member = member.map(Arc::new);
        let old = put(&mut self.members, app.clone(), member.clone());
        for zone in old.iter().flat_map(|it| it.zones.keys()) {
            let others = self.zones.get(zone).map(|it| it.without(app));
            put(&mut self.zones, zone.clone(), others.filter(|it| !it.is_empty()));
        }
        for zone in member.iter().flat_map(|it| it.zones.keys()) {
            self.zones.entry(zone.clone()).or_default().insert(app.clone());
        }
    }

    pub(crate) fn get(&self, key: &Key) -> Entry {
        match key {
            Key::Machine(it) => Entry::Machine(it.clone(), self.machines.get(it).copied()),
            Key::Service(it) => Entry::Service(it.clone(), self.services.get(it).copied()),
            Key::Endpoint(app, id) => {
                Entry::Endpoint(app.clone(), id.clone(), self.endpoint(app, id).cloned())
            }
            Key::Member(app) => Entry::Member(app.clone(), self.member(app).cloned()),
            Key::Names(app, id) => {
                let names = self.names.get(app).and_then(|all| all.get(id));
                Entry::Names(app.clone(), id.clone(), names.cloned().unwrap_or_default())
            }
            Key::Isolation => Entry::Isolation(self.is_isolated),
            Key::Stage => Entry::Stage(self.stage),
            Key::Settings => Entry::Settings(self.settings.clone()),
            Key::Public(it) => Entry::PublicKey(it.clone(), self.keys.get(it).cloned()),
        }
    }

    pub(crate) fn entries(&self) -> impl Iterator<Item = Entry> {
        let machines = self.machines.keys().cloned().map(Key::Machine);
        let services = self.services.keys().cloned().map(Key::Service);
        let endpoints = self.endpoints().map(|(app, id, _)| Key::Endpoint(app.clone(), id.clone()));
        let members = self.members.keys().cloned().map(Key::Member);
        let names = self
            .names
            .iter()
            .flat_map(|(app, all)| all.keys().map(move |id| Key::Names(app.clone(), id.clone())));
        let newer = members.chain(names).chain(self.is_isolated.then_some(Key::Isolation));
        let keys = self.keys.keys().cloned().map(Key::Public);
        let newest = keys.chain((self.stage != Stage::Plain).then_some(Key::Stage));
        machines
            .chain(services)
            .chain(endpoints)
            .chain(newer)
            .chain(newest)
            .chain((self.settings != Settings::default()).then_some(Key::Settings))
            .map(|key| self.get(&key))
    }
}

/// Returns what was there.
fn put<K: Ord + Clone, V: Clone>(all: &mut OrdMap<K, V>, key: K, value: Option<V>) -> Option<V> {
    match value {
        Some(value) => all.insert(key, value),
        None => all.remove(&key),
    }
}
