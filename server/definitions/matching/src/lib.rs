//! Whether an offer can host one more instance of an app and on which ports, and which app may try next.
//!
//! It knows definitions and offers, but of instances only their ids, and no deployments.
#![forbid(unsafe_code)]
#![warn(clippy::wildcard_enum_match_arm)]

pub mod backoff;
mod constraints;
pub mod disks;
pub mod entropy;
mod home;
pub mod last_agents;
pub mod launches;
pub mod numbers;
pub mod offer;
pub mod pass;
pub mod ports;
pub mod queue;
mod reason;
mod suitability;

use model::{Attributes, Kind, Resources, Role, Scalar};
use run_spec::{RunSpec, VersionedRunSpec};

pub use constraints::{Spread, admit, field_value};
pub use home::{Home, LocalVolume, Mounted};
pub use reason::RejectReason;

use crate::entropy::Entropy;
use crate::offer::Offer;

/// The ports and resources that one instance uses from an offer.
#[derive(Debug, Clone, PartialEq)]
pub struct Placement {
    /// The host port of each declared port, in order; 0 if the port has no host port.
    pub ports: Vec<u16>,
    /// The resources that the instance uses, with the same reservations as in the offer.
    pub used: Resources,
    /// For each persistent volume, the disk that it is made of or grows by.
    pub disks: Vec<Resources>,
    /// What is left of the offer.
    pub left: Resources,
}

/// Fits one instance into `left`, the offer's remaining resources, or returns all the reasons why it does not fit.
pub fn place(
    definition: &VersionedRunSpec,
    offer: &Offer,
    left: &Resources,
    spread: &Spread,
    entropy: &mut Entropy,
) -> Result<Placement, Vec<RejectReason>> {
    fit(definition, offer, left, spread, None, entropy)
}

/// Like [`place`], for an instance that has its volumes on this agent. `left` includes all else that it has reserved.
pub fn place_at_home(
    definition: &VersionedRunSpec,
    offer: &Offer,
    left: &Resources,
    home: Home<'_>,
    entropy: &mut Entropy,
) -> Result<Placement, Vec<RejectReason>> {
    // It cannot make way for its neighbours, so only the constraints on the agent itself apply.
    let alone = Spread::new(definition);
    fit(definition, offer, left, &alone, Some(home), entropy)
}

/// Whether an app that runs on every agent is meant for this one. That an agent is too old is to be mended, and no excuse.
pub fn belongs_on(spec: &RunSpec, host: &str, attributes: &Attributes) -> bool {
    let objection = suitability::objection(spec, attributes);
    matches!(objection, None | Some(RejectReason::AgentTooOld)) && admit(spec, host, attributes)
}

/// Finds the disk for a second set of volumes of an instance, and nothing else.
pub fn place_volumes(spec: &RunSpec, left: &Resources) -> Result<Placement, Vec<RejectReason>> {
    let chosen = disks::choose(spec, None, &left.unreserved()).and_then(|(disks, _)| {
        let left = disks.iter().try_fold(left.clone(), |left, it| left.checked_sub(it))?;
        Some(Placement { ports: Vec::new(), used: Resources::new(), disks, left })
    });
    chosen.ok_or_else(|| vec![RejectReason::InsufficientDisk])
}

fn fit(
    definition: &VersionedRunSpec,
    offer: &Offer,
    left: &Resources,
    spread: &Spread,
    home: Option<Home<'_>>,
    entropy: &mut Entropy,
) -> Result<Placement, Vec<RejectReason>> {
    let spec = &definition.spec;
    let mut reasons = Vec::new();
    let usable = if spec.is_resident() {
        left.unreserved()
    } else {
        // `*` in `acceptedResourceRoles` means unreserved resources.
        let usable = left.only(|reserved_for| {
            let role = reserved_for.cloned().unwrap_or_else(Role::any);
            spec.accepted_resource_roles().is_none_or(|accepted| accepted.contains(&role))
        });
        if usable.is_empty() && !left.is_empty() {
            reasons.push(RejectReason::UnfulfilledRole);
        }
        usable
    };
    let unsuitable = suitability::objection(spec, &offer.attributes);
    if unsuitable.is_some() || !spread.allows(definition, offer) {
        reasons.push(RejectReason::UnfulfilledConstraint);
    }
    reasons.extend(unsuitable);
    let chosen = disks::choose(spec, home, &usable);
    let usable = chosen.as_ref().map_or(&usable, |(_, rest)| rest).filter(Kind::is_fungible);
    let [cpus, mem, disk] = spec.footprint();
    let shortages = [
        (cpus > usable.cpus(), RejectReason::InsufficientCpus),
        (mem > usable.mem(), RejectReason::InsufficientMemory),
        (disk > usable.disk() || chosen.is_none(), RejectReason::InsufficientDisk),
        (spec.gpus() > usable.gpus(), RejectReason::InsufficientGpus),
        (suitability::wastes_gpus(spec, &usable), RejectReason::DeclinedScarceResources),
    ];
    reasons.extend(shortages.iter().filter(|(is_short, _)| *is_short).map(|(_, reason)| reason));
    let Some((disks, _)) = chosen.filter(|_| reasons.is_empty()) else { return Err(reasons) };
    let no_ports = || vec![RejectReason::InsufficientPorts];
    let (networking, free) = (spec.networking(), usable.ports());
    let same = home.map(|it| it.ports.to_vec()).filter(|it| ports::will_do(it, networking, &free));
    let ports = same.or_else(|| ports::choose(networking, &free, entropy)).ok_or_else(no_ports)?;
    let used = usable.pick(&wanted(definition, &ports)).ok_or_else(no_ports)?;
    let mut placement = Placement { ports, used, disks, left: Resources::new() };
    placement.left = left.checked_sub(&placement.taken()).ok_or_else(no_ports)?;
    Ok(placement)
}

impl Placement {
    /// All that it takes from the offer.
    pub fn taken(&self) -> Resources {
        self.disks.iter().fold(self.used.clone(), |all, disk| all.reported_with(disk))
    }
}

/// The resources that a task and its executor need, given the definition and host ports. Reservations are ignored.
pub fn wanted(definition: &VersionedRunSpec, ports: &[u16]) -> Resources {
    resources(definition.spec.footprint(), ports).with_scalar("gpus", definition.spec.gpus())
}

/// So many CPUs, and MiB of memory and disk, with these host ports.
pub fn resources(footprint: [Scalar; 3], ports: &[u16]) -> Resources {
    scalars(footprint).with_ports(ports::as_ranges(ports))
}

/// The part of [`wanted`] that is for the custom executor.
pub fn wanted_by_executor(spec: &RunSpec) -> Resources {
    let own = spec.executor_resources();
    scalars([own.cpus, own.mem, own.disk])
}

/// So many CPUs, and MiB of memory and disk.
pub fn scalars([cpus, mem, disk]: [Scalar; 3]) -> Resources {
    Resources::new().with_scalar("cpus", cpus).with_scalar("mem", mem).with_scalar("disk", disk)
}

#[cfg(test)]
mod tests;
