//! The DNS records of masters, agents, frameworks and tasks. Names are in lower case and end with a dot.
//!
//! Source: mesosphere/mesos-dns: docs/docs/naming.md, records/generator.go.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};

use model::AppId;
use nameserver::name::{MAX_LABEL, is_valid};
pub(super) use nameserver::name::{parse, text};
use sha1::{Digest as _, Sha1};
use wire::directory::{Entry, Task};

use super::Domain;

const PROTOCOLS: [&str; 2] = ["tcp", "udp"];
/// The name of this server inside its domain.
pub(super) const NAME_SERVER: &str = "ns1";

/// The data of a record.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Data {
    /// A or AAAA.
    Address(IpAddr),
    /// SRV.
    Service { target: String, port: u16 },
}

/// The name of an app's A records in the default domain, such as `nginx.marathon.mesos`.
pub fn app_name(app: &AppId, framework: &str) -> String {
    format!("{}.{}.mesos", label(&app.hostname()), labels(framework))
}

/// Collects DNS records, skipping any whose name is not valid in DNS.
pub(super) struct Records<'a> {
    domain: &'a Domain,
    pub(super) all: BTreeSet<(String, Data)>,
}

impl<'a> Records<'a> {
    pub(super) fn new(domain: &'a Domain) -> Self {
        Self { domain, all: BTreeSet::new() }
    }

    /// The records that can be derived from a directory entry without resolving a host name.
    pub(super) fn of(entry: &Entry, domain: &'a Domain) -> Self {
        let mut records = Self::new(domain);
        match entry {
            Entry::Leader(address) => {
                records.daemon("leader", *address, &PROTOCOLS);
                records.daemon("master", *address, &PROTOCOLS);
            }
            Entry::Agent(address) => records.daemon("slave", *address, &["tcp"]),
            Entry::Framework { .. } => {}
            Entry::Task(task) => {
                records.task(task, &label(task.discovery_name.as_ref().unwrap_or(&task.name)));
                // Compat: the discovery name is also served with its dots intact, so the Marathon app `/a/b` resolves
                // both as `b-a` and as `b.a`.
                if let Some(name) = &task.discovery_name {
                    records.task(task, &name.to_ascii_lowercase());
                }
            }
        }
        records
    }

    pub(super) fn master(&mut self, position: usize, ips: &[IpAddr]) {
        self.addresses("master", ips);
        self.addresses(&format!("master{position}"), ips);
    }

    pub(super) fn scheduler(&mut self, framework: &str, ips: &[IpAddr]) {
        let name = labels(framework);
        // Skip frameworks whose name collides with a reserved name, such as `leader` or `master0`.
        let stem = name.trim_end_matches(|c: char| c.is_ascii_digit());
        if stem != "master" && !["leader", "slave", NAME_SERVER].contains(&name.as_str()) {
            self.addresses(&name, ips);
        }
    }

    fn daemon(&mut self, name: &str, address: SocketAddr, protocols: &[&str]) {
        self.addresses(name, &[address.ip()]);
        for protocol in protocols {
            self.service(&format!("_{name}._{protocol}"), name, address.port());
        }
    }

    fn task(&mut self, task: &Task, name: &str) {
        if !is_valid(name) {
            return;
        }
        let framework = labels(&task.framework);
        let own = format!("{}.{framework}", instance(task, name));
        let on_agent = format!("{own}.slave");
        let ips = reachable_at(task);
        for host in [&format!("{name}.{framework}"), &own] {
            self.addresses(host, ips);
            self.addresses(&format!("{host}.slave"), &[task.agent_ip]);
        }
        let service = |protocol: &str| format!("_{name}._{protocol}.{framework}");
        for service in PROTOCOLS.map(service) {
            for port in &task.host_ports {
                self.service(&format!("{service}.slave"), &on_agent, *port);
                if task.discovery_name.is_none() {
                    self.service(&service, &on_agent, *port);
                }
            }
        }
        for port in &task.discovery_ports {
            let is_mapped = task.host_ports.contains(&port.number) && ips != [task.agent_ip];
            let target = if is_mapped { &on_agent } else { &own };
            let (port_name, protocol) = (label(&port.name), label(&port.protocol));
            let protocols = if protocol.is_empty() { PROTOCOLS.to_vec() } else { vec![&*protocol] };
            for service in protocols.into_iter().map(service) {
                self.service(&service, target, port.number);
                if !port_name.is_empty() {
                    self.service(&format!("_{port_name}.{service}"), target, port.number);
                }
            }
        }
    }

    pub(super) fn addresses(&mut self, name: &str, ips: &[IpAddr]) {
        if let Some(name) = self.absolute(name) {
            self.all.extend(ips.iter().map(|ip| (name.clone(), Data::Address(*ip))));
        }
    }

    fn service(&mut self, name: &str, target: &str, port: u16) {
        if let (Some(name), Some(target)) = (self.absolute(name), self.absolute(target)) {
            self.all.insert((name, Data::Service { target, port }));
        }
    }

    fn absolute(&self, name: &str) -> Option<String> {
        let name = format!("{name}.{}", self.domain);
        is_valid(&name).then(|| name + ".")
    }
}

/// The addresses at which a task can be reached. Returns the agent's address if the task's ports are published on the
/// agent, or if the task has no IP of its own. Otherwise returns the container's addresses.
///
/// Compat: Mesos-DNS always prefers the container's address. It even pairs that address with a host port, although
/// nothing listens there.
fn reachable_at(task: &Task) -> &[IpAddr] {
    let is_published = !task.host_ports.is_empty()
        && task.discovery_ports.iter().all(|port| task.host_ports.contains(&port.number));
    if is_published || task.container_ips.is_empty() {
        std::slice::from_ref(&task.agent_ip)
    } else {
        &task.container_ips
    }
}

/// A unique name for a task, built from three parts: `name`, 25 bits of the task id's SHA-1 (in z-base-32), and the
/// agent's number.
fn instance(task: &Task, name: &str) -> String {
    const DIGITS: &[u8; 32] = b"ybndrfg8ejkmcpqxot1uwisza345h769";
    let hash = Sha1::digest(task.id.as_bytes());
    let bits = u32::from_be_bytes([hash[0], hash[1], hash[2], hash[3]]);
    let digits = [27, 22, 17, 12, 7].map(|shift| char::from(DIGITS[(bits >> shift) as usize % 32]));
    let agent = label(task.agent_id.rsplit('-').next().unwrap_or_default());
    let suffix = format!("-{}-{agent}", String::from_iter(digits));
    let free_chars = MAX_LABEL.saturating_sub(suffix.len());
    let last_label = name.rfind('.').map_or(0, |dot| dot + 1);
    name.chars().take(last_label + free_chars).chain(suffix.chars()).collect()
}

/// Converts arbitrary text to a single DNS label. The result may be empty.
fn label(text: &str) -> String {
    let mut text = text.to_ascii_lowercase().replace(['.', '_'], "-");
    text.retain(|c| c.is_ascii_alphanumeric() || c == '-');
    let text = text.trim_start_matches('-');
    text[..text.len().min(MAX_LABEL)].trim_end_matches('-').to_owned()
}

/// Like [`label`], but keeps the dots.
fn labels(text: &str) -> String {
    text.split('.').map(label).filter(|label| !label.is_empty()).collect::<Vec<_>>().join(".")
}
