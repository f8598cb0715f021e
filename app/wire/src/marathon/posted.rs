//! An app definition or update as sent by clients, in the current and in older formats.
//!
//! As in Marathon, every member is optional, `null` counts as absent, and unknown members are ignored. Members that
//! Marathon defines but Ekiden does not implement yet are kept as raw JSON, so that validation can report them instead
//! of silently dropping them.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::check::PostedCheck;
use super::fetch::PostedFetch;
use super::health::{PostedHealthCheck, PostedReadinessCheck};
use super::number::whole;

/// Body of `POST /v2/apps` and `PUT /v2/apps/{id}`, and an element of the body of `PUT /v2/apps`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PostedApp {
    /// App id. A relative id is resolved against `/`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
    /// Shell command; cannot be combined with `args`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cmd: Option<String>,
    /// Arguments for the image's entrypoint.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub args: Option<Vec<String>>,
    /// Number of CPUs, 1 by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cpus: Option<f64>,
    /// Memory in MiB, 128 by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub mem: Option<f64>,
    /// Disk in MiB, 0 by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub disk: Option<f64>,
    /// Number of GPUs, 0 by default.
    #[serde(deserialize_with = "whole", skip_serializing_if = "Option::is_none")]
    pub gpus: Option<i64>,
    /// Desired number of instances, 1 by default.
    #[serde(deserialize_with = "whole", skip_serializing_if = "Option::is_none")]
    pub instances: Option<i64>,
    /// Path of a custom executor. `""` and `//cmd` stand for the built-in one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub executor: Option<String>,
    /// Resources of a custom executor.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub executor_resources: Option<Value>,
    /// Constraints, each as `[field, operator]` or `[field, operator, value]`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub constraints: Option<Vec<Vec<String>>>,
    /// Container, of type DOCKER by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub container: Option<PostedContainer>,
    /// Networks in the format of Marathon 1.5 and later.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub networks: Option<Vec<PostedNetwork>>,
    /// Ports of an app that uses host networking.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub port_definitions: Option<Vec<PostedPortDefinition>>,
    /// Deprecated form of `portDefinitions`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ports: Option<Vec<i64>>,
    /// Whether the ports in the port definitions must be used as the host ports.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub require_ports: Option<bool>,
    /// Deprecated form of `networks`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ip_address: Option<PostedIpAddress>,
    /// Environment variables. Each value is a string or `{"secret": name}`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub env: Option<BTreeMap<String, Value>>,
    /// Secrets by name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub secrets: Option<Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub labels: Option<BTreeMap<String, String>>,
    /// Operating system user that runs the tasks.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// Files to fetch into the sandbox.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub fetch: Option<Vec<PostedFetch>>,
    /// The text of each config file, by its path. One of the [`additions`](super::additions).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub config_files: Option<BTreeMap<String, String>>,
    /// `mode`, `uid` and `gid` of config and secret files, by their paths. One of the [`additions`](super::additions).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub file_permissions: Option<Value>,
    /// Whether every agent that meets the constraints runs one instance. One of the [`additions`](super::additions).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub on_every_agent: Option<bool>,
    /// How it behaves as a service of a project. One of the [`additions`](super::additions).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub service: Option<Value>,
    /// The bounds and the target with which it scales itself. One of the [`additions`](super::additions).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub autoscale: Option<Value>,
    /// The names under which load balancers serve it. One of the [`additions`](super::additions).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub domains: Option<Value>,
    /// Deprecated form of `fetch`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub uris: Option<Vec<String>>,
    /// Artifact store of Marathon 1.4.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub store_urls: Option<Value>,
    /// Health checks.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub health_checks: Option<Vec<PostedHealthCheck>>,
    /// A check that the agent runs. Unlike the result of a health check, the result of this check is for information
    /// only.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub check: Option<PostedCheck>,
    /// Readiness checks.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub readiness_checks: Option<Vec<PostedReadinessCheck>>,
    /// Apps or groups that must be running first.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dependencies: Option<Vec<String>>,
    /// How many instances keep running during an update.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub upgrade_strategy: Option<PostedUpgradeStrategy>,
    /// Back-off delay in seconds after the first failure, 1 by default.
    #[serde(deserialize_with = "whole", skip_serializing_if = "Option::is_none")]
    pub backoff_seconds: Option<i64>,
    /// Factor by which the delay grows after each failure, 1.15 by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub backoff_factor: Option<f64>,
    /// Maximum back-off delay in seconds, 300 by default.
    #[serde(deserialize_with = "whole", skip_serializing_if = "Option::is_none")]
    pub max_launch_delay_seconds: Option<i64>,
    /// Time between SIGTERM and SIGKILL.
    #[serde(deserialize_with = "whole", skip_serializing_if = "Option::is_none")]
    pub task_kill_grace_period_seconds: Option<i64>,
    /// `YOUNGEST_FIRST` or `OLDEST_FIRST`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kill_selection: Option<String>,
    /// What happens to instances on an unreachable agent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unreachable_strategy: Option<PostedUnreachableStrategy>,
    /// Roles whose resources may be used.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub accepted_resource_roles: Option<Vec<String>>,
    /// Mesos role.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub role: Option<String>,
    /// Deprecated. Allowed beside persistent volumes, where it has no effect.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub residency: Option<Value>,
    /// Upper limits on a task's CPU and memory use, which may be above the requested amounts.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub resource_limits: Option<Value>,
    /// Whether to attach a terminal.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tty: Option<bool>,
    /// The version to roll back to. It applies only in a PUT whose body contains nothing but `version` and, optionally,
    /// `id`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
    /// Set by the server and ignored in requests.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub version_info: Option<Value>,
}

/// `container` in requests.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PostedContainer {
    /// `DOCKER` (default) or `MESOS`.
    #[serde(rename = "type", skip_serializing_if = "Option::is_none")]
    pub kind: Option<String>,
    /// Image and Docker options.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub docker: Option<PostedDocker>,
    /// Volumes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub volumes: Option<Vec<PostedVolume>>,
    /// Port mappings in the format of Marathon 1.5 and later.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub port_mappings: Option<Vec<PostedPortMapping>>,
    /// Seccomp and IPC options, for type MESOS.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub linux_info: Option<super::LinuxInfo>,
}

/// `container.docker` in requests.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PostedDocker {
    /// Image reference.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub image: Option<String>,
    /// Network in the format of Marathon 1.4: `BRIDGE`, `HOST`, `USER`, `NONE`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub network: Option<String>,
    /// Port mappings in the format of Marathon 1.4.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub port_mappings: Option<Vec<PostedPortMapping>>,
    /// Whether to pull the image even if it is present.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub force_pull_image: Option<bool>,
    /// Whether to run the container privileged.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub privileged: Option<bool>,
    /// Options of `docker run`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub parameters: Option<Vec<PostedParameter>>,
    /// The secret with the registry's credentials, `{"secret": name}`, for type MESOS.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pull_config: Option<Value>,
    /// Registry credentials in the format of Marathon 1.4, which later versions refuse.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub credential: Option<Value>,
}

/// An element of `container.volumes` in requests.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PostedVolume {
    /// Mount point in the container; a relative path refers to the sandbox.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub container_path: Option<String>,
    /// File or folder on the host; a relative path refers to the sandbox.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub host_path: Option<String>,
    /// `RO` or `RW`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub mode: Option<String>,
    /// A volume on the agent's disk, with which the instance stays.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub persistent: Option<super::PersistentVolume>,
    /// A volume of a Docker volume driver.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub external: Option<super::ExternalVolume>,
    /// For a secret volume, the name of the secret to mount as a file.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub secret: Option<Value>,
}

/// An element of `container.docker.parameters` in requests.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct PostedParameter {
    /// The long name of a `docker run` option, without the leading dashes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// Value of the option.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
}

/// `ipAddress` in requests: the container network in the format of Marathon 1.4.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PostedIpAddress {
    /// Name of the network.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub network_name: Option<String>,
    /// Labels of the network.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub labels: Option<BTreeMap<String, String>>,
    /// Groups for network isolators; not implemented.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub groups: Option<Value>,
    /// Ports of a MESOS container, as `{"ports": [{"number", "name", "protocol"}]}`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub discovery: Option<Value>,
}

/// An element of `portMappings` in requests.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PostedPortMapping {
    /// Port inside the container; 0 means the same as the host port.
    #[serde(deserialize_with = "whole", skip_serializing_if = "Option::is_none")]
    pub container_port: Option<i64>,
    /// Port on the agent; 0 means any port from the offer.
    #[serde(deserialize_with = "whole", skip_serializing_if = "Option::is_none")]
    pub host_port: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub labels: Option<BTreeMap<String, String>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// `tcp`, `udp` or `udp,tcp`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub protocol: Option<String>,
    /// Port number for load balancers, unique in the cluster; 0 means that Marathon assigns one.
    #[serde(deserialize_with = "whole", skip_serializing_if = "Option::is_none")]
    pub service_port: Option<i64>,
    /// Container networks to which the mapping applies.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub network_names: Option<Vec<String>>,
}

/// An element of `portDefinitions` in requests.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PostedPortDefinition {
    /// Service port; with `requirePorts`, also the host port. 0 lets Marathon assign the port.
    #[serde(deserialize_with = "whole", skip_serializing_if = "Option::is_none")]
    pub port: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub labels: Option<BTreeMap<String, String>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// `tcp`, `udp` or `udp,tcp`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub protocol: Option<String>,
}

/// An element of `networks` in requests.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PostedNetwork {
    /// Name of the network, for container networks.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// `host`, `container/bridge` or `container`, which is the default.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub mode: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub labels: Option<BTreeMap<String, String>>,
}

/// `upgradeStrategy` in requests.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PostedUpgradeStrategy {
    /// Fraction of additional instances that may run during an update, 0 to 1.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub maximum_over_capacity: Option<f64>,
    /// Fraction of instances that must stay healthy during an update, 0 to 1.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub minimum_health_capacity: Option<f64>,
}

/// `unreachableStrategy` in requests: two timeouts, or the string `disabled`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum PostedUnreachableStrategy {
    /// `"disabled"`.
    Text(String),
    /// Replace the instance after `inactiveAfterSeconds`, and expunge it after `expungeAfterSeconds`.
    #[serde(rename_all = "camelCase")]
    Window {
        /// Seconds until a replacement starts.
        #[serde(default, deserialize_with = "whole", skip_serializing_if = "Option::is_none")]
        inactive_after_seconds: Option<i64>,
        /// Seconds until the instance is expunged.
        #[serde(default, deserialize_with = "whole", skip_serializing_if = "Option::is_none")]
        expunge_after_seconds: Option<i64>,
    },
}
