//! Replicates the history to every master: each master pulls records from the others over the peer port, bypassing
//! raft.
//!
//! If the leader goes down, the other masters lack the records that it wrote in its last second. They get those records
//! when it comes back.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use coordination::{Cluster, NodeId};
use store::{Bookmark, Export, History};
use tracing::debug;

const INTERVAL: Duration = Duration::from_secs(1);

/// Serves history records to the other masters and copies their records to this master, until the future is dropped.
pub async fn share(cluster: Cluster, history: History) {
    let (runtime, source) = (tokio::runtime::Handle::current(), history.clone());
    cluster.answer_queries(Arc::new(move |request| {
        let answer = runtime.spawn(export(source.clone(), request));
        // The other master treats an empty response as an error and retries.
        Box::pin(async move { answer.await.ok().flatten().unwrap_or_default() })
    }));
    let mut bookmarks = BTreeMap::new();
    loop {
        let members = cluster.members().borrow().clone();
        for other in members.iter().filter(|it| it.node != cluster.node() && it.progress.is_some())
        {
            if let Err(error) =
                copy(&cluster, other.node, bookmarks.entry(other.node).or_default(), &history).await
            {
                debug!("could not copy the history of master {}: {error}", other.node);
            }
        }
        tokio::time::sleep(INTERVAL).await;
    }
}

async fn export(history: History, request: Bytes) -> Option<Bytes> {
    let export = history.export(serde_json::from_slice(&request).ok()?).await.ok()?;
    serde_json::to_vec(&export).ok().map(Bytes::from)
}

async fn copy(
    cluster: &Cluster,
    from: NodeId,
    bookmark: &mut Bookmark,
    history: &History,
) -> anyhow::Result<()> {
    loop {
        history.wait_for_capacity().await;
        let answer =
            cluster.query(from, serde_json::to_vec(&bookmark.with_audit())?.into()).await?;
        if answer.is_empty() {
            // An empty answer may mean that the other master has been downgraded and cannot parse our cursor
            // (`Bookmark`). Fall back to a cursor that older versions can parse.
            *bookmark = bookmark.for_any_version();
        }
        let Export { records, next } = serde_json::from_slice(&answer)?;
        records.into_iter().for_each(|record| history.record(record));
        *bookmark = next;
        if !next.has_more() {
            return Ok(());
        }
    }
}
