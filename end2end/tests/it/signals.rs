//! Tests that suspend (SIGSTOP) or terminate (SIGTERM) a process while changes are in progress.
//!
//! No acknowledged change may be lost and no task may be started twice. A master that was only suspended must remain
//! the leader, without a restart or a new election.

use std::{
    collections::BTreeSet,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use anyhow::{Context, Result, bail, ensure};
use end2end::{
    curl::{self, get, send},
    nodes::Nodes,
    waiting::until,
};
use serde_json::json;
use tokio::process::{Child, Command};

use crate::start_counts::{self, app, settled};

const TIMEOUT: Duration = Duration::from_secs(60);
/// A pause that is long enough for the master to log a lapsed lease. The lease expires after a third of a second, and
/// the master logs a lapse only if it lasts at least a second.
const LONGER_THAN_THE_LEASE: Duration = Duration::from_millis(1_500);
/// Longer than the agent time-out of 15 s. After that much silence, agents look for another master, and the master
/// declares agents lost.
const LONGER_THAN_AGENT_TIMEOUT: Duration = Duration::from_secs(17);
/// Part of the message that the master logs when it regains a lease that had lapsed for at least a second.
const SUSPENDED: &str = "this node has regained its lease";
/// Part of the message that the agent logs each time the master admits it.
const REGISTERED: &str = "registered with the leading master";

async fn signal(process: &Child, name: &str) -> Result<()> {
    let pid = process.id().context("the process has ended")?.to_string();
    let sent = Command::new("kill").args([&format!("-{name}"), &pid]).status().await?;
    ensure!(sent.success(), "could not send {name} to process {pid}");
    Ok(())
}

/// Suspends the process for `length`. A fixed sleep is appropriate here, because the pause is the injected fault.
async fn pause(process: &Child, length: Duration) -> Result<()> {
    signal(process, "STOP").await?;
    tokio::time::sleep(length).await;
    signal(process, "CONT").await
}

/// Sends SIGTERM and waits until the process has exited successfully.
async fn terminate(mut process: Child) -> Result<()> {
    signal(&process, "TERM").await?;
    let exit = tokio::time::timeout(Duration::from_secs(30), process.wait()).await;
    let status = exit.context("it did not exit within 30 s")??;
    ensure!(status.success(), "it exited with {status}");
    Ok(())
}

/// Waits until both Mesos and Marathon serve requests as leaders.
async fn wait_until_ready(nodes: &Nodes) -> Result<()> {
    until("Mesos and Marathon have loaded their state", TIMEOUT, async || {
        get(&nodes.mesos("/state")).await?.expect(200)?;
        get(&nodes.marathon("/v2/deployments")).await?.expect(200)?;
        Ok(())
    })
    .await
}

async fn scale(nodes: &Nodes, instances: u32) -> Result<()> {
    let url = nodes.marathon("/v2/apps//story?force=true");
    until("the change is acknowledged", TIMEOUT, async || {
        send("PUT", &url, &json!({"instances": instances})).await?.expect(200)?;
        Ok(())
    })
    .await
}

/// The id of the leading master. It changes every time a master is elected.
async fn leadership(nodes: &Nodes) -> Result<String> {
    let state = get(&nodes.mesos("/state")).await?.expect(200)?;
    Ok(state["id"].as_str().context("the master has no id")?.to_owned())
}

async fn pause_the_master(nodes: &Nodes) -> Result<()> {
    let _agent = nodes.agent()?;
    let mut master = nodes.master(&[])?;
    wait_until_ready(nodes).await?;
    let (before, process) = (leadership(nodes).await?, master.id());
    send("POST", &nodes.marathon("/v2/apps"), &app(1, "one")).await?.expect(201)?;
    pause(&master, LONGER_THAN_THE_LEASE).await?;
    settled(nodes, 1).await.context("paused after a create")?;

    // The request is sent while the master is suspended.
    let (paused, scaled) = tokio::join!(pause(&master, LONGER_THAN_THE_LEASE), scale(nodes, 2));
    paused.and(scaled).context("paused before a change")?;
    settled(nodes, 2).await.context("paused before a change")?;

    scale(nodes, 3).await?;
    pause(&master, LONGER_THAN_AGENT_TIMEOUT).await?;
    settled(nodes, 3).await.context("paused for longer than the agent timeout")?;

    ensure!(master.try_wait()?.is_none() && master.id() == process, "the master has exited");
    ensure!(leadership(nodes).await? == before, "the master was elected again");
    let log = nodes.log("master");
    let suspensions = log.matches(SUSPENDED).count();
    ensure!(
        suspensions >= 3,
        "it was suspended three times and logged {suspensions} lapses of its lease"
    );
    start_counts::check(nodes, 3).await
}

#[tokio::test]
async fn a_master_suspended_for_longer_than_its_lease_resumes_as_leader() -> Result<()> {
    let nodes = Nodes::prepare()?;
    let result = pause_the_master(&nodes).await;
    result.with_context(|| nodes.log("master"))
}

/// Creates numbered apps with zero instances until the master stops accepting them. Returns the numbers of the apps
/// whose creation was acknowledged.
async fn post(nodes: &Nodes, next: &AtomicUsize, acknowledged: &AtomicUsize) -> Result<Vec<usize>> {
    let mut created = Vec::new();
    loop {
        let number = next.fetch_add(1, Ordering::Relaxed);
        let app = json!({
            "id": format!("/app-{number}"), "cmd": "true", "instances": 0,
            "container": {"type": "DOCKER", "docker": {"image": "busybox", "network": "HOST"}},
        });
        match send("POST", &nodes.marathon("/v2/apps"), &app).await {
            Ok(reply) if reply.status == 201 => {
                created.push(number);
                acknowledged.fetch_add(1, Ordering::Relaxed);
            }
            Ok(reply) if reply.status != 503 => bail!("{}: {}", reply.status, reply.body),
            // The master is shutting down or has exited.
            Ok(_) | Err(_) => return Ok(created),
        }
    }
}

async fn terminate_the_master_during_writes(nodes: &Arc<Nodes>) -> Result<()> {
    let (next, mut all) = (Arc::new(AtomicUsize::new(0)), BTreeSet::new());
    for _ in 0..3 {
        let master = nodes.master(&[])?;
        wait_until_ready(nodes).await?;
        let acknowledged = Arc::new(AtomicUsize::new(0));
        let writers = [(); 4].map(|()| {
            let (nodes, next) = (Arc::clone(nodes), Arc::clone(&next));
            let acknowledged = Arc::clone(&acknowledged);
            tokio::spawn(async move { post(&nodes, &next, &acknowledged).await })
        });
        until("twenty apps are acknowledged", TIMEOUT, async || {
            let count = acknowledged.load(Ordering::Relaxed);
            ensure!(count >= 20, "{count} are acknowledged");
            Ok(())
        })
        .await?;
        terminate(master).await?;
        for writer in writers {
            all.extend(writer.await??);
        }
    }
    let _master = nodes.master(&[])?;
    wait_until_ready(nodes).await?;
    for number in all {
        get(&nodes.marathon(&format!("/v2/apps//app-{number}"))).await?.expect(200)?;
    }
    Ok(())
}

#[tokio::test]
async fn a_master_terminated_during_writes_loses_no_acknowledged_write() -> Result<()> {
    let nodes = Arc::new(Nodes::prepare()?);
    let result = terminate_the_master_during_writes(&nodes).await;
    result.with_context(|| nodes.log("master"))
}

async fn terminate_the_agent_during_launches(nodes: &Nodes) -> Result<()> {
    let mut agent = nodes.agent()?;
    let _master = nodes.master(&[])?;
    wait_until_ready(nodes).await?;
    send("POST", &nodes.marathon("/v2/apps"), &app(2, "one")).await?.expect(201)?;
    settled(nodes, 2).await?;
    for instances in 3..=4 {
        scale(nodes, instances).await?;
        terminate(agent).await.with_context(|| nodes.log("agent"))?;
        let before = nodes.log("agent").matches(REGISTERED).count();
        agent = nodes.agent()?;
        // Wait for the new agent to register. Otherwise the next SIGTERM could arrive before the agent has installed
        // its signal handler. Waiting for the app is not enough, because the app can settle without the new agent.
        until("the restarted agent has registered", TIMEOUT, async || {
            let log = nodes.log("agent");
            ensure!(log.matches(REGISTERED).count() > before, "{log}");
            Ok(())
        })
        .await?;
        settled(nodes, instances).await.with_context(|| nodes.log("agent"))?;
    }
    start_counts::check(nodes, 4).await?;
    let curl::Reply { status, .. } = curl::delete(&nodes.marathon("/v2/apps//story")).await?;
    ensure!(status == 200, "the DELETE returned {status}");
    until("all containers have exited", TIMEOUT, async || {
        let containers = nodes.containers().await?;
        let running = containers.iter().filter(|one| one.state() == "running").count();
        ensure!(
            containers.len() == 4 && running == 0,
            "{running} of {} are running",
            containers.len()
        );
        Ok(())
    })
    .await
}

#[tokio::test]
async fn an_agent_terminated_during_a_launch_resumes_the_same_tasks() -> Result<()> {
    let nodes = Nodes::prepare()?;
    let result = terminate_the_agent_during_launches(&nodes).await;
    result.with_context(|| nodes.log("master"))
}
