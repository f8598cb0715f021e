//! Turns published ports into claims. Who gets a port, and where it is opened, only the cluster can decide.

use indexmap::IndexSet;
use serde_json::{Value, json};

use super::{Port, Reader};
use crate::node::Node;
use crate::{Problem, Published, Result};

/// A longer range is left to the engine, since each claim also takes a service port and one of an agent's.
const LONGEST_RANGE: u16 = 32;

impl Port {
    fn is_long(&self) -> bool {
        self.inner.1 - self.inner.0 >= LONGEST_RANGE
    }

    fn singles(self) -> impl Iterator<Item = Self> {
        (0..=self.inner.1 - self.inner.0).map(move |offset| {
            let single = |(first, _): (u16, u16)| (first + offset, first + offset);
            Self { outer: self.outer.map(single), inner: single(self.inner), ..self }
        })
    }

    fn number(&self) -> Option<u16> {
        self.outer.map(|it| it.0)
    }

    /// Whether balancers reach it, and may read what passes.
    pub(super) fn can_be_http(&self) -> bool {
        self.protocol == "tcp" && self.address.is_none() && self.number() != Some(443)
    }

    fn claim(&self, index: usize) -> Option<Value> {
        let mut claim = json!({"mapping": index, "port": self.number().unwrap_or(0)});
        if let Some(address) = self.address {
            claim["address"] = address.to_string().into();
        }
        (self.outer.is_some() || self.address.is_some() || self.protocol == "udp").then_some(claim)
    }
}

impl Reader<'_, '_> {
    pub(in crate::service) fn ports(&mut self) -> Result<()> {
        if !self.service.is_attached {
            return Ok(());
        }
        let (mut singles, mut long, mut web) = (IndexSet::new(), IndexSet::new(), IndexSet::new());
        for item in self.node.list("ports")? {
            let port = Port::read(item)?;
            if port.is_long() {
                long.insert(port);
            } else {
                singles.extend(port.singles());
            }
            if speaks_http(item, &port)? {
                web.insert(port);
            }
        }
        let mut mapped = Vec::from_iter(singles);
        if self.is_only_internal() {
            long.clear();
            self.withhold(&mut mapped)?;
        }
        self.virtual_host(&mut mapped)?;
        self.domains(&mut mapped)?;
        let claims = Vec::from_iter(mapped.iter().enumerate().filter_map(|(at, it)| it.claim(at)));
        if !claims.is_empty() {
            self.service.task["service"]["ports"]["published"] = claims.into();
        }
        let mappings = mapped.iter().enumerate().map(|(at, it)| self.map(at, it, web.contains(it)));
        let mappings = Vec::from_iter(mappings);
        self.service.task["container"]["portMappings"] = mappings.into();
        self.publish_directly(Vec::from_iter(long));
        Ok(())
    }

    fn is_only_internal(&self) -> bool {
        let zones = self.service.task["service"]["network"]["zones"].as_object();
        zones.is_some_and(|all| all.values().all(|it| it["internal"] == true))
    }

    /// Docker publishes no port of such a service. A virtual host is asked for by itself, and keeps the port that it means.
    fn withhold(&mut self, mapped: &mut Vec<Port>) -> Result<()> {
        let node = self.node;
        if let Some(ports) = node.at("ports")?.filter(|it| !it.items().is_empty()) {
            self.cx.warn(ports, Problem::NotPublished);
        }
        let means_first = self.has_host()? && node.at("x-ekiden.port")?.is_none();
        let first = mapped.iter().find(|it| means_first && it.protocol == "tcp");
        *mapped = Vec::from_iter(first.map(|it| Port { address: None, outer: None, ..*it }));
        Ok(())
    }

    /// Returns the port mapping at `index`.
    fn map(&mut self, index: usize, port: &Port, is_http: bool) -> Value {
        let Port { inner: (number, _), protocol, .. } = *port;
        let mut default = |label: String, value: &str| {
            let given = &mut self.service.own["labels"][label];
            *given = given.as_str().unwrap_or(value).into();
        };
        default("HAPROXY_GROUP".to_owned(), "external");
        if is_http && port.can_be_http() {
            default(format!("HAPROXY_{index}_MODE"), "http");
        }
        let inner = if protocol == "tcp" { number.to_string() } else { format!("{number}/udp") };
        self.service.published.push(Published::Claimed { index, inner, outer: port.number() });
        json!({"containerPort": number, "hostPort": 0, "servicePort": 0, "protocol": protocol})
    }
}

/// Only HTTP has a header for the client's address. Guessing it for more ports than 80 would break gRPC and TLS.
fn speaks_http(item: &Node, port: &Port) -> Result<bool> {
    if !item.is_map() {
        return Ok(port.inner == (80, 80));
    }
    // Outside Swarm, Docker ignores these too.
    item.at("mode")?;
    item.at("name")?;
    let protocol = item.read("app_protocol", Node::text)?;
    Ok(protocol.map_or(port.inner == (80, 80), |it| it.eq_ignore_ascii_case("http")))
}
