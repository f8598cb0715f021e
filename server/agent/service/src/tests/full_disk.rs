//! Tests an agent whose disk is full, either while it runs or when it starts.

use std::fs::{self, File, FileTimes};
use std::path::Path;
use std::time::{Duration, SystemTime};

use proto::link::{Ping, UpdateFramework, master_frame};
use proto::mesos::v1::task_status::Reason;
use proto::mesos::v1::{self, TaskState};
use tempfile::TempDir;

use super::master::{Connection, Master, docker_task, framework_id};
use super::small_disk::SmallDisk;
use super::{AgentConfig, Engine, Running, config};

/// The configuration of an agent whose work directory is on `disk`.
fn config_on(disk: &SmallDisk, master: &Master) -> AgentConfig {
    let temp_dir = TempDir::new().unwrap();
    AgentConfig { work_dir: disk.path().join("work"), ..config(&temp_dir, master, Engine::NoOp) }
}

async fn run(connection: &mut Connection, task: &str) {
    connection.run(docker_task(task, "image", "true", 31_000)).await;
}

/// Runs a new task, which must be refused because the disk is full.
async fn assert_refused(connection: &mut Connection, task: &str) {
    run(connection, task).await;
    let refused = connection.update_to(TaskState::TaskFailed).await;
    assert_eq!(refused.reason, Some(Reason::ContainerLaunchFailed as i32));
    let message = refused.message.unwrap();
    assert!(message.contains("the disk of agent S0 is full"), "{message}");
}

#[tokio::test]
async fn a_full_disk_keeps_running_tasks_and_refuses_new_ones_until_space_is_freed() {
    let disk = SmallDisk::of_mebibytes(24);
    let master = Master::listen().await;
    let agent = Running::start(config_on(&disk, &master)).await;
    let (mut connection, _) = master.admit().await;
    for task in ["web.1", "web.2"] {
        run(&mut connection, task).await;
        connection.update_to(TaskState::TaskRunning).await;
    }

    disk.fill();
    assert_refused(&mut connection, "web.3").await;
    connection.kill("web.1").await;
    connection.update_to(TaskState::TaskKilled).await;
    connection.settle().await;

    disk.free();
    run(&mut connection, "web.4").await;
    connection.update_to(TaskState::TaskRunning).await;
    let states = agent.json("/state").await;
    assert_eq!(states["frameworks"][0]["executors"].as_array().unwrap().len(), 2);
    agent.stop().await;
}

/// Makes a sandbox look as if nobody had touched it for a long time.
fn make_old(sandbox: &Path) {
    let long_ago = FileTimes::new().set_modified(SystemTime::UNIX_EPOCH);
    for path in [sandbox.join("stdout"), sandbox.join("stderr"), sandbox.to_owned()] {
        File::open(path).unwrap().set_times(long_ago).unwrap();
    }
}

#[tokio::test]
async fn a_start_on_a_full_disk_removes_old_sandboxes_first() {
    let disk = SmallDisk::of_mebibytes(24);
    let master = Master::listen().await;
    let agent = Running::start(config_on(&disk, &master)).await;
    let (mut connection, _) = master.admit().await;
    run(&mut connection, "old.1").await;
    connection.update_to(TaskState::TaskRunning).await;
    connection.kill("old.1").await;
    connection.update_to(TaskState::TaskKilled).await;
    connection.settle().await;
    agent.stop().await;
    drop(connection);
    let runs = disk.path().join("work/slaves/S0/frameworks/F-0000/executors/old.1/runs");
    // The sandbox of an earlier task, which the agent has forgotten.
    let sandbox = fs::canonicalize(&runs).unwrap().join("of-an-earlier-task");
    crate::work_dir::create_sandbox(&sandbox).unwrap();
    fs::write(sandbox.join("data"), vec![1; 9 << 20]).unwrap();
    make_old(&sandbox);
    disk.fill();

    let agent = Running::start(config_on(&disk, &master)).await;
    assert!(!sandbox.exists(), "its space was needed");
    let (mut connection, reregistration) = master.readmit(2).await;
    assert_eq!(reregistration.agent_id.value, "S0");
    run(&mut connection, "web.1").await;
    connection.update_to(TaskState::TaskRunning).await;
    agent.stop().await;
}

#[tokio::test]
async fn a_start_on_a_full_disk_with_nothing_to_remove_resumes_the_journal() {
    let disk = SmallDisk::of_mebibytes(24);
    let master = Master::listen().await;
    let agent = Running::start(config_on(&disk, &master)).await;
    let (mut connection, _) = master.admit().await;
    run(&mut connection, "web.1").await;
    connection.update_to(TaskState::TaskRunning).await;
    connection.settle().await;
    agent.stop().await;
    drop(connection);
    disk.fill();

    for link in [2, 3] {
        let agent = Running::start(config_on(&disk, &master)).await;
        let (mut connection, reregistration) = master.readmit(link).await;
        let held: Vec<_> =
            reregistration.tasks.iter().map(|held| &held.task.task_id.value).collect();
        if link == 2 {
            assert_eq!(held, ["web.1"]);
            // The `noop` containerizer loses its containers when the agent restarts, so the task fails.
            connection.update_to(TaskState::TaskFailed).await;
        } else {
            assert!(held.is_empty(), "its end was reported already: {held:?}");
        }
        assert_refused(&mut connection, "web.2").await;
        connection.settle().await;
        agent.stop().await;
    }

    disk.free();
    let agent = Running::start(config_on(&disk, &master)).await;
    let (mut connection, reregistration) = master.readmit(4).await;
    assert!(reregistration.tasks.is_empty(), "{reregistration:?}");
    run(&mut connection, "web.3").await;
    connection.update_to(TaskState::TaskRunning).await;
    agent.stop().await;
}

#[tokio::test]
async fn the_agent_pauses_while_it_cannot_write_its_journal() {
    let disk = SmallDisk::of_mebibytes(24);
    let master = Master::listen().await;
    let agent = Running::start(config_on(&disk, &master)).await;
    let (mut connection, _) = master.admit().await;
    run(&mut connection, "web.1").await;
    connection.update_to(TaskState::TaskRunning).await;
    connection.settle().await;
    disk.fill();
    // Each iteration makes the agent write a 1 MiB journal record.
    for name in ["a", "b", "c", "d", "e", "f"] {
        let framework = v1::FrameworkInfo {
            id: Some(framework_id()),
            name: name.repeat(1 << 20),
            ..v1::FrameworkInfo::default()
        };
        connection.send(master_frame::Body::UpdateFramework(UpdateFramework { framework })).await;
    }
    connection.send(master_frame::Body::Ping(Ping { sequence: 7 })).await;
    let answer = tokio::time::timeout(Duration::from_secs(3), connection.next()).await;
    assert!(answer.is_err(), "the agent continued without its journal: {answer:?}");
    assert!(!agent.stop.is_cancelled(), "the agent has stopped");

    disk.free();
    let answer = connection.next().await;
    assert!(matches!(answer, proto::link::agent_frame::Body::Pong(_)), "{answer:?}");
    agent.stop().await;
    drop(connection);
    let agent = Running::start(config_on(&disk, &master)).await;
    let (_connection, reregistration) = master.readmit(2).await;
    assert_eq!(reregistration.tasks.len(), 1);
    assert!(reregistration.frameworks[0].name.starts_with("fff"), "the last record is lost");
    agent.stop().await;
}
