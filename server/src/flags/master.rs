//! Flags of the Mesos master.

mod allocation;
mod unsupported;

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::path::PathBuf;
use std::time::Duration;

use allocator::{MinimumAllocatable, Weight};
use driver::members::Schedule;
use host::address::ZkUrl;
use host::duration::FlagDuration;
use host::log::MesosLevel;
use model::Role;
use model::roster::Presence;
use observe::history::Bounds;
use proto::mesos::v1::DomainInfo;
use web::AllowedHost;
use web::auth::{Acls, Credentials, OpenNetwork};

use self::allocation::Rate;
use super::FlagBytes;
use super::declare::flags;
use super::services::Services;
use super::value::{List, WithText};

pub(super) use unsupported::UNSUPPORTED;

flags! {
    /// Flags of the Mesos master, and of the process that it shares with Marathon.
    pub(crate) struct MasterFlags {
        /// Address to listen on. The default depends on `--hostname`: if it names one of this machine's addresses and
        /// other machines can reach that address, the master listens on all addresses. Otherwise it listens on
        /// 127.0.0.1.
        ip: Option<IpAddr> => variables(&["LIBPROCESS_IP"]);
        /// Command that prints the address to listen on; an alternative to `--ip`.
        ip_discovery_command: Option<String> => free_text();
        /// Port of the Mesos master and its console.
        port: u16 = "5050" => variables(&["LIBPROCESS_PORT"]);
        /// Address that is announced to agents and clients, if it differs from the listen address.
        advertise_ip: Option<IpAddr> => variables(&["LIBPROCESS_ADVERTISE_IP"]);
        /// Port that is announced to agents and clients, if it differs from the listen port.
        advertise_port: Option<u16> => variables(&["LIBPROCESS_ADVERTISE_PORT"]);
        /// Name or address under which browsers, clients and agents reach this machine; its address by default.
        hostname: Option<String>;
        /// Resolves the address of this machine to a host name if `--hostname` is not set.
        // Compat: this flag is off by default here but on by default in Mesos. When it is on, clients need a DNS server
        // that can resolve the name of every machine.
        hostname_lookup: bool = "false";
        /// Hosts of all masters, listed in the same order on every master: `zk://HOST:2181,HOST:2181,HOST:2181/mesos`.
        /// The URL may instead name an existing ZooKeeper. The leader is then announced there, and credentials in the
        /// URL (`zk://USER:PASSWORD@…`) protect the leader's znode. The masters always store the state themselves.
        zk: Option<ZkUrl>;
        /// Number of masters that must agree. If given, it must be the smallest majority: 2 of 3, or 3 of 5. If it is
        /// above 1 and `--zk` names only other machines, the masters find each other through that ZooKeeper.
        quorum: Option<usize>;
        /// Number of this master, from 1 to 255. By default it comes from ZooKeeper's file `myid`, or from the position
        /// of this machine in `--zk`.
        myid: Option<u8>;
        /// Port on which the masters talk to each other, unless `zoo.cfg` names one.
        peer_port: u16 = "2888";
        /// Port for ZooKeeper clients, or 0 for none. Defaults to the first of these that is available: `clientPort` in
        /// `zoo.cfg`, this machine's port in `--zk`, 2181.
        client_port: Option<u16>;
        /// Address on which that port listens. Defaults to `clientPortAddress` in `zoo.cfg`, or else to that of the other ports.
        client_ip: Option<IpAddr>;
        /// Memory limit for the ZooKeeper tree. A client whose write would exceed it is disconnected.
        tree_max_bytes: FlagBytes = "1GB";
        /// If the work directory is empty, waits to join an existing cluster instead of creating a new one.
        join: bool = "false";
        /// How long the masters wait for an unresponsive leader before electing a new one, from 100ms to 10secs. A
        /// failover takes about twice as long. The value must be the same on all masters, and at least ten times the
        /// round-trip time between them.
        election_timeout: FlagDuration = "400ms";
        /// Rules for what each principal may do, as JSON or the path of a file.
        acls: Option<WithText<Acls>> => guard();
        /// Requires credentials for reading and for changes, even if there are no accounts.
        authenticate_http_readonly: bool = "false";
        /// Requires credentials for changes and for the operator API, even if there are no accounts.
        authenticate_http_readwrite: bool = "false" => aliases(&["authenticate_http"]);
        /// Principals and their passwords, as JSON or as lines of `NAME PASSWORD`. Can also be the path of a file in
        /// either format.
        credentials: Option<Credentials> => guard(), secret(), free_text();
        /// Requires a `--credential` from agents, in addition to the cluster secret.
        authenticate_agents: bool = "false" => aliases(&["authenticate_slaves"]);
        /// Requires credentials from frameworks, even if there are no accounts.
        authenticate_http_frameworks: bool = "false";
        /// The same as `--authenticate_http_frameworks`. Both hold for every framework, whether it uses HTTP or libprocess.
        authenticate_frameworks: bool = "false" => aliases(&["authenticate"]);
        /// Additional names under which browsers and clients reach this machine, such as `ekiden.example.com` or
        /// `*.example.com`, separated by commas; `*` accepts any name. These always work: IP addresses, the machine's
        /// own names, names without a dot, and private domains such as `.internal`.
        allowed_hosts: List<AllowedHost> = "";
        /// Public networks that are served without credentials while the cluster has no accounts, such as
        /// `203.0.113.0/24`, separated by commas. Private and directly attached ones always are.
        open_to: List<OpenNetwork> = "";
        /// Services to run, separated by commas; must be the same on all masters. `zookeeper` and `marathon` can be
        /// left out.
        services: Services = "zookeeper,mesos,marathon";
        /// Name of the cluster, shown in the consoles.
        cluster: Option<String> => free_text();
        /// Region and zone of this master, as for agents. Agents in another region are offered only to frameworks with
        /// the capability `REGION_AWARE`. Give all masters the same region.
        domain: Option<WithText<DomainInfo>>;
        /// Offers agents with GPUs only to frameworks with the capability `GPU_RESOURCES`.
        filter_gpu_resources: bool = "true";
        /// Directory for the replicated log and the history.
        work_dir: PathBuf = "/var/lib/ekiden/master";
        /// Directory for the backups that this master takes by itself. Defaults to `backups` in the work directory.
        backup_dir: Option<PathBuf>;
        /// Time between those backups, at least 1secs.
        backup_interval: FlagDuration = "1days";
        /// Number of those backups to keep; 0 turns them off.
        max_backups: usize = "7";
        /// File that contains the cluster secret: 32 random bytes. All masters and agents must know the secret, unless
        /// they are on one machine. Defaults to the file `cluster_secret` in the work directory; the first master
        /// creates that file.
        cluster_secret_file: Option<PathBuf> => guard(), variables(&["EKIDEN_CLUSTER_SECRET_FILE"]);
        /// Folder in which `ekiden init` or `ekiden join` has put this node's identity. The node renews its certificate
        /// there, and keeps a list of the masters that takes the place of the one in `--zk`.
        node_dir: Option<PathBuf> => guard();
        /// How long the certificates of joined nodes are valid, from 10secs to 365days. They are renewed after a third of that.
        certificate_lifetime: FlagDuration = "90days";
        /// Interval between pings of an agent, from 1secs to 15mins.
        // Compat: the Mesos default is 15 s, so with five missed pings Mesos takes 75 s to notice a lost machine.
        agent_ping_timeout: FlagDuration = "3secs" => aliases(&["slave_ping_timeout"]);
        /// Number of consecutive pings that an agent may miss before it is unreachable.
        max_agent_ping_timeouts: u32 = "5" => aliases(&["max_slave_ping_timeouts"]);
        /// How long agents may take to reregister after the master restarts. If an agent takes longer, its tasks are
        /// marked unreachable.
        // Compat: Mesos requires at least 10 minutes.
        agent_reregister_timeout: FlagDuration = "1mins" => aliases(&["slave_reregister_timeout"]);
        /// Maximum rate at which unresponsive agents are marked unreachable, such as `1/10mins`. There is no limit by
        /// default.
        agent_removal_rate_limit: Option<WithText<Rate>> => aliases(&["slave_removal_rate_limit"]);
        /// Replaces apps that may run twice for a moment as soon as their machine has been silent for 4 seconds. The
        /// default is off if one of the four flags above is given.
        early_replacement: bool = "true";
        /// Waits for agents as long as Mesos does: the defaults are `--agent_ping_timeout=15secs` and
        /// `--agent_reregister_timeout=10mins`, and a silent machine keeps its traffic and its apps until then.
        classic_timeouts: bool = "false";
        /// How long Marathon may take to move its instances off a draining agent. After that, the master kills them.
        drain_timeout: FlagDuration = "10mins";
        /// How long to remember agents that are gone or unreachable.
        registry_max_agent_age: FlagDuration = "2weeks";
        /// Maximum number of gone or unreachable agents to remember.
        registry_max_agent_count: usize = "102400";
        /// Maximum number of completed frameworks to remember.
        max_completed_frameworks: usize = "50";
        /// Maximum number of operator API event streams. At the limit, a new stream closes the oldest one.
        max_operator_event_stream_subscribers: usize = "1000";
        /// Maximum number of completed tasks to remember for each framework.
        max_completed_tasks_per_framework: usize = "1000";
        /// Maximum number of unreachable tasks to remember for each framework.
        max_unreachable_tasks_per_framework: usize = "1000";
        /// Minimum resources that an offer must contain; alternatives are separated by `|`.
        min_allocatable_resources: WithText<MinimumAllocatable> = "cpus:0.01|mem:32";
        /// How long a framework may leave an offer unanswered before the offer is rescinded. There is no limit by
        /// default.
        offer_timeout: Option<FlagDuration>;
        /// Roles that frameworks may use in addition to `*`, separated by commas. By default any role is allowed.
        roles: Option<WithText<BTreeSet<Role>>> => guard();
        /// Weights of roles, such as `web=2,batch=0.5`. They apply until an operator first changes a weight.
        weights: Option<WithText<BTreeMap<Role, Weight>>>;
        /// Includes the calls, events, offers and tasks of each framework in the metrics.
        publish_per_framework_metrics: bool = "true";
        /// Allows frameworks to run tasks as root.
        root_submissions: bool = "true";
        /// Directory for log files, which are named as in Mesos: `mesos-master.INFO` links to the newest.
        log_dir: Option<PathBuf>;
        /// Lowest severity that is logged: `INFO`, `WARNING` or `ERROR`. The variable `RUST_LOG` allows finer settings
        /// and takes precedence.
        logging_level: MesosLevel = "INFO";
        /// Disables logging to standard error.
        quiet: bool = "false";
        /// Number of days to keep the history: completed tasks, app versions and deployments.
        history_max_days: u32 = "30";
        /// Maximum size of the history in the work directory, in MiB; the oldest records are removed first.
        history_max_mb: u32 = "256";
        /// Maximum size of the series of use in the work directory, in MiB. If that is too little, the charts reach back
        /// less far.
        history_use_max_mb: u32 = "2048";
        /// Directory to use in place of `/` when looking for configuration files such as `/etc/mesos/zk`.
        config_root: Option<PathBuf> => variables(&["EKIDEN_CONFIG_ROOT"]);
        /// For crash recovery tests: exits with status 86 as soon as this many log batches are durable, before
        /// notifying any waiting writer.
        exit_after_durable_write: Option<u64> => hidden();
        /// Blocks durable writes to the log while this file exists; for tests of a slow disk.
        stall_durable_writes_for: Option<PathBuf> => hidden();
        /// Stops when standard input closes (`ekiden local` holds the other end).
        follow_stdin: bool = "false" => hidden();
    }
}

impl MasterFlags {
    /// Settles the defaults that depend on other flags. Whoever has chosen a time-out gets it.
    pub(super) fn settle_timeouts(&mut self, is_given: impl Fn(&'static str) -> bool) {
        const TIMEOUTS: [&str; 4] = [
            "agent_ping_timeout",
            "max_agent_ping_timeouts",
            "agent_reregister_timeout",
            "agent_removal_rate_limit",
        ];
        if !is_given("early_replacement") {
            self.early_replacement = !self.classic_timeouts && !TIMEOUTS.into_iter().any(&is_given);
        }
        if self.classic_timeouts && !is_given("agent_ping_timeout") {
            self.agent_ping_timeout.0 = Duration::from_secs(15);
        }
        if self.classic_timeouts && !is_given("agent_reregister_timeout") {
            self.agent_reregister_timeout.0 = Duration::from_secs(600);
        }
    }

    /// Finds flags that contradict each other or are out of range.
    pub(super) fn problems(&self) -> Vec<String> {
        let mut problems = Vec::from_iter(self.authentication_problem());
        if self.ip.is_some() && self.ip_discovery_command.is_some() {
            problems.push("`--ip` and `--ip_discovery_command` are mutually exclusive".to_owned());
        }
        let bounds = Duration::from_secs(1)..=Duration::from_secs(15 * 60);
        if !bounds.contains(&self.agent_ping_timeout.0) {
            problems.push(format!(
                "`--agent_ping_timeout={}`: must be between 1secs and 15mins",
                self.agent_ping_timeout
            ));
        }
        if !(Duration::from_millis(100)..=Duration::from_secs(10))
            .contains(&self.election_timeout.0)
        {
            problems.push(format!(
                "`--election_timeout={}`: must be between 100ms and 10secs",
                self.election_timeout
            ));
        }
        if self.backup_interval.0 < Duration::from_secs(1) {
            problems.push(format!(
                "`--backup_interval={}`: must be at least 1secs; `--max_backups=0` turns backups off",
                self.backup_interval
            ));
        }
        if !(Duration::from_secs(10)..=web::machines::MAX_LIFETIME)
            .contains(&self.certificate_lifetime.0)
        {
            problems.push("`--certificate_lifetime` must be from 10secs to 365days".to_owned());
        }
        if self.offer_timeout.is_some_and(|timeout| timeout.0.is_zero()) {
            problems.push("`--offer_timeout` must be greater than zero".to_owned());
        }
        if let (Some(roles), Some(weights)) = (&self.roles, &self.weights) {
            for role in weights.value.keys() {
                if *role != Role::any() && !roles.value.contains(role) {
                    problems.push(format!("`--weights` names `{role}`, which is not in `--roles`"));
                }
            }
        }
        for (name, number) in [
            ("max_agent_ping_timeouts", self.max_agent_ping_timeouts),
            ("history_max_mb", self.history_max_mb),
            ("history_use_max_mb", self.history_use_max_mb),
        ] {
            if number == 0 {
                problems.push(format!("`--{name}=0`: must be at least 1"));
            }
        }
        problems
    }

    /// Applies these flags to the configuration of the core.
    pub(crate) fn set_core(&self, core: &mut master_core::Config) {
        core.ping_timeout = self.agent_ping_timeout.0;
        core.max_pings = self.max_agent_ping_timeouts;
        core.agent_reregister_timeout = self.agent_reregister_timeout.0;
        core.gravest_presence = match (self.early_replacement, self.classic_timeouts) {
            (true, _) => Presence::Lost,
            (false, false) => Presence::Suspect,
            (false, true) => Presence::Present,
        };
        core.max_completed_frameworks = self.max_completed_frameworks;
        core.max_subscribers = self.max_operator_event_stream_subscribers;
        core.max_completed_tasks = self.max_completed_tasks_per_framework;
        core.max_unreachable_tasks = self.max_unreachable_tasks_per_framework;
        core.max_unreachable_agents = self.registry_max_agent_count;
        core.max_unreachable_age = self.registry_max_agent_age.0;
        core.removal_interval =
            self.agent_removal_rate_limit.as_ref().map(|rate| rate.value.interval);
        core.drain_timeout = self.drain_timeout.0;
        core.offer_timeout = self.offer_timeout.map(|timeout| timeout.0);
        core.roles = self.roles.as_ref().map(|roles| roles.value.clone());
        core.weights =
            self.weights.as_ref().map(|weights| weights.value.clone()).unwrap_or_default();
        core.publish_per_framework_metrics = self.publish_per_framework_metrics;
        core.master.domain = self.domain.as_ref().map(|domain| domain.value.clone());
        core.allocator.filters_gpus = self.filter_gpu_resources;
        core.root_submissions = self.root_submissions;
        core.allocator.minimum = self.min_allocatable_resources.value.clone();
    }

    /// The backups that the master takes by itself.
    pub(crate) fn backups(&self) -> Schedule {
        Schedule {
            folder: self.backup_dir.clone().unwrap_or_else(|| self.work_dir.join("backups")),
            interval: self.backup_interval.0,
            kept: self.max_backups,
        }
    }

    /// Limits of the history.
    pub(crate) fn history_bounds(&self) -> Bounds {
        Bounds {
            max_age: Duration::from_secs(u64::from(self.history_max_days) * 24 * 60 * 60),
            max_bytes: u64::from(self.history_max_mb) << 20,
            max_use_bytes: Some(u64::from(self.history_use_max_mb) << 20),
        }
    }
}
