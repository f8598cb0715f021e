//! A run in which two of the three apps mostly run on every agent, while an operator drains them.
//!
//! No instance may be launched beside another of its app. Afterwards every machine must have one of each.

use std::collections::BTreeSet;

use marathon_core::Snapshot;
use marathon_core::instance::Instance;
use serde_json::{Value, json};

use crate::world::{Violation, World};
use crate::{Failure, Options, Report};

/// Like [`run_with_drains`](crate::run_with_drains), with such apps. Also returns how often they were launched.
///
/// # Errors
/// When an invariant is violated.
pub fn run_on_every_agent(seed: u64, options: Options) -> Result<(Report, usize), Box<Failure>> {
    let mut world = World::new(seed, options);
    (world.check.every_agent, world.check.has_pods) = (Some(0), seed.is_multiple_of(4));
    crate::drains::operate(seed, &mut world);
    let launches = world.check.every_agent.unwrap_or_default();
    crate::settle(seed, world).map(|report| (report, launches))
}

impl World {
    /// Leaves some definitions as they are, so that upgrades also lead to a fixed number of instances and back.
    pub(crate) fn vary_spread(&mut self, app: &mut Value, instances: &mut u32) {
        if self.check.every_agent.is_some() && app["id"] != "/batch" && self.random.percent(80) {
            (app["onEveryAgent"], app["instances"], *instances) = (json!(true), json!(1), 1);
            app["upgradeStrategy"]["maximumOverCapacity"] = json!(0);
            app["configFiles"] = json!({"/etc/mark": app["env"]["MARK"]});
        }
    }

    /// Compares the state that Marathon has just published with the previous one.
    pub(crate) fn check_one_per_agent(&mut self, node: usize, before: &Snapshot) {
        let (Some(marathon), Some(launches)) =
            (&self.nodes[node].marathon, &mut self.check.every_agent)
        else {
            return;
        };
        let (current, mut violation) = (&marathon.published, None);
        let earlier =
            |it: &Instance| before.instance_of_task(it.run.as_ref()?.lead()).map(|it| it.condition);
        let active = || {
            current
                .instances
                .values()
                .flat_map(|it| it.values())
                .filter(|it| it.condition.is_active())
        };
        let follows =
            |it: &Instance| current.definition_of(it).is_some_and(|it| it.spec.is_on_every_agent());
        for new in active().filter(|it| earlier(it).is_none() && follows(it)) {
            *launches += 1;
            // One that was taken for lost may have come back.
            let others = active()
                .filter(|it| it.id != new.id && earlier(it).is_none_or(|it| it.is_active()));
            let is_alone =
                others.filter(|it| it.app == new.app).all(|it| it.agent() != new.agent());
            violation = violation.or(Violation::unless(is_alone, "every agent", || {
                format!("{} was launched beside another instance", new.id)
            })
            .err());
        }
        self.fail_if(violation);
    }

    pub(crate) fn check_every_agent_settled(&self, published: &Snapshot) -> Result<(), String> {
        for (id, _) in published.apps.iter().filter(|(_, it)| it.definition.spec.follows_agents()) {
            let hosts = BTreeSet::from_iter(published.instances_of(id).filter_map(|it| it.host()));
            if hosts.len() != self.machines.len() {
                return Err(format!("app {id} runs only on {hosts:?}"));
            }
        }
        Ok(())
    }
}
