//! The one history of an app, a group or everything: changes, older deployments and versions, incidents and requests.
//!
//! Each source on disk is read for a bounded number of rows. A page ends where the first of them does, so that it has no
//! holes, and the next page goes on from there.

use std::cmp::Reverse;

use console_data::{HistoryKind, HistoryQuery, Timeline, TimelineEntry};
use kit::backend::ConsoleError;
use marathon_core::Snapshot;
use model::{PathId, Timestamp};
use observe::history::audit;
use store::{AuditFilter, DeploymentFilter, PageQuery, ReadError};
use web::auth::policy::Action;

use super::timeline::{MAX_FAILURES, add_versions};
use super::{AppsConsole, deployments, incidents, records};

/// Entries on a page.
const PAGE: u32 = 50;
/// Rows of each source that are searched for one page.
const SEARCHED: u32 = 500;

/// The entries that are gathered for one page.
struct Gathering<'a> {
    console: &'a AppsConsole,
    snapshot: &'a Snapshot,
    scope: &'a PathId,
    until_ms: i64,
    /// In lower case.
    text: String,
    /// Whether only the newest failures and requests are wanted, whichever page they fall on.
    abridges: bool,
    found: Timeline,
}

impl AppsConsole {
    pub(super) async fn history_of(
        &self,
        snapshot: &Snapshot,
        scope: &PathId,
        query: &HistoryQuery,
    ) -> Result<Timeline, ConsoleError> {
        let (kind, before) = query.parse().map_err(|message| ConsoleError::Refused { message })?;
        let text = query.q.trim().to_lowercase();
        let mut page = Gathering {
            console: self,
            snapshot,
            scope,
            until_ms: before.map_or(i64::MAX, u64::cast_signed),
            abridges: kind == HistoryKind::All && text.is_empty(),
            text,
            found: Timeline::default(),
        };
        let wants = |wanted| kind == wanted || kind == HistoryKind::All;
        let mut outcomes = Vec::new();
        if wants(HistoryKind::Changes) {
            outcomes.push(page.add_changes().await);
        }
        if wants(HistoryKind::Instances) {
            outcomes.push(page.add_incidents().await);
        }
        match self.observer.caller.check(Action::Administer, None) {
            Ok(()) if wants(HistoryKind::Requests) => outcomes.push(page.add_requests().await),
            Err(error) if kind == HistoryKind::Requests => {
                page.found.problem = Some(error.to_string())
            }
            Ok(()) | Err(_) => {}
        }
        let failure = outcomes.into_iter().find_map(Result::err).map(|error| error.to_string());
        let mut timeline = first_page(page.found, before);
        incidents::add_replacements(snapshot, &mut timeline.entries);
        Ok(Timeline { problem: failure.or(timeline.problem), ..timeline })
    }
}

impl Gathering<'_> {
    async fn add_changes(&mut self) -> Result<(), ReadError> {
        let (snapshot, scope) = (self.snapshot, self.scope);
        let mut entries: Vec<_> =
            records::rows(snapshot, scope).map(TimelineEntry::Change).collect();
        let outcome = self.add_archived(&mut entries).await;
        add_versions(snapshot, scope, &mut entries);
        self.add(entries);
        self.add_newest(super::timeline::scalings(snapshot, scope));
        outcome
    }

    async fn add_archived(&mut self, entries: &mut Vec<TimelineEntry>) -> Result<(), ReadError> {
        let Some(history) = &self.console.observer.history else { return Ok(()) };
        let filter = DeploymentFilter {
            within: Some(self.prefix()),
            until_ms: Some(self.until_ms),
            ..DeploymentFilter::default()
        };
        let page = PageQuery { limit: Some(self.window()), cursor: None };
        let rows = history.deployments(&filter, &page).await?.rows;
        self.ends_with(rows.iter().map(|row| row.version_ms).collect());
        for record in rows {
            let is_kept =
                self.snapshot.changes.contains_key(&Timestamp::from_millis(record.version_ms));
            if !is_kept
                && self.console.observer.scope.as_ref().is_none_or(|it| it.shows_all(&record.apps))
            {
                let row = deployments::archived(self.snapshot, history, record, self.scope).await?;
                entries.push(TimelineEntry::Change(row));
            }
        }
        Ok(())
    }

    async fn add_incidents(&mut self) -> Result<(), ReadError> {
        let (snapshot, scope) = (self.snapshot, self.scope);
        let (until_ms, limit) = self.reach();
        let history = self.console.observer.history.as_ref();
        let (records, outcome) =
            match incidents::recorded(snapshot, history, scope, until_ms, limit).await {
                Ok(records) => (records, Ok(())),
                Err(error) => (Vec::new(), Err(error)),
            };
        self.has_read(records.iter().map(|record| record.ended_ms).collect());
        let mut failures = incidents::failures(snapshot, scope, records);
        failures
            .retain(|row| self.console.observer.scope.as_ref().is_none_or(|it| it.shows(&row.app)));
        self.add_newest(failures.into_iter().map(TimelineEntry::Failure).collect());
        self.add(incidents::moves(snapshot, scope).into_iter().map(TimelineEntry::Move).collect());
        outcome
    }

    async fn add_requests(&mut self) -> Result<(), ReadError> {
        let Some(history) = &self.console.observer.history else { return Ok(()) };
        let (until_ms, limit) = self.reach();
        let filter = AuditFilter {
            without_change: Some(self.prefix()),
            until_ms: Some(until_ms),
            ..AuditFilter::default()
        };
        let rows =
            history.audit(&filter, &PageQuery { limit: Some(limit), cursor: None }).await?.rows;
        self.has_read(rows.iter().map(|row| row.recorded_ms).collect());
        self.add_newest(rows.into_iter().map(audit::entry).map(TimelineEntry::Request).collect());
        Ok(())
    }

    /// The scope as the store takes it.
    fn prefix(&self) -> String {
        self.scope.to_string().trim_end_matches('/').to_owned()
    }

    /// How many rows are read from a source. One more than a page has tells whether another page follows.
    fn window(&self) -> u32 {
        if self.text.is_empty() { PAGE + 1 } else { SEARCHED }
    }

    /// Up to when, and for how many rows, failures and requests are read.
    fn reach(&self) -> (i64, u32) {
        if self.abridges { (i64::MAX, MAX_FAILURES + 1) } else { (self.until_ms, self.window()) }
    }

    /// Notes the times of the rows that were read within [`Self::reach`].
    fn has_read(&mut self, times: Vec<i64>) {
        if self.abridges {
            self.found.is_abridged |= times.len() > MAX_FAILURES as usize;
        } else {
            self.ends_with(times);
        }
    }

    /// Ends the page where a source was cut off. `times` are those of its rows, newest first.
    fn ends_with(&mut self, times: Vec<i64>) {
        if let [newest, .., oldest] = times[..]
            && times.len() >= self.window() as usize
        {
            // More rows may have the time of the oldest, so they are left to the next page, unless all have it.
            let end = u64::try_from(oldest + i64::from(newest > oldest)).ok();
            self.found.next = self.found.next.max(end);
        }
    }

    fn add_newest(&mut self, mut entries: Vec<TimelineEntry>) {
        if self.abridges && entries.len() > MAX_FAILURES as usize {
            entries.truncate(MAX_FAILURES as usize);
            self.found.is_abridged = true;
        }
        self.add(entries);
    }

    fn add(&mut self, mut entries: Vec<TimelineEntry>) {
        entries.retain(|entry| {
            self.text.is_empty()
                || self.texts(entry).iter().any(|it| it.to_lowercase().contains(&self.text))
        });
        self.found.entries.append(&mut entries);
    }

    /// What the text filter looks at.
    fn texts<'e>(&'e self, entry: &'e TimelineEntry) -> Vec<&'e str> {
        let optional =
            |texts: [&'e Option<String>; 3]| texts.into_iter().flatten().map(String::as_str);
        match entry {
            TimelineEntry::Change(row) => {
                let record = self
                    .snapshot
                    .changes
                    .get(&Timestamp::from_millis(row.started_ms.cast_signed()));
                let unlisted = record
                    .into_iter()
                    .flat_map(|it| it.apps.keys())
                    .filter(|it| it.is_within(self.scope));
                let mut texts: Vec<&str> =
                    optional([&row.client, &row.reason, &row.deployment]).collect();
                texts.extend(unlisted.map(|app| app.as_str()));
                texts.extend(row.groups.iter().map(|group| group.id.as_str()));
                for app in &row.apps {
                    texts.push(&app.app);
                    for field in &app.fields {
                        texts.push(&field.path);
                        texts.extend(optional([&field.from, &field.to, &None]));
                    }
                }
                texts
            }
            TimelineEntry::Failure(row) => {
                vec![&row.app, &row.task, &row.host, &row.state, &row.message]
            }
            TimelineEntry::Move(row) => vec![&row.app, &row.task, &row.host],
            TimelineEntry::Scaling { app, .. } => vec![app],
            TimelineEntry::Version { version, .. } => vec![version],
            TimelineEntry::Request(it) => optional([&it.user, &it.client_ip, &it.action])
                .chain(it.subjects.iter().chain([&it.request]).map(String::as_str))
                .collect(),
        }
    }
}

/// Keeps the newest entries before `before`. Entries of one millisecond stay on one page, because the cursor is a time.
fn first_page(mut all: Timeline, before: Option<u64>) -> Timeline {
    let is_in = |entry: &TimelineEntry, from: Option<u64>| {
        (from.unwrap_or(0)..before.unwrap_or(u64::MAX)).contains(&entry.at_ms())
    };
    all.entries.retain(|entry| is_in(entry, all.next));
    all.entries.sort_by_key(|entry| Reverse(entry.at_ms()));
    let last_on_page = all.entries.get(PAGE as usize - 1).map(TimelineEntry::at_ms);
    let has_more = |at_ms: &u64| all.entries.last().is_some_and(|oldest| oldest.at_ms() < *at_ms);
    all.next = last_on_page.filter(has_more).or(all.next);
    all.entries.retain(|entry| is_in(entry, all.next));
    all
}
