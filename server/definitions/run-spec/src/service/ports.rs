//! `service.ports`: the ports under which an app is reached from outside.
//!
//! A claim names a port mapping, whose service port is its spare: the number to use where the claimed one is taken.

use std::collections::BTreeSet;
use std::net::IpAddr;

pub use overlay::ports::Socket;
use serde::{Deserialize, Serialize};

use super::is_default;
use crate::{Containerizer, PortMapping, Protocol, RunSpec, Violations};

/// An agent tries two ports for each claim before a launch.
const MAX_CLAIMS: usize = 256;

/// The member `ports`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default, deny_unknown_fields)]
pub struct Ports {
    /// The ports that it claims.
    #[serde(skip_serializing_if = "is_default")]
    pub published: Vec<PortClaim>,
}

/// A port that an app wants for one of its port mappings.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct PortClaim {
    /// The index of the mapping.
    pub mapping: usize,
    /// 0 asks only for the spare.
    pub port: u16,
    /// The only address of the machine on which it is opened; `::` stands for all of IPv6.
    #[serde(default, skip_serializing_if = "is_default")]
    pub address: Option<IpAddr>,
    /// Where it is opened. Marathon fills this in when it plans the change.
    #[serde(default, skip_serializing_if = "is_default")]
    pub on: Option<PortPlace>,
    /// Marathon sets this if another app had the port first.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_taken: bool,
}

/// Where a published port is opened.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum PortPlace {
    /// On the load balancers.
    Balancers,
    /// On the machine of each instance.
    Machine,
}

/// A claim, with what its mapping says.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Claimed {
    /// As in the definition.
    pub claim: PortClaim,
    /// The port that it wants.
    pub socket: Socket,
    /// The service port of the mapping; 0 until it is allocated.
    pub spare: u16,
}

impl Claimed {
    /// The ports of the balancers that get what no virtual host claims.
    pub const WEB: [u16; 2] = [80, 443];
    /// Those of Marathon and of the balancers themselves, which an agent may still have free.
    pub const OF_NODES: [u16; 3] = [8080, 9090, 9091];

    /// Whether it keeps other apps from the port.
    pub fn holds_port(&self) -> bool {
        self.claim.port != 0 && !self.claim.is_taken
    }

    /// Whether it has been decided that each instance's machine opens it.
    pub fn is_on_machine(&self) -> bool {
        self.claim.on == Some(PortPlace::Machine)
    }

    /// Whether it goes to the balancers if there are any.
    pub fn suits_balancers(&self) -> bool {
        self.can_be_balanced() && !Self::OF_NODES.contains(&self.claim.port)
    }

    fn can_be_balanced(&self) -> bool {
        !self.socket.is_udp && self.socket.address.is_none()
    }

    /// The ports to open, the best first.
    pub fn choices(&self) -> impl Iterator<Item = Socket> + use<> {
        let spare = Socket { port: self.spare, ..self.socket };
        self.holds_port().then_some(self.socket).into_iter().chain([spare])
    }
}

impl RunSpec {
    /// What it publishes.
    pub fn claimed_ports(&self) -> impl Iterator<Item = Claimed> {
        let claims = self.service().into_iter().flat_map(|it| &it.ports.published);
        claims.filter_map(|claim| {
            let mapping = self.mapping_of(claim)?;
            let is_udp = mapping.protocol == Protocol::Udp;
            let socket = Socket { port: claim.port, is_udp, address: claim.address };
            Some(Claimed { claim: *claim, socket, spare: mapping.service_port })
        })
    }

    /// What it publishes on the machine of each instance.
    pub fn machine_ports(&self) -> impl Iterator<Item = Claimed> {
        self.claimed_ports().filter(Claimed::is_on_machine)
    }

    /// The same definition with these claims and spares, which are those of [`Self::claimed_ports`] once decided.
    #[must_use]
    pub fn with_claimed_ports(mut self, all: &[Claimed]) -> Self {
        let mut numbers = self.service_ports();
        for it in all {
            numbers.get_mut(it.claim.mapping).into_iter().for_each(|port| *port = it.spare);
        }
        self.set_service_ports(&numbers);
        if let Some(service) = &mut self.service {
            service.ports.published = all.iter().map(|it| it.claim).collect();
        }
        self
    }

    fn mapping_of(&self, claim: &PortClaim) -> Option<&PortMapping> {
        self.networking().port_mappings()?.get(claim.mapping)
    }
}

impl Ports {
    pub(super) fn check(&self, spec: &RunSpec, errors: &mut Violations) {
        let (count, container) = (self.published.len(), spec.workload().container.as_ref());
        errors.forbid(
            count > 0 && container.is_none_or(|it| it.containerizer != Containerizer::Docker),
            "/service/ports",
            "needs a container of type DOCKER",
        );
        let error = format!("may have at most {MAX_CLAIMS} entries, got {count}");
        errors.forbid(count > MAX_CLAIMS, "/service/ports/published", error);
        let mut seen = BTreeSet::new();
        for (at, claim) in self.published.iter().enumerate().take(MAX_CLAIMS) {
            let is_repeated = !seen.insert(claim.mapping);
            if let Some((member, error)) = flaw(claim, spec.mapping_of(claim), is_repeated) {
                errors.add(format!("/service/ports/published({at})/{member}"), error);
            }
        }
    }
}

/// The member of a claim that is wrong, and how.
fn flaw(
    claim: &PortClaim,
    mapping: Option<&PortMapping>,
    is_repeated: bool,
) -> Option<(&'static str, String)> {
    let index = claim.mapping;
    let Some(mapping) = mapping else {
        return Some(("mapping", format!("must count one of `portMappings` from 0, got {index}")));
    };
    let is_local = mapping.protocol == Protocol::Udp || claim.address.is_some();
    if is_repeated {
        Some(("mapping", format!("port mapping {index} is published already; add another")))
    } else if mapping.host_port != Some(0) || mapping.container_port == 0 {
        Some((
            "mapping",
            format!(r#"port mapping {index} needs a `containerPort` and "hostPort": 0"#),
        ))
    } else if mapping.protocol == Protocol::UdpAndTcp {
        Some(("mapping", format!("port mapping {index} has two protocols; give each its own")))
    } else if claim.address.is_some_and(|it| it.is_ipv4() && it.is_unspecified()) {
        Some((
            "address",
            "must be one address of the machine, or `::`; leave it out for all of IPv4".to_owned(),
        ))
    } else if is_local && claim.on == Some(PortPlace::Balancers) {
        Some(("on", "balancers open neither UDP nor a single address; leave it out".to_owned()))
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, from_value, json};

    use super::*;

    fn parse(mapping: &Value, published: &Value) -> Result<RunSpec, crate::InvalidDefinition> {
        let app = json!({"id": "/a", "networks": [{"name": "ekiden"}],
            "container": {"docker": {"image": "a"}, "portMappings": [mapping]},
            "service": {"ports": {"published": published}}});
        RunSpec::parse(from_value(app).unwrap())
    }

    #[test]
    fn a_claim_that_could_not_be_opened_is_refused() {
        let of = |protocol| json!({"containerPort": 80, "hostPort": 0, "protocol": protocol});
        let claim = json!({"mapping": 0, "port": 81});
        parse(&of("udp"), &json!([claim])).unwrap();
        for (mapping, published, words) in [
            (of("tcp"), json!([{"mapping": 1, "port": 81}]), "from 0, got 1"),
            (of("tcp"), json!([claim, claim]), "published already"),
            (of("tcp"), json!([{"mapping": 0, "port": 1, "address": "0.0.0.0"}]), "one address"),
            (of("udp"), json!([{"mapping": 0, "port": 1, "on": "balancers"}]), "neither UDP"),
            (of("udp,tcp"), json!([claim]), "two protocols"),
            (json!({"containerPort": 80}), json!([claim]), "hostPort"),
        ] {
            let error = format!("{:?}", parse(&mapping, &published).unwrap_err());
            assert!(error.contains(words), "{error}");
        }
    }
}
