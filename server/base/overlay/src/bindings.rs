//! The table that binds each port of an agent's bridge to the addresses of its container.
//!
//! Zones go by a packet's address, and Docker lets every container write any address into one. A port exists only once
//! its container starts, so it is bound a moment later. Until then it may use what is nobody else's.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;

use crate::Site;

/// A port of the bridge, and what its container may call itself.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Binding {
    port: String,
    mac: String,
    address: Ipv4Addr,
}

impl Binding {
    /// `None` unless `port` is a plain name of a device, and `mac` an Ethernet address.
    pub fn new(port: &str, mac: &str, address: Ipv4Addr) -> Option<Self> {
        let is_name = port.chars().all(|it| it.is_ascii_alphanumeric() || "-_.".contains(it));
        let is_byte = |it: &str| it.len() == 2 && it.chars().all(|it| it.is_ascii_hexdigit());
        let is_mac = mac.split(':').count() == 6 && mac.split(':').all(is_byte);
        (is_name && !port.is_empty() && is_mac).then(|| Self {
            port: port.to_owned(),
            mac: mac.to_ascii_lowercase(),
            address,
        })
    }

    /// The container's address.
    pub fn address(&self) -> Ipv4Addr {
        self.address
    }
}

/// The input for `nft -f` that replaces the table. A definition may choose its Ethernet address, so the older of two
/// containers keeps it; that one comes first in `all`.
pub fn script<'a>(site: &Site, all: impl IntoIterator<Item = &'a Binding>) -> String {
    let (table, mut macs) = (format!("bridge {}", site.name), BTreeSet::new());
    // Adding the table first keeps the deletion from failing.
    let mut script =
        format!("add table {table}\ndelete table {table}\ntable {table} {{{FRAME}}}\n");
    for Binding { port, mac, address } in all {
        script += &format!("add element {table} ports {{ \"{port}\" }}\n");
        script += &format!("add element {table} addresses {{ {address} }}\n");
        if macs.insert(mac) {
            script += &format!("add element {table} macs {{ {mac} }}\n");
            script += &format!("add element {table} bound {{ \"{port}\" . {mac} . {address} }}\n");
        }
    }
    script
}

/// The rules for zones see no frame with the tag of a VLAN, so a container gets and sends only plain IPv4 and ARP.
const FRAME: &str = r"
set ports { type ifname; }
set macs { type ether_addr; }
set addresses { type ipv4_addr; }
set bound { type ifname . ether_addr . ipv4_addr; }
chain senders {
    type filter hook prerouting priority -300;
    iifname @ports ether type != { ip, arp } drop
    iifname . ether saddr . ip saddr @bound accept
    iifname . ether saddr . arp saddr ip @bound accept
    iifname @ports drop
    ether saddr @macs drop
    ip saddr @addresses drop
    arp saddr ip @addresses drop
}
chain receivers {
    type filter hook forward priority -300;
    oifname @ports ether type != { ip, arp } drop
}
";

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::site;

    const MAC: &str = "02:42:0a:40:01:02";

    #[test]
    fn a_container_with_the_ethernet_address_of_an_older_one_may_send_nothing() {
        let all = [("old", 2), ("new", 3)]
            .map(|(port, last)| Binding::new(port, MAC, [10, 64, 1, last].into()).unwrap());
        let script = script(&site(), &all);
        assert!(script.contains(&format!("bound {{ \"old\" . {MAC} . 10.64.1.2 }}")), "{script}");
        assert!(script.contains("ports { \"new\" }") && !script.contains("\"new\" ."), "{script}");
    }

    #[test]
    fn only_names_and_addresses_reach_a_rule() {
        for (port, mac) in [("a\"b", MAC), ("", MAC), ("a", "02:42"), ("a", "02:42:0a:40:01:};")] {
            assert_eq!(Binding::new(port, mac, Ipv4Addr::LOCALHOST), None, "{port} {mac}");
        }
    }
}
