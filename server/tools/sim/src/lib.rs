//! Simulates the whole platform in one thread. It runs the real cores of the master, Marathon and the agents, and
//! injects faults chosen by a seed.
//!
//! The cores, their pipelines, the wire formats and all of `coordination` are production code. Connections, disks,
//! engines, clocks and clients are simulated. The invariants, one file each, are checked after every step. At the end,
//! all faults heal and the cluster must converge. [`consensus`] tests the masters on their own, in more depth.
//!
//! The same seed always gives the same run: nothing here depends on clocks, memory addresses or hash order.
#![forbid(unsafe_code)]

mod autoscale;
mod batch;
mod borrower;
mod bug;
mod candidacy;
mod client;
pub mod consensus;
mod content;
mod copies;
mod drains;
mod driver;
mod endings;
mod event;
mod every_agent;
mod faults;
mod invariants;
mod losses;
mod machine;
mod masters;
mod mixed;
mod names;
mod network;
mod node;
mod operator;
mod pods;
mod ports;
mod projects;
mod random;
mod replicas;
mod residents;
mod schedules;
mod ties;
mod trace;
mod world;

use std::time::Duration;

pub use crate::autoscale::{Steps, run_with_autoscale};
pub use crate::batch::volumes::run_with_volumes;
pub use crate::borrower::run_with_borrower;
pub use crate::bug::Bug;
pub use crate::content::{Turnover, run_with_content};
pub use crate::copies::{Transfers, run_with_copies};
pub use crate::drains::run_with_drains;
pub use crate::endings::run_with_endings;
pub use crate::every_agent::run_on_every_agent;
pub use crate::invariants::data::Mounting;
pub use crate::losses::{Verdicts, run_with_losses};
pub use crate::machine::settings as agent_settings;
pub use crate::mixed::{Tally, run_mixed};
pub use crate::names::run_with_disks;
pub use crate::operator::{Deeds, run_with_mounting, run_with_operator, run_with_protections};
pub use crate::pods::run_with_pods;
pub use crate::ports::run_with_ports;
pub use crate::projects::run_with_projects;
pub use crate::replicas::{Reuse, run_with_replicas};
pub use crate::schedules::run_with_jobs;
pub use crate::ties::run_with_ties;
pub use crate::world::{Options, Violation};

use crate::world::World;

/// How long everything may take to settle after the faults have been healed.
const CONVERGENCE_TIMEOUT: Duration = Duration::from_secs(900);
/// How long a request or fault can keep having effects. For example, if a kill request is lost, it is resent 30 s
/// later.
const AFTEREFFECT_PERIOD: Duration = Duration::from_secs(40);
/// How long everything must stay settled.
const STABLE_PERIOD: Duration = Duration::from_secs(20);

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

/// Runs the full simulation with the given seed.
///
/// # Errors
/// When an invariant is violated.
pub fn run(seed: u64, options: Options) -> Result<Report, Box<Failure>> {
    let mut world = World::new(seed, options);
    world.run_until(world.faults.ends_at);
    settle(seed, world)
}

/// Runs the world, without further faults, until it has converged.
fn settle(seed: u64, mut world: World) -> Result<Report, Box<Failure>> {
    let healed = world.now;
    let mut settled_at = None;
    let mut unsettled_reason = String::new();
    while world.violation.is_none() {
        let next = world.now + Duration::from_secs(1);
        world.run_until(next);
        if world.now.duration_since(healed) < AFTEREFFECT_PERIOD {
            continue;
        }
        match (world.check_converged(), settled_at) {
            (Ok(()), Some(since)) if world.now.duration_since(since) >= STABLE_PERIOD => break,
            (Ok(()), Some(_)) => {}
            (Ok(()), None) => settled_at = Some(world.now),
            (Err(reason), Some(_)) if world.violation.is_none() => {
                world.fail("convergence", format!("everything had settled, but then {reason}"));
            }
            (Err(reason), _) => unsettled_reason = reason,
        }
        if world.now.duration_since(healed) > CONVERGENCE_TIMEOUT + STABLE_PERIOD
            && settled_at.is_none()
        {
            world.fail(
                "convergence",
                format!(
                    "not settled after {} s: {unsettled_reason}",
                    CONVERGENCE_TIMEOUT.as_secs()
                ),
            );
        }
    }
    match world.violation {
        Some(violation) => {
            Err(Box::new(Failure { seed, violation, trace: world.trace.into_lines() }))
        }
        None => Ok(Report {
            events: world.events,
            healing: settled_at.unwrap_or(world.now).duration_since(healed),
        }),
    }
}
