//! The containers on a machine never use more resources than the machine has, and no two use the same port.

use std::collections::BTreeSet;

use crate::machine::RESOURCES;
use crate::world::World;

impl World {
    /// Checks that a machine's containers fit within its resources and use distinct ports. Runs after a container has
    /// started.
    pub(crate) fn check_resources(&mut self, machine: usize) {
        let total = model::Resources::parse(RESOURCES).unwrap_or_default();
        let (mut shares, mut memory) = (0, 0);
        let mut ports = BTreeSet::new();
        let mut duplicate_port = None;
        for container in self.machines[machine].engine.containers.values() {
            if !container.is_running() {
                continue;
            }
            // The limits of a custom executor shrink with a delay, so what counts is what its tasks have been given.
            let program = container.program.as_ref();
            shares += program.map_or(container.spec.cpu_shares, |it| it.cpu_shares());
            memory += program.map_or(container.spec.memory_bytes, |it| it.memory_bytes());
            for port in &container.spec.ports {
                if !ports.insert(port.host_port) {
                    duplicate_port = Some(port.host_port);
                }
            }
        }
        if let Some(port) = duplicate_port {
            return self.fail("resources", format!("machine {machine} uses port {port} twice"));
        }
        // Allow an excess of 0.001 CPUs: CPU shares are rounded to whole numbers, so a container may get slightly more
        // than its task's `cpus`.
        let millis = shares * 1_000 / 1_024;
        let mem = model::Scalar::from_units(u32::try_from(memory >> 20).unwrap_or(u32::MAX));
        if millis > total.cpus().thousandths() + 1 || mem > total.mem() {
            let found = format!(
                "machine {machine} has {total}, but its containers use {shares} CPU shares and {memory} bytes of memory"
            );
            self.fail("resources", found);
        }
    }
}
