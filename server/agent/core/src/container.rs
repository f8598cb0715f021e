//! Types that describe containers: their specifications, their state when found after a restart, and their exits.
//!
//! The agent's state machine builds the specifications from a `TaskInfo`, and the containerizers run them. A
//! specification holds only validated values, so any [`ContainerSpec`] can be passed to an engine.

mod name;

use std::collections::BTreeMap;
use std::fmt;

pub use self::name::{ContainerName, Kind};

use crate::engine_options::EngineOptions;

pub use model::docker::{HOLDER_IMAGE, HOLDER_PROGRAM};

/// The label with [`ContainerSpec::name`], on a container that has an [`EngineOptions::known_name`].
pub const NAME_LABEL: &str = "ekiden.name";
/// The label of a container whose task has asked with `--rm` that nothing of it is kept.
pub const DISPOSABLE_LABEL: &str = "ekiden.rm";

/// Everything an engine needs to create one container.
#[derive(Clone, PartialEq, Eq)]
pub struct ContainerSpec {
    /// The container's name in the engine: `mesos-<agent id>.<container id>`. The agent chooses the name and writes it
    /// to the journal before calling the engine.
    pub name: String,
    /// Image reference as the framework wrote it.
    pub image: String,
    /// Whether to pull the image even if it is present.
    pub force_pull: bool,
    /// Replaces the image's entry point.
    pub entrypoint: Option<Vec<String>>,
    /// Overrides the image's command. An empty list leaves that command unchanged.
    pub arguments: Vec<String>,
    /// Environment variables in the order given. If a name is repeated, the last value wins.
    pub environment: Vec<(String, String)>,
    /// Labels by which the agent recognizes its containers.
    pub labels: BTreeMap<String, String>,
    /// Network mode.
    pub network: Network,
    /// Ports published on the host.
    pub ports: Vec<PublishedPort>,
    /// Host name inside the container; chosen by the engine if absent.
    pub hostname: Option<String>,
    /// Relative CPU weight: 1024 per CPU, at least 2.
    pub cpu_shares: i64,
    /// Maximum CPU time per period, in microseconds; `None` means no limit. A period is 100 ms unless the options say
    /// otherwise.
    pub cpu_quota: Option<i64>,
    /// Hard memory limit in bytes; 0 means no limit.
    pub memory_bytes: i64,
    /// Soft memory limit in bytes: the amount of memory that the container may keep when the host runs low on memory.
    pub memory_reservation_bytes: Option<i64>,
    /// Whether the container gets all devices and capabilities of the host.
    pub privileged: bool,
    /// Host paths and volumes that the container sees, besides the sandbox.
    pub volumes: Vec<VolumeMount>,
    /// All other engine options that the task specifies.
    pub options: EngineOptions,
    /// OS user that owns the sandbox; the agent's own user if absent.
    pub sandbox_owner: Option<String>,
    /// Absolute path of the sandbox on the host; mounted at [`ContainerSpec::sandbox_mount`].
    pub sandbox: String,
    /// Path of the sandbox inside the container.
    pub sandbox_mount: String,
}

/// Leaves out the settings, because the environment may contain secrets.
impl fmt::Debug for ContainerSpec {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ContainerSpec")
            .field("name", &self.name)
            .field("image", &self.image)
            .finish_non_exhaustive()
    }
}

/// How much of the machine a container may use. This part of a container can change while it runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Limits {
    /// Relative CPU weight: 1024 per CPU, at least 2.
    pub cpu_shares: u64,
    /// Maximum CPU time per 100 ms, in microseconds; `None` means no limit.
    pub cpu_quota: Option<u64>,
    /// Hard memory limit in bytes; `None` means no limit.
    pub memory_bytes: Option<u64>,
    /// How many bytes the container may keep when the machine runs short, if that differs from the hard limit.
    pub memory_reservation_bytes: Option<u64>,
}

/// A host path or an engine volume that is mounted into a container.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VolumeMount {
    /// Absolute path on the host, or the name of a volume.
    pub source: String,
    /// Absolute path in the container.
    pub target: String,
    /// Whether the container may write there.
    pub is_writable: bool,
}

/// Everything needed to run one command as a plain process tree, without an image.
#[derive(Clone, PartialEq, Eq)]
pub struct ProcessSpec {
    /// Name of the container, `process-<agent id>.<container id>`; chosen and journalled before anything is started.
    pub name: String,
    /// The program; looked up in the command's own `PATH` if it contains no slash.
    pub program: String,
    /// Its arguments, starting with `argv[0]`.
    pub arguments: Vec<String>,
    /// Its complete environment.
    pub environment: Vec<(String, String)>,
    /// The user to run as; the agent's own user if absent.
    pub user: Option<String>,
    /// Absolute path of the sandbox, which is also the working directory.
    pub sandbox: String,
    /// Relative CPU weight: 1024 per CPU, at least 2.
    pub cpu_shares: u64,
    /// Maximum CPU time per 100 ms, in microseconds; `None` means no limit.
    pub cpu_quota: Option<u64>,
    /// Memory limit in bytes; `None` means no limit.
    pub memory_bytes: Option<u64>,
    /// Soft memory limit in bytes, which is how much memory the command may keep when the machine runs short. Set only
    /// if it is below the hard limit.
    pub memory_reservation_bytes: Option<u64>,
    /// Maximum number of processes and threads; `None` means no limit.
    pub max_processes: Option<u64>,
    /// Host paths mounted for the command; relative paths are relative to the sandbox.
    pub volumes: Vec<VolumeMount>,
    /// Resource limits as set by setrlimit(2).
    pub limits: Vec<ProcessLimit>,
    /// How it differs from a process of the host in other ways.
    pub surroundings: Surroundings,
}

/// The namespaces and the terminal of a command. The default is that of the host, without a terminal.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Surroundings {
    /// The name of the Docker container whose namespaces it enters.
    pub holder: Option<String>,
    /// The holder's main process, once the driver has looked it up.
    pub holder_pid: Option<u32>,
    /// Whether it enters the holder's network, and takes its host name and name servers.
    pub joins_network: bool,
    /// Whose IPC namespace and `/dev/shm` it has.
    pub ipc: Ipc,
    /// Whether its streams are a terminal, whose output goes to `stdout`.
    pub has_terminal: bool,
    /// Docker volumes that the holder has mounted, until the driver has looked up their folders.
    pub engine_volumes: Vec<VolumeMount>,
}

/// The IPC namespace of a command.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Ipc {
    /// The host's.
    #[default]
    Host,
    /// The holder's.
    Holder,
    /// One of its own, with this many MiB in `/dev/shm`, or else the kernel's default.
    Private(Option<u32>),
}

/// Leaves out the settings, because the environment may contain secrets.
impl fmt::Debug for ProcessSpec {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ProcessSpec")
            .field("name", &self.name)
            .field("program", &self.program)
            .finish_non_exhaustive()
    }
}

/// A per-process resource limit (rlimit); `None` means unlimited.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProcessLimit {
    /// Name of the limit as in Mesos, without `RLMT_`: `NOFILE`, `CORE` …
    pub name: String,
    /// The limit that is enforced.
    pub soft: Option<u64>,
    /// The maximum to which the process may raise its soft limit.
    pub hard: Option<u64>,
}

/// Network mode of a Docker container.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Network {
    /// The host's network.
    Host,
    /// The engine's default bridge; containers are reached through published ports.
    Bridge,
    /// Loopback only.
    None,
    /// The name of a Docker network, or `container:` followed by the name of another container.
    Named(String),
}

impl Network {
    /// The mode's name in the engine's API.
    #[must_use]
    pub fn mode(&self) -> &str {
        match self {
            Network::Host => "host",
            Network::Bridge => "bridge",
            Network::None => "none",
            Network::Named(name) => name,
        }
    }

    /// The mode with this name; `None` if the name is empty.
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        match name {
            "" => None,
            "host" => Some(Network::Host),
            "bridge" | "default" => Some(Network::Bridge),
            "none" => Some(Network::None),
            name => Some(Network::Named(name.to_owned())),
        }
    }
}

/// A container port that is published on the host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PublishedPort {
    /// Host address to bind. Each agent uses its own address, so that several agents on one machine can publish the
    /// same port.
    pub host_ip: String,
    /// Port on the host; 0 lets the engine choose one.
    pub host_port: u16,
    /// Port inside the container.
    pub container_port: u16,
    /// `tcp` or `udp`.
    pub protocol: Protocol,
}

/// Transport protocol of a published port.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Protocol {
    /// TCP.
    Tcp,
    /// UDP.
    Udp,
}

impl Protocol {
    /// Lower-case name, as the engine and Mesos write it.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Protocol::Tcp => "tcp",
            Protocol::Udp => "udp",
        }
    }

    /// Parses a protocol name in upper or lower case; an empty name means TCP.
    ///
    /// Source: apache/mesos: src/docker/docker.cpp (default `tcp`, lower-cased).
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        match name.to_ascii_lowercase().as_str() {
            "" | "tcp" => Some(Protocol::Tcp),
            "udp" => Some(Protocol::Udp),
            _ => None,
        }
    }
}

/// What the engine reports about a running container.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Inspection {
    /// The engine's verbatim description of the container: a JSON array with one element, as printed by `docker
    /// inspect`. Empty if the container is not a Docker container.
    pub json: String,
    /// Addresses of the container in its networks; empty with [`Network::Host`].
    pub addresses: Vec<String>,
}

/// How a container ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Exit {
    /// Its main process ended.
    Exited {
        /// Exit status. If a signal ended the process, this is 128 + the signal number.
        status: i64,
        /// Whether the kernel killed the process for exceeding the container's memory limit.
        out_of_memory: bool,
    },
    /// The main process of a command task ended. All its other processes have been terminated too.
    Process(ProcessExit),
    /// The engine no longer knows the container: somebody removed it.
    Vanished,
}

/// How a command ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ProcessExit {
    /// The command exited with this status.
    Exited(i32),
    /// The command was killed by this signal.
    Signaled(i32),
    /// The command was killed for exceeding its memory limit.
    OutOfMemory {
        /// The limit in bytes.
        limit: u64,
        /// The peak usage in bytes.
        used: u64,
        /// The kernel's memory statistics, one name and number per line.
        statistics: String,
    },
    /// The command hit its limit on processes and threads before it ended.
    OutOfProcesses {
        /// How the command's main process ended.
        end: Box<ProcessExit>,
        /// The maximum number of processes and threads.
        limit: u64,
        /// How many attempts to start a process failed because of the limit.
        refused: u64,
    },
    /// The command could not be started. Contains the reason.
    Failed(String),
    /// It is not known how the command ended, because the executor was killed or the machine stopped.
    Unknown,
}

/// One entry in the engine's list of this agent's containers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FoundContainer {
    /// Name in the engine.
    pub name: String,
    /// The labels it was created with.
    pub labels: BTreeMap<String, String>,
    /// State at the time of the listing.
    pub state: FoundState,
}

/// State of a container in a listing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FoundState {
    /// Created but never started.
    Created,
    /// Running (or paused, or being restarted by the engine).
    Running,
    /// Ended; its exit status can be read.
    Exited,
}
