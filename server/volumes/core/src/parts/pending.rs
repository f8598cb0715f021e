//! The follow-up work after a change of a set. Handlers only note it here, so none has to call the handlers above it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use model::{AppId, PathId, Timestamp, VolumePath};

use super::{OfferScan, Timer};
use crate::Context;

#[derive(Debug, Default)]
pub(crate) struct Pending {
    /// The named volumes that may need more or less disk now.
    pub(crate) names: BTreeSet<VolumePath>,
    /// The groups in which a host volume has changed.
    pub(crate) groups: BTreeSet<PathId>,
    pub(crate) scan: OfferScan,
    /// The version with which the sets of each app are known to agree; `None` for an app that has been destroyed.
    reviewed: BTreeMap<AppId, Option<Timestamp>>,
}

impl Pending {
    /// Asks for offers although no instance with volumes may be waiting.
    pub(crate) fn scan_offers(&mut self, cx: &mut Context) {
        self.scan_offers_for(cx, Duration::ZERO);
    }

    /// The same for `time` longer than it takes to see them all.
    pub(crate) fn scan_offers_for(&mut self, cx: &mut Context, time: Duration) {
        let until = self.scan.extend(cx.now, time);
        cx.timers.arm(until, Timer::Scan);
        cx.want_offers();
    }

    /// Returns whether the sets of `app` have yet to be compared with this version of it, which the caller then does.
    pub(crate) fn begin_review(&mut self, app: &AppId, version: Option<Timestamp>) -> bool {
        self.reviewed.insert(app.clone(), version) != Some(version)
    }

    pub(crate) fn forget_review(&mut self, app: &AppId) {
        self.reviewed.remove(app);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sets_are_reviewed_once_for_each_version_and_once_for_the_end_of_their_app() {
        let (mut pending, app) = (Pending::default(), AppId::parse("/db").unwrap());
        for millis in [Some(1), Some(2), None] {
            let version = millis.map(Timestamp::from_millis);
            assert!(pending.begin_review(&app, version));
            assert!(!pending.begin_review(&app, version));
        }
        pending.forget_review(&app);
        assert!(pending.begin_review(&app, None));
    }
}
