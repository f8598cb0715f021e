//! Addresses of the masters: `zk://…` URLs and lists of `HOST:PORT`.

use std::fmt;
use std::net::Ipv6Addr;

/// Port of a Mesos master, unless another one is given.
pub const MASTER_PORT: u16 = 5050;
const ZOOKEEPER_PORT: u16 = 2181;
/// Port on which masters talk to each other, unless another one is given.
pub const PEER_PORT: u16 = 2888;

/// A host and a port.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Server {
    /// A name, or an address without brackets.
    pub host: String,
    pub port: u16,
}

impl Server {
    /// Parses `HOST` or `HOST:PORT`.
    pub fn parse(text: &str, default_port: u16) -> Result<Self, String> {
        let invalid = || format!("`{text}` is not a `HOST` or `HOST:PORT`");
        let (host, port) = match text.rsplit_once(':') {
            // An IPv6 address without a port ends with its bracket.
            Some((host, port)) if !text.ends_with(']') => {
                (host, port.parse().map_err(|_| invalid())?)
            }
            Some(_) | None => (text, default_port),
        };
        let host = host.strip_circumfix('[', ']').unwrap_or(host);
        let is_name = (1..=253).contains(&host.len())
            && host.chars().all(|c| c.is_ascii_alphanumeric() || "-._".contains(c));
        if !is_name && host.parse::<Ipv6Addr>().is_err() {
            return Err(invalid());
        }
        Ok(Self { host: host.to_owned(), port })
    }

    fn list(text: &str, default_port: u16) -> Result<Vec<Self>, String> {
        let items = text.split(',').map(str::trim).filter(|item| !item.is_empty());
        let bare = items.map(|item| {
            item.trim_start_matches("http://").trim_start_matches("https://").trim_end_matches('/')
        });
        let servers =
            bare.map(|item| Self::parse(item, default_port)).collect::<Result<Vec<_>, _>>()?;
        if servers.is_empty() { Err("it does not name a server".to_owned()) } else { Ok(servers) }
    }
}

impl fmt::Display for Server {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&authority(&self.host, self.port))
    }
}

/// A URL of the form `zk://HOST:PORT,HOST:PORT/PATH`. The hosts are either the masters' machines or the servers of an
/// external ZooKeeper.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ZkUrl {
    /// The servers as they were written.
    text: String,
    servers: Vec<Server>,
    path: String,
    credentials: Option<Credentials>,
}

/// `USER:PASSWORD`, which is never shown.
#[derive(Clone, PartialEq, Eq)]
struct Credentials(String);

impl fmt::Debug for Credentials {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("***")
    }
}

impl ZkUrl {
    /// Parses a URL; the error says what was expected.
    pub fn parse(text: &str) -> Result<Self, String> {
        let invalid = || "expected a URL such as `zk://10.0.0.1:2181/mesos`".to_owned();
        let rest = text.strip_prefix("zk://").ok_or_else(invalid)?;
        let (credentials, rest) = split_credentials(rest);
        let (text, path) = rest.split_once('/').unwrap_or((rest, ""));
        Ok(Self {
            text: text.to_owned(),
            servers: Server::list(text, ZOOKEEPER_PORT)?,
            path: format!("/{path}"),
            credentials: credentials.map(|text| Credentials(text.to_owned())),
        })
    }

    /// The path in ZooKeeper's canonical form: no trailing slash, except for the root.
    pub fn path(&self) -> &str {
        match self.path.trim_end_matches('/') {
            "" => "/",
            path => path,
        }
    }

    /// `USER:PASSWORD` for the `digest` scheme.
    pub fn credentials(&self) -> Option<&str> {
        self.credentials.as_ref().map(|credentials| credentials.0.as_str())
    }

    pub fn servers(&self) -> &[Server] {
        &self.servers
    }

    /// The same machines with another port.
    pub fn on_port(&self, port: u16) -> impl Iterator<Item = Server> {
        self.servers.iter().map(move |server| Server { host: server.host.clone(), port })
    }

    /// The same servers with another path.
    pub fn with_path(&self, path: &str) -> Self {
        Self { path: path.to_owned(), ..self.clone() }
    }
}

impl fmt::Display for ZkUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "zk://{}{}", self.text, self.path)
    }
}

/// Splits the text after `zk://` into two parts: the credentials, if there are any, and the remainder of the URL.
///
/// A password may contain `@`, so the credentials end at the last `@`.
/// Source: apache/mesos: src/zookeeper/url.hpp (`URL::parse`).
pub fn split_credentials(rest: &str) -> (Option<&str>, &str) {
    match rest.rsplit_once('@') {
        Some((credentials, rest)) => (Some(credentials), rest),
        None => (None, rest),
    }
}

/// Value of `--master`: a list of `HOST:PORT` or `http://HOST:PORT`, or a `zk://` URL.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MasterAddress {
    text: String,
    servers: Vec<Server>,
    url: Option<Box<ZkUrl>>,
}

impl MasterAddress {
    /// Parses the value; the error says what was expected.
    pub fn parse(text: &str) -> Result<Self, String> {
        if text.starts_with("zk://") {
            let url = ZkUrl::parse(text)?;
            // The masters have a built-in ZooKeeper, so assume that the hosts in the URL are the masters. If the URL
            // turns out to name an external ZooKeeper, the masters are looked up in that ZooKeeper later.
            let servers = url.on_port(MASTER_PORT).collect();
            return Ok(Self { text: url.to_string(), servers, url: Some(Box::new(url)) });
        }
        let servers = Server::list(text, MASTER_PORT)
            .map_err(|_| "expected `HOST:PORT` or `zk://HOST:PORT/mesos`")?;
        Ok(Self { text: text.to_owned(), servers, url: None })
    }

    /// The masters on these hosts, with the standard port.
    pub fn of(hosts: impl Iterator<Item = impl ToString>) -> Self {
        let servers: Vec<_> =
            hosts.map(|host| Server { host: host.to_string(), port: MASTER_PORT }).collect();
        Self {
            text: servers.iter().map(Server::to_string).collect::<Vec<_>>().join(","),
            servers,
            url: None,
        }
    }

    /// Whether any address uses `https://`.
    pub fn is_https(&self) -> bool {
        self.text.contains("https://")
    }

    /// The `zk://` URL, if the masters were given as one.
    pub fn url(&self) -> Option<&ZkUrl> {
        self.url.as_deref()
    }

    pub fn servers(&self) -> &[Server] {
        &self.servers
    }

    /// `HOST:PORT` of each master's API; never empty.
    pub fn addresses(&self) -> Vec<String> {
        self.servers.iter().map(Server::to_string).collect()
    }
}

/// `HOST:PORT`, with brackets around an IPv6 address.
pub fn authority(host: &str, port: impl fmt::Display) -> String {
    let host = host.trim_matches(['[', ']']);
    if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
}

impl fmt::Display for MasterAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_form_of_master_address_is_parsed() {
        for (text, address) in [
            ("10.0.0.1:5051", "10.0.0.1:5051"),
            ("master-1", "master-1:5050"),
            ("http://master-1:5050/", "master-1:5050"),
            ("zk://182.48.115.233:2181/mesos", "182.48.115.233:5050"),
            ("zk://user:secret@master-1/mesos", "master-1:5050"),
            ("zk://[::1]:2181/mesos", "[::1]:5050"),
            ("zk://a:2181,b:2181/mesos", "a:5050 b:5050"),
            ("http://a:1/, b,", "a:1 b:5050"),
            ("[::1]", "[::1]:5050"),
        ] {
            assert_eq!(
                MasterAddress::parse(text).unwrap().addresses().join(" "),
                address,
                "{text}"
            );
        }
        for invalid in ["", "zk://", "zk:///mesos", "https://a/b", "a b", ":5050"] {
            assert!(MasterAddress::parse(invalid).is_err(), "{invalid}");
        }
    }

    #[test]
    fn credentials_of_a_url_are_not_shown() {
        let url = ZkUrl::parse("zk://user:secret@master-1:2181/mesos").unwrap();
        assert_eq!(url.to_string(), "zk://master-1:2181/mesos");
        assert_eq!(url.credentials(), Some("user:secret"));
        assert!(!format!("{url:?}").contains("secret"));
        assert_eq!(url.with_path("/marathon").to_string(), "zk://master-1:2181/marathon");
    }
}
