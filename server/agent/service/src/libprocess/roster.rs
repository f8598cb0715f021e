//! Which process each executor is. A driver waits to be called after the agent's restart, so a file in
//! `meta/libprocess` keeps its address.
//!
//! The files are not synced: whatever loses them also ends the executors.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use agent_core::container::ContainerName;
use agent_core::{Executor, Snapshot};
use model::{ExecutorId, FrameworkId};
use tokio::sync::mpsc;
use tracing::warn;
use web::libprocess::Peer;

use crate::executor_calls::Subscription;

pub(crate) struct Roster {
    folder: PathBuf,
    entries: Mutex<Entries>,
}

#[derive(Default)]
struct Entries {
    members: BTreeMap<Peer, Arc<Member>>,
    /// The executors in whose sandboxes a refusal has been noted.
    refused: BTreeSet<ContainerName>,
}

/// One run of an executor.
pub(super) struct Member {
    pub(super) framework: FrameworkId,
    pub(super) executor: ExecutorId,
    pub(super) name: ContainerName,
    /// Hands its streams to its delivery.
    pub(super) subscriptions: mpsc::Sender<Subscription>,
}

impl Roster {
    pub(crate) fn new(work_dir: &Path) -> Self {
        Self { folder: work_dir.join("meta").join("libprocess"), entries: Mutex::default() }
    }

    pub(super) fn get(&self, peer: &Peer) -> Option<Arc<Member>> {
        self.lock().members.get(peer).cloned()
    }

    pub(super) fn has(&self, name: &ContainerName) -> bool {
        self.lock().has(name)
    }

    /// Adds a member, unless its executor has a process. An ended process may have had the same port and name.
    pub(super) fn add(&self, peer: Peer, member: Member) -> Option<Arc<Member>> {
        let mut entries = self.lock();
        let member = Some(Arc::new(member)).filter(|it| !entries.has(&it.name))?;
        entries.members.insert(peer, Arc::clone(&member));
        Some(member)
    }

    /// Forgets an executor that has ended.
    pub(super) async fn remove(&self, name: &ContainerName) {
        self.lock().members.retain(|_, member| member.name != *name);
        let _missing = tokio::fs::remove_file(self.file(name)).await;
    }

    /// Keeps strangers from filling a sandbox with refusals.
    pub(super) fn is_first_refusal(&self, executor: &Executor, snapshot: &Snapshot) -> bool {
        let refused = &mut self.lock().refused;
        refused.retain(|name| snapshot.executors.contains_key(name));
        refused.insert(executor.name.clone())
    }

    pub(super) async fn store(&self, peer: &Peer, name: &ContainerName) {
        let stored = async {
            tokio::fs::create_dir_all(&self.folder).await?;
            tokio::fs::write(self.file(name), serde_json::to_vec(peer)?).await
        };
        if let Err(error) = stored.await {
            warn!(
                "cannot store the address of the executor in `{name}`, which will end if the agent restarts: {error}"
            );
        }
    }

    pub(super) fn stored(&self) -> Vec<(Peer, ContainerName)> {
        let read = |entry: fs::DirEntry| {
            let peer = serde_json::from_slice(&fs::read(entry.path()).ok()?).ok()?;
            Some((peer, ContainerName::parse(entry.file_name().to_str()?)?))
        };
        fs::read_dir(&self.folder).into_iter().flatten().flatten().filter_map(read).collect()
    }

    pub(super) fn erase(&self, name: &ContainerName) {
        let _missing = fs::remove_file(self.file(name));
    }

    fn file(&self, name: &ContainerName) -> PathBuf {
        self.folder.join(name.as_str())
    }

    fn lock(&self) -> MutexGuard<'_, Entries> {
        self.entries.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Entries {
    fn has(&self, name: &ContainerName) -> bool {
        self.members.values().any(|member| member.name == *name)
    }
}
