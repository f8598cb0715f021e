//! The cluster's network as readers see it, and what an app contributes to its map.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr};

use imbl::OrdMap;
use jobs_core::{Attempt, JobId};
use matching::ports;
use model::{AgentId, AppId, InstanceId};
use overlay::messages::Condition;
use overlay::names::{self, Meaning};
use overlay::{Endpoint, Forward, Map, Service, Transport};

use crate::endpoint;
use crate::instance::{Instance, Run};
use crate::run_spec::{CheckPort, RunSpec};
use crate::snapshot::Snapshot;

/// The state of the network.
#[derive(Debug, Clone, Default)]
pub struct Network {
    /// What the agents are told. It is empty while no app is on the network.
    pub map: Map,
    /// How it is on the agents that follow the map. Kept in memory only.
    pub conditions: OrdMap<AgentId, Condition>,
}

impl Network {
    /// Whether any app is on the network.
    pub fn is_in_use(&self) -> bool {
        !self.map.services().is_empty()
    }

    /// Whether `host` is the address of a container that only machines on the network can reach.
    pub(crate) fn hides(&self, run: &Run, host: &str) -> bool {
        self.map
            .subnet_of(&run.agent)
            .is_some_and(|it| host.parse().is_ok_and(|host| it.contains(host)))
    }

    /// What clients can connect to for the VIPs of `spec`.
    pub(crate) fn vips_of(&self, spec: &RunSpec) -> BTreeSet<String> {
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
            all.extend([Service::App(spec.id().clone()).name(), address.to_string()]);
        }
        all.extend(self.vips_of(spec));
        all
    }
}

impl Snapshot {
    /// The instances of `app` that may have a container, with their runs and definitions.
    fn launched(&self, app: &AppId) -> impl Iterator<Item = (&Instance, &Run, &RunSpec)> {
        let all = self
            .instances_of(app)
            .filter(|it| it.condition.is_active() || it.condition.is_unreachable());
        all.filter_map(|it| {
            let definition = self.definition_of(it).or_else(|| self.tree.get(&it.app))?;
            Some((&**it, it.run.as_ref()?, &definition.spec))
        })
    }

    /// Whether `app` is on the network, by its definition or by an instance of an earlier one.
    pub(crate) fn is_attached(&self, app: &AppId) -> bool {
        self.tree.get(app).is_some_and(|it| it.spec.is_attached())
            || self.launched(app).any(|(.., spec)| spec.is_attached())
            || self.is_attached_job(app)
    }

    pub(crate) fn is_attached_job(&self, id: &JobId) -> bool {
        self.jobs.jobs.get(id).is_some_and(|it| it.definition.spec().is_attached())
            || self.attached_runs(id).next().is_some()
    }

    fn attached_runs(&self, id: &JobId) -> impl Iterator<Item = (&InstanceId, &Attempt)> {
        let runs = self.jobs.jobs.get(id).into_iter().flat_map(|it| it.active());
        runs.filter_map(|run| {
            Some((&run.instance, run.live_attempt().filter(|it| it.is_attached)?))
        })
    }

    /// The instances of `app` that belong in `map`.
    pub(crate) fn endpoints_of(&self, app: &AppId, map: &Map) -> BTreeMap<InstanceId, Endpoint> {
        // A balancer has checks of its own, and so is also given instances that are known not to be ready.
        let ready =
            self.traffic_of(app).into_iter().filter(|it| !it.instance.checks.blocks_traffic());
        let weights: BTreeMap<_, _> = ready.map(|it| (it.instance.id.clone(), it.weight)).collect();
        let all = self.launched(app).map(|(instance, run, spec)| {
            let endpoint = Endpoint {
                agent: run.agent.clone(),
                is_attached: spec.is_attached(),
                address: own_address(map, &run.agent, &run.addresses),
                weight: weights.get(&instance.id).copied().unwrap_or(0),
                forwards: forwards(spec, run),
            };
            (instance.id.clone(), endpoint)
        });
        let runs = self.attached_runs(app).map(|(id, it)| {
            let (agent, address) = (it.agent.clone(), own_address(map, &it.agent, &it.addresses));
            let weight = (it.has_started && it.unreachable_since.is_none()).into();
            (
                id.clone(),
                Endpoint { agent, is_attached: true, address, weight, forwards: Vec::new() },
            )
        });
        all.filter(|(_, it)| it.is_attached || !it.forwards.is_empty()).chain(runs).collect()
    }
}

/// The address of a container within its agent's subnet.
fn own_address(map: &Map, agent: &AgentId, all: &[IpAddr]) -> Option<Ipv4Addr> {
    let subnet = map.subnet_of(agent)?;
    all.iter().find_map(|it| match *it {
        IpAddr::V4(address) => subnet.contains(address).then_some(address),
        IpAddr::V6(_) => None,
    })
}

fn forwards(spec: &RunSpec, run: &Run) -> Vec<Forward> {
    let mut all = Vec::new();
    for (index, protocol, vip) in spec.vips() {
        let own = || {
            ports::local(
                spec.networking(),
                run.lead(),
                &run.ports,
                CheckPort::Index(index.try_into().ok()?),
            )
        };
        let port = if spec.is_attached() { own() } else { endpoint::host_port(run, index) };
        for transport in [Transport::Tcp, Transport::Udp] {
            let port = port.filter(|_| protocol.transports().contains(&transport.name()));
            all.extend(port.map(|port| Forward { vip: vip.clone(), transport, port }));
        }
    }
    all
}
