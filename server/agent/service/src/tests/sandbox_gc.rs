//! Garbage collection of sandboxes while the agent runs. A sandbox is removed some time after its task has ended, and
//! sooner if the disk fills up.

use std::fs::{self, File, FileTimes};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use proto::mesos::v1::TaskState;
use tempfile::TempDir;

use super::master::{Connection, Master, docker_task};
use super::small_disk::SmallDisk;
use super::{AgentConfig, Engine, Retention, Running, config};

const TIMEOUT: Duration = Duration::from_secs(30);
const HOUR: Duration = Duration::from_secs(3_600);

/// Sets the given retention delay and a short garbage collection interval.
fn with_gc_delay(config: AgentConfig, delay: Duration) -> AgentConfig {
    let watch_interval = Duration::from_millis(50);
    AgentConfig { retention: Retention { delay, disk_headroom: 0.1, watch_interval }, ..config }
}

/// Runs a task and returns its sandbox.
async fn run(agent: &Running, connection: &mut Connection, task: &str) -> PathBuf {
    connection.run(docker_task(task, "image", "true", 31_000)).await;
    connection.update_to(TaskState::TaskRunning).await;
    let state = agent.json("/state").await;
    let mut executors = state["frameworks"][0]["executors"].as_array().unwrap().iter();
    let executor = executors.find(|executor| executor["id"] == task).unwrap();
    PathBuf::from(executor["directory"].as_str().unwrap())
}

async fn end(connection: &mut Connection, task: &str) {
    connection.kill(task).await;
    connection.update_to(TaskState::TaskKilled).await;
    connection.settle().await;
}

/// Makes a sandbox look as if its task had written nothing for `age`.
fn make_old(sandbox: &Path, age: Duration) {
    let then = SystemTime::UNIX_EPOCH.elapsed().unwrap() - age;
    let times = FileTimes::new().set_modified(SystemTime::UNIX_EPOCH + then);
    for path in [sandbox.join("stdout"), sandbox.join("stderr"), sandbox.to_owned()] {
        File::open(path).unwrap().set_times(times).unwrap();
    }
}

async fn wait_until_removed(folder: &Path) {
    let gone = tokio::time::timeout(TIMEOUT, async {
        while folder.exists() {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    });
    assert!(gone.await.is_ok(), "`{}` is still there", folder.display());
}

#[tokio::test]
async fn sandbox_retention_counts_from_the_task_end_not_from_the_last_write() {
    let folder = TempDir::new().unwrap();
    let master = Master::listen().await;
    let agent = Running::start(with_gc_delay(
        config(&folder, &master, Engine::NoOp),
        Duration::from_secs(600),
    ))
    .await;
    let (mut connection, _) = master.admit().await;
    let silent = run(&agent, &mut connection, "silent.1").await;
    let running = run(&agent, &mut connection, "lives.1").await;
    for sandbox in [&silent, &running] {
        make_old(sandbox, HOUR);
    }
    end(&mut connection, "silent.1").await;
    // Create an expired sandbox as a marker. Once the garbage collector has removed the marker, we know that it has
    // examined the other sandboxes too.
    let old = silent.with_file_name("ended-an-hour-ago");
    super::super::work_dir::create_sandbox(&old).unwrap();
    make_old(&old, HOUR);
    wait_until_removed(&old).await;
    assert!(silent.exists(), "its task has only just ended");
    assert!(running.exists(), "its task is still running");
    // The sandbox of a task that has just ended is kept even if its folder has an old modification time.
    make_old(&silent, HOUR);
    super::super::work_dir::create_sandbox(&old).unwrap();
    make_old(&old, HOUR);
    wait_until_removed(&old).await;
    assert!(silent.exists(), "its task has only just ended");
    agent.stop().await;
    // A sandbox whose modification time is in the future is still removed. The agent goes by the task's recorded end
    // time instead, even after a restart.
    let far = SystemTime::UNIX_EPOCH + Duration::from_secs(4_070_908_800);
    File::open(&silent).unwrap().set_times(FileTimes::new().set_modified(far)).unwrap();
    let short_delay = with_gc_delay(config(&folder, &master, Engine::NoOp), Duration::from_secs(1));
    let agent = Running::start(short_delay).await;
    wait_until_removed(&silent).await;
    // The sandbox's empty parent folders are removed too.
    wait_until_removed(silent.parent().unwrap().parent().unwrap()).await;
    agent.stop().await;
}

#[tokio::test]
async fn sandboxes_of_ended_tasks_are_removed_early_when_the_disk_fills_up() {
    let disk = SmallDisk::of_mebibytes(64);
    let temp_dir = TempDir::new().unwrap();
    let master = Master::listen().await;
    let plain = config(&temp_dir, &master, Engine::NoOp);
    let on_disk = AgentConfig { work_dir: disk.path().join("work"), ..plain };
    let agent = Running::start(with_gc_delay(on_disk, HOUR * 24 * 7)).await;
    let (mut connection, _) = master.admit().await;
    let running = run(&agent, &mut connection, "lives.1").await;
    // The sandbox of a task that the agent has forgotten. The retention delay is a week, so a two-hour-old sandbox is
    // kept as long as most of the disk is free.
    let ended = running.with_file_name("ended-two-hours-ago");
    super::super::work_dir::create_sandbox(&ended).unwrap();
    make_old(&ended, HOUR * 2);
    make_old(&running, HOUR * 2);
    let marker = ended.with_file_name("older-than-a-week");
    super::super::work_dir::create_sandbox(&marker).unwrap();
    make_old(&marker, HOUR * 24 * 8);
    wait_until_removed(&marker).await;
    assert!(ended.exists(), "the disk still has enough space");
    // Fill the disk. Together with the space reserved for the journal, this file takes up more than 90 % of the disk.
    // The free space then falls below the required headroom of 10 %.
    fs::write(disk.path().join("filling"), vec![1; 55 << 20]).unwrap();
    wait_until_removed(&ended).await;
    assert!(running.exists(), "its task is still running");
    agent.stop().await;
}
