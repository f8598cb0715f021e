//! `domains`, the hosts in marathon-lb's labels, and the ports to which either can lead.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use wire::domains::{Domain, MAX_PER_APP, Name};
use wire::marathon::PostedApp;

use crate::{Networking, RunSpec, Violations};

const FIELD: &str = "/domains";

/// Reads the member. A name alone stands for a domain with the defaults.
pub(crate) fn parse(posted: &PostedApp, errors: &mut Violations) -> Vec<Domain> {
    let Some(given) = &posted.domains else { return Vec::new() };
    let Some(items) = given.as_array().filter(|it| it.len() <= MAX_PER_APP) else {
        errors.add(FIELD, format!("must be a list of at most {MAX_PER_APP} domains"));
        return Vec::new();
    };
    let read = |(at, item): (usize, &Value)| {
        let domain = match item.as_str() {
            Some(name) => Name::try_from(name.to_owned()).map(Domain::named),
            None => serde_json::from_value(item.clone()).map_err(|it| format!("{it:.300}")),
        };
        domain.map_err(|error| errors.add(format!("{FIELD}({at})"), error)).ok()
    };
    items.iter().enumerate().filter_map(read).collect()
}

pub(crate) fn check(spec: &RunSpec, errors: &mut Violations) {
    let mut names = BTreeSet::new();
    for domain in &spec.domains {
        let error = format!("has {} twice", domain.name);
        errors.forbid(!names.insert(&domain.name), FIELD, error);
        if let Err(error) = spec.check_domain(domain) {
            errors.add(FIELD, error);
        }
    }
}

/// An item of a label `HAPROXY_n_VHOST`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VirtualHost {
    /// The `n`.
    pub index: usize,
    /// In lower case and without dots at its end. It may have a port.
    pub host: String,
}

impl RunSpec {
    /// The member `domains`.
    pub fn domains(&self) -> &[Domain] {
        &self.domains
    }

    pub(crate) fn domains_json(&self) -> Option<Value> {
        (!self.domains.is_empty()).then(|| json!(self.domains))
    }

    /// Every host that a balancer could read from its labels.
    pub fn virtual_hosts(&self) -> impl Iterator<Item = VirtualHost> {
        let lists = self.labels.iter().filter_map(|(label, list)| {
            let digits = label.strip_circumfix("HAPROXY_", "_VHOST")?;
            Some((digits.parse().ok().filter(|it: &usize| it.to_string() == digits)?, list))
        });
        lists.flat_map(|(index, list)| {
            let items = list.split(|it: char| it == ',' || it.is_whitespace());
            let hosts = items.map(|it| it.trim_end_matches('.')).filter(|it| !it.is_empty());
            hosts.map(move |it| VirtualHost { index, host: it.to_ascii_lowercase() })
        })
    }

    /// The ports whose requests balancers can read and pass on: the index of each, and its number in the container.
    pub fn web_ports(&self) -> Vec<(usize, Option<u16>)> {
        let all: Vec<_> = match &self.networking {
            Networking::Host { port_definitions: all, .. } => {
                all.iter().map(|it| (it.protocol, 0, true)).collect()
            }
            Networking::Bridge { port_mappings: all, .. }
            | Networking::Container { port_mappings: all, .. } => {
                // Balancers are not on the cluster's network.
                let is_open = !self.is_attached();
                let port = |it: &crate::PortMapping| {
                    (it.protocol, it.container_port, is_open || it.host_port.is_some())
                };
                all.iter().map(port).collect()
            }
        };
        let closed =
            self.claimed_ports().filter(|it| it.claim.address.is_some() || it.claim.port == 443);
        let closed = BTreeSet::from_iter(closed.map(|it| it.claim.mapping));
        let usable = all.into_iter().enumerate().filter(|(index, (protocol, _, is_reached))| {
            *is_reached && protocol.transports().contains(&"tcp") && !closed.contains(index)
        });
        usable.map(|(index, (_, number, _))| (index, (number != 0).then_some(number))).collect()
    }

    /// The one of [`Self::web_ports`] to which `domain` leads.
    pub fn port_of(&self, domain: &Domain) -> Option<(usize, Option<u16>)> {
        self.web_ports().into_iter().find(|(index, number)| {
            domain.port.is_none_or(|it| Some(it) == *number)
                && domain.port_index.is_none_or(|it| it == *index)
        })
    }

    /// Like [`Self::port_of`], for a domain that may have any flaw.
    ///
    /// # Errors
    /// A sentence that says why it cannot lead to this app.
    pub fn check_domain(&self, domain: &Domain) -> Result<(usize, Option<u16>), String> {
        domain.flaw().map_or(Ok(()), Err)?;
        self.port_of(domain).ok_or_else(|| {
            let (name, id) = (&domain.name, &self.id);
            let offered = self.web_ports().into_iter().map(|(index, number)| {
                number.map_or_else(|| format!("index {index}"), |it| it.to_string())
            });
            match Vec::from_iter(offered).join(", ") {
                all if all.is_empty() => format!(
                    r#"the domain {name} needs a TCP port that load balancers reach, and '{id}' has none; give it a port mapping with "hostPort": 0, or in a compose file `ports`"#
                ),
                all => format!(
                    "the domain {name} names a port that '{id}' lacks, or that load balancers cannot serve; choose one of: {all}"
                ),
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn app(domains: &Value) -> Result<RunSpec, String> {
        let mappings = json!([{"containerPort": 53, "hostPort": 0, "protocol": "udp"}, {"containerPort": 81},
            {"containerPort": 80, "hostPort": 0}, {"containerPort": 82, "hostPort": 0}]);
        let app = json!({"id": "/a", "networks": [{"name": "ekiden"}], "domains": domains,
            "container": {"docker": {"image": "a"}, "portMappings": mappings}});
        RunSpec::parse(serde_json::from_value(app).unwrap()).map_err(|it| it.explained())
    }

    #[test]
    fn domains_find_their_ports_are_stored_and_replace_no_instance() {
        let spec =
            app(&json!(["A.test.", {"name": "b.test/x", "port": 82, "https": "none"}])).unwrap();
        let ports = Vec::from_iter(spec.domains().iter().map(|it| spec.port_of(it)));
        assert_eq!(ports, [Some((2, Some(80))), Some((3, Some(82)))]);
        assert_eq!(RunSpec::restore(&spec.to_record()).unwrap(), spec);
        let without = app(&json!([])).unwrap();
        assert!(spec != without && !spec.is_upgrade_from(&without));
        assert_eq!(spec.copy_as(spec.id(), spec.role()).unwrap().domains(), []);
    }

    #[test]
    fn a_domain_that_cannot_work_is_refused() {
        for (domains, words) in [
            (json!("a.test"), "a list"),
            (json!(["a b"]), "got 'a b'"),
            (json!(["a.test", "A.test"]), "twice"),
            (json!(["*.test"]), "upload one"),
            (json!([{"name": "a.test", "port": 81}]), "one of: 80, 82"),
            (json!([{"name": "a.test", "portIndex": 0}]), "one of: 80, 82"),
            (json!([{"name": "a.test", "port": 80, "portIndex": 2}]), "both"),
            (json!([{"name": "a.test", "tls": true}]), "`tls`"),
        ] {
            let error = app(&domains).unwrap_err();
            assert!(error.contains(words), "{domains}: {error}");
        }
    }
}
