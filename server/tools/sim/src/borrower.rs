//! A run in which another app borrows the volume that is moved and restored.
//!
//! The invariants of [`crate::copies`] count its containers too. In the end, they have the folder that the lender has.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use crate::copies::{Transfers, operate};
use crate::machine::engine::Container;
use crate::residents::APP;
use crate::world::World;
use crate::{Failure, Options, Report};

pub(crate) const BORROWER: &str = "/group/side";
/// Where it mounts the volume.
pub(crate) const TARGET: &str = "/lent";

/// Like [`run_with_copies`](crate::run_with_copies), with a borrower.
///
/// # Errors
/// When an invariant is violated.
pub fn run_with_borrower(seed: u64, options: Options) -> Result<(Report, Transfers), Box<Failure>> {
    let mut world = World::new(seed, options);
    world.check.copies.has_borrower = true;
    operate(seed, world)
}

impl World {
    pub(crate) fn vary_loan(&self, posted: &mut Value, instances: &mut u32) {
        if posted["id"] == BORROWER {
            posted["container"]["volumes"] =
                json!([{"containerPath": TARGET, "hostPath": "volume:api/data", "mode": "RW"}]);
            // Other apps must not be able to take its room.
            (posted["cpus"], posted["mem"]) = (json!(0.01), json!(1));
        } else if posted["id"] == APP && self.check.copies.has_borrower {
            (posted["instances"], posted["cpus"], *instances) = (json!(1), json!(0.25), 1);
        }
    }

    pub(crate) fn check_borrower_settled(&self) -> Result<(), String> {
        let running = self
            .machines
            .iter()
            .flat_map(|it| it.engine.containers.values())
            .filter(|it| it.is_running());
        let folders = BTreeSet::from_iter(running.flat_map(Container::data).map(|it| &it.source));
        if self.check.copies.has_borrower && folders.len() > 1 {
            Err(format!("lender and borrower have {folders:?}"))
        } else {
            Ok(())
        }
    }
}
