//! Reads the tree to import. The tree may change during the read, but a node is never included without its parent.

use std::collections::BTreeMap;

use anyhow::{Result, bail, ensure};
use futures_util::{StreamExt as _, stream};
use zookeeper_client::{Acl, Client, Error};
use zookeeper_core::{belongs_to_platform, parent};

use super::counters;
use crate::zk::failure::failure;
use crate::zk::reads::child;
use crate::zk::{IN_FLIGHT, acl, stdio};

const HINT: &str = "give the credentials of a user with read and admin permission, or of the superuser, as in `zk://USER:PASSWORD@HOST/PATH`";

/// The tree to copy.
#[derive(Default)]
pub(super) struct Tree {
    /// The nodes to copy, ordered by depth so that parents come first.
    pub(super) nodes: Vec<Node>,
    /// For each parent of sequential nodes, the lowest number that its next child may get.
    pub(super) counters: BTreeMap<String, u32>,
    pub(super) skipped: usize,
}

pub(super) struct Node {
    pub(super) path: String,
    pub(super) data: Vec<u8>,
    pub(super) acl: Vec<Acl>,
    pub(super) has_children: bool,
    /// The data version to carry over: that of a node without data, which can only be a counter. Otherwise 0.
    pub(super) version: i32,
}

enum Found {
    Skipped(&'static str),
    /// A path to import. If `node` is `None`, only its children are copied.
    Included {
        node: Option<Node>,
        children: Vec<String>,
        counter: u32,
    },
}

impl Tree {
    pub(super) async fn read(client: Client, root: &str) -> Result<Self> {
        let mut tree = Self::default();
        // Each path comes with the sequence counter of its parent.
        let mut level = vec![(root.to_owned(), 0)];
        while !level.is_empty() {
            let mut answers = stream::iter(std::mem::take(&mut level))
                .map(async |(path, counter)| (visit(&client, &path).await, path, counter))
                .buffered(IN_FLIGHT);
            while let Some((answer, path, parent_counter)) = answers.next().await {
                match answer {
                    Ok(Found::Included { node, mut children, counter }) => {
                        children.sort_unstable();
                        level.extend(children.iter().map(|name| (child(&path, name), counter)));
                        match node {
                            Some(node) => tree.add(node, parent_counter)?,
                            None if path == "/" => {}
                            None => tree.skip(&path, "only its children can be copied"),
                        }
                    }
                    Ok(Found::Skipped(reason)) if path == root => {
                        bail!("{path} cannot be copied: {reason}")
                    }
                    Ok(Found::Skipped(reason)) => tree.skip(&path, reason),
                    Err(Error::NoNode) if path != root => tree.skip(&path, "it has been deleted"),
                    Err(Error::NoAuth) => bail!("{path} is not readable; {HINT}"),
                    Err(error) => return Err(failure("read", &path, &error)),
                }
            }
        }
        Ok(tree)
    }

    /// The paths of the nodes whose parent is not part of the import. Such a parent may be missing at the destination.
    pub(super) fn top_paths(&self) -> impl Iterator<Item = &str> {
        let mut paths = self.nodes.iter().map(|node| node.path.as_str());
        let first = paths.next();
        first.into_iter().chain(paths.filter(|path| parent(path).is_some_and(belongs_to_platform)))
    }

    fn add(&mut self, node: Node, parent_counter: u32) -> Result<()> {
        let path = &node.path;
        ensure!(
            !acl::is_masked(&node.acl),
            "the ACL of {path} is masked as `{}`; {HINT}",
            acl::show(&node.acl)
        );
        if let Some((parent, number)) = parent(path).zip(counters::number(path, parent_counter)) {
            let next = self.counters.entry(parent.to_owned()).or_default();
            *next = (number + 1).max(*next);
        }
        self.nodes.push(node);
        Ok(())
    }

    fn skip(&mut self, path: &str, reason: &str) {
        self.skipped += 1;
        stdio::note(&format!("skipped {path}: {reason}"));
    }
}

async fn visit(client: &Client, path: &str) -> Result<Found, Error> {
    let below = child(path, "");
    if below.starts_with("/zookeeper/") {
        return Ok(Found::Skipped("it belongs to ZooKeeper"));
    }
    if belongs_to_platform(&below) {
        return Ok(Found::Skipped("it belongs to Mesos or Marathon"));
    }
    let (listed, data, acl) =
        tokio::join!(client.get_children(path), client.get_data(path), client.get_acl(path));
    let stat = match &data {
        Ok((_, stat)) => *stat,
        // A node that cannot be read is not an error if the node is ephemeral, because ephemeral nodes are not
        // imported. Its stat shows that, but only servers before 3.8.4 give it away.
        Err(Error::NoAuth) => client.check_stat(path).await?.ok_or(Error::NoNode)?,
        Err(error) => return Err(error.clone()),
    };
    if stat.ephemeral_owner != 0 {
        return Ok(Found::Skipped("it is ephemeral"));
    }
    let (children, stat) = listed?;
    let has_children = !children.is_empty();
    let (data, acl) = (data?.0, distinct(&acl?.0));
    let version = if data.is_empty() { stat.version } else { 0 };
    let node = Node { path: path.to_owned(), data, acl, has_children, version };
    let is_copied = path != "/" && !belongs_to_platform(path);
    Ok(Found::Included { node: is_copied.then_some(node), children, counter: counters::of(&stat) })
}

/// Removes duplicate ACL entries, which can arise when `auth:` is expanded. The destination drops duplicates when it
/// stores an ACL. If they were kept here, a second run of the import would find that the two ACLs differ, and would
/// report a conflict.
fn distinct(acl: &[Acl]) -> Vec<Acl> {
    let firsts = acl.iter().enumerate().filter(|(at, entry)| !acl[..*at].contains(entry));
    firsts.map(|(_, entry)| entry.clone()).collect()
}
