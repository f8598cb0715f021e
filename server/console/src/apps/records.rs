//! Marathon's change records as rows and diffs.

use console_data::{
    ChangeKind, ChangeList, ChangeRow, ChangeState, ChangedGroup, ChangesQuery, DefinitionPair,
    Operation, Read as _, Side,
};
use kit::backend::ConsoleError;
use marathon_core::Snapshot;
use marathon_core::change::{Change, Kind, Moment, Outcome, Transition};
use marathon_core::command::GroupChange;
use marathon_core::tree::Group;
use model::{AppId, PathId, Timestamp};
use observe_core::attention::apps::latest_failure;
use observe_core::attention::failure;
use serde_json::Value;
use wire::changes::Failure;

use super::rows::{count, millis};
use super::{difference, preview};

/// Maximum number of app names shown in each row of the change list. The same limit applies to group names.
const NAMED_IN_LIST: usize = 3;
/// Maximum number of app names shown on the detail page of a change. The same limit applies to group names.
const NAMED_ON_PAGE: usize = 200;
/// Maximum number of apps that get a line-by-line diff on the detail page of a change.
const MAX_DIFFS: usize = 10;

/// The list of changes, or a single change if `query` selects one.
pub(super) fn changes(
    snapshot: &Snapshot,
    query: &ChangesQuery,
) -> Result<ChangeList, ConsoleError> {
    let scope = parse_scope(&query.scope)?;
    let mut list = ChangeList { scope: scope.to_string(), ..ChangeList::default() };
    if query.version.is_empty() {
        list.rows = rows(snapshot, &scope).collect();
        return Ok(list);
    }
    let version = Timestamp::parse(&query.version).map_err(|_| ConsoleError::Refused {
        message: format!(
            "version is `{}`, but must be a time such as 2026-01-31T08:00:00.000Z",
            query.version
        ),
    })?;
    if let Some(change) = snapshot.changes.get(&version) {
        list.rows.push(row(snapshot, change, &scope, NAMED_ON_PAGE));
        for (app, versions) in apps_within(change, &scope).take(MAX_DIFFS) {
            let [before, after] = definitions(snapshot, app, versions)
                .map(|it| it.map(|json| format!("{json:#}")).unwrap_or_default());
            list.definitions.push(DefinitionPair { before, after });
        }
    }
    if let Some((side, id)) = &query.restore {
        let moment = match side {
            Side::Before => Moment::Before(version),
            Side::After => Moment::After(version),
        };
        let dry_run = snapshot.preview(&parse_scope(id)?, GroupChange::Rollback(moment));
        let left_behind = dry_run.iter().flat_map(|it| snapshot.left_behind_by_rollback(it));
        let left_behind = left_behind.map(|data| data.json()).collect();
        list.preview = Some(console_data::RollbackPreview {
            left_behind,
            ..preview::describe(query.to_query(), dry_run)
        });
    }
    Ok(list)
}

/// The changes of an app or a group, newest first.
pub(super) fn rows(snapshot: &Snapshot, scope: &PathId) -> impl Iterator<Item = ChangeRow> {
    let changes = snapshot.changes.values().rev().filter(|change| change.touches(scope));
    changes.map(|change| listed(snapshot, change, scope))
}

/// A change as a list of `scope` shows it.
pub(super) fn listed(snapshot: &Snapshot, change: &Change, scope: &PathId) -> ChangeRow {
    row(snapshot, change, scope, NAMED_IN_LIST)
}

/// The progress of the deployment for `change`, or its outcome if it has ended.
pub(super) fn state(snapshot: &Snapshot, change: &Change) -> ChangeState {
    let is_paused = snapshot.deployments.get(&change.deployment).is_some_and(|it| it.is_paused);
    match change.end.as_ref().map(|end| &end.outcome) {
        None if is_paused => ChangeState::Paused,
        None => ChangeState::Running,
        Some(Outcome::Succeeded) if is_crashing(snapshot, change) => ChangeState::Crashing,
        Some(Outcome::Succeeded) => ChangeState::Succeeded,
        Some(Outcome::Stopped) => ChangeState::Stopped,
        Some(Outcome::Superseded) => ChangeState::Superseded,
        Some(Outcome::RolledBack) => ChangeState::RolledBack,
        Some(Outcome::Failed(..)) => ChangeState::Failed,
        Some(Outcome::Unknown) => ChangeState::Unknown,
    }
}

/// Without a health check, a deployment succeeds as soon as its tasks have started, however briefly they run.
fn is_crashing(snapshot: &Snapshot, change: &Change) -> bool {
    change.apps.iter().any(|(id, versions)| {
        snapshot.apps.get(id).is_some_and(|app| {
            app.counts.running == 0
                && app.definition.spec.instances() > 0
                && !app.is_asleep
                && latest_failure(app).is_some_and(|it| Some(it.version) == versions.after)
        })
    })
}

/// Why `change` failed. For an automatic rollback, returns the failure that triggered it.
pub(super) fn reason(snapshot: &Snapshot, change: &Change) -> Option<String> {
    Some(failure_behind(snapshot, change)?.0.to_owned())
}

/// The same in Chinese.
pub(super) fn reason_zh(snapshot: &Snapshot, change: &Change) -> Option<String> {
    let cause = failure_behind(snapshot, change)?.1?;
    wording::changes::reason_zh(cause, failure::of_task_in(cause).as_ref())
}

fn failure_behind<'a>(
    snapshot: &'a Snapshot,
    change: &'a Change,
) -> Option<(&'a str, Option<&'a Failure>)> {
    let failed: &Change = if operation(change) == Operation::AutomaticRollback {
        // The rollback was triggered by the failure of the app's previous change. No other change to the app can come
        // between that change and the rollback, because the failed change's deployment kept the app locked.
        let app = change.apps.keys().next()?;
        let mut newest_first = snapshot.changes.values().rev();
        newest_first.find(|it| it.version < change.version && it.touches(app))?.as_ref()
    } else {
        change
    };
    failed.failure()
}

pub(super) fn changed_group(id: &PathId, group: &Transition<Group>) -> ChangedGroup {
    let kind = match (&group.before, &group.after) {
        (None, _) => ChangeKind::Created,
        (Some(_), None) => ChangeKind::Removed,
        (Some(_), Some(_)) => ChangeKind::Changed,
    };
    let names = |group: &Option<Group>| -> Vec<String> {
        group.iter().flat_map(|group| &group.dependencies).map(ToString::to_string).collect()
    };
    ChangedGroup {
        id: id.to_string(),
        kind,
        dependencies: (names(&group.before), names(&group.after)),
        enforces_role: [&group.before, &group.after]
            .map(|it| it.as_ref().is_some_and(|it| it.enforces_role))
            .into(),
    }
}

fn row(snapshot: &Snapshot, change: &Change, scope: &PathId, limit: usize) -> ChangeRow {
    let groups =
        || change.groups.iter().filter(|(id, group)| id.is_within(scope) && group.is_structural());
    let apps = apps_within(change, scope).take(limit).map(|(app, versions)| {
        let [before, after] = definitions(snapshot, app, versions);
        difference::change(app.as_str(), before.as_ref(), after.as_ref())
    });
    let jobs = || change.project.jobs.iter().filter(|(id, _)| id.is_within(scope));
    // They come last, since the page pairs the first rows with the definitions of apps.
    let apps = apps.chain(jobs().map(|(id, it)| preview::changed_job(id, it))).take(limit);
    let unlisted_apps = (apps_within(change, scope).count() + jobs().count()).saturating_sub(limit);
    ChangeRow {
        version: change.version.to_rfc3339_millis(),
        deployment: (!change.apps.is_empty()).then(|| change.deployment.to_string()),
        operation: operation(change),
        state: state(snapshot, change),
        reason: reason(snapshot, change),
        reason_zh: reason_zh(snapshot, change),
        client: client(change),
        started_ms: millis(change.version),
        ended_ms: change.end.as_ref().map(|end| millis(end.at)),
        apps: apps.collect(),
        groups: groups().take(limit).map(|(id, group)| changed_group(id, group)).collect(),
        unlisted: count(unlisted_apps + groups().count().saturating_sub(limit)),
        is_archived: false,
    }
}

fn operation(change: &Change) -> Operation {
    match change.kind {
        Kind::Create => Operation::Create,
        Kind::Update => Operation::Update,
        Kind::Scale => Operation::Scale,
        Kind::Restart => Operation::Restart,
        Kind::Delete => Operation::Delete,
        Kind::Rollback if change.caller.is_none() => Operation::AutomaticRollback,
        Kind::Rollback => Operation::Rollback,
    }
}

fn apps_within<'a>(
    change: &'a Change,
    scope: &'a PathId,
) -> impl Iterator<Item = (&'a AppId, &'a Transition<Timestamp>)> {
    change.apps.iter().filter(move |(app, _)| app.is_within(scope))
}

/// Before and after a change.
fn definitions(
    snapshot: &Snapshot,
    app: &AppId,
    versions: &Transition<Timestamp>,
) -> [Option<Value>; 2] {
    let [before, after] =
        [versions.before, versions.after].map(|it| snapshot.version_of(app, it?).map(|it| &**it));
    let replaced = before.zip(after).map(|(old, new)| snapshot.as_replaced(old, new));
    [replaced.as_ref().or(before), after].map(|it| it.map(difference::json))
}

pub(super) fn parse_scope(text: &str) -> Result<PathId, ConsoleError> {
    if text.is_empty() {
        return Ok(PathId::root());
    }
    PathId::parse(text).map_err(|_| ConsoleError::Refused {
        message: format!("scope is `{text}`, but must be an id such as /shop/web, /shop or /"),
    })
}

/// Who asked for the change, and from where.
pub(super) fn client(change: &Change) -> Option<String> {
    let caller = change.caller.as_ref()?;
    Some(match &caller.user {
        Some(user) => format!("{user} ({})", caller.ip),
        None => caller.ip.clone(),
    })
}
