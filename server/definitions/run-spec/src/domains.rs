//! `domains`, the hosts in marathon-lb's labels, and the ports to which either can lead.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use sha_crypt::{PasswordHasher as _, ShaCrypt};
use sha2::{Digest as _, Sha256};
use wire::domains::{Domain, MAX_PER_APP, Name, is_quick_hash};
use wire::marathon::PostedApp;

use crate::{Networking, RunSpec, Violations};

const FIELD: &str = "/domains";
/// The time for a hash grows with the square of this.
const MAX_PASSWORD: usize = 128;
/// They make the 16 characters that crypt(3) reads.
const SALT_BYTES: usize = 12;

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
        for name in domain.names() {
            let error = format!("has {name} twice");
            errors.forbid(!names.insert(name), FIELD, error);
        }
        if let Err(error) = spec.check_domain(domain) {
            errors.add(FIELD, error);
        }
    }
}

/// The setting `password` of `domain`, unless the password is empty or too long. A hash is taken as it is.
///
/// The salt follows from the domain and the user, so that the same file always gives the same definition.
pub fn hashed_login(domain: &Name, user: &str, password: &str) -> Option<String> {
    if password.starts_with('$') && is_quick_hash(password) {
        return Some(format!("{user}:{password}"));
    }
    let password = Some(password).filter(|it| (1..=MAX_PASSWORD).contains(&it.len()))?;
    let salt = Sha256::digest(format!("{domain} {user}"));
    let hash = ShaCrypt::SHA512.hash_password_with_salt(password.as_bytes(), &salt[..SALT_BYTES]);
    Some(format!("{user}:{}", hash.ok()?.as_str()))
}

/// A port to which a domain leads.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WebPort {
    /// One of [`RunSpec::web_ports`]: its index, and its number in the container.
    Declared(usize, Option<u16>),
    /// Any other of a container on the cluster's network. It is open on no machine.
    Undeclared(u16),
}

impl WebPort {
    /// Its number in the container, if it has one of its own.
    pub fn number(self) -> Option<u16> {
        match self {
            Self::Declared(_, number) => number,
            Self::Undeclared(number) => Some(number),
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
                // On the cluster's network, a mapping without a host port gives a domain nothing.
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

    /// The port to which `domain` leads.
    pub fn port_of(&self, domain: &Domain) -> Option<WebPort> {
        let is_meant = |index: usize, number: Option<u16>| {
            domain.port.is_none_or(|it| Some(it) == number)
                && domain.port_index.is_none_or(|it| it == index)
        };
        let declared = self.web_ports().into_iter().find(|it| is_meant(it.0, it.1));
        declared.map(|(index, number)| WebPort::Declared(index, number)).or_else(|| {
            let mappings = self.networking.port_mappings().into_iter().flatten().enumerate();
            let mut tcp = mappings.filter(|(_, it)| it.protocol.transports().contains(&"tcp"));
            let mapped = tcp.find(|(index, it)| is_meant(*index, Some(it.container_port)));
            let usual =
                self.domains.iter().find_map(|it| it.port).filter(|_| domain.port_index.is_none());
            let number = domain.port.or(mapped.map(|(_, it)| it.container_port)).or(usual);
            number.filter(|it| *it != 0 && self.is_attached()).map(WebPort::Undeclared)
        })
    }

    /// The ports of its container that must accept connections before a new instance relieves an old one: those of its own
    /// domains and of `added` ones, or else the first that it publishes. A check of its own has the say in their place.
    pub fn entry_ports(&self, added: &[Domain]) -> Vec<u16> {
        let is_checked = !self.health_checks().is_empty() || self.readiness_check().is_some();
        if is_checked || self.service().is_none() || !self.is_attached() {
            return Vec::new();
        }
        self.container_ports(added)
    }

    /// The ports that must accept connections before an instance gets the requests that have waited for it. On the network of
    /// its machine, they are among its `host_ports`.
    pub fn waking_ports(&self, added: &[Domain], host_ports: &[u16]) -> Vec<u16> {
        if !matches!(self.networking, Networking::Host { .. }) {
            return if self.is_attached() { self.container_ports(added) } else { Vec::new() };
        }
        let led_to = self.domains.iter().chain(added).filter_map(|it| match self.port_of(it)? {
            WebPort::Declared(index, _) => Some(index),
            WebPort::Undeclared(_) => None,
        });
        let mut indexes = BTreeSet::from_iter(led_to);
        indexes.extend(self.web_ports().first().map(|it| it.0).filter(|_| indexes.is_empty()));
        indexes.into_iter().filter_map(|it| host_ports.get(it).copied()).collect()
    }

    fn container_ports(&self, added: &[Domain]) -> Vec<u16> {
        let ports = self.domains.iter().chain(added).filter_map(|it| self.port_of(it)?.number());
        let ports = BTreeSet::from_iter(ports);
        let first = self.published_ports().next().filter(|_| ports.is_empty());
        ports.into_iter().chain(first).collect()
    }

    /// The TCP ports of its container that have a host port.
    pub fn published_ports(&self) -> impl Iterator<Item = u16> {
        let mappings = self.networking.port_mappings().into_iter().flatten();
        let published = mappings
            .filter(|it| it.host_port.is_some() && it.protocol.transports().contains(&"tcp"));
        published.map(|it| it.container_port).filter(|it| *it != 0)
    }

    /// Like [`Self::port_of`], for a domain that may have any flaw.
    ///
    /// # Errors
    /// A sentence that says why it cannot lead to this app.
    pub fn check_domain(&self, domain: &Domain) -> Result<WebPort, String> {
        domain.flaw().map_or(Ok(()), Err)?;
        self.port_of(domain).ok_or_else(|| {
            let (name, id) = (&domain.name, &self.id);
            let offered = self.web_ports().into_iter().map(|(index, number)| {
                number.map_or_else(|| format!("index {index}"), |it| it.to_string())
            });
            match Vec::from_iter(offered).join(", ") {
                _ if self.is_attached() => format!(
                    "the domain {name} needs the TCP port on which '{id}' listens; name it, such as with --port 8080"
                ),
                all if all.is_empty() => format!(
                    r#"the domain {name} needs a TCP port that load balancers reach, and '{id}' has none; give it a port mapping with "hostPort": 0"#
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
            app(&json!(["A.test.", {"name": "b.test/x", "port": 82, "https": "none"}, {"name": "*.test", "port": 99}])).unwrap();
        let ports = Vec::from_iter(spec.domains().iter().map(|it| spec.port_of(it)));
        assert_eq!(
            ports,
            [
                WebPort::Declared(2, Some(80)),
                WebPort::Declared(3, Some(82)),
                WebPort::Undeclared(99)
            ]
            .map(Some)
        );
        assert_eq!(RunSpec::restore(&spec.to_record()).unwrap(), spec);
        let without = app(&json!([])).unwrap();
        assert!(spec != without && !spec.is_upgrade_from(&without));
        assert_eq!(spec.copy_as(spec.id(), spec.role()).unwrap().domains(), []);
    }

    #[test]
    fn a_password_always_gives_the_same_hash_for_one_domain_and_another_for_the_next() {
        let hashed =
            |domain, password: &str| hashed_login(&Name::parse(domain).unwrap(), "ann", password);
        let login = hashed("a.test", "tiger").unwrap();
        assert!(login.starts_with("ann:$6$") && !login.contains("tiger"), "{login}");
        assert_eq!(
            [hashed("a.test", "tiger"), hashed("b.test", &login[4..])],
            [Some(login.clone()), Some(login.clone())]
        );
        assert_ne!(hashed("b.test", "tiger"), Some(login));
        assert_eq!([hashed("a.test", ""), hashed("a.test", &"x".repeat(129))], [None, None]);
    }

    #[test]
    fn a_domain_that_cannot_work_is_refused() {
        for (domains, words) in [
            (json!("a.test"), "a list"),
            (json!(["a b"]), "got 'a b'"),
            (json!(["a.test", "A.test"]), "twice"),
            (json!(["a.test", {"name": "b.test", "settings": {"aliases": ["a.test"]}}]), "twice"),
            (
                json!([{"name": "a.test", "settings": {"password": "ann:plain"}}]),
                "`password` must be",
            ),
            (json!([{"name": "a.test", "port": 0}]), "--port 8080"),
            (json!([{"name": "a.test", "portIndex": 0}]), "--port 8080"),
            (json!([{"name": "a.test", "port": 80, "portIndex": 2}]), "both"),
            (json!([{"name": "a.test", "tls": true}]), "`tls`"),
        ] {
            let error = app(&domains).unwrap_err();
            assert!(error.contains(words), "{domains}: {error}");
        }
    }
}
