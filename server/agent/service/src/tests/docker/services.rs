//! Subpaths and hooks, with real containers.

use std::fs;
use std::path::Path;

use model::protocol::OwnLabel;
use proto::mesos::v1::{TaskInfo, TaskState};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::{Engine, Image, Master, Running, config, docker_task, until};

/// It has `volume` at `/v`, and one label.
fn task(id: &str, image: &Image, script: &str, volume: &Path, label: (&str, Value)) -> TaskInfo {
    let mut task = docker_task(id, &image.0, &format!("export PATH=/bin; {script}"), 31_000);
    let container = task.container.as_mut().unwrap();
    container.docker.as_mut().unwrap().port_mappings.clear();
    let volumes = json!([{"container_path": "/v", "host_path": volume, "mode": "RW"}]);
    container.volumes = serde_json::from_value(volumes).unwrap();
    let labels = json!({"labels": [{"key": label.0, "value": label.1.to_string()}]});
    TaskInfo { labels: serde_json::from_value(labels).unwrap(), ..task }
}

#[tokio::test]
async fn a_subpath_shows_its_part_of_a_volume_and_no_link_leads_out() {
    let image = Image::busybox("subpath");
    let (folder, master) = (TempDir::new().unwrap(), Master::listen().await);
    let volume = folder.path().join("volume");
    fs::create_dir_all(volume.join("part")).unwrap();
    fs::write(volume.join("file"), "f").unwrap();
    std::os::unix::fs::symlink(folder.path(), volume.join("out")).unwrap();
    let agent = Running::start(config(&folder, &master, Engine::Docker)).await;
    let (mut connection, _) = master.admit().await;
    let with = |id, subpath: &str, script| {
        let options = json!({"options": {"/v": {"subpath": subpath}}});
        task(id, &image, script, &volume, (OwnLabel::Mounts.key(), options))
    };
    for (id, subpath, script) in [("a", "part", "echo a > /v/new"), ("b", "file", "echo b >> /v")] {
        connection.run(with(id, subpath, script)).await;
        connection.update_to(TaskState::TaskFinished).await;
    }
    let written = ["part/new", "file"].map(|it| fs::read_to_string(volume.join(it)).unwrap());
    assert_eq!(written, ["a\n", "fb\n"]);
    connection.run(with("c", "out", "true")).await;
    let message = connection.update_to(TaskState::TaskFailed).await.message.unwrap();
    assert!(message.contains("`out` for `/v` leads out of its volume"), "{message}");
    assert_eq!(fs::read_dir(folder.path().join("work/subpaths")).unwrap().count(), 0);
    agent.stop().await;
}

#[tokio::test]
async fn hooks_run_after_the_start_and_before_the_stop_also_through_a_restart() {
    let image = Image::busybox("hooks");
    let (folder, master) = (TempDir::new().unwrap(), Master::listen().await);
    let volume = folder.path().join("volume");
    let agent = Running::start(config(&folder, &master, Engine::Docker)).await;
    let (mut connection, _) = master.admit().await;
    let hook = |script: &str| json!([{"command": ["/bin/sh", "-c", script], "workingDir": "/v", "env": {"WHO": "hook"}}]);
    let with = |id, hooks: Value| {
        let script = "trap 'echo term >> /v/log; exit' TERM; while true; do sleep 0.1; done";
        task(id, &image, script, &volume, (OwnLabel::Hooks.key(), hooks))
    };
    let log = || fs::read_to_string(volume.join("log")).unwrap_or_default();
    let (first, last) = (hook("echo post $WHO >> log"), hook("echo pre >> log"));
    connection.run(with("a", json!({"postStart": first, "preStop": last}))).await;
    connection.update_to(TaskState::TaskRunning).await;
    assert_eq!(log(), "post hook\n");
    connection.settle().await;
    agent.stop().await;
    drop(connection);
    let agent = Running::start(config(&folder, &master, Engine::Docker)).await;
    let (mut connection, _) = master.readmit(2).await;
    connection.kill("a").await;
    connection.update_to(TaskState::TaskKilled).await;
    assert_eq!(log(), "post hook\npre\nterm\n");

    connection.run(with("b", json!({"postStart": hook("exit 3")}))).await;
    let message = connection.update_to(TaskState::TaskFailed).await.message.unwrap();
    assert!(message.ends_with("`post_start` hook `/bin/sh` exited with status 3"), "{message}");

    connection.run(with("c", json!({"postStart": hook("echo > log; sleep 600")}))).await;
    until("the hook", || log() == "\n").await;
    connection.kill("c").await;
    connection.update_to(TaskState::TaskKilled).await;
    agent.stop().await;
}
