//! The host names that a server accepts in requests.
//!
//! A malicious website can point its own DNS name at this machine (DNS rebinding). Browsers then treat the website and
//! this server as the same origin, so the website's scripts can read and change everything on this server. The server
//! therefore accepts only host names that an outside website cannot control.

use std::collections::BTreeSet;
use std::fmt;
use std::net::IpAddr;
use std::str::FromStr;

/// Domain suffixes that cannot be registered publicly.
const PRIVATE_SUFFIXES: [&str; 14] = [
    "consul",
    "corp",
    "home",
    "home.arpa",
    "internal",
    "intranet",
    "lan",
    "local",
    "localdomain",
    "localhost",
    "mesos",
    "private",
    "svc",
    "test",
];

/// One entry of `--allowed_hosts`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum AllowedHost {
    /// `*`: every name.
    Any,
    /// `*.example.com`: every subdomain.
    Below(String),
    /// One name.
    Exact(String),
}

impl AllowedHost {
    fn matches(&self, host: &str) -> bool {
        match self {
            Self::Any => true,
            Self::Below(domain) => is_below(host, domain),
            Self::Exact(name) => host == name,
        }
    }
}

impl FromStr for AllowedHost {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let text = text.trim();
        let (is_domain, name) = match text.strip_prefix("*.") {
            Some(domain) => (true, domain),
            None => (false, text),
        };
        let is_name = |name: &str| {
            !name.is_empty()
                && name.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.'))
        };
        match normalize(name) {
            _ if text == "*" => Ok(Self::Any),
            name if !is_name(&name) => Err(format!(
                "`{text}` is not a host name; names look like `ekiden.example.com` or `*.example.com`, without scheme and port"
            )),
            name if is_domain => Ok(Self::Below(name)),
            name => Ok(Self::Exact(name)),
        }
    }
}

impl fmt::Display for AllowedHost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Any => f.write_str("*"),
            Self::Below(domain) => write!(f, "*.{domain}"),
            Self::Exact(name) => f.write_str(name),
        }
    }
}

/// All host names that a server accepts.
#[derive(Debug, Clone, Default)]
pub(super) struct Names {
    /// This machine's host names and the names in its `/etc/hosts`, in lower case.
    own: BTreeSet<String>,
    /// `--allowed_hosts`.
    allowed: Vec<AllowedHost>,
}

impl Names {
    /// The names of a server that listens on `ip`.
    pub(super) fn new(machine: &Machine, ip: IpAddr, allowed: Vec<AllowedHost>) -> Self {
        Self { own: machine.names(ip), allowed }
    }

    /// Adds one name.
    pub(super) fn add(&mut self, name: &str) {
        self.own.insert(normalize(name));
    }

    /// Whether to accept a request for `host`. An IP address is always accepted, because DNS rebinding attacks work
    /// only with host names.
    pub(super) fn knows(&self, host: &str) -> bool {
        address(host).is_some() || self.knows_name(&normalize(host))
    }

    /// Whether `host` is inside the operator's network, judging by its name or address.
    pub(super) fn is_inside(&self, host: &str) -> bool {
        let name = normalize(host);
        match address(host) {
            Some(address) => is_private(address) || self.own.contains(&name),
            None => self.knows_name(&name),
        }
    }

    /// Whether the operator has listed exactly this name.
    pub(super) fn is_listed(&self, host: &str) -> bool {
        self.allowed.contains(&AllowedHost::Exact(normalize(host)))
    }

    fn knows_name(&self, name: &str) -> bool {
        !name.contains('.')
            || PRIVATE_SUFFIXES.iter().any(|suffix| is_below(name, suffix))
            || self.own.contains(name)
            || self.allowed.iter().any(|allowed| allowed.matches(name))
    }
}

/// The system settings from which a machine's own host names are determined.
#[derive(Debug, Default)]
pub(super) struct Machine {
    pub(super) hostname: String,
    /// Text of `/etc/hosts`.
    pub(super) hosts: String,
    /// Text of `/etc/resolv.conf`.
    pub(super) resolver: String,
}

impl Machine {
    /// Reads this machine's name configuration, skipping unreadable files.
    pub(super) fn this() -> Self {
        let read = |path| std::fs::read_to_string(path).unwrap_or_default();
        Self {
            hostname: read("/proc/sys/kernel/hostname"),
            hosts: read("/etc/hosts"),
            resolver: read("/etc/resolv.conf"),
        }
    }

    fn names(&self, ip: IpAddr) -> BTreeSet<String> {
        let hostname = normalize(self.hostname.trim());
        let lines = |text: &str| -> Vec<Vec<String>> {
            let lines = text.lines().map(|line| line.split('#').next().unwrap_or_default());
            lines.map(|line| line.split_whitespace().map(normalize).collect()).collect()
        };
        let mut names = BTreeSet::new();
        for line in lines(&self.resolver) {
            if let [key, domains @ ..] = line.as_slice()
                && (key == "search" || key == "domain")
            {
                names.extend(domains.iter().map(|domain| format!("{hostname}.{domain}")));
            }
        }
        for line in lines(&self.hosts) {
            let Some((address, aliases)) = line.split_first() else { continue };
            let Ok(address) = address.parse::<IpAddr>() else { continue };
            // Ad-blocking lists in the hosts file map third-party names to loopback, and those names must not count as
            // names of this machine. So a line with a loopback address is accepted only if the line contains our listen
            // address or this machine's host name. An example of the latter is Debian's `127.0.1.1 name.domain name`.
            let is_blocked = address.is_loopback() || address.is_unspecified();
            let is_ours = hostname != "localhost" && aliases.contains(&hostname);
            if !is_blocked || is_ours || (address == ip && !address.is_unspecified()) {
                names.extend(aliases.iter().cloned());
            }
        }
        names.insert(hostname);
        names
    }
}

/// `host` in lower case, without a trailing dot.
fn normalize(host: &str) -> String {
    host.trim_suffix('.').to_ascii_lowercase()
}

fn is_below(name: &str, domain: &str) -> bool {
    name.strip_suffix(domain).is_some_and(|rest| rest.ends_with('.') && rest.len() > 1)
}

/// Parses `host` as an IP address, with or without the brackets of IPv6.
fn address(host: &str) -> Option<IpAddr> {
    host.trim_matches(['[', ']']).parse().ok()
}

pub(crate) fn is_private(address: IpAddr) -> bool {
    match address {
        IpAddr::V4(ip) => ip.is_private() || ip.is_loopback() || ip.is_link_local(),
        IpAddr::V6(ip) => ip.is_unique_local() || ip.is_loopback() || ip.is_unicast_link_local(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(ip: &str, allowed: &str) -> Names {
        let machine = Machine {
            hostname: "node1\n".to_owned(),
            hosts: "127.0.0.1 localhost tracker.example.com # blocked\n\
                    0.0.0.0 ads.example.com\n\
                    127.0.1.1 node1.dc.example.com node1\n\
                    127.0.3.11 dev.example.com\n\
                    10.0.0.9 Balancer.Example.com\n"
                .to_owned(),
            resolver: "nameserver 10.0.0.2\nsearch corp.example.com\n".to_owned(),
        };
        let allowed = allowed.split(',').filter(|text| !text.is_empty());
        let allowed = allowed.map(|text| text.parse().unwrap()).collect();
        Names::new(&machine, ip.parse().unwrap(), allowed)
    }

    #[test]
    fn only_names_that_no_website_can_control_are_accepted_by_default() {
        let names = names("0.0.0.0", "");
        for good in [
            "127.0.0.1",
            "[::1]",
            "203.0.113.7",
            "localhost",
            "MASTER1",
            "marathon.mesos",
            "leader.mesos.",
            "ekiden.local",
            "ip-10-0-0-1.eu-west-1.compute.internal",
            "router.home.arpa",
            "node1.dc.example.com",
            "node1.corp.example.com",
            "balancer.example.com",
        ] {
            assert!(names.knows(good), "{good}");
        }
        for bad in [
            "example.com",
            "127.0.0.1.example.com",
            "localhost.example.com",
            "evilmesos.com",
            "node1.example.com",
            "tracker.example.com",
            "ads.example.com",
            "dev.example.com",
        ] {
            assert!(!names.knows(bad), "{bad}");
        }
    }

    #[test]
    fn hosts_file_names_for_the_listen_address_are_accepted() {
        assert!(names("127.0.3.11", "").knows("dev.example.com"));
        assert!(!names("127.0.3.11", "").knows("tracker.example.com"));
    }

    #[test]
    fn allowed_hosts_adds_names_and_wildcard_domains() {
        let names = names("0.0.0.0", "ekiden.example.org,*.apps.example.org");
        for good in ["ekiden.example.org", "EKIDEN.example.org.", "a.b.apps.example.org"] {
            assert!(names.knows(good), "{good}");
        }
        for bad in ["apps.example.org", "badapps.example.org", ".apps.example.org", "example.org"] {
            assert!(!names.knows(bad), "{bad}");
        }
        assert!(names.is_listed("ekiden.example.org") && !names.is_listed("a.apps.example.org"));
        for entry in ["http://a.example", "a.example:80", "*", "*.", "", "a b"] {
            assert_eq!(entry.parse::<AllowedHost>().is_ok(), entry == "*", "{entry}");
        }
    }
}
