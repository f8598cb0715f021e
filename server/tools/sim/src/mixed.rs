//! A run whose seed also chooses which features are in use, so that each meets all the others under faults.

use std::time::Duration;

use crate::random::Random;
use crate::schedules::PAUSING_TIMEOUT;
use crate::world::World;
use crate::{Failure, Options, Report};

/// How often each feature has done its work during the faults.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Tally {
    /// Runs of jobs that have started a container.
    pub runs: usize,
    /// Instances that have come back to their volume.
    pub returns: usize,
    /// Tasks of pods that have started.
    pub pod_tasks: usize,
    /// Containers on the cluster's network.
    pub attached: usize,
}

/// Like [`run`](crate::run), with jobs, volumes, pods and the network as the seed's four lowest bits say. So any 16 seeds in
/// a row have every combination.
///
/// # Errors
/// When an invariant is violated.
pub fn run_mixed(seed: u64, options: Options) -> Result<(Report, Tally), Box<Failure>> {
    let [has_jobs, has_volumes, has_pods, has_network] = [1, 2, 4, 8].map(|bit| seed & bit != 0);
    let (mut world, mut operator) = (World::new(seed, options), Random::new(!seed));
    world.check.runs = has_jobs.then(Default::default);
    world.check.residents = has_volumes.then(Default::default);
    world.check.has_pods = has_pods;
    world.check.names = has_network.then(Default::default);
    while world.violation.is_none() && world.now < world.faults.ends_at + PAUSING_TIMEOUT {
        let is_over = if has_jobs { world.tend_jobs() } else { world.faults.is_over };
        if is_over {
            break;
        }
        if has_volumes && !world.faults.is_over {
            world.ask_for_copy(&mut operator);
        }
        world.run_until(world.now + Duration::from_secs(1));
    }
    let tally = Tally {
        runs: world.started_runs(),
        returns: world.returned_residents(),
        pod_tasks: world.started_pod_tasks(),
        attached: world.attached_containers(),
    };
    crate::settle(seed, world).map(|report| (report, tally))
}
