//! Builds the Mesos master, Marathon and their consoles. They all run on top of a coordination node that has already
//! been started.

use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use axum::{Extension, Router};
use console::apps::AppsConsole;
use console::attention;
use console::cluster::{ClusterConsole, HistoryView, ProcessFacts};
use console::{ChangeFeed, Changes, ConsoleConfig};
use console_data::Topic;
use coordination::{Election, Node};
use driver::leader::{self, Forwarder};
use driver::members::{self, Backups};
use host::address::{ZkUrl, authority};
use host::clock::Clock;
use host::cluster_secret::ClusterSecret;
use marathon_service::MarathonConfig;
use master_service::MasterConfig;
use net::discovery::ZooKeeper;
use net::joining::NodeFolder;
use observe::Observer;
use observe::alerts::{self, Alerts, Board};
use observe::attention::Peer;
use observe::attention::edge::Edge;
use observe::attention::masters::Masters;
use observe::bell::Bell;
use observe::history::{self, Bounds};
use observe::names::{self, Names};
use observe::sandboxes::MasterFiles;
use observe::usage::{Traffic, Usage};
use store::History;
use tokio::net::TcpListener;
use tokio::sync::watch;
use tracing::debug;
use web::audit::Trail;
use web::auth::task_sessions::Admission;
use web::auth::{self, Accounts, Exposure, Gate, Login, Rules, SchedulerCheck, Source};
use web::build_info::{Build, MESOS_VERSION};
use web::consumers::Consumers;
use web::machines::Machines;
use web::{Access, Site};
use wire::attention::Leader;

use super::address::Address;
use super::{Process, client_port, register, warn_when_open};
use crate::flags::{self, MasterFlags};

/// How long to wait for a page's data before sending the page anyway. A page without its data is of no use, so this
/// outlasts a starved machine and a failover, and only ends the wait for something that hangs.
const PAGE_DEADLINE: Duration = Duration::from_secs(10);
/// How often the masters' status is sent to the consoles. The status includes the replication lag, which changes
/// constantly, so the updates have to be throttled.
const MASTERS_REFRESH: Duration = Duration::from_secs(1);

/// The ports used in links from one console to the other.
pub(super) struct ConsolePorts {
    pub(super) cluster: u16,
    pub(super) apps: u16,
    pub(super) are_both_own: bool,
}

/// Dependencies shared by the services on both ports.
pub(super) struct Parts<'a> {
    work_dir: &'a Path,
    ports: ConsolePorts,
    node: &'a Node,
    process: &'a Process,
    history: History,
    usage: Option<Usage>,
    traffic: Option<Traffic>,
    /// The key that only masters know.
    key: Arc<ClusterSecret>,
    accounts: Accounts,
    /// `None` for a Marathon that runs alone.
    machines: Option<Machines>,
    /// The routes of the off-site repository.
    offsite: Option<(web::offsite::Offsite, Option<PathBuf>)>,
    consumers: Consumers,
    masters: Masters,
    /// The authentication gate for each port, in port order.
    gates: Vec<Arc<Gate>>,
    exposure: Exposure,
}

impl<'a> Parts<'a> {
    /// Opens the history database, and makes the process stop when the coordination node stops.
    pub(super) fn start(
        node: &'a Node,
        process: &'a Process,
        work_dir: &'a Path,
        bounds: Bounds,
        (secret, perimeter): (Option<&ClusterSecret>, auth::Perimeter),
        ports: ConsolePorts,
    ) -> Self {
        // Stop the process when the replicated log stops, because nothing can be stored after that.
        let (log_ended, stop) = (node.stopped(), process.stop.clone());
        process.spawn(async move {
            log_ended.await;
            stop.cancel();
        });
        let (history, writer) = history::open(work_dir, bounds, Clock);
        // The process can keep running if the history writer fails. History records are then dropped, and the dropped
        // records are counted. Nothing else depends on the writer.
        process.tracker.spawn(writer.run(process.stop.clone().cancelled_owned()));
        let usage =
            bounds.max_use_bytes.map(|bytes| Usage::new(work_dir, bytes, Arc::new(wall_ms)));
        let traffic =
            bounds.max_use_bytes.map(|it| Traffic::new(work_dir, it / 8, Arc::new(wall_ms)));
        let series = usage.clone().zip(traffic.clone());
        process.spawn(history::share(node.cluster(), history.clone(), series.clone()));
        if let Some((usage, traffic)) = series {
            process.spawn(usage.keep());
            process.spawn(traffic.keep());
        }
        let key = Arc::new(ClusterSecret::of_masters(secret, node.cluster().id()));
        let accounts = Accounts::new(node.session(), Arc::clone(&key), perimeter);
        let (consumers, gates, exposure) = Default::default();
        let (measured, disk) = watch::channel(None);
        process.spawn(host::disk::watch(work_dir.to_owned(), measured));
        let masters = Masters { cluster: node.cluster(), disk };
        Self {
            work_dir,
            ports,
            accounts,
            machines: None,
            offsite: None,
            consumers,
            masters,
            node,
            process,
            history,
            usage,
            traffic,
            key,
            gates,
            exposure,
        }
    }

    /// Lets machines join with tokens.
    pub(super) fn with_machines(self, config: web::machines::Config, flags: &MasterFlags) -> Self {
        let machines = Machines::new(self.node, config);
        self.process.spawn(machines.clone().run());
        let perimeter = self.accounts.perimeter().clone();
        self.process.spawn(super::neighbours::follow(
            perimeter,
            self.node.session(),
            machines.clone(),
        ));
        if let Some(folder) = flags.node_dir.clone() {
            self.process
                .spawn(register::remember_masters(machines.clone(), NodeFolder::at(folder)));
        }
        Self {
            accounts: self.accounts.with_machines(machines.clone()),
            machines: Some(machines),
            ..self
        }
    }

    /// Makes the Mesos leader send backups off site and to agents. Those on agents have the authority in `ssl_dir`.
    pub(super) fn with_offsite(
        self,
        offsite: web::offsite::Offsite,
        ssl_dir: Option<PathBuf>,
    ) -> Self {
        self.process.spawn(offsite.clone().run(marathon_service::offsite_repositories));
        Self { offsite: Some((offsite, ssl_dir)), ..self }
    }

    fn manage_backups(&self, master: &master_service::MasterHandle, address: IpAddr) -> Router {
        let Some((offsite, ssl_dir)) = self.offsite.clone() else { return Router::new() };
        let (session, routes) = (self.node.session(), offsite.routes());
        let (accounts, stop) = (Some(self.accounts.clone()), self.process.stop.clone());
        let backups = master_service::Backups {
            offsite,
            relay: master_service::Relay::new(session.clone(), accounts, stop),
            master: master.clone(),
            address,
            ssl_dir,
            repositories: Box::new(move || marathon_service::repositories(&session)),
        };
        self.process.spawn(backups.run());
        routes
    }

    fn manage_machines(&self, master: &master_service::MasterHandle) -> Router {
        let routes = |it: &Machines| {
            let session = self.node.session();
            let volumes =
                Arc::new(move |agent: &_| marathon_service::recorded_volumes(&session, agent));
            it.routes().merge(master_service::node_routes(it.clone(), master.clone(), volumes))
        };
        self.machines.as_ref().map(routes).unwrap_or_default()
    }

    /// Creates an authentication gate for each port, using the matching entry in `rules`. The service on the first port
    /// manages the user accounts.
    pub(super) fn guarding(
        mut self,
        ports: &[(TcpListener, Access)],
        rules: impl IntoIterator<Item = Rules>,
    ) -> std::io::Result<Self> {
        let mut guarded = Vec::new();
        for ((listener, _), rules) in ports.iter().zip(rules) {
            let gate = Arc::new(Gate { rules, source: Source::Replica(self.accounts.clone()) });
            let address = listener.local_addr()?;
            self.process.spawn(warn_when_open(address, Arc::clone(&gate)));
            guarded.push((address, gate));
        }
        self.exposure = Exposure::new(&guarded, net::tls::cluster().is_some());
        self.gates = guarded.into_iter().map(|(_, gate)| gate).collect();
        Ok(self)
    }

    /// Makes the leader of `election` manage the user accounts, and returns the routes for changing accounts.
    fn manage_accounts(&self, election: Election) -> Router {
        self.process.spawn(self.accounts.clone().run(election, self.work_dir.to_owned()));
        auth::user_routes(self.registrar(election))
    }

    fn registrar(&self, election: Election) -> auth::Registrar {
        auth::Registrar { accounts: self.accounts.clone(), election }
    }

    /// Makes the leader of `election` keep the list of its consumers, and returns the routes of that list.
    fn manage_consumers(&self, election: Election) -> Router {
        self.process.spawn(self.consumers.clone().run(self.node.session(), election));
        self.consumers.routes(election)
    }

    /// Pairs each listener with its router, and adds access control and auditing.
    pub(super) fn into_sites(
        self,
        ports: Vec<(TcpListener, Access)>,
        routers: Vec<Router>,
    ) -> Vec<(TcpListener, Site)> {
        let trail = Trail::new(self.history.clone());
        self.process.spawn(Arc::clone(&trail).run());
        let ports = ports.into_iter().zip(routers).zip(self.gates);
        ports
            .map(|(((listener, access), router), gate)| {
                let access = access.behind(gate).trusting(Arc::clone(&self.key));
                let masters =
                    self.machines.iter().map(|it| it.masters_route(self.process.stop.clone()));
                let router = masters.fold(router, Router::merge);
                debug!(address = ?listener.local_addr(), "a port has these routes: {router:?}");
                (listener, Site::new(router, access).audited(Arc::clone(&trail)))
            })
            .collect()
    }

    /// The Mesos master and the cluster console: everything on port 5050.
    pub(super) fn mesos_router(
        &self,
        flags: &MasterFlags,
        address: &Address,
        secret: Option<Arc<ClusterSecret>>,
        rules: Rules,
        trusts_deployers: bool,
    ) -> Router {
        let Self { node, process, history, .. } = self;
        let build = Build::this();
        let port = flags.advertise_port.unwrap_or(flags.port);
        let mut config =
            MasterConfig::new(address.ip, port, address.hostname.clone(), build.clone());
        config.cluster = flags.cluster.clone();
        config.cluster_secret = secret;
        config.machines = self.machines.clone();
        config.accounts = Some(self.accounts.clone());
        config.schedulers = Arc::new(SchedulerCheck::new(rules.clone(), config.accounts.clone()));
        (config.consumers, config.disk) = (self.consumers.clone(), self.masters.disk.clone());
        process.spawn(flags.backups().run(node.cluster(), Arc::clone(&config.backups_fail)));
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
            exposure: self.exposure.clone(),
            login: Login::Ticket(self.accounts.clone()),
            storage: node.session().storage().clone(),
            masters: Some(node.cluster()),
        };
        let (tracker, stop) = (process.tracker.clone(), process.stop.clone());
        let extra_routes =
            history::cluster_routes(history.clone()).merge(members::routes(node.cluster()));
        let extra_routes = extra_routes.merge(history::audit::routes(history.clone()));
        let members = node.cluster().members();
        let extra_routes =
            extra_routes.merge(self.routes_for_agents(rules, address, trusts_deployers));
        let service = master_service::start(
            node.session(),
            members,
            config,
            Clock,
            tracker,
            stop,
            extra_routes,
        );
        let published = service.handle.subscribe();
        if let Some(usage) = &self.usage {
            process.spawn(usage.clone().record(service.handle.clone()));
        }
        let (feed, changes) = self.change_feed();
        let history_view = self.record_tasks(&published, &feed);
        process.spawn(console::zookeeper::mark_changes(node.cluster(), feed.clone()));
        process.spawn(console::cluster::mark_changes(published.clone(), feed.clone()));
        let backend = ClusterConsole::new(published.clone(), facts)
            .with_master(service.handle.clone())
            .with_history_view(history_view)
            .with_usage(self.usage.clone(), Some(history.clone()));
        let backend =
            Arc::new(backend.with_neighbours(self.masters.clone(), self.marathon_leader()));
        process.spawn(attention::mark_changes(Arc::clone(&backend), feed.clone()));
        let bell = Bell::new(&self.marathon_leader());
        process.spawn(console::badges::mark_changes(bell.clone(), feed));
        let pages = ConsoleConfig {
            bell: Some(bell),
            master: Some(service.handle.clone()),
            registrar: Some(self.registrar(Election::Mesos)),
            machines: self.machines.clone(),
            ..self.consoles(None)
        };
        let console = console::cluster_router(backend, changes, pages);
        let is_ready = move || published.borrow().is_some();
        self.announce(Election::Mesos, client_port::announced_in(flags).cloned(), is_ready.clone());
        let forwarder = self.forwarder(Election::Mesos, server, is_ready);
        let accounts = self
            .manage_accounts(Election::Mesos)
            .merge(self.manage_consumers(Election::Mesos))
            .merge(self.manage_machines(&service.handle))
            .merge(self.manage_backups(&service.handle, address.ip))
            .merge(auth::session_routes(self.accounts.clone(), Election::Mesos));
        service
            .router
            .merge(forwarder.before(console.layer(Extension(history.clone())).merge(accounts)))
    }

    fn marathon_leader(&self) -> Peer {
        let leader = self.node.session().leader(Election::Marathon);
        let address = move || Some(String::from_utf8_lossy(leader.borrow().as_ref()?).into_owned());
        Peer::new(Leader::Marathon, Arc::new(address), Login::Master(self.accounts.clone()))
    }

    /// The routes at which agents ask about their callers.
    fn routes_for_agents(&self, rules: Rules, address: &Address, trusts_deployers: bool) -> Router {
        let (accounts, is_exposed) = (self.accounts.clone(), !address.listen.is_loopback());
        auth::check_route(accounts.clone(), rules.locks_reads)
            .merge(auth::revoked_route(accounts.clone()))
            .merge(Admission { accounts, rules, is_exposed, trusts_deployers }.route())
    }

    /// Starts recording finished tasks in the history. Returns a view through which the console can read the tasks that
    /// earlier leaders recorded.
    fn record_tasks(
        &self,
        published: &console::cluster::Published,
        feed: &ChangeFeed,
    ) -> HistoryView {
        let (publish, earlier) = watch::channel(Arc::default());
        self.process.spawn(history::follow_tasks(
            published.clone(),
            self.history.clone(),
            publish,
            Clock,
        ));
        let history_view = HistoryView { earlier, status: self.history.status() };
        self.process
            .spawn(console::cluster::mark_history_changes(history_view.clone(), feed.clone()));
        history_view
    }

    /// Builds the router for everything on port 8080: Marathon and the application console. Also announces the Marathon
    /// leader in the ZooKeeper at `zk`.
    pub(super) fn marathon_router(&self, mut config: MarathonConfig, zk: Option<ZkUrl>) -> Router {
        let Self { node, process, history, .. } = self;
        let (address, stop) = (config.address(), process.stop.clone());
        let mut accounts = auth::session_routes(self.accounts.clone(), Election::Marathon);
        let is_alone = config.leading_master.is_some();
        let login = if is_alone {
            // A standalone Marathon manages its own accounts, which the Mesos master does not recognise.
            accounts = accounts.merge(self.manage_accounts(Election::Marathon));
            accounts = accounts.merge(history::audit::routes(history.clone()));
            config.login.clone()
        } else {
            Login::Master(self.accounts.clone())
        };
        if config.core.principal.is_none() {
            config.login = login.clone();
        }
        config.webhooks.consumers = self.consumers.clone();
        let origin = format!("{}://{address}", net::tls::marathon_scheme());
        let edge = Edge::new(self.consumers.clone(), config.seal.clone(), origin)
            .with_names(self.look_up_names());
        let board = Board::default();
        config.more_metrics = Some(board.metrics());
        let backups = Backups::new(node.cluster(), self.work_dir);
        let marathon_service::Service { router, handle } = marathon_service::start(
            node.session(),
            config,
            Clock,
            &process.tracker,
            stop,
            history.clone(),
            backups,
        );
        process.spawn(history::follow_changes(handle.clone(), history.clone(), Clock));
        process.spawn(observe::scaling::run(
            handle.clone(),
            self.consumers.clone(),
            self.usage.clone(),
        ));
        let (feed, changes) = self.change_feed();
        process.spawn(console::apps::mark_changes(handle.leading(), feed.clone()));
        let subscribed = handle.clone();
        let master =
            Arc::new(move || subscribed.snapshot()?.master.as_ref().map(ToString::to_string));
        let files = MasterFiles::new(master.clone()).with_login(login.clone());
        let observer = Observer::new(Arc::new(handle.clone()), files)
            .with_history(history.clone())
            .with_board(board.clone())
            .with_neighbours(self.masters.clone(), Peer::new(Leader::Mesos, master, login), edge);
        let alerts = self.watch_alerts(observer.clone(), handle.config());
        let router = router.merge(alerts.routes());
        let apps = AppsConsole::new(observer)
            .with_api(router.clone())
            .with_usage(self.usage.clone())
            .with_traffic(self.watch_traffic(&handle));
        let apps = Arc::new(apps);
        process.spawn(attention::mark_changes(Arc::clone(&apps), feed.clone()));
        process.spawn(board.follow(move || feed.mark(&[Topic::Alert])));
        let registrar = is_alone.then(|| self.registrar(Election::Marathon));
        let trusts_deployers = handle.config().core.trusts_deployers;
        let pages = ConsoleConfig {
            registrar,
            trusts_deployers,
            alerts: Some(alerts),
            ..self.consoles(Some(router.clone()))
        };
        let console = console::apps_router(apps, changes, pages);
        let is_ready = move || handle.snapshot().is_some();
        self.announce(Election::Marathon, zk, is_ready.clone());
        let router =
            router.merge(console).merge(accounts).merge(self.manage_consumers(Election::Marathon));
        self.forwarder(Election::Marathon, address, is_ready)
            .before(router)
            .merge(self.terminals(is_alone))
    }

    /// Makes Marathon's leader keep and send alerts.
    fn watch_alerts(&self, observer: Observer, marathon: &MarathonConfig) -> Alerts {
        let config = alerts::Config {
            session: self.node.session(),
            seal: marathon.seal.clone(),
            console: marathon.webui_url(),
            offsite: marathon.offsite.clone(),
        };
        let (alerts, watching) = Alerts::start(observer, config);
        self.process.spawn(watching);
        alerts
    }

    /// The route of terminals. It is not forwarded to the leader, so that a terminal outlasts a failover.
    fn terminals(&self, is_alone: bool) -> Router {
        let (accounts, stop) = (Some(self.accounts.clone()), self.process.stop.clone());
        let relay =
            (!is_alone).then(|| master_service::Relay::new(self.node.session(), accounts, stop));
        master_service::terminal_route(relay, self.process.tracker.clone())
    }

    fn announce(
        &self,
        election: Election,
        url: Option<ZkUrl>,
        is_ready: impl Fn() -> bool + Send + Sync + 'static,
    ) {
        if let Some(url) = url {
            let zookeeper = ZooKeeper::new(url, &self.process.tracker);
            self.process.spawn(leader::announce(
                zookeeper,
                election,
                self.node.session(),
                is_ready,
            ));
        }
    }

    fn consoles(&self, marathon: Option<Router>) -> ConsoleConfig {
        ConsoleConfig {
            master: None,
            alerts: None,
            bell: None,
            registrar: None,
            machines: None,
            trusts_deployers: false,
            masters: Some(self.node.cluster()),
            cluster_port: self.ports.cluster,
            apps_port: self.ports.apps,
            serves_both: self.ports.are_both_own,
            deadline: PAGE_DEADLINE,
            wall_ms: Arc::new(wall_ms),
            stop: self.process.stop.clone(),
            form_token: self.key.sign(&[b"forms"]).to_string().into(),
            marathon,
            exposure: self.exposure.clone(),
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

    /// Records the balancers' figures while `marathon` leads.
    fn watch_traffic(&self, marathon: &marathon_service::Handle) -> Option<Traffic> {
        let (traffic, marathon) = (self.traffic.clone()?, marathon.clone());
        let is_leading = move || marathon.snapshot().is_some();
        self.process.spawn(traffic.clone().record(self.consumers.clone(), is_leading));
        Some(traffic)
    }

    fn look_up_names(&self) -> Names {
        let (names, lookups) = Names::start(names::system);
        self.process.spawn(lookups);
        names
    }

    /// Creates a change feed for a console, and starts tasks that notify the feed whenever the use, the free disk space
    /// or the masters' status changes.
    fn change_feed(&self) -> (ChangeFeed, Changes) {
        let (feed, changes) = ChangeFeed::new();
        if let Some(usage) = &self.usage {
            self.process.spawn(feed.clone().follow_use(usage.clone()));
        }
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

/// Serves `sites` until the process stops, and then shuts the node down.
pub(super) async fn serve(
    process: Process,
    node: Node,
    sites: Vec<(TcpListener, Site)>,
) -> anyhow::Result<()> {
    let outcome = process.serve(sites).await;
    let failure = node.failure();
    Box::pin(node.shutdown()).await;
    failure.map_or(outcome, |reason| Err(anyhow::anyhow!(reason)))
}

fn wall_ms() -> u64 {
    u64::try_from(Clock.wall().as_millis()).unwrap_or(0)
}
