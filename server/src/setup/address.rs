//! Finds the address under which the cluster will know this machine. Nothing is sent for that.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use anyhow::{Context as _, Result, bail, ensure};
use wire::machines::Service;

use super::machine::Machine;
use crate::nodes::address::{System, ThisMachine};

/// Addresses for documentation, to which only a default route leads.
const ELSEWHERE: [IpAddr; 2] = [
    IpAddr::V4(Ipv4Addr::new(203, 0, 113, 1)),
    IpAddr::V6(Ipv6Addr::new(0x2001, 0xdb8, 0, 0, 0, 0, 0, 1)),
];
/// How the names of bridges for containers and virtual machines begin.
const BRIDGES: [&str; 4] = ["docker", "br-", "virbr", "cni"];

/// The address in `--ip`, or else the one to which the settings confine a new master or agent.
pub(super) fn given(
    flag: Option<IpAddr>,
    machine: &Machine,
    services: &BTreeSet<Service>,
) -> Result<Option<IpAddr>> {
    let set = || services.range(..=Service::Agent).find_map(|it| machine.profile(*it).ok()?.ip);
    let Some(ip) = flag.or_else(set) else { return Ok(None) };
    ensure!(
        !ip.is_unspecified() && !ip.is_multicast() && ThisMachine.is_own(ip),
        "{ip} is not an address of this machine; give --ip one that `ip address` shows"
    );
    Ok(Some(ip))
}

/// The address from which this machine reaches `master`.
pub(super) fn towards(master: &str) -> Result<IpAddr> {
    let own = ThisMachine.addresses(master).into_iter().find_map(|ip| ThisMachine.route_to(ip));
    own.with_context(|| {
        format!("cannot tell from which address this machine reaches {master}; give --ip")
    })
}

/// The address of the default route, or else that of the only network.
pub(super) fn of_first_machine() -> Result<IpAddr> {
    let routes = std::fs::read_to_string("/proc/net/route").unwrap_or_default();
    choose(&routes, |ip| ThisMachine.route_to(ip))
}

fn choose(routes: &str, route_to: impl Fn(IpAddr) -> Option<IpAddr>) -> Result<IpAddr> {
    if let Some(own) = ELSEWHERE.into_iter().find_map(&route_to) {
        return Ok(own);
    }
    let neighbour = |line: &str| {
        let mut fields = line.split_whitespace();
        fields.next().filter(|device| !BRIDGES.iter().any(|it| device.starts_with(it)))?;
        let network = u32::from_be(u32::from_str_radix(fields.next()?, 16).ok()?);
        Some(Ipv4Addr::from(network | 1).into())
    };
    let own: BTreeSet<_> = routes.lines().filter_map(neighbour).filter_map(route_to).collect();
    match Vec::from_iter(own)[..] {
        [only] => Ok(only),
        [] => bail!(
            "this machine has no network; connect it, or give --ip 127.0.0.1 for a cluster that no other can join"
        ),
        [one, other, ..] => bail!(
            "this machine has several addresses, such as {one} and {other}; choose one with --ip"
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn without_a_default_route_the_only_real_network_decides() {
        let line =
            |device, third| format!("{device}\t{:08X}\t0\n", u32::from_ne_bytes([10, 0, third, 0]));
        let route_to = |ip: IpAddr| Some(ip).filter(|ip| !ELSEWHERE.contains(ip));
        let found = |routes: &str| {
            choose(routes, route_to).map_or_else(|it| it.to_string(), |it| it.to_string())
        };
        let mut routes = format!("Iface\tDestination\n{}", line("docker0", 1));
        assert!(found(&routes).contains("no network"));
        routes += &line("eth0", 2);
        assert_eq!(found(&routes), "10.0.2.1");
        routes += &line("eth1", 3);
        assert!(found(&routes).ends_with("10.0.2.1 and 10.0.3.1; choose one with --ip"));
        assert_eq!(choose(&routes, Some).unwrap(), ELSEWHERE[0]);
    }
}
