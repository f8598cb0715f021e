//! Curator's leader latch, for a standalone Marathon that does not share its state with other candidates.
//!
//! If this Marathon took over from another one, it would not have the previous leader's state, so all apps would seem
//! to vanish. Two rules guard against that:
//! * This Marathon enters the election only when there are no other candidates. Any standby servers that run the
//!   original Marathon therefore take over first.
//! * The first standalone Marathon that becomes the leader reserves the ZooKeeper path. The reservation locks out any
//!   standalone Marathon that has a different work directory.

use std::fmt;

use anyhow::ensure;
use tracing::warn;
use zookeeper_client::{CreateMode, StateWatcher};

use super::ZooKeeper;
use super::connection::{Connection, Role, child};

/// Name of the znode that reserves the `--zk` path for one standalone Marathon.
const OWNER: &str = "ekiden-owner";

/// The leader latch under the path in Marathon's `--zk` URL.
#[derive(Debug, Clone)]
pub struct Latch {
    pub zookeeper: ZooKeeper,
    /// The id of the Marathon state that is stored in this process's work directory.
    pub state_id: u64,
}

/// An acquired leader latch, which is released when this value is dropped.
pub struct Held {
    connection: Connection,
    node: String,
    state: StateWatcher,
}

impl fmt::Debug for Held {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Held").finish_non_exhaustive()
    }
}

impl Latch {
    /// Waits until the Marathon at `address` holds the latch.
    pub async fn acquire(&self, address: &str) -> Held {
        let attempt = |connection| self.attempt(connection, address);
        self.zookeeper.retry("take Marathon's leader latch", attempt).await
    }

    async fn attempt(&self, connection: Connection, address: &str) -> anyhow::Result<Held> {
        while let Some(first) = connection.candidates(Role::Marathon).await?.first() {
            if let Some(holder) = connection.read(first).await? {
                let holder = String::from_utf8_lossy(&holder);
                warn!(
                    "the Marathon at {holder} holds the leader latch in {}; waiting until the latch is free",
                    connection.url
                );
            }
            connection.deleted(first).await?;
        }
        self.reserve(&connection).await?;
        let state = connection.client.state_watcher();
        let node = connection.enter(Role::Marathon, address.as_bytes()).await?;
        let candidates = connection.candidates(Role::Marathon).await?;
        ensure!(candidates.first() == Some(&node), "another Marathon took the latch first");
        Ok(Held { connection, node, state })
    }

    async fn reserve(&self, connection: &Connection) -> anyhow::Result<()> {
        let (path, own_id) =
            (child(connection.url.path(), OWNER), format!("{:016x}", self.state_id));
        if let Some(owner) = connection.read(&path).await? {
            ensure!(
                owner == own_id.as_bytes(),
                "the path belongs to a Marathon with another work directory; choose another path, or delete {path} to take over without that Marathon's apps"
            );
        } else {
            connection.make_folder(Role::Marathon).await?;
            let options = connection.options(CreateMode::Persistent);
            connection.client.create(&path, own_id.as_bytes(), &options).await?;
        }
        Ok(())
    }
}

impl Held {
    /// Resolves when the election node is deleted. As in Curator, it also resolves when the connection breaks, because
    /// the session could then expire without this process noticing.
    pub async fn lost(&mut self) {
        tokio::select! {
            _ = self.connection.deleted(&self.node) => {}
            _ = self.state.changed() => {}
        }
        warn!("lost Marathon's leader latch in {}", self.connection.url);
    }
}
