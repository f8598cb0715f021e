//! Counts the failures between two passes. A concern shows only the latest, and a crash loop is faster than a pass.

use std::collections::BTreeMap;

use jobs_core::Outcome;
use marathon_core::Snapshot;
use model::{AppId, Timestamp};
use wire::attention::{Concern, Subject};

/// What one leader has counted so far.
#[derive(Debug)]
pub struct Failures {
    of_apps: BTreeMap<AppId, u32>,
    counted_until: Timestamp,
}

impl Failures {
    pub fn since(now: Timestamp) -> Self {
        Self { of_apps: BTreeMap::new(), counted_until: now }
    }

    /// The new failures of the apps and jobs that `concerns` are about.
    pub fn count(
        &mut self,
        snapshot: &Snapshot,
        concerns: &[Concern],
        now: Timestamp,
    ) -> BTreeMap<String, u32> {
        let since = std::mem::replace(&mut self.counted_until, now);
        self.of_apps.retain(|id, _| snapshot.apps.contains_key(id));
        let mut new = BTreeMap::new();
        for concern in concerns {
            let (Subject::App { id: name, .. } | Subject::Job { id: name }) = &concern.subject
            else {
                continue;
            };
            let Ok(id) = AppId::parse(name) else { continue };
            let count = if let Some(app) = snapshot.apps.get(&id).filter(|it| it.failures > 0) {
                let before = self.of_apps.insert(id, app.failures).unwrap_or(0);
                // An app that was made anew counts from 0.
                app.failures.checked_sub(before).unwrap_or(app.failures)
            } else {
                let runs = snapshot.jobs.jobs.get(&id).into_iter().flat_map(|it| it.runs.values());
                let failed = runs.filter(|it| it.outcome().is_some_and(Outcome::is_failure));
                failed
                    .filter_map(|it| it.end())
                    .map(|(_, at)| u32::from(at > since && at <= now))
                    .sum()
            };
            new.entry(name.clone()).or_insert(count);
        }
        new
    }
}
