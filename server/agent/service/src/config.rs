//! The agent's configuration, as parsed from its flags.

use std::net::IpAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use agent_core::NetworkDns;
use containerizer::{CredentialFiles, OutputLimit};
use host::address::ZkUrl;
use host::cluster_secret::ClusterSecret;
use model::{Attributes, Resources};
use proto::mesos::v1::DomainInfo;
use web::auth::{Login, MasterCheck};

use super::reconfiguration::Policy;
use super::{JavaLibrary, SnapshotConfig};

/// Configuration of an agent.
#[derive(Debug, Clone)]
pub struct AgentConfig {
    /// Address of this machine. Containers publish their host ports on this address.
    pub ip: IpAddr,
    /// Advertised address of the agent; behind NAT, the router's address.
    pub advertised_ip: IpAddr,
    /// Advertised port of the HTTP API.
    pub port: u16,
    /// Name of the machine in offers and consoles.
    pub hostname: String,
    /// `HOST:PORT` of each master; never empty.
    pub masters: net::masters::Known,
    /// The ZooKeeper ensemble used to discover masters when no address in `masters` responds.
    pub zk: Option<ZkUrl>,
    /// Shared secret for mutual authentication with the master. Without a secret, the master must be on loopback.
    pub cluster_secret: Option<Arc<ClusterSecret>>,
    /// Set if this agent has joined with a token. The secret is then its own.
    pub node: Option<wire::machines::NodeName>,
    /// Credentials for the master.
    pub login: Login,
    /// Authenticates callers by asking the master, and receives account updates from the master.
    pub callers: MasterCheck,
    /// Folder that holds the sandboxes and the journal.
    pub work_dir: PathBuf,
    /// Resources specified by the operator. The agent detects all other resources.
    pub resources: Resources,
    /// The numbers of the GPUs to offer; detected if absent.
    pub gpus: Option<Vec<u32>>,
    /// Folder of the seccomp profiles that images of type MESOS may name.
    pub seccomp_folder: Option<PathBuf>,
    /// Attributes of the machine.
    pub attributes: Attributes,
    /// Region and zone of the machine.
    pub domain: Option<DomainInfo>,
    /// Which changes to resources and attributes are allowed across a restart.
    pub reconfiguration: Policy,
    /// Which engine runs containers.
    pub engine: Engine,
    /// How commands without a container are run.
    pub commands: Commands,
    /// What is asked of custom executors.
    pub executors: Executors,
    /// Socket of the Docker engine.
    pub docker_socket: PathBuf,
    /// Time limit for the engine to create or start a container.
    pub engine_timeout: Duration,
    /// How files are fetched into sandboxes.
    pub fetching: FetchConfig,
    /// Whether the CPU time of a task is capped at its `cpus`.
    pub limits_cpu: bool,
    /// Registry credential files, used in addition to any credentials in a task's sandbox.
    pub credentials: CredentialFiles,
    /// Size limits of `stdout` and `stderr` in a sandbox.
    pub output_limits: [Option<OutputLimit>; 2],
    /// Size limit of the engine's own log of a container, with 0 for none; the default if absent.
    pub engine_log_limit: Option<u64>,
    /// How much is kept of the streams that are not rotated.
    pub output_bounds: crate::OutputBounds,
    /// How many files a container may open, unless that is left to the engine.
    pub container_open_files: Option<u32>,
    /// The id of the group that may read all sandboxes.
    pub sandbox_group: Option<u32>,
    /// How long an exited container is kept in the engine.
    pub remove_delay: Duration,
    /// How long the data of a destroyed volume is kept.
    pub volume_removal_delay: Duration,
    /// How volumes are copied.
    pub snapshots: SnapshotConfig,
    /// The executor shutdown grace period.
    pub kill_grace: Duration,
    /// Minimum time that a Docker container gets to exit before it is killed.
    pub docker_stop_timeout: Duration,
    /// DNS settings of Docker containers, by network.
    pub container_dns: Vec<NetworkDns>,
    /// Path at which a Docker container sees its sandbox.
    pub sandbox_mount: String,
    /// How many completed executors are kept per framework.
    pub max_completed_executors: usize,
    /// How long sandboxes of ended tasks are kept.
    pub retention: Retention,
    /// Garbage collection of the images this agent pulled; disabled if absent.
    pub image_gc: Option<ImageGc>,
    /// Name of the cluster, set as a label on every container.
    pub cluster: String,
    /// The flags, as shown by `/flags` and `/state`.
    pub flags: Vec<(String, String)>,
}

/// How files are fetched into sandboxes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FetchConfig {
    /// Folder of the cache, in which each agent has its own subfolder. If absent, the cache is in the work directory.
    pub cache_dir: Option<PathBuf>,
    /// Maximum size of the cache in bytes.
    pub cache_size: u64,
    /// A download that receives no data for this long fails.
    pub stall_timeout: Duration,
    /// Base folder for relative paths.
    pub frameworks_home: Option<PathBuf>,
    /// Maximum number of bytes that one task may fetch.
    pub size_limit: u64,
}

/// How commands without a container are run.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Commands {
    /// Whether the agent runs command tasks (tasks without a container).
    pub is_enabled: bool,
    /// Whether each command runs as the user of its task.
    pub switch_user: bool,
    /// Maximum number of processes and threads per command; unlimited if absent.
    pub max_processes: Option<u64>,
    /// Environment variables set for every command.
    pub environment: Vec<(String, String)>,
    /// The file `libmesos.so`, which the agent provides to its commands.
    pub java_library: Option<JavaLibrary>,
}

impl AgentConfig {
    pub(crate) fn runs_commands(&self) -> bool {
        self.commands.is_enabled || self.engine == Engine::NoOp
    }

    /// `slave(1)@<ip>:<port>`.
    pub(crate) fn pid(&self) -> String {
        format!("{}@{}:{}", web::libprocess::AGENT, self.advertised_ip, self.port)
    }
}

/// What is asked of custom executors.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Executors {
    /// Whether they must send their tokens even while the cluster has no accounts.
    pub requires_tokens: bool,
    /// Whether those that speak libprocess, and so have no tokens, are admitted where tokens are required.
    pub trusts_libprocess: bool,
    /// How long they may take to subscribe after their start.
    pub registration_timeout: Duration,
    /// How long they may take to subscribe again.
    pub reregistration_timeout: Duration,
    /// How long they are told to wait for an agent that is down.
    pub recovery_timeout: Duration,
}

/// How long sandboxes of ended tasks are kept.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Retention {
    /// Retention time when the disk is empty; it shrinks as the disk fills up.
    pub delay: Duration,
    /// Fraction of the disk to keep free, in [0, 1]. The closer the disk gets to this limit, the sooner sandboxes are
    /// removed.
    pub disk_headroom: f64,
    /// Interval between two garbage collections.
    pub watch_interval: Duration,
}

/// Garbage collection settings for unused images that this agent pulled.
#[derive(Debug, Clone, PartialEq)]
pub struct ImageGc {
    /// Fraction of the engine's disk to keep free, in [0, 1].
    pub disk_headroom: f64,
    /// Interval between two checks of the disk.
    pub watch_interval: Duration,
    /// Names of images that are never removed.
    pub excluded: Vec<String>,
}

/// Which engine runs containers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Engine {
    /// A Docker engine.
    Docker,
    /// No engine, but containers are reported as running; for benchmarks.
    NoOp,
    /// No engine; tasks with containers are refused.
    None,
}

/// An unknown name in `--containerizers`.
#[derive(Debug, thiserror::Error)]
#[error(
    "unknown containerizer `{0}`; use `docker` for containers and `mesos` for commands without a container"
)]
pub struct UnknownContainerizer(String);

impl Engine {
    /// Selects the container engine from `--containerizers`. Only the names `docker` and `noop` select an engine. If
    /// the flag lists both, whichever is listed first is used.
    pub fn of_flag(containerizers: &[String]) -> Result<Self, UnknownContainerizer> {
        let mut engine = Engine::None;
        for name in containerizers {
            match name.trim() {
                "docker" if engine == Engine::None => engine = Engine::Docker,
                "noop" if engine == Engine::None => engine = Engine::NoOp,
                "docker" | "noop" | "mesos" => {}
                other => return Err(UnknownContainerizer(other.to_owned())),
            }
        }
        Ok(engine)
    }
}

#[cfg(test)]
mod tests {
    use super::Engine;

    #[test]
    fn containerizers_flag_selects_the_engine_and_rejects_unknown_names() {
        let flag = |names: &[&str]| {
            Engine::of_flag(&names.iter().map(|name| (*name).to_owned()).collect::<Vec<_>>())
        };
        assert_eq!(flag(&["docker", "mesos"]).unwrap(), Engine::Docker);
        assert_eq!(flag(&["mesos"]).unwrap(), Engine::None);
        assert!(flag(&["rkt"]).unwrap_err().to_string().contains("`rkt`"));
    }
}
