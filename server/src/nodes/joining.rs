//! Starts a master's coordination node. While the node is waiting for other masters, both HTTP ports answer requests
//! with the reason for the wait.

use std::net::SocketAddr;
use std::os::fd::AsFd as _;
use std::sync::Arc;

use anyhow::{Context as _, ensure};
use axum::response::{IntoResponse as _, Response};
use axum::{Json, Router};
use coordination::{Config, Network, Node, NodeId, StartError, Tcp, Timing};
use host::clock::Clock;
use host::cluster_secret::ClusterSecret;
use host::{readiness, shutdown};
use http::{HeaderMap, StatusCode, header};
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tracing::{info, warn};
use web::{Access, Site, listen};

use super::address::Address;
use super::position::Position;
use crate::flags::MasterNode;

/// Binds the peer port, which is optional in a cluster with only one master.
pub(super) async fn bind(
    settings: &MasterNode,
    address: &Address,
    position: &Position,
) -> anyhow::Result<Option<std::net::TcpListener>> {
    match listen::bind(SocketAddr::new(address.listen, position.peer.port)).await {
        Ok(listener) => Ok(Some(listener.into_std()?)),
        Err(error) if settings.topology.has_several() => Err(error.into()),
        Err(error) => {
            warn!("the peer port is unavailable, so no other master can join this one: {error}");
            Ok(None)
        }
    }
}

/// Returns the cluster secret, which remote masters and agents must know. Returns `None` only if no secret file is
/// configured and this master listens on loopback, where other machines cannot reach it.
pub(super) fn secret(
    settings: &MasterNode,
    address: &Address,
    position: &Position,
) -> anyhow::Result<Option<Arc<ClusterSecret>>> {
    let MasterNode { mesos: flags, topology, .. } = settings;
    let secret = match &flags.cluster_secret_file {
        Some(path) => ClusterSecret::read(path)?,
        None if address.listen.is_loopback() => return Ok(None),
        None => {
            let path = flags.work_dir.join("cluster_secret");
            std::fs::create_dir_all(&flags.work_dir)
                .with_context(|| format!("cannot create {}", flags.work_dir.display()))?;
            ensure!(
                path.exists() || !flags.join,
                "all masters need the same secret; copy {} from a master of the cluster",
                path.display()
            );
            if let Some(first) = topology.masters.values().next().filter(|_| topology.has_several())
            {
                ensure!(
                    path.exists() || *first == position.peer,
                    "all masters need the same secret; copy {} from {}, which creates it at its first start",
                    path.display(),
                    first.host
                );
            }
            info!(
                "agents on other machines need a copy of {} (--cluster_secret_file)",
                path.display()
            );
            ClusterSecret::read_or_create(&path)?
        }
    };
    Ok(Some(Arc::new(secret)))
}

/// Translates the flags into the configuration of the coordination node.
pub(super) fn config(
    settings: &MasterNode,
    position: Position,
    listener: Option<std::net::TcpListener>,
    secret: Option<&ClusterSecret>,
) -> Config {
    let MasterNode { mesos: flags, topology, .. } = settings;
    let masters = topology.voters().filter(|_| topology.has_several());
    let defaults = Config::new(position.node, &flags.work_dir, || Clock.wall());
    Config {
        network: listener.map(|listener| {
            let secret = secret.map(ClusterSecret::bytes);
            let tcp = match net::tls::cluster() {
                Some(tls) => Tcp::encrypted(listener, secret, tls),
                None => Tcp::new(listener, secret),
            };
            Arc::new(tcp) as Arc<dyn Network>
        }),
        address: position.peer.to_string(),
        masters: masters
            .map(|(number, server)| (NodeId((*number).into()), server.to_string()))
            .collect(),
        may_found_cluster: !flags.join,
        // After a restore the others join with tokens, which only a working cluster can accept.
        invites_listed_masters: flags.node_dir.is_none(),
        is_observer: topology.observers.iter().any(|number| u64::from(*number) == position.node.0),
        reap_interval: settings
            .zookeeper
            .options_of(position.node.0)
            .reap_interval
            .unwrap_or(defaults.reap_interval),
        timing: Timing { election_timeout: flags.election_timeout.0 },
        exit_after_durable_write: flags.exit_after_durable_write,
        stall_durable_writes_for: flags.stall_durable_writes_for.clone(),
        ..defaults
    }
}

/// Starts the node. Returns `None` if the process is told to stop first.
pub(super) async fn start(
    config: Config,
    ports: &[(TcpListener, Access)],
    follow_stdin: bool,
) -> anyhow::Result<Option<Node>> {
    let (folder, waiting_for) = (config.data_dir.clone(), config.waiting_for.subscribe());
    tokio::select! {
        started = Node::start(config) => match started {
            Err(refused @ StartError::Refused(_)) => Err(refused.into()),
            started => started.map(Some).with_context(|| format!("cannot start with the data in {}", folder.display())),
        },
        stopped = serve_while_waiting(waiting_for, ports, follow_stdin) => stopped.map(|()| None),
    }
}

/// While startup is blocked, answers every request with the reason. Returns when the process is told to stop.
pub(super) async fn serve_while_waiting(
    mut waiting_for: watch::Receiver<Option<String>>,
    ports: &[(TcpListener, Access)],
    follow_stdin: bool,
) -> anyhow::Result<()> {
    if waiting_for.changed().await.is_err() {
        return std::future::pending().await;
    }
    let (tracker, stop) = (TaskTracker::new(), CancellationToken::new());
    let _stop_when_started = stop.clone().drop_guard();
    let router = Router::new().fallback(async move |headers: HeaderMap| {
        unavailable(&headers, waiting_for.borrow().clone().unwrap_or_default())
    });
    for (listener, access) in ports {
        let listener = TcpListener::from_std(listener.as_fd().try_clone_to_owned()?.into())?;
        tracker.spawn(listen::serve(
            listener,
            Site::new(router.clone(), access.clone()),
            tracker.clone(),
            stop.clone(),
        ));
    }
    // Report readiness now. Operators start masters one at a time, so `systemctl start` must not block while the first
    // master waits for the others.
    readiness::report();
    info!("stopping because of {}", shutdown::requested(follow_stdin).await?);
    Ok(())
}

/// The response during startup: auto-refreshing text for browsers, and JSON for programs.
fn unavailable(headers: &HeaderMap, reason: String) -> Response {
    let accepted = headers.get(header::ACCEPT).and_then(|kinds| kinds.to_str().ok());
    let body = match accepted.is_some_and(|kinds| kinds.contains("text/html")) {
        true => ([(header::REFRESH, "2")], format!("This Ekiden master is starting.\n\n{reason}"))
            .into_response(),
        false => Json(serde_json::json!({ "message": reason })).into_response(),
    };
    (StatusCode::SERVICE_UNAVAILABLE, body).into_response()
}
