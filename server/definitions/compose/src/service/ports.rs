//! `ports`, and the virtual host. `claims` says where a port is published, and domains are in `domains`.

mod claims;
mod domains;

use std::net::IpAddr;

use super::Reader;
use crate::node::Node;
use crate::{Published, Result};

const EXAMPLE: &str = "\"8080:80\" | \"127.0.0.1:5353:53/udp\"";

/// The first port and the last.
type Range = (u16, u16);

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
struct Port {
    address: Option<IpAddr>,
    outer: Option<Range>,
    inner: Range,
    protocol: &'static str,
}

/// What an item of `ports` says beside its port.
#[derive(Debug, Clone, Copy, Default)]
struct Details {
    speaks_http: bool,
    speaks_h2c: bool,
    /// Whether it is opened on the machine of each instance, whatever balancers there are.
    is_on_machine: bool,
}

impl Port {
    fn read(item: &Node) -> Result<Self> {
        if !item.is_map() {
            return item.parsed(EXAMPLE, Self::parse);
        }
        let part = |key| Ok(item.read(key, Node::text)?.unwrap_or_default());
        let text = format!(
            "{}:{}:{}/{}",
            part("host_ip")?,
            part("published")?,
            part("target")?,
            part("protocol")?
        );
        Self::parse(&text).ok_or_else(|| item.expected("{published: 8080, target: 80}"))
    }

    fn parse(text: &str) -> Option<Self> {
        let (ports, protocol) = text.split_once('/').unwrap_or((text, ""));
        let protocol = match &*protocol.to_ascii_lowercase() {
            "" | "tcp" => "tcp",
            "udp" => "udp",
            _ => return None,
        };
        let mut parts = ports.rsplitn(3, ':');
        let inner = range(parts.next()?)?;
        let outer = match parts.next() {
            None | Some("" | "0") => None,
            // Any port of the range will do for a single one.
            Some(text) if inner.0 == inner.1 => Some(range(text).map(|(first, _)| (first, first))?),
            Some(text) => Some(range(text).filter(|it| it.1 - it.0 == inner.1 - inner.0)?),
        };
        let address = parts
            .next()
            .filter(|it| !it.is_empty())
            .map(|it| it.trim_matches(['[', ']']).parse::<IpAddr>());
        let address = address.transpose().ok()?.filter(|it| it.is_ipv6() || !it.is_unspecified());
        Some(Self { address, outer, inner, protocol })
    }

    fn is_direct(&self) -> bool {
        self.address.is_some()
            || self.inner.0 != self.inner.1
            || (self.protocol == "udp" && self.outer.is_some())
    }
}

fn range(text: &str) -> Option<Range> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    first.parse().ok().zip(last.parse().ok()).filter(|(first, last)| (1..=*last).contains(first))
}

fn written((first, last): Range) -> String {
    if first == last { first.to_string() } else { format!("{first}-{last}") }
}

impl Reader<'_, '_> {
    /// Leaves these ports to the engine, without a claim.
    fn publish_directly(&mut self, direct: Vec<Port>) {
        for Port { address, outer, inner, protocol } in direct {
            let (outer, inner) =
                (written(outer.unwrap_or(inner)), format!("{}/{protocol}", written(inner)));
            let prefix = address.map_or_else(|| "*:".to_owned(), |it| format!("{it}:"));
            self.parameter("publish", format!("{prefix}{outer}:{inner}"));
            self.service.published.push(Published::Direct { address, inner, outer });
            self.service.stops_first = true;
            if self.service.instances > 1 {
                self.service.constraints.insert(vec!["hostname".to_owned(), "UNIQUE".to_owned()]);
            }
        }
    }

    pub(super) fn has_host(&self) -> Result<bool> {
        Ok(self.node.at("x-ekiden.vhost")?.or(self.node.at("x-ekiden.domains")?).is_some())
    }

    fn virtual_host(&mut self, mapped: &mut Vec<Port>) -> Result<()> {
        let Some(hosts) = self.node.at("x-ekiden.vhost")? else { return Ok(()) };
        let index = self.web_port(None, mapped)?;
        let index = index
            .ok_or_else(|| hosts.expected("x-ekiden: {vhost: shop.example.com, port: 8080}"))?;
        self.service.own["labels"][format!("HAPROXY_{index}_VHOST")] =
            hosts.words()?.join(",").into();
        Ok(())
    }

    /// The index of the port to which a host leads, which may name its `own`. A port that is meant but cannot be HTTP
    /// gets a second mapping.
    fn web_port(&self, own: Option<&Node>, mapped: &mut Vec<Port>) -> Result<Option<usize>> {
        let exposed = self.node.list("expose")?.first().filter(|_| mapped.is_empty());
        let chosen = own.or(self.node.at("x-ekiden.port")?).or(exposed);
        let chosen = chosen
            .map(|it| it.parsed("8080", |it| Port::parse(it).filter(|it| !it.is_direct())))
            .transpose()?;
        let is_meant = |it: &Port| {
            it.protocol == "tcp" && chosen.as_ref().is_none_or(|own| own.inner == it.inner)
        };
        if let Some(index) = mapped.iter().position(|it| is_meant(it) && it.can_be_http()) {
            return Ok(Some(index));
        }
        let again = mapped.iter().find(|it| is_meant(it));
        let Some(new) = again.map(|it| Port { address: None, outer: None, ..*it }).or(chosen)
        else {
            return Ok(None);
        };
        mapped.push(new);
        Ok(Some(mapped.len() - 1))
    }
}
