//! The network of a service, and its names there.

mod zones;

use std::collections::BTreeSet;

use serde_json::json;

use super::Reader;
use crate::node::Node;
use crate::{Difference, Problem, Result};

impl Reader<'_, '_> {
    pub(super) fn network(&mut self, name: &str) -> Result<()> {
        let node = self.node;
        self.extra_hosts()?;
        if let Some(mode) = node.at("network_mode")? {
            match mode.text()? {
                "bridge" | "default" | "" => {}
                "host" | "none" => return self.detach(mode),
                other if other.contains(':') && self.cx.is_like_docker => {
                    return self.share_network(mode);
                }
                // It is often a VPN, which the service must not bypass.
                other if other.contains(':') => return Err(mode.place.has(Problem::Unsupported)),
                _ if self.cx.is_like_docker => {}
                _ => self.cx.warn(mode, Problem::NotIsolated),
            }
        }
        self.service.task["networks"] = json!([{"mode": "container", "name": "ekiden"}]);
        self.service.task["container"]["portMappings"] = json!([]);
        if self.cx.is_like_docker {
            self.service.aliases = Some(BTreeSet::new());
            return self.zones(name);
        }
        self.service.differences.extend(self.cx.input.knows_services.then_some(Difference::Zoned));
        self.hosts_file(name)
    }

    /// The former behaviour: the names go into the `/etc/hosts` of all services.
    fn hosts_file(&mut self, name: &str) -> Result<()> {
        let node = self.node;
        let mut names =
            Vec::from_iter(node.at("container_name")?.into_iter().chain(node.at("hostname")?));
        for (_, network) in node.members_at("networks")? {
            names.extend(network.list("aliases")?);
        }
        let mut aliases = BTreeSet::from([name.to_owned()]);
        for name in names.into_iter().filter(|it| it.text() != Ok("")) {
            let is_name =
                |it: &str| it.chars().all(|c| c.is_ascii_alphanumeric() || "_-.".contains(c));
            aliases.insert(name.parsed("my-name", |it| is_name(it).then(|| it.to_owned()))?);
        }
        aliases.remove("localhost");
        self.service.aliases = Some(aliases);
        Ok(())
    }

    fn detach(&mut self, mode: &Node) -> Result<()> {
        if mode.text()? == "none" {
            self.parameter("network", "none");
        } else {
            self.service.stops_first = true;
            self.cx.warn(mode, Problem::NoNames);
        }
        self.service.task["portDefinitions"] = json!([]);
        Ok(())
    }

    fn extra_hosts(&mut self) -> Result<()> {
        for item in self.node.list("extra_hosts")? {
            if let Ok(line) = item.text() {
                self.parameter("add-host", line.replace(['[', ']'], ""));
                continue;
            }
            for (name, addresses) in item.members()? {
                for address in addresses.items() {
                    self.parameter("add-host", format!("{name}:{}", address.text()?));
                }
            }
        }
        Ok(())
    }
}
