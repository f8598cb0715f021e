//! Stalls the master's disk for longer than the time that agents wait for an unresponsive master. Writes must block
//! until the disk recovers, everything else must keep working, and nothing may fail.

use std::{
    fs,
    sync::atomic::{AtomicBool, Ordering},
    time::Duration,
};

use anyhow::{Context, Result, ensure};
use end2end::{
    containers::docker,
    curl::{curl, get, send},
    nodes::Nodes,
    waiting::until,
};
use serde_json::json;
use tokio::time::Instant;

use crate::start_counts::{self, app, settled};

const TIMEOUT: Duration = Duration::from_secs(60);
/// Longer than the 15 s time-out between agent and master. After that much silence, an agent looks for another master,
/// and the master declares the agent lost.
const LONGER_THAN_AGENT_TIMEOUT: Duration = Duration::from_secs(17);

/// Sends read requests, which must succeed even while the master's disk is stalled.
async fn reads(nodes: &Nodes) -> Result<()> {
    get(&nodes.mesos("/state")).await?.expect(200)?;
    let slaves = get(&nodes.mesos("/slaves")).await?.expect(200)?;
    ensure!(slaves["slaves"][0]["active"] == true, "the agent is not active: {slaves}");
    let app = get(&nodes.marathon("/v2/apps//story")).await?.expect(200)?;
    ensure!(app["app"]["instances"] == 2, "a change is visible before it is durable: {app}");
    for page in [nodes.mesos("/"), nodes.marathon("/ui/apps")] {
        let status = get(&page).await?.status;
        ensure!(status == 200, "{page} returned {status}");
    }
    Ok(())
}

#[tokio::test]
async fn a_stalled_disk_delays_writes_and_breaks_nothing() -> Result<()> {
    let nodes = Nodes::prepare()?;
    let stall = nodes.work_dir("the-disk-stands-still");
    let stall_flag = format!("--stall_durable_writes_for={}", stall.display());
    let mut master = nodes.master(&[&stall_flag])?;
    let _agent = nodes.agent()?;
    let result = async {
        until("Marathon leads", TIMEOUT, async || {
            get(&nodes.marathon("/v2/deployments")).await?.expect(200).map(drop)
        })
        .await?;
        send("POST", &nodes.marathon("/v2/apps"), &app(2, "one")).await?.expect(201)?;
        settled(&nodes, 2).await?;
        start_counts::marked(&nodes, 2).await?;
        let (process, leader) = (master.id(), get(&nodes.mesos("/state")).await?.expect(200)?);

        fs::write(&stall, "")?;
        let is_answered = AtomicBool::new(false);
        let change = async {
            let url = nodes.marathon("/v2/apps//story");
            let body = json!({"instances": 3}).to_string();
            let reply = curl(&["-X", "PUT", "--max-time", "120", &url, "--json", &body]).await;
            is_answered.store(true, Ordering::SeqCst);
            reply?.expect(200).map(drop)
        };
        let meanwhile = async {
            let running = nodes.containers().await?;
            docker(&["rm", "--force", running[0].name()]).await?;
            let stalled = Instant::now();
            while stalled.elapsed() < LONGER_THAN_AGENT_TIMEOUT {
                reads(&nodes).await.context("while the disk is stalled")?;
                ensure!(
                    !is_answered.load(Ordering::SeqCst),
                    "the change was acknowledged before it was durable"
                );
                tokio::time::sleep(Duration::from_millis(250)).await;
            }
            fs::remove_file(&stall)?;
            anyhow::Ok(())
        };
        let (changed, checked) = tokio::join!(change, meanwhile);
        checked?;
        changed.context("the change")?;
        settled(&nodes, 3).await?;

        ensure!(master.try_wait()?.is_none() && master.id() == process, "the master has exited");
        let state = get(&nodes.mesos("/state")).await?.expect(200)?;
        ensure!(state["id"] == leader["id"], "the master was elected again");
        // Expect four starts: the three running tasks, plus the task whose container the test removed.
        start_counts::check(&nodes, 4).await
    };
    let result: Result<()> = result.await;
    result.with_context(|| nodes.log("master"))
}
