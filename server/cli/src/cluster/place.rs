//! Where a cluster is, and how to recognise it.

use std::path::PathBuf;

use anyhow::{Context as _, Result, ensure};
use host::address::{MasterAddress, Server, authority};
use serde::{Deserialize, Serialize};

const MARATHON_PORT: u16 = 8080;
const MASTER_PORT: u16 = 5050;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Place {
    /// Each `HOST:PORT` of Marathon that somebody has named.
    pub(crate) marathon: Vec<String>,
    /// The same for the Mesos master.
    pub(crate) masters: Vec<String>,
    /// The hosts of all masters, as the cluster has named them.
    pub(crate) peers: Vec<String>,
    pub(crate) is_https: bool,
    /// The PEM file to trust in place of the system's authorities.
    pub(crate) authority: Option<PathBuf>,
    pub(crate) ssl_dir: Option<PathBuf>,
}

impl Place {
    pub(crate) fn of_masters(address: &MasterAddress) -> Self {
        let masters = address.addresses();
        Self {
            marathon: on_port(&masters, MARATHON_PORT),
            masters,
            is_https: address.is_https(),
            ..Self::default()
        }
    }

    /// Parses URLs of Marathon, separated by commas. Errors do not repeat them, since they might hold a password.
    pub(crate) fn of_url(text: &str) -> Result<Self> {
        const EXPECTED: &str =
            "expected `https://HOST:8080` or `http://HOST:8080`, without a user or a path";
        let is_https = text.trim().starts_with("https://");
        let parse = |url: &str| {
            let rest = url
                .trim()
                .strip_prefix(if is_https { "https://" } else { "http://" })
                .context(EXPECTED)?;
            let (server, path) = rest.split_once('/').unwrap_or((rest, ""));
            // People copy the address of the console from their browsers.
            ensure!(matches!(path.split('/').next(), Some("" | "ui")), EXPECTED);
            Ok(Server::parse(server, MARATHON_PORT).ok().context(EXPECTED)?.to_string())
        };
        let marathon = text.split(',').map(parse).collect::<Result<Vec<_>>>()?;
        Ok(Self { masters: on_port(&marathon, MASTER_PORT), marathon, is_https, ..Self::default() })
    }

    pub(crate) fn set_master_port(&mut self, port: u16) {
        self.masters = on_port(&self.masters, port);
    }

    pub(crate) fn url(&self) -> String {
        let scheme = if self.is_https { "https" } else { "http" };
        self.marathon.iter().map(|it| format!("{scheme}://{it}")).collect::<Vec<_>>().join(",")
    }

    pub(crate) fn marathon_addresses(&self) -> Vec<String> {
        self.with_peers(&self.marathon)
    }

    pub(crate) fn master_addresses(&self) -> Vec<String> {
        self.with_peers(&self.masters)
    }

    /// Like the consoles, this assumes that all masters use the same ports.
    fn with_peers(&self, named: &[String]) -> Vec<String> {
        let port = named.first().and_then(|it| it.rsplit(':').next()).unwrap_or_default();
        let peers = self.peers.iter().map(|host| authority(host, port));
        named.iter().cloned().chain(peers.filter(|it| !named.contains(it))).collect()
    }
}

pub(super) fn on_port(addresses: &[String], port: u16) -> Vec<String> {
    addresses.iter().filter_map(|it| Some(format!("{}:{port}", it.rsplit_once(':')?.0))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_names_both_ports_of_every_master() {
        let mut place = Place::of_url("https://a:81/ui/apps, https://[::1]").unwrap();
        place.peers = vec!["a".to_owned(), "b".to_owned()];
        assert_eq!(place.marathon_addresses(), ["a:81", "[::1]:8080", "b:81"]);
        assert_eq!(place.master_addresses(), ["a:5050", "[::1]:5050", "b:5050"]);
        for url in ["a", "http://a,https://b", "http://me:secret@a", "http://a/secret"] {
            assert!(!Place::of_url(url).unwrap_err().to_string().contains("secret"));
        }
    }
}
