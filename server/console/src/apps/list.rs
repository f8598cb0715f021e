//! The list of applications: filtered, sorted and paged.
//!
//! Only the values needed to filter and sort are computed for every application; complete rows are built only for the
//! page shown.

mod groups;
mod labels;

use std::cmp::Ordering;
use std::collections::BTreeSet;

use console_data::{
    AppHealth, AppList, AppRow, AppStatus, AppTotals, AppsQuery, GroupRow, Page, StateCount, Tally,
    Used,
};
use marathon_core::Snapshot;
use marathon_core::snapshot::App;
use model::{Instant, PathId};

use super::rows::{app_row, command, count, label, status, tally};
use super::usage::RowUse;

/// An application, together with the values by which it is filtered and sorted.
struct Entry<'a> {
    app: &'a App,
    id: &'a str,
    status: AppStatus,
    tally: Tally,
    cpus: f64,
    mem: f64,
    /// Looked up only for those that pass the filters.
    used: Option<Used>,
}

impl<'a> Entry<'a> {
    fn of(snapshot: &Snapshot, now: Instant, app: &'a App) -> Self {
        let spec = &app.definition.spec;
        let instances = f64::from(app.wanted().saturating_sub(app.counts.ended));
        let [cpus, mem, _] = spec.footprint().map(|it| it.to_f64() * instances);
        Self {
            app,
            id: spec.id().as_str(),
            status: status(snapshot, now, app),
            tally: tally(app),
            cpus,
            mem,
            used: None,
        }
    }

    /// Whether `needle` occurs in the id, a label, or the name, image or command of a container. `needle` must be in lower case.
    fn mentions(&self, needle: &str) -> bool {
        let has = |text: &str| text.to_lowercase().contains(needle);
        let spec = &self.app.definition.spec;
        needle.is_empty()
            || has(self.id)
            || spec.workloads().iter().any(|it| {
                it.name.as_deref().is_some_and(has)
                    || it.image().is_some_and(|docker| has(&docker.image))
                    || command(it).is_some_and(|command| has(&command))
            })
            || self.labels(usize::MAX).any(|label| has(&label))
    }

    /// The labels, except those that are certainly longer than `max_bytes`, which would be dear to copy.
    fn labels(&self, max_bytes: usize) -> impl Iterator<Item = String> {
        let labels = self.app.definition.spec.labels().iter();
        labels
            .filter(move |(key, value)| key.len() + value.len() <= max_bytes)
            .map(|(key, value)| label(key, value))
    }

    /// Whether the application passes the filters for status, health and labels.
    fn passes(&self, AppsQuery { status, health, labels, .. }: &AppsQuery) -> bool {
        (status.is_empty() || status.contains(&self.status))
            && (health.is_empty() || health.iter().any(|health| self.tally.has(*health)))
            && (labels.is_empty()
                || self.labels(labels::max_bytes(labels)).any(|label| labels.contains(&label)))
    }
}

/// Sort keys that groups and applications have in common.
struct Rank<'a> {
    id: &'a str,
    status: AppStatus,
    tally: Tally,
    cpus: f64,
    mem: f64,
    used: Option<&'a Used>,
}

impl Rank<'_> {
    fn compare(&self, other: &Self, column: &str) -> Ordering {
        match column {
            "name" => self.id.cmp(other.id),
            "cpu" => self.cpus.total_cmp(&other.cpus),
            "memory" => self.mem.total_cmp(&other.mem),
            "status" => self.status.cmp(&other.status),
            "instances" => self.tally.running.cmp(&other.tally.running),
            "health" => weight(self.tally).cmp(&weight(other.tally)),
            _ if Used::COLUMNS.contains(&column) => Used::compare(self.used, other.used, column),
            _ => Ordering::Equal,
        }
    }
}

/// Sort key for an application's health: the worse the state, the higher the weight.
fn weight(tally: Tally) -> u32 {
    let parts = [
        (tally.unhealthy, 32),
        (tally.over(), 16),
        (tally.staged, 8),
        (tally.healthy, 4),
        (tally.unknown(), 2),
        (tally.unscheduled(), 1),
    ];
    parts.into_iter().filter(|(number, _)| *number > 0).map(|(_, weight)| weight).sum()
}

/// Applications that match `query`.
pub(super) fn apps(
    snapshot: &Snapshot,
    now: Instant,
    query: &AppsQuery,
    uses: RowUse<'_>,
) -> AppList {
    let all: Vec<Entry<'_>> =
        snapshot.apps.values().map(|app| Entry::of(snapshot, now, app)).collect();
    let totals = totals(snapshot, &all);
    let total = all.len() as u64;
    let id = query.group.as_deref().and_then(|id| PathId::parse(id).ok());
    let group = id.as_ref().map(PathId::as_str).or(query.group.as_deref());
    let group = group.unwrap_or_default().trim_end_matches('/');
    let needle = query.list.q.trim().to_lowercase();
    let mut found = all;
    found.retain(|entry| below(entry.id, group).is_some());
    let folder = id.as_ref().and_then(|id| groups::folder(&snapshot.tree, id, &found));
    found.retain(|entry| entry.mentions(&needle));
    let max_bytes = labels::max_bytes(&query.labels);
    let labels =
        labels::options(found.iter().flat_map(|entry| entry.labels(max_bytes)), &query.labels);
    let states = AppStatus::ALL.into_iter().map(|status| StateCount {
        state: status.name().to_owned(),
        count: found.iter().filter(|entry| entry.status == status).count() as u64,
    });
    let states = states.collect();
    let health = AppHealth::ALL.into_iter().map(|health| StateCount {
        state: health.name().to_owned(),
        count: found.iter().filter(|entry| entry.tally.has(health)).count() as u64,
    });
    let health = health.collect();
    found.retain(|entry| entry.passes(query));
    found.iter_mut().for_each(|entry| entry.used = uses.of_app(entry.id));
    let sums = self::totals(snapshot, &found);
    let mut groups = Vec::new();
    if let Some(id) = id.as_ref().filter(|_| !query.is_filtered()) {
        groups = groups::children(&snapshot.tree, id, &found);
        found.retain(|entry| below(entry.id, group).is_some_and(|rest| !rest.contains('/')));
    }
    sort(&mut groups, query, |row| Rank {
        id: &row.id,
        status: row.alarm.map_or(AppStatus::Running, |(status, _)| status),
        tally: row.tally,
        cpus: row.cpus,
        mem: row.mem,
        used: row.used.as_ref(),
    });
    sort(&mut found, query, |entry| Rank {
        id: entry.id,
        status: entry.status,
        tally: entry.tally,
        cpus: entry.cpus,
        mem: entry.mem,
        used: entry.used.as_ref(),
    });
    // Groups come before applications, and both are paginated as one sequence.
    let matching = groups.len() + found.len();
    let size = query.list.page_size();
    let page = query.list.page_number().min(count(matching).div_ceil(size).max(1));
    let (offset, limit) = ((page - 1) as usize * size as usize, size as usize);
    let apps_before = offset.saturating_sub(groups.len());
    let groups: Vec<GroupRow> = groups.into_iter().skip(offset).take(limit).collect();
    let shown = found.iter().skip(apps_before).take(limit - groups.len());
    let rows = shown
        .map(|it| AppRow { used: it.used.clone(), ..app_row(snapshot, now, it.app) })
        .collect();
    AppList {
        page: Page { rows, total, matching: matching as u64, page, size, states },
        health,
        labels,
        folder,
        groups,
        totals,
        found: sums,
        is_connected: snapshot.master.is_some(),
        ..AppList::default()
    }
}

/// The part of `id` below `group`. `group` must not have a trailing slash, so the root group is "".
fn below<'a>(id: &'a str, group: &str) -> Option<&'a str> {
    id.strip_prefix(group)?.strip_prefix('/')
}

fn sort<T>(rows: &mut [T], query: &AppsQuery, rank: impl Fn(&T) -> Rank<'_>) {
    let (column, is_descending) = query.order();
    rows.sort_by(|a, b| {
        let (a, b) = (rank(a), rank(b));
        let order = a.compare(&b, column);
        let order = if is_descending { order.reverse() } else { order };
        order.then_with(|| a.id.cmp(b.id))
    });
}

/// Unlike `Iterator::sum`, returns 0 rather than -0 for an empty group.
fn sum(amounts: impl Iterator<Item = f64>) -> f64 {
    amounts.fold(0.0, |sum, amount| sum + amount)
}

fn totals(snapshot: &Snapshot, entries: &[Entry<'_>]) -> AppTotals {
    let groups: BTreeSet<&str> = entries
        .iter()
        .filter_map(|entry| entry.id.rsplit_once('/'))
        .map(|(group, _)| group)
        .filter(|group| !group.is_empty())
        .collect();
    AppTotals {
        apps: entries.len() as u64,
        groups: groups.len() as u64,
        cpus: sum(entries.iter().map(|entry| entry.cpus)),
        mem: sum(entries.iter().map(|entry| entry.mem)),
        running: entries
            .iter()
            .map(|entry| u64::from(entry.tally.running.min(entry.tally.wanted)))
            .sum(),
        wanted: entries
            .iter()
            .map(|entry| u64::from(entry.tally.wanted.saturating_sub(entry.tally.ended)))
            .sum(),
        deployments: snapshot.deployments.len() as u64,
    }
}
