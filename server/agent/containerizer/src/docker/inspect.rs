//! The engine's description of a container, both verbatim and parsed.
//!
//! Frameworks receive the description unchanged (`TaskStatus.data`), so it is not passed through types that would
//! drop unknown fields. Only the few fields that are needed here are parsed.

use std::collections::BTreeMap;

use agent_core::container::{Exit, Inspection};
use bytes::Bytes;
use http::{Method, StatusCode};
use model::Timestamp;
use serde::Deserialize;
use serde::de::IgnoredAny;

use super::resize::CurrentLimits;
use super::{Docker, log};
use crate::Error;
use crate::usage::{Location, is_in_another_network};

/// The container state and settings that determine how its output is copied.
pub(super) struct OutputState {
    pub(super) has_ended: bool,
    pub(super) has_terminal: bool,
    pub(super) log: log::LogCoverage,
    pub(super) is_log_unlimited: bool,
    pub(super) is_one_off: bool,
}

/// Details of a created container that are needed to start it.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct CreatedContainer {
    pub(super) has_started: bool,
    pub(super) has_terminal: bool,
    pub(super) is_one_off: bool,
    /// Number of published ports.
    pub(super) ports: u32,
}

/// The parts of a container's description that are used here.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Described {
    #[serde(default)]
    id: String,
    state: DescribedState,
    #[serde(default)]
    config: DescribedConfig,
    #[serde(default)]
    host_config: DescribedHost,
    #[serde(default)]
    network_settings: DescribedNetworks,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct DescribedState {
    #[serde(default)]
    status: String,
    #[serde(default)]
    pid: u32,
    #[serde(default)]
    exit_code: i64,
    #[serde(default, rename = "OOMKilled")]
    out_of_memory: bool,
    #[serde(default)]
    finished_at: String,
}

impl DescribedState {
    fn has_ended(&self) -> bool {
        matches!(self.status.as_str(), "exited" | "dead" | "removing")
    }

    /// When the container ended. For a container that has never ended, the engine reports a date in the year 1.
    fn end(&self) -> Option<Timestamp> {
        let end = Timestamp::parse(&self.finished_at).ok().filter(|_| self.has_ended());
        end.filter(|end| end.as_millis() > 0)
    }
}

#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct DescribedConfig {
    #[serde(default)]
    labels: Option<BTreeMap<String, String>>,
    #[serde(default)]
    tty: bool,
    /// Only one-off containers have it.
    #[serde(default)]
    stdin_once: bool,
}

#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct DescribedHost {
    #[serde(default)]
    network_mode: String,
    #[serde(default)]
    log_config: DescribedLog,
    #[serde(default)]
    port_bindings: Option<BTreeMap<String, Option<Vec<IgnoredAny>>>>,
    #[serde(flatten)]
    limits: CurrentLimits,
}

#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct DescribedLog {
    #[serde(default, rename = "Type")]
    driver: String,
    #[serde(default)]
    config: Option<BTreeMap<String, String>>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct DescribedNetworks {
    #[serde(default)]
    networks: Option<BTreeMap<String, DescribedEndpoint>>,
}

impl DescribedNetworks {
    fn addresses(self) -> Vec<String> {
        let endpoints = self.networks.unwrap_or_default().into_values();
        endpoints
            .flat_map(|it| [it.ip_address, it.ipv6_address])
            .filter(|it| !it.is_empty())
            .collect()
    }
}

#[derive(Debug, Default, Deserialize)]
struct DescribedEndpoint {
    #[serde(default, rename = "IPAddress")]
    ip_address: String,
    #[serde(default, rename = "GlobalIPv6Address")]
    ipv6_address: String,
}

impl Docker {
    pub(super) async fn inspect_container(&self, name: &str) -> Result<Inspection, Error> {
        let (json, described) = self.describe(name).await?;
        let addresses = described.network_settings.addresses();
        Ok(Inspection { json: format!("[{}]", json.trim()), addresses })
    }

    pub(super) async fn labels(&self, name: &str) -> Result<BTreeMap<String, String>, Error> {
        let (_, described) = self.describe(name).await?;
        Ok(described.config.labels.unwrap_or_default())
    }

    /// The container's main process and cgroups; `None` unless the container is running and the agent can see its
    /// processes.
    pub(crate) async fn locate(&self, name: &str) -> Result<Option<Location>, Error> {
        let (_, Described { id, state, host_config, .. }) = self.describe(name).await?;
        let mode = host_config.network_mode;
        let has_own_network = match mode.as_str() {
            "host" => false,
            shared if shared.starts_with("container:") => is_in_another_network(state.pid),
            _ => true,
        };
        Ok(Location::of_container(&id, state.pid, has_own_network))
    }

    /// Returns the container's process id; `None` if the container is not running or uses the host's network.
    pub(super) async fn process(&self, name: &str) -> Result<Option<u32>, Error> {
        let (_, described) = self.describe(name).await?;
        let is_own = described.host_config.network_mode != "host" && described.state.pid != 0;
        Ok(is_own.then_some(described.state.pid))
    }

    /// The container's main process, or 0.
    pub(super) async fn pid(&self, name: &str) -> Result<u32, Error> {
        Ok(self.describe(name).await?.1.state.pid)
    }

    /// The addresses of a container, or of the one whose network it shares.
    pub(super) async fn addresses(&self, name: &str) -> Result<Vec<String>, Error> {
        let (_, described) = self.describe(name).await?;
        match described.host_config.network_mode.strip_prefix("container:") {
            Some(holder) => Ok(self.inspect_container(holder).await?.addresses),
            None => Ok(described.network_settings.addresses()),
        }
    }

    /// Reads the details needed to start a container that may have been created before the agent restarted.
    pub(super) async fn inspect_created(&self, name: &str) -> Result<CreatedContainer, Error> {
        let (_, Described { state, config, host_config, .. }) = self.describe(name).await?;
        let bindings = host_config.port_bindings.unwrap_or_default();
        let ports: usize = bindings.values().flatten().map(Vec::len).sum();
        Ok(CreatedContainer {
            has_started: state.status != "created",
            has_terminal: config.tty,
            is_one_off: config.stdin_once,
            ports: u32::try_from(ports).unwrap_or(u32::MAX),
        })
    }

    pub(super) async fn output_state(&self, name: &str) -> Result<OutputState, Error> {
        let (_, Described { state, config, host_config, .. }) = self.describe(name).await?;
        let DescribedLog { driver, config: options } = host_config.log_config;
        Ok(OutputState {
            has_ended: state.has_ended(),
            has_terminal: config.tty,
            is_one_off: config.stdin_once,
            is_log_unlimited: options.as_ref().is_some_and(log::is_unlimited),
            log: log::kept(&driver, &options.unwrap_or_default()),
        })
    }

    /// The container's limits; `None` if the container has ended or is unknown.
    pub(super) async fn limits(&self, name: &str) -> Result<Option<CurrentLimits>, Error> {
        match self.describe(name).await {
            Ok((_, Described { state, host_config, .. })) => {
                Ok((!state.has_ended()).then_some(host_config.limits))
            }
            Err(Error::UnknownContainer { .. }) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// How the container ended; `None` if it has not.
    pub(super) async fn exit(&self, name: &str) -> Result<Option<Exit>, Error> {
        let (_, Described { state, .. }) = self.describe(name).await?;
        Ok(state.has_ended().then_some(Exit::Exited {
            status: state.exit_code,
            out_of_memory: state.out_of_memory,
        }))
    }

    /// When the container ended; `None` if it has not.
    pub(super) async fn end(&self, name: &str) -> Result<Option<Timestamp>, Error> {
        let (_, Described { state, .. }) = self.describe(name).await?;
        Ok(state.end())
    }

    async fn describe(&self, name: &str) -> Result<(String, Described), Error> {
        let operation = format!("inspect container `{name}`");
        let path = format!("/containers/{name}/json");
        let (status, body) =
            self.send_versioned(&operation, Method::GET, &path, Bytes::new()).await?;
        if status == StatusCode::NOT_FOUND {
            return Err(Error::UnknownContainer { name: name.to_owned() });
        }
        if !status.is_success() {
            return Err(self.refused(&operation, status, &body));
        }
        let malformed =
            |message: String| Error::Malformed { operation: operation.clone(), message };
        let text = String::from_utf8(body.into()).map_err(|error| malformed(error.to_string()))?;
        let described =
            serde_json::from_str(&text).map_err(|error| malformed(error.to_string()))?;
        Ok((text, described))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_exited_container_has_an_end_time() {
        let end = |status: &str, finished_at: &str| {
            let text = format!(r#"{{"Status":"{status}","FinishedAt":"{finished_at}"}}"#);
            serde_json::from_str::<DescribedState>(&text).unwrap().end()
        };
        let time = "2026-11-29T05:45:00.123456789Z";
        assert_eq!(end("exited", time).unwrap().to_string(), "2026-11-29T05:45:00.123Z");
        // A restarted container still reports the end time of its previous run, which must be ignored.
        assert_eq!(end("running", time), None);
        assert_eq!(end("exited", "0001-01-01T00:00:00Z"), None);
        assert_eq!(end("exited", ""), None);
    }

    #[test]
    fn unknown_fields_in_a_description_are_ignored() {
        let text = r#"{"Id":"b35f","New":1,"State":{"Status":"exited","ExitCode":137,"OOMKilled":true,"X":null},
            "Config":{"Labels":null},"NetworkSettings":{"Networks":{"bridge":{"IPAddress":"172.17.0.2","GlobalIPv6Address":""}}}}"#;
        let described: Described = serde_json::from_str(text).unwrap();
        assert_eq!(described.state.exit_code, 137);
        assert!(described.state.out_of_memory);
        assert_eq!(described.network_settings.networks.unwrap()["bridge"].ip_address, "172.17.0.2");
    }
}
