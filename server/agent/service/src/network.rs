//! Carries out the effects for the cluster's network. What it sets up stays when the agent stops.

mod bridge;
mod flows;
mod lodgers;
mod name_server;
mod neighbours;
mod ports;
mod programs;
pub(crate) mod resolv_conf;
mod tunnels;
mod wireguard;
mod wiring;

pub(super) use self::wireguard::has_kernels_wireguard;
pub use self::wireguard::try_wireguard;

use std::sync::Arc;

use agent_core::Command;
use model::probe::ProbeRequest;
use overlay::Plan;
use overlay::messages::Report;
use tokio::sync::{Mutex, mpsc};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

pub(super) use self::wiring::Wiring;
pub use self::wiring::remove_network;

pub(super) struct Network {
    /// Nobody waits for it, since the core orders one set-up at a time.
    pub(super) wiring: Arc<Mutex<Wiring>>,
    pub(super) inbox: mpsc::Sender<Command>,
    pub(super) tracker: TaskTracker,
    pub(super) stop: CancellationToken,
}

impl Network {
    pub(super) fn set_up(&self, plan: Option<Arc<Plan>>, is_review: bool) {
        let (wiring, inbox) = (Arc::clone(&self.wiring), self.inbox.clone());
        self.spawn(async move {
            let mut wiring = wiring.lock().await;
            let (condition, tunnel) = Box::pin(wiring.set_up(plan, is_review)).await;
            let refusals = wiring.take_refusals();
            if !refusals.is_empty() {
                drop(inbox.send(Command::ConnectionsRefused(refusals)).await);
            }
            Command::NetworkSetUp(condition, tunnel)
        });
    }

    pub(super) fn probe(&self, term: u64, request: ProbeRequest) {
        self.spawn(async move {
            let (id, outcome) = Box::pin(net::probe::run_probe(request)).await;
            Command::ProbeRelayed(Report::Probed(term, id, outcome))
        });
    }

    fn spawn(&self, work: impl Future<Output = Command> + Send + 'static) {
        let inbox = self.inbox.clone();
        let reported = async move { drop(inbox.send(work.await).await) };
        self.tracker.spawn(super::until_stopped(reported, self.stop.clone()));
    }
}
