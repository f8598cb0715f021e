//! Whether an offer can host one more instance of an app, and on which ports.

mod constraints;
pub(crate) mod pass;
pub(crate) mod ports;

use model::{Resources, Role, Scalar};

pub(crate) use constraints::{Spread, field_value};

use crate::entropy::Entropy;
use crate::offer::Offer;
use crate::queue::RejectReason;
use crate::run_spec::{RunSpec, VersionedRunSpec};

/// The ports and resources that one instance uses from an offer.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Placement {
    /// The host port of each declared port, in order; 0 if the port has no host port.
    pub(crate) ports: Vec<u16>,
    /// The resources that the instance uses, with the same reservations as in the offer.
    pub(crate) used: Resources,
    /// What is left of the offer.
    pub(crate) left: Resources,
}

/// Fits one instance into `left`, the offer's remaining resources, or returns all the reasons why it does not fit.
pub(crate) fn place(
    definition: &VersionedRunSpec,
    offer: &Offer,
    left: &Resources,
    spread: &Spread,
    entropy: &mut Entropy,
) -> Result<Placement, Vec<RejectReason>> {
    let spec = &definition.spec;
    let mut reasons = Vec::new();
    // `*` in `acceptedResourceRoles` means unreserved resources.
    let usable = left.only(|reserved_for| {
        let role = reserved_for.cloned().unwrap_or_else(Role::any);
        spec.accepted_resource_roles().is_none_or(|accepted| accepted.contains(&role))
    });
    if offer.role != *spec.role() || (usable.is_empty() && !left.is_empty()) {
        reasons.push(RejectReason::UnfulfilledRole);
    }
    if !spread.allows(definition, offer) {
        reasons.push(RejectReason::UnfulfilledConstraint);
    }
    let [cpus, mem, disk] = spec.footprint();
    let scalars = [
        (cpus, usable.cpus(), RejectReason::InsufficientCpus),
        (mem, usable.mem(), RejectReason::InsufficientMemory),
        (disk, usable.disk(), RejectReason::InsufficientDisk),
    ];
    reasons.extend(scalars.iter().filter(|(want, have, _)| want > have).map(|scalar| scalar.2));
    if !reasons.is_empty() {
        return Err(reasons);
    }
    let no_ports = || vec![RejectReason::InsufficientPorts];
    let ports = ports::choose(spec.networking(), &usable.ports(), entropy).ok_or_else(no_ports)?;
    let used = usable.pick(&wanted(definition, &ports)).ok_or_else(no_ports)?;
    let left = left.checked_sub(&used).ok_or_else(no_ports)?;
    Ok(Placement { ports, used, left })
}

/// The resources that a task and its executor need, given the definition and host ports. Reservations are ignored.
pub(crate) fn wanted(definition: &VersionedRunSpec, ports: &[u16]) -> Resources {
    scalars(definition.spec.footprint()).with_ports(ports::as_ranges(ports))
}

/// The part of [`wanted`] that is for the custom executor.
pub(crate) fn wanted_by_executor(spec: &RunSpec) -> Resources {
    let own = spec.executor_resources();
    scalars([own.cpus, own.mem, own.disk])
}

fn scalars([cpus, mem, disk]: [Scalar; 3]) -> Resources {
    Resources::new().with_scalar("cpus", cpus).with_scalar("mem", mem).with_scalar("disk", disk)
}

#[cfg(test)]
mod tests;
