//! Checks that a ZooKeeper watch fires only once, and that its event arrives before any reply that reflects the watched
//! change. This must hold even if the client has switched servers.

use std::collections::{BTreeMap, BTreeSet};

use crate::Violation;

const NAME: &str = "watch order";

/// The zxids at which each watched path is known to have changed.
#[derive(Debug, Default)]
pub(crate) struct Changes(BTreeMap<String, BTreeSet<u64>>);

impl Changes {
    pub(crate) fn note(&mut self, path: &str, zxid: u64) {
        self.0.entry(path.to_owned()).or_default().insert(zxid);
    }
}

/// The watches of one session, each with the zxid at which it was set.
#[derive(Debug, Default)]
pub(crate) struct WatchOrder(BTreeMap<String, u64>);

impl WatchOrder {
    pub(crate) fn paths(&self) -> Vec<String> {
        self.0.keys().cloned().collect()
    }

    pub(crate) fn set(&mut self, path: &str, zxid: u64) {
        self.0.entry(path.to_owned()).or_insert(zxid);
    }

    pub(crate) fn fired(&mut self, path: &str) -> Result<(), Violation> {
        Violation::unless(self.0.remove(path).is_some(), NAME, || {
            format!("an event arrived for {path}, which is not watched")
        })
    }

    pub(crate) fn replied(&self, zxid: u64, changes: &Changes) -> Result<(), Violation> {
        self.0.iter().try_for_each(|(path, since)| {
            let latest = changes.0.get(path).and_then(|all| all.range(..=zxid).next_back());
            let changed = latest.copied().unwrap_or(0);
            Violation::unless(changed <= *since, NAME, || {
                format!("{path} was watched at {since:#x} and changed at {changed:#x}, but no event came before the reply at {zxid:#x}")
            })
        })
    }
}
