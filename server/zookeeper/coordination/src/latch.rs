//! Lends Marathon's leader latch to ZooKeeper clients, in a cluster that has no built-in Marathon.

use std::time::Duration;

use bytes::Bytes;
use zookeeper_core::{CreateMode, Election, LATCH_IS_FREE, Operation, StateMachine};

use crate::proposer::Changes;
use crate::session::Session;

const RETRY: Duration = Duration::from_millis(500);

impl Session {
    /// Lets clients, such as `ekiden marathon`, use `/marathon/leader-curator`. Waits until the built-in Marathon
    /// has no candidate any more.
    pub async fn free_marathons_latch(self) {
        while !self.published.state().client().is_latch_free() {
            let operations = freeing(&self.published.state());
            let is_done = match operations {
                Some(operations) => {
                    self.proposer.write(Changes { operations, ..Changes::default() }).await.is_ok()
                }
                None => false,
            };
            if !is_done {
                tokio::time::sleep(RETRY).await;
            }
        }
    }
}

/// The write that frees the latch, if that is allowed. It deletes the latch, so it fails if a candidate comes first.
fn freeing(state: &StateMachine) -> Option<Vec<Operation>> {
    let folders = Election::Marathon.folders();
    if Election::Marathon.leader(state).is_some() {
        return None;
    }
    let missing = folders.iter().filter(|path| state.client().get(path).is_none());
    let mode = CreateMode::Persistent;
    let create =
        missing.map(|path| Operation::Create { path: (*path).into(), data: Bytes::new(), mode });
    let free = [
        Operation::Delete { path: (*folders.last()?).into(), version: None },
        Operation::SetData {
            path: (*folders.first()?).into(),
            data: LATCH_IS_FREE.into(),
            version: None,
        },
    ];
    Some(create.chain(free).collect())
}
