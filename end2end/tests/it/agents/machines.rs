//! Tests machines that are lost and later come back. Also tests sharing one Docker Engine between several agents or
//! clusters.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use end2end::{cluster::Cluster, curl::send, waiting::until};
use serde_json::json;

use super::*;

/// The app's tasks, each with the host that it runs on.
async fn placements(cluster: &Cluster, id: &str) -> Result<Vec<(String, String)>> {
    let app = cluster.app(id).await?;
    let tasks = app["tasks"].as_array().context("no tasks")?;
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    Ok(tasks.iter().map(|task| (text(&task["id"]), text(&task["host"]))).collect())
}

/// Waits until Marathon no longer lists the task. When a task ends, Marathon finds out later than the master does.
async fn until_unlisted(cluster: &Cluster, id: &str, task: &str) -> Result<()> {
    until("Marathon no longer lists the task", Duration::from_secs(30), async || {
        let now = placements(cluster, id).await?;
        ensure!(now.iter().all(|(listed, _)| listed != task), "{task} is among {now:?}");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn killing_a_machine_spares_the_containers_of_other_agents_and_clusters() -> Result<()> {
    let (cluster, other) = (Cluster::start(2).await?, Cluster::start(1).await?);
    post(&cluster, "both").await?;
    running_task(&cluster, "both").await?;
    let two = json!({"instances": 2, "constraints": [["hostname", "UNIQUE"]]});
    send("PUT", &cluster.marathon("/v2/apps/both"), &two).await?.expect(200)?;
    cluster.settled("both", 2).await?;
    post(&other, "both").await?;
    let foreign = running_task(&other, "both").await?;
    let before = placements(&cluster, "both").await?;
    let on = |number: u8| {
        let host = cluster.agent_host(number);
        before.iter().find(|(_, at)| *at == host).map(|(task, _)| task.clone())
    };
    let (lost, kept) =
        (on(1).context("agent-1 has no task")?, on(2).context("agent-2 has no task")?);

    let output = cluster.control("kill", "agent-1").await?;
    ensure!(output.contains("killed agent-1, 1 container"), "{output}");
    let state_of = |all: &[Container], task: &str| {
        let found = all.iter().find(|container| container.label("ekiden.task") == task);
        found.map(|container| container.state().to_owned())
    };
    let all = cluster.containers().await?;
    ensure!(
        state_of(&all, &lost).as_deref() == Some("exited"),
        "the container of the killed machine is still running"
    );
    ensure!(
        state_of(&all, &kept).as_deref() == Some("running"),
        "the container of the other agent was stopped"
    );
    ran_once(&other, "agent-1", "both").await?;

    // Restart the machine before the master has declared its agent lost. The tasks that died with the machine are
    // reported as failed, and are then replaced.
    cluster.control("start", "agent-1").await?;
    until("the lost task is reported as failed", Duration::from_secs(30), async || {
        let state = master_state_of(&cluster, &lost).await?;
        ensure!(state == "TASK_FAILED", "{state}");
        Ok(())
    })
    .await?;
    until_unlisted(&cluster, "both", &lost).await?;
    cluster.settled("both", 2).await?;
    let after = placements(&cluster, "both").await?;
    ensure!(
        after.iter().any(|(task, _)| *task == kept),
        "the surviving task was replaced: {after:?}"
    );
    until("three containers have been started", Duration::from_secs(60), async || {
        let starts = starts(&cluster, "agent-2", "both") + starts(&cluster, "agent-1", "both");
        ensure!(starts >= 3, "{starts} have been started, tasks: {after:?}");
        Ok(())
    })
    .await?;

    // Restart the other cluster's agent, which uses the same Docker Engine. That agent must recover only its own
    // containers.
    other.kill_process("agent-1").await?;
    other.control("start", "agent-1").await?;
    until_active(&other, 1).await?;
    ensure!(
        running_task(&other, "both").await? == foreign,
        "the task of the other cluster was replaced"
    );
    let running = cluster.running("docker.io/busybox").await?.len();
    ensure!(running == 2, "{running} containers are running after the other cluster's restart");
    Ok(())
}

#[tokio::test]
async fn a_lost_machine_reports_its_dead_tasks_as_failed_when_it_returns() -> Result<()> {
    let cluster = Cluster::start(2).await?;
    post(&cluster, "moves").await?;
    let task = running_task(&cluster, "moves").await?;
    let host = placements(&cluster, "moves").await?.remove(0).1;
    let agent = if host == cluster.agent_host(1) { "agent-1" } else { "agent-2" };
    cluster.control("kill", agent).await?;
    until("the task is replaced", Duration::from_secs(60), async || {
        let now = placements(&cluster, "moves").await?;
        let is_elsewhere = now.iter().any(|(id, at)| *id != task && *at != host);
        ensure!(is_elsewhere, "{now:?}");
        Ok(())
    })
    .await?;
    cluster.control("start", agent).await?;
    until_active(&cluster, 2).await?;
    until("the dead task is reported as failed", Duration::from_secs(30), async || {
        let state = master_state_of(&cluster, &task).await?;
        ensure!(state == "TASK_FAILED", "{state}");
        Ok(())
    })
    .await?;
    until_unlisted(&cluster, "moves", &task).await?;
    let survivor = running_task(&cluster, "moves").await?;
    ensure!(survivor != task, "the dead task is reported as running");
    let running = cluster.running("docker.io/busybox").await?.len();
    ensure!(running == 1, "{running} containers are running");
    Ok(())
}

/// Name of the agent that runs the app's only task.
async fn agent_of(cluster: &Cluster, id: &str) -> Result<&'static str> {
    let host = placements(cluster, id).await?.remove(0).1;
    Ok(if host == cluster.agent_host(1) { "agent-1" } else { "agent-2" })
}

/// The agent's process is down while its container keeps running; then the agent comes back.
#[tokio::test]
async fn a_replaced_task_is_killed_when_its_agent_returns() -> Result<()> {
    let cluster = Cluster::start(2).await?;
    post(&cluster, "moves").await?;
    let task = running_task(&cluster, "moves").await?;
    let agent = agent_of(&cluster, "moves").await?;
    cluster.kill_process(agent).await?;
    let replaced = async || {
        let now = placements(&cluster, "moves").await?;
        ensure!(now.iter().all(|(id, _)| *id != task) && now.len() == 1, "{now:?}");
        Ok(())
    };
    until("the task is replaced", Duration::from_secs(60), replaced).await?;
    let survivor = running_task(&cluster, "moves").await?;
    ensure!(
        states(&cluster, "moves").await? == ["running", "running"],
        "the old container has exited"
    );

    cluster.control("start", agent).await?;
    until_active(&cluster, 2).await?;
    until("the old container is stopped", Duration::from_secs(60), async || {
        let running = cluster.running("docker.io/busybox").await?;
        ensure!(running.len() == 1, "{} containers are running", running.len());
        ensure!(running[0].label("ekiden.task") == survivor, "the new container was stopped");
        Ok(())
    })
    .await?;
    ensure!(running_task(&cluster, "moves").await? == survivor, "the new task was replaced");
    until("the master reports the old task as killed", Duration::from_secs(30), async || {
        let state = master_state_of(&cluster, &task).await?;
        ensure!(state == "TASK_KILLED", "{task} is {state}");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn an_unreachable_task_is_kept_if_the_unreachable_strategy_is_disabled() -> Result<()> {
    let cluster = Cluster::start(2).await?;
    post_with(&cluster, "stays", &json!({"unreachableStrategy": "disabled"})).await?;
    let task = running_task(&cluster, "stays").await?;
    let agent = agent_of(&cluster, "stays").await?;
    cluster.kill_process(agent).await?;
    until("the task is unreachable", Duration::from_secs(60), async || {
        let state = master_state_of(&cluster, &task).await?;
        ensure!(state == "TASK_UNREACHABLE", "{state}");
        Ok(())
    })
    .await?;
    let app = cluster.app("stays").await?;
    ensure!(app["tasks"].as_array().is_some_and(|tasks| tasks.len() == 1), "{}", app["tasks"]);

    cluster.control("start", agent).await?;
    until_active(&cluster, 2).await?;
    ensure!(running_task(&cluster, "stays").await? == task, "the task was replaced");
    ran_once(&cluster, agent, "stays").await
}
