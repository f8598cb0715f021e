//! Statistics of a real command and a real container.

use std::time::Duration;

use proto::mesos::v1::TaskState;
use serde_json::{Value, json};
use tempfile::TempDir;
use web::operator::transport::Media;

use super::commands::{World, shell_task};
use super::docker::Image;
use super::master::{Master, docker_task};
use super::{Engine, Running, config};

/// Holds 4 MiB and burns CPU time until the file `stop` appears or the sandbox is removed.
const BUSY: &str = "a=x; while [ ${#a} -lt 4000000 ]; do a=$a$a; done; \
                    : > busy; while [ -e busy ] && [ ! -e stop ]; do :; done; exit 3";

/// Waits until the task's statistics reflect the memory and CPU load of [`BUSY`].
async fn busy_statistics(agent: &Running) -> Value {
    let mut statistics = Value::Null;
    let waited = tokio::time::timeout(Duration::from_secs(60), async {
        while statistics["cpus_user_time_secs"].as_f64().unwrap_or(0.0) < 0.05
            || statistics["mem_rss_bytes"].as_u64() < Some(4_000_000)
        {
            tokio::time::sleep(Duration::from_millis(50)).await;
            statistics = agent.json("/monitor/statistics.json").await[0]["statistics"].clone();
        }
    })
    .await;
    assert!(waited.is_ok(), "{statistics}");
    assert_eq!((&statistics["processes"], &statistics["cpus_limit"]), (&json!(1), &json!(0.1)));
    let (_, metrics) = agent.text("/metrics").await;
    let series = r#"mesos_task_memory_rss_bytes{framework_id="F-0000",task_id="busy""#;
    assert!(metrics.contains(series), "{metrics}");
    statistics
}

#[tokio::test]
async fn a_command_is_measured_and_can_be_waited_for() {
    let world = World::new().await;
    let (agent, mut connection) = world.admitted().await;
    connection.run(shell_task("busy", BUSY)).await;
    let running = connection.update_to(TaskState::TaskRunning).await;
    let statistics = busy_statistics(&agent).await;
    assert!(statistics["net_rx_bytes"].is_null(), "the host's traffic is not the task's");
    let id = running.container_status.unwrap().container_id;
    let call = json!({"type": "WAIT_CONTAINER", "wait_container": {"container_id": id}});
    let stop = tokio::fs::write(world.sandbox("busy").join("stop"), "");
    let (answer, stopped) = tokio::join!(agent.call(Media::Json, &call), stop);
    stopped.unwrap();
    assert_eq!(answer["wait_container"]["exit_status"], 3 * 256);
    assert_eq!(agent.json("/monitor/statistics").await, json!([]));
    connection.update_to(TaskState::TaskFailed).await;
    world.wait_for_cleanup().await;
    agent.stop().await;
}

#[tokio::test]
async fn a_docker_container_is_measured() {
    let image = Image::busybox("usage");
    let (folder, master) = (TempDir::new().unwrap(), Master::listen().await);
    let agent = Running::start(config(&folder, &master, Engine::Docker)).await;
    let (mut connection, _) = master.admit().await;
    let mut task = docker_task("busy", &image.0, BUSY, 31_000);
    task.container.as_mut().unwrap().docker.as_mut().unwrap().port_mappings.clear();
    task.resources[1].scalar.as_mut().unwrap().value = 64.0;
    connection.run(task).await;
    connection.update_to(TaskState::TaskRunning).await;
    let statistics = busy_statistics(&agent).await;
    assert_eq!(statistics["mem_limit_bytes"], 64 * 1_024 * 1_024);
    assert!(
        statistics["mem_total_bytes"].is_u64() && statistics["net_rx_bytes"].is_u64(),
        "{statistics}"
    );
    agent.stop().await;
}
