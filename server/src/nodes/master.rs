//! Starts and connects the services of one process, for `ekiden master` and `ekiden agent`.
//!
//! Sockets are bound before anything is started, so that a port in use leaves nothing changed. Shutdown is ordered: no
//! new connections, streams closed, services drained, and the replicated log last.

mod address;

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use axum::Router;
use containerizer::CredentialFiles;
use coordination::{Node, NodeId};
use store::History;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tracing::{info, warn};
use wire::console::Topic;

use crate::agent::{self, AgentConfig, Retention};
use crate::build_info::{Build, MESOS_VERSION};
use crate::clock::Clock;
use crate::cluster_secret::ClusterSecret;
use crate::console::apps::{AppsConsole, MasterFiles};
use crate::console::cluster::{ClusterConsole, Past, ProcessFacts};
use crate::console::{self, ChangeFeed, ConsoleConfig};
use crate::flags::{self, AgentFlags, MarathonFlags, MasterFlags, MasterNode};
use crate::master::{self, MasterConfig};
use crate::web::{Access, Site, listen};
use crate::{history, marathon, readiness, shutdown};

use self::address::{Address, AddressFlags, System as _, ThisMachine};

/// The id of the only voter; clusters have no others yet.
const FIRST_NODE: NodeId = NodeId(1);
/// How long a page waits for its data before it is sent without it.
const PAGE_DEADLINE: Duration = Duration::from_millis(300);

/// What all services of a process share.
struct Process {
    tracker: TaskTracker,
    stop: CancellationToken,
    follow_stdin: bool,
}

impl Process {
    fn new(follow_stdin: bool) -> Self {
        Self { tracker: TaskTracker::new(), stop: CancellationToken::new(), follow_stdin }
    }

    /// Serves `sites` until the process is told to stop or a service fails, then drains.
    async fn serve(self, sites: Vec<(tokio::net::TcpListener, Site)>) -> anyhow::Result<()> {
        for (listener, site) in sites {
            let serving = listen::serve(listener, site, self.tracker.clone(), self.stop.clone());
            self.tracker.spawn(serving);
        }
        readiness::report();
        let gave_up = tokio::select! {
            reason = shutdown::requested(self.follow_stdin) => {
                info!("stopping on {}", reason?);
                false
            }
            () = self.stop.cancelled() => true,
        };
        shutdown::drain(&self.stop, &self.tracker).await;
        anyhow::ensure!(
            !gave_up,
            "a service of this process has failed; see the log for the reason"
        );
        Ok(())
    }
}

/// Warns if other machines can connect to a listener.
fn warn_when_open(address: SocketAddr) {
    if !address.ip().is_loopback() {
        warn!(
            %address,
            "{address} is reachable from other machines and requires no credentials: anybody who can connect controls the cluster"
        );
    }
}

/// Runs a master node until it is told to stop.
pub(crate) async fn master(node: MasterNode) -> anyhow::Result<()> {
    let address = master_address(&node)?;
    let MasterNode { mesos: flags, marathon: marathon_flags, .. } = node;
    let mesos_address = SocketAddr::new(address.listen, flags.port);
    let marathon_ip = marathon_flags.http_address.unwrap_or(address.listen);
    let marathon_address = SocketAddr::new(marathon_ip, marathon_flags.http_port);
    let mesos_listener = listen::bind(mesos_address).await?;
    let marathon_listener = listen::bind(marathon_address).await?;
    warn_when_open(mesos_address);
    if marathon_ip != address.listen {
        warn_when_open(marathon_address);
    }
    let process = Process::new(flags.follow_stdin);
    let secret = master_secret(&flags, &address)?;
    let config = coordination::Config {
        exit_after_durable_write: flags.exit_after_durable_write,
        stall_durable_writes_for: flags.stall_durable_writes_for.clone(),
        ..coordination::Config::new(FIRST_NODE, &flags.work_dir, || Clock.wall())
    };
    let node = Node::start(config)
        .await
        .with_context(|| format!("cannot start on the data in {}", flags.work_dir.display()))?;
    process.tracker.spawn(stop_with(node.stopped(), process.stop.clone()));
    let (history, writer) = history::open(&flags.work_dir, flags.history_bounds(), Clock);
    // If the writer fails, records are skipped and counted; nothing else depends on it.
    process.tracker.spawn(writer.run(process.stop.clone().cancelled_owned()));
    let consoles = ConsoleConfig {
        cluster_port: flags.port,
        apps_port: marathon_flags.http_port,
        deadline: PAGE_DEADLINE,
        wall_ms: Arc::new(|| u64::try_from(Clock.wall().as_millis()).unwrap_or(0)),
        stop: process.stop.clone(),
        marathon: None,
    };
    let config = marathon_flags.config(&flags, &address.hostname);
    let access = |ip| {
        Access::new(ip, flags.allowed_hosts.0.clone(), config.allowed_origins.clone())
            .with_member(&address.hostname)
            .with_member(&config.hostname)
    };
    let (mesos_access, marathon_access) = (access(address.listen), access(marathon_ip));
    let mesos = mesos_router(&flags, &address, secret, &node, &process, &history, consoles.clone());
    let marathon = marathon_router(config, &node, &process, &history, consoles);
    let sites = vec![
        (mesos_listener, Site::new(mesos, mesos_access)),
        (marathon_listener, Site::new(marathon, marathon_access)),
    ];
    let outcome = process.serve(sites).await;
    node.shutdown().await;
    outcome
}

/// Chooses the address of a master node, and warns about flags that name other machines.
fn master_address(node: &MasterNode) -> anyhow::Result<Address> {
    let MasterNode { mesos, marathon, zookeeper } = node;
    let other_names = marathon.hostname.iter().chain(&zookeeper.server);
    let flags_of_address = AddressFlags {
        ip: mesos.ip.or(address::discovered(mesos.ip_discovery_command.as_deref())?),
        advertised: mesos.advertise_ip,
        hostname: mesos.hostname.as_deref(),
        other_names: other_names.map(String::as_str).collect(),
        looks_up_name: mesos.hostname_lookup,
    };
    let address = Address::choose(&flags_of_address, &ThisMachine);
    warn_when_closed(&address, &flags_of_address);
    warn_of_other_masters(mesos, marathon);
    Ok(address)
}

/// Warns if a host name was given, but other machines cannot connect.
fn warn_when_closed(address: &Address, flags_of_address: &AddressFlags<'_>) {
    let is_elsewhere = |name: &str| !ThisMachine.is_here(name);
    let is_closed = flags_of_address.ip.is_none() && address.listen.is_loopback();
    if is_closed && flags_of_address.hostname.is_some_and(is_elsewhere) {
        warn!(
            "`{}` is not an address of this machine, so only programs on this machine can connect; set the address to listen on with --ip",
            address.hostname
        );
    }
}

/// Warns about flags that name other masters. No external ZooKeeper is used, and Marathon works with the master of its
/// own process.
fn warn_of_other_masters(mesos: &MasterFlags, marathon: &MarathonFlags) {
    let named = [
        ("--zk", mesos.zk.as_ref().map(flags::ZkUrl::host)),
        ("Marathon's --zk", marathon.zk.as_ref().map(flags::ZkUrl::host)),
        ("Marathon's --master", marathon.master.as_ref().map(flags::MasterAddress::host)),
    ];
    for (flag, host) in named {
        if let Some(host) = host.filter(|host| !ThisMachine.is_here(host)) {
            warn!(
                "{flag} names `{host}`, which is not this machine; ignoring that host, because the master and Marathon run in this process"
            );
        }
    }
}

/// The secret that agents on other machines must know. A master that other machines can reach always has one.
fn master_secret(
    flags: &MasterFlags,
    address: &Address,
) -> anyhow::Result<Option<Arc<ClusterSecret>>> {
    let secret = match &flags.cluster_secret_file {
        Some(path) => ClusterSecret::read(path)?,
        None if address.listen.is_loopback() => return Ok(None),
        None => {
            let path = flags.work_dir.join("cluster_secret");
            info!(
                "agents on other machines need a copy of {} (--cluster_secret_file)",
                path.display()
            );
            std::fs::create_dir_all(&flags.work_dir)
                .with_context(|| format!("cannot create {}", flags.work_dir.display()))?;
            ClusterSecret::read_or_make(&path)?
        }
    };
    Ok(Some(Arc::new(secret)))
}

/// Stops the process if the replicated log ends on its own, because then nothing can be stored.
async fn stop_with(log_ended: impl Future<Output = ()>, stop: CancellationToken) {
    tokio::select! {
        () = log_ended => stop.cancel(),
        () = stop.cancelled() => {}
    }
}

/// The Mesos master and the cluster console: everything on 5050.
fn mesos_router(
    flags: &MasterFlags,
    address: &Address,
    secret: Option<Arc<ClusterSecret>>,
    node: &Node,
    process: &Process,
    history: &History,
    consoles: ConsoleConfig,
) -> Router {
    let build = Build::this();
    let port = flags.advertise_port.unwrap_or(flags.port);
    let mut config = MasterConfig::new(address.ip, port, address.hostname.clone(), build.clone());
    config.cluster = flags.cluster.clone();
    config.cluster_secret = secret;
    config.flags = flags::shown(&flags::MASTER, flags, address.listen);
    flags.set_core(&mut config.core);
    let facts = ProcessFacts {
        cluster: flags.cluster.clone(),
        server: format!("{}:{port}", address.hostname),
        version: MESOS_VERSION.to_owned(),
        built_ms: u64::try_from(build.at.as_millis()).ok(),
        built_by: build.by,
        started_ms: u64::try_from(Clock.wall().as_millis()).unwrap_or(0),
        open_without_credentials: !address.listen.is_loopback(),
        storage: node.session().storage().clone(),
    };
    let (tracker, stop) = (process.tracker.clone(), process.stop.clone());
    let ours = history::cluster_routes(history.clone());
    let service = master::start(node.session(), config, Clock, tracker, stop, ours);
    let published = service.handle.subscribe();
    let (feed, changes) = ChangeFeed::new();
    follow_storage(node, &feed, process);
    let past = record_tasks(&published, process, history, &feed);
    process.tracker.spawn(until_stopped(
        console::cluster::mark_changes(published.clone(), feed),
        process.stop.clone(),
    ));
    let cluster = Arc::new(ClusterConsole::new(published, facts).with_past(past));
    service.router.merge(console::cluster_router(cluster, changes, consoles))
}

/// Records tasks that end, and gives the console those of earlier masters.
fn record_tasks(
    published: &console::cluster::Published,
    process: &Process,
    history: &History,
    feed: &ChangeFeed,
) -> Past {
    let (publish, earlier) = watch::channel(Arc::default());
    let recording = history::follow_tasks(published.clone(), history.clone(), publish, Clock);
    process.tracker.spawn(until_stopped(recording, process.stop.clone()));
    let past = Past { earlier, status: history.status() };
    let marking = console::cluster::mark_past(past.clone(), feed.clone());
    process.tracker.spawn(until_stopped(marking, process.stop.clone()));
    past
}

/// Marathon and the application console: everything on 8080.
fn marathon_router(
    config: marathon::MarathonConfig,
    node: &Node,
    process: &Process,
    history: &History,
    consoles: ConsoleConfig,
) -> Router {
    let stop = process.stop.clone();
    let past = history.clone();
    let service = marathon::start(node.session(), config, Clock, &process.tracker, stop, past);
    let recording = history::follow_changes(service.handle.clone(), history.clone(), Clock);
    process.tracker.spawn(until_stopped(recording, process.stop.clone()));
    let (feed, changes) = ChangeFeed::new();
    follow_storage(node, &feed, process);
    let following = console::apps::mark_changes(service.handle.leading(), feed);
    process.tracker.spawn(until_stopped(following, process.stop.clone()));
    let handle = service.handle.clone();
    let master = move || handle.snapshot()?.master.as_ref().map(ToString::to_string);
    let files = MasterFiles::new(Arc::new(master));
    let apps = AppsConsole::new(Arc::new(service.handle), files).with_history(history.clone());
    let consoles = ConsoleConfig { marathon: Some(service.router.clone()), ..consoles };
    service.router.merge(console::apps_router(Arc::new(apps), changes, consoles))
}

/// Refreshes a console's pages when the disk becomes full or has space again.
fn follow_storage(node: &Node, feed: &ChangeFeed, process: &Process) {
    let (mut storage, feed) = (node.session().storage().clone(), feed.clone());
    let following = async move {
        loop {
            storage.changed().await;
            feed.mark(&[Topic::Leader]);
        }
    };
    process.tracker.spawn(until_stopped(following, process.stop.clone()));
}

/// Runs `work` until it ends or `stop` is cancelled.
async fn until_stopped(work: impl Future<Output = ()>, stop: CancellationToken) {
    tokio::select! {
        () = stop.cancelled() => {}
        () = work => {}
    }
}

/// Reads the secret given by the agent's flags. If there is none and the master is known to be on another machine,
/// fails at once.
async fn agent_secret(flags: &AgentFlags) -> anyhow::Result<Option<Arc<ClusterSecret>>> {
    if let Some(path) = &flags.cluster_secret_file {
        return Ok(Some(Arc::new(ClusterSecret::read(path)?)));
    }
    // If the name does not resolve yet, the link tries again later.
    let addresses = tokio::net::lookup_host(flags.master.address()).await;
    let is_elsewhere =
        addresses.is_ok_and(|mut found| !found.any(|address| address.ip().is_loopback()));
    anyhow::ensure!(
        !is_elsewhere,
        "the master at {} is on another machine; start this agent with --cluster_secret_file and a copy of the master's secret",
        flags.master.address()
    );
    Ok(None)
}

/// Files in which the agent finds registry credentials.
fn credentials(flags: &AgentFlags) -> CredentialFiles {
    let given = flags.docker_config.as_ref().map(|config| config.value.0.clone());
    let own = std::env::var_os("HOME").map(|home| Path::new(&home).join(".docker/config.json"));
    CredentialFiles { given, own }
}

/// Chooses the address of an agent.
fn agent_address(flags: &AgentFlags) -> anyhow::Result<Address> {
    let flags_of_address = AddressFlags {
        ip: flags.ip.or(address::discovered(flags.ip_discovery_command.as_deref())?),
        advertised: flags.advertise_ip,
        hostname: flags.hostname.as_deref(),
        other_names: Vec::new(),
        looks_up_name: flags.hostname_lookup,
    };
    let address = Address::choose(&flags_of_address, &ThisMachine);
    let admitted = agent::admitted_ip(&flags.work_dir);
    if let Some(ip) = address.forgotten(admitted, &flags_of_address, &ThisMachine) {
        anyhow::bail!(
            "this agent was admitted at {ip}, but no host name of this machine resolves to that address now; fix the name resolution, or set --ip"
        );
    }
    warn_when_closed(&address, &flags_of_address);
    Ok(address)
}

/// Translates the flags into the agent's configuration.
fn agent_config(
    flags: &AgentFlags,
    address: &Address,
    cluster_secret: Option<Arc<ClusterSecret>>,
) -> AgentConfig {
    AgentConfig {
        ip: address.own,
        advertised_ip: address.ip,
        port: flags.advertise_port.unwrap_or(flags.port),
        hostname: address.hostname.clone(),
        master: flags.master.address().to_owned(),
        cluster_secret,
        work_dir: flags.work_dir.clone(),
        resources: flags.resources.value.clone(),
        attributes: flags.attributes.value.clone(),
        domain: flags.domain.as_ref().map(|domain| domain.value.clone()),
        reconfiguration: flags.reconfiguration_policy.value,
        engine: flags.containerizers.value.engine,
        commands: agent::Commands {
            are_run: flags.containerizers.value.runs_commands,
            switch_user: flags.switch_user,
            max_processes: Some(flags.max_processes_per_task).filter(|most| *most > 0),
            environment: flags
                .executor_environment_variables
                .as_ref()
                .map(|variables| variables.value.0.clone())
                .unwrap_or_default(),
        },
        docker_socket: flags.docker_socket.clone(),
        engine_timeout: flags.executor_registration_timeout.0,
        fetching: agent::Fetching {
            cache_dir: flags.fetcher_cache_dir.clone(),
            cache_size: flags.fetcher_cache_size.0,
            stall_timeout: flags.fetcher_stall_timeout.0,
            frameworks_home: flags.frameworks_home.clone(),
            size_limit: flags.fetcher_size_limit.0,
        },
        bounds_cpu: flags.cgroups_enable_cfs,
        credentials: credentials(flags),
        output_limits: flags.output_limits(),
        remove_delay: flags.docker_remove_delay.0,
        kill_grace: flags.executor_shutdown_grace_period.0,
        docker_stop_timeout: flags.docker_stop_timeout.0,
        sandbox_mount: flags.sandbox_directory.value.0.clone(),
        container_dns: flags.default_container_dns.clone().unwrap_or_default().of_agent(),
        max_completed_tasks: flags.max_completed_executors_per_framework,
        retention: Retention {
            delay: flags.gc_delay.0,
            disk_headroom: flags.gc_disk_headroom,
            watch_interval: flags.disk_watch_interval.0,
        },
        image_gc: flags.image_gc_config.of_agent(),
        cluster: flags.cluster_label.clone(),
        flags: flags::shown(&flags::AGENT, flags, address.listen).into_iter().collect(),
    }
}

/// Runs an agent until it is told to stop.
pub(crate) async fn agent(flags: AgentFlags) -> anyhow::Result<()> {
    let address = agent_address(&flags)?;
    let config = agent_config(&flags, &address, agent_secret(&flags).await?);
    let address = SocketAddr::new(address.listen, flags.port);
    let listener = listen::bind(address).await?;
    warn_when_open(address);
    let process = Process::new(flags.follow_stdin);
    let hosts = flags.allowed_hosts.0;
    let access = Access::new(address.ip(), hosts, flags.access_control_allow_origin.0)
        .with_member(&config.hostname)
        .with_member(&config.master);
    let service =
        agent::start(config, Clock, process.tracker.clone(), process.stop.clone()).await?;
    process.serve(vec![(listener, Site::new(service.router, access))]).await
}
