//! The znode that enters a master into a leader election. It is deleted when the master withdraws.

use std::sync::Arc;

use tokio::runtime::Handle;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;
use zookeeper_core::{Operation, SessionId};

use crate::log::Purpose;
use crate::proposer::{Changes, Proposer, WriteError};
use crate::storage::Storage;

/// This process's znode in a leader election. The znode is deleted when this value is dropped.
#[derive(Debug)]
pub(crate) struct Candidacy {
    pub(crate) node: Arc<str>,
    pub(crate) session: SessionId,
    pub(crate) proposer: Proposer,
    pub(crate) storage: Storage,
    /// The runtime that runs the deletion of the election node.
    pub(crate) runtime: Handle,
    /// This token is cancelled before the election znode is deleted. This process therefore stops acting as leader
    /// before another master can see the deletion and take over.
    pub(crate) withdrawn: CancellationToken,
}

impl Candidacy {
    /// Creates a guard that deletes the election node `node` when dropped.
    pub(crate) fn new(
        node: Arc<str>,
        session: SessionId,
        proposer: Proposer,
        storage: Storage,
        runtime: Handle,
    ) -> Self {
        Self { node, session, proposer, storage, runtime, withdrawn: CancellationToken::new() }
    }

    /// Starts deleting the znode. The deletion continues even if the returned handle is dropped. Returns `None` if the
    /// deletion has already been started.
    pub(crate) fn withdraw(&mut self) -> Option<JoinHandle<()>> {
        if self.withdrawn.is_cancelled() {
            return None;
        }
        self.withdrawn.cancel();
        let (proposer, storage) = (self.proposer.clone(), self.storage.clone());
        Some(self.runtime.spawn(withdraw(proposer, storage, Arc::clone(&self.node))))
    }
}

impl Drop for Candidacy {
    fn drop(&mut self) {
        self.withdraw();
    }
}

/// Deletes this process's election znode, retrying for as long as the raft log is full. If the znode were left behind,
/// no other candidate could be elected, even though this process no longer acts as leader.
async fn withdraw(proposer: Proposer, storage: Storage, node: Arc<str>) {
    loop {
        let delete = Operation::Delete { path: Arc::clone(&node), version: None };
        let (operations, purpose) = (vec![delete], Purpose::Election);
        let changes = Changes { operations, purpose, ..Changes::default() };
        match proposer.write(changes).await {
            Err(WriteError::NoSpace(_)) => storage.wait_for_segment().await,
            // The znode is gone, its session is closed, or this process cannot write any more.
            Ok(_)
            | Err(
                WriteError::Refused(_)
                | WriteError::TooLarge { .. }
                | WriteError::AfterFailure
                | WriteError::Stopped,
            ) => return,
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::watch;
    use zookeeper_core::Zxid;

    use super::*;
    use crate::proposer::Done;
    use crate::storage::{LogSpace, NoSpace};

    #[tokio::test]
    async fn withdrawal_on_a_full_disk_is_retried_once_there_is_space() {
        let (proposer, mut inbox) = Proposer::channel(LogSpace::new(1 << 20, 1 << 20, 0));
        let (full, is_full) = watch::channel(Some(NoSpace::DiskFull));
        let (node, storage) = ("/mesos/json.info_0000000001".into(), Storage::new(is_full));
        let mut candidacy =
            Candidacy::new(node, SessionId(1), proposer, storage, Handle::current());
        assert!(candidacy.withdraw().is_some());
        drop(candidacy);
        let done = || Done { zxid: Zxid::default(), results: Vec::new() };
        assert_eq!(inbox.answer(Err(NoSpace::DiskFull.into())).await.unwrap().operations.len(), 1);
        full.send_replace(None);
        assert_eq!(inbox.answer(Ok(done())).await.unwrap().operations.len(), 1);
        assert!(inbox.answer(Ok(done())).await.is_none(), "the node was deleted twice");
    }
}
