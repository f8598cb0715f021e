//! `container` and `networks` of an app in responses.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::number::whole;

/// `container`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Container {
    /// `DOCKER` or `MESOS`.
    #[serde(rename = "type")]
    pub kind: String,
    /// Image and Docker options.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub docker: Option<Docker>,
    /// Volumes; present even if empty.
    pub volumes: Vec<Volume>,
    /// Port mappings; omitted for host networking.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub port_mappings: Option<Vec<PortMapping>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub linux_info: Option<LinuxInfo>,
}

/// `container.docker`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Docker {
    /// Whether the image is pulled even if it is present.
    pub force_pull_image: bool,
    /// Image reference.
    pub image: String,
    /// Options of `docker run`; present even if empty.
    pub parameters: Vec<Parameter>,
    /// Whether the container runs privileged.
    pub privileged: bool,
    /// `{"secret": name}`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pull_config: Option<Value>,
}

/// An element of `container.docker.parameters`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Parameter {
    /// The long name of a `docker run` option, without the leading dashes.
    pub key: String,
    /// Value of the option.
    pub value: String,
}

/// An element of `container.volumes`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Volume {
    /// Mount point in the container.
    pub container_path: String,
    /// File or folder on the host.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub host_path: String,
    /// `RO` or `RW`.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub mode: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub persistent: Option<super::PersistentVolume>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub external: Option<super::ExternalVolume>,
    /// For a secret volume, the name of the secret to mount as a file. Secret volumes have no host path or mode.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub secret: Option<String>,
}

/// An element of `container.portMappings`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PortMapping {
    /// Port inside the container; 0 means the same as the host port.
    pub container_port: u16,
    /// Port on the agent; 0 means any port from the offer. If omitted, the container port is not published.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub host_port: Option<u16>,
    /// Labels; present even if empty.
    pub labels: BTreeMap<String, String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// Container networks to which the mapping applies; omitted if it applies to all of them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub network_names: Vec<String>,
    /// `tcp`, `udp` or `udp,tcp`.
    pub protocol: String,
    /// Port number for load balancers, unique in the cluster.
    pub service_port: u16,
}

/// An element of `networks`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Network {
    /// Name of the network, for container networks.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// `host`, `container/bridge` or `container`.
    pub mode: String,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub labels: BTreeMap<String, String>,
}

/// `linuxInfo` of a MESOS container or a pod, in requests and responses alike.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct LinuxInfo {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub seccomp: Option<Seccomp>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ipc_info: Option<IpcInfo>,
}

/// Which system calls a container may make.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Seccomp {
    /// A profile on the agent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub profile_name: Option<String>,
    /// Whether it may make all.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unconfined: Option<bool>,
}

/// The IPC namespace of a container.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct IpcInfo {
    /// `PRIVATE` or `SHARE_PARENT`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub mode: Option<String>,
    /// The size of `/dev/shm` in MiB.
    #[serde(deserialize_with = "whole", skip_serializing_if = "Option::is_none")]
    pub shm_size: Option<i64>,
}
