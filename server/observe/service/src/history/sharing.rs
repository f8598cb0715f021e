//! Replicates the history and the series of use to every master: each master pulls them from the others over the peer
//! port, bypassing raft.
//!
//! If the leader goes down, the other masters lack the records that it wrote in its last second. They get those records
//! when it comes back.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use coordination::{Cluster, NodeId};
use futures_util::future::join_all;
use store::{Bookmark, Export, History};
use tracing::debug;

use crate::usage::{Traffic, Usage};

const INTERVAL: Duration = Duration::from_secs(1);

/// Serves history records to the other masters and copies their records to this master, until the future is dropped.
pub async fn share(cluster: Cluster, history: History, series: Option<(Usage, Traffic)>) {
    let series = Vec::from_iter(series.into_iter().flat_map(|(usage, traffic)| [usage, traffic.0]));
    let (runtime, sources) = (tokio::runtime::Handle::current(), (history.clone(), series.clone()));
    cluster.answer_queries(Arc::new(move |request| {
        let answer = runtime.spawn(export(sources.clone(), request));
        // The other master treats an empty response as an error and retries.
        Box::pin(async move { answer.await.ok().flatten().unwrap_or_default() })
    }));
    // Side by side, because a new master copies the series for minutes.
    let copies = join_all(series.into_iter().map(|it| follow_use(&cluster, it)));
    tokio::join!(follow_history(&cluster, &history), copies);
}

fn others(cluster: &Cluster) -> Vec<NodeId> {
    let members = cluster.members().borrow().clone();
    let others = members.iter().filter(|it| it.node != cluster.node() && it.progress.is_some());
    others.map(|it| it.node).collect()
}

async fn follow_history(cluster: &Cluster, history: &History) {
    let mut bookmarks = BTreeMap::new();
    loop {
        for other in others(cluster) {
            if let Err(error) =
                copy(cluster, other, bookmarks.entry(other).or_default(), history).await
            {
                debug!("could not copy the history of master {other}: {error}");
            }
        }
        tokio::time::sleep(INTERVAL).await;
    }
}

async fn follow_use(cluster: &Cluster, usage: Usage) {
    loop {
        for other in if usage.lacks_present_step() { others(cluster) } else { Vec::new() } {
            if let Err(error) =
                usage.copy(|query| async move { Ok(cluster.query(other, query).await?) }).await
            {
                debug!("could not copy the series of master {other}: {error}");
            }
        }
        tokio::time::sleep(INTERVAL).await;
    }
}

async fn export((history, series): (History, Vec<Usage>), request: Bytes) -> Option<Bytes> {
    for usage in series {
        if let Some(query) = request.strip_prefix(usage.prefix()) {
            return usage.export(query).await;
        }
    }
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
        let Export { records, next } = serde_json::from_slice(&answer)?;
        records.into_iter().for_each(|record| history.record_copy(record));
        *bookmark = next;
        if !next.has_more() {
            return Ok(());
        }
    }
}
