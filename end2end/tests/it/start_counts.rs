//! Counts task starts through container labels and through a file in the sandbox. Each task appends its id to that file
//! when it starts.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    time::Duration,
};

use anyhow::{Result, ensure};
use end2end::{curl::get, nodes::Nodes, waiting::until};
use serde_json::{Value, json};

const TIMEOUT: Duration = Duration::from_secs(60);

/// An app `/story` whose containers record their start.
pub(crate) fn app(instances: u32, version: &str) -> Value {
    let mut app = command(instances, version);
    app["container"] =
        json!({"type": "DOCKER", "docker": {"image": "busybox", "network": "BRIDGE"}});
    app
}

/// Like [`app`], without a container.
pub(crate) fn command(instances: u32, version: &str) -> Value {
    // The script records its start before it installs the SIGTERM handler.
    let script = "echo $MESOS_TASK_ID >> $MESOS_SANDBOX/started; trap 'exit 0' TERM; while :; do sleep 1 & wait; done";
    json!({
        "id": "/story", "cmd": script, "cpus": 0.01, "mem": 16, "instances": instances,
        "labels": {"version": version},
        "backoffSeconds": 0,
    })
}

/// Waits until `instances` instances of the app are running and there is no deployment.
pub(crate) async fn settled(nodes: &Nodes, instances: u32) -> Result<()> {
    until(&format!("{instances} instances are running"), TIMEOUT, async || {
        let app = get(&nodes.marathon("/v2/apps//story")).await?.expect(200)?["app"].take();
        let is_idle = app["deployments"] == json!([]);
        ensure!(app["tasksRunning"] == instances && is_idle, "{app}");
        Ok(())
    })
    .await
}

/// Waits until `wanted` tasks have recorded their start. A task does so shortly after it is reported as running.
pub(crate) async fn marked(nodes: &Nodes, wanted: usize) -> Result<()> {
    until(&format!("{wanted} tasks have recorded their start"), TIMEOUT, async || {
        let starts = starts(nodes)?;
        ensure!(starts.len() >= wanted, "recorded starts: {starts:?}");
        Ok(())
    })
    .await
}

/// How often each task was started, according to the files in the sandboxes.
fn starts(nodes: &Nodes) -> Result<BTreeMap<String, usize>> {
    let mut starts = BTreeMap::new();
    for file in files_named("started", &nodes.work_dir("agent"))? {
        for task in fs::read_to_string(file)?.lines() {
            *starts.entry(task.to_owned()).or_default() += 1;
        }
    }
    Ok(starts)
}

/// Checks that exactly `wanted` tasks ran, and that each task started only once and has only one container.
pub(crate) async fn check(nodes: &Nodes, wanted: usize) -> Result<()> {
    marked(nodes, wanted).await?;
    let mut containers: BTreeMap<String, usize> = BTreeMap::new();
    for container in nodes.containers().await? {
        *containers.entry(container.label("ekiden.task").to_owned()).or_default() += 1;
    }
    ensure!(containers.values().all(|count| *count == 1), "containers by task: {containers:?}");
    let starts = starts(nodes)?;
    ensure!(starts.values().all(|count| *count == 1), "starts by task: {starts:?}");
    ensure!(starts.len() == wanted, "{wanted} tasks should have run, recorded starts: {starts:?}");
    Ok(())
}

fn files_named(name: &str, folder: &Path) -> Result<Vec<PathBuf>> {
    let mut found = Vec::new();
    let mut folders = vec![folder.to_path_buf()];
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(folder)? {
            let entry = entry?;
            // Skips symbolic links such as `runs/latest`, whose targets are visited anyway.
            if entry.file_type()?.is_dir() {
                folders.push(entry.path());
            } else if entry.file_name() == name && entry.file_type()?.is_file() {
                found.push(entry.path());
            }
        }
    }
    Ok(found)
}
