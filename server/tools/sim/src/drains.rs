//! A simulated operator who drains and reactivates agents while faults occur, and sometimes cancels a drain.
//!
//! The operator acts between simulation events and has its own random number generator. So this module does not affect
//! runs that have no operator: in those runs, a given seed still produces the same events.

use std::time::Duration;

use master_core::{Command, Snapshot, Switch};
use model::RequestId;
use proto::mesos::v1::{DrainConfig, DurationInfo};

use crate::event::ProcessId;
use crate::random::Random;
use crate::world::World;
use crate::{AFTEREFFECT_PERIOD, CONVERGENCE_TIMEOUT, Failure, Options, settle};

/// Like [`run`](crate::run), but adds the simulated operator. Returns how many times the operator found an agent fully
/// drained.
///
/// # Errors
/// When an invariant is violated.
pub fn run_with_drains(seed: u64, options: Options) -> Result<usize, Box<Failure>> {
    let mut world = World::new(seed, options);
    let finished = operate(seed, &mut world);
    settle(seed, world).map(|_| finished)
}

/// Acts until the faults are over and all agents are active. Returns how many drains have finished.
pub(crate) fn operate(seed: u64, world: &mut World) -> usize {
    let (mut random, mut finished) = (Random::new(!seed), 0);
    let healed = world.faults.ends_at;
    while world.violation.is_none() {
        world.run_until(world.now + Duration::from_secs(2));
        if world.now > healed + CONVERGENCE_TIMEOUT {
            world.fail("convergence", "the operator cannot reactivate all agents".to_owned());
        }
        let Some((node, state)) = reachable_leader(world) else { continue };
        let switch = match state.switches.deactivated.iter().next() {
            Some((agent, Some(drain))) if drain.is_drained => {
                finished += 1;
                Switch::Reactivate(agent.clone())
            }
            Some((agent, _)) if random.percent(10) => Switch::CancelDrain(agent.clone()),
            None if world.now > healed + AFTEREFFECT_PERIOD => break,
            None if world.now < healed && random.percent(30) => {
                let agents: Vec<_> = state.agents.keys().cloned().collect();
                let Some(agent) = random.pick(&agents) else { continue };
                world.drained.insert(agent.clone());
                let max_grace_period = Some(DurationInfo { nanoseconds: 1_000_000_000 });
                Switch::Drain(agent, DrainConfig { max_grace_period, mark_gone: None })
            }
            _ => continue,
        };
        world.trace.note(world.now, || format!("operator: {switch:?}"));
        // No pending call has this request id, so the master's reply is dropped.
        world.enqueue_for_master(node, Command::Operate { request: RequestId(u64::MAX), switch });
    }
    finished
}

/// Returns the node whose master can currently accept a drain or a reactivation, along with that master's published
/// state.
pub(crate) fn reachable_leader(world: &World) -> Option<(usize, Snapshot)> {
    let node = world.leading_master().filter(|node| world.is_responsive(ProcessId::Node(*node)))?;
    let master = world.nodes[node].master.as_ref().filter(|_| !world.nodes[node].disk.is_full)?;
    Some((node, master.published.clone()))
}
