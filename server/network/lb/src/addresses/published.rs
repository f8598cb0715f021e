//! Where a published port really is, and why it is not where its app has asked for it.

use console_data::PortAddresses;
use wire::consumers::Balancer;
use wire::routes::{Claim, Port, Target};

use super::{service_address, with_port};
use crate::plan::{Service, Settings};
use crate::published::{Door, Published};

/// What a balancer has said about a published port.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum State {
    Open,
    Taken,
    /// Its last heartbeat is older than the claim.
    Unknown,
}

impl State {
    pub(super) fn of(published: &Published, balancer: &Balancer) -> Self {
        match balancer.published.as_ref().and_then(|all| all.get(&published.port)) {
            Some(true) => Self::Open,
            Some(false) => Self::Taken,
            None => Self::Unknown,
        }
    }

    pub(super) fn warning(self, port: u16, host: &str, spare: u16) -> Option<String> {
        matches!(self, Self::Taken).then(|| {
            format!("port {port} is taken on the balancer {host}, so use port {spare} there")
        })
    }
}

/// The address of a published port that is open on the balancer `host`.
pub(super) fn address(
    service: &Service,
    it: &Published,
    settings: &Settings,
    host: &str,
) -> String {
    let address = with_port(host, it.number(settings));
    match it.door {
        Door::Http => format!("http://{}/", address.trim_suffix(":80")),
        Door::Https => format!("https://{}/", address.trim_suffix(":443")),
        Door::Own(_) | Door::Closed => service_address(service, host, it.port),
    }
}

/// Corrects the endpoints of a port that has an address. Returns the warnings that concern no single balancer.
pub(super) fn of_machines(declared: &Port, addresses: &mut PortAddresses) -> Vec<String> {
    let Some(Claim { port, address, is_on_machine, is_taken }) = declared.claim else {
        return Vec::new();
    };
    addresses.is_on_machine = is_on_machine;
    addresses.service_port.take_if(|_| is_on_machine);
    let shown = || declared.targets.iter().take(PortAddresses::ENDPOINTS);
    if let Some(address) = address {
        let on =
            |it: &Target| format!("{} on {}", with_port(&address.to_string(), it.port), it.host);
        (addresses.endpoints, addresses.lacks_http) = (shown().map(on).collect(), true);
    }
    let name = if declared.is_tcp { format!("port {port}") } else { format!("port {port}/udp") };
    if is_taken {
        let spare = declared.service_port;
        return vec![format!("{name} belongs to another app, so this one has port {spare}")];
    }
    let moved = shown().filter(|it| is_on_machine && port != 0 && it.port != port);
    let warning =
        |it: &Target| format!("{name} is taken on {}, so use port {} there", it.host, it.port);
    moved.map(warning).collect()
}

/// The warning for a port that is meant for balancers, if none of them serves its group.
pub(super) fn unserved(declared: &Port, addresses: &PortAddresses) -> Option<String> {
    let Claim { port, .. } = declared.claim.filter(|it| !it.is_on_machine)?;
    let groups = addresses.groups.as_deref().unwrap_or_default();
    let is_wanted = addresses.service_port.is_some();
    (is_wanted && addresses.served_ports.is_empty() && !addresses.is_blocked).then(|| {
        format!(
            "no balancer of the group '{groups}' opens port {port}; start one, or without any balancer deploy again to open it on the machine"
        )
    })
}
