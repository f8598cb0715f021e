//! The port for ZooKeeper clients, 2181 by default.
//!
//! `zookeeper_core::sessions` implements the protocol. The server runs on a dedicated thread and may use at most half
//! of the file descriptors, so that its clients cannot starve Mesos or Marathon.

mod host;

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use coordination::{Clients, Node};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tracing::{debug, error, info, warn};
use web::auth::{Perimeter, Sender, Trust};
use zookeeper_core::sessions::Settings;

use ::host::connections::Ends;
use ::host::local_user::LocalUser;
use ::host::tasks::Tasks;

pub(crate) use self::host::Process;

/// Pause after a failed accept, so that the loop does not spin.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

/// Serves ZooKeeper clients until `stop` is cancelled. If the server fails, the server itself cancels `stop`.
///
/// If the client port is in use, the error is only logged, because Mesos and Marathon do not need that port.
pub(crate) fn start(
    node: &Node,
    mut settings: Settings,
    (process, perimeter): (Process, Perimeter),
    tracker: &TaskTracker,
    stop: CancellationToken,
) -> io::Result<()> {
    let address = process.address;
    let listener = match web::listen::open(address).and_then(TcpListener::into_std) {
        Ok(listener) => listener,
        Err(error) => {
            warn!(
                "cannot serve ZooKeeper clients on {address}: {error}; choose another port with --client_port, or 0 for none"
            );
            return Ok(());
        }
    };
    let max_files = raise_file_limit();
    settings.max_connections =
        settings.max_connections.min(usize::try_from(max_files / 2).unwrap_or(usize::MAX));
    info!("serving up to {} ZooKeeper clients on {address}", settings.max_connections);
    let clients = node.clients(settings, host::reporter(process, max_files));
    let running = tracker.token();
    std::thread::Builder::new().name("zookeeper".to_owned()).spawn(move || {
        let _guards = (running, stop.clone().drop_guard());
        if let Err(error) = run(listener, clients, perimeter, &stop) {
            error!("cannot serve ZooKeeper clients on {address}: {error}");
        }
    })?;
    Ok(())
}

/// Raises the open-file limit as far as allowed, and returns the new limit. A process that is started from a shell
/// usually begins with a limit of 1,024.
pub(crate) fn raise_file_limit() -> u64 {
    let maximum = getrlimit(Resource::Nofile).maximum;
    if let Err(error) = setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum }) {
        debug!("could not raise the limit of open files: {error}");
    }
    getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX)
}

fn run(
    listener: std::net::TcpListener,
    clients: Arc<Clients>,
    perimeter: Perimeter,
    stop: &CancellationToken,
) -> io::Result<()> {
    tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(async {
        tokio::select! {
            () = accept(TcpListener::from_std(listener)?, Arc::clone(&clients), perimeter) => {}
            () = clients.run() => {}
            () = stop.cancelled() => {}
        }
        Ok(())
    })
}

async fn accept(listener: TcpListener, clients: Arc<Clients>, perimeter: Perimeter) {
    let connections = Tasks::default();
    let is_port_local = listener.local_addr().is_ok_and(|it| it.ip().is_loopback());
    let has_warned = Arc::new(AtomicBool::new(false));
    loop {
        match listener.accept().await {
            Ok((stream, peer)) => {
                let (clients, perimeter, has_warned) =
                    (Arc::clone(&clients), perimeter.clone(), Arc::clone(&has_warned));
                connections.spawn(async move {
                    let Ok(local) = stream.local_addr() else { return };
                    let user = LocalUser::of(Ends { local, peer }).await;
                    if perimeter.trust(Sender { address: peer.ip(), user, is_port_local }) != Trust::Stranger {
                        clients.serve(stream, peer).await;
                    } else if !has_warned.swap(true, Ordering::Relaxed) {
                        // The protocol has no way to tell the client, and a public port is scanned all day.
                        warn!("refused the ZooKeeper client at {peer}, and will not report others: it is another user of this machine, or on a public network that is not in --open_to");
                    }
                });
                // Before accepting more connections, let the new task check the connection limits. Otherwise a flood of
                // connections could exhaust the file descriptors.
                tokio::task::yield_now().await;
            }
            Err(error) => {
                warn!("could not accept a ZooKeeper client: {error}");
                tokio::time::sleep(ACCEPT_PAUSE).await;
            }
        }
    }
}
