//! `--default_container_dns`: DNS settings of containers by network.
//!
//! Source: apache/mesos: docs/configuration/agent.md, src/messages/flags.proto (`ContainerDNSInfo`).

use std::collections::BTreeSet;
use std::fmt;
use std::net::IpAddr;
use std::str::FromStr;

use agent_core::{DnsNetwork, NetworkDns};
use serde::Deserialize;

/// Value of the flag.
#[derive(Debug, Clone, Default)]
pub(crate) struct FlagContainerDns {
    text: String,
    networks: Vec<NetworkDns>,
    has_mesos_networks: bool,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Config {
    /// Networks of the Mesos containerizer. They have no effect, because command tasks use the host's network.
    #[serde(default)]
    mesos: Vec<serde_json::Value>,
    #[serde(default)]
    docker: Vec<NetworkConfig>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct NetworkConfig {
    network_mode: Mode,
    network_name: Option<String>,
    dns: Dns,
}

#[derive(Deserialize, Clone, Copy, PartialEq, Eq)]
#[serde(rename_all = "UPPERCASE")]
enum Mode {
    Host,
    Bridge,
    User,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Dns {
    #[serde(default)]
    nameservers: Vec<IpAddr>,
    #[serde(default)]
    search: Vec<String>,
    #[serde(default)]
    options: Vec<String>,
}

impl FlagContainerDns {
    /// Converts the settings to the types that the agent uses.
    pub(crate) fn of_agent(&self) -> Vec<NetworkDns> {
        self.networks.clone()
    }

    pub(super) fn warning(&self) -> Option<String> {
        let warning = "`mesos` in `--default_container_dns` has no effect: commands use the network of the host";
        self.has_mesos_networks.then(|| warning.to_owned())
    }
}

impl FromStr for FlagContainerDns {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let json = super::value::json(text)?;
        let config: Config = serde_json::from_str(&json)
            .map_err(|error| format!("expected a ContainerDNSInfo: {error}"))?;
        let has_mesos_networks = !config.mesos.is_empty();
        let networks =
            config.docker.into_iter().map(to_network_dns).collect::<Result<Vec<_>, _>>()?;
        let mut seen = BTreeSet::new();
        if networks.iter().any(|dns| !seen.insert(dns.network.clone())) {
            return Err("a network is listed twice".to_owned());
        }
        Ok(Self { text: text.to_owned(), networks, has_mesos_networks })
    }
}

fn to_network_dns(config: NetworkConfig) -> Result<NetworkDns, String> {
    let network = match (config.network_mode, config.network_name) {
        (Mode::Host, None) => DnsNetwork::Host,
        (Mode::Bridge, None) => DnsNetwork::Bridge,
        (Mode::User, None) => DnsNetwork::AnyNamed,
        (Mode::User, Some(name)) => DnsNetwork::Named(name),
        (Mode::Host | Mode::Bridge, Some(name)) => {
            return Err(format!(
                "`network_name` is `{name}`, but only the `network_mode` USER may have one"
            ));
        }
    };
    let Dns { nameservers, search, options } = config.dns;
    let servers = nameservers.iter().map(IpAddr::to_string).collect();
    Ok(NetworkDns { network, servers, search, options })
}

impl fmt::Display for FlagContainerDns {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_mesos_format_is_parsed_and_mistakes_are_reported() {
        let text = r#"{"docker": [
            {"network_mode": "BRIDGE", "dns": {"nameservers": ["8.8.8.8", "8.8.4.4"]}},
            {"network_mode": "USER", "network_name": "blue", "dns": {"search": ["a.b"], "options": ["ndots:2"]}},
            {"network_mode": "USER", "dns": {"nameservers": ["::1"]}}]}"#;
        let texts = |all: &[&str]| all.iter().map(|text| (*text).to_owned()).collect::<Vec<_>>();
        let dns = |network, servers: &[&str], search: &[&str], options: &[&str]| NetworkDns {
            network,
            servers: texts(servers),
            search: texts(search),
            options: texts(options),
        };
        let expected = [
            dns(DnsNetwork::Bridge, &["8.8.8.8", "8.8.4.4"], &[], &[]),
            dns(DnsNetwork::Named("blue".to_owned()), &[], &["a.b"], &["ndots:2"]),
            dns(DnsNetwork::AnyNamed, &["::1"], &[], &[]),
        ];
        assert_eq!(text.parse::<FlagContainerDns>().unwrap().of_agent(), expected);
        for (invalid, message) in [
            ("8.8.8.8", "expected a ContainerDNSInfo"),
            (r#"{"docker": [{"network_mode": "CNI", "dns": {}}]}"#, "unknown variant"),
            (r#"{"docker": [{"network_mode": "HOST", "dns": {"nameservers": ["x"]}}]}"#, "invalid"),
            (
                r#"{"docker": [{"network_mode": "HOST", "network_name": "x", "dns": {}}]}"#,
                "`network_name` is `x`",
            ),
            (
                r#"{"docker": [{"network_mode": "HOST", "dns": {}}, {"network_mode": "HOST", "dns": {}}]}"#,
                "twice",
            ),
            ("/no/such/file", "could not read the file"),
        ] {
            let error = invalid.parse::<FlagContainerDns>().unwrap_err();
            assert!(error.contains(message), "{invalid}: {error}");
        }
    }
}
