//! Lets Ekiden's own components write to the znode tree that ZooKeeper clients see. A write is a single operation or an
//! atomic multi.

use std::sync::Arc;

use bytes::Bytes;
use zookeeper_core::{CreateMode, Fence, Operation, OperationResult, Stat, Znode};

use crate::proposer::{Changes, WriteError};
use crate::session::Session;

/// Operations that apply atomically. Each one sees the effects of those before it.
///
/// A version of `None` matches every version.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Multi {
    operations: Vec<Operation>,
}

impl Multi {
    /// Creates a multi without operations.
    pub fn new() -> Self {
        Self::default()
    }

    /// Creates a node under an existing parent. If the mode is sequential, `path` is the prefix of the new node's name.
    #[must_use]
    pub fn create(self, path: &str, data: impl Into<Bytes>, mode: CreateMode) -> Self {
        self.and(Operation::Create { path: path.into(), data: data.into(), mode })
    }

    /// Replaces a node's data.
    #[must_use]
    pub fn set(self, path: &str, data: impl Into<Bytes>, version: Option<i32>) -> Self {
        self.and(Operation::SetData { path: path.into(), data: data.into(), version })
    }

    /// Deletes a node. The node must have no children.
    #[must_use]
    pub fn delete(self, path: &str, version: Option<i32>) -> Self {
        self.and(Operation::Delete { path: path.into(), version })
    }

    /// Requires that a node exists at the given version.
    #[must_use]
    pub fn check(self, path: &str, version: Option<i32>) -> Self {
        self.and(Operation::Check { path: path.into(), version })
    }

    fn and(mut self, operation: Operation) -> Self {
        self.operations.push(operation);
        self
    }
}

impl Session {
    /// Changes the znode tree. Any ephemeral nodes that are created belong to this session. If a fence is given, the
    /// change is applied only if the leadership that issued the fence has not ended.
    ///
    /// Returns one result per operation, in order.
    ///
    /// # Errors
    /// If the write is refused, nothing is changed, and the error names the failed operation and the reason. If the
    /// error is [`WriteError::Stopped`], the write may still be applied the next time the node starts.
    pub async fn multi(
        &self,
        fence: Option<&Fence>,
        multi: Multi,
    ) -> Result<Vec<OperationResult>, WriteError> {
        let (fence, operations) = (fence.cloned(), multi.operations);
        let changes = Changes { fence, operations, ..Changes::default() };
        Ok(self.proposer.write(changes).await?.results)
    }

    /// Creates one node, and returns its path and its stat. If the mode is sequential, the path includes the sequence
    /// number.
    ///
    /// # Errors
    /// As [`Self::multi`].
    pub async fn create(
        &self,
        path: &str,
        data: impl Into<Bytes>,
        mode: CreateMode,
    ) -> Result<(Arc<str>, Stat), WriteError> {
        let results = self.multi(None, Multi::new().create(path, data, mode)).await?;
        match results.into_iter().next() {
            Some(OperationResult::Created { path, stat }) => Ok((path, stat)),
            _ => Err(WriteError::Stopped),
        }
    }

    /// Returns the current znode at `path`.
    pub fn node(&self, path: &str) -> Option<Znode> {
        self.published.state().client().get(path).cloned()
    }
}
