//! Instances of an application, page by page, and details of single runs.

use std::cmp::Ordering;
use std::ops::Range;

use console_data::{CheckRow, InstanceRow, ListQuery, Page, PageNumbers, TaskDetail, Used};
use marathon_core::health::CheckResult;
use marathon_core::instance::Instance;
use marathon_core::snapshot::{App, TaskFailure};
use marathon_core::{Snapshot, render};
use model::identity::{container_of, instance_of};
use model::{TaskId, TaskState};
use observe_core::attention::apps::cause_of;
use store::TaskRecord;

use super::rows::{count, millis};
use super::trouble::{failing_check, from_failure};
use super::usage::{RowUse, series_of};
use crate::lists::{Listed, page_of};

/// An instance. Lists are filtered, sorted and paged by instances, so that the containers of a pod stay together.
struct Entry {
    whole: InstanceRow,
    /// Empty for an app.
    containers: Vec<InstanceRow>,
}

impl Listed for Entry {
    const DEFAULT_COLUMN: &'static str = "id";
    const STATES: &'static [&'static str] = &[];

    fn texts(&self) -> Vec<&str> {
        let rows = self.containers.iter().chain([&self.whole]);
        rows.flat_map(|it| [&*it.task, &it.host, &it.state, &it.version]).collect()
    }

    fn state(&self) -> &str {
        ""
    }

    fn compare(&self, other: &Self, column: &str) -> Ordering {
        let (one, other) = (&self.whole, &other.whole);
        let updated = |row: &InstanceRow| row.started_ms.unwrap_or(row.staged_ms);
        match column {
            "id" => one.task.cmp(&other.task),
            "host" => one.host.cmp(&other.host),
            "health" => one.healthy.cmp(&other.healthy),
            "status" => one.condition.cmp(&other.condition),
            "version" => one.version_ms.cmp(&other.version_ms),
            "updated" => updated(one).cmp(&updated(other)),
            _ if Used::COLUMNS.contains(&column) => {
                Used::compare(one.used.as_ref(), other.used.as_ref(), column)
            }
            _ => Ordering::Equal,
        }
    }

    fn key(&self) -> &str {
        &self.whole.task
    }
}

/// The page of an application's instances that `query` requests.
pub(super) fn page(
    snapshot: &Snapshot,
    app: &App,
    query: &ListQuery,
    uses: RowUse<'_>,
) -> (PageNumbers, Vec<InstanceRow>) {
    rows(page_of(entries(snapshot, app, uses), query))
}

/// All instances of an application, on one page.
pub(super) fn all(
    snapshot: &Snapshot,
    app: &App,
    uses: RowUse<'_>,
) -> (PageNumbers, Vec<InstanceRow>) {
    let all = entries(snapshot, app, uses);
    let (total, size) = (all.len() as u64, count(all.len()));
    rows(Page { rows: all, total, matching: total, page: 1, size, states: Vec::new() })
}

fn rows(page: Page<Entry>) -> (PageNumbers, Vec<InstanceRow>) {
    let shown = |it: Entry| if it.containers.is_empty() { vec![it.whole] } else { it.containers };
    (page.numbers(), page.rows.into_iter().flat_map(shown).collect())
}

fn entries(snapshot: &Snapshot, app: &App, uses: RowUse<'_>) -> Vec<Entry> {
    let entry = |instance: &Instance| {
        let whole = instance_row(snapshot, instance)?;
        let containers = container_rows(snapshot, instance, &whole)
            .map(|(row, _)| InstanceRow { used: uses.of_task(&row.task), ..row })
            .collect();
        Some(Entry {
            whole: InstanceRow { used: uses.of_task(series_of(instance)?), ..whole },
            containers,
        })
    };
    snapshot.instances_of(app.definition.spec.id()).filter_map(|it| entry(it)).collect()
}

/// Row of an instance; `None` if it never had a task.
fn instance_row(snapshot: &Snapshot, instance: &Instance) -> Option<InstanceRow> {
    let run = instance.run.as_ref()?;
    Some(InstanceRow {
        task: run.lead().to_string(),
        follows: false,
        number: instance.number(),
        host: run.host.to_string(),
        machine: snapshot.roster.machine_name(run.agent.as_str()),
        agent: run.agent.to_string(),
        ports: if instance.condition.is_active() { run.host_ports().collect() } else { Vec::new() },
        state: run.state().name().to_owned(),
        condition: instance.condition.name().to_owned(),
        draining: snapshot.draining.contains(run.lead()),
        healthy: instance
            .healthy
            .filter(|_| !instance.checks.are_excused() && !instance.condition.is_unreachable()),
        check: run.tasks[0].check.map(check_row),
        version: instance.version.to_rfc3339_millis(),
        version_ms: millis(instance.version),
        staged_ms: millis(run.staged_at),
        started_ms: run.started_at.map(millis),
        news: run.tasks[0].staging_progress().map(str::to_owned),
        sick: failing_check(instance).and_then(|(_, health)| health.last_failure_cause.clone()),
        used: None,
    })
}

/// The row of each container of a pod's instance, and which health checks are its own. Nothing for an app.
fn container_rows<'a>(
    snapshot: &'a Snapshot,
    instance: &'a Instance,
    whole: &'a InstanceRow,
) -> impl Iterator<Item = (InstanceRow, Range<usize>)> {
    let workloads = snapshot.definition_of(instance).map_or(&[][..], |it| it.spec.workloads());
    let tasks =
        instance.run.iter().flat_map(|run| &run.tasks).filter(|it| container_of(&it.id).is_some());
    tasks.enumerate().map(move |(at, task)| {
        let is_live = !task.condition.is_terminal();
        let (ports, checks) = workloads
            .get(at)
            .map(|it| (it.ports.clone(), it.health_checks.clone()))
            .unwrap_or_default();
        let ports = instance.run.iter().filter_map(|run| run.ports.get(ports.clone())).flatten();
        let ports = ports.filter(|port| is_live && whole.ports.contains(port));
        let result = instance
            .checks
            .results
            .get(checks.clone())
            .and_then(|it| it.first())
            .filter(|_| is_live);
        let healthy = result.and_then(|result| match result {
            Some(health) => {
                (health.is_alive || health.last_failure.is_some()).then_some(health.is_alive)
            }
            // A new leader knows only the health of the whole instance.
            None => instance.healthy.filter(|it| *it),
        });
        let failing = result.and_then(Option::as_ref).filter(|_| healthy == Some(false));
        let condition = if is_live && instance.condition.is_unreachable() {
            instance.condition
        } else {
            task.condition
        };
        let row = InstanceRow {
            task: task.id.to_string(),
            follows: at > 0,
            ports: ports.copied().collect(),
            state: task.state.unwrap_or(TaskState::Staging).name().to_owned(),
            condition: condition.name().to_owned(),
            draining: whole.draining && is_live,
            healthy,
            check: task.check.map(check_row),
            news: task.staging_progress().map(str::to_owned),
            sick: failing.and_then(|it| it.last_failure_cause.clone()),
            ..whole.clone()
        };
        (row, checks)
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
    let (mut shown, run) = (render::task(instance)?, instance.run.as_ref()?);
    let mut row = instance_row(snapshot, instance)?;
    let mut ended = (!instance.condition.is_active()).then_some(instance.since);
    let container =
        container_rows(snapshot, instance, &row).find(|(it, _)| it.task == task.as_str());
    if let Some(((own, checks), state)) = container.zip(run.task(task)) {
        let known = |end: usize| instance.checks.results.iter().take(end).flatten().count();
        shown.health_check_results =
            shown.health_check_results.drain(known(checks.start)..known(checks.end)).collect();
        (row, ended) = (own, state.condition.is_terminal().then_some(state.since).or(ended));
    }
    let containers = run.tasks.iter().filter(|it| container_of(&it.id).is_some());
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
        row,
        attempt: instance.incarnation,
        role: shown.role,
        region: shown.region,
        zone: shown.zone,
        containers: containers.map(|it| it.id.to_string()).collect(),
        addresses: shown.ip_addresses.into_iter().map(|address| address.ip_address).collect(),
        checks: shown.health_check_results,
        ended_ms: ended.map(millis),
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
