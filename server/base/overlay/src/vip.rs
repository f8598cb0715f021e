//! The port labels `VIP_0`, `VIP_1` … of DC/OS.

use std::net::{Ipv4Addr, SocketAddrV4};
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::Service;
use crate::ranges::is_routable;

/// What is left of a DNS name beside the domain of VIPs.
const MAX_NAME: usize = 220;

/// One port of a virtual address.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Vip {
    /// What clients connect to.
    pub host: VipHost,
    /// On which port.
    pub port: u16,
}

/// How a VIP is addressed.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum VipHost {
    /// By this name in the domain of VIPs.
    Name(String),
    /// By an address that the label has chosen.
    Address(Ipv4Addr),
}

impl Vip {
    /// Whether the value of a port's label with this name is a VIP.
    pub fn is_label(name: &str) -> bool {
        name.strip_prefix("VIP_").is_some_and(|number| number.parse::<u32>().is_ok())
    }

    /// What stands for it in the map.
    pub fn service(&self) -> Service {
        match &self.host {
            VipHost::Name(name) => Service::Vip(name.clone()),
            VipHost::Address(address) => Service::Fixed(SocketAddrV4::new(*address, self.port)),
        }
    }
}

impl FromStr for Vip {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let invalid =
            || "must be a name or a routable address, and a port, such as /db:5432".to_owned();
        let (host, port) = text.split_once(':').ok_or_else(invalid)?;
        let port = port.parse().ok().filter(|port| *port != 0).ok_or_else(invalid)?;
        // Compat: DC/OS drops the slashes, so `/shop/db` is `shopdb`.
        let name = host.replace('/', "").to_ascii_lowercase();
        let is_numeric = host.bytes().all(|it| it.is_ascii_digit() || it == b'.');
        let host = match host.parse() {
            Ok(address) if is_routable(address) => VipHost::Address(address),
            Err(_) if !is_numeric && name.len() <= MAX_NAME && name.split('.').all(is_label) => {
                VipHost::Name(name)
            }
            Ok(_) | Err(_) => return Err(invalid()),
        };
        Ok(Self { host, port })
    }
}

fn is_label(label: &str) -> bool {
    (1..=63).contains(&label.len())
        && label.bytes().all(|it| it.is_ascii_alphanumeric() || b"-_".contains(&it))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_label_has_a_name_or_an_address_and_a_port() {
        let host = |text: &str| text.parse::<Vip>().ok().map(|it| it.host);
        assert_eq!(host("/Shop/my_db:1"), Some(VipHost::Name("shopmy_db".into())));
        assert_eq!(host("192.0.2.9:65535"), Some(VipHost::Address([192, 0, 2, 9].into())));
        for text in [
            "",
            "/db",
            "/:80",
            "/db:0",
            "/db:65536",
            "/a b:1",
            "/a..b:1",
            "127.0.0.1:1",
            "300.1.1.1:1",
        ] {
            assert_eq!(host(text), None, "{text}");
        }
    }
}
