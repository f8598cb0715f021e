//! Host ports of a task.

use model::{Ranges, TaskId};
use run_spec::{CheckPort, Networking};

use crate::entropy::Entropy;

/// The range from which ports are generated for tasks in a container network, given as (first port, number of ports).
const OWN_PORTS: (u16, u32) = (1_025, 64_511);

/// The host port that a declared port needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Wanted {
    /// No host port: clients connect to the container's own address.
    Nothing,
    /// Any port of the offer.
    Any,
    /// This specific host port.
    Exactly(u16),
}

/// Chooses a host port for each declared port. A fixed port keeps its number, a dynamic port is taken from `offered`,
/// and a port that needs no host port gets 0.
///
/// Ports are taken in sequence from a random starting point, so that a recently released port is not reused
/// immediately. Returns `None` if the offer lacks a fixed port or has too few ports.
pub(crate) fn choose(
    networking: &Networking,
    offered: &Ranges,
    entropy: &mut Entropy,
) -> Option<Vec<u16>> {
    let wanted = wanted(networking);
    let fixed = wanted.iter().filter_map(|port| match port {
        Wanted::Exactly(number) => Some(*number),
        Wanted::Any | Wanted::Nothing => None,
    });
    let free = offered.checked_sub(&as_ranges(&fixed.collect::<Vec<_>>()))?;
    let random = wanted.iter().filter(|port| **port == Wanted::Any).count() as u64;
    if free.len() < random {
        return None;
    }
    let mut next = if random == 0 { 0 } else { entropy.below(free.len()) };
    let mut take = || {
        let port = nth(&free, next % free.len())?;
        next += 1;
        u16::try_from(port).ok().filter(|port| *port != 0)
    };
    let choice = |port| match port {
        Wanted::Nothing => Some(0),
        Wanted::Any => take(),
        Wanted::Exactly(number) => Some(number),
    };
    wanted.into_iter().map(choice).collect()
}

/// Whether the host ports of an earlier run are among those `offered`, and are what the declared ports need.
pub(crate) fn will_do(earlier: &[u16], networking: &Networking, offered: &Ranges) -> bool {
    let wanted = wanted(networking);
    let suits = |(wanted, port): (&Wanted, &u16)| match wanted {
        Wanted::Nothing => *port == 0,
        Wanted::Any => *port != 0,
        Wanted::Exactly(number) => port == number,
    };
    wanted.len() == earlier.len()
        && wanted.iter().zip(earlier).all(suits)
        && offered.checked_sub(&as_ranges(earlier)).is_some()
}

/// The host ports that an instance insists on.
pub fn fixed_ports(networking: &Networking) -> impl Iterator<Item = u16> {
    wanted(networking).into_iter().filter_map(|port| match port {
        Wanted::Exactly(number) => Some(number),
        Wanted::Nothing | Wanted::Any => None,
    })
}

/// The host port wanted for each declared port.
fn wanted(networking: &Networking) -> Vec<Wanted> {
    let numbered = |port| if port == 0 { Wanted::Any } else { Wanted::Exactly(port) };
    match networking {
        Networking::Host { port_definitions, require_ports } => port_definitions
            .iter()
            .map(|it| {
                it.host_port.or(require_ports.then_some(it.port)).map_or(Wanted::Any, numbered)
            })
            .collect(),
        Networking::Bridge { port_mappings, .. } | Networking::Container { port_mappings, .. } => {
            let mapped = port_mappings.iter();
            mapped.map(|port| port.host_port.map_or(Wanted::Nothing, numbered)).collect()
        }
    }
}

/// For each declared port, returns the port at which the task is reachable (the values of `$PORT0` and so on).
///
/// This is the host port if there is one, else the container port, else a number derived from the task's id.
pub fn effective(networking: &Networking, task: &TaskId, ports: &[u16]) -> Vec<u16> {
    let mappings = networking.port_mappings().unwrap_or_default();
    let declared = |index: usize| mappings.get(index).map_or(0, |port| port.container_port);
    let mut taken: Vec<u16> = mappings.iter().map(|port| port.container_port).collect();
    let mut all = Vec::with_capacity(ports.len());
    for (index, host_port) in ports.iter().enumerate() {
        let port = match (*host_port, declared(index)) {
            (0, 0) => own_port(task, &taken),
            (0, declared) => declared,
            (host_port, _) => host_port,
        };
        taken.push(port);
        all.push(port);
    }
    all
}

/// The port to which the agent sends a check's probes. If the container has its own network, this is the container
/// port, not the host port.
pub fn local(
    networking: &Networking,
    task: &TaskId,
    host_ports: &[u16],
    port: CheckPort,
) -> Option<u16> {
    match port {
        CheckPort::Number(number) => Some(number),
        CheckPort::Index(index) => {
            let index = index as usize;
            let (declared, _) = *networking.declared_ports().get(index)?;
            let is_host = matches!(networking, Networking::Host { .. });
            let own = Some(declared).filter(|port| *port != 0 && !is_host);
            own.or_else(|| effective(networking, task, host_ports).get(index).copied())
        }
    }
}

/// Chooses a number for a port that was declared without one. The number is derived from the task id, and avoids the
/// numbers in `taken`.
fn own_port(task: &TaskId, taken: &[u16]) -> u16 {
    // FNV-1a. Any hash would do, as long as it is deterministic.
    let hash = task
        .as_str()
        .bytes()
        .fold(0x811c_9dc5_u32, |hash, byte| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193));
    let number = |step: u32| {
        let offset = hash.wrapping_add(step) % OWN_PORTS.1;
        OWN_PORTS.0.saturating_add(u16::try_from(offset).unwrap_or_default())
    };
    (0..OWN_PORTS.1).map(number).find(|port| !taken.contains(port)).unwrap_or(OWN_PORTS.0)
}

/// Returns a task's host ports. Entries of 0, which mark ports that need no host port, are skipped.
pub fn host_ports(ports: &[u16]) -> Vec<u16> {
    ports.iter().copied().filter(|port| *port != 0).collect()
}

/// The host ports among `ports`, as the ranges that Mesos uses.
pub(crate) fn as_ranges(ports: &[u16]) -> Ranges {
    Ranges::from_pairs(host_ports(ports).into_iter().map(|port| (u64::from(port), u64::from(port))))
}

fn nth(ranges: &Ranges, mut index: u64) -> Option<u64> {
    for (from, to) in ranges.pairs() {
        let count = to - from + 1;
        if index < count {
            return Some(from + index);
        }
        index -= count;
    }
    None
}
