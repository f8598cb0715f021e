//! Instances of an application, page by page, and details of single runs.

use std::cmp::Ordering;

use console_data::{CheckRow, InstanceRow, ListQuery, Page, TaskDetail, Used};
use marathon_core::health::CheckResult;
use marathon_core::instance::Instance;
use marathon_core::snapshot::{App, TaskFailure};
use marathon_core::{Snapshot, render};
use model::TaskId;
use model::identity::instance_of;
use store::TaskRecord;

use super::rows::{count, millis};
use super::trouble::{failing_check, from_failure};
use super::usage::RowUse;
use crate::attention::apps::cause_of;
use crate::lists::{Listed, page_of};

impl Listed for InstanceRow {
    const DEFAULT_COLUMN: &'static str = "id";
    const STATES: &'static [&'static str] = &[];

    fn texts(&self) -> Vec<&str> {
        vec![&self.task, &self.host, &self.state, &self.version]
    }

    fn state(&self) -> &str {
        ""
    }

    fn compare(&self, other: &Self, column: &str) -> Ordering {
        let updated = |row: &Self| row.started_ms.unwrap_or(row.staged_ms);
        match column {
            "id" => self.task.cmp(&other.task),
            "host" => self.host.cmp(&other.host),
            "health" => self.healthy.cmp(&other.healthy),
            "status" => self.condition.cmp(&other.condition),
            "version" => self.version_ms.cmp(&other.version_ms),
            "updated" => updated(self).cmp(&updated(other)),
            _ if Used::COLUMNS.contains(&column) => {
                Used::compare(self.used.as_ref(), other.used.as_ref(), column)
            }
            _ => Ordering::Equal,
        }
    }

    fn key(&self) -> &str {
        &self.task
    }
}

/// The page of an application's instances that `query` requests.
pub(super) fn page(
    snapshot: &Snapshot,
    app: &App,
    query: &ListQuery,
    uses: RowUse<'_>,
) -> Page<InstanceRow> {
    page_of(all(snapshot, app, uses).rows, query)
}

/// All instances of an application, on one page.
pub(super) fn all(snapshot: &Snapshot, app: &App, uses: RowUse<'_>) -> Page<InstanceRow> {
    let instances = snapshot.instances_of(app.definition.spec.id());
    let rows = instances.filter_map(|instance| instance_row(snapshot, instance));
    let rows: Vec<_> =
        rows.map(|row| InstanceRow { used: uses.of_task(&row.task), ..row }).collect();
    let (total, size) = (rows.len() as u64, count(rows.len()));
    Page { rows, total, matching: total, page: 1, size, states: Vec::new() }
}

/// Row of an instance; `None` if it never had a task.
fn instance_row(snapshot: &Snapshot, instance: &Instance) -> Option<InstanceRow> {
    let task = instance.run.as_ref()?;
    Some(InstanceRow {
        task: task.lead().to_string(),
        host: task.host.to_string(),
        agent: task.agent.to_string(),
        ports: if instance.condition.is_active() { task.ports.clone() } else { Vec::new() },
        state: instance.task_state().map_or("TASK_STAGING", model::TaskState::name).to_owned(),
        condition: instance.condition.name().to_owned(),
        draining: snapshot.draining.contains(task.lead()),
        healthy: instance.healthy.filter(|_| !instance.checks.are_excused()),
        check: instance.checks.check_result.map(check_row),
        version: instance.version.to_rfc3339_millis(),
        version_ms: millis(instance.version),
        staged_ms: millis(task.staged_at),
        started_ms: task.started_at.map(millis),
        news: task.tasks[0].staging_progress().map(str::to_owned),
        sick: failing_check(instance).and_then(|health| health.last_failure_cause.clone()),
        used: None,
    })
}

fn check_row(result: CheckResult) -> CheckRow {
    match result {
        CheckResult::Http { status } => CheckRow::Http(status),
        CheckResult::Tcp { succeeded } => CheckRow::Tcp(succeeded),
        CheckResult::Command { exit_code } => CheckRow::Command(exit_code),
    }
}

/// Details of the current or latest run of an instance that still exists.
pub(super) fn present(snapshot: &Snapshot, app: &App, task: &TaskId) -> Option<TaskDetail> {
    let instance = snapshot.instance_of_task(task)?;
    let shown = render::task(instance)?;
    let has_ended = !instance.condition.is_active();
    let is_own = |failure: &&std::sync::Arc<TaskFailure>| {
        instance_of(&failure.task).is_some_and(|(id, _)| id == instance.id)
    };
    let failure = app.last_failure.as_ref().filter(is_own);
    let earlier_cause =
        failure.filter(|it| it.task != *task).and_then(|it| cause_of(snapshot, app, it));
    let (own, earlier) = match failure {
        Some(failure) if failure.task == *task => (Some(failure.message.clone()), None),
        failure => (None, failure.map(|failure| from_failure(failure))),
    };
    Some(TaskDetail {
        row: instance_row(snapshot, instance)?,
        attempt: instance.incarnation,
        role: shown.role,
        addresses: shown.ip_addresses.into_iter().map(|address| address.ip_address).collect(),
        checks: shown.health_check_results,
        ended_ms: has_ended.then(|| millis(instance.since)),
        message: own,
        output: None,
        earlier,
        earlier_cause,
        cause: None,
    })
}

/// Builds the details of a failed task from the application's last-failure record. Used when no other record of the
/// task exists.
pub(super) fn failed(failure: &TaskFailure) -> TaskDetail {
    TaskDetail {
        row: InstanceRow {
            task: failure.task.to_string(),
            host: failure.host.clone(),
            agent: failure.agent.as_ref().map(ToString::to_string).unwrap_or_default(),
            state: failure.state.name().to_owned(),
            version: failure.version.to_rfc3339_millis(),
            version_ms: millis(failure.version),
            ..InstanceRow::default()
        },
        attempt: attempt(&failure.task),
        ended_ms: Some(millis(failure.timestamp)),
        message: Some(failure.message.clone()),
        ..TaskDetail::default()
    }
}

/// Details of a run from its history record.
pub(super) fn from_record(record: TaskRecord) -> TaskDetail {
    let time = |ms: i64| u64::try_from(ms).unwrap_or(0);
    TaskDetail {
        attempt: TaskId::named(&record.task_id).map_or(1, |task| attempt(&task)),
        row: InstanceRow {
            task: record.task_id,
            host: record.host.unwrap_or_default(),
            agent: record.agent_id,
            state: record.state,
            started_ms: record.started_ms.map(time),
            ..InstanceRow::default()
        },
        role: record.role,
        ended_ms: Some(time(record.ended_ms)),
        message: record.message,
        ..TaskDetail::default()
    }
}

fn attempt(task: &TaskId) -> u64 {
    instance_of(task).map_or(1, |(_, attempt)| attempt)
}
