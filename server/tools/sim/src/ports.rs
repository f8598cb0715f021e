//! A run in which all apps publish the same port of their machines.
//!
//! At most one of them ever holds it. The run settles as usual, so no instance waits for good for an agent's answer.

use std::collections::BTreeSet;

use agent_core::Command;
use model::{FrameworkId, TaskId};
use overlay::ports::{Answer, Question};
use serde_json::{Value, json};

use crate::world::{Violation, World};
use crate::{Failure, Options, Report};

const PORT: u16 = 8080;
/// Those from here on are offered, so no engine should ever find one taken.
const FIRST_OFFERED: u16 = 31_000;

/// The tasks that were launched with the port.
pub(crate) type Holders = BTreeSet<TaskId>;

/// Like [`run`](crate::run), with such apps. Also returns how many tasks got the port.
///
/// # Errors
/// When an invariant is violated.
pub fn run_with_ports(seed: u64, options: Options) -> Result<(Report, usize), Box<Failure>> {
    let mut world = World::new(seed, options);
    world.check.ports = Some(Holders::new());
    world.run_until(world.faults.ends_at);
    let launches = world.check.ports.as_ref().map_or(0, Holders::len);
    crate::settle(seed, world).map(|report| (report, launches))
}

impl World {
    pub(crate) fn vary_ports(&self, app: &mut Value) {
        if self.check.ports.is_some() {
            app["service"] = json!({"ports": {"published": [{"mapping": 0, "port": PORT}]}});
        }
    }

    pub(crate) fn try_ports(&mut self, machine: usize, asker: FrameworkId, question: &Question) {
        let are_taken = question.sockets.iter().map(|it| self.is_open(machine, it.port)).collect();
        let answer = Answer { id: question.id, are_taken };
        self.enqueue_for_agent(machine, Command::PortsTried(asker, answer));
    }

    /// Whether a container cannot start, because an answer was lost or is outdated.
    pub(crate) fn lacks_port(&self, machine: usize, name: &str) -> bool {
        let container = self.machines[machine].engine.containers.get(name);
        let mut ports =
            container.filter(|it| !it.is_running()).into_iter().flat_map(|it| &it.spec.ports);
        self.check.ports.is_some()
            && ports.any(|it| it.host_port < FIRST_OFFERED && self.is_open(machine, it.host_port))
    }

    fn is_open(&self, machine: usize, port: u16) -> bool {
        let running =
            self.machines[machine].engine.containers.values().filter(|it| it.is_running());
        running.flat_map(|it| &it.spec.ports).any(|it| it.host_port == port)
    }

    /// Looks at the state that Marathon has just published.
    pub(crate) fn check_ports(&mut self, node: usize) {
        let (Some(marathon), Some(holders)) = (&self.nodes[node].marathon, &mut self.check.ports)
        else {
            return;
        };
        let state = &marathon.published;
        let runs = state.instances.values().flat_map(|it| it.values()).flat_map(|it| &it.run);
        holders.extend(runs.filter(|it| it.ports.contains(&PORT)).map(|it| it.lead().clone()));
        let specs = state.apps.values().map(|it| &it.definition.spec);
        let owners = specs.filter(|it| it.claimed_ports().any(|it| it.holds_port()));
        let owners = Vec::from_iter(owners.map(|it| it.id().to_string()));
        let found = || format!("port {PORT} belongs to {owners:?}");
        let violation = Violation::unless(owners.len() < 2, "ports", found).err();
        self.fail_if(violation);
    }
}
