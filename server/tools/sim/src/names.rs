//! A run in which apps and pods are on the cluster's network. A machine's kernel is the plan that it was last given.
//!
//! While the faults last, no address may change, and none may be given twice. Afterwards every kernel must lead each
//! app's address to exactly the containers that run for it, and know each of its own, since it drops what comes from others.

mod encryption;

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;
use std::sync::Arc;

use agent_core::Command;
use marathon_core::Snapshot;
use model::RequestId;
use model::probe::{Outcome, ProbeRequest};
use overlay::messages::{Condition, Report as AgentReport};
use overlay::{Plan, Service};
use serde_json::{Value, json};

use crate::event::{AgentEvent, Event};
use crate::world::{Violation, World};
use crate::{Failure, Options, Report};

/// Every address that some kernel has had.
pub(crate) type Addresses = BTreeMap<Service, Ipv4Addr>;

/// Like [`run`](crate::run), on the network. Also returns how many containers were attached during the faults.
///
/// # Errors
/// When an invariant is violated.
pub fn run_with_disks(seed: u64, options: Options) -> Result<(Report, usize), Box<Failure>> {
    let mut world = World::new(seed, options);
    (world.check.names, world.check.has_pods) = (Some(Addresses::new()), seed.is_multiple_of(3));
    world.run_until(world.faults.ends_at);
    let attached = world.attached_containers();
    crate::settle(seed, world).map(|report| (report, attached))
}

impl World {
    pub(crate) fn attached_containers(&self) -> usize {
        let containers = self.machines.iter().flat_map(|it| it.engine.containers.values());
        containers.filter(|it| it.spec.options.ip.is_some()).count()
    }

    /// Puts most definitions on the network, so that upgrades also lead onto it and off it.
    pub(crate) fn vary_network(&mut self, app: &mut Value) {
        if self.check.names.is_some() && self.random.percent(80) {
            app["networks"] = json!([{"mode": "container", "name": overlay::NAME}]);
            app["container"]["portMappings"] =
                json!([{"containerPort": 80, "labels": {"VIP_0": "/all:80"}}]);
            // Pods have no zones. The count makes upgrades lead from one zone to another, and out of all.
            let count = app["instances"].as_u64().filter(|it| it % 3 > 0 && !self.check.has_pods);
            if let Some(count) = count {
                app["service"]["network"] = json!({"zones": {format!("zone{}", count % 3): {}}});
            }
        }
    }

    /// Now and then, an operator closes the groups to each other or opens them.
    pub(crate) fn vary_isolation(&mut self, node: usize) {
        self.vary_encryption(node);
        if self.check.names.is_some() && !self.nodes[node].disk.is_full && self.random.percent(10) {
            let (request, is_off) = (RequestId(u64::MAX), !self.random.percent(70));
            let isolation = overlay::settings::Isolation { is_off, ..Default::default() };
            self.enqueue_for_marathon(node, marathon_core::Command::Isolate { request, isolation });
        }
    }

    pub(crate) fn begin_set_up(&mut self, machine: usize, plan: Option<Arc<Plan>>) {
        let (at, incarnation) =
            (self.now + self.random.millis(1, 400), self.machines[machine].incarnation);
        self.schedule(at, Event::Agent { machine, incarnation, what: AgentEvent::SetUp(plan) });
    }

    pub(crate) fn end_set_up(&mut self, machine: usize, plan: Option<Arc<Plan>>) {
        let is_in_use = plan.is_none() && !self.attached_on(machine).is_empty();
        let condition = if is_in_use || (!self.faults.is_over && self.random.percent(3)) {
            Condition::Broken("a program has failed".to_owned())
        } else {
            self.machines[machine].kernel = plan;
            let violation = self.check_addresses(machine).err();
            self.fail_if(violation);
            Condition::Working
        };
        let tunnel = self.tunnel_of(machine, &condition);
        self.enqueue_for_agent(machine, Command::NetworkSetUp(condition, tunnel));
    }

    pub(crate) fn relay_probe(&mut self, machine: usize, term: u64, request: &ProbeRequest) {
        let mut containers = self.machines[machine].engine.containers.values();
        let answers =
            containers.any(|it| it.answers() && it.spec.options.ip.as_ref() == Some(&request.host));
        let outcome =
            if answers { Outcome::Connected } else { Outcome::Failed("no answer".to_owned()) };
        self.enqueue_for_agent(
            machine,
            Command::ProbeRelayed(AgentReport::Probed(term, request.id, outcome)),
        );
    }

    fn attached_on(&self, machine: usize) -> Vec<Ipv4Addr> {
        let running =
            self.machines[machine].engine.containers.values().filter(|it| it.is_running());
        running.filter_map(|it| it.spec.options.ip.as_ref()?.parse().ok()).collect()
    }

    fn check_addresses(&mut self, machine: usize) -> Result<(), Violation> {
        let mut all = Vec::from_iter((0..self.machines.len()).flat_map(|it| self.attached_on(it)));
        let known = self.check.names.get_or_insert_default();
        for (service, address) in
            self.machines[machine].kernel.iter().flat_map(|it| it.map.services())
        {
            let first = *known.entry(service.clone()).or_insert(*address);
            Violation::unless(first == *address, "names", || {
                format!("{service:?} has moved from {first} to {address}")
            })?;
        }
        all.extend(known.values());
        Violation::unless(BTreeSet::from_iter(&all).len() == all.len(), "names", || {
            format!("an address is used twice: {all:?}")
        })
    }

    pub(crate) fn check_names_settled(&self, published: &Snapshot) -> Result<(), String> {
        let encryption = published.network.encryption;
        if encryption.stage.towards(encryption.is_wanted).is_some() {
            return Err(format!("{encryption:?} waits for {:?}", published.network.awaited));
        }
        let (map, mut running) = (&published.network.map, BTreeSet::new());
        for (number, machine) in self.machines.iter().enumerate() {
            let own = self.attached_on(number);
            if machine.kernel.as_ref().map_or(!own.is_empty(), |it| it.map != *map) {
                return Err(format!(
                    "machine {number} has an outdated network: {:?}",
                    machine.kernel
                ));
            }
            let is_isolated = !published.network.isolation.is_off;
            if machine.kernel.as_ref().is_some_and(|it| it.map.is_isolated() != is_isolated) {
                return Err(format!(
                    "machine {number} does not know that isolation is {is_isolated}"
                ));
            }
            let guarded = machine.kernel.as_ref().filter(|it| it.map.has_borders());
            if let Some(plan) =
                guarded.filter(|it| !own.iter().all(|own| it.tenants.contains_key(own)))
            {
                return Err(format!(
                    "machine {number} runs {own:?}, but admits {:?}",
                    plan.tenants
                ));
            }
            running.extend(own);
        }
        let served =
            map.endpoints().filter(|(app, _, it)| it.weight > 0 && map.address_of(app).is_some());
        let served: BTreeSet<_> = served.filter_map(|(.., it)| it.address).collect();
        if served == running {
            Ok(())
        } else {
            Err(format!("names lead to {served:?}, but {running:?} run"))
        }
    }
}
