//! Images of type MESOS and task groups, with the real engine.

use std::collections::BTreeMap;

use proto::link::agent_frame;
use proto::mesos::v1::{TaskInfo, TaskState, TaskStatus};
use serde_json::{Value, from_value, json};
use tempfile::TempDir;

use super::docker::{Image, docker, free_port, page, until};
use super::master::{Connection, Master, docker_task};
use super::{Engine, Running, config};

const EXECUTORS: &str = "/frameworks/F-0000/executors";

/// A task whose container of type MESOS has these fields, and perhaps an image.
fn task(id: &str, image: Option<&Image>, command: Value, mut container: Value) -> TaskInfo {
    container["type"] = json!("MESOS");
    container["mesos"] =
        json!({"image": image.map(|it| json!({"type": "DOCKER", "docker": {"name": it.0}}))});
    let mut task = docker_task(id, "", "", 0);
    task.resources.pop();
    TaskInfo {
        command: from_value(command).unwrap(),
        container: from_value(container).unwrap(),
        ..task
    }
}

/// Acknowledges updates until `count` tasks have sent one that is wanted, and returns those.
async fn statuses(
    connection: &mut Connection,
    count: usize,
    is_wanted: impl Fn(&TaskStatus) -> bool,
) -> BTreeMap<String, TaskStatus> {
    let mut found = BTreeMap::new();
    while found.len() < count {
        let agent_frame::Body::UpdateStatus(update) = connection.next().await else { continue };
        let status = connection.acknowledge(update.status).await;
        if is_wanted(&status) {
            found.insert(status.task_id.value.clone(), status);
        } else {
            assert!(!has_ended(&status), "{status:?}");
        }
    }
    found
}

fn has_ended(status: &TaskStatus) -> bool {
    model::TaskState::from_number(status.state).unwrap().is_terminal()
}

/// A Docker network for one test.
struct Network(String);

impl Drop for Network {
    fn drop(&mut self) {
        docker(&["network", "rm", &self.0]);
    }
}

#[tokio::test]
async fn an_image_and_a_command_get_their_user_terminal_shared_memory_and_networks() {
    let (image, network) =
        (Image::busybox("mesos"), Network(format!("ekiden-test-{}", std::process::id())));
    docker(&["network", "create", &network.0]);
    let (folder, master) = (TempDir::new().unwrap(), Master::listen().await);
    let agent = Running::start(config(&folder, &master, Engine::Docker)).await;
    let (mut connection, _) = master.admit().await;
    let script = "b=/bin/busybox; [ -t 1 ] && [ $PWD = $MESOS_SANDBOX ] && echo $($b id -u) $(ulimit -n) \
                  $($b df -m /dev/shm | $b awk 'END {print $2}') $($b grep -c eth /proc/net/dev)";
    let container = json!({
        "network_infos": [{"name": "mesos-bridge"}, {"name": network.0}], "tty_info": {},
        "linux_info": {"ipc_mode": "PRIVATE", "shm_size": 16},
        "rlimit_info": {"rlimits": [{"type": "RLMT_NOFILE", "soft": 99, "hard": 99}]},
    });
    let arguments = json!({"shell": false, "value": "/bin/sh", "arguments": ["sh", "-c", script], "user": "nobody"});
    connection.run(task("image", Some(&image), arguments, container.clone())).await;
    connection.run(task("command", None, json!({"value": script}), container)).await;
    let ends = statuses(&mut connection, 2, has_ended).await;
    for (id, user) in [("image", 65_534), ("command", 0)] {
        assert_eq!(ends[id].state(), TaskState::TaskFinished, "{:?}", ends[id]);
        let output = agent
            .text(&format!("/files/download?path={EXECUTORS}/{id}/runs/latest/stdout"))
            .await
            .1;
        assert_eq!(output, format!("{user} 99 16 2\r\n"));
    }
    let filter = format!("network={}", network.0);
    until("the end of the holder", || {
        !docker(&["ps", "-a", "--filter", &filter]).contains("holder")
    })
    .await;
    agent.stop().await;
}

#[tokio::test]
async fn a_command_and_an_image_see_the_same_docker_volume() {
    let (image, name) = (Image::busybox("volume"), format!("ekiden-test-{}", std::process::id()));
    let (folder, master) = (TempDir::new().unwrap(), Master::listen().await);
    let agent = Running::start(config(&folder, &master, Engine::Docker)).await;
    let (mut connection, _) = master.admit().await;
    let source =
        json!({"type": "DOCKER_VOLUME", "docker_volume": {"name": name, "driver": "local"}});
    let container =
        json!({"volumes": [{"mode": "RW", "container_path": "data", "source": source}]});
    for (id, image, script) in [
        ("write", None, "echo kept > data/note"),
        ("read", Some(&image), "[ $(cat data/note) = kept ]"),
    ] {
        connection.run(task(id, image, json!({"value": script}), container.clone())).await;
        let ends = statuses(&mut connection, 1, has_ended).await;
        assert_eq!(ends[id].state(), TaskState::TaskFinished, "{:?}", ends[id]);
    }
    let filter = format!("volume={name}");
    until("the end of the holder", || {
        !docker(&["ps", "-a", "--filter", &filter]).contains("holder")
    })
    .await;
    agent.stop().await;
    for container in docker(&["ps", "-aq", "--filter", &filter]).lines() {
        docker(&["rm", container]);
    }
    docker(&["volume", "rm", &name]);
}

#[tokio::test]
async fn a_mixed_group_shares_its_network_and_a_volume_through_a_restart_and_ends_together() {
    let image = Image::busybox("group");
    let (folder, master, port) =
        (TempDir::new().unwrap(), Master::listen().await, free_port(31_700));
    let agent = Running::start(config(&folder, &master, Engine::Docker)).await;
    let (mut connection, _) = master.admit().await;
    let source =
        json!({"type": "SANDBOX_PATH", "sandbox_path": {"type": "PARENT", "path": "pages"}});
    let container = json!({"volumes": [{"mode": "RW", "container_path": "www", "source": source}],
                           "linux_info": {"ipc_mode": "SHARE_PARENT"}});
    let serve = "echo shared > /dev/shm/note; trap 'exit 0' TERM; httpd -f -p 80 -h www & wait";
    let write = "until [ -s /dev/shm/note ] && cat /dev/shm/note > www/index.html && /bin/busybox wget -qO- http://127.0.0.1/; do sleep 0.1; done; sleep 999";
    let mut tasks = vec![
        task("web", Some(&image), json!({"value": serve, "user": "nobody"}), container.clone()),
        task("sidecar", None, json!({"value": write}), container),
    ];
    let checks = [
        json!({"type": "HTTP", "http": {"port": 80}}),
        json!({"type": "TCP", "tcp": {"port": 80}}),
    ];
    for (task, mut check) in tasks.iter_mut().zip(checks) {
        (check["delay_seconds"], check["interval_seconds"], check["grace_period_seconds"]) =
            (json!(0), json!(0.2), json!(60));
        task.health_check = from_value(check).unwrap();
    }
    let network = json!({"name": "mesos-bridge", "port_mappings": [{"host_port": port, "container_port": 80}]});
    let executor = json!({"type": "DEFAULT", "executor_id": {"value": "pod"},
        "resources": docker_task("", "", "", port).resources, "container": {"type": "MESOS", "network_infos": [network]}});
    connection.run_group(from_value(executor).unwrap(), tasks).await;
    let healthy = statuses(&mut connection, 2, TaskStatus::healthy).await;
    let [web, sidecar] = ["web", "sidecar"].map(|id| json!(healthy[id].container_status));
    assert_eq!(web["network_infos"], sidecar["network_infos"]);
    let stdout =
        folder.path().join(format!("work/slaves/S0{EXECUTORS}/sidecar/runs/latest/stdout"));
    until("the sidecar's request", || std::fs::read_to_string(&stdout).unwrap() == "shared\n")
        .await;
    let measured = agent.json("/monitor/statistics").await;
    let has_traffic = |it: &Value| it["statistics"]["net_rx_bytes"].is_number();
    assert!(
        measured[0].is_object() && measured.as_array().unwrap().iter().all(has_traffic),
        "{measured}"
    );

    agent.stop().await;
    let agent = Running::start(config(&folder, &master, Engine::Docker)).await;
    let (mut connection, report) = master.readmit(2).await;
    assert_eq!((report.executors.len(), report.tasks.len()), (1, 2));
    assert!(page(u16::try_from(port).unwrap()).unwrap().ends_with("shared\n"));
    let executors = &agent.json("/state").await["frameworks"][0]["executors"];
    assert_eq!((&executors[1], executors[0]["tasks"].as_array().unwrap().len()), (&Value::Null, 2));
    let path = format!("{}/tasks/sidecar/stdout", executors[0]["directory"].as_str().unwrap());
    assert_eq!(agent.text(&format!("/files/download?path={path}")).await.1, "shared\n");

    connection.kill("sidecar").await;
    let ends = statuses(&mut connection, 2, |it| it.state() == TaskState::TaskKilled).await;
    assert!(ends["web"].message().ends_with("task 'sidecar' of its group was killed"));
    let holder = format!("name={}", web["container_id"]["parent"]["value"].as_str().unwrap());
    until("the end of the holder", || docker(&["ps", "-aq", "--filter", &holder]).is_empty()).await;
    agent.stop().await;
}
