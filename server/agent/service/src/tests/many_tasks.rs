//! An agent with so many tasks that its re-registration is split into several frames.

use std::collections::BTreeSet;

use proto::link::agent_frame;
use proto::mesos::v1::{self, TaskState};
use tempfile::TempDir;

use super::master::{Connection, Master, docker_task};
use super::{Engine, Running, config};

/// Enough tasks that their long definitions do not all fit into one frame.
const TASKS: usize = 9_000;

/// Reads status updates without acknowledging them, until `tasks` different tasks have reported.
async fn receive_updates(
    connection: &mut Connection,
    reported: &mut BTreeSet<String>,
    tasks: usize,
) {
    while reported.len() < tasks {
        if let agent_frame::Body::UpdateStatus(update) = connection.next().await {
            assert_eq!(
                update.status.state,
                TaskState::TaskStarting as i32,
                "an update is sent only after the one before is acknowledged"
            );
            reported.insert(update.status.task_id.value);
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn nine_thousand_large_tasks_are_all_reported_on_reregistration() {
    let (folder, master) = (TempDir::new().unwrap(), Master::listen().await);
    let agent = Running::start(config(&folder, &master, Engine::NoOp)).await;
    let (mut connection, _) = master.admit().await;
    let long = v1::Label { key: "text".to_owned(), value: Some("x".repeat(1 << 10)) };
    let mut reported = BTreeSet::new();
    for number in 0..TASKS {
        let mut task = docker_task(&format!("t.{number}"), "image", "true", 31_000);
        task.labels = Some(v1::Labels { labels: vec![long.clone()] });
        connection.run(task).await;
        // Keep reading updates while sending tasks. The agent drops the link if the master, played by this test, stops
        // reading.
        receive_updates(&mut connection, &mut reported, number.saturating_sub(500)).await;
    }
    receive_updates(&mut connection, &mut reported, TASKS).await;
    drop(connection);
    let (mut connection, reregistration) = master.readmit(2).await;
    assert_eq!(reregistration.tasks.len(), TASKS);
    assert!(reregistration.tasks.iter().all(|held| held.task.labels.is_some()));
    receive_updates(&mut connection, &mut BTreeSet::new(), TASKS).await;
    agent.stop().await;
}
