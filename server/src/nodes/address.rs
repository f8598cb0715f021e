//! Chooses a node's listen address and advertised address.
//!
//! A node listens only on loopback unless the operator passes either `--ip` or a host name that resolves to an
//! externally reachable address of this machine. Given such a name, a node listens on all addresses, as Mesos and
//! Marathon do. So does an agent whose master is on another machine, because that master has to reach it.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, ToSocketAddrs as _, UdpSocket};
use std::process::Command;

use anyhow::Context as _;

const LOOPBACK: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);

/// The operator's settings for a node's address.
#[derive(Debug, Clone, Default)]
pub(super) struct AddressFlags<'a> {
    /// `--ip`, or what `--ip_discovery_command` printed.
    pub(super) ip: Option<IpAddr>,
    /// `--advertise_ip`.
    pub(super) advertised: Option<IpAddr>,
    /// `--hostname`.
    pub(super) hostname: Option<&'a str>,
    /// Other host names that appear in the flags and may refer to this machine.
    pub(super) other_names: Vec<&'a str>,
    /// `--hostname_lookup`.
    pub(super) hostname_lookup: bool,
}

/// The addresses and the name of a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Address {
    /// The address that the node listens on.
    pub(super) listen: IpAddr,
    /// The address of this machine that others can reach.
    pub(super) own: IpAddr,
    /// The advertised address; behind NAT, the router's address.
    pub(super) ip: IpAddr,
    /// The advertised host name, or the address if there is no name.
    pub(super) hostname: String,
}

/// Host name and address lookups provided by the operating system.
pub(crate) trait System {
    /// The addresses that a name resolves to; empty if it is unknown.
    fn addresses(&self, name: &str) -> Vec<IpAddr>;
    /// Whether this machine has the address.
    fn is_own(&self, ip: IpAddr) -> bool;
    /// The machine's own name.
    fn own_name(&self) -> Option<String>;
    /// The host name of an address.
    fn name_of(&self, ip: IpAddr) -> Option<String>;

    /// The address of this machine from which it reaches `remote`.
    fn route_to(&self, remote: IpAddr) -> Option<IpAddr>;

    /// Whether a name or address belongs to this machine.
    fn is_here(&self, host: &str) -> bool {
        self.addresses(host).into_iter().any(|ip| ip.is_loopback() || self.is_own(ip))
    }
}

impl Address {
    /// Chooses the addresses to bind and advertise, based on the flags.
    pub(super) fn choose(flags: &AddressFlags<'_>, system: &impl System) -> Self {
        let is_public =
            |ip: &IpAddr| !ip.is_loopback() && !ip.is_unspecified() && system.is_own(*ip);
        let resolve = |name: &str| system.addresses(name).into_iter().find(is_public);
        // Resolve host names only when the result is needed, because DNS may be slow.
        let named =
            || flags.hostname.iter().chain(&flags.other_names).find_map(|name| resolve(name));
        let (listen, named) = match flags.ip {
            Some(ip) if ip.is_unspecified() => (ip, named()),
            Some(ip) => (ip, Some(ip)),
            None => match named() {
                Some(ip @ IpAddr::V4(_)) => (IpAddr::V4(Ipv4Addr::UNSPECIFIED), Some(ip)),
                Some(ip @ IpAddr::V6(_)) => (IpAddr::V6(Ipv6Addr::UNSPECIFIED), Some(ip)),
                None => (LOOPBACK, Some(LOOPBACK)),
            },
        };
        let by_own_name = || system.own_name().and_then(|name| resolve(&name));
        let own = named.or_else(by_own_name).unwrap_or(LOOPBACK);
        let ip = flags.advertised.unwrap_or(own);
        let looked_up = || system.name_of(ip).filter(|_| flags.hostname_lookup);
        let hostname = flags.hostname.map(str::to_owned).or_else(looked_up);
        Self { listen, own, ip, hostname: hostname.unwrap_or_else(|| ip.to_string()) }
    }
}

impl Address {
    /// Detects whether the agent has fallen back to loopback because its host name no longer resolves to this machine.
    /// If so, and if the machine still has the address with which the agent last registered (`registered`), returns
    /// that address.
    ///
    /// If an address is returned, the agent refuses to start. Without this check, a DNS outage at startup would change
    /// the agent's address, so the agent would register as a new one and stop its containers.
    pub(super) fn lost_address(
        &self,
        registered: Option<IpAddr>,
        flags: &AddressFlags<'_>,
        system: &impl System,
    ) -> Option<IpAddr> {
        let is_chosen =
            flags.advertised.is_some() || flags.ip.is_some_and(|ip| !ip.is_unspecified());
        let is_lost = !is_chosen && self.ip.is_loopback();
        let is_public = |ip: &IpAddr| !ip.is_loopback() && !ip.is_unspecified();
        registered.filter(|ip| is_lost && is_public(ip) && system.is_own(*ip))
    }
}

/// The address through which this machine reaches the first of `hosts` that is another machine. An agent uses it if no
/// flag gives it one. But it does not give up another address of this machine under which it has `registered`.
///
/// # Errors
/// If that cannot be told yet, because the network or the name service is not up.
pub(super) fn towards(
    hosts: &[&str],
    registered: Option<IpAddr>,
    system: &impl System,
) -> Result<Option<IpAddr>, String> {
    let (here, remote): (Vec<&str>, Vec<&str>) =
        hosts.iter().partition(|host| system.is_here(host));
    let own =
        remote.iter().flat_map(|host| system.addresses(host)).find_map(|ip| system.route_to(ip));
    let is_kept = |ip: IpAddr| {
        Some(ip) != own && !ip.is_loopback() && !ip.is_unspecified() && system.is_own(ip)
    };
    match own {
        _ if registered.is_some_and(is_kept) => Ok(None),
        None if here.is_empty() => {
            Err(format!("this machine cannot resolve, or has no route to, {}", remote.join(" or ")))
        }
        own => Ok(own),
    }
}

/// Runs the `--ip_discovery_command` and returns the address that it prints.
pub(super) fn discovered(command: Option<&str>) -> anyhow::Result<Option<IpAddr>> {
    let Some(command) = command else { return Ok(None) };
    let output = Command::new("/bin/sh")
        .args(["-c", command])
        .output()
        .with_context(|| format!("--ip_discovery_command: could not run `{command}`"))?;
    let printed = String::from_utf8_lossy(&output.stdout).trim().to_owned();
    anyhow::ensure!(
        output.status.success(),
        "--ip_discovery_command: `{command}` ended with {}: {}",
        output.status,
        String::from_utf8_lossy(&output.stderr).trim()
    );
    let ip = printed.parse().with_context(|| {
        format!(
            "--ip_discovery_command: `{command}` printed `{printed}`, which is not an IP address"
        )
    })?;
    Ok(Some(ip))
}

/// The system that this process runs on.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ThisMachine;

impl System for ThisMachine {
    fn addresses(&self, name: &str) -> Vec<IpAddr> {
        if let Ok(ip) = name.parse() {
            return vec![ip];
        }
        let found = (name, 0).to_socket_addrs();
        found.map(|found| found.map(|address| address.ip()).collect()).unwrap_or_default()
    }

    fn is_own(&self, ip: IpAddr) -> bool {
        // A socket can be bound only to an address that this machine has.
        UdpSocket::bind((ip, 0)).is_ok()
    }

    fn own_name(&self) -> Option<String> {
        host::name::own()
    }

    fn name_of(&self, ip: IpAddr) -> Option<String> {
        let output = Command::new("getent").args(["hosts", &ip.to_string()]).output().ok()?;
        let text = String::from_utf8(output.stdout).ok()?;
        text.split_whitespace().nth(1).map(str::to_owned)
    }

    fn route_to(&self, remote: IpAddr) -> Option<IpAddr> {
        let any: IpAddr = if remote.is_ipv4() {
            Ipv4Addr::UNSPECIFIED.into()
        } else {
            Ipv6Addr::UNSPECIFIED.into()
        };
        // Connecting a UDP socket chooses the route, and sends nothing.
        let socket = UdpSocket::bind((any, 0)).ok()?;
        socket.connect((remote, 9)).and_then(|()| socket.local_addr()).ok().map(|own| own.ip())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A fake machine named `master-1` with the address 192.0.2.1. It can also resolve the host `far`.
    struct Example;

    const OWN: IpAddr = IpAddr::V4(Ipv4Addr::new(192, 0, 2, 1));
    const REMOTE: IpAddr = IpAddr::V4(Ipv4Addr::new(192, 0, 2, 9));
    const ALL: IpAddr = IpAddr::V4(Ipv4Addr::UNSPECIFIED);

    impl System for Example {
        fn addresses(&self, name: &str) -> Vec<IpAddr> {
            match name {
                "master-1" => vec![OWN],
                "far" => vec![REMOTE],
                "localhost" => vec![LOOPBACK],
                other => other.parse().into_iter().collect(),
            }
        }

        fn is_own(&self, ip: IpAddr) -> bool {
            ip == OWN || ip.is_loopback()
        }

        fn own_name(&self) -> Option<String> {
            Some("master-1".to_owned())
        }

        fn name_of(&self, ip: IpAddr) -> Option<String> {
            (ip == OWN).then(|| "master-1.example".to_owned())
        }

        fn route_to(&self, _: IpAddr) -> Option<IpAddr> {
            Some(OWN)
        }
    }

    fn chosen(flags: &AddressFlags<'_>) -> (IpAddr, IpAddr, String) {
        let Address { listen, ip, hostname, .. } = Address::choose(flags, &Example);
        (listen, ip, hostname)
    }

    #[test]
    fn a_node_listens_only_on_loopback_unless_an_address_is_given() {
        let nothing = AddressFlags::default();
        assert_eq!(chosen(&nothing), (LOOPBACK, LOOPBACK, "127.0.0.1".to_owned()));
        let elsewhere = AddressFlags { hostname: Some("far"), ..AddressFlags::default() };
        assert_eq!(chosen(&elsewhere), (LOOPBACK, LOOPBACK, "far".to_owned()));
    }

    #[test]
    fn a_host_name_of_this_machine_makes_the_node_listen_on_all_addresses() {
        for name in ["master-1", "192.0.2.1"] {
            let named = AddressFlags { hostname: Some(name), ..AddressFlags::default() };
            assert_eq!(chosen(&named), (ALL, OWN, name.to_owned()));
        }
        let by_other_name =
            AddressFlags { other_names: vec!["192.0.2.1"], ..AddressFlags::default() };
        assert_eq!(chosen(&by_other_name), (ALL, OWN, "192.0.2.1".to_owned()));
    }

    #[test]
    fn a_node_that_listens_on_all_addresses_advertises_a_reachable_one() {
        let all = AddressFlags { ip: Some(ALL), ..AddressFlags::default() };
        assert_eq!(chosen(&all), (ALL, OWN, "192.0.2.1".to_owned()));
        let behind_nat = AddressFlags { advertised: Some(REMOTE), ..all };
        assert_eq!(chosen(&behind_nat), (ALL, REMOTE, "192.0.2.9".to_owned()));
        assert_eq!(Address::choose(&behind_nat, &Example).own, OWN);
    }

    #[test]
    fn an_agent_whose_name_no_longer_resolves_detects_its_lost_address() {
        let unknown = AddressFlags { hostname: Some("slave-1"), ..AddressFlags::default() };
        let lost_address = |flags: &AddressFlags<'_>, admitted| {
            Address::choose(flags, &Example).lost_address(Some(admitted), flags, &Example)
        };
        assert_eq!(lost_address(&unknown, OWN), Some(OWN));
        assert_eq!(lost_address(&unknown, REMOTE), None);
        assert_eq!(lost_address(&unknown, LOOPBACK), None);
        assert_eq!(
            lost_address(&AddressFlags { ip: Some(LOOPBACK), ..unknown.clone() }, OWN),
            None
        );
        assert_eq!(
            lost_address(&AddressFlags { hostname: Some("master-1"), ..unknown }, OWN),
            None
        );
    }

    #[test]
    fn hostname_lookup_resolves_the_address_to_a_name() {
        let flags =
            AddressFlags { ip: Some(OWN), hostname_lookup: true, ..AddressFlags::default() };
        assert_eq!(chosen(&flags), (OWN, OWN, "master-1.example".to_owned()));
    }

    #[test]
    fn the_ip_discovery_command_must_succeed_and_print_an_address() {
        assert_eq!(discovered(Some("echo 192.0.2.1")).unwrap(), Some(OWN));
        let error = |command| discovered(Some(command)).unwrap_err().to_string();
        assert!(error("echo nothing").contains("printed `nothing`"));
        assert!(error("echo broken >&2; exit 3").contains("broken"));
    }

    #[test]
    fn an_agent_uses_the_address_through_which_it_reaches_a_remote_master() {
        let own = |hosts: &[&str], registered| towards(hosts, registered, &Example).unwrap();
        assert!(towards(&["unknown"], None, &Example).is_err());
        assert_eq!(own(&["localhost", "far"], None), Some(OWN));
        assert_eq!(own(&["far"], Some(LOOPBACK)), Some(OWN));
        assert_eq!(own(&["localhost", "master-1", "unknown"], None), None);
    }
}
