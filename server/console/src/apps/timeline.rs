//! The timeline of an app: its change records, merged with its failed and lost tasks.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use console_data::{FailureRow, Timeline, TimelineEntry};
use marathon_core::Snapshot;
use model::identity::{app_of, instance_of};
use model::{AppId, TaskId, TaskState};
use store::{History, ReadError, TaskRecord};

use super::records;
use super::rows::millis;
use crate::attention::apps::cause_of;
use crate::attention::failure;

/// Maximum number of failures shown, so that a crash loop does not bury the changes.
const MAX_FAILURES: u32 = 30;

pub(super) async fn of_app(
    snapshot: &Snapshot,
    history: Option<&History>,
    app: &AppId,
) -> Timeline {
    let (recorded, problem) = match recorded(snapshot, history, app).await {
        Ok(rows) => (rows, None),
        Err(error) => (Vec::new(), Some(error.to_string())),
    };
    let all = recorded.into_iter().chain(current(snapshot, app));
    let by_task: BTreeMap<String, FailureRow> = all.map(|row| (row.task.clone(), row)).collect();
    let mut failures: Vec<FailureRow> = by_task.into_values().collect();
    failures.sort_by_key(|row| Reverse(row.at_ms));
    failures.truncate(MAX_FAILURES as usize);

    let changes = records::rows(snapshot, app).into_iter().map(TimelineEntry::Change);
    let mut entries: Vec<_> =
        changes.chain(failures.into_iter().map(TimelineEntry::Failure)).collect();
    let departures = snapshot.departures.get(app).into_iter().flatten();
    entries.extend(departures.map(|it| TimelineEntry::Move {
        task: it.task.to_string(),
        host: it.host.to_string(),
        at_ms: millis(it.at),
    }));
    entries.sort_by_key(|entry| match entry {
        TimelineEntry::Change(change) => Reverse(change.started_ms),
        TimelineEntry::Failure(failure) => Reverse(failure.at_ms),
        TimelineEntry::Move { at_ms, .. } => Reverse(*at_ms),
    });
    Timeline { entries, problem }
}

async fn recorded(
    snapshot: &Snapshot,
    history: Option<&History>,
    app: &AppId,
) -> Result<Vec<FailureRow>, ReadError> {
    let Some((history, framework)) = history.zip(snapshot.framework.as_ref()) else {
        return Ok(Vec::new());
    };
    let prefix = format!("{}.instance-", app.safe_path());
    let records = history.failed_tasks(framework.as_str(), &prefix, MAX_FAILURES).await?;
    // Another app's task ids may also begin with `prefix`, so check which app each record belongs to.
    let is_ours = |record: &TaskRecord| {
        TaskId::named(&record.task_id)
            .and_then(|task| instance_of(&task))
            .is_some_and(|(instance, _)| app_of(&instance).as_ref() == Some(app))
    };
    let rows = records.into_iter().filter(is_ours).map(|record| FailureRow {
        cause: failure::cause(&record.state, record.message.as_deref().unwrap_or_default(), None),
        task: record.task_id,
        state: record.state,
        host: record.host.unwrap_or(record.agent_id),
        message: record.message.unwrap_or_default(),
        at_ms: u64::try_from(record.ended_ms).unwrap_or(0),
    });
    Ok(rows.collect())
}

/// Lists the app's failures that appear in the live snapshot but that the history query may miss:
/// - Unreachable tasks. They have not ended, so they are not in the history.
/// - The app's last failure. The history may not have recorded it yet.
/// - Its setbacks. The query skips killed and finished tasks, and a task on an agent that comes back is recorded as
///   killed there, not as lost.
fn current(snapshot: &Snapshot, app: &AppId) -> Vec<FailureRow> {
    let unreachable = snapshot.instances_of(app).filter_map(|instance| {
        let task = instance.task.as_ref()?;
        (instance.task_state() == Some(TaskState::Unreachable)).then(|| FailureRow {
            task: task.id.to_string(),
            state: TaskState::Unreachable.name().to_owned(),
            host: task.host.to_string(),
            message: String::new(),
            cause: None,
            at_ms: millis(instance.since),
        })
    });
    let Some(app) = snapshot.apps.get(app) else { return unreachable.collect() };
    let known = app.last_failure.iter().chain(&app.setbacks).map(|failure| FailureRow {
        cause: cause_of(snapshot, app, failure),
        task: failure.task.to_string(),
        state: failure.state.name().to_owned(),
        host: failure.host.clone(),
        message: failure.message.clone(),
        at_ms: millis(failure.timestamp),
    });
    unreachable.chain(known).collect()
}
