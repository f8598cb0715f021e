//! The latest report of use from each agent. Reports decide nothing, so they never reach the core or the log.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use master_core::LinkId;
use proto::link::{USE_INTERVAL, UseReport};
use tokio::time::Instant;

/// How late the next report may be before the last one stops counting.
const GRACE: Duration = Duration::from_secs(10);

/// What the agent on each link uses.
pub type UseByLink = BTreeMap<LinkId, Arc<UseReport>>;

type Latest = BTreeMap<LinkId, (Instant, Arc<UseReport>)>;

#[derive(Debug, Default)]
pub(crate) struct UseReports(Mutex<Latest>);

impl UseReports {
    pub(crate) fn keep(&self, link: LinkId, report: UseReport, now: Instant) {
        self.latest().insert(link, (now, Arc::new(report)));
    }

    pub(crate) fn forget(&self, link: LinkId) {
        self.latest().remove(&link);
    }

    /// The reports that still tell how things are.
    pub(crate) fn current(&self, now: Instant) -> UseByLink {
        let latest = self.latest();
        let current = latest.iter().filter(|(_, (at, _))| now < *at + USE_INTERVAL + GRACE);
        current.map(|(link, (_, report))| (*link, Arc::clone(report))).collect()
    }

    fn latest(&self) -> MutexGuard<'_, Latest> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_counts_until_its_link_closes_or_the_next_one_is_overdue() {
        let (reports, start) = (UseReports::default(), Instant::now());
        for link in [1, 2, 3] {
            reports.keep(LinkId(link), UseReport::default(), start);
        }
        reports.keep(LinkId(2), UseReport::default(), start + USE_INTERVAL);
        reports.forget(LinkId(3));
        let links = |after| Vec::from_iter(reports.current(start + after).into_keys());
        assert_eq!(links(USE_INTERVAL), [LinkId(1), LinkId(2)]);
        assert_eq!(links(2 * USE_INTERVAL), [LinkId(2)]);
    }
}
