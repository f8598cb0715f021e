//! Container settings: image, Docker options, volumes, network mode and ports.

use std::collections::BTreeMap;

use super::Volume;

/// The container settings of an app, or of one container of a pod.
#[derive(Debug, Clone, PartialEq)]
pub struct Container {
    /// Whose defaults apply. The Docker engine runs the images of both.
    pub containerizer: Containerizer,
    /// The image and its options; `None` only for type MESOS, where the agent then runs the command itself.
    pub docker: Option<Docker>,
    /// Only type MESOS has any.
    pub linux: Linux,
    /// What is mounted, apart from secrets.
    pub volumes: Vec<Volume>,
}

/// The `type` of a container.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Containerizer {
    /// `DOCKER`.
    Docker,
    /// `MESOS`.
    Mesos,
}

/// `linuxInfo`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Linux {
    /// `None` leaves the choice to the agent.
    pub seccomp: Option<Seccomp>,
    /// `None` leaves the choice to the agent.
    pub ipc: Option<Ipc>,
}

/// Which system calls a container may make.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Seccomp {
    /// All.
    Unconfined,
    /// Those that this profile of the agent allows.
    Profile(String),
}

/// The IPC namespace of a container.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ipc {
    /// Its own, perhaps with a `/dev/shm` of so many MiB.
    Private(Option<u32>),
    /// That of its pod, or else of the agent.
    ShareParent,
}

/// The Docker image and the options for running it.
#[derive(Debug, Clone, PartialEq, Eq)]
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
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Parameter {
    /// The option's long name, without the leading dashes.
    pub key: String,
    /// Its value.
    pub value: String,
}

/// A Docker network other than the host network and the default bridge.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ContainerNetwork {
    /// The network's name in Docker Engine.
    pub name: String,
    /// Labels for the network provider.
    pub labels: BTreeMap<String, String>,
}

/// The app's network mode, with its declared ports.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Networking {
    /// The agent's own network (host networking).
    Host {
        /// Declared ports; each task gets one host port per element.
        port_definitions: Vec<PortDefinition>,
        /// Whether the host ports must be exactly the declared port numbers.
        require_ports: bool,
    },
    /// Docker's bridge network, with ports published on the agent.
    Bridge {
        /// Declared mappings; each task gets one host port per element.
        port_mappings: Vec<PortMapping>,
        /// Network labels, passed to Mesos without being interpreted.
        labels: BTreeMap<String, String>,
    },
    /// Named Docker networks.
    Container {
        /// At least one, and for type DOCKER exactly one.
        networks: Vec<ContainerNetwork>,
        /// Declared mappings; a task gets a host port for each mapping that requests a host port.
        port_mappings: Vec<PortMapping>,
    },
}

impl Networking {
    /// Declared number and name of each port, in the order of declaration.
    pub fn declared_ports(&self) -> Vec<(u16, Option<&str>)> {
        match self {
            Self::Host { port_definitions, .. } => {
                port_definitions.iter().map(|port| (port.port, port.name.as_deref())).collect()
            }
            Self::Bridge { port_mappings, .. } | Self::Container { port_mappings, .. } => {
                port_mappings
                    .iter()
                    .map(|port| (port.container_port, port.name.as_deref()))
                    .collect()
            }
        }
    }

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
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PortDefinition {
    /// The service port, which is also the host port if `requirePorts` is set. 0 means it has yet to be allocated.
    pub port: u16,
    /// The host port that a pod's endpoint insists on.
    pub host_port: Option<u16>,
    /// The transport protocol.
    pub protocol: Protocol,
    /// Name, unique within the app.
    pub name: Option<String>,
    /// Labels of this port.
    pub labels: BTreeMap<String, String>,
}

/// One port of a container that has its own network.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PortMapping {
    /// Port inside the container; 0 = the same as the host port.
    pub container_port: u16,
    /// Port on the agent; 0 = any offered port. May be `None` only if the container is in a named network.
    pub host_port: Option<u16>,
    /// Cluster-wide number for load balancers; 0 = to be allocated.
    pub service_port: u16,
    /// The transport protocol.
    pub protocol: Protocol,
    /// Name, unique within the app.
    pub name: Option<String>,
    /// Labels of this port.
    pub labels: BTreeMap<String, String>,
    /// Networks to which the mapping applies; empty = all.
    pub network_names: Vec<String>,
}

/// The transport protocol of a port.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Protocol {
    /// `tcp`.
    Tcp,
    /// `udp`.
    Udp,
    /// `udp,tcp`: both protocols on the same port number.
    UdpAndTcp,
}

impl Protocol {
    /// The protocol's name as written in app definitions.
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

    /// The individual protocols for which Docker publishes the port.
    pub fn transports(self) -> &'static [&'static str] {
        match self {
            Self::Tcp => &["tcp"],
            Self::Udp => &["udp"],
            Self::UdpAndTcp => &["udp", "tcp"],
        }
    }
}
