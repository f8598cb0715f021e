//! What a definition asks of the cluster's network.

use overlay::{Ranges, Vip, VipHost};

use crate::{InvalidDefinition, Networking, Protocol, RunSpec, Violations};

/// Every agent on the network has a rule for each VIP of each instance.
const MAX_VIPS: usize = 64;
/// The longest label of a DNS name.
const MAX_LABEL: usize = 63;
/// The agent chooses addresses and names itself, and the engine's would hide them.
const RESERVED_PARAMETERS: [&str; 6] =
    ["ip", "ip6", "net", "network", "net-alias", "network-alias"];

impl RunSpec {
    /// Whether its instances are on the cluster's network.
    pub fn is_attached(&self) -> bool {
        self.network_position() == Some(0)
    }

    /// Its valid VIPs, each after the index and the protocol of its port.
    pub fn vips(&self) -> impl Iterator<Item = (usize, Protocol, Vip)> {
        let all = self.vip_labels();
        all.filter_map(|(index, protocol, _, value)| Some((index, protocol, value.parse().ok()?)))
            .take(MAX_VIPS)
    }

    /// Why some of its VIPs have no effect.
    pub fn vip_problems(&self) -> Vec<String> {
        let invalid = self.vip_labels().filter_map(|(index, _, name, value)| {
            Some(format!(
                "the label {name} of port {index} {}, got '{value}'",
                value.parse::<Vip>().err()?
            ))
        });
        let count = self.vip_labels().count();
        let excess = (count > MAX_VIPS)
            .then(|| format!("there can be at most {MAX_VIPS} VIPs, got {count}"));
        invalid.take(MAX_VIPS).chain(excess).collect()
    }

    /// What is wrong if a VIP has an address of these ranges.
    pub fn vip_collision(&self, ranges: Ranges) -> Option<String> {
        let (.., vip) = self
            .vips()
            .find(|(.., it)| matches!(it.host, VipHost::Address(own) if ranges.contains(own)))?;
        Some(format!(
            "the VIP {} is one of the network's own addresses; choose another",
            vip.service().name()
        ))
    }

    /// Refuses what could not work on the network. A stored definition may be from before the name had this meaning.
    pub(super) fn check_network(self) -> Result<Self, InvalidDefinition> {
        let Some(position) = self.network_position() else { return Ok(self) };
        let mut errors = Violations::default();
        errors.forbid(position > 0, "/networks", "the network ekiden must be the first");
        self.vip_problems().into_iter().for_each(|it| errors.add("/", it));
        let longest = self.id.hostname().split('.').map(str::len).max().unwrap_or_default();
        let error = format!(
            "on the network ekiden, each part must have at most {MAX_LABEL} characters, got {longest}"
        );
        errors.forbid(longest > MAX_LABEL, "/id", error);
        for (at, it) in self.workload().image().iter().flat_map(|it| &it.parameters).enumerate() {
            let error = format!("'{}' cannot be used on the network ekiden; remove it", it.key);
            errors.forbid(
                RESERVED_PARAMETERS.contains(&&*it.key),
                format!("/container/docker/parameters({at})"),
                error,
            );
        }
        let is_balanced = self.labels.keys().any(|it| it.starts_with("HAPROXY_"));
        let is_published =
            self.networking.port_mappings().into_iter().flatten().any(|it| it.host_port.is_some());
        let error = r#"load balancers are not on the network ekiden; add "hostPort": 0 to the ports that they serve"#;
        errors.forbid(is_balanced && !is_published, "/labels", error);
        errors.or_invalid()?;
        Ok(self)
    }

    fn network_position(&self) -> Option<usize> {
        let Networking::Container { networks, .. } = &self.networking else { return None };
        networks.iter().position(|it| it.name == overlay::NAME)
    }

    fn vip_labels(&self) -> impl Iterator<Item = (usize, Protocol, &String, &String)> {
        let ports: Vec<_> = match &self.networking {
            Networking::Host { port_definitions: all, .. } => {
                all.iter().map(|it| (it.protocol, &it.labels)).collect()
            }
            Networking::Bridge { port_mappings: all, .. }
            | Networking::Container { port_mappings: all, .. } => {
                all.iter().map(|it| (it.protocol, &it.labels)).collect()
            }
        };
        ports.into_iter().enumerate().flat_map(|(index, (protocol, labels))| {
            let vips = labels.iter().filter(|(name, _)| Vip::is_label(name));
            vips.map(move |(name, value)| (index, protocol, name, value))
        })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, from_value, json};

    use super::*;

    #[test]
    fn what_cannot_work_on_the_network_is_refused_but_still_loads() {
        let docker =
            |key| json!({"docker": {"image": "a", "parameters": [{"key": key, "value": "b"}]}});
        let cases = [
            ("id", json!("a".repeat(64)), "at most 63"),
            ("labels", json!({"HAPROXY_GROUP": "external"}), "hostPort"),
            ("container", docker("network-alias"), "'network-alias' cannot"),
            (
                "container",
                json!({"type": "MESOS", "portMappings": [{"labels": {"VIP_0": "/db"}}]}),
                "VIP_0 of port 0",
            ),
            ("networks", json!([{"name": "blue"}, {"name": "ekiden"}]), "must be the first"),
        ];
        for (field, value, words) in cases {
            let mut app = json!({"id": "/a", "cmd": "a", "networks": [{"name": "ekiden"}]});
            app[field] = value;
            let parse = |app: &Value| RunSpec::parse(from_value(app.clone()).unwrap());
            assert!(format!("{:?}", parse(&app).unwrap_err()).contains(words), "{app}");
            RunSpec::restore(app.to_string().as_bytes()).unwrap();
            app["networks"] = json!([{"name": "blue"}]);
            parse(&app).unwrap();
        }
    }
}
