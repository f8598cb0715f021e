//! The Mesos master of this process (port 5050): election, driver, scheduler streams, agent links, HTTP.
//!
//! [`start`] campaigns for leadership and starts serving immediately. While this process is not the leader, endpoints
//! that need the leader either redirect to the leader or report that there is no leader. In each leadership term, a new
//! `master_core::Master` is recovered from the stored records. It is dropped when the term ends, and the process
//! campaigns again.
#![forbid(unsafe_code)]

mod audit;
mod backups;
mod config;
mod effects;
mod election;
mod first_events;
mod http;
mod joined_nodes;
mod leading;
mod libprocess;
mod links;
mod meters;
mod operations;
mod sounding;
mod state_cache;
mod streams;
mod subscription;
pub mod switches;
mod use_reports;

use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwapOption;
use coordination::{Election, Session, Storage};
use host::clock::Clock;
use master_core::Snapshot;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

pub use self::backups::Backups;
pub use self::config::MasterConfig;
pub use self::http::{Relay, terminal_route, visible};
pub use self::joined_nodes::node_routes;
use self::leading::Leading;
pub use self::use_reports::UseByLink;

/// How long a request waits for a suspended leader to regain its lease.
const LEASE_WAIT: Duration = Duration::from_secs(1);

/// How often a waiting request checks whether a new leader has loaded its records.
const RECOVERY_POLL: Duration = Duration::from_millis(2);

/// What a running master provides to the rest of the process.
#[derive(Debug)]
pub struct Service {
    /// Routes for the master's port, except `/` and `/ui`, which belong to the console.
    pub router: axum::Router,
    /// Read access to the master's state.
    pub handle: MasterHandle,
}

/// Reads the master's state and performs operator actions such as draining an agent; cheap to clone.
#[derive(Debug, Clone)]
pub struct MasterHandle {
    shared: std::sync::Weak<Shared>,
    published: watch::Receiver<Option<Arc<Snapshot>>>,
}

impl MasterHandle {
    /// Subscribes to the state, which is `None` while this process does not lead. Intermediate states may
    /// be skipped.
    pub fn subscribe(&self) -> watch::Receiver<Option<Arc<Snapshot>>> {
        self.published.clone()
    }

    /// The state, and what the agent on each link uses at present; `None` while this process does not lead.
    pub fn use_reports(&self) -> Option<(Arc<Snapshot>, UseByLink)> {
        let leading = self.shared.upgrade()?.leading()?;
        Some((leading.snapshot(), leading.use_reports.current(tokio::time::Instant::now())))
    }
}

/// State shared by the parts of the master.
#[derive(Debug)]
pub struct Shared {
    pub config: MasterConfig,
    pub clock: Clock,
    pub tracker: TaskTracker,
    pub stop: CancellationToken,
    /// When the process started.
    pub started_at: model::Timestamp,
    /// The cluster's generation, which cannot change while a master runs.
    pub generation: u64,
    /// The leading master's `MasterInfo` as JSON. The leader may be this process or another one.
    pub leader: watch::Receiver<Option<bytes::Bytes>>,
    pub meters: Arc<meters::Meters>,
    /// Reports whether there is enough disk space to store changes.
    pub storage: Storage,
    /// This process's leadership; `None` while it is not the leader.
    pub leading: ArcSwapOption<Leading>,
}

impl Shared {
    /// Returns the leader's state, provided that this master leads, has recovered and holds its lease.
    pub fn leading(&self) -> Option<Arc<Leading>> {
        self.leading.load_full().filter(|leading| leading.handle.lease().is_held())
    }

    /// Whether this process is the leader but does not currently hold its lease. A leader in that state must not answer
    /// requests.
    pub(crate) fn is_suspended(&self) -> bool {
        self.leading.load().as_ref().is_some_and(|leading| !leading.handle.lease().is_held())
    }

    /// If this master has been elected but is still loading its records, or has temporarily lost its lease, waits
    /// briefly for it to become ready. This keeps clients from seeing an error in the meantime.
    pub(crate) async fn settled(&self) {
        let settled = async {
            while self.leading.load().is_none() && http::is_recovering(self) {
                tokio::time::sleep(RECOVERY_POLL).await;
            }
            if let Some(leading) = self.leading.load_full() {
                leading.handle.lease().held().await;
            }
        };
        let _ = tokio::time::timeout(LEASE_WAIT, self.stop.run_until_cancelled(settled)).await;
    }
}

/// Starts the master, which runs until `stop` is cancelled. `extra_routes` are served on the same port.
pub fn start(
    session: Session,
    members: watch::Receiver<Vec<coordination::Member>>,
    config: MasterConfig,
    clock: Clock,
    tracker: TaskTracker,
    stop: CancellationToken,
    extra_routes: axum::Router,
) -> Service {
    let (publish, published) = watch::channel(None);
    let shared = Arc::new(Shared {
        started_at: clock.wall(),
        generation: session.generation(),
        leader: session.leader(Election::Mesos),
        meters: Arc::new(meters::Meters::new(session.clone(), members)),
        storage: session.storage().clone(),
        leading: ArcSwapOption::empty(),
        clock,
        tracker: tracker.clone(),
        stop,
        config,
    });
    let extra_routes = extra_routes.merge(http::leader_route(session.clone(), shared.stop.clone()));
    let relay = Relay::new(session.clone(), shared.config.accounts.clone(), shared.stop.clone());
    let extra_routes = extra_routes.merge(http::agent_calls_route(Arc::new(relay)));
    let candidate = election::Candidate {
        session: session.clone(),
        shared: Arc::clone(&shared),
        publish,
        id: election::new_id(),
    };
    tracker.spawn(driver::leader::campaign(candidate, session, shared.stop.clone()));
    let handle = MasterHandle { shared: Arc::downgrade(&shared), published };
    Service { router: http::router(shared, extra_routes), handle }
}
