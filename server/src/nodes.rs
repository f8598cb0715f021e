//! Starts and connects the services of one process, for `ekiden master`, `ekiden agent` and `ekiden marathon`.
//!
//! Sockets are bound first, so that a port conflict fails without side effects. Shutdown runs in order: stop accepting
//! connections, close streams, drain services, and finally stop the replicated log.

pub(crate) mod address;
mod agent;
mod client_port;
mod dns;
mod encryption_key;
mod joining;
mod marathon;
mod master;
mod neighbours;
mod parts;
mod peer_discovery;
mod position;
pub(crate) mod register;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tracing::{info, warn};

use self::address::{Address, AddressFlags, System as _, ThisMachine};
pub(crate) use self::agent::{agent, check_offsite};
pub(crate) use self::dns::dns;
pub(crate) use self::marathon::marathon;
pub(crate) use self::master::master;
use host::address::MasterAddress;
use host::{readiness, shutdown};
use net::masters::{Known, Lookout};
use web::auth::Gate;
use web::{Site, listen};

/// State shared by all services of a process.
struct Process {
    tracker: TaskTracker,
    stop: CancellationToken,
    follow_stdin: bool,
}

impl Process {
    fn new(follow_stdin: bool) -> Self {
        Self { tracker: TaskTracker::new(), stop: CancellationToken::new(), follow_stdin }
    }

    /// Runs `work` until it ends or the process stops.
    fn spawn(&self, work: impl Future<Output = ()> + Send + 'static) {
        self.tracker.spawn(self.stop.clone().run_until_cancelled_owned(work));
    }

    /// The configured masters, and those that they name. `folder` remembers them.
    fn learn_masters(&self, configured: &MasterAddress, folder: Option<PathBuf>) -> Known {
        let file = folder.map(|folder| folder.join(net::masters::FILE));
        let (known, work) =
            Lookout { configured: configured.addresses(), port: |list| list.port, file }.start();
        self.spawn(work);
        known
    }

    /// Serves `sites` until the process is told to stop or a service fails. Then shuts down gracefully, giving work in
    /// progress time to finish.
    async fn serve(self, sites: Vec<(tokio::net::TcpListener, Site)>) -> anyhow::Result<()> {
        for (listener, site) in sites {
            let serving = listen::serve(listener, site, self.tracker.clone(), self.stop.clone());
            self.tracker.spawn(serving);
        }
        readiness::report();
        let has_failed = tokio::select! {
            reason = shutdown::requested(self.follow_stdin) => {
                info!("stopping because of {}", reason?);
                false
            }
            () = self.stop.cancelled() => true,
        };
        shutdown::drain(&self.stop, &self.tracker).await;
        anyhow::ensure!(
            !has_failed,
            "a service of this process has failed; see the log for the reason"
        );
        Ok(())
    }
}

/// Logs a warning whenever a listener is reachable from other machines and requires no credentials.
async fn warn_when_open(address: SocketAddr, gate: Arc<Gate>) {
    if address.ip().is_loopback() {
        return;
    }
    loop {
        gate.wait_for_accounts(false).await;
        if gate.is_open() {
            warn!(
                %address,
                "{address} requires no credentials from private and directly attached networks: anybody there controls the cluster; to require credentials, run `ekiden user add NAME --role operator`"
            );
        }
        gate.wait_for_accounts(true).await;
        info!(%address, "the cluster has accounts, so {address} requires credentials");
    }
}

/// Warns if a host name was configured but the node listens only on loopback, so other machines cannot connect.
fn warn_if_loopback_only(address: &Address, address_flags: &AddressFlags<'_>) {
    let is_elsewhere = |name: &str| !ThisMachine.is_here(name);
    let is_local_only = address_flags.ip.is_none() && address.listen.is_loopback();
    if is_local_only && address_flags.hostname.is_some_and(is_elsewhere) {
        warn!(
            "`{}` is not an address of this machine, so only programs on this machine can connect; set the address to listen on with --ip",
            address.hostname
        );
    }
}
