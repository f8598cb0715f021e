//! The nodes under `/zookeeper`: the list of servers, and soft quotas.
//!
//! Quota usage is computed when it is read, so that quotas add no work to writes.

use std::borrow::Cow;

use bytes::Bytes;
use model::Timestamp;

use super::{Tree, change};
use crate::ownership::platform_acl;
use crate::{Acl, Change, ChangeKind, Permissions, Znode, Zxid};

/// The node that lists the servers.
pub const CONFIG_NODE: &str = "/zookeeper/config";
const QUOTAS: &str = "/zookeeper/quota";
pub(super) const UNDELETABLE: [&str; 4] = ["/", "/zookeeper", QUOTAS, CONFIG_NODE];

impl Tree {
    /// Adds the built-in nodes that ZooKeeper clients expect in every tree. Call this only when applying a log entry of
    /// format 3 or later. Older releases apply entries of earlier formats without creating these nodes, and all
    /// replicas must end up with the same tree.
    pub(crate) fn add_built_in_nodes(&mut self) {
        if self.get(CONFIG_NODE).is_some() {
            return;
        }
        let empty = Znode { data: Some(Bytes::new()), ..Znode::default() };
        for path in ["/zookeeper", QUOTAS, "/mesos", "/mesos/log_replicas"] {
            if self.get(path).is_none() {
                self.restore(path.into(), empty.clone());
            }
        }
        self.restore(
            CONFIG_NODE.into(),
            Znode { acl: Acl::world(Permissions::READ), aversion: -1, ..empty },
        );
    }

    /// The `server.N` lines of the configuration node.
    pub fn servers(&self) -> &str {
        let text = self.get(CONFIG_NODE).and_then(|node| str::from_utf8(node.bytes()).ok());
        text.and_then(|text| text.rsplit_once("version=")).map_or("", |(servers, _)| servers)
    }

    pub(crate) fn set_servers(
        &mut self,
        servers: &str,
        zxid: Zxid,
        time: Timestamp,
    ) -> Option<Change> {
        let text = if servers.is_empty() {
            String::new()
        } else {
            format!("{servers}version={:x}", zxid.as_u64())
        };
        self.update(CONFIG_NODE, |node| {
            (node.data, node.version, node.mzxid, node.mtime) = (Some(text.into()), -1, zxid, time);
            change(&CONFIG_NODE.into(), node, ChangeKind::Set)
        })
    }

    /// The node at `path` as clients see it: the platform's nodes are read-only, and quotas show their current usage.
    pub fn shown(&self, path: &str) -> Option<Cow<'_, Znode>> {
        let mut node = Cow::Borrowed(self.get(path)?);
        if self.is_reserved(path) {
            node.to_mut().acl = platform_acl(path);
        } else if let Some(subtree) = quota_subtree(path, "/zookeeper_stats") {
            let (count, bytes) = self.usage(subtree);
            node.to_mut().data = Some(format!("count={count},bytes={bytes}").into());
        }
        Some(node)
    }

    /// An upper bound on the number of nodes that [`Self::shown`] visits.
    pub(crate) fn client_view_cost(&self, path: &str) -> usize {
        if path.starts_with(QUOTAS) { self.len() } else { 1 }
    }

    /// Yields one item per quota: a message if the quota is exceeded, and `None` otherwise.
    pub fn check_quotas(&self) -> impl Iterator<Item = Option<String>> {
        let quotas = self
            .under(QUOTAS)
            .filter_map(|(path, node)| Some((quota_subtree(path, "/zookeeper_limits")?, node)));
        quotas.map(|(subtree, node)| {
            let (count, bytes) = self.usage(subtree);
            str::from_utf8(node.bytes()).ok()?.split([',', ';']).find_map(|setting| {
                let (name, limit) = setting.trim_end_matches('=').split_once('=')?;
                let (used, unit) = match name {
                    "count" | "countHardLimit" => (count, "nodes"),
                    "bytes" | "byteHardLimit" => (bytes, "bytes"),
                    _ => return None,
                };
                let limit: usize = limit.parse().ok()?;
                (used > limit)
                    .then(|| format!("`{subtree}` has {used} {unit}, but its quota is {limit}"))
            })
        })
    }

    /// The number of nodes in a subtree, and the total size of their data.
    fn usage(&self, subtree: &str) -> (usize, usize) {
        self.under(subtree)
            .fold((0, 0), |(count, bytes), (_, node)| (count + 1, bytes + node.bytes().len()))
    }
}

/// The subtree that a node under `/zookeeper/quota` refers to.
fn quota_subtree<'a>(path: &'a str, suffix: &str) -> Option<&'a str> {
    path.strip_circumfix(QUOTAS, suffix).filter(|subtree| subtree.starts_with('/'))
}
