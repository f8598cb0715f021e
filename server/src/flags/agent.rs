//! Flags of the Mesos agent.

mod unsupported;

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::PathBuf;
use std::time::Duration;

use agent_service::{Engine, Policy};
use containerizer::OutputLimit;
use host::address::MasterAddress;
use host::duration::FlagDuration;
use host::log::MesosLevel;
use model::{Attributes, Resources};
use proto::mesos::v1::DomainInfo;
use web::auth::{Acls, Credential, Credentials};
use web::{AllowedHost, AllowedOrigin};

use super::declare::flags;
use super::value::{FromText, List, WithText, json};
use super::{FlagBytes, FlagContainerDns, FlagImageGc, Isolation};

pub(super) use unsupported::UNSUPPORTED;

flags! {
    /// Flags of the Mesos agent.
    pub(crate) struct AgentFlags {
        /// The masters: `HOST:PORT,HOST:PORT`, or `zk://HOST:2181,HOST:2181/mesos`. With a `zk://` URL, the agent first
        /// tries port 5050 on those hosts; if no master answers there, it looks up the masters in that ZooKeeper.
        master: MasterAddress;
        /// Address to listen on. Containers' host ports are published on this address too. The default depends on
        /// `--hostname`: if it names one of this machine's addresses and other machines can reach that address, the
        /// agent listens on all addresses. It also does if the master is on another machine, and then announces the
        /// address through which it reaches the master. Otherwise it listens on 127.0.0.1.
        ip: Option<IpAddr> => variables(&["LIBPROCESS_IP"]);
        /// Command that prints the address to listen on; an alternative to `--ip`.
        ip_discovery_command: Option<String> => free_text();
        /// Port to listen on.
        port: u16 = "5051" => variables(&["LIBPROCESS_PORT"]);
        /// Address that is announced to the master, if it differs from the listen address.
        advertise_ip: Option<IpAddr> => variables(&["LIBPROCESS_ADVERTISE_IP"]);
        /// Port that is announced to the master, if it differs from the listen port.
        advertise_port: Option<u16> => variables(&["LIBPROCESS_ADVERTISE_PORT"]);
        /// Name of this machine in offers and consoles; its address by default.
        hostname: Option<String>;
        /// Resolves the address of this machine to a host name if `--hostname` is not set.
        // Compat: Mesos enables this flag by default. As a result, Mesos agents report host names, and their clients
        // need a DNS server that knows every machine.
        hostname_lookup: bool = "false";
        /// Rules for what each principal may do, as JSON or the path of a file.
        acls: Option<WithText<Acls>> => guard();
        /// Requires credentials for reading and for changes, even if there are no accounts.
        authenticate_http_readonly: bool = "false";
        /// Requires credentials for changes and for the operator API, even if there are no accounts.
        authenticate_http_readwrite: bool = "false";
        /// Requires custom executors to send the token that this agent gives them, even if there are no accounts.
        authenticate_http_executors: bool = "false";
        /// Admits executors whose drivers speak libprocess even where executors need a token, which these cannot send.
        /// Anybody who reaches this agent's port can then register as an executor that has just been started.
        trust_libprocess_executors: bool = "false";
        /// Principals and their passwords, as JSON or as lines of `NAME PASSWORD`. Can also be the path of a file in
        /// either format.
        http_credentials: Option<Credentials> => guard(), secret(), free_text();
        /// The principal and password to send to a master that runs with `--authenticate_agents`. Takes JSON or the
        /// path of a file.
        credential: Option<Credential> => guard(), secret(), free_text();
        /// Additional names under which browsers and clients reach this machine, such as `ekiden.example.com` or
        /// `*.example.com`, separated by commas; `*` accepts any name. These always work: IP addresses, the machine's
        /// own names, names without a dot, and private domains such as `.internal`.
        allowed_hosts: List<AllowedHost> = "";
        /// Origins that may read this agent's responses (CORS), such as `https://dashboard.example.com`, separated
        /// by commas; `*` allows all origins.
        access_control_allow_origin: List<AllowedOrigin> = "";
        /// Directory for the sandboxes and the agent's journal.
        work_dir: PathBuf = "/var/lib/ekiden/agent";
/// Group that may read all sandboxes, such as that of a log shipper. Otherwise only a task and the agent can.
sandbox_group: Option<String>;
        /// Resources to offer. Takes text such as `cpus:4;cpus(web):2;mem:8192;ports:[31000-32000]`, a JSON array of
        /// resources, or the path of a file that contains such an array. Resources that are not listed are detected.
        resources: WithText<Resources> = "";
        /// The GPUs to offer, by their numbers in `nvidia-smi`, such as `0,2`. Defaults to the first as many as
        /// `--resources` has `gpus`, or else to all.
        nvidia_gpu_devices: Option<WithText<Vec<u32>>>;
        /// Directory with the seccomp profiles that tasks with an image of type `MESOS` may name.
        seccomp_config_dir: Option<PathBuf>;
        /// Attributes of this machine, such as `rack:a;zone:west`.
        attributes: WithText<Attributes> = "";
        /// Region and zone of this machine, as JSON or the path of a JSON file: `{"fault_domain": {"region": {"name":
        /// "eu"}, "zone": {"name": "rack1"}}}`.
        domain: Option<WithText<DomainInfo>>;
        /// Which changes to resources and attributes are allowed when a registered agent restarts: none (`equal`),
        /// additions only (`additive`), or any (`any`). The agent keeps its id and its tasks.
        // Compat: Mesos defaults to `equal`. We do not, because when Mesos refuses a change, the only way to proceed is
        // to empty the work directory.
        reconfiguration_policy: WithText<Policy> = "any";
        /// Containerizers to use: `docker` for Docker containers, `mesos` for commands without a container.
        containerizers: WithText<Containerizers> = "docker,mesos";
        /// Isolators for commands. If the agent runs as root, commands always get cgroups for `cpus`, `mem` and the
        /// number of processes. Other isolators are unavailable: they cause a warning, or prevent startup if they would
        /// restrict privileges.
        isolation: Isolation = "cgroups/cpu,cgroups/mem,cgroups/pids,filesystem/linux";
        /// Runs commands as the user that the task or its framework specifies; only root can switch users.
        switch_user: bool = "true";
        /// Maximum number of processes and threads of a command without a container; 0 means no limit.
        // Compat: in Mesos, the `cgroups/pids` isolator sets no limit. The default here is far above what a typical
        // server process needs, yet low enough to keep the machine usable if a task runs a fork bomb.
        max_processes_per_task: u64 = "4096";
        /// Environment variables for every command and every custom executor. Takes a JSON object such as `{"LANG":
        /// "C.UTF-8"}`, or the path of a file that contains such an object.
        executor_environment_variables: Option<WithText<EnvironmentVariables>> => secret();
        /// How long the Docker Engine may take to create or start a container, and how long a custom executor may then
        /// take to subscribe. Time spent fetching files and pulling images does not count.
        executor_registration_timeout: FlagDuration = "1mins";
        /// How long a custom executor may take to subscribe again after a restart of the agent, or after its stream has
        /// ended. Then it is killed.
        // Compat: Mesos waits 2 s, and does nothing else meanwhile. pymesos pauses for up to 15 s between attempts.
        executor_reregistration_timeout: FlagDuration = "30secs";
        /// How long custom executors are told to wait for this agent while it is down. Commands and containers without
        /// one keep running however long that takes.
        recovery_timeout: FlagDuration = "15mins";
        /// Socket of the Docker Engine.
        docker_socket: PathBuf = "/var/run/docker.sock";
        /// Directory for files that tasks fetch with `cache`; inside the work directory by default. Each agent clears
        /// its own cached files when it starts.
        fetcher_cache_dir: Option<PathBuf>;
        /// Maximum size of the fetcher cache.
        fetcher_cache_size: FlagBytes = "2GB";
        /// How long a download may make no progress before it fails.
        fetcher_stall_timeout: FlagDuration = "1mins";
        /// Maximum size of the files that one task fetches, including unpacked files.
        fetcher_size_limit: FlagBytes = "10GB";
        /// Base directory for fetching files that are specified by a relative path. Without this flag, relative paths
        /// are refused.
        frameworks_home: Option<PathBuf>;
        /// Credentials for registries: the text of a Docker `config.json`, or the path of such a file. Credentials in a
        /// task's sandbox take precedence over this flag. The credentials of the agent's own user are used last.
        docker_config: Option<WithText<DockerConfigFile>> => guard(), secret();
        /// File with the cluster secret, the same 32 bytes as on the master; required if the master is on another
        /// machine.
        cluster_secret_file: Option<PathBuf> => guard(), variables(&["EKIDEN_CLUSTER_SECRET_FILE"]);
        /// Folder in which `ekiden init` or `ekiden join` has put this node's identity. The node renews its certificate
        /// there, and needs no cluster secret.
        node_dir: Option<PathBuf> => guard();
        /// Limits the CPU time of each task to its `cpus`, even if the machine has idle CPUs.
        cgroups_enable_cfs: bool = "false";
        /// How long the data of a destroyed persistent volume is kept.
        volume_removal_delay: FlagDuration = "7days";
        /// The program that copies persistent volumes to and from other machines.
        restic: PathBuf = "restic";
        /// Where off-site snapshots of volumes go, in restic's notation, such as `s3:HOST/BUCKET`. Give every agent the
        /// same. Each instance gets a repository below it.
        snapshot_repository: Option<String> => guard(), secret();
        /// File with the variables that restic needs for `--snapshot_repository`, one `NAME=VALUE` a line.
        snapshot_environment: Option<PathBuf> => guard();
        /// How long an exited container is kept in the Docker Engine.
        docker_remove_delay: FlagDuration = "6hrs";
        /// Minimum time between stopping a Docker container and killing it, unless the kill request or the task
        /// specifies a time. Containers that belong to no task get exactly this long.
        docker_stop_timeout: FlagDuration = "0ns";
        /// Path of the sandbox inside a Docker container.
        sandbox_directory: WithText<ContainerPath> = "/mnt/mesos/sandbox";
        /// DNS settings for Docker containers, per network. They are listed before the task's own settings. Takes a
        /// JSON object such as `{"docker": [{"network_mode": "BRIDGE", "dns": {"nameservers": ["10.0.0.2"], "search":
        /// ["corp"], "options": ["ndots:2"]}}]}`, or the path of a file that contains such an object. Modes are `HOST`,
        /// `BRIDGE` and `USER`; `USER` takes an optional `network_name`.
        default_container_dns: Option<FlagContainerDns>;
        /// How much of a task's `stdout`, and of its `stderr`, is kept. The oldest output goes first, and sooner if the
        /// disk runs short. With 0B, none is ever deleted.
        max_output_size: FlagBytes = "1GB";
        /// Size at which `stdout` in the sandbox of a Docker container is rotated to `stdout.1`, in place of
        /// `--max_output_size`. 0B means no limit, also for commands.
        container_logger_max_stdout_size: Option<FlagBytes>;
        /// The same for `stderr`.
        container_logger_max_stderr_size: Option<FlagBytes>;
        /// Size limit of the Docker Engine's own log of a container, unless the task sets `max-size`; three files of 10 MB
        /// by default, and no limit with 0B. With any other size, what a container writes while the agent is down does
        /// not reach its sandbox.
        docker_log_max_size: Option<FlagBytes>;
        /// How many files a container may open on Docker 28 or later, unless its task sets a `ulimit`. With 0 the engine
        /// decides, which may allow only 1,024.
        docker_open_files: u32 = "524288";
        /// Number of rotated files to keep for each of `stdout` and `stderr`.
        container_logger_rotate: u32 = "9";
        /// Time between stopping a container or shutting down an executor, and killing it, unless the task or the
        /// executor sets its own grace period.
        executor_shutdown_grace_period: FlagDuration = "5secs";
        /// Number of completed executors to remember for each framework. A task without a custom executor counts as one.
        max_completed_executors_per_framework: usize = "150";
        /// Maximum time to keep the sandbox of a completed task. Sandboxes are removed sooner as the disk fills up.
        gc_delay: FlagDuration = "1weeks";
        /// Fraction of the disk, from 0 to 1, to keep free by removing the sandboxes of completed tasks.
        gc_disk_headroom: f64 = "0.1";
        /// Interval between checks for old sandboxes.
        disk_watch_interval: FlagDuration = "1mins";
        /// When to remove unused images that this agent has pulled. The least recently used images go first. Takes
        /// `off`, a JSON object, or the path of a JSON file. Example: `{"image_disk_headroom": 0.1,
        /// "image_disk_watch_interval": {"nanoseconds": 300000000000}, "excluded_images": []}`.
        // Compat: Ekiden removes unused images by default. Mesos removes images only if this flag is set, and even then
        // only images of the Mesos containerizer.
        image_gc_config: FlagImageGc = "{}";
        /// Directory for log files, which are named as in Mesos: `mesos-slave.INFO` links to the newest.
        log_dir: Option<PathBuf>;
        /// Lowest severity that is logged: `INFO`, `WARNING` or `ERROR`. The variable `RUST_LOG` allows finer settings
        /// and takes precedence.
        logging_level: MesosLevel = "INFO";
        /// Disables logging to standard error.
        quiet: bool = "false";
        /// Label that distinguishes the containers of this cluster from those of other clusters on the same Docker
        /// Engine.
        cluster_label: String = "default";
        /// Directory to use in place of `/` when looking for configuration files such as `/etc/mesos/zk`.
        config_root: Option<PathBuf> => variables(&["EKIDEN_CONFIG_ROOT"]);
        /// Stops when standard input closes (`ekiden local` holds the other end).
        follow_stdin: bool = "false" => hidden();
    }
}

/// Value of `--containerizers`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Containerizers {
    /// The engine that runs containers.
    pub(crate) engine: Engine,
    /// Whether commands without a container can run.
    pub(crate) runs_commands: bool,
}

impl FromText for Containerizers {
    fn from_text(text: &str) -> Result<Self, String> {
        let names: Vec<String> = text.split(',').map(|name| name.trim().to_owned()).collect();
        let engine = Engine::of_flag(&names).map_err(|error| error.to_string())?;
        Ok(Self { engine, runs_commands: names.iter().any(|name| name == "mesos") })
    }
}

impl FromText for Policy {
    fn from_text(text: &str) -> Result<Self, String> {
        text.parse().map_err(|error: agent_service::UnknownPolicy| error.to_string())
    }
}

impl FromText for Vec<u32> {
    fn from_text(text: &str) -> Result<Self, String> {
        let numbers = text.split(',').map(|it| it.trim().parse()).collect::<Result<Self, _>>();
        let numbers =
            numbers.map_err(|_| "expected numbers with commas, such as `0,2`".to_owned())?;
        match numbers.iter().enumerate().find(|(at, it)| numbers[..*at].contains(it)) {
            Some((_, number)) => Err(format!("{number} is listed twice")),
            None => Ok(numbers),
        }
    }
}

impl FromText for DomainInfo {
    fn from_text(text: &str) -> Result<Self, String> {
        let domain: Self = serde_json::from_str(&json(text)?)
            .map_err(|error| format!("expected a DomainInfo in JSON: {error}"))?;
        let has_zone = domain.fault_domain.is_some();
        if has_zone { Ok(domain) } else { Err("`fault_domain` is missing".to_owned()) }
    }
}

/// Docker's `config.json`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct DockerConfigFile(pub(crate) String);

impl FromText for DockerConfigFile {
    fn from_text(text: &str) -> Result<Self, String> {
        let text = json(text)?;
        match serde_json::from_str::<serde_json::Map<String, serde_json::Value>>(&text) {
            Ok(_) => Ok(Self(text)),
            // The parser's own message could contain part of a secret.
            Err(_) => Err("expected a JSON object like Docker's config.json".to_owned()),
        }
    }
}

/// Value of `--executor_environment_variables`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct EnvironmentVariables(pub(crate) Vec<(String, String)>);

impl FromText for EnvironmentVariables {
    fn from_text(text: &str) -> Result<Self, String> {
        // The parser's own message could contain part of a secret.
        let invalid = |error: serde_json::Error| {
            format!(
                "expected a JSON object of strings; see line {}, column {}",
                error.line(),
                error.column()
            )
        };
        let all: BTreeMap<String, String> = serde_json::from_str(&json(text)?).map_err(invalid)?;
        if let Some(name) = all.keys().find(|name| name.is_empty() || name.contains(['=', '\0'])) {
            return Err(format!("`{name}` is not a valid variable name"));
        }
        if let Some((name, _)) = all.iter().find(|(_, value)| value.contains('\0')) {
            return Err(format!("the value of `{name}` contains a NUL"));
        }
        Ok(Self(all.into_iter().collect()))
    }
}

/// An absolute path inside a container.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ContainerPath(pub(crate) String);

impl FromText for ContainerPath {
    fn from_text(path: &str) -> Result<Self, String> {
        let is_plain =
            !path.contains([':', ',', '\0']) && !path.split('/').any(|part| part == "..");
        let path = path.trim_end_matches('/');
        if path.starts_with('/') && is_plain {
            Ok(Self(path.to_owned()))
        } else {
            Err("expected an absolute path below `/`, without `..`, `:` or `,`".to_owned())
        }
    }
}

impl AgentFlags {
    /// The GPUs to offer, unless they are to be detected. Parsed resources keep no zero, so `gpus:0` is read here.
    pub(crate) fn gpus(&self) -> Option<Vec<u32>> {
        let text = super::value::FlagValue::shown(&self.resources);
        let has_none = text.split([';', '\n']).any(|it| it.trim() == "gpus:0");
        self.nvidia_gpu_devices.as_ref().map(|it| it.value.clone()).or(has_none.then(Vec::new))
    }

    /// Finds flags that contradict each other or are out of range.
    pub(super) fn problems(&self) -> Vec<String> {
        let mut problems = Vec::new();
        if self.ip.is_some() && self.ip_discovery_command.is_some() {
            problems.push("`--ip` and `--ip_discovery_command` are mutually exclusive".to_owned());
        }
        if !(0.0..=1.0).contains(&self.gc_disk_headroom) {
            let headroom = self.gc_disk_headroom;
            problems.push(format!("`--gc_disk_headroom={headroom}`: must be between 0 and 1"));
        }
        if self.executor_registration_timeout.0 < Duration::from_secs(1) {
            let timeout = self.executor_registration_timeout;
            problems.push(format!(
                "`--executor_registration_timeout={timeout}`: must be at least 1secs"
            ));
        }
        problems
    }

    /// Warns about the parts of values that have no effect.
    pub(super) fn warnings(&self) -> Vec<String> {
        let missing = self.isolation.missing();
        let warning = format!(
            "ignoring unavailable isolators ({}): commands only get limits on CPU, memory and processes, and their own mounts",
            missing.join(", ")
        );
        let dns = self.default_container_dns.as_ref().and_then(FlagContainerDns::warning);
        (!missing.is_empty()).then_some(warning).into_iter().chain(dns).collect()
    }

    /// Size limits of `stdout` and `stderr` in a sandbox.
    pub(crate) fn output_limits(&self) -> [Option<OutputLimit>; 2] {
        [self.container_logger_max_stdout_size, self.container_logger_max_stderr_size].map(|size| {
            let max_bytes = size.map(|it| it.0).filter(|it| *it > 0)?;
            Some(OutputLimit { max_bytes, kept: self.container_logger_rotate })
        })
    }

    /// What is kept of the streams that those flags say nothing about.
    pub(crate) fn output_bounds(&self) -> agent_service::OutputBounds {
        let kept = Some(self.max_output_size.0).filter(|it| *it > 0);
        let own = [self.container_logger_max_stdout_size, self.container_logger_max_stderr_size];
        agent_service::OutputBounds {
            containers: own.map(|size| kept.filter(|_| size.is_none())),
            commands: own.map(|size| kept.filter(|_| size.is_none_or(|it| it.0 > 0))),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_sandbox_directory_must_be_a_plain_absolute_path() {
        let path = ContainerPath::from_text("/mnt/sandbox/").unwrap();
        assert_eq!(path.0, "/mnt/sandbox");
        for invalid in ["", "/", "mnt", "/a/../b", "/a:b", "/a,b"] {
            assert!(ContainerPath::from_text(invalid).is_err(), "{invalid}");
        }
    }

    #[test]
    fn environment_variables_must_be_a_json_object_of_strings() {
        let variables = EnvironmentVariables::from_text(r#"{"B": "2 = two", "A": ""}"#).unwrap();
        let expected = [("A", ""), ("B", "2 = two")];
        assert_eq!(variables.0, expected.map(|(name, value)| (name.to_owned(), value.to_owned())));
        for invalid in ["", "[]", r#"{"A": 1}"#, r#"{"A=B": "1"}"#, r#"{"": "1"}"#] {
            assert!(EnvironmentVariables::from_text(invalid).is_err(), "{invalid}");
        }
    }

    #[test]
    fn a_domain_needs_a_fault_domain_with_region_and_zone() {
        let text = r#"{"fault_domain": {"region": {"name": "eu"}, "zone": {"name": "rack1"}}}"#;
        let fault = DomainInfo::from_text(text).unwrap().fault_domain.unwrap();
        assert_eq!((fault.region.name.as_str(), fault.zone.name.as_str()), ("eu", "rack1"));
        assert!(DomainInfo::from_text("{}").unwrap_err().contains("`fault_domain`"));
    }
}
