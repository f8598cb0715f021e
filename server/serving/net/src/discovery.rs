//! Uses the ZooKeeper at a `zk://` URL to find and announce daemons. The znodes are the same as in Mesos and Marathon.
//!
//! Invariant: the ZooKeeper at that URL stores only addresses. State, epochs and master elections stay in our own
//! replicated log, so running masters and agents do not depend on that ZooKeeper.

mod connection;
mod latch;
mod leaders;
mod master_info;
mod roster;

use std::time::Duration;

use tokio_util::task::TaskTracker;
use tracing::warn;
use zookeeper_client::Error;

use self::connection::Connection;
pub use self::connection::Role;
pub use self::latch::Latch;
pub use self::master_info::master_address;
pub use self::roster::{Applicant, Roster};
use host::address::ZkUrl;
use host::trouble::Trouble;

/// Pause between a failed session and the next.
const RETRY: Duration = Duration::from_secs(1);

/// A path in a ZooKeeper ensemble, which is either an external Apache ZooKeeper or this cluster's built-in one.
#[derive(Debug, Clone)]
pub struct ZooKeeper {
    url: ZkUrl,
    /// Keeps a stopping process alive until its sessions are closed.
    tracker: TaskTracker,
}

impl ZooKeeper {
    pub fn new(url: ZkUrl, tracker: &TaskTracker) -> Self {
        Self { url, tracker: tracker.clone() }
    }

    /// Retries `work` until it succeeds, each time in a new session. Ephemeral nodes are deleted with their session, so
    /// a failed attempt needs no cleanup.
    async fn retry<T, F>(&self, purpose: &str, work: impl Fn(Connection) -> F) -> T
    where
        F: Future<Output = anyhow::Result<T>>,
    {
        let mut trouble = Trouble::default();
        loop {
            let reason = match Box::pin(async { work(Connection::open(self).await?).await }).await {
                Ok(outcome) => return outcome,
                Err(error) => explain(&error),
            };
            if trouble.failed(&reason) {
                warn!("cannot {purpose} in {}, retrying: {reason}", self.url);
            }
            tokio::time::sleep(RETRY).await;
        }
    }
}

fn explain(error: &anyhow::Error) -> String {
    match error.downcast_ref() {
        Some(Error::NoAuth) => "access is denied; check the credentials in the URL, and note that Ekiden's own ZooKeeper reserves /mesos and /marathon".to_owned(),
        Some(Error::Timeout) => "no ZooKeeper server is responding".to_owned(),
        _ => format!("{error:#}"),
    }
}
