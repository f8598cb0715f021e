//! Records ended and unreachable tasks from the leading master's snapshots, and loads the tasks that earlier leaders recorded.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use console_data::TaskRow;
use host::clock::Clock;
use master_core::{Framework, Snapshot, Task};
use model::cause::EndCause;
use model::{Epoch, FrameworkId, Timestamp};
use observe_core::task_rows::{amount_of, task_row};
use proto::mesos::v1::task_status::Reason;
use store::{History, PageQuery, Record, TaskFilter, TaskRecord};
use tokio::sync::watch;
use tracing::{debug, warn};

/// How many tasks the console shows from before the current leader was elected. The number matches the master's limit
/// on completed tasks per framework.
const MAX_EARLIER_TASKS: u32 = 1_000;
/// How long a new leader waits for the history file before starting without it.
const OPEN_TIMEOUT: Duration = Duration::from_secs(5);

/// Tasks that ended before the current master was elected, newest first.
pub type EarlierTasks = watch::Receiver<Arc<Vec<TaskRow>>>;

/// Watches the snapshots in `published` and records each task that ends, until the master stops publishing. Also loads
/// the tasks that ended under previous leaders, and sends them on the `earlier` channel.
pub async fn follow(
    mut published: watch::Receiver<Option<Arc<Snapshot>>>,
    history: History,
    earlier: watch::Sender<Arc<Vec<TaskRow>>>,
    clock: Clock,
) {
    let mut seen = Seen::default();
    loop {
        let snapshot = published.borrow_and_update().clone();
        if let Some(snapshot) = snapshot {
            let epoch = snapshot.config.epoch;
            if seen.epoch != Some(epoch) {
                seen = Seen { epoch: Some(epoch), ..Seen::default() };
                earlier.send_replace(Arc::new(read_earlier(&history, epoch).await));
            }
            for record in seen.ended(&snapshot, clock.wall()) {
                history.record(record);
            }
            history.missed(std::mem::take(&mut seen.missed));
        }
        if published.changed().await.is_err() {
            return;
        }
    }
}

async fn read_earlier(history: &History, epoch: Epoch) -> Vec<TaskRow> {
    if tokio::time::timeout(OPEN_TIMEOUT, history.opened()).await.is_err() {
        warn!(
            "the history file did not open in time, so tasks recorded by earlier masters are not shown"
        );
        return Vec::new();
    }
    let filter = TaskFilter { before_epoch: Some(number(epoch)), ..TaskFilter::default() };
    let page = PageQuery { limit: Some(MAX_EARLIER_TASKS), cursor: None };
    match history.tasks(&filter, &page).await {
        Ok(page) => page.rows.into_iter().map(row).collect(),
        Err(error) => {
            warn!(
                "cannot read the tasks that earlier masters recorded in the history: {:#}",
                anyhow::Error::from(error)
            );
            Vec::new()
        }
    }
}

/// Converts an epoch to the database's integer type. Epochs never come near `i64::MAX`.
fn number(epoch: Epoch) -> i64 {
    i64::try_from(epoch.0).unwrap_or(i64::MAX)
}

/// The tasks that have been recorded during one leadership term.
#[derive(Debug, Default)]
struct Seen {
    epoch: Option<Epoch>,
    sequence: i64,
    last: Option<Arc<Snapshot>>,
    /// The newest recorded task of each framework.
    newest: BTreeMap<FrameworkId, Arc<Task>>,
    /// How many times the master evicted completed tasks before the history had recorded them. Each time, the history
    /// missed at least one task.
    missed: u64,
}

impl Seen {
    /// Records of the tasks that ended since the previous state.
    fn ended(&mut self, snapshot: &Arc<Snapshot>, now: Timestamp) -> Vec<Record> {
        let last = self.last.replace(Arc::clone(snapshot));
        let is_same = last.as_ref().is_some_and(|last| {
            last.frameworks.ptr_eq(&snapshot.frameworks)
                && last.completed_frameworks.ptr_eq(&snapshot.completed_frameworks)
        });
        if is_same {
            return Vec::new();
        }
        let known = |framework: &Framework| {
            let last = last.as_ref()?;
            let ended = || last.completed_frameworks.iter().rev();
            let has_same_id = |known: &&Arc<Framework>| known.id == framework.id;
            last.frameworks.get(&framework.id).or_else(|| ended().find(has_same_id)).cloned()
        };
        let mut records = Vec::new();
        for framework in snapshot.frameworks.values().chain(&snapshot.completed_frameworks) {
            let known = known(framework);
            if known.as_ref().is_some_and(|known| Arc::ptr_eq(known, framework)) {
                continue;
            }
            // A task may never be heard of again, and only this leader knows when it was lost.
            for task in
                framework.unreachable_tasks.since(known.as_ref().map(|it| &it.unreachable_tasks))
            {
                records.push(self.record(snapshot, framework, task, now));
            }
            for task in self.newly_completed(framework, snapshot) {
                records.push(self.record(snapshot, framework, &task, now));
            }
        }
        self.forget(snapshot);
        records
    }

    /// Removes frameworks that the master has forgotten.
    fn forget(&mut self, snapshot: &Snapshot) {
        let (running, completed) = (&snapshot.frameworks, &snapshot.completed_frameworks);
        if self.newest.len() > running.len() + completed.len() {
            let is_completed =
                |id: &FrameworkId| completed.iter().any(|framework| framework.id == *id);
            self.newest.retain(|id, _| running.contains_key(id) || is_completed(id));
        }
    }

    /// Completed tasks of `framework` that are newer than the last recorded one, oldest first.
    fn newly_completed(&mut self, framework: &Framework, snapshot: &Snapshot) -> Vec<Arc<Task>> {
        let newest = self.newest.get(&framework.id);
        let is_new = |task: &&Arc<Task>| newest.is_none_or(|newest| !Arc::ptr_eq(newest, task));
        let mut tasks: Vec<_> =
            framework.completed_tasks.iter().rev().take_while(is_new).cloned().collect();
        let limit = snapshot.config.max_completed_tasks;
        if newest.is_some()
            && tasks.len() == framework.completed_tasks.len()
            && tasks.len() >= limit
        {
            debug!(framework.id = %framework.id, "some tasks are missing from the history, because too many tasks of one framework ended at once");
            self.missed += 1;
        }
        tasks.reverse();
        if let Some(last) = tasks.last() {
            self.newest.insert(framework.id.clone(), Arc::clone(last));
        }
        tasks
    }

    fn record(
        &mut self,
        snapshot: &Snapshot,
        framework: &Framework,
        task: &Task,
        now: Timestamp,
    ) -> Record {
        let row = task_row(snapshot, task);
        let last = task.statuses.last();
        let reason = last.and_then(|status| Reason::try_from(status.reason?).ok());
        let lost = snapshot.unreachable_agents.get(&task.agent);
        let sequence = self.sequence;
        self.sequence += 1;
        Record::Task(Box::new(TaskRecord {
            epoch: number(snapshot.config.epoch),
            sequence,
            framework_id: row.framework_id,
            framework: framework.info.name.clone(),
            task_id: row.id,
            name: row.name,
            role: row.role,
            agent_id: row.agent_id,
            host: row.host.or_else(|| Some(lost?.record.description.info.hostname.clone())),
            executor_id: row.executor_id,
            container: row.container,
            state: row.state,
            reason: reason.map(|reason| reason.as_str_name().to_owned()),
            message: last.and_then(|status| status.message.clone()),
            cause: last.and_then(|it| EndCause::named_in(it)).map(|it| it.to_string()),
            started_ms: row.started_ms.and_then(|ms| i64::try_from(ms).ok()),
            ended_ms: row
                .stopped_ms
                .and_then(|ms| i64::try_from(ms).ok())
                .unwrap_or(now.as_millis()),
            resources: task.resources.to_string(),
            recorded_ms: now.as_millis(),
        }))
    }
}

/// Converts a recorded task to a console row. The row's host is left empty here. A host is shown only if the task's
/// agent still exists, and checking that requires the master's current state.
fn row(task: TaskRecord) -> TaskRow {
    TaskRow {
        framework_id: task.framework_id,
        id: task.task_id,
        name: task.name,
        role: task.role,
        state: task.state,
        healthy: None,
        started_ms: task.started_ms.and_then(|ms| u64::try_from(ms).ok()),
        stopped_ms: u64::try_from(task.ended_ms).ok(),
        agent_id: task.agent_id,
        host: None,
        executor_id: task.executor_id,
        resources: amount_of(&task.resources),
        container: task.container,
        news: None,
        is_earlier: true,
    }
}
