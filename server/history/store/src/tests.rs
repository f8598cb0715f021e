mod alerts;
mod audit_trail;

use std::future::pending;
use std::path::Path;
use std::sync::atomic::AtomicI64;

use proptest::prelude::*;
use sqlx::{Connection as _, SqliteConnection};
use tokio::sync::oneshot;
use tokio::task::JoinHandle;

use super::*;
use crate::record::Caller;

/// Longest wait for anything in these tests.
const TIMEOUT: std::time::Duration = std::time::Duration::from_secs(60);

struct Running {
    history: History,
    stop: oneshot::Sender<()>,
    writer: JoinHandle<()>,
}

fn settings(folder: &Path) -> Settings {
    let mut settings = Settings::new(folder.join("history.sqlite"), std::sync::Arc::new(|| 1_000));
    settings.busy_timeout = std::time::Duration::from_millis(50);
    settings.maintenance_interval = std::time::Duration::from_millis(20);
    settings
}

fn start(settings: Settings) -> Running {
    let (history, writer) = open(settings);
    let (stop, stopped) = oneshot::channel();
    let writer = tokio::spawn(writer.run(async {
        let _ = stopped.await;
    }));
    Running { history, stop, writer }
}

impl Running {
    async fn stop(self) {
        let _ = self.stop.send(());
        self.writer.await.unwrap();
    }

    /// Waits until a read returns exactly these tasks, newest first.
    async fn wait_for_tasks(&self, wanted: &[&str]) {
        self.until(async || {
            let page = self.history.tasks(&TaskFilter::default(), &PageQuery::default()).await;
            let rows = page.ok()?.rows;
            rows.iter().map(|row| row.task_id.as_str()).eq(wanted.iter().copied()).then_some(())
        })
        .await;
    }

    async fn until<T>(&self, probe: impl AsyncFn() -> Option<T>) -> T {
        let found = async {
            loop {
                if let Some(found) = probe().await {
                    return found;
                }
                tokio::time::sleep(std::time::Duration::from_millis(5)).await;
            }
        };
        tokio::time::timeout(TIMEOUT, found).await.expect("the value must appear in time")
    }

    async fn status(&self, is_wanted: impl Fn(&Status) -> bool) -> Status {
        let mut status = self.history.status();
        let wanted = tokio::time::timeout(TIMEOUT, status.wait_for(|status| is_wanted(status)));
        wanted.await.expect("the status must be reached in time").unwrap().clone()
    }
}

fn task(epoch: i64, sequence: i64, id: &str) -> Record {
    Record::Task(Box::new(TaskRecord {
        epoch,
        sequence,
        framework_id: "f".to_owned(),
        task_id: id.to_owned(),
        agent_id: "S1".to_owned(),
        state: "TASK_FINISHED".to_owned(),
        ended_ms: 500,
        resources: "cpus:0.2; mem:32".to_owned(),
        recorded_ms: 900,
        ..TaskRecord::default()
    }))
}

fn deployment(outcome: Outcome, ended_ms: Option<i64>) -> Record {
    Record::Deployment(Box::new(DeploymentRecord {
        version_ms: 10,
        deployment_id: "d".to_owned(),
        apps: r#"["/a"]"#.to_owned(),
        steps: "[]".to_owned(),
        outcome,
        ended_ms,
        recorded_ms: 900,
        ..DeploymentRecord::default()
    }))
}

#[tokio::test]
async fn records_survive_a_restart_and_are_never_duplicated() {
    let folder = tempfile::tempdir().unwrap();
    let first = start(settings(folder.path()));
    first.history.record(task(1, 0, "a"));
    first.history.record(task(1, 0, "a"));
    first.history.record(task(1, 1, "b"));
    first.wait_for_tasks(&["b", "a"]).await;
    first.stop().await;
    let second = start(settings(folder.path()));
    // Record `b` again. A later leader can see the same terminal update as its predecessor, because the agent resends
    // an update until it is acknowledged.
    second.history.record(task(2, 0, "b"));
    second.history.record(task(2, 1, "c"));
    second.wait_for_tasks(&["c", "b", "a"]).await;
    assert_eq!(*second.history.status().borrow(), Status::default());
    second.stop().await;
}

#[tokio::test]
async fn a_task_round_trips_and_is_found_by_each_filter() {
    let folder = tempfile::tempdir().unwrap();
    let running = start(settings(folder.path()));
    let expected = TaskRecord {
        epoch: 7,
        sequence: 3,
        framework_id: "f".to_owned(),
        framework: "marathon".to_owned(),
        task_id: "web.1".to_owned(),
        name: "web".to_owned(),
        role: "*".to_owned(),
        agent_id: "S1".to_owned(),
        host: Some("node1".to_owned()),
        executor_id: "web.1".to_owned(),
        container: Some("mesos-1".to_owned()),
        state: "TASK_FAILED".to_owned(),
        reason: Some("REASON_COMMAND_EXECUTOR_FAILED".to_owned()),
        message: Some("exited with 1".to_owned()),
        cause: Some("exited:1".to_owned()),
        started_ms: Some(100),
        ended_ms: 500,
        resources: "cpus:0.2; mem:32".to_owned(),
        recorded_ms: 900,
    };
    running.history.record(Record::Task(Box::new(expected.clone())));
    running.wait_for_tasks(&["web.1"]).await;
    let found = async |filter: TaskFilter| {
        running.history.tasks(&filter, &PageQuery::default()).await.unwrap().rows
    };
    let text = |text: &str| Some(text.to_owned());
    let none = TaskFilter::default;
    for (filter, other) in [
        (
            TaskFilter { framework: text("f"), ..none() },
            TaskFilter { framework: text("g"), ..none() },
        ),
        (TaskFilter { task: text("web.1"), ..none() }, TaskFilter { task: text("web"), ..none() }),
        (TaskFilter { agent: text("S1"), ..none() }, TaskFilter { agent: text("S2"), ..none() }),
        (
            TaskFilter { state: text("TASK_FAILED"), ..none() },
            TaskFilter { state: text("TASK_KILLED"), ..none() },
        ),
        (
            TaskFilter { since_ms: Some(500), ..none() },
            TaskFilter { since_ms: Some(501), ..none() },
        ),
        (
            TaskFilter { until_ms: Some(501), ..none() },
            TaskFilter { until_ms: Some(500), ..none() },
        ),
        (
            TaskFilter { before_epoch: Some(8), ..none() },
            TaskFilter { before_epoch: Some(7), ..none() },
        ),
    ] {
        assert_eq!(found(filter.clone()).await, std::slice::from_ref(&expected), "{filter:?}");
        assert!(found(other.clone()).await.is_empty(), "{other:?}");
    }
    running.stop().await;
}

#[tokio::test]
async fn a_deployments_final_outcome_is_never_overwritten() {
    let folder = tempfile::tempdir().unwrap();
    let running = start(settings(folder.path()));
    let outcome = async |wanted: Outcome| {
        running
            .until(async || {
                let filter = DeploymentFilter { outcome: Some(wanted), ..Default::default() };
                let page = running.history.deployments(&filter, &PageQuery::default()).await;
                page.ok()?.rows.pop()
            })
            .await
    };
    running.history.record(deployment(Outcome::Running, None));
    outcome(Outcome::Running).await;
    running.history.record(Record::Resumed { running: vec!["d".to_owned()], at_ms: 15 });
    running.history.record(Record::Resumed { running: Vec::new(), at_ms: 20 });
    assert_eq!(outcome(Outcome::Unseen).await.ended_ms, Some(20));
    running.history.record(deployment(Outcome::Succeeded, Some(18)));
    assert_eq!(outcome(Outcome::Succeeded).await.ended_ms, Some(18));
    running.history.record(deployment(Outcome::Running, None));
    running.history.record(deployment(Outcome::Failed, Some(99)));
    running.history.record(task(1, 0, "barrier"));
    running.wait_for_tasks(&["barrier"]).await;
    assert_eq!(outcome(Outcome::Succeeded).await.ended_ms, Some(18), "a final outcome is kept");
    running.stop().await;
}

#[tokio::test]
async fn a_versions_caller_is_filled_in_once_it_is_known() {
    let folder = tempfile::tempdir().unwrap();
    let running = start(settings(folder.path()));
    let version = |caller| {
        Record::Version(Box::new(VersionRecord {
            version_ms: 10,
            app_id: "/a".to_owned(),
            definition: "{}".to_owned(),
            caller,
            recorded_ms: 900,
        }))
    };
    let requester =
        Caller { client_ip: Some("10.0.0.9".to_owned()), uri: Some("/v2/apps".to_owned()) };
    running.history.record(version(Caller::default()));
    running.history.record(version(requester.clone()));
    running.history.record(version(Caller::default()));
    running.history.record(task(1, 0, "barrier"));
    running.wait_for_tasks(&["barrier"]).await;
    let filter = VersionFilter { app: Some("/a".to_owned()), ..VersionFilter::default() };
    let page = running.history.versions(&filter, &PageQuery::default()).await.unwrap();
    assert_eq!(page.rows.len(), 1);
    assert_eq!(page.rows[0].caller, requester);
    running.stop().await;
}

#[tokio::test]
async fn a_damaged_file_is_set_aside_and_a_new_one_created() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("history.sqlite");
    std::fs::write(&path, "this is no database ".repeat(500)).unwrap();
    let sibling = |name: &str| folder.path().join(name);
    for name in ["history.sqlite.damaged-7", "history.sqlite.damaged-999", "history.sqlite.mine"] {
        std::fs::write(sibling(name), "old").unwrap();
    }
    let running = start(settings(folder.path()));
    running.history.record(task(1, 0, "a"));
    running.wait_for_tasks(&["a"]).await;
    running.stop().await;
    // Only the most recent of the damaged files is kept.
    assert!(!sibling("history.sqlite.damaged-7").exists());
    assert!(!sibling("history.sqlite.damaged-999").exists());
    assert!(sibling("history.sqlite.mine").exists());
    let aside = std::fs::read(folder.path().join("history.sqlite.damaged-1000")).unwrap();
    assert!(aside.starts_with(b"this is no database"));
}

#[tokio::test]
async fn a_file_of_another_program_is_set_aside() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("history.sqlite");
    let foreign = sqlx::sqlite::SqliteConnectOptions::new().filename(&path).create_if_missing(true);
    let mut foreign = SqliteConnection::connect_with(&foreign).await.unwrap();
    sqlx::query("CREATE TABLE deployments (x)").execute(&mut foreign).await.unwrap();
    foreign.close().await.unwrap();
    let running = start(settings(folder.path()));
    running.history.record(task(1, 0, "a"));
    running.wait_for_tasks(&["a"]).await;
    running.stop().await;
    assert!(folder.path().join("history.sqlite.damaged-1000").exists());
}

#[tokio::test]
async fn a_file_damaged_after_its_first_page_is_set_aside() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("history.sqlite");
    let first = start(settings(folder.path()));
    for sequence in 0..200 {
        first.history.record(task(1, sequence, &format!("t{sequence}")));
    }
    first
        .until(async || {
            let page = PageQuery { limit: Some(500), cursor: None };
            let page = first.history.tasks(&TaskFilter::default(), &page).await.ok()?;
            (page.rows.len() == 200).then_some(())
        })
        .await;
    first.stop().await;
    let mut bytes = std::fs::read(&path).unwrap();
    let head = 4_096;
    bytes[head..].fill(0xA5);
    std::fs::write(&path, bytes).unwrap();
    let second = start(settings(folder.path()));
    second.history.record(task(2, 0, "after"));
    second.wait_for_tasks(&["after"]).await;
    second.stop().await;
    assert!(folder.path().join("history.sqlite.damaged-1000").exists());
}

#[tokio::test]
async fn an_undecodable_value_fails_its_page_but_the_file_is_kept() {
    let folder = tempfile::tempdir().unwrap();
    // The writer's busy time-out must be longer than this test's own updates take. Otherwise the writer would find the
    // file locked and close it.
    let running = start(Settings { busy_timeout: TIMEOUT, ..settings(folder.path()) });
    running.history.record(task(1, 0, "a"));
    running.wait_for_tasks(&["a"]).await;
    let path = folder.path().join("history.sqlite");
    let other = sqlx::sqlite::SqliteConnectOptions::new().filename(&path).vfs(file::VFS);
    let mut other = SqliteConnection::connect_with(&other).await.unwrap();
    sqlx::query("UPDATE completed_tasks SET name = x'ff'").execute(&mut other).await.unwrap();
    let page = running.history.tasks(&TaskFilter::default(), &PageQuery::default()).await;
    assert!(matches!(page, Err(ReadError::Sql(_))), "{page:?}");
    running.history.record(task(1, 1, "b"));
    let only = TaskFilter { task: Some("b".to_owned()), ..TaskFilter::default() };
    running
        .until(async || {
            let page = running.history.tasks(&only, &PageQuery::default()).await.ok()?;
            (page.rows.len() == 1).then_some(())
        })
        .await;
    sqlx::query("UPDATE completed_tasks SET name = 'n'").execute(&mut other).await.unwrap();
    running.wait_for_tasks(&["b", "a"]).await;
    running.stop().await;
}

#[tokio::test]
async fn the_wal_index_is_not_a_memory_mapped_file() {
    let folder = tempfile::tempdir().unwrap();
    let running = start(settings(folder.path()));
    running.history.record(task(1, 0, "a"));
    running.wait_for_tasks(&["a"]).await;
    let sibling = |end: &str| folder.path().join(format!("history.sqlite-{end}")).exists();
    assert!(sibling("wal") && !sibling("shm"));
    running.stop().await;
}

#[tokio::test]
async fn a_file_deleted_while_running_is_recreated() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("history.sqlite");
    let running = start(settings(folder.path()));
    running.history.record(task(1, 0, "a"));
    running.wait_for_tasks(&["a"]).await;
    std::fs::remove_file(&path).unwrap();
    running.history.record(task(1, 1, "b"));
    running.wait_for_tasks(&["b"]).await;
    running.stop().await;
    let restarted = start(settings(folder.path()));
    restarted.wait_for_tasks(&["b"]).await;
    restarted.stop().await;
}

#[tokio::test]
async fn an_orphaned_wal_is_not_applied_to_a_new_file() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("history.sqlite");
    let (history, writer) = open(settings(folder.path()));
    let killed = tokio::spawn(writer.run(pending()));
    history.record(task(1, 0, "a"));
    let running = Running { history, stop: oneshot::channel().0, writer: tokio::spawn(async {}) };
    running.wait_for_tasks(&["a"]).await;
    let log = std::fs::read(folder.path().join("history.sqlite-wal")).unwrap();
    killed.abort();
    let other = tempfile::tempdir().unwrap();
    std::fs::write(other.path().join("history.sqlite-wal"), log).unwrap();
    assert!(path.exists());
    let later = start(settings(other.path()));
    later.history.record(task(2, 0, "b"));
    later.wait_for_tasks(&["b"]).await;
    later.stop().await;
}

#[tokio::test]
async fn a_locked_file_skips_records_instead_of_blocking() {
    let folder = tempfile::tempdir().unwrap();
    let mut settings = settings(folder.path());
    settings.queue = 8;
    let path = settings.path.clone();
    let running = start(settings);
    running.history.record(task(1, 0, "a"));
    running.wait_for_tasks(&["a"]).await;
    let other = sqlx::sqlite::SqliteConnectOptions::new().filename(&path).vfs(file::VFS);
    let mut other = SqliteConnection::connect_with(&other).await.unwrap();
    sqlx::query("BEGIN IMMEDIATE").execute(&mut other).await.unwrap();
    // The test is single-threaded and never yields here, so the writer cannot run.
    for sequence in 1..=100 {
        running.history.record(task(1, sequence, &format!("t{sequence}")));
    }
    // Read the reported problem now, before the writer runs again. The writer may clear this problem or report a
    // different problem.
    let problem = running.history.status().borrow().problem.clone().unwrap();
    assert!(problem.contains("8 records are already waiting for the disk"), "{problem}");
    let status = running.status(|status| status.skipped >= 100).await;
    assert_eq!(
        status.skipped, 100,
        "92 did not fit in the queue, 8 could not be written to the file"
    );
    sqlx::query("ROLLBACK").execute(&mut other).await.unwrap();
    running.history.record(task(1, 101, "b"));
    running.wait_for_tasks(&["b", "a"]).await;
    let status = running.status(|status| status.problem.is_none()).await;
    assert_eq!(status.skipped, 100);
    running.stop().await;
}

#[tokio::test]
async fn waiting_for_capacity_reserves_no_queue_slots() {
    let folder = tempfile::tempdir().unwrap();
    let (history, writer) = open(Settings { queue: 8, ..settings(folder.path()) });
    for sequence in 0..6 {
        history.record(task(1, sequence, "early"));
    }
    let waiter = history.clone();
    let mut waiting = Box::pin(async move { waiter.wait_for_capacity().await });
    let timed_out = tokio::time::timeout(std::time::Duration::ZERO, &mut waiting).await;
    assert!(timed_out.is_err(), "more than half of the queue is in use");
    for sequence in 6..8 {
        history.record(task(1, sequence, "urgent"));
    }
    assert_eq!(history.status().borrow().skipped, 0);
    let (stop, stopped) = oneshot::channel();
    let writer = tokio::spawn(writer.run(async {
        let _ = stopped.await;
    }));
    waiting.await;
    Running { history: history.clone(), stop, writer }.stop().await;
    // Without a writer there is nothing to wait for.
    history.wait_for_capacity().await;
}

#[tokio::test]
async fn a_read_right_after_the_start_waits_for_the_file() {
    let folder = tempfile::tempdir().unwrap();
    let earlier = start(settings(folder.path()));
    earlier.history.record(task(1, 0, "a"));
    earlier.stop().await;
    // This runtime has one thread, so the read is polled before the writer.
    let running = start(settings(folder.path()));
    let page = running.history.tasks(&TaskFilter::default(), &PageQuery::default()).await;
    assert_eq!(page.unwrap().rows[0].task_id, "a");
    running.stop().await;
}

#[tokio::test]
async fn records_are_skipped_until_a_missing_folder_appears() {
    let folder = tempfile::tempdir().unwrap();
    let missing = folder.path().join("later");
    let running = start(settings(&missing));
    running.history.record(task(1, 0, "a"));
    let status = running.status(|status| status.skipped == 1).await;
    assert!(status.problem.is_some());
    let page = running.history.tasks(&TaskFilter::default(), &PageQuery::default()).await;
    assert!(matches!(page, Err(ReadError::Closed)));
    std::fs::create_dir(&missing).unwrap();
    running.history.record(task(1, 1, "b"));
    running.wait_for_tasks(&["b"]).await;
    assert_eq!(running.status(|status| status.problem.is_none()).await.skipped, 1);
    running.stop().await;
}

#[tokio::test]
async fn waiting_for_the_file_to_open_ends_when_the_writer_stops() {
    let folder = tempfile::tempdir().unwrap();
    let running = start(settings(&folder.path().join("missing")));
    let history = running.history.clone();
    let waiting = tokio::spawn(async move { history.opened().await });
    running.stop().await;
    tokio::time::timeout(TIMEOUT, waiting)
        .await
        .expect("the wait must end with the writer")
        .unwrap();
}

#[tokio::test]
async fn expired_records_are_deleted_even_while_idle() {
    let folder = tempfile::tempdir().unwrap();
    let now = std::sync::Arc::new(AtomicI64::new(1_000));
    let mut settings = settings(folder.path());
    settings.max_age = std::time::Duration::from_secs(1);
    let clock = std::sync::Arc::clone(&now);
    settings.now_ms = std::sync::Arc::new(move || clock.load(std::sync::atomic::Ordering::Relaxed));
    let running = start(settings);
    running.history.record(task(1, 0, "a"));
    running.history.record(deployment(Outcome::Succeeded, Some(11)));
    running.wait_for_tasks(&["a"]).await;
    now.store(1_901, std::sync::atomic::Ordering::Relaxed);
    running.wait_for_tasks(&[]).await;
    running
        .until(async || {
            let filter = DeploymentFilter::default();
            let page = running.history.deployments(&filter, &PageQuery::default()).await.ok()?;
            page.rows.is_empty().then_some(())
        })
        .await;
    running.stop().await;
}

#[tokio::test]
async fn the_oldest_records_are_pruned_to_keep_the_file_small() {
    let folder = tempfile::tempdir().unwrap();
    let mut settings = settings(folder.path());
    settings.max_bytes = 256 << 10;
    let path = settings.path.clone();
    let running = start(settings);
    let last = 4_000;
    for sequence in 0..=last {
        let mut record = task(1, sequence, &format!("t{sequence}"));
        if let Record::Task(task) = &mut record {
            task.message = Some("x".repeat(400));
            task.recorded_ms = sequence;
        }
        running.history.record(record);
        tokio::task::yield_now().await;
    }
    let newest = format!("t{last}");
    running
        .until(async || {
            let page = PageQuery { limit: Some(1_000), cursor: None };
            let page = running.history.tasks(&TaskFilter::default(), &page).await.ok()?;
            (page.rows.first()?.task_id == newest && page.rows.len() < 600).then_some(())
        })
        .await;
    assert_eq!(running.history.status().borrow().skipped, 0);
    running.stop().await;
    let size = std::fs::metadata(path).unwrap().len();
    assert!(
        size < 2 << 20,
        "{size} bytes for 256 KiB of content; without pruning it would be 3 MB"
    );
}

#[tokio::test]
async fn a_reader_cannot_write() {
    let folder = tempfile::tempdir().unwrap();
    let running = start(settings(folder.path()));
    running.wait_for_tasks(&[]).await;
    let readers = running.history.shared.readers().unwrap();
    let refused = sqlx::query("DELETE FROM completed_tasks").execute(&readers).await.unwrap_err();
    assert!(refused.to_string().contains("readonly"), "{refused}");
    running.stop().await;
}

#[tokio::test]
async fn a_malformed_cursor_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    let running = start(settings(folder.path()));
    running.wait_for_tasks(&[]).await;
    for cursor in ["", "x", "1", "1-x", "x-1"] {
        let page = PageQuery { limit: None, cursor: Some(cursor.to_owned()) };
        let refused = running.history.tasks(&TaskFilter::default(), &page).await;
        assert!(matches!(refused, Err(ReadError::Cursor(_))), "{cursor}");
    }
    running.stop().await;
}

/// Generates records in any order, some of them repeated. Each is a tuple of epoch, sequence (also used as the version)
/// and app number.
fn records() -> impl Strategy<Value = Vec<(i64, i64, u8)>> {
    prop::collection::vec((0..4_i64, 0..12_i64, 0..4_u8), 0..60)
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    #[test]
    fn pages_show_each_record_once_and_in_order(records in records(), limit in 1..9_u32) {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(read_back(records, limit))?;
    }
}

async fn read_back(records: Vec<(i64, i64, u8)>, limit: u32) -> Result<(), TestCaseError> {
    let folder = tempfile::tempdir().unwrap();
    let running = start(settings(folder.path()));
    let mut tasks = std::collections::BTreeSet::new();
    let mut versions = std::collections::BTreeSet::new();
    for (epoch, sequence, app) in records {
        let mut record = task(epoch, sequence, &format!("t{epoch}-{sequence}"));
        if let Record::Task(task) = &mut record {
            task.recorded_ms = 900;
        }
        running.history.record(record);
        tasks.insert((epoch, sequence));
        let app_id = format!("/a-{app}");
        versions.insert((std::cmp::Reverse(sequence), app_id.clone()));
        running.history.record(Record::Version(Box::new(VersionRecord {
            version_ms: sequence,
            app_id,
            definition: "{}".to_owned(),
            recorded_ms: 900,
            ..VersionRecord::default()
        })));
    }
    running.history.record(task(-1, 0, "last"));
    running
        .until(async || {
            let filter = TaskFilter { task: Some("last".to_owned()), ..TaskFilter::default() };
            let page = running.history.tasks(&filter, &PageQuery::default()).await.ok()?;
            (page.rows.len() == 1).then_some(())
        })
        .await;
    tasks.insert((-1, 0));
    let mut seen = Vec::new();
    let mut query = PageQuery { limit: Some(limit), cursor: None };
    loop {
        let page = running.history.tasks(&TaskFilter::default(), &query).await.unwrap();
        prop_assert!(page.rows.len() <= limit as usize);
        seen.extend(page.rows.iter().map(|row| (row.epoch, row.sequence)));
        query.cursor = page.next;
        if query.cursor.is_none() {
            break;
        }
    }
    prop_assert_eq!(seen, tasks.into_iter().rev().collect::<Vec<_>>());
    let mut seen = Vec::new();
    loop {
        let page = running.history.versions(&VersionFilter::default(), &query).await.unwrap();
        seen.extend(
            page.rows.into_iter().map(|row| (std::cmp::Reverse(row.version_ms), row.app_id)),
        );
        query.cursor = page.next;
        if query.cursor.is_none() {
            break;
        }
    }
    prop_assert_eq!(seen, versions.into_iter().collect::<Vec<_>>());
    running.stop().await;
    Ok(())
}

#[tokio::test]
async fn an_export_has_every_record_once_and_picks_up_later_deployment_ends() {
    let (folder, now) = (tempfile::tempdir().unwrap(), std::sync::Arc::new(AtomicI64::new(60_000)));
    let clock = std::sync::Arc::clone(&now);
    let now_ms = std::sync::Arc::new(move || clock.load(std::sync::atomic::Ordering::SeqCst));
    let running = start(Settings { now_ms, ..settings(folder.path()) });
    let round = async |mut from: Bookmark, count: usize| {
        let mut all = Vec::new();
        loop {
            let Export { records, next } = running.history.export(from).await.ok()?;
            all.extend(records);
            from = next;
            if !next.has_more() {
                return (all.len() == count).then_some((all, next));
            }
        }
    };
    let mut records = vec![deployment(Outcome::Running, None)];
    records.extend((0..1_200).map(|number| task(1, number, &number.to_string())));
    records.iter().for_each(|record| running.history.record(record.clone()));
    let (all, bookmark) = running.until(async || round(Bookmark::default(), 1_201).await).await;
    assert_eq!(all, records);
    now.store(70_000, std::sync::atomic::Ordering::SeqCst);
    let ended = deployment(Outcome::Succeeded, Some(70_000));
    running.history.record(ended.clone());
    assert_eq!(running.until(async || round(bookmark, 1).await).await.0, [ended]);
    running.stop().await;
}

#[tokio::test]
async fn copies_are_exported_only_to_a_reader_that_has_been_away() {
    let (folder, now) = (tempfile::tempdir().unwrap(), std::sync::Arc::new(AtomicI64::new(60_000)));
    let clock = std::sync::Arc::clone(&now);
    let now_ms = std::sync::Arc::new(move || clock.load(std::sync::atomic::Ordering::SeqCst));
    let running = start(Settings { now_ms, ..settings(folder.path()) });
    let history = &running.history;
    history.opened().await;
    let mut away = history.export(Bookmark::default()).await.unwrap().next;
    while away.has_more() {
        away = history.export(away).await.unwrap().next;
    }
    let mut close = away;
    for (ms, is_own) in [(62_000, false), (64_000, false), (65_000, true)] {
        now.store(ms, std::sync::atomic::Ordering::SeqCst);
        let record = if is_own { History::record } else { History::record_copy };
        record(history, task(1, ms, &ms.to_string()));
        let moved = async || Some(history.export(close).await.ok()?.next).filter(|it| *it != close);
        close = running.until(moved).await;
        assert_eq!(close.has_more(), is_own, "at {ms}");
        assert_eq!(history.export(away).await.unwrap().next.has_more(), ms > 63_000, "at {ms}");
    }
    running.stop().await;
}
