//! Turns published ports into claims. Who gets a port, and where it is opened, only the cluster can decide.

use indexmap::{IndexMap, IndexSet};
use run_spec::service::Claimed;
use serde_json::{Value, json};
use wire::marathon::additions::DOMAINS;

use super::{Details, Port, Reader};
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

    fn claim(&self, index: usize, is_on_machine: bool) -> Option<Value> {
        let mut claim = json!({"mapping": index, "port": self.number().unwrap_or(0)});
        if let Some(address) = self.address {
            claim["address"] = address.to_string().into();
        }
        if is_on_machine {
            claim["on"] = "machine".into();
        }
        (self.outer.is_some() || self.address.is_some() || self.protocol == "udp" || is_on_machine)
            .then_some(claim)
    }
}

impl Details {
    fn read(item: &Node) -> Result<Self> {
        let mode = item.detail("mode")?.map(|it| {
            it.parsed("ingress | host", |it| {
                ["ingress", "host"].contains(&it).then_some(it == "host")
            })
        });
        // Docker ignores it too.
        item.detail("name")?;
        let protocol = item
            .detail("app_protocol")?
            .map(Node::text)
            .transpose()?
            .unwrap_or_default()
            .to_ascii_lowercase();
        Ok(Self {
            speaks_http: protocol == "http",
            speaks_h2c: matches!(&*protocol, "grpc" | "h2c"),
            is_on_machine: mode.transpose()?.unwrap_or(false),
        })
    }
}

impl Reader<'_, '_> {
    pub(in crate::service) fn ports(&mut self) -> Result<()> {
        if !self.service.is_attached {
            return Ok(());
        }
        let (mut singles, mut long) = (IndexMap::new(), IndexSet::new());
        for item in self.node.list("ports")? {
            let (port, details) = (Port::read(item)?, Details::read(item)?);
            if port.is_long() {
                long.insert(port);
            } else {
                singles.extend(port.singles().map(|it| (it, details)));
            }
        }
        let mut mapped = Vec::from_iter(singles.keys().copied());
        if self.is_only_internal() {
            long.clear();
            self.withhold(&mut mapped)?;
        }
        self.virtual_host(&mut mapped)?;
        let h2c = Vec::from_iter(singles.iter().filter(|it| it.1.speaks_h2c).map(|it| *it.0));
        let further = self.domains(&mapped, &h2c)?;
        let details = |port: &Port| singles.get(port).copied().unwrap_or_default();
        let claims = Vec::from_iter(
            mapped
                .iter()
                .enumerate()
                .filter_map(|(at, it)| it.claim(at, details(it).is_on_machine)),
        );
        if !claims.is_empty() {
            self.service.task["service"]["ports"]["published"] = claims.into();
        }
        let mappings = mapped.iter().enumerate().map(|(at, it)| self.map(at, it, details(it)));
        let mut mappings = Vec::from_iter(mappings);
        self.name_changes(&mapped, &details)?;
        for (index, Port { inner: (number, _), .. }) in (mapped.len()..).zip(further) {
            self.service.published.push(Published::Claimed {
                index,
                inner: number.to_string(),
                outer: None,
            });
            if !self.cx.input.reaches_containers {
                // Without a group, balancers open no service port for it.
                if self.service.own["labels"]["HAPROXY_GROUP"] == "external" {
                    self.default_label(format!("HAPROXY_{index}_GROUP"), "");
                }
                mappings.push(json!({"containerPort": number, "hostPort": 0, "servicePort": 0, "protocol": "tcp"}));
            }
        }
        self.service.task["container"]["portMappings"] = mappings.into();
        self.publish_directly(Vec::from_iter(long));
        Ok(())
    }

    /// Warns of each port that the deployed service has in another mode or at another place.
    fn name_changes(&mut self, mapped: &[Port], details: &dyn Fn(&Port) -> Details) -> Result<()> {
        let (Some(old), Some(node)) = (self.deployed(), self.node.at("ports")?) else {
            return Ok(());
        };
        let claims = || old["service"]["ports"]["published"].as_array().into_iter().flatten();
        for (index, port) in mapped.iter().enumerate().filter(|(_, it)| it.protocol == "tcp") {
            let (own, inner) = (&self.service.own, port.inner.0);
            let label = |name: &str| format!("HAPROXY_{index}_{name}");
            let is_read = port.number() == Some(80)
                || ["MODE", "VHOST"].iter().any(|it| !own["labels"][label(it)].is_null())
                || own[DOMAINS].as_array().into_iter().flatten().any(|it| it["port"] == inner);
            let is_same = old["container"]["portMappings"][index]["containerPort"] == inner;
            if is_same && old["labels"][label("MODE")] == "http" && !is_read {
                self.cx.warn(node, Problem::PassesBytes(inner));
            }
            let Some(outer) = port.number() else { continue };
            let is_partner = |it: &Port| {
                it.number() == Some(outer)
                    && it.address.map_or(it.protocol == "udp", |it| it.is_unspecified())
            };
            let is_paired = !Claimed::WEB.contains(&outer) && mapped.iter().any(is_partner);
            let is_alone = mapped.iter().filter(|it| it.number() == Some(outer)).count() == 1;
            let moves = details(port).is_on_machine
                || if port.address.is_some() { is_alone } else { is_paired };
            if moves && claims().any(|it| it["port"] == outer && it["on"] == "balancers") {
                self.cx.warn(node, Problem::MovesToMachine(outer));
            }
        }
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
    fn map(&mut self, index: usize, port: &Port, details: Details) -> Value {
        let Port { inner: (number, _), protocol, .. } = *port;
        self.default_label("HAPROXY_GROUP".to_owned(), "external");
        // Balancers read the requests on port 80 in any case, and pass the bytes of any other unless they are told.
        let is_h2c = details.speaks_h2c && port.number() == Some(80);
        if (details.speaks_http || is_h2c) && port.can_be_http() {
            self.default_label(
                format!("HAPROXY_{index}_MODE"),
                if is_h2c { "h2c" } else { "http" },
            );
        }
        let inner = if protocol == "tcp" { number.to_string() } else { format!("{number}/udp") };
        self.service.published.push(Published::Claimed { index, inner, outer: port.number() });
        json!({"containerPort": number, "hostPort": 0, "servicePort": 0, "protocol": protocol})
    }

    fn default_label(&mut self, label: String, value: &str) {
        let given = &mut self.service.own["labels"][label];
        *given = given.as_str().unwrap_or(value).into();
    }
}
