//! Notifies browsers about what changed between two snapshots of Marathon.

use std::sync::Arc;

use console_data::Topic;
use driver::Handle;
use marathon_core::{Marathon, Snapshot};
use tokio::sync::watch;

use crate::ChangeFeed;

/// All topics. A leader change affects every one of them.
const ALL: [Topic; 5] = [Topic::App, Topic::Deployment, Topic::Queue, Topic::Task, Topic::Leader];

/// Tells the event feed which topics have changed. Runs until the sender of `core` is dropped. While this process is
/// the leader, `core` holds a handle to Marathon's core.
pub async fn mark_changes(mut core: watch::Receiver<Option<Handle<Marathon>>>, feed: ChangeFeed) {
    loop {
        let leading = core.borrow_and_update().clone();
        feed.mark(&ALL);
        let is_closed = match leading {
            None => core.changed().await.is_err(),
            Some(core_handle) => tokio::select! {
                changed = core.changed() => changed.is_err(),
                () = follow(core_handle.subscribe(), &feed) => core.changed().await.is_err(),
            },
        };
        if is_closed {
            return;
        }
    }
}

/// Reports the topics that differ between successive snapshots, until the core stops publishing.
async fn follow(mut snapshots: watch::Receiver<Arc<Snapshot>>, feed: &ChangeFeed) {
    let mut last = Arc::clone(&snapshots.borrow_and_update());
    feed.mark(&ALL);
    while snapshots.changed().await.is_ok() {
        let next = Arc::clone(&snapshots.borrow_and_update());
        feed.mark(&differences(&last, &next));
        last = next;
    }
}

/// Returns the topics that changed between two snapshots. The maps are persistent, so an unchanged map has the same
/// root node in both snapshots. Comparing pointers is therefore enough.
pub(super) fn differences(last: &Snapshot, next: &Snapshot) -> Vec<Topic> {
    let same_apps = last.apps.ptr_eq(&next.apps)
        && last.versions.ptr_eq(&next.versions)
        && last.strategies.ptr_eq(&next.strategies)
        && last.courses.ptr_eq(&next.courses)
        && last.volumes.sets.ptr_eq(&next.volumes.sets)
        && last.volumes.users.ptr_eq(&next.volumes.users)
        && last.volumes.requested.ptr_eq(&next.volumes.requested)
        && last.volumes.protections.ptr_eq(&next.volumes.protections)
        && last.volumes.observations.ptr_eq(&next.volumes.observations)
        && last.root_version == next.root_version
        && last.documents.ptr_eq(&next.documents);
    let same_deployments = last.deployments.ptr_eq(&next.deployments)
        && last.changes.ptr_eq(&next.changes)
        && last.draining.ptr_eq(&next.draining);
    let parts = [
        (Topic::App, !same_apps),
        (Topic::Deployment, !same_deployments),
        (Topic::Queue, !last.queue.ptr_eq(&next.queue)),
        (
            Topic::Task,
            !last.instances.ptr_eq(&next.instances)
                || last.draining != next.draining
                || !last.jobs.jobs.ptr_eq(&next.jobs.jobs),
        ),
        (Topic::Leader, last.master != next.master || last.framework != next.framework),
    ];
    parts.into_iter().filter(|(_, differs)| *differs).map(|(topic, _)| topic).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_same_snapshot_has_no_differences() {
        let snapshot = Snapshot::default();
        assert_eq!(differences(&snapshot, &snapshot.clone()), []);
        let connected = Snapshot { master: Some("m:5050".into()), ..snapshot.clone() };
        assert_eq!(differences(&snapshot, &connected), [Topic::Leader]);
    }
}
