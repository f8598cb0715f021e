//! The rules for changing the tree. The checks run in the same order as in ZooKeeper, because the order determines
//! which error a client sees.

use std::cell::Cell;
use std::sync::Arc;

use bytes::Bytes;
use model::Timestamp;

use super::built_in::{CONFIG_NODE, UNDELETABLE};
use super::{Tree, change};
use crate::acl::Identity;
use crate::mutation::{Mutation, NewNode};
use crate::path::{name, validate};
use crate::{Acl, Change, ChangeKind, ErrorCode, OperationResult, Permissions, Znode, Zxid};

/// Maximum number of ephemeral nodes per session. When a session closes, all its ephemeral nodes are deleted at once,
/// and a large deletion would delay the writes of Mesos and Marathon.
pub(crate) const MAX_EPHEMERALS: usize = 20_000;
/// Maximum number of ACL entries that may be checked for one `multi` request. The limit exists because these checks
/// delay the writes of the Mesos master and Marathon.
pub(crate) const MAX_ACL_CHECKS: usize = 250_000;

/// The author, transaction and time of a change.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Stamp<'a> {
    pub(crate) author: Author<'a>,
    pub(crate) zxid: Zxid,
    pub(crate) time: Timestamp,
}

/// Who makes a change.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Author<'a> {
    /// The Mesos master or Marathon. ACLs and the size limit do not apply to their changes.
    Platform,
    Client {
        identity: &'a Identity,
        max_bytes: u64,
        /// The number of ACL entries that have been checked for this write so far.
        acl_checks: &'a Cell<usize>,
    },
}

impl Author<'_> {
    /// Checks whether the author may perform an operation on `path`. `guard` is the node whose ACL applies: for create
    /// and delete, this is the parent node.
    fn may(
        self,
        tree: &Tree,
        needed: Permissions,
        path: &str,
        guard: &Znode,
    ) -> Result<(), ErrorCode> {
        let Self::Client { identity, acl_checks, .. } = self else { return Ok(()) };
        acl_checks.set(acl_checks.get() + guard.acl.cost());
        require(acl_checks.get() <= MAX_ACL_CHECKS, ErrorCode::QuotaExceeded)?;
        let is_reserved =
            needed != Permissions::READ && (tree.is_reserved(path) || path == CONFIG_NODE);
        require(!is_reserved && guard.acl.allows(identity, needed), ErrorCode::NoAuth)
    }
}

pub(super) type Performed = Result<(OperationResult, Option<Change>), ErrorCode>;

impl Tree {
    /// Performs all mutations or none, and appends their changes to `changes`. An error includes the index of the
    /// mutation that failed.
    pub(crate) fn perform_all(
        &mut self,
        stamp: Stamp<'_>,
        mutations: &[Mutation],
        changes: &mut Vec<Change>,
    ) -> Result<Vec<OperationResult>, (u32, ErrorCode)> {
        // If a single mutation fails, it does so before changing anything. So only a multi needs a copy of the tree to
        // roll back to.
        let undo = (mutations.len() > 1).then(|| (self.clone(), changes.len()));
        let mut results = Vec::with_capacity(mutations.len());
        for (index, mutation) in (0..).zip(mutations) {
            self.reclaim_latch(stamp, mutation, changes);
            match self.perform(stamp, mutation) {
                Ok((result, change)) => {
                    results.push(result);
                    changes.extend(change);
                }
                Err(code) => {
                    if let Some((tree, count)) = undo {
                        *self = tree;
                        changes.truncate(count);
                    }
                    return Err((index, code));
                }
            }
        }
        Ok(results)
    }

    pub(super) fn perform(&mut self, stamp: Stamp<'_>, mutation: &Mutation) -> Performed {
        match mutation {
            Mutation::Create(new) => self.create(stamp, new),
            Mutation::Delete { path, version } => self.delete(stamp, path, *version),
            Mutation::SetData { path, data, version } => {
                self.set_data(stamp, path, data.clone(), *version)
            }
            Mutation::SetAcl { path, acl, version } => {
                self.set_acl(stamp.author, path, acl, *version)
            }
            Mutation::Check { path, version } => {
                check_version(
                    *version,
                    self.access(stamp.author, Permissions::READ, path)?.version,
                )?;
                Ok((OperationResult::Checked, None))
            }
            Mutation::Invalid(code) => Err(*code),
        }
    }

    fn create(&mut self, stamp: Stamp<'_>, new: &NewNode) -> Performed {
        let parent_path = directory(&new.path)?;
        let parent = self.get(parent_path).ok_or(ErrorCode::NoNode)?;
        let path = match new.is_sequential {
            true => format!("{}{:010}", new.path, parent.creates).into(),
            false => Arc::clone(&new.path),
        };
        let exists = self.nodes.contains_key(&path);
        // For the platform's nodes, report `NodeExists` before checking permissions. Clients try to create the
        // election's parent node before they look up the leader, and they expect that attempt to fail with
        // `NodeExists`.
        require(!(exists && self.is_reserved(&path)), ErrorCode::NodeExists)?;
        stamp.author.may(self, Permissions::CREATE, &path, parent)?;
        validate(&path)?;
        require(!exists, ErrorCode::NodeExists)?;
        require(parent.ephemeral_owner().is_none(), ErrorCode::NoChildrenForEphemerals)?;
        let node = Znode {
            data: new.data.clone(),
            acl: new.acl.clone(),
            lifetime: new.lifetime,
            czxid: stamp.zxid,
            mzxid: stamp.zxid,
            pzxid: stamp.zxid,
            ctime: stamp.time,
            mtime: stamp.time,
            ..Znode::default()
        };
        self.check_growth(stamp.author, node.weight(&path))?;
        let owned = node.ephemeral_owner().map_or(0, |session| self.count_ephemerals(session));
        require(owned < MAX_EPHEMERALS, ErrorCode::QuotaExceeded)?;
        self.update(parent_path, |parent| {
            parent.children.insert(name(&path).into());
            parent.creates = parent.creates.wrapping_add(1);
            parent.pzxid = stamp.zxid;
        });
        let (stat, created) = (node.stat(), change(&path, &node, ChangeKind::Created));
        self.insert(Arc::clone(&path), node);
        Ok((OperationResult::Created { path, stat }, Some(created)))
    }

    fn delete(&mut self, stamp: Stamp<'_>, path: &str, version: Option<i32>) -> Performed {
        require(!UNDELETABLE.contains(&path), ErrorCode::BadArguments)?;
        let parent = self.get(directory(path)?).ok_or(ErrorCode::NoNode)?;
        stamp.author.may(self, Permissions::DELETE, path, parent)?;
        let node = self.get(path).ok_or(ErrorCode::NoNode)?;
        check_version(version, node.version)?;
        require(node.children.is_empty(), ErrorCode::NotEmpty)?;
        Ok((OperationResult::Deleted, self.remove(stamp.zxid, path)))
    }

    fn set_data(
        &mut self,
        stamp: Stamp<'_>,
        path: &Arc<str>,
        data: Option<Bytes>,
        version: Option<i32>,
    ) -> Performed {
        let node = self.access(stamp.author, Permissions::WRITE, path)?;
        check_version(version, node.version)?;
        let growth = data.as_ref().map_or(0, Bytes::len).saturating_sub(node.bytes().len());
        self.check_growth(stamp.author, growth as u64)?;
        let set = self.update(path, |node| {
            node.data = data;
            node.version = node.version.wrapping_add(1);
            (node.mzxid, node.mtime) = (stamp.zxid, stamp.time);
            (OperationResult::Set { stat: node.stat() }, Some(change(path, node, ChangeKind::Set)))
        });
        set.ok_or(ErrorCode::NoNode)
    }

    fn set_acl(
        &mut self,
        author: Author<'_>,
        path: &str,
        acl: &Acl,
        version: Option<i32>,
    ) -> Performed {
        let node = self.access(author, Permissions::ADMIN, path)?;
        check_version(version, node.aversion)?;
        self.check_growth(author, acl.weight().saturating_sub(node.acl.weight()) as u64)?;
        let set = self.update(path, |node| {
            node.acl = acl.clone();
            node.aversion = node.aversion.wrapping_add(1);
            (OperationResult::Set { stat: node.stat() }, None)
        });
        set.ok_or(ErrorCode::NoNode)
    }

    fn access(
        &self,
        author: Author<'_>,
        needed: Permissions,
        path: &str,
    ) -> Result<&Znode, ErrorCode> {
        validate(path)?;
        let node = self.get(path).ok_or(ErrorCode::NoNode)?;
        author.may(self, needed, path, node)?;
        Ok(node)
    }

    fn check_growth(&self, author: Author<'_>, growth: u64) -> Result<(), ErrorCode> {
        let Author::Client { max_bytes, .. } = author else { return Ok(()) };
        require(growth <= max_bytes.saturating_sub(self.bytes), ErrorCode::QuotaExceeded)
    }
}

/// Returns the parent path of a node that is about to be created: everything before the last `/`. Unlike `parent`, this
/// function accepts the path `/`. That path is valid for a sequential node, whose name may be empty until the sequence
/// number is appended.
fn directory(path: &str) -> Result<&str, ErrorCode> {
    let slash = path.rfind('/').filter(|_| !path.contains('\0')).ok_or(ErrorCode::BadArguments)?;
    Ok(&path[..slash.max(1)])
}

fn check_version(expected: Option<i32>, actual: i32) -> Result<(), ErrorCode> {
    require(expected.is_none_or(|expected| expected == actual), ErrorCode::BadVersion)
}

fn require(condition: bool, otherwise: ErrorCode) -> Result<(), ErrorCode> {
    if condition { Ok(()) } else { Err(otherwise) }
}
