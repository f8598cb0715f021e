//! `ekiden marathon`: starts a standalone Marathon that has its own replicated log. Marathon registers as a framework
//! with the master given by `--master`.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use coordination::{Config, NodeId};
use host::clock::Clock;
use marathon_service::{MarathonConfig, detect};
use net::discovery::{Latch, ZooKeeper};
use net::tls::{self, Endpoint};
use observe::history::Bounds;
use tokio::sync::watch;
use tracing::warn;
use web::auth::{Login, Perimeter};
use web::{Access, listen};

use super::address::{Address, AddressFlags, ThisMachine};
use super::parts::{self, ConsolePorts, Parts};
use super::{Process, joining};
use crate::flags::{MarathonFlags, MarathonNode};

/// Retention limits for the history, equal to a master's defaults.
const HISTORY: Bounds = Bounds {
    max_age: Duration::from_secs(30 * 24 * 60 * 60),
    max_bytes: 256 << 20,
    max_use_bytes: None,
};

/// Runs Marathon until it is told to stop.
pub(crate) async fn marathon(settings: MarathonNode) -> anyhow::Result<()> {
    let MarathonNode { process: process_flags, marathon: flags, master } = settings;
    let address_flags = AddressFlags {
        ip: flags.http_address,
        hostname: flags.hostname.as_deref(),
        ..AddressFlags::default()
    };
    let address = Address::choose(&address_flags, &ThisMachine);
    if address_flags.ip.is_none() && address.listen.is_loopback() {
        warn!(
            "only programs on this machine can connect; set the address to listen on with --http_address"
        );
    }
    let (mut config, rules) = (flags.config(None, &address.hostname), flags.rules());
    if process_flags.credentials_file.is_some() {
        anyhow::ensure!(
            !flags.mesos_authentication,
            "`--credentials_file` and `--mesos_authentication` are mutually exclusive"
        );
        config.login = Login::following(process_flags.credentials_file.as_deref());
    }
    let mut ports = Vec::new();
    for (socket, tls) in sockets(&flags, address.listen) {
        let listener = listen::bind(socket).await.context("cannot serve Marathon; if a master runs on this machine, it already serves Marathon unless --services excludes it")?;
        let access = Access::new(
            socket.ip(),
            process_flags.allowed_hosts.0.clone(),
            config.allowed_origins.clone(),
        );
        ports.push((listener, access.with_tls(tls).with_member(&config.hostname)));
    }
    let node_config = Config::new(NodeId(1), &process_flags.work_dir, || Clock.wall());
    let Some(node) = joining::start(node_config, &ports, process_flags.follow_stdin).await? else {
        return Ok(());
    };

    let process = Process::new(process_flags.follow_stdin);
    let consoles =
        ConsolePorts { cluster: master.servers()[0].port, apps: flags.port(), are_both_own: false };
    let (report, leading_master) = watch::channel(None);
    process.spawn(detect(master, config.login.clone(), process.tracker.clone(), report));
    let latch = flags.zk.map(|url| Latch {
        zookeeper: ZooKeeper::new(url, &process.tracker),
        state_id: node.cluster().id(),
    });
    let secret = super::encryption_key::secret(None, &process_flags.work_dir, true);
    let seal = secret.as_deref().map(net::certificate::seal::Seal::new);
    let config = MarathonConfig { leading_master: Some(leading_master), latch, seal, ..config };
    let perimeter = Perimeter::new(process_flags.open_to.0.clone());
    let parts = Parts::start(
        &node,
        &process,
        &process_flags.work_dir,
        HISTORY,
        (None, perimeter),
        consoles,
    )
    .guarding(&ports, std::iter::repeat(rules))?;
    let routers = vec![parts.marathon_router(config, None); ports.len()];
    let sites = parts.into_sites(ports, routers);
    parts::serve(process, node, sites).await
}

/// Marathon's listen addresses, each with its TLS settings. `ip` is the default if the flags specify no address.
pub(super) fn sockets(
    flags: &MarathonFlags,
    ip: IpAddr,
) -> Vec<(SocketAddr, Option<Arc<Endpoint>>)> {
    let http = SocketAddr::new(flags.http_address.unwrap_or(ip), flags.http_port);
    let https = SocketAddr::new(flags.https_address.unwrap_or(http.ip()), flags.https_port);
    let http = (!flags.disable_http).then(|| (http, tls::cluster()));
    http.into_iter().chain(tls::marathon_https().map(|tls| (https, Some(tls)))).collect()
}
