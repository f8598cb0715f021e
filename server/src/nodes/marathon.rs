//! `ekiden marathon`: starts Marathon alone, with a log of its own, as a framework of the master that `--master` names.

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::Context as _;
use coordination::{Config, NodeId};
use tokio::sync::watch;
use tracing::warn;

use super::address::{Address, AddressFlags, ThisMachine};
use super::parts::{self, ConsolePorts, Parts};
use super::{Process, joining, warn_when_open};
use crate::clock::Clock;
use crate::discovery::{Latch, ZooKeeper};
use crate::flags::MarathonNode;
use crate::history::Bounds;
use crate::marathon::{MarathonConfig, detect};
use crate::web::{Access, listen};

/// The same limits as a master's by default.
const HISTORY: Bounds =
    Bounds { max_age: Duration::from_secs(30 * 24 * 60 * 60), max_bytes: 256 << 20 };

/// Runs Marathon until it is told to stop.
pub(crate) async fn marathon(settings: MarathonNode) -> anyhow::Result<()> {
    let MarathonNode { process: own, marathon: flags, master } = settings;
    let given = AddressFlags {
        ip: flags.http_address,
        hostname: flags.hostname.as_deref(),
        ..AddressFlags::default()
    };
    let address = Address::choose(&given, &ThisMachine);
    let socket = SocketAddr::new(address.listen, flags.http_port);
    let listener = listen::bind(socket).await.context("cannot serve Marathon; if a master runs on this machine, it already serves Marathon unless --services excludes it")?;
    warn_when_open(socket);
    if given.ip.is_none() && address.listen.is_loopback() {
        warn!(
            "only programs on this machine can connect; set the address to listen on with --http_address"
        );
    }
    let config = flags.config(None, &address.hostname);
    let access = Access::new(socket.ip(), own.allowed_hosts.0, config.allowed_origins.clone());
    let ports = vec![(listener, access.with_member(&config.hostname))];
    let node_config = Config::new(NodeId(1), &own.work_dir, || Clock.wall());
    let Some(node) = joining::start(node_config, &ports, own.follow_stdin).await? else {
        return Ok(());
    };

    let process = Process::new(own.follow_stdin);
    let consoles = ConsolePorts { cluster: master.servers()[0].port, apps: flags.http_port };
    let (report, leading_master) = watch::channel(None);
    process.spawn(detect(master, process.tracker.clone(), report));
    let latch = flags.zk.map(|url| Latch {
        zookeeper: ZooKeeper::new(url, &process.tracker),
        state_id: node.cluster().id(),
    });
    let config = MarathonConfig { leading_master: Some(leading_master), latch, ..config };
    let parts = Parts::start(&node, &process, &own.work_dir, HISTORY, None, consoles);
    let router = parts.marathon_router(config, None);
    let sites = parts.into_sites(ports, vec![router]);
    parts::serve(process, node, sites).await
}
