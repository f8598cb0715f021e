//! Group rows of the application list, with totals over all applications below each group.

use std::collections::BTreeMap;

use console_data::{AppStatus, GroupRow, Spark, Tally, Used};
use marathon_core::tree::Tree;
use model::PathId;

use super::{Entry, below, sum};

/// Application statuses that are shown as a warning on the enclosing group, most urgent first.
const ALARMS: [AppStatus; 4] =
    [AppStatus::Unscheduled, AppStatus::Delayed, AppStatus::Waiting, AppStatus::Deploying];

/// The other statuses.
const CALM: [AppStatus; 4] =
    [AppStatus::Running, AppStatus::Asleep, AppStatus::Suspended, AppStatus::Ended];

/// The group `id`, if it exists. `entries` are the applications below it.
pub(super) fn folder(tree: &Tree, id: &PathId, entries: &[Entry<'_>]) -> Option<GroupRow> {
    tree.group(id).map(|_| row(tree, id, &entries.iter().collect::<Vec<_>>()))
}

/// The groups directly inside `parent`, including empty ones.
pub(super) fn children(tree: &Tree, parent: &PathId, entries: &[Entry<'_>]) -> Vec<GroupRow> {
    let prefix = parent.as_str().trim_end_matches('/');
    let mut members: BTreeMap<&str, Vec<&Entry<'_>>> = BTreeMap::new();
    for entry in entries {
        if let Some((name, _)) = below(entry.id, prefix).and_then(|rest| rest.split_once('/')) {
            members.entry(name).or_default().push(entry);
        }
    }
    tree.groups_within(parent)
        .filter(|(id, _)| id.parent().as_ref() == Some(parent))
        .map(|(id, _)| {
            let members = id.name().and_then(|name| members.remove(name));
            row(tree, id, &members.unwrap_or_default())
        })
        .collect()
}

fn row(tree: &Tree, id: &PathId, members: &[&Entry<'_>]) -> GroupRow {
    let count_with = |status| members.iter().filter(|entry| entry.status == status).count() as u64;
    let statuses = ALARMS.into_iter().chain(CALM).map(|status| (status, count_with(status)));
    let statuses: Vec<_> = statuses.filter(|(_, count)| *count > 0).collect();
    GroupRow {
        id: id.to_string(),
        apps: members.len() as u64,
        groups: tree.groups_within(id).skip(1).count() as u64,
        cpus: sum(members.iter().map(|entry| entry.cpus)),
        mem: sum(members.iter().map(|entry| entry.mem)),
        tally: members
            .iter()
            .fold(Tally::default(), |sum, entry| sum.plus(without_surplus(entry.tally))),
        alarm: statuses.first().copied().filter(|(status, _)| ALARMS.contains(status)),
        statuses,
        unhealthy: members.iter().filter(|entry| entry.tally.unhealthy > 0).count() as u64,
        used: used(members),
    }
}

fn used(members: &[&Entry<'_>]) -> Option<Used> {
    let total = |pick: fn(&Used) -> Option<f64>| {
        let all = members.iter().filter_map(|entry| pick(entry.used.as_ref()?));
        Spark { now: all.reduce(|sum, more| sum + more), percents: Vec::new() }
    };
    let used = Used { cpus: total(|it| it.cpus.now), mem: total(|it| it.mem.now) };
    used.mem.now.is_some().then_some(used)
}

/// In a sum, one app's canary would hide that another app lacks an instance.
fn without_surplus(tally: Tally) -> Tally {
    let running = tally.running.min(tally.wanted);
    let unhealthy = tally.unhealthy.min(running);
    let (healthy, staged) =
        (tally.healthy.min(running - unhealthy), tally.staged.min(tally.wanted - running));
    Tally { running, staged, healthy, unhealthy, ..tally }
}
