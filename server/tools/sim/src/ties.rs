//! A run in which the three apps are services, and two of them write to one path of their machine.
//!
//! Those two never start anywhere but where the first has. In the end, the instances of each app have different numbers.

use std::collections::BTreeSet;

use marathon_core::Snapshot;
use serde_json::{Value, json};

use crate::world::{Violation, World};
use crate::{Failure, Options, Report};

const WRITERS: [&str; 2] = ["/web", "/batch"];

/// What has been seen of the writers.
#[derive(Debug, Default)]
pub(crate) struct Ties {
    hosts: BTreeSet<String>,
    tasks: BTreeSet<model::TaskId>,
}

/// Like [`run`](crate::run), with such apps. Also returns how often the writers were launched.
///
/// # Errors
/// When an invariant is violated.
pub fn run_with_ties(seed: u64, options: Options) -> Result<(Report, usize), Box<Failure>> {
    let mut world = World::new(seed, options);
    world.check.ties = Some(Ties::default());
    world.run_until(world.faults.ends_at);
    let launches = world.check.ties.as_ref().map_or(0, |it| it.tasks.len());
    crate::settle(seed, world).map(|report| (report, launches))
}

impl World {
    pub(crate) fn vary_ties(&self, app: &mut Value) {
        if self.check.ties.is_none() {
            return;
        }
        app["service"] = json!({"identity": {"name": "shop"}, "machine": {"stays": true}});
        // One machine has to hold all instances of both.
        (app["cpus"], app["mem"]) = (json!(0.01), json!(1));
        if WRITERS.iter().any(|it| app["id"] == *it) {
            app["container"]["volumes"] =
                json!([{"containerPath": "/data", "hostPath": "/srv/shop", "mode": "RW"}]);
        }
    }

    /// Looks at the state that Marathon has just published.
    pub(crate) fn check_ties(&mut self, node: usize) {
        let (Some(marathon), Some(ties)) = (&self.nodes[node].marathon, &mut self.check.ties)
        else {
            return;
        };
        let all = marathon.published.instances.values().flat_map(|it| it.values());
        for run in all.filter(|it| WRITERS.contains(&it.app.as_str())).flat_map(|it| &it.run) {
            ties.hosts.insert(run.host.to_string());
            ties.tasks.insert(run.lead().clone());
        }
        let found = || format!("one path was written to on {:?}", ties.hosts);
        let violation = Violation::unless(ties.hosts.len() < 2, "ties", found).err();
        self.fail_if(violation);
    }

    pub(crate) fn check_numbers_settled(&self, published: &Snapshot) -> Result<(), String> {
        for (app, instances) in published.instances.iter().filter(|_| self.check.ties.is_some()) {
            let wanted = || instances.values().filter(|it| it.is_wanted());
            let numbers = BTreeSet::from_iter(wanted().filter_map(|it| it.number()));
            // A deployment that was stopped leaves old instances beside their successors.
            let versions = BTreeSet::from_iter(wanted().map(|it| it.version));
            if versions.len() == 1 && numbers.len() != wanted().count() {
                return Err(format!("the instances of {app} have only the numbers {numbers:?}"));
            }
        }
        Ok(())
    }
}
