//! Curator's leader latch, for a Marathon whose state no other candidate shares.
//!
//! A takeover by such a Marathon makes all apps seem to vanish. So it never queues, which lets the standbys of an
//! original Marathon go first, and the first one to lead reserves the path against all that have another state.

use anyhow::ensure;
use tracing::warn;
use zookeeper_client::{CreateMode, StateWatcher};

use super::ZooKeeper;
use super::connection::{Connection, Role, child};

/// Name of the node that reserves a path.
const OWNER: &str = "ekiden-owner";

/// The latch below Marathon's `--zk`.
#[derive(Debug, Clone)]
pub(crate) struct Latch {
    pub(crate) zookeeper: ZooKeeper,
    /// Identifies the state in this Marathon's work directory.
    pub(crate) state_id: u64,
}

/// The latch, which is released when this value is dropped.
pub(crate) struct Held {
    connection: Connection,
    node: String,
    state: StateWatcher,
}

impl Latch {
    /// Waits until the Marathon at `address` holds the latch.
    pub(crate) async fn acquire(&self, address: &str) -> Held {
        let attempt = |connection| self.attempt(connection, address);
        self.zookeeper.retry("take Marathon's leader latch", attempt).await
    }

    async fn attempt(&self, connection: Connection, address: &str) -> anyhow::Result<Held> {
        while let Some(first) = connection.candidates(Role::Marathon).await?.first() {
            if let Some(holder) = connection.read(first).await? {
                let holder = String::from_utf8_lossy(&holder);
                warn!(
                    "the Marathon at {holder} holds the latch in {}; waiting until it is free",
                    connection.url
                );
            }
            connection.deleted(first).await?;
        }
        self.reserve(&connection).await?;
        let state = connection.client.state_watcher();
        let node = connection.enter(Role::Marathon, address.as_bytes()).await?;
        let candidates = connection.candidates(Role::Marathon).await?;
        ensure!(candidates.first() == Some(&node), "another Marathon has just taken it");
        Ok(Held { connection, node, state })
    }

    async fn reserve(&self, connection: &Connection) -> anyhow::Result<()> {
        let (path, own) = (child(connection.url.path(), OWNER), format!("{:016x}", self.state_id));
        if let Some(owner) = connection.read(&path).await? {
            ensure!(
                owner == own.as_bytes(),
                "the path belongs to a Marathon with another work directory, whose apps this one does not have; choose another path, or delete {path} to take over without them"
            );
        } else {
            connection.make_folder(Role::Marathon).await?;
            let options = connection.options(CreateMode::Persistent);
            connection.client.create(&path, own.as_bytes(), &options).await?;
        }
        Ok(())
    }
}

impl Held {
    /// Resolves when the node is gone or, as in Curator, when the connection breaks: the session might then expire
    /// without this process hearing of it.
    pub(crate) async fn lost(&mut self) {
        tokio::select! {
            _ = self.connection.deleted(&self.node) => {}
            _ = self.state.changed() => {}
        }
        warn!("lost Marathon's leader latch in {}", self.connection.url);
    }
}
