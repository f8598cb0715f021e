//! Tests the history, using the real state machines, a real history file and the same queries as the consoles.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::{Body, to_bytes};
use axum::http::{Request, StatusCode};
use bytes::Bytes;
use console_data::{ListQuery, OverviewQuery, TaskScope, TasksQuery};
use host::clock::Clock;
use master_core::{Command, LinkId, Master, StreamId};
use model::{Epoch, RequestId};
use observe::history::*;
use proto::link::{AgentFrame, HeldTask, Reregister, UpdateStatus, agent_frame};
use proto::mesos::v1 as pb;
use proto::mesos::v1::scheduler::{Call, call};
use serde_json::Value;
use store::{History, Writer};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tower::ServiceExt as _;

use crate::cluster::tests::{apply, description, frame, master_of, status};
use crate::cluster::{ClusterConsole, HistoryView, ProcessFacts, Published};

mod deployments;

/// Longest wait for anything in these tests.
const TIMEOUT: Duration = Duration::from_secs(20);
/// When nginx ended, in seconds since the Unix epoch.
const ENDED: f64 = 1_795_356_090.0;
/// Version 4 UUID of the status update that reports the end of the nginx task.
const UPDATE: [u8; 16] = [0x40; 16];

/// The history of one process.
struct Process {
    history: History,
    stop: CancellationToken,
    tracker: TaskTracker,
}

impl Process {
    fn start(folder: &Path) -> Self {
        let bounds = Bounds {
            max_use_bytes: None,
            max_age: Duration::from_secs(365 * 24 * 60 * 60),
            max_bytes: 64 << 20,
        };
        Self::with_store(open(folder, bounds, Clock))
    }

    fn with_store((history, writer): (History, Writer)) -> Self {
        let (stop, tracker) = (CancellationToken::new(), TaskTracker::new());
        tracker.spawn(writer.run(stop.clone().cancelled_owned()));
        Self { history, stop, tracker }
    }

    async fn stop(self) {
        self.stop.cancel();
        self.tracker.close();
        tokio::time::timeout(TIMEOUT, self.tracker.wait()).await.unwrap();
    }

    /// Creates a console for `master`, and starts recording the master's tasks in this fixture's history.
    fn console(
        &self,
        master: &Master,
    ) -> (ClusterConsole, watch::Sender<Option<Arc<master_core::Snapshot>>>) {
        let (publish, published): (_, Published) =
            watch::channel(Some(Arc::new(master.snapshot())));
        let (loaded, earlier) = watch::channel(Arc::default());
        let follow = follow_tasks(published.clone(), self.history.clone(), loaded, Clock);
        let stop = self.stop.clone();
        self.tracker.spawn(async move {
            tokio::select! {
                () = stop.cancelled() => {}
                () = follow => {}
            }
        });
        let history_view = HistoryView { earlier, status: self.history.status() };
        (
            ClusterConsole::new(published, ProcessFacts::default()).with_history_view(history_view),
            publish,
        )
    }
}

async fn until<T>(probe: impl AsyncFn() -> Option<T>) -> T {
    let found = async {
        loop {
            if let Some(found) = probe().await {
                return found;
            }
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    tokio::time::timeout(TIMEOUT, found).await.expect("timed out while waiting for a value")
}

/// Terminates the nginx task and acknowledges the status update on behalf of its framework.
fn end_nginx(master: &mut Master) {
    report_end(master);
    let acknowledge = call::Acknowledge {
        agent_id: pb::AgentId { value: "m-S0".to_owned() },
        task_id: pb::TaskId { value: "nginx.1".to_owned() },
        uuid: Bytes::from_static(&UPDATE),
    };
    let call = Call {
        framework_id: Some(pb::FrameworkId { value: "m-0000".to_owned() }),
        r#type: Some(call::Type::Acknowledge.into()),
        acknowledge: Some(acknowledge),
        ..Call::default()
    };
    let stream = Some(StreamId::new("s"));
    apply(
        master,
        Command::Call {
            request: RequestId(1),
            stream,
            call: Box::new(call),
            rules: master_core::Rules::default(),
        },
    );
}

fn report_end(master: &mut Master) {
    let ended = pb::TaskStatus {
        uuid: Some(Bytes::from_static(&UPDATE)),
        reason: Some(pb::task_status::Reason::CommandExecutorFailed.into()),
        message: Some("exited with 1".to_owned()),
        ..status(pb::TaskState::TaskFailed, ENDED)
    };
    let update = UpdateStatus {
        framework_id: pb::FrameworkId { value: "m-0000".to_owned() },
        latest_state: ended.state,
        status: ended,
    };
    // The test cluster's agent re-registered on link 7, so send the update on that link. Unlike a registration frame, a
    // status update frame must carry the epoch and the link number.
    let (epoch, link) = (master.snapshot().config.epoch.0, 7);
    let body = Some(agent_frame::Body::UpdateStatus(update));
    let frame = Box::new(AgentFrame { epoch, link, body });
    apply(master, Command::AgentFrame { link: LinkId(link), frame });
}

/// Re-registers the second agent with a running task named `mark`, then ends that task by removing its framework.
fn end_mark(master: &mut Master) {
    let agent_id = pb::AgentId { value: "m-S1".to_owned() };
    let task = pb::Task {
        name: "mark".to_owned(),
        task_id: pb::TaskId { value: "mark".to_owned() },
        framework_id: pb::FrameworkId { value: "m-0000".to_owned() },
        agent_id: agent_id.clone(),
        state: pb::TaskState::TaskRunning.into(),
        ..pb::Task::default()
    };
    let reregistration = Reregister {
        agent_id,
        agent: description("node1", 5052),
        tasks: vec![HeldTask { task, ..HeldTask::default() }],
        frameworks: Vec::new(),
        executors: Vec::new(),
        ..Default::default()
    };
    frame(master, 8, agent_frame::Body::Reregister(reregistration));
    let framework = model::FrameworkId::from("m-0000");
    apply(master, Command::Teardown { request: RequestId(2), framework });
}

async fn get(router: &Router, path: &str) -> (StatusCode, Value) {
    let request = Request::get(path).body(Body::empty()).unwrap();
    let response = router.clone().oneshot(request).await.unwrap();
    let status = response.status();
    let body = to_bytes(response.into_body(), usize::MAX).await.unwrap();
    (status, serde_json::from_slice(&body).unwrap())
}

/// Waits until `count` tasks have been recorded, and returns them.
async fn recorded(process: &Process, count: usize) -> Vec<Value> {
    let router = cluster_routes(process.history.clone());
    until(async || {
        let (status, page) = get(&router, "/ekiden/v1/history/tasks").await;
        let rows = page["rows"].as_array().cloned().unwrap_or_default();
        (status == StatusCode::OK && rows.len() == count).then_some(rows)
    })
    .await
}

fn all_tasks(scope: TaskScope) -> TasksQuery {
    TasksQuery { scope, list: ListQuery::default() }
}

#[tokio::test]
async fn the_console_still_shows_earlier_tasks_after_a_restart() {
    let folder = tempfile::tempdir().unwrap();
    let first = Process::start(folder.path());
    let mut master = master_of(Epoch(7));
    let (_console, publish) = first.console(&master);
    end_nginx(&mut master);
    publish.send_replace(Some(Arc::new(master.snapshot())));
    let rows = recorded(&first, 1).await;
    assert_eq!(rows[0]["task_id"], "nginx.1");
    assert_eq!(rows[0]["framework"], "marathon");
    assert_eq!((&rows[0]["state"], &rows[0]["host"]), (&"TASK_FAILED".into(), &"node0".into()));
    assert_eq!(rows[0]["reason"], "REASON_COMMAND_EXECUTOR_FAILED");
    assert_eq!(rows[0]["message"], "exited with 1");
    assert_eq!(rows[0]["started_ms"], 1_795_356_000_500_u64);
    assert_eq!(rows[0]["ended_ms"], 1_795_356_090_000_u64);
    assert_eq!(rows[0]["resources"], "cpus:0.2; mem:32");
    first.stop().await;

    let second = Process::start(folder.path());
    let mut later = master_of(Epoch(8));
    // The second master never receives the task's final status. So if the console lists the task as completed, the row
    // must have come from the history.
    apply(&mut later, Command::StreamClosed { stream: StreamId::new("s") });
    let (console, _publish) = second.console(&later);
    let completed = async || console.tasks(all_tasks(TaskScope::Completed)).await.unwrap();
    let page = until(async || Some(completed().await).filter(|page| page.total == 1)).await;
    let row = &page.rows[0];
    assert_eq!((row.id.as_str(), row.is_earlier), ("nginx.1", true));
    assert_eq!((row.host.as_deref(), row.stopped_ms), (Some("node0"), Some(1_795_356_090_000)));
    assert_eq!(row.resources.cpus.to_string(), "0.2");
    let active = console.tasks(all_tasks(TaskScope::Active)).await.unwrap();
    assert_eq!((active.total, active.rows[0].is_earlier), (1, false));
    // As in Mesos, the classic endpoints return only the tasks in the master's memory, not those in the history.
    let classic =
        master_core::view::tasks(&later.snapshot(), &master_core::view::TaskQuery::default());
    let classic = serde_json::to_value(&classic).unwrap();
    let states: Vec<_> =
        classic["tasks"].as_array().unwrap().iter().map(|task| &task["state"]).collect();
    assert_eq!(states, ["TASK_RUNNING"]);
    second.stop().await;
}

#[tokio::test]
async fn a_task_end_seen_by_two_masters_is_recorded_once() {
    let folder = tempfile::tempdir().unwrap();
    let first = Process::start(folder.path());
    let mut master = master_of(Epoch(7));
    let (_console, publish) = first.console(&master);
    end_nginx(&mut master);
    publish.send_replace(Some(Arc::new(master.snapshot())));
    recorded(&first, 1).await;
    first.stop().await;
    // The acknowledgement never reached the agent, so the agent reports the task's end again, this time to a second
    // master.
    let second = Process::start(folder.path());
    let mut later = master_of(Epoch(8));
    let (console, publish) = second.console(&later);
    end_nginx(&mut later);
    publish.send_replace(Some(Arc::new(later.snapshot())));
    let page = until(async || {
        let page = console.tasks(all_tasks(TaskScope::Completed)).await.unwrap();
        (!page.rows.is_empty()).then_some(page)
    })
    .await;
    assert_eq!((page.total, page.rows[0].is_earlier), (1, false));
    // Check that the nginx task is not recorded twice. To do so, end a second task as a marker and wait until it is
    // recorded. Tasks are recorded in the order in which they ended, so any duplicate would be stored before the
    // marker.
    end_mark(&mut later);
    publish.send_replace(Some(Arc::new(later.snapshot())));
    let rows = recorded(&second, 2).await;
    assert_eq!((&rows[0]["task_id"], &rows[1]["task_id"]), (&"mark".into(), &"nginx.1".into()));
    second.stop().await;
}

#[tokio::test]
async fn a_framework_that_is_removed_leaves_its_tasks_in_history() {
    let folder = tempfile::tempdir().unwrap();
    let process = Process::start(folder.path());
    let mut master = master_of(Epoch(7));
    let (_console, publish) = process.console(&master);
    let framework = model::FrameworkId::from("m-0000");
    apply(&mut master, Command::Teardown { request: RequestId(1), framework });
    publish.send_replace(Some(Arc::new(master.snapshot())));
    let rows = recorded(&process, 1).await;
    assert_eq!(
        (&rows[0]["state"], &rows[0]["reason"]),
        (&"TASK_KILLED".into(), &"REASON_FRAMEWORK_REMOVED".into())
    );
    process.stop().await;
}

#[tokio::test]
async fn the_console_shows_why_the_history_is_unavailable() {
    let folder = tempfile::tempdir().unwrap();
    let process = Process::start(&folder.path().join("missing"));
    let mut master = master_of(Epoch(7));
    let (console, publish) = process.console(&master);
    end_nginx(&mut master);
    publish.send_replace(Some(Arc::new(master.snapshot())));
    let problem =
        until(async || console.overview(OverviewQuery).await.unwrap().history_problem).await;
    assert!(problem.contains("unable to open database file"), "{problem}");
    // Everything else keeps working.
    let page = console.tasks(all_tasks(TaskScope::Completed)).await.unwrap();
    assert_eq!((page.total, page.rows[0].is_earlier), (1, false));
    let (status, body) =
        get(&cluster_routes(process.history.clone()), "/ekiden/v1/history/tasks").await;
    assert_eq!(status, StatusCode::SERVICE_UNAVAILABLE);
    assert_eq!(body["message"], "the history cannot be read at the moment");
    process.stop().await;
}

#[tokio::test]
async fn lists_are_paginated_and_filtered_and_reject_invalid_parameters() {
    let folder = tempfile::tempdir().unwrap();
    let process = Process::start(folder.path());
    for sequence in 0..5 {
        let record = store::TaskRecord {
            epoch: 1,
            sequence,
            task_id: format!("t{sequence}"),
            state: if sequence == 2 { "TASK_FAILED" } else { "TASK_FINISHED" }.to_owned(),
            recorded_ms: Clock.wall().as_millis(),
            ..Default::default()
        };
        process.history.record(store::Record::Task(Box::new(record)));
    }
    recorded(&process, 5).await;
    let router = cluster_routes(process.history.clone());
    let ids = |page: &Value| -> Vec<String> {
        let rows = page["rows"].as_array().unwrap().iter();
        rows.map(|row| row["task_id"].as_str().unwrap().to_owned()).collect()
    };
    let (_, first) = get(&router, "/ekiden/v1/history/tasks?limit=3").await;
    assert_eq!(ids(&first), ["t4", "t3", "t2"]);
    let cursor = first["next"].as_str().unwrap();
    let (_, second) =
        get(&router, &format!("/ekiden/v1/history/tasks?limit=3&cursor={cursor}")).await;
    assert_eq!(
        (ids(&second), &second["next"]),
        (vec!["t1".to_owned(), "t0".to_owned()], &Value::Null)
    );
    let (_, failed) = get(&router, "/ekiden/v1/history/tasks?state=TASK_FAILED").await;
    assert_eq!(ids(&failed), ["t2"]);
    for (query, message) in [
        ("limit=x", "'x' is not a valid value of 'limit'"),
        ("cursor=x", "`x` is not a valid cursor for this list"),
        ("since_ms=today", "'today' is not a valid value of 'since_ms'"),
        ("staet=TASK_FAILED", "unknown parameter 'staet'"),
    ] {
        let (status, body) = get(&router, &format!("/ekiden/v1/history/tasks?{query}")).await;
        assert_eq!((status, body["message"].as_str().unwrap()), (StatusCode::BAD_REQUEST, message));
    }
    process.stop().await;
}

#[tokio::test]
async fn the_loss_of_an_agent_is_recorded_once_for_its_task_but_is_not_its_end() {
    let folder = tempfile::tempdir().unwrap();
    let process = Process::start(folder.path());
    let mut master = master_of(Epoch(7));
    let (_console, publish) = process.console(&master);
    apply(&mut master, Command::LinkClosed { link: LinkId(7) });
    let agent = model::AgentId::named("m-S0").unwrap();
    let deadline = master_core::Timer::AgentDeadline { agent, link: LinkId(7) };
    apply(&mut master, Command::Timer(deadline));
    publish.send_replace(Some(Arc::new(master.snapshot())));
    let router = cluster_routes(process.history.clone());
    let lost = async || {
        let path = "/ekiden/v1/history/tasks?state=TASK_UNREACHABLE";
        get(&router, path).await.1["rows"].as_array().cloned().filter(|it| !it.is_empty())
    };
    let rows = until(lost).await;
    assert_eq!((&rows[0]["task_id"], &rows[0]["host"]), (&"nginx.1".into(), &"node0".into()));
    apply(&mut master, Command::StreamClosed { stream: StreamId::new("s") });
    end_mark(&mut master);
    publish.send_replace(Some(Arc::new(master.snapshot())));
    assert_eq!(recorded(&process, 1).await[0]["task_id"], "mark");
    assert_eq!(lost().await, Some(rows));
    process.stop().await;
}
