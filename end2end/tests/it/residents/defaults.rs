//! What outlives a machine although nobody has set anything.

use std::fs;

use anyhow::{Context as _, Result, ensure};
use end2end::cluster::{Cluster, program};
use end2end::curl::{get, send};
use end2end::waiting::until;
use serde_json::json;
use tokio::process::Command;

use super::TIMEOUT;

#[tokio::test]
async fn a_volume_and_the_masters_are_on_another_agent_without_any_setting() -> Result<()> {
    let cluster = Cluster::start(2).await?;
    let volume = json!({"containerPath": "data", "mode": "RW", "persistent": {"size": 10}});
    let app = json!({"cmd": "[ -e data/id ] || echo $MESOS_TASK_ID > data/id; exec sleep 1000", "cpus": 0.1, "mem": 32,
        "container": {"type": "MESOS", "volumes": [volume]}});
    send("PUT", &cluster.marathon("/v2/apps/db"), &app).await?.expect(201)?;
    let task = cluster.settled("/db", 1).await?["tasks"][0].take();
    let (own, other) = if task["host"] == cluster.agent_host(1) {
        ("agent-1", "agent-2")
    } else {
        ("agent-2", "agent-1")
    };
    the_master_is_restored_from(&cluster, other).await?;

    let held = async || {
        let mut all = get(&cluster.marathon("/ekiden/v1/volumes")).await?.expect(200)?;
        let mut all = all["volumes"].as_array_mut().into_iter().flatten();
        all.find(|it| it["state"] != "kept").map(serde_json::Value::take).context("no volume")
    };
    until("the volume has a snapshot on the other agent", TIMEOUT * 2, async || {
        let copies = held().await?["copies"].take();
        ensure!(copies["latest"]["hosts"][0].is_string(), "{copies}");
        Ok(())
    })
    .await?;
    cluster.manage(&["status", "--check"]).await?;
    cluster.control("kill", own).await?;
    until("the machine is lost", TIMEOUT, async || {
        ensure!(held().await?["copies"]["is_lost"] == true);
        Ok(())
    })
    .await?;
    cluster.manage(&["volume", "restore", "/db", "--machine_is_off"]).await?;
    let id = held().await?["persistence_id"].take();
    let folder = cluster.data().join(other).join("volumes/roles/marathon");
    let first = fs::read_to_string(folder.join(id.as_str().context("no id")?).join("id"))?;
    ensure!(first.trim() == task["id"], "{first}");
    Ok(())
}

/// A cluster on one computer makes such backups only once it has a key.
async fn the_master_is_restored_from(cluster: &Cluster, agent: &str) -> Result<()> {
    let key = cluster.manage(&["offsite", "key"]).await?;
    until("the agents have a backup", TIMEOUT, async || {
        let answer = send("POST", &cluster.master(wire::offsite::KEY_PATH), &json!({}))
            .await?
            .expect(200)?;
        ensure!(answer["backups"]["hosts"][1].is_string(), "{}", answer["backups"]);
        Ok(())
    })
    .await?;
    cluster.control("kill", "master-1").await?;
    let (folder, mut restore) =
        (cluster.empty_work_dir("master-1", &[])?, Command::new(program()?));
    restore.arg("restore").arg(cluster.data().join(agent)).arg("--work_dir").arg(&folder);
    let output = restore.env("EKIDEN_RECOVERY_KEY", key).output().await?;
    ensure!(output.status.success(), "{output:?}");
    let [new, old] = [&*folder, cluster.data()].map(|it| fs::read(it.join("cluster_secret")).ok());
    ensure!(new.is_some() && new == old, "the backup has another cluster secret");
    cluster.control("start", "master-1").await.map(drop)
}
