//! Simulates the whole platform in one thread: the real cores of master, Marathon and agents, with faults
//! chosen by a seed.
//!
//! The cores, their pipelines, the wire formats and all of `coordination` are production code. Connections, disks,
//! engines, clocks and clients are simulated. The invariants, one file each, are checked after every step. At the end,
//! all faults heal and the cluster must converge. [`consensus`] tests only the masters, in more depth.
//!
//! The same seed always gives the same run: nothing here depends on clocks, memory addresses or hash order.
#![forbid(unsafe_code)]

mod batch;
mod bug;
mod client;
pub mod consensus;
mod driver;
mod event;
mod faults;
mod invariants;
mod machine;
mod masters;
mod network;
mod node;
mod random;
mod seat;
mod trace;
mod world;

use std::time::Duration;

pub use crate::bug::Bug;
pub use crate::world::{Options, Violation};

use crate::world::World;

/// How long everything may take to settle after the faults have been healed.
const PATIENCE: Duration = Duration::from_secs(900);
/// How long recent requests and faults may still have effects; a lost kill is sent again after 30 s.
const SHOCK: Duration = Duration::from_secs(40);
/// How long everything must stay settled.
const REST: Duration = Duration::from_secs(20);

/// Result of a run without violations.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Report {
    /// Number of events in the run.
    pub events: u64,
    /// Time from the end of the faults until everything had settled.
    pub healing: Duration,
}

/// Result of a run that violated an invariant.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Failure {
    /// The seed.
    pub seed: u64,
    /// The violated invariant.
    pub violation: Violation,
    /// The latest events, if they were recorded.
    pub trace: Vec<String>,
}

impl std::fmt::Display for Failure {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Violation { invariant, found } = &self.violation;
        write!(f, "seed {}: {invariant}: {found}", self.seed)
    }
}

impl std::error::Error for Failure {}

/// Simulates the world of one seed.
///
/// # Errors
/// When an invariant is violated.
pub fn run(seed: u64, options: Options) -> Result<Report, Box<Failure>> {
    let mut world = World::new(seed, options);
    let healed = world.faults.ends_at;
    world.run_until(healed);
    let mut rested_at = None;
    let mut unrest = String::new();
    while world.violation.is_none() {
        let next = world.now + Duration::from_secs(1);
        world.run_until(next);
        if world.now.duration_since(healed) < SHOCK {
            continue;
        }
        match (world.is_at_rest(), rested_at) {
            (Ok(()), Some(since)) if world.now.duration_since(since) >= REST => break,
            (Ok(()), Some(_)) => {}
            (Ok(()), None) => rested_at = Some(world.now),
            (Err(reason), Some(_)) if world.violation.is_none() => {
                world.fail("convergence", format!("everything had settled, but then {reason}"));
            }
            (Err(reason), _) => unrest = reason,
        }
        if world.now.duration_since(healed) > PATIENCE + REST && rested_at.is_none() {
            world.fail(
                "convergence",
                format!("not settled after {} s: {unrest}", PATIENCE.as_secs()),
            );
        }
    }
    match world.violation {
        Some(violation) => {
            Err(Box::new(Failure { seed, violation, trace: world.trace.into_lines() }))
        }
        None => Ok(Report {
            events: world.events,
            healing: rested_at.unwrap_or(world.now).duration_since(healed),
        }),
    }
}
