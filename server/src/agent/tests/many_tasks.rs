//! An agent with so many tasks that its re-registration is split into several frames.

use std::collections::BTreeSet;

use tempfile::TempDir;
use wire::link::agent_frame;
use wire::mesos::v1::{self, TaskState};

use super::master::{Connection, Master, docker_task};
use super::{Engine, Running, config};

/// Enough tasks that their long definitions do not fit into one frame.
const TASKS: usize = 9_000;

/// Reads status updates without acknowledging them, until `tasks` different tasks have reported.
async fn hear(connection: &mut Connection, heard: &mut BTreeSet<String>, tasks: usize) {
    while heard.len() < tasks {
        if let agent_frame::Body::UpdateStatus(update) = connection.next().await {
            assert_eq!(
                update.status.state,
                TaskState::TaskStarting as i32,
                "an update is sent only after the one before is acknowledged"
            );
            heard.insert(update.status.task_id.value);
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn nine_thousand_tasks_with_long_definitions_are_told_on_a_new_link() {
    let (folder, master) = (TempDir::new().unwrap(), Master::listen().await);
    let agent = Running::start(config(&folder, &master, Engine::NoOp)).await;
    let (mut connection, _) = master.admit().await;
    let long = v1::Label { key: "text".to_owned(), value: Some("x".repeat(1 << 10)) };
    let mut heard = BTreeSet::new();
    for number in 0..TASKS {
        let mut task = docker_task(&format!("t.{number}"), "image", "true", 31_000);
        task.labels = Some(v1::Labels { labels: vec![long.clone()] });
        connection.run(task).await;
        // Do not fall too far behind: the agent drops a master that does not read.
        hear(&mut connection, &mut heard, number.saturating_sub(500)).await;
    }
    hear(&mut connection, &mut heard, TASKS).await;
    drop(connection);
    let (mut connection, told) = master.take_back(2).await;
    assert_eq!(told.tasks.len(), TASKS);
    assert!(told.tasks.iter().all(|held| held.task.labels.is_some()));
    hear(&mut connection, &mut BTreeSet::new(), TASKS).await;
    agent.stop().await;
}
