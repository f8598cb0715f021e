//! `ekiden master`: starts the ZooKeeper server, the Mesos master, Marathon and their consoles, as configured by the
//! flags.

use std::iter;
use std::net::SocketAddr;
use std::path::PathBuf;

use host::address::{Server, ZkUrl, authority};
use marathon_service::MarathonConfig;
use net::certificate::seal::Seal;
use tokio::net::TcpListener;
use tokio::sync::watch;
use tracing::warn;
use web::auth::{Perimeter, Rules};
use web::offsite::Offsite;
use web::{Access, listen};

use super::address::{self, Address, AddressFlags, System as _, ThisMachine};
use super::parts::{self, ConsolePorts, Parts};
use super::position::Position;
use super::{Process, client_port, joining, peer_discovery, register, warn_if_loopback_only};
use crate::flags::MasterNode;
use crate::zookeeper;

/// Runs a master node until it is told to stop.
pub(crate) async fn master(
    ssl_dir: Option<PathBuf>,
    mut settings: MasterNode,
) -> anyhow::Result<()> {
    let (address, follow_stdin) = (choose_address(&settings)?, settings.mesos.follow_stdin);
    let config = settings.marathon.config(settings.mesos.zk.as_ref(), &address.hostname);
    let mut ports = bind(&settings, &address, &config).await?;
    let (report, waiting_for) = watch::channel(None);
    tokio::select! {
        outcome = peer_discovery::discover_peers(&mut settings, &address, report) => outcome?,
        stopped = joining::serve_while_waiting(waiting_for, &ports, follow_stdin) => return stopped,
    }
    warn_of_another_master(&settings);
    let MasterNode { mesos: flags, marathon, topology, .. } = &settings;
    for (_, access) in &mut ports {
        let masters = topology.masters.values();
        *access = masters.fold(access.clone(), |access, master| access.with_member(&master.host));
    }
    let stored = coordination::stored_node(&flags.work_dir);
    let position = Position::find(topology, flags.peer_port, &address, stored, &ThisMachine)?;
    let peer_listener = joining::bind(&settings, &address, &position).await?;
    let secret = joining::secret(&settings, &address, &position)?;
    let client_port = client_port::choose(&settings, &address, &position)?;
    let own_zk = client_port
        .as_ref()
        .map(|(_, process)| authority(&address.hostname, process.address.port()));
    let own_zk = own_zk.and_then(|server| ZkUrl::parse(&format!("zk://{server}/mesos")).ok());
    let config = marathon.config(flags.zk.as_ref().or(own_zk.as_ref()), &address.hostname);
    let node_config = joining::config(&settings, position, peer_listener, secret.as_deref());
    let Some(node) = joining::start(node_config, &ports, follow_stdin).await? else {
        return Ok(());
    };

    let is_alone = !topology.has_several() && !flags.join;
    let key = super::encryption_key::secret(secret.as_deref(), &flags.work_dir, is_alone);
    let offsite = Offsite::new(&node, key.clone(), &flags.work_dir);
    let config = MarathonConfig {
        seal: key.as_deref().map(Seal::new),
        offsite: Some(offsite.clone()),
        ..config
    };
    let process = Process::new(follow_stdin);
    let perimeter = Perimeter::new(flags.open_to.0.clone());
    if let Some((limits, place)) = client_port {
        zookeeper::start(
            &node,
            limits,
            (place, perimeter.clone()),
            &process.tracker,
            process.stop.clone(),
        )?;
    }
    let consoles = ConsolePorts {
        cluster: flags.port,
        apps: marathon.port(),
        are_both_own: flags.services.has_marathon(),
    };
    let bounds = flags.history_bounds();
    let rules = flags.rules(marathon);
    warn_of_unknown_principal(&config, &rules);
    // The application console on Marathon's port shows task sandboxes, so that port needs the Mesos ACLs too.
    let marathon_rules = Rules { acls: rules.acls.clone(), ..marathon.rules() };
    let parts = Parts::start(
        &node,
        &process,
        &flags.work_dir,
        bounds,
        (secret.as_deref(), perimeter),
        consoles,
    )
    .with_machines(register::config(&settings, address.ip, secret.clone(), ssl_dir.clone()), flags)
    .with_offsite(offsite, ssl_dir)
    .guarding(&ports, iter::once(rules.clone()).chain(iter::repeat(marathon_rules)))?;
    let trusts_deployers = config.core.trusts_deployers;
    let mut routers = vec![parts.mesos_router(flags, &address, secret, rules, trusts_deployers)];
    if flags.services.has_marathon() {
        let router =
            parts.marathon_router(config, marathon.announced_in(client_port::announced_in(flags)));
        routers.resize(ports.len(), router);
    } else {
        process.spawn(node.session().free_marathons_latch());
    }
    let sites = parts.into_sites(ports, routers);
    parts::serve(process, node, sites).await
}

/// Binds the Mesos master's port, and then Marathon's unless Marathon is disabled.
async fn bind(
    MasterNode { mesos: flags, marathon, .. }: &MasterNode,
    address: &Address,
    config: &MarathonConfig,
) -> anyhow::Result<Vec<(TcpListener, Access)>> {
    // Every agent keeps a connection open, so the master needs many file descriptors.
    zookeeper::raise_file_limit();
    let mut sockets = vec![(SocketAddr::new(address.listen, flags.port), net::tls::cluster())];
    if flags.services.has_marathon() {
        sockets.extend(super::marathon::sockets(marathon, address.listen));
    }
    let mut ports = Vec::new();
    for (socket, tls) in sockets {
        let listener = listen::bind(socket).await?;
        let access =
            Access::new(socket.ip(), flags.allowed_hosts.0.clone(), config.allowed_origins.clone())
                .with_tls(tls);
        ports.push((listener, access.with_member(&address.hostname).with_member(&config.hostname)));
    }
    Ok(ports)
}

/// Chooses the address of a master node, and warns about flags that name other machines.
fn choose_address(settings: &MasterNode) -> anyhow::Result<Address> {
    let MasterNode { mesos, marathon, topology, .. } = settings;
    let masters =
        topology.masters.values().filter(|_| topology.is_numbered || topology.has_several());
    let other_names = marathon.hostname.iter().chain(masters.map(|server| &server.host));
    let flags = AddressFlags {
        ip: mesos.ip.or(address::discovered(mesos.ip_discovery_command.as_deref())?),
        advertised: mesos.advertise_ip,
        hostname: mesos.hostname.as_deref(),
        other_names: other_names.map(String::as_str).collect(),
        hostname_lookup: mesos.hostname_lookup,
    };
    let address = Address::choose(&flags, &ThisMachine);
    warn_if_loopback_only(&address, &flags);
    Ok(address)
}

/// Warns if the built-in Marathon authenticates as a principal that the master does not know. The master checks
/// credentials only when authentication is required. So without this warning, the mistake would go unnoticed until
/// someone added the first account, which makes authentication mandatory.
fn warn_of_unknown_principal(config: &MarathonConfig, rules: &Rules) {
    if let Some(name) = &config.core.principal
        && rules.principals.credentials.iter().all(|known| known.principal != *name)
    {
        warn!(
            "Marathon's principal `{name}` is not in --credentials, so Marathon will be refused once credentials are required; add it there, or remove --mesos_authentication"
        );
    }
}

/// Warns if Marathon's `--master` does not point to this cluster.
fn warn_of_another_master(MasterNode { mesos, marathon, topology, .. }: &MasterNode) {
    let is_ours = |server: &Server| {
        let zk_servers = mesos.zk.iter().flat_map(|url| url.servers());
        topology.masters.values().chain(zk_servers).any(|known| known.host == server.host)
            || ThisMachine.is_here(&server.host)
    };
    if let Some(master) = &marathon.master
        && mesos.services.has_marathon()
        && !master.servers().iter().any(is_ours)
    {
        warn!(
            "ignoring Marathon's --master, which names `{}`: the built-in Marathon always uses the cluster that it runs in; to use another cluster, run `ekiden marathon`",
            master.servers()[0].host
        );
    }
}
