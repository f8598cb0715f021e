//! A master and an agent configured as in the deployment guide: the cluster settings come only from files under `/etc`,
//! not from command-line flags.

use std::{fs, os::unix::fs::symlink, path::Path};

use anyhow::{Context, Result, ensure};
use end2end::{
    curl,
    ensemble::{Ensemble, MASTERS},
    isolated_machine::{IsolatedMachine, TIMEOUT},
    waiting::until,
};
use serde_json::Value;

/// Pairs each machine address in the deployment guide with the address that this test uses instead. The replacements
/// come from the ranges reserved for documentation (RFC 5737).
const MACHINES: [(&str, &str); 4] = [
    ("182.48.115.233", "192.0.2.1"),
    ("182.48.115.235", "192.0.2.2"),
    ("182.48.115.236", "192.0.2.3"),
    ("182.48.115.237", "192.0.2.11"),
];

/// Copies the configuration files of one of the guide's machines to `root`, passing each line through `change`.
fn copy_guide_files(
    machine: &str,
    root: &Path,
    change: &dyn Fn(&str) -> Option<String>,
) -> Result<()> {
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/guide").join(machine);
    copy(&source, root, change)
}

fn copy(from: &Path, to: &Path, change: &dyn Fn(&str) -> Option<String>) -> Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let target = to.join(entry.file_name());
        if entry.file_type()?.is_dir() {
            copy(&entry.path(), &target, change)?;
            continue;
        }
        let text = fs::read_to_string(entry.path())?;
        let text: Vec<_> = text.lines().filter_map(change).collect();
        fs::write(target, text.join("\n") + "\n")?;
    }
    Ok(())
}

fn with_our_addresses(line: &str) -> String {
    MACHINES.iter().fold(line.to_owned(), |line, (guides, ours)| line.replace(guides, ours))
}

/// Like [`with_our_addresses`], but for a cluster that has only the guide's first master.
fn with_one_master(line: &str) -> Option<String> {
    if line.starts_with("server.2") || line.starts_with("server.3") {
        return None;
    }
    let line = if line == "2" { "1" } else { line };
    Some(with_our_addresses(line).replace(",192.0.2.2:2181,192.0.2.3:2181", ""))
}

#[tokio::test]
async fn the_guides_files_start_a_master_and_an_agent() -> Result<()> {
    let addresses = MACHINES.map(|(_, ours)| ours);
    let machine = IsolatedMachine::start(&addresses).await?;
    let (on_master, on_slave) = (machine.path("master-1"), machine.path("slave-1"));
    copy_guide_files("master-1", &on_master, &with_one_master)?;
    copy_guide_files("slave-1", &on_slave, &with_one_master)?;
    let logs = machine.path("logs");
    fs::write(on_master.join("etc/mesos-master/log_dir"), logs.display().to_string())?;

    // Run the binary as `mesos-master` and `mesos-slave`, the names that the packaged services use.
    let (mesos_master, mesos_slave) = (machine.path("mesos-master"), machine.path("mesos-slave"));
    symlink(machine.program(), &mesos_master)?;
    symlink(machine.program(), &mesos_slave)?;
    let root = |path: &Path| format!("--config_root={}", path.display());
    let _master = machine.node("master", &mesos_master, &[&root(&on_master)])?;
    let json = async |url: &str| -> Result<Value> {
        let (status, body) = machine.curl(url, &[]).await?;
        ensure!(status == "200", "{url}: {status} {body}");
        Ok(serde_json::from_str(&body)?)
    };
    until("the master leads", TIMEOUT, async || {
        let state = json("http://192.0.2.1:5050/state").await?;
        ensure!(state["hostname"] == "192.0.2.1", "{}", state["hostname"]);
        ensure!(state["flags"]["zk"] == "zk://192.0.2.1:2181/mesos", "{}", state["flags"]);
        Ok(())
    })
    .await
    .with_context(|| machine.log("master"))?;
    // Marathon has its own election, which may finish later than the master's.
    let info =
        until("Marathon answers", TIMEOUT, async || json("http://192.0.2.1:8080/v2/info").await)
            .await
            .with_context(|| machine.log("master"))?;
    ensure!(info["marathon_config"]["master"] == "zk://192.0.2.1:2181/mesos", "{info}");
    ensure!(info["marathon_config"]["hostname"] == "192.0.2.1", "{info}");
    ensure!(info["zookeeper_config"]["zk"] == "zk://192.0.2.1:2181/marathon", "{info}");
    let log = fs::read_to_string(logs.join("mesos-master.INFO"))?;
    ensure!(log.contains("flags from files:"), "{log}");

    // This is the only step that is not in the guide. It is needed because a master that is reachable from other
    // machines requires a secret from its agents.
    let secret = machine.path("master").join("cluster_secret").display().to_string();
    fs::write(on_slave.join("etc/mesos-slave/cluster_secret_file"), secret)?;
    // Point the agent at a Docker socket that does not exist: it can register without a Docker Engine.
    let socket = machine.path("docker.sock").display().to_string();
    fs::write(on_slave.join("etc/mesos-slave/docker_socket"), socket)?;
    let _agent = machine.node("agent", &mesos_slave, &[&root(&on_slave)])?;
    until("the agent is active", TIMEOUT, async || {
        let slaves = json("http://192.0.2.1:5050/slaves").await?;
        let slave = &slaves["slaves"][0];
        ensure!(slave["active"] == true && slave["hostname"] == "192.0.2.11", "{slaves}");
        ensure!(slave["pid"] == "slave(1)@192.0.2.11:5051", "{slaves}");
        Ok(())
    })
    .await
    .with_context(|| machine.log("agent"))
}

mod heavy {
    use super::*;

    #[tokio::test]
    async fn the_guides_files_start_three_masters() -> Result<()> {
        let mut cluster = Ensemble::prepare().await?;
        for master in MASTERS {
            let root = cluster.machine(master).path("");
            // Reuse master-1's files for every master, because the masters differ only in `myid` and in their host names.
            copy_guide_files("master-1", &root, &|line| {
                Some(match line {
                    "1" => master.to_string(),
                    "182.48.115.233" => format!("192.0.2.{master}"),
                    line => with_our_addresses(line),
                })
            })?;
            fs::remove_file(root.join("etc/mesos-master/cluster_secret_file"))?;
        }
        copy_guide_files("slave-1", &cluster.machine(0).path(""), &|line| {
            Some(with_our_addresses(line))
        })?;
        cluster.start_master(1)?;
        cluster.machine(1).wait_for_log("node", "waiting for more masters").await?;
        let waiting = curl::get("http://192.0.2.1:8080/v2/apps").await?;
        ensure!(
            waiting.status == 503 && waiting.body.contains("2 of these must run"),
            "{}",
            waiting.body
        );

        let secret = cluster.work_dir(1).join("cluster_secret");
        for master in [2, 3] {
            cluster.start_master(master)?;
            let log = cluster.exited(master).await?;
            ensure!(log.contains("cluster_secret from 192.0.2.1"), "{log}");
            fs::copy(&secret, cluster.work_dir(master).join("cluster_secret"))?;
        }
        cluster.configure(0, "etc/mesos-slave/cluster_secret_file", &secret.to_string_lossy())?;
        cluster.start_all("noop").await.map(drop)
    }
}
