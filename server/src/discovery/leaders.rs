//! Announces a leader, and follows the masters that are announced.

use bytes::Bytes;
use tracing::info;

use super::ZooKeeper;
use super::connection::{Role, found, in_order};

impl ZooKeeper {
    /// Keeps an election node with `content` until the future is dropped.
    ///
    /// Returns if the leader's node belongs to `node_session`: the URL then names this cluster's own election. Host
    /// names cannot tell that, because Apache's servers may run on the masters' machines.
    pub(crate) async fn announce(&self, role: Role, content: &[u8], node_session: u64) {
        self.retry("announce the leader", |connection| async move {
            connection.client.sync("/").await?;
            if let Some(first) = connection.candidates(role).await?.first()
                && let Some(stat) = connection.client.check_stat(first).await?
                && stat.ephemeral_owner.cast_unsigned() == node_session
            {
                return Ok(());
            }
            loop {
                let node = connection.enter(role, content).await?;
                info!("announced the leader as {node} in {}", self.url);
                connection.deleted(&node).await?;
            }
        })
        .await
    }

    /// Reports the `MasterInfo` of all announced masters, oldest first, whenever they change; never returns.
    ///
    /// An empty list is not reported, because a master that has lost its session may still lead.
    pub(crate) async fn follow_masters(&self, report: &(impl Fn(Vec<Bytes>) + Sync)) {
        self.retry("look for masters", |connection| async move {
            let (client, folder) = (&connection.client, connection.folder(Role::Master));
            loop {
                let Some((names, watcher)) = found(client.list_and_watch_children(&folder).await)?
                else {
                    if let (None, created) = client.check_and_watch_stat(&folder).await? {
                        info!("waiting for a master to create {}", self.url);
                        created.changed().await;
                    }
                    continue;
                };
                let mut masters = Vec::new();
                for node in in_order(Role::Master, &folder, &names) {
                    masters.extend(connection.read(&node).await?.map(Bytes::from));
                }
                if !masters.is_empty() {
                    report(masters);
                }
                watcher.changed().await;
            }
        })
        .await
    }
}
