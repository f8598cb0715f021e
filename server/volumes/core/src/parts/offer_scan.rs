//! The offers that are wanted only to be looked at: to see what is reserved, and whether an upgrade has room.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use matching::offer::Offer;
use model::{AppId, Instant, Role};

/// How long it takes to see an offer of each agent. The periodic reconciliation catches what that misses.
const SCAN: Duration = Duration::from_secs(20);

#[derive(Debug, Default)]
pub(crate) struct OfferScan {
    until: Option<Instant>,
    /// The roles in which there may be volumes.
    roles: BTreeSet<Role>,
    /// The offer that has just come for each app that lacks room beside its data.
    fresh: BTreeMap<AppId, Offer>,
}

impl OfferScan {
    /// Makes the scan last `more` longer than it takes from `now`. Returns when it ends.
    pub(crate) fn extend(&mut self, now: Instant, more: Duration) -> Instant {
        *self.until.insert((now + SCAN + more).max(self.until.unwrap_or(now)))
    }

    pub(crate) const fn end(&mut self) {
        self.until = None;
    }

    pub(crate) const fn is_under_way(&self) -> bool {
        self.until.is_some()
    }

    pub(crate) const fn roles(&self) -> &BTreeSet<Role> {
        &self.roles
    }

    pub(crate) fn add_roles(&mut self, roles: impl IntoIterator<Item = Role>) {
        self.roles.extend(roles);
    }

    pub(crate) fn keep_for(&mut self, app: &AppId, offer: &Offer) {
        self.fresh.insert(app.clone(), offer.clone());
    }

    pub(crate) fn take_for(&mut self, app: &AppId) -> Option<Offer> {
        self.fresh.remove(app)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_short_scan_does_not_cut_a_long_one() {
        let (mut scan, start) = (OfferScan::default(), Instant::from_secs(1));
        let long = scan.extend(start, Duration::from_secs(60));
        assert_eq!(scan.extend(start + SCAN, Duration::ZERO), long);
        scan.end();
        assert!(!scan.is_under_way());
        assert_eq!(scan.extend(start, Duration::ZERO), start + SCAN);
    }
}
