//! An operator closes and encrypts the network, and later restores the masters from before that, among crashes.
//!
//! No machine may ever be opened or decrypted again, and in the end the masters have both settings too.

use std::time::Duration;

use marathon_core::Command;
use marathon_core::command::AppChange;
use marathon_core::run_spec::RunSpec;
use overlay::Map;
use overlay::encryption::Stage;
use overlay::settings::Isolation;
use serde_json::json;

use super::requests::REQUEST;
use super::{MACHINES, Operator};
use crate::world::World;
use crate::{CONVERGENCE_TIMEOUT, Failure, Options, Report};

const TURNS: usize = 12;

/// Runs one master and three agents.
///
/// # Errors
/// When an invariant is violated.
pub fn run_with_protections(seed: u64, options: Options) -> Result<Report, Box<Failure>> {
    let mut operator = Operator::new(seed, options);
    operator.wait_until("a leader", |world| world.marathon_leader().is_some());
    operator.isolate(false);
    operator.change_apps(Vec::from_iter(app().map(AppChange::Create)), "deploy");
    operator.wait_until("a task on each machine", |world| world.attached_containers() == MACHINES);
    operator.back_up();
    operator.wait_until("a leader", |world| world.marathon_leader().is_some());
    operator.isolate(true);
    operator.send(Command::Encrypt { request: REQUEST, is_encrypted: true }, "encrypt");
    operator.wait_until("both protections", is_protected);

    operator.restore();
    for _ in 0..TURNS {
        for _ in 0..operator.random.below(8) {
            operator.pass_a_second_protected();
        }
        let machine = operator.random.index(MACHINES);
        if operator.random.percent(25) {
            operator.restore();
        } else {
            operator.cause_fault(machine);
        }
    }
    operator.world.heal();
    let began = operator.world.now;
    while operator.world.violation.is_none() && !is_protected(&operator.world) {
        operator.pass_a_second_protected();
        if operator.world.now > began + CONVERGENCE_TIMEOUT {
            operator.world.fail("protections", "the masters have not taken them over".to_owned());
        }
    }
    let healing = operator.world.now.duration_since(began);
    operator.finish(seed, healing).map(|(report, _)| report)
}

impl Operator {
    fn isolate(&mut self, is_on: bool) {
        let isolation = Isolation { is_off: !is_on, ..Isolation::default() };
        self.send(Command::Isolate { request: REQUEST, isolation }, "isolate");
    }

    fn wait_until(&mut self, what: &str, is_reached: fn(&World) -> bool) {
        let deadline = self.world.now + CONVERGENCE_TIMEOUT;
        while self.world.violation.is_none() && !is_reached(&self.world) {
            self.world.run_until(self.world.now + Duration::from_secs(1));
            if self.world.now > deadline {
                self.world.fail("convergence", format!("{what} did not come"));
            }
        }
    }

    fn pass_a_second_protected(&mut self) {
        self.world.run_until(self.world.now + Duration::from_secs(1));
        let mut kernels = self.world.machines.iter().map(|it| it.kernel.as_ref());
        if let Some(machine) = kernels.position(|it| it.is_some_and(|it| !protects(&it.map))) {
            self.world.fail("protections", format!("machine {machine} has given one up"));
        }
    }
}

fn protects(map: &Map) -> bool {
    map.is_isolated() && map.stage() == Stage::Encrypted
}

fn is_protected(world: &World) -> bool {
    world.marathon_leader().is_some_and(|(_, state)| protects(&state.network.map))
        && world.machines.iter().all(|it| it.kernel.as_ref().is_some_and(|it| protects(&it.map)))
}

fn app() -> Option<RunSpec> {
    let posted = json!({
        "id": "/shop/web", "cpus": 0.2, "mem": 32, "instances": MACHINES, "constraints": [["hostname", "UNIQUE"]],
        "networks": [{"mode": "container", "name": overlay::NAME}], "container": {"docker": {"image": "web"}},
    });
    RunSpec::parse(serde_json::from_value(posted).ok()?).ok()
}
