//! Checks that all masters belong to one cluster, apply the same entry at each log index, and have the same state after
//! applying that entry.

use std::collections::BTreeMap;

use coordination::{Cluster, EntryId, Zxid};

use crate::Violation;

#[derive(Debug, Default)]
pub(crate) struct LogMatching {
    cluster: Option<u64>,
    by_index: BTreeMap<u64, (EntryId, (Zxid, [u8; 32]))>,
    /// The entry at which each host was last checked.
    checked: BTreeMap<usize, EntryId>,
}

impl LogMatching {
    pub(crate) fn check(&mut self, host: usize, cluster: &Cluster) -> Result<(), Violation> {
        let is_same_cluster = *self.cluster.get_or_insert(cluster.id()) == cluster.id();
        Violation::unless(is_same_cluster, "log matching", || {
            format!("host {host} belongs to a different cluster")
        })?;
        let entry = cluster.applied();
        if self.checked.insert(host, entry) == Some(entry) {
            return Ok(());
        }
        let found = (entry, cluster.digest());
        let known = *self.by_index.entry(entry.index).or_insert(found);
        Violation::unless(known == found, "log matching", || {
            format!("host {host} has {found:?}, but another host had {known:?}")
        })
    }
}
