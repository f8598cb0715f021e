//! A persistent volume from its reservation to its deletion, with the unmodified library pymesos.

use std::{fs, time::Duration};

use anyhow::{Context, Result, ensure};
use end2end::{
    cluster::Cluster,
    curl::{get, send},
    waiting::until,
};
use serde_json::json;
use tokio::process::Command;

use crate::foreign_clients::Client;

const TIMEOUT: Duration = Duration::from_secs(60);

async fn framework(cluster: &Cluster, part: &str, expected: &str) -> Result<()> {
    let Client { python, script } = Client::install("pymesos", "pymesos_volumes.py").await?;
    let master = format!("{}:5050", cluster.network().address(1));
    let output =
        Command::new(python).arg(script).args([&master, part]).kill_on_drop(true).output().await?;
    ensure!(output.stdout.trim_ascii() == expected.as_bytes(), "{output:?}\n{}", cluster.logs());
    Ok(())
}

/// Waits for the agent to report the volume, and returns its id.
async fn holder(cluster: &Cluster) -> Result<String> {
    until("the volume is back", TIMEOUT, async || {
        let slaves = get(&cluster.master("/slaves")).await?.expect(200)?;
        let agent = &slaves["slaves"][0];
        let disk = &agent["reserved_resources_full"]["db"][0]["disk"];
        ensure!(disk["persistence"]["id"] == "notes", "{slaves}");
        Ok(agent["id"].as_str().context("the agent has no id")?.to_owned())
    })
    .await
}

#[tokio::test]
async fn a_pymesos_framework_keeps_a_volume_through_crashes_and_a_new_agent_id() -> Result<()> {
    let (mut cluster, disk) = (Cluster::prepare(1, &[])?, tempfile::tempdir()?);
    cluster
        .set("MESOS_RESOURCES", &format!("cpus:1;mem:256;disk[PATH:{}]:64", disk.path().display()));
    cluster.set("MESOS_VOLUME_REMOVAL_DELAY", "1secs");
    cluster.run().await?;
    framework(
        &cluster,
        "write",
        "create OPERATION_FINISHED, reserve OPERATION_FINISHED, write TASK_FINISHED",
    )
    .await?;
    let metrics = get(&cluster.master("/metrics/snapshot")).await?.expect(200)?;
    ensure!(metrics["master/valid_operation_status_update_acknowledgements"] == 2.0, "{metrics}");
    let link = disk.path().join("volumes/roles/db/notes");
    let folder = link.canonicalize().context("the volume has no link")?;
    ensure!(fs::read_to_string(folder.join("note"))? == "kept\n");

    for node in ["agent-1", "master-1"] {
        cluster.control("kill", node).await?;
    }
    fs::remove_file(cluster.data().join("agent-1/meta/slaves/latest"))?;
    for node in ["agent-1", "master-1"] {
        cluster.control("start", node).await?;
    }
    let id = holder(&cluster).await?;
    let page = get(&cluster.master(&format!("/ui/agents/{id}"))).await?;
    ensure!(page.body.contains("table-reservations"), "the agent's page lacks its reservations");

    let gone = json!({"type": "MARK_AGENT_GONE", "mark_agent_gone": {"agent_id": {"value": id}}});
    let reply = send("POST", &cluster.master("/api/v1"), &gone).await?;
    ensure!(reply.status == 200, "{}", reply.body);
    until("the agent has left and starts again", TIMEOUT, async || {
        cluster.control("start", "agent-1").await
    })
    .await?;
    ensure!(holder(&cluster).await? != id, "an agent that is gone has kept its id");

    framework(
        &cluster,
        "read",
        "destroy OPERATION_FINISHED, read TASK_FINISHED, unreserve OPERATION_FINISHED",
    )
    .await?;
    until("nothing is left", TIMEOUT, async || {
        let state =
            get(&format!("http://{}:5051/state", cluster.agent_host(1))).await?.expect(200)?;
        ensure!(state["reserved_resources"] == json!({}), "{state}");
        ensure!(!folder.exists() && !link.is_symlink(), "the data is still there");
        Ok(())
    })
    .await
}
