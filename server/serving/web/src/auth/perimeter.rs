//! Decides whom a cluster without accounts serves, by where a connection comes from.

use std::collections::BTreeSet;
use std::fmt;
use std::net::IpAddr;
use std::str::FromStr;
use std::sync::Arc;

use host::local_user::LocalUser;
use ipnet::IpNet;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

/// How far a caller without credentials is trusted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Trust {
    /// It is on another network, or is another user of a machine whose cluster listens on loopback.
    Stranger,
    /// It may do what the clients of Mesos, Marathon and ZooKeeper do.
    Neighbour,
    /// It owns this machine, and so can read the cluster's files anyway.
    Owner,
}

/// Request extension: the sender of a request that has arrived on a socket.
#[derive(Debug, Clone, Copy)]
pub struct Sender {
    pub address: IpAddr,
    /// `None` on another machine.
    pub user: Option<LocalUser>,
    /// Whether the port is open only to this machine.
    pub is_port_local: bool,
}

/// A network of `--open_to`, or one address.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenNetwork(IpNet);

impl FromStr for OpenNetwork {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let network = text.parse().or_else(|_| text.parse::<IpAddr>().map(IpNet::from));
        network.map(Self).map_err(|_| {
            format!("expected an address or a network such as 203.0.113.0/24, got `{text}`")
        })
    }
}

impl fmt::Display for OpenNetwork {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The addresses that count as neighbours although they are public.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Neighbours {
    open_to: Vec<OpenNetwork>,
    masters: BTreeSet<IpAddr>,
    agents: BTreeSet<IpAddr>,
}

impl Neighbours {
    /// Agents do not call each other without a token.
    pub(super) fn for_agents(&self) -> Self {
        Self {
            open_to: self.open_to.clone(),
            masters: self.masters.clone(),
            agents: BTreeSet::new(),
        }
    }
}

/// The neighbours of one process; cheap to clone.
#[derive(Debug, Clone, Default)]
pub struct Perimeter(Arc<watch::Sender<Neighbours>>);

impl Perimeter {
    pub fn new(open_to: Vec<OpenNetwork>) -> Self {
        Self(Arc::new(watch::Sender::new(Neighbours { open_to, ..Neighbours::default() })))
    }

    /// Those who [subscribe](Self::subscribe) are not woken, since they have no use for the agents.
    pub fn set_agents(&self, agents: BTreeSet<IpAddr>) {
        self.0.send_if_modified(|it| {
            it.agents = agents;
            false
        });
    }

    pub fn set_masters(&self, masters: BTreeSet<IpAddr>) {
        self.0.send_modify(|it| it.masters = masters);
    }

    pub(super) fn replace(&self, neighbours: Neighbours) {
        self.0.send_replace(neighbours);
    }

    pub(super) fn subscribe(&self) -> watch::Receiver<Neighbours> {
        self.0.subscribe()
    }

    pub fn trust(&self, sender: Sender) -> Trust {
        match sender.user {
            Some(LocalUser::Owner) => Trust::Owner,
            Some(LocalUser::Other) if sender.is_port_local => Trust::Stranger,
            Some(LocalUser::Other | LocalUser::Service) => Trust::Neighbour,
            None if self.is_neighbour(sender.address) => Trust::Neighbour,
            None => Trust::Stranger,
        }
    }

    /// A proxy is trusted no more than the client that it names.
    pub(super) fn trust_through(&self, sender: Sender, client: Option<IpAddr>) -> Trust {
        let most = match client {
            None => Trust::Owner,
            Some(address) if self.is_neighbour(address) => Trust::Neighbour,
            Some(_) => Trust::Stranger,
        };
        self.trust(sender).min(most)
    }

    fn is_neighbour(&self, address: IpAddr) -> bool {
        let address = address.to_canonical();
        let is_listed = |known: &Neighbours| {
            known.masters.contains(&address)
                || known.agents.contains(&address)
                || known.open_to.iter().any(|it| it.0.contains(&address))
        };
        is_private(address) || is_listed(&self.0.borrow()) || is_attached(address)
    }
}

fn is_private(address: IpAddr) -> bool {
    // Mesh VPNs use 100.64.0.0/10.
    let is_shared = matches!(address, IpAddr::V4(it) if matches!(it.octets(), [100, 64..128, ..]));
    crate::names::is_private(address) || is_shared
}

/// Whether one of this machine's devices has `address` in its own network.
fn is_attached(address: IpAddr) -> bool {
    if_addrs::get_if_addrs().unwrap_or_default().iter().any(|device| {
        let bits = match &device.addr {
            if_addrs::IfAddr::V4(it) => it.prefixlen,
            if_addrs::IfAddr::V6(it) => it.prefixlen,
        };
        IpNet::new(device.ip(), bits).is_ok_and(|it| it.contains(&address))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn from(address: &str) -> Sender {
        Sender { address: address.parse().unwrap(), user: None, is_port_local: false }
    }

    #[test]
    fn neighbours_are_private_addresses_the_clusters_machines_and_what_was_opened() {
        let perimeter = Perimeter::new(vec!["198.51.100.0/25".parse().unwrap()]);
        perimeter.set_masters([[203, 0, 113, 1].into()].into());
        perimeter.set_agents([[203, 0, 113, 2].into()].into());
        for near in [
            "10.1.2.3",
            "::ffff:192.168.0.9",
            "100.64.0.1",
            "fd00::1",
            "198.51.100.7",
            "203.0.113.1",
            "203.0.113.2",
        ] {
            assert_eq!(perimeter.trust(from(near)), Trust::Neighbour, "{near}");
        }
        for far in ["198.51.100.200", "203.0.113.3", "2001:db8::1"] {
            assert_eq!(perimeter.trust(from(far)), Trust::Stranger, "{far}");
        }
    }

    #[test]
    fn another_user_of_the_machine_is_a_stranger_only_to_a_port_on_loopback() {
        let trust = |user, is_port_local| {
            Perimeter::default().trust(Sender {
                user: Some(user),
                is_port_local,
                ..from("127.0.0.1")
            })
        };
        assert_eq!(trust(LocalUser::Other, true), Trust::Stranger);
        assert_eq!(trust(LocalUser::Other, false), Trust::Neighbour);
        assert_eq!(trust(LocalUser::Service, true), Trust::Neighbour);
        assert_eq!(trust(LocalUser::Owner, true), Trust::Owner);
    }

    #[test]
    fn a_proxy_can_only_lower_the_trust_in_its_client() {
        let (perimeter, proxy) =
            (Perimeter::default(), Sender { user: Some(LocalUser::Owner), ..from("127.0.0.1") });
        assert_eq!(perimeter.trust_through(proxy, Some([203, 0, 113, 3].into())), Trust::Stranger);
        assert_eq!(perimeter.trust_through(proxy, Some([10, 0, 0, 1].into())), Trust::Neighbour);
        assert_eq!(
            perimeter.trust_through(from("203.0.113.3"), Some([10, 0, 0, 1].into())),
            Trust::Stranger
        );
    }
}
