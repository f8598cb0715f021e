//! The instances of an app or a group that failed, were lost or were moved, and where their replacements run.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use console_data::{FailureRow, MoveRow, TimelineEntry};
use marathon_core::Snapshot;
use marathon_core::instance::Instance;
use marathon_core::snapshot::App;
use model::identity::{app_of, instance_of};
use model::{AppId, PathId, TaskId, TaskState, Timestamp};
use observe_core::attention::apps::cause_of;
use observe_core::attention::failure;
use store::{History, ReadError, TaskRecord};

use super::rows::millis;

/// The newest failed tasks before `until_ms` that may belong to `scope`.
pub(super) async fn recorded(
    snapshot: &Snapshot,
    history: Option<&History>,
    scope: &PathId,
    until_ms: i64,
    limit: u32,
) -> Result<Vec<TaskRecord>, ReadError> {
    let Some((history, framework)) = history.zip(snapshot.framework.as_ref()) else {
        return Ok(Vec::new());
    };
    let suffix = if snapshot.apps.contains_key(scope) { ".instance-" } else { "" };
    history.failed_tasks(framework.as_str(), &(scope.safe_path() + suffix), until_ms, limit).await
}

/// Those of `records` that belong to `scope` and the failures that the snapshot knows, newest first.
pub(super) fn failures(
    snapshot: &Snapshot,
    scope: &PathId,
    records: Vec<TaskRecord>,
) -> Vec<FailureRow> {
    let recorded = records.into_iter().filter_map(|record| {
        let app = app_of(&instance_of(&TaskId::named(&record.task_id)?)?.0)?;
        let (state, cause) =
            failure::recorded(record.cause.as_deref(), &record.state, record.message.as_deref());
        app.is_within(scope).then(|| FailureRow {
            app: app.to_string(),
            cause,
            task: record.task_id,
            state,
            host: record.host.unwrap_or(record.agent_id),
            message: record.message.unwrap_or_default(),
            at_ms: u64::try_from(record.ended_ms).unwrap_or(0),
            replaced_on: None,
        })
    });
    let known = apps_within(snapshot, scope).flat_map(|app| current(snapshot, app));
    // A task that was lost can come back and fail. Its loss has the time of the first news of it.
    let mut by_task: BTreeMap<_, FailureRow> = BTreeMap::new();
    for row in recorded.chain(known) {
        let key = (row.task.clone(), row.cause.is_none());
        if row.cause.is_some() || by_task.get(&key).is_none_or(|it| row.at_ms < it.at_ms) {
            by_task.insert(key, row);
        }
    }
    let mut rows: Vec<FailureRow> = by_task.into_values().collect();
    rows.sort_by_key(|row| Reverse(row.at_ms));
    rows
}

pub(super) fn moves(snapshot: &Snapshot, scope: &PathId) -> Vec<MoveRow> {
    let within = snapshot.departures.iter().filter(|(app, _)| app.is_within(scope));
    let rows = within.flat_map(|(app, departures)| {
        departures.iter().map(|it| MoveRow {
            app: app.to_string(),
            task: it.task.to_string(),
            host: it.host.to_string(),
            at_ms: millis(it.at),
            replaced_on: None,
        })
    });
    rows.collect()
}

fn apps_within<'a>(snapshot: &'a Snapshot, scope: &'a PathId) -> impl Iterator<Item = &'a App> {
    let one = snapshot.apps.get(scope);
    let many = one.is_none().then(|| snapshot.apps.iter().filter(|(id, _)| id.is_within(scope)));
    one.into_iter().chain(many.into_iter().flatten().map(|(_, app)| app)).map(|app| &**app)
}

/// Lists the app's failures that appear in the live snapshot but that the history query may miss:
/// - Unreachable tasks, and the app's last failure. The history may not have recorded them yet.
/// - Its setbacks. The query skips killed and finished tasks.
fn current(snapshot: &Snapshot, app: &App) -> Vec<FailureRow> {
    let id = app.definition.spec.id();
    let unreachable = snapshot.instances_of(id).filter_map(|instance| {
        let task = instance.run.as_ref()?;
        (instance.task_state() == Some(TaskState::Unreachable)).then(|| FailureRow {
            app: id.to_string(),
            task: task.lead().to_string(),
            state: TaskState::Unreachable.name().to_owned(),
            host: task.host.to_string(),
            message: String::new(),
            cause: None,
            at_ms: millis(instance.since),
            replaced_on: None,
        })
    });
    let known = app.last_failure.iter().chain(&app.setbacks).map(|failure| FailureRow {
        app: id.to_string(),
        cause: cause_of(snapshot, app, failure),
        task: failure.task.to_string(),
        state: failure.state.name().to_owned(),
        host: failure.host.clone(),
        message: failure.message.clone(),
        at_ms: millis(failure.timestamp),
        replaced_on: None,
    });
    unreachable.chain(known).collect()
}

/// Tells each failure and move where its replacement runs, if that still does.
pub(super) fn add_replacements(snapshot: &Snapshot, entries: &mut [TimelineEntry]) {
    let mut by_app = BTreeMap::new();
    for entry in entries {
        let (TimelineEntry::Failure(FailureRow { app, task, replaced_on, .. })
        | TimelineEntry::Move(MoveRow { app, task, replaced_on, .. })) = entry
        else {
            continue;
        };
        let Some((app, task)) = AppId::parse(app).ok().zip(TaskId::named(task)) else { continue };
        let others = by_app.entry(app).or_insert_with_key(|app| successors(snapshot, app));
        let successor = next_run(snapshot, &task).or_else(|| others.get(&task).copied());
        *replaced_on = successor.and_then(|it| Some(it.run.as_ref()?.host.to_string()));
    }
}

/// The instance of `task`, if it is now in the run that followed.
fn next_run<'a>(snapshot: &'a Snapshot, task: &TaskId) -> Option<&'a Instance> {
    let (instance, (_, run)) = (snapshot.instance_named_by(task)?, instance_of(task)?);
    (instance.incarnation == run + 1 && instance.condition.is_active()).then_some(&**instance)
}

/// The instances that took the places of the app's lost and moved tasks.
///
/// Marathon only counts instances, and does not note which stands in for which. So each task gets the instance that was
/// launched closest to its end, on another agent, and not by a deployment.
fn successors<'a>(snapshot: &'a Snapshot, id: &AppId) -> BTreeMap<TaskId, &'a Instance> {
    let moved =
        snapshot.departures.get(id).into_iter().flatten().map(|it| (it.at, &it.task, &*it.host));
    let setbacks = snapshot.apps.get(id).into_iter().flat_map(|app| &app.setbacks);
    let lost = setbacks.filter(|it| it.state == TaskState::Unreachable);
    let mut gone: Vec<_> =
        moved.chain(lost.map(|it| (it.timestamp, &it.task, it.host.as_str()))).collect();
    gone.sort_by_key(|(at, ..)| Reverse(*at));
    let changes = snapshot.changes.values().filter(|change| change.touches(id));
    let deployments: Vec<_> =
        changes.map(|it| (it.version, it.end.as_ref().map(|end| end.at))).collect();
    let is_undisturbed = |one: Timestamp, other: Timestamp| {
        let (from, to) = (one.min(other), one.max(other));
        deployments.iter().all(|(start, end)| *start > to || end.is_some_and(|end| end < from))
    };
    let mut free: Vec<&Instance> = snapshot.instances_of(id).map(|it| &**it).collect();
    free.retain(|instance| instance.incarnation == 1);
    let pairs = gone.into_iter().filter_map(|(at, task, host)| {
        // A move starts the replacement first. A loss cannot, and an agent may come back in time.
        let is_move =
            snapshot.departures.get(id).is_some_and(|all| all.iter().any(|it| it.task == *task));
        let is_back = !is_move && snapshot.instance_of_task(task).is_some_and(|it| it.is_wanted());
        let distances = free.iter().enumerate().filter_map(|(index, instance)| {
            let launch = instance.run.as_ref().filter(|it| &*it.host != host && !is_back)?;
            let fits = (is_move || launch.staged_at >= at) && is_undisturbed(at, launch.staged_at);
            fits.then_some((millis(at).abs_diff(millis(launch.staged_at)), index))
        });
        let (_, index) =
            distances.min().filter(|(distance_ms, _)| *distance_ms <= MAX_DISTANCE_MS)?;
        Some((task.clone(), free.swap_remove(index)))
    });
    pairs.collect()
}

/// A launch that is further from the end of a task is not taken for its replacement.
const MAX_DISTANCE_MS: u64 = 900_000;
