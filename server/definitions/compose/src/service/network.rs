//! The network of a service, and its names there.

mod zones;

use serde_json::json;

use super::Reader;
use crate::node::Node;
use crate::{Problem, Result};

impl Reader<'_, '_> {
    pub(super) fn network(&mut self, name: &str) -> Result<()> {
        let node = self.node;
        self.extra_hosts()?;
        if let Some(mode) = node.at("network_mode")? {
            match mode.text()? {
                "host" | "none" => return self.detach(mode),
                other if other.contains(':') => return self.share_network(mode),
                _ => {}
            }
        }
        self.service.task["networks"] = json!([{"mode": "container", "name": "ekiden"}]);
        self.service.task["container"]["portMappings"] = json!([]);
        self.service.is_attached = true;
        self.zones(name)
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
