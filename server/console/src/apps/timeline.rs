//! The latest events of an app: its change records, merged with its steps and its failed, lost and moved tasks.

use std::cmp::Reverse;

use console_data::{Timeline, TimelineEntry};
use marathon_core::Snapshot;
use marathon_core::tree::within;
use model::AppId;
use store::History;

use super::{incidents, records};

/// Maximum number of failures shown, so that a crash loop does not bury the changes.
pub(super) const MAX_FAILURES: u32 = 30;

pub(super) async fn of_app(
    snapshot: &Snapshot,
    history: Option<&History>,
    app: &AppId,
) -> Timeline {
    let (recorded, problem) =
        match incidents::recorded(snapshot, history, app, i64::MAX, MAX_FAILURES).await {
            Ok(rows) => (rows, None),
            Err(error) => (Vec::new(), Some(error.to_string())),
        };
    let failures = incidents::failures(snapshot, app, recorded).into_iter();
    let mut entries: Vec<_> = records::rows(snapshot, app).map(TimelineEntry::Change).collect();
    entries.extend(failures.take(MAX_FAILURES as usize).map(TimelineEntry::Failure));
    entries.extend(incidents::moves(snapshot, app).into_iter().map(TimelineEntry::Move));
    entries.extend(scalings(snapshot, app));
    entries.sort_by_key(|entry| Reverse(entry.at_ms()));
    Timeline { entries, problem, ..Timeline::default() }
}

/// The steps that apps within `scope` have taken by themselves, newest first. The others are parts of changes.
pub(super) fn scalings(snapshot: &Snapshot, scope: &AppId) -> Vec<TimelineEntry> {
    let steps = within(&snapshot.courses, scope).flat_map(|(app, course)| {
        let own = course.steps.iter().filter(|it| it.reason.is_some());
        own.map(move |step| TimelineEntry::Scaling { app: app.to_string(), step: step.clone() })
    });
    let mut entries = Vec::from_iter(steps);
    entries.sort_by_key(|entry| Reverse(entry.at_ms()));
    entries
}

/// Adds the stored versions of `app` that no change among `entries` has made.
pub(super) fn add_versions(snapshot: &Snapshot, app: &AppId, entries: &mut Vec<TimelineEntry>) {
    if !snapshot.apps.contains_key(app) {
        return;
    }
    for stored in snapshot.own_versions(app) {
        let version = stored.version.to_rfc3339_millis();
        let has_made = |entry: &TimelineEntry| matches!(entry, TimelineEntry::Change(it) if it.version == version);
        if !entries.iter().any(has_made) {
            entries.push(TimelineEntry::Version {
                version,
                at_ms: super::rows::millis(stored.version),
            });
        }
    }
}
