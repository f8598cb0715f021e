//! The changes made by an entry, as reported to watchers.

use std::sync::Arc;

use crate::Acl;

/// One of the two separate path hierarchies in the state machine.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Namespace {
    /// The tree that ZooKeeper clients see.
    Client,
    /// The internal records of the platform (the Mesos master and Marathon).
    Platform,
}

/// What happened to a node or a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ChangeKind {
    /// It did not exist before.
    Created,
    /// Its value was replaced.
    Set,
    /// It was removed.
    Deleted,
}

/// One change to a node or a record.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Change {
    /// Namespace of the node or record.
    pub namespace: Namespace,
    /// Its path.
    pub path: Arc<str>,
    /// What happened to it.
    pub kind: ChangeKind,
    /// The node's ACL at the time of the change. Platform records always have the default ACL.
    pub acl: Acl,
}

impl Change {
    /// Whether the change is at `prefix` or below it. `/` matches everything; `/master` does not match
    /// `/master2`.
    pub fn is_under(&self, prefix: &str) -> bool {
        let prefix = prefix.trim_end_matches('/');
        let rest = self.path.strip_prefix(prefix);
        rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    }
}
