//! Translates a master's flags for the register of machines.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::path::PathBuf;
use std::sync::Arc;

use host::address::Server;
use host::cluster_secret::ClusterSecret;
use net::joining::NodeFolder;
use net::tls;
use tracing::warn;
use web::machines::{Config, Machines, Tls};
use wire::machines::SharedSettings;

use super::address::{System as _, ThisMachine};
use crate::flags::{FlagSet as _, MasterFlags, MasterNode};

/// The flags that a new master takes over from the leader.
pub(crate) const COPIED: [&str; 6] =
    ["certificate_lifetime", "cluster", "election_timeout", "open_to", "peer_port", "port"];

/// The configuration of the master that others reach at `ip`.
pub(crate) fn config(
    settings: &MasterNode,
    ip: IpAddr,
    secret: Option<Arc<ClusterSecret>>,
    ssl_dir: Option<PathBuf>,
) -> Config {
    let MasterNode { mesos: flags, marathon, .. } = settings;
    Config {
        secret,
        tls: ssl_dir
            .map_or(if tls::cluster().is_some() { Tls::Files } else { Tls::Off }, Tls::Folder),
        address: Server { host: ip.to_string(), port: flags.advertise_port.unwrap_or(flags.port) },
        http_port: marathon.port(),
        peer_port: flags.peer_port,
        certificate_lifetime: flags.certificate_lifetime.0,
        settings: shared_settings(settings),
        is_encrypted: |session| {
            let path = marathon_core::records::encryption().path;
            session.load(&path).iter().any(|(_, value)| marathon_core::records::is_encrypted(value))
        },
        endpoints: tls::cluster().into_iter().chain(tls::marathon_https()).collect(),
    }
}

pub(crate) fn shared_settings(
    MasterNode { mesos: flags, marathon, .. }: &MasterNode,
) -> SharedSettings {
    // A master without one of these would be a way around it, or would be missed by frameworks.
    let required = [
        ("acls", flags.acls.is_some()),
        ("authenticate_agents", flags.authenticate_agents),
        ("authenticate_frameworks", flags.authenticate_frameworks),
        ("authenticate_http_frameworks", flags.authenticate_http_frameworks),
        ("authenticate_http_readonly", flags.authenticate_http_readonly),
        ("authenticate_http_readwrite", flags.authenticate_http_readwrite),
        ("credentials", flags.credentials.is_some()),
        ("disable_http", marathon.disable_http),
        ("http_credentials", marathon.http_credentials.is_some()),
        ("zk", has_other_zookeeper(flags)),
    ];
    let required: BTreeSet<_> = required
        .into_iter()
        .filter(|(_, is_set)| *is_set)
        .map(|(name, _)| name.to_owned())
        .collect();
    let mut copied: BTreeMap<_, _> = flags.shown();
    copied.retain(|name, _| COPIED.contains(&name.as_str()));
    let is_zookeeper_open =
        flags.client_port != Some(0) && flags.client_ip.is_none_or(|ip| !ip.is_loopback());
    SharedSettings { copied, required, is_zookeeper_open }
}

/// Whether `--zk` names a ZooKeeper other than the masters' own.
pub(super) fn has_other_zookeeper(flags: &MasterFlags) -> bool {
    flags.zk.as_ref().is_some_and(|url| {
        !flags.services.has_zookeeper()
            || !url.servers().iter().any(|it| ThisMachine.is_here(&it.host))
    })
}

/// Keeps the list in a joined master's folder up to date.
pub(super) async fn remember_masters(machines: Machines, folder: NodeFolder) {
    let mut masters = machines.masters();
    masters.mark_changed();
    while masters.changed().await.is_ok() {
        let list = masters.borrow_and_update().clone();
        if let Some(list) = list
            && let Err(error) = net::masters::remember(folder.masters_file(), list).await
        {
            warn!("cannot remember the masters in {}: {error}", folder.path().display());
        }
    }
}
