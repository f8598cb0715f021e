//! The tree of znodes, in a persistent map from path to node.
//!
//! Invariants: the root exists; every other node's parent exists and lists it; an ephemeral node has no
//! children and is listed under its session. An operation checks everything before it changes anything.

use std::ops::Bound;
use std::sync::Arc;

use bytes::Bytes;
use imbl::{OrdMap, OrdSet};
use model::Timestamp;

use crate::path::{name, parent};
use crate::{Change, ChangeKind, Namespace, SessionId, Znode, Zxid};

mod built_in;
mod latch;
mod writes;

pub use built_in::CONFIG_NODE;
pub(crate) use writes::{Author, MAX_ACL_CHECKS, MAX_EPHEMERALS, Stamp};

/// All znodes of a namespace. A clone is an O(1) snapshot.
#[derive(Debug, Clone)]
pub struct Tree {
    nodes: OrdMap<Arc<str>, Arc<Znode>>,
    ephemerals: OrdMap<SessionId, OrdSet<Arc<str>>>,
    /// The container nodes and TTL nodes that have no children, sorted by expiry time.
    expiring: OrdSet<(Timestamp, Arc<str>)>,
    bytes: u64,
}

impl Default for Tree {
    fn default() -> Self {
        // The root's data is empty rather than null, because older versions of Ekiden cannot read null data from a
        // snapshot.
        let root = Znode { data: Some(Bytes::new()), ..Znode::default() };
        Self {
            bytes: root.weight("/"),
            nodes: OrdMap::unit("/".into(), Arc::new(root)),
            ephemerals: OrdMap::new(),
            expiring: OrdSet::new(),
        }
    }
}

impl Tree {
    /// The node at `path`.
    pub fn get(&self, path: &str) -> Option<&Znode> {
        self.nodes.get(path).map(Arc::as_ref)
    }

    /// Number of nodes, the root included.
    pub fn len(&self) -> usize {
        self.nodes.len()
    }

    /// Estimated memory use of all nodes in bytes.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Whether the tree has no nodes besides the root.
    pub fn is_empty(&self) -> bool {
        self.nodes.len() == 1
    }

    /// All nodes with their paths, sorted by path.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &Znode)> {
        self.nodes.iter().map(|(path, node)| (&**path, &**node))
    }

    /// The node at `prefix` and all nodes below it, sorted by path. `/mesos` does not match `/mesos2`.
    pub fn under<'a>(
        &'a self,
        prefix: &str,
    ) -> impl Iterator<Item = (&'a str, &'a Znode)> + use<'a> {
        let prefix = prefix.trim_end_matches('/');
        let itself = if prefix.is_empty() { "/" } else { prefix };
        // `0` is the character after `/`, so this range holds exactly the paths that start with `prefix/`.
        let from: Arc<str> = format!("{prefix}/").into();
        let to: Arc<str> = format!("{prefix}0").into();
        let below = self.nodes.range((Bound::Included(from), Bound::Excluded(to)));
        let below = below.filter(|(path, _)| path.len() > 1);
        let itself = self.nodes.get_key_value(itself);
        itself.into_iter().chain(below).map(|(path, node)| (&**path, &**node))
    }

    /// The paths of a session's ephemeral nodes, sorted.
    pub fn ephemerals(&self, session: SessionId) -> impl Iterator<Item = &str> {
        self.ephemerals.get(&session).into_iter().flatten().map(|path| &**path)
    }

    /// Whether both trees are the same in-memory snapshot. If they are, their contents are equal. However, two trees
    /// with equal contents may be different snapshots, in which case the result is false.
    pub fn is_same(&self, other: &Self) -> bool {
        self.nodes.ptr_eq(&other.nodes)
    }

    /// The sessions that own ephemeral nodes.
    pub fn owners(&self) -> impl Iterator<Item = SessionId> {
        self.ephemerals.keys().copied()
    }

    pub(crate) fn count_ephemerals(&self, session: SessionId) -> usize {
        self.ephemerals.get(&session).map_or(0, OrdSet::len)
    }

    /// The container and TTL nodes that have expired at `now`.
    pub fn expired(&self, now: Timestamp) -> impl Iterator<Item = &Arc<str>> {
        self.expiring.iter().take_while(move |(at, _)| *at < now).map(|(_, path)| path)
    }

    /// Deletes all ephemeral nodes of a session that is being closed, in the order of their paths.
    pub(crate) fn end_session(
        &mut self,
        zxid: Zxid,
        session: SessionId,
        changes: &mut Vec<Change>,
    ) {
        let paths = self.ephemerals.remove(&session).unwrap_or_default();
        changes.extend(paths.iter().filter_map(|path| self.remove(zxid, path)));
    }

    /// Restores a node without touching its parent's counters. Returns false if the parent is missing.
    pub(crate) fn restore(&mut self, path: Arc<str>, node: Znode) -> bool {
        let list = |parent: &mut Znode| parent.children.insert(name(&path).into());
        let has_parent = parent(&path).is_none_or(|parent| self.update(parent, list).is_some());
        if has_parent {
            self.insert(path, node);
        }
        has_parent
    }

    /// Inserts a node whose name is already in its parent's list of children.
    fn insert(&mut self, path: Arc<str>, node: Znode) {
        if let Some(session) = node.ephemeral_owner() {
            self.ephemerals.entry(session).or_default().insert(Arc::clone(&path));
        }
        self.expiring.extend(node.expires_at().map(|at| (at, Arc::clone(&path))));
        self.bytes += node.weight(&path);
        // A new tree already has an empty root. Restoring the stored root replaces that node, so subtract the replaced
        // node's size.
        if let Some(replaced) = self.nodes.insert(Arc::clone(&path), Arc::new(node)) {
            self.bytes -= replaced.weight(&path);
        }
    }

    /// Changes a node, if it exists, and keeps the indexes up to date.
    fn update<T>(&mut self, path: &str, change: impl FnOnce(&mut Znode) -> T) -> Option<T> {
        let node = Arc::make_mut(self.nodes.get_mut(path)?);
        let (weight, expiry) = (node.weight(path), node.expires_at());
        let result = change(node);
        self.bytes = self.bytes - weight + node.weight(path);
        if expiry != node.expires_at() {
            if let Some(at) = expiry {
                self.expiring.remove(&(at, Arc::from(path)));
            }
            self.expiring.extend(node.expires_at().map(|at| (at, Arc::<str>::from(path))));
        }
        Some(result)
    }

    /// Deletes a node, which must have no children.
    pub(crate) fn remove(&mut self, zxid: Zxid, path: &str) -> Option<Change> {
        let (path, node) = self.nodes.remove_with_key(path)?;
        self.bytes -= node.weight(&path);
        if let Some(at) = node.expires_at() {
            self.expiring.remove(&(at, Arc::clone(&path)));
        }
        if let Some(session) = node.ephemeral_owner()
            && let Some(paths) = self.ephemerals.get_mut(&session)
        {
            paths.remove(&path);
            if paths.is_empty() {
                self.ephemerals.remove(&session);
            }
        }
        self.update(parent(&path)?, |parent| {
            parent.children.remove(name(&path));
            parent.pzxid = zxid;
        });
        Some(change(&path, &node, ChangeKind::Deleted))
    }
}

fn change(path: &Arc<str>, node: &Znode, kind: ChangeKind) -> Change {
    Change { namespace: Namespace::Client, path: Arc::clone(path), kind, acl: node.acl.clone() }
}
