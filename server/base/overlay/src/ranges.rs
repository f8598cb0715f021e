//! The two ranges from which the network takes its addresses.

use std::fmt;
use std::net::Ipv4Addr;
use std::str::FromStr;

use ipnet::Ipv4Net;
use serde::{Deserialize, Serialize};

pub(crate) const SUBNET_PREFIX: u8 = 24;
/// The first addresses of the apps' range are the network's own.
const RESERVED: u32 = 8;

/// A block of unicast addresses, from a /8 to a /24.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Range(Ipv4Net);

impl Range {
    /// 10.`second`.0.0/16.
    pub fn private(second: u8) -> Self {
        Self(Ipv4Net::new_assert(Ipv4Addr::new(10, second, 0, 0), 16))
    }

    /// Whether it has this address.
    pub fn contains(self, address: Ipv4Addr) -> bool {
        self.0.contains(&address)
    }

    pub(crate) fn meets(self, other: Ipv4Net) -> bool {
        self.0.contains(&other) || other.contains(&self.0)
    }

    /// The machine's own address in an agent's subnet.
    pub fn gateway(self) -> Ipv4Addr {
        self.nth(1)
    }

    /// The address in an agent's subnet that stands for the machine's own, so that its ports can be reached by WireGuard.
    /// No container has it, since on the bridge it means all of them.
    pub fn alias(self) -> Ipv4Addr {
        self.0.broadcast()
    }

    /// The addresses for containers in an agent's subnet.
    pub fn hosts(self) -> impl Iterator<Item = Ipv4Addr> {
        self.0.hosts().skip(1)
    }

    pub(crate) fn nth(self, offset: u32) -> Ipv4Addr {
        Ipv4Addr::from_bits(self.0.network().to_bits() + offset)
    }

    fn size(self) -> u32 {
        1 << (32 - self.0.prefix_len())
    }
}

impl FromStr for Range {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let net: Ipv4Net =
            text.parse().map_err(|_| format!("`{text}` is not a range such as 10.64.0.0/12"))?;
        if !(8..=SUBNET_PREFIX).contains(&net.prefix_len()) {
            Err(format!("`{text}` must be from a /8 to a /{SUBNET_PREFIX}"))
        } else if net != net.trunc() {
            Err(format!("`{text}` does not begin at the start of its block; write {}", net.trunc()))
        } else if !is_routable(net.addr()) {
            Err(format!("`{text}` cannot be routed; use a private range such as 10.64.0.0/12"))
        } else {
            Ok(Self(net))
        }
    }
}

pub(crate) fn is_routable(address: Ipv4Addr) -> bool {
    (1..224).contains(&address.octets()[0]) && !address.is_loopback() && !address.is_link_local()
}

impl TryFrom<String> for Range {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl From<Range> for String {
    fn from(range: Range) -> Self {
        range.to_string()
    }
}

impl fmt::Display for Range {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// Where the network's addresses come from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Ranges {
    /// Each agent gets a /24 of it for its containers.
    pub containers: Range,
    /// Each app gets one address of it, which no device has.
    pub apps: Range,
}

impl Default for Ranges {
    fn default() -> Self {
        let range =
            |second, prefix| Range(Ipv4Net::new_assert(Ipv4Addr::new(10, second, 0, 0), prefix));
        Self { containers: range(64, 12), apps: range(80, 16) }
    }
}

impl Ranges {
    /// Each with the flag that sets it.
    pub fn by_flag(self) -> [(&'static str, Range); 2] {
        [("--network_container_range", self.containers), ("--network_app_range", self.apps)]
    }

    /// What is wrong if the two share an address.
    pub fn overlap(self) -> Option<String> {
        let [(first, one), (second, other)] = self.by_flag();
        one.meets(other.0)
            .then(|| format!("`{first}={one}` overlaps `{second}={other}`; change one of them"))
    }

    /// Whether either has this address.
    pub fn contains(self, address: Ipv4Addr) -> bool {
        self.containers.contains(address) || self.apps.contains(address)
    }

    /// How many agents can take part.
    pub fn subnet_count(self) -> u32 {
        self.containers.size() >> 8
    }

    /// `slot` is below [`Self::subnet_count`].
    pub fn subnet(self, slot: u32) -> Range {
        Range(Ipv4Net::new_assert(self.containers.nth(slot << 8), SUBNET_PREFIX))
    }

    /// How many apps and named VIPs can have an address.
    pub fn address_count(self) -> u32 {
        self.apps.size() - RESERVED
    }

    /// `slot` is below [`Self::address_count`].
    pub fn address(self, slot: u32) -> Ipv4Addr {
        self.apps.nth(RESERVED + slot)
    }

    /// The name servers of every container. The first leads to its own agent, and the others to two more.
    pub fn name_servers(self) -> [Ipv4Addr; 3] {
        [1, 2, 3].map(|offset| self.apps.nth(offset))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_range_that_cannot_work_is_refused_with_the_cure() {
        let cases = [
            ("", "such as"),
            ("fd00::/16", "such as"),
            ("10.0.0.0/25", "/8 to a /24"),
            ("10.65.0.0/12", "write 10.64.0.0/12"),
            ("127.1.0.0/16", "cannot be routed"),
        ];
        for (text, words) in cases {
            assert!(text.parse::<Range>().unwrap_err().contains(words), "{text}");
        }
    }

    #[test]
    fn the_last_slots_are_the_ends_of_the_ranges() {
        let ranges = Ranges::default();
        let last = ranges.subnet(ranges.subnet_count() - 1);
        assert_eq!((last.to_string(), last.hosts().count()), ("10.79.255.0/24".to_owned(), 253));
        assert_eq!(ranges.address(ranges.address_count() - 1).to_string(), "10.80.255.255");
    }
}
