//! `ekiden master`: starts the Mesos master, Marathon and their consoles from the flags.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use coordination::{Election, Node};
use store::History;
use tokio::sync::watch;
use tracing::warn;
use wire::console::Topic;

use super::address::{self, Address, AddressFlags, System as _, ThisMachine};
use super::position::Position;
use super::{Process, joining, warn_when_closed, warn_when_open};
use crate::build_info::{Build, MESOS_VERSION};
use crate::clock::Clock;
use crate::cluster_secret::ClusterSecret;
use crate::console::apps::{AppsConsole, MasterFiles};
use crate::console::cluster::{ClusterConsole, Past, ProcessFacts};
use crate::console::{self, ChangeFeed, Changes, ConsoleConfig};
use crate::flags::{self, MasterAddress, MasterNode, ZkUrl};
use crate::leader::Forwarder;
use crate::marathon::MarathonConfig;
use crate::master::{self, MasterConfig};
use crate::members::{self, Backups};
use crate::web::{Access, Site, authority, listen};
use crate::{history, marathon};

/// How long rendering waits for data before sending the page anyway.
const PAGE_DEADLINE: Duration = Duration::from_millis(300);
/// How often the consoles are notified of changes to the masters. Under load, replication lag changes constantly.
const MASTERS_REFRESH: Duration = Duration::from_secs(1);

/// Runs a master node until it is told to stop.
pub(crate) async fn master(settings: MasterNode) -> anyhow::Result<()> {
    let (flags, address) = (&settings.mesos, choose_address(&settings)?);
    let stored = coordination::stored_node(&flags.work_dir);
    let position =
        Position::find(&settings.topology, flags.peer_port, &address, stored, &ThisMachine)?;
    let config = settings.marathon.config(flags, &address.hostname);
    let marathon_ip = settings.marathon.http_address.unwrap_or(address.listen);
    let mut ports = Vec::new();
    for socket in [
        SocketAddr::new(address.listen, flags.port),
        SocketAddr::new(marathon_ip, settings.marathon.http_port),
    ] {
        let access =
            Access::new(socket.ip(), flags.allowed_hosts.0.clone(), config.allowed_origins.clone());
        let masters = settings.topology.masters.values().map(|server| &server.host);
        let names = [&address.hostname, &config.hostname].into_iter().chain(masters);
        let listener = listen::bind(socket).await?;
        if ports.is_empty() || marathon_ip != address.listen {
            warn_when_open(socket);
        }
        ports.push((listener, names.fold(access, |access, name| access.with_member(name))));
    }
    let peer_listener = joining::bind(&settings, &address, &position).await?;
    let secret = joining::secret(&settings, &address, &position)?;
    let node_config = joining::config(&settings, position, peer_listener, secret.as_deref());
    let Some(node) = joining::start(node_config, &ports, flags.follow_stdin).await? else {
        return Ok(());
    };

    let process = Process::new(flags.follow_stdin);
    // Nothing can be stored once the replicated log has ended.
    let (log_ended, stop) = (node.stopped(), process.stop.clone());
    process.spawn(async move {
        log_ended.await;
        stop.cancel();
    });
    let (history, writer) = history::open(&flags.work_dir, flags.history_bounds(), Clock);
    // If the writer fails, records are skipped and counted; nothing else depends on it.
    process.tracker.spawn(writer.run(process.stop.clone().cancelled_owned()));
    process.spawn(history::share(node.cluster(), history.clone()));
    let key = Arc::new(ClusterSecret::of_masters(secret.as_deref(), node.cluster().id()));
    let parts = Parts {
        settings: &settings,
        node: &node,
        process: &process,
        history,
        key: Arc::clone(&key),
    };
    let routers = [parts.mesos_router(&address, secret), parts.marathon_router(config)];
    let site = |((listener, access), router): ((_, Access), _)| {
        (listener, Site::new(router, access.trusting(Arc::clone(&key))))
    };
    let outcome = process.serve(ports.into_iter().zip(routers).map(site).collect()).await;
    let failure = node.failure();
    node.shutdown().await;
    failure.map_or(outcome, |reason| Err(anyhow::anyhow!(reason)))
}

/// Chooses the address of a master node, and warns about flags that name other machines.
fn choose_address(settings: &MasterNode) -> anyhow::Result<Address> {
    let MasterNode { mesos, marathon, topology } = settings;
    let masters =
        topology.masters.values().filter(|_| topology.is_numbered || topology.has_several());
    let other_names = marathon.hostname.iter().chain(masters.map(|server| &server.host));
    let flags = AddressFlags {
        ip: mesos.ip.or(address::discovered(mesos.ip_discovery_command.as_deref())?),
        advertised: mesos.advertise_ip,
        hostname: mesos.hostname.as_deref(),
        other_names: other_names.map(String::as_str).collect(),
        looks_up_name: mesos.hostname_lookup,
    };
    let address = Address::choose(&flags, &ThisMachine);
    warn_when_closed(&address, &flags);
    warn_of_other_clusters(settings);
    Ok(address)
}

/// Warns about flags that name no master of this cluster. No external ZooKeeper or Mesos is used.
fn warn_of_other_clusters(MasterNode { mesos, marathon, topology }: &MasterNode) {
    let named = [
        ("--zk", mesos.zk.as_ref().map(ZkUrl::servers)),
        ("Marathon's --zk", marathon.zk.as_ref().map(ZkUrl::servers)),
        ("Marathon's --master", marathon.master.as_ref().map(MasterAddress::servers)),
    ];
    let is_listed =
        |host: &str| topology.has_several() && topology.masters.values().any(|it| it.host == host);
    for (flag, servers) in named {
        if let Some(servers @ [first, ..]) = servers
            && !servers
                .iter()
                .any(|server| is_listed(&server.host) || ThisMachine.is_here(&server.host))
        {
            warn!(
                "{flag} names `{}`, which is not this machine; ignoring that host, because the master and Marathon run in this process",
                first.host
            );
        }
    }
}

/// Dependencies shared by the services on both ports.
struct Parts<'a> {
    settings: &'a MasterNode,
    node: &'a Node,
    process: &'a Process,
    history: History,
    /// The key that only masters know.
    key: Arc<ClusterSecret>,
}

impl Parts<'_> {
    /// The Mesos master and the cluster console: everything on 5050.
    fn mesos_router(&self, address: &Address, secret: Option<Arc<ClusterSecret>>) -> Router {
        let Self { settings: MasterNode { mesos: flags, .. }, node, process, history, .. } = self;
        let build = Build::this();
        let port = flags.advertise_port.unwrap_or(flags.port);
        let mut config =
            MasterConfig::new(address.ip, port, address.hostname.clone(), build.clone());
        config.cluster = flags.cluster.clone();
        config.cluster_secret = secret;
        config.flags = flags::shown(&flags::MASTER, flags, address.listen);
        flags.set_core(&mut config.core);
        let server = authority(&address.hostname, port);
        let facts = ProcessFacts {
            cluster: flags.cluster.clone(),
            server: server.clone(),
            version: MESOS_VERSION.to_owned(),
            built_ms: u64::try_from(build.at.as_millis()).ok(),
            built_by: build.by,
            started_ms: wall_ms(),
            open_without_credentials: !address.listen.is_loopback(),
            storage: node.session().storage().clone(),
            masters: Some(node.cluster()),
        };
        let (tracker, stop) = (process.tracker.clone(), process.stop.clone());
        let ours = history::cluster_routes(history.clone()).merge(members::routes(node.cluster()));
        let service = master::start(node.session(), config, Clock, tracker, stop, ours);
        let published = service.handle.subscribe();
        let (feed, changes) = self.change_feed();
        let past = self.record_tasks(&published, &feed);
        process.spawn(console::zookeeper::mark_changes(node.cluster(), feed.clone()));
        process.spawn(console::cluster::mark_changes(published.clone(), feed));
        let backend = Arc::new(ClusterConsole::new(published.clone(), facts).with_past(past));
        let console = console::cluster_router(backend, changes, self.consoles(None));
        let forwarder =
            self.forwarder(Election::Mesos, server, move || published.borrow().is_some());
        service.router.merge(forwarder.before(console))
    }

    /// Records ended tasks, and gives the console the tasks recorded by earlier masters.
    fn record_tasks(&self, published: &console::cluster::Published, feed: &ChangeFeed) -> Past {
        let (publish, earlier) = watch::channel(Arc::default());
        self.process.spawn(history::follow_tasks(
            published.clone(),
            self.history.clone(),
            publish,
            Clock,
        ));
        let past = Past { earlier, status: self.history.status() };
        self.process.spawn(console::cluster::mark_past(past.clone(), feed.clone()));
        past
    }

    /// Marathon and the application console: everything on 8080.
    fn marathon_router(&self, config: MarathonConfig) -> Router {
        let Self { settings, node, process, history, .. } = self;
        let (address, stop) = (config.address(), process.stop.clone());
        let backups = Backups::new(node.cluster(), &settings.mesos.work_dir);
        let marathon::Service { router, handle } = marathon::start(
            node.session(),
            config,
            Clock,
            &process.tracker,
            stop,
            history.clone(),
            backups,
        );
        process.spawn(history::follow_changes(handle.clone(), history.clone(), Clock));
        let (feed, changes) = self.change_feed();
        process.spawn(console::apps::mark_changes(handle.leading(), feed));
        let subscribed = handle.clone();
        let files = MasterFiles::new(Arc::new(move || {
            subscribed.snapshot()?.master.as_ref().map(ToString::to_string)
        }));
        let apps = AppsConsole::new(Arc::new(handle.clone()), files)
            .with_history(history.clone())
            .with_masters(node.cluster());
        let console =
            console::apps_router(Arc::new(apps), changes, self.consoles(Some(router.clone())));
        self.forwarder(Election::Marathon, address, move || handle.snapshot().is_some())
            .before(router.merge(console))
    }

    fn consoles(&self, marathon: Option<Router>) -> ConsoleConfig {
        ConsoleConfig {
            cluster_port: self.settings.mesos.port,
            apps_port: self.settings.marathon.http_port,
            deadline: PAGE_DEADLINE,
            wall_ms: Arc::new(wall_ms),
            stop: self.process.stop.clone(),
            form_token: self.key.sign(&[b"forms"]).to_string().into(),
            marathon,
        }
    }

    fn forwarder(
        &self,
        election: Election,
        address: String,
        is_ready: impl Fn() -> bool + Send + Sync + 'static,
    ) -> Forwarder {
        Forwarder {
            election,
            session: self.node.session(),
            cluster: self.node.cluster(),
            is_ready: Box::new(is_ready),
            key: Arc::clone(&self.key),
            address,
            stop: self.process.stop.clone(),
        }
    }

    /// A console's change feed, already subscribed to free disk space and to the masters' status.
    fn change_feed(&self) -> (ChangeFeed, Changes) {
        let (feed, changes) = ChangeFeed::new();
        let (mut storage, cluster, marker) =
            (self.node.session().storage().clone(), self.node.cluster(), feed.clone());
        self.process.spawn(async move {
            let mut shown = console::masters(Some(&cluster));
            loop {
                let has_storage_changed =
                    tokio::time::timeout(MASTERS_REFRESH, storage.changed()).await.is_ok();
                if std::mem::replace(&mut shown, console::masters(Some(&cluster))) != shown
                    || has_storage_changed
                {
                    marker.mark(&[Topic::Leader]);
                }
            }
        });
        (feed, changes)
    }
}

fn wall_ms() -> u64 {
    u64::try_from(Clock.wall().as_millis()).unwrap_or(0)
}
