//! Keeps deployers from the ports that belong to everybody: 80, 443, and those of the machines.

use super::{Forbidden, Scope};
use crate::effect::Refusal;
use crate::run_spec::RunSpec;
use crate::run_spec::service::Claimed;
use crate::snapshot::Snapshot;

impl Scope {
    /// Every upgrade is checked, since whoever chooses the program gets the port's traffic.
    pub(super) fn check_published_ports(
        &self,
        state: &Snapshot,
        spec: &RunSpec,
    ) -> Result<(), Refusal> {
        let is_new = || state.tree.get(spec.id()).is_none_or(|it| spec.is_upgrade_from(&it.spec));
        match spec.claimed_ports().find_map(|it| objection(&it)) {
            Some((port, cure)) if !self.may_access_agents && is_new() => {
                Err(Forbidden::PublishedPort(spec.id().clone(), port, cure).into())
            }
            Some(_) | None => Ok(()),
        }
    }
}

/// What the claim asks for, and what a deployer can do instead.
fn objection(it: &Claimed) -> Option<(String, &'static str)> {
    let number = it.claim.port;
    let of_machine = || match number {
        0 => "a port of its machine".to_owned(),
        _ => format!("port {number} of its machine"),
    };
    if Claimed::WEB.contains(&number) {
        let cure = "use a virtual host (`x-ekiden: {vhost: NAME}`), or publish another port";
        Some((format!("port {number}"), cure))
    } else if it.is_on_machine() && it.suits_balancers() {
        let cure =
            "ask for a load balancer, which opens it instead, or publish it without a number";
        Some((of_machine(), cure))
    } else if it.is_on_machine() || (it.claim.on.is_none() && !it.suits_balancers()) {
        let cure = "load balancers open TCP ports without an address, except 8080, 9090 and 9091";
        Some((of_machine(), cure))
    } else {
        None
    }
}
