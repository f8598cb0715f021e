//! Announces a leader in ZooKeeper, and watches the masters that are announced there.

use bytes::Bytes;
use tracing::info;

use super::ZooKeeper;
use super::connection::{Role, found, in_order};

impl ZooKeeper {
    /// Announces this leader in ZooKeeper by keeping an election znode that contains `content`, until the future is
    /// dropped.
    ///
    /// Returns early if the ZooKeeper URL points to this cluster's built-in ZooKeeper, where the leader already has a
    /// znode. To detect that case, this checks whether the session `node_session` owns the leader's znode. Comparing
    /// host names would not work, because an external Apache ZooKeeper may run on the masters' machines.
    pub async fn announce(&self, role: Role, content: &[u8], node_session: u64) {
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
    /// An empty list is not reported, because a master that has lost its ZooKeeper session may still be the leader.
    pub async fn follow_masters(&self, report: &(impl Fn(Vec<Bytes>) + Sync)) {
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
