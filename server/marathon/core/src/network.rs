//! What apps and jobs contribute to the map of the cluster's network.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, SocketAddrV4};

use jobs_core::{Attempt, JobId};
use matching::ports;
use model::{AgentId, AppId, InstanceId};
use overlay::{Endpoint, Forward, Map, Member, Service, Transport};

use crate::endpoint;
use crate::instance::{Instance, Run};
use crate::run_spec::{CheckPort, RunSpec};
use crate::snapshot::Snapshot;

impl network_core::Apps for Snapshot {
    fn ids(&self) -> Vec<AppId> {
        self.apps
            .keys()
            .chain(self.instances.keys())
            .chain(self.jobs.jobs.keys())
            .cloned()
            .collect()
    }

    fn is_attached(&self, app: &AppId) -> bool {
        self.tree.get(app).is_some_and(|it| it.spec.is_attached())
            || self.launched(app).any(|(.., spec)| spec.is_attached())
            || self.is_attached_job(app)
    }

    fn vips_of(&self, app: &AppId) -> Vec<Service> {
        let declared = self.tree.get(app).into_iter().flat_map(|it| it.spec.vips());
        declared.map(|(.., vip)| vip.service()).collect()
    }

    fn endpoints_of(&self, app: &AppId, map: &Map) -> BTreeMap<InstanceId, Endpoint> {
        // A balancer has checks of its own, and so is also given instances that are known not to be ready. A program may
        // need its name before it opens a port.
        let ready = self
            .traffic_of(app)
            .into_iter()
            .filter(|it| !it.instance.checks.fails_readiness_check());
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

    fn agents(&self) -> Vec<(AgentId, IpAddr)> {
        self.roster.agents.iter().filter_map(|(id, it)| Some((id.clone(), it.address?))).collect()
    }

    fn member_of(&self, app: &AppId) -> Option<Member> {
        // The instances of a destroyed app stay in its zones until they have ended.
        let launched = self.launched(app).map(|(.., spec)| spec);
        self.spec_of(app).into_iter().chain(launched).find_map(RunSpec::membership)
    }

    fn names_of(&self, app: &AppId) -> BTreeMap<InstanceId, Vec<String>> {
        let instances = self.launched(app).map(|(it, _, spec)| (&it.id, it.number(), Some(spec)));
        let runs = self.attached_runs(app).map(|(id, _)| (id, Some(1), self.spec_of(app)));
        let named = instances.chain(runs).filter_map(|(id, number, spec)| {
            let all = spec?.identity()?.names(number?);
            Some((id.clone(), all.iter().map(|it| overlay::names::key(it)).collect()))
        });
        named.collect()
    }
}

impl Snapshot {
    /// The present definition of an app, or the task of a job.
    pub(crate) fn spec_of(&self, id: &AppId) -> Option<&RunSpec> {
        let job = || self.jobs.jobs.get(id).map(|it| it.definition.spec());
        self.tree.get(id).map(|it| &it.spec).or_else(job)
    }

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
}

/// The address of a container within its agent's subnet.
pub(crate) fn own_address(map: &Map, agent: &AgentId, all: &[IpAddr]) -> Option<Ipv4Addr> {
    let subnet = map.subnet_of(agent)?;
    all.iter().find_map(|it| match *it {
        IpAddr::V4(address) => subnet.contains(address).then_some(address),
        IpAddr::V6(_) => None,
    })
}

fn own_port(spec: &RunSpec, run: &Run, index: usize) -> Option<u16> {
    ports::local(
        spec.networking(),
        run.lead(),
        &run.ports,
        CheckPort::Index(index.try_into().ok()?),
    )
}

/// Where a balancer finds a declared port on the network, while that is encrypted.
pub(crate) fn inside(map: &Map, spec: &RunSpec, run: &Run, index: usize) -> Option<SocketAddrV4> {
    let address =
        own_address(map, &run.agent, &run.addresses).filter(|_| map.stage().encrypts())?;
    Some(SocketAddrV4::new(address, own_port(spec, run, index)?))
}

fn forwards(spec: &RunSpec, run: &Run) -> Vec<Forward> {
    let mut all = Vec::new();
    for (index, protocol, vip) in spec.vips() {
        let port = if spec.is_attached() {
            own_port(spec, run, index)
        } else {
            endpoint::host_port(run, index)
        };
        for transport in [Transport::Tcp, Transport::Udp] {
            let port = port.filter(|_| protocol.transports().contains(&transport.name()));
            all.extend(port.map(|port| Forward { vip: vip.clone(), transport, port }));
        }
    }
    all
}
