//! Task health. An unhealthy container no longer answers health checks, and stays unhealthy until replaced.

use agent_core::check::{Outcome, Probe};
use marathon_core::health::{self, ProbeRequest};

use super::engine::Container;
use crate::world::World;

impl World {
    /// Makes a running container stop answering health checks.
    pub(crate) fn make_unhealthy(&mut self, machine: usize) {
        let containers = &self.machines[machine].engine.containers;
        let running = containers.iter().filter(|(_, container)| container.is_running());
        let names: Vec<String> = running.map(|(name, _)| name.clone()).collect();
        let Some(name) = self.random.pick(&names) else { return };
        if let Some(container) = self.machines[machine].engine.containers.get_mut(&name) {
            container.is_unhealthy = true;
            self.trace.note(self.now, || format!("engine {machine}: {name} is unhealthy"));
        }
    }

    /// Answers a health check made by the agent.
    pub(crate) fn answer_agent(&mut self, machine: usize, probe: &Probe) -> Outcome {
        match self.machines[machine].engine.containers.get_mut(probe.name.as_str()) {
            Some(container) if container.answers() => {
                container.passed_checks += 1;
                Outcome::Responded(200)
            }
            Some(_) => Outcome::Failed("no answer".to_owned()),
            None => Outcome::NotRun("no such container".to_owned()),
        }
    }

    /// Answers a health check that Marathon sends to an address.
    pub(crate) fn answer_marathon(&self, request: &ProbeRequest) -> health::Outcome {
        let machines = self.machines.iter().enumerate();
        let mut targets = machines.filter(|(number, _)| request.host == format!("host{number}"));
        let publishes = |container: &&Container| {
            container.spec.ports.iter().any(|port| port.host_port == request.port)
        };
        let answers = targets.any(|(_, machine)| {
            let mut containers = machine.engine.containers.values();
            machine.is_reachable && containers.any(|it| publishes(&it) && it.answers())
        });
        if answers {
            health::Outcome::Connected
        } else {
            health::Outcome::Failed("nobody answers".to_owned())
        }
    }
}
