//! Decides where, and with which limits, a master serves ZooKeeper clients.

use std::net::SocketAddr;

use anyhow::Context as _;
use host::address::ZkUrl;
use tracing::warn;
use zookeeper_core::sessions::Settings;

use super::address::{Address, System as _, ThisMachine};
use super::position::{Position, is_own};
use crate::flags::{MasterFlags, MasterNode};
use crate::zookeeper::Process;

const DEFAULT_PORT: u16 = 2181;

/// Chooses the settings of the ZooKeeper client port; `None` if the port is disabled.
pub(super) fn choose(
    MasterNode { mesos: flags, zookeeper, .. }: &MasterNode,
    address: &Address,
    position: &Position,
) -> anyhow::Result<Option<(Settings, Process)>> {
    let options = zookeeper.options_of(position.node.0);
    let listed = || {
        let mut servers = flags.zk.iter().flat_map(|url| url.servers());
        Some(servers.find(|server| is_own(server, address, &ThisMachine))?.port)
    };
    let port = flags.client_port.or(options.port).or_else(listed).unwrap_or(DEFAULT_PORT);
    if port == 0 || !flags.services.has_zookeeper() {
        return Ok(None);
    }
    let ip = match (flags.client_ip, options.host) {
        (Some(ip), _) => ip,
        (None, None) => address.listen,
        (None, Some(host)) => ThisMachine.addresses(&host).into_iter().next().with_context(|| format!("cannot resolve `{host}`, the client address in zoo.cfg; give an address of this machine"))?,
    };
    if flags.client_ip.is_none() && ip != address.listen && !ip.is_loopback() {
        warn!(
            "zoo.cfg opens port {port} to other machines: anybody who can connect can change nodes that have no ACL"
        );
    }
    let process = Process {
        address: SocketAddr::new(ip, port),
        peer_port: position.peer.port,
        hostname: address.hostname.clone(),
        work_dir: flags.work_dir.clone(),
    };
    Ok(Some((Settings { tree_max_bytes: flags.tree_max_bytes.0, ..options.settings }, process)))
}

/// The ZooKeeper in which the leaders announce themselves. The masters' own needs no announcement, and could not even be
/// reached under its URL while it listens on loopback.
pub(super) fn announced_in(flags: &MasterFlags) -> Option<&ZkUrl> {
    let is_closed = flags.client_ip.is_some_and(|ip| ip.is_loopback());
    flags.zk.as_ref().filter(|_| !is_closed || super::register::has_other_zookeeper(flags))
}
