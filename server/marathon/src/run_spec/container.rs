//! Image, engine options, volumes, network mode and ports.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// The container of a command: a Docker image or, for the agent's own containerizer, only volumes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Container {
    /// Image and engine options; `None` for type MESOS, where the agent itself runs the command.
    pub docker: Option<Docker>,
    /// Files and folders of the agent that are mounted.
    pub volumes: Vec<Volume>,
}

/// The image that Docker Engine runs, and how.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Docker {
    /// Image reference, never empty.
    pub image: String,
    /// Whether the image is pulled even when present.
    pub force_pull_image: bool,
    /// Whether the container gets all devices and capabilities of the agent.
    pub privileged: bool,
    /// Options of `docker run`, in the order given; the agent decides which ones it supports.
    pub parameters: Vec<Parameter>,
}

/// One option of `docker run`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Parameter {
    /// Its long name, without dashes.
    pub key: String,
    /// Its value.
    pub value: String,
}

/// A file or folder of the agent that a container or a command can access.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Volume {
    /// Path in the container; relative paths start from the sandbox.
    pub container_path: String,
    /// Path on the agent; relative paths start from the sandbox.
    pub host_path: String,
    /// Whether the container may write there.
    pub is_writable: bool,
}

/// A network of Docker Engine other than the host network and the bridge.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ContainerNetwork {
    /// Its name in the engine.
    pub name: String,
    /// Labels for the network provider.
    pub labels: BTreeMap<String, String>,
}

/// How a task's ports reach the network.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Networking {
    /// The agent's own network (host networking).
    Host {
        /// Declared ports; each task gets one host port per element.
        port_definitions: Vec<PortDefinition>,
        /// Whether tasks need the declared numbers as host ports.
        require_ports: bool,
    },
    /// The engine's bridge, with ports published on the agent.
    Bridge {
        /// Declared mappings; each task gets one host port per element.
        port_mappings: Vec<PortMapping>,
        /// Labels of the network, which are only passed on.
        labels: BTreeMap<String, String>,
    },
    /// A named network of the engine.
    Container {
        /// The network.
        network: ContainerNetwork,
        /// Declared mappings; a task gets a host port for each one that asks for it.
        port_mappings: Vec<PortMapping>,
    },
}

impl Networking {
    /// The port mappings; `None` with host networking.
    pub fn port_mappings(&self) -> Option<&[PortMapping]> {
        match self {
            Self::Host { .. } => None,
            Self::Bridge { port_mappings, .. } | Self::Container { port_mappings, .. } => {
                Some(port_mappings)
            }
        }
    }
}

/// One port of an app with host networking.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PortDefinition {
    /// Service port, and also the host port if ports are required; 0 = to be allocated.
    pub port: u16,
    /// Transport.
    pub protocol: Protocol,
    /// Name, unique within the app.
    pub name: Option<String>,
    /// Labels of this port.
    pub labels: BTreeMap<String, String>,
}

/// One port of a container that has its own network.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PortMapping {
    /// Port inside the container; 0 = the same as the host port.
    pub container_port: u16,
    /// Port on the agent; 0 = any offered port. Optional only in a named network.
    pub host_port: Option<u16>,
    /// Cluster-wide number for load balancers; 0 = to be allocated.
    pub service_port: u16,
    /// Transport.
    pub protocol: Protocol,
    /// Name, unique within the app.
    pub name: Option<String>,
    /// Labels of this port.
    pub labels: BTreeMap<String, String>,
    /// Networks to which the mapping applies; empty = all.
    pub network_names: Vec<String>,
}

/// Transport of a port.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Protocol {
    /// `tcp`.
    Tcp,
    /// `udp`.
    Udp,
    /// `udp,tcp`: both on one number.
    UdpAndTcp,
}

impl Protocol {
    /// The name in definitions.
    pub fn name(self) -> &'static str {
        match self {
            Self::Tcp => "tcp",
            Self::Udp => "udp",
            Self::UdpAndTcp => "udp,tcp",
        }
    }

    /// Parses the name, ignoring case.
    pub fn from_name(name: &str) -> Option<Self> {
        match name.to_ascii_lowercase().as_str() {
            "tcp" => Some(Self::Tcp),
            "udp" => Some(Self::Udp),
            "udp,tcp" | "tcp,udp" => Some(Self::UdpAndTcp),
            _ => None,
        }
    }

    /// The individual transports, as Docker Engine publishes them.
    pub fn transports(self) -> &'static [&'static str] {
        match self {
            Self::Tcp => &["tcp"],
            Self::Udp => &["udp"],
            Self::UdpAndTcp => &["udp", "tcp"],
        }
    }
}
