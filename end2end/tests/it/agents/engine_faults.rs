//! Tests in which the Docker Engine hangs or is unreachable for a while, or in which containers are stopped or removed
//! by hand.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use end2end::{
    cluster::Cluster,
    containers::docker,
    curl::{delete, get},
    engine_proxy::{EngineProxy, HoldPoint},
    waiting::until,
};

use super::*;
use crate::additions::succeeds;
use crate::command_line::shell::Shell;

async fn cluster_behind(proxy: &EngineProxy) -> Result<Cluster> {
    Cluster::start_with(1, &[&format!("--docker_socket={}", proxy.socket().display())]).await
}

#[tokio::test]
async fn an_engine_outage_is_reported_clearly_and_loses_no_task() -> Result<()> {
    let proxy = EngineProxy::start()?;
    let cluster = cluster_behind(&proxy).await?;
    post(&cluster, "before").await?;
    let task = running_task(&cluster, "before").await?;

    proxy.cut();
    post(&cluster, "meanwhile").await?;
    until("the failed launch is reported", Duration::from_secs(30), async || {
        let app = cluster.app("meanwhile").await?;
        let failure = &app["lastTaskFailure"];
        ensure!(failure["state"] == "TASK_FAILED", "{failure}");
        let message = failure["message"].as_str().context("no message")?;
        ensure!(message.contains("no Docker engine answers at unix://"), "{message}");
        Ok(())
    })
    .await?;
    ensure!(active_agents(&cluster).await? == 1, "the agent is no longer registered");
    ensure!(
        master_state_of(&cluster, &task).await? == "TASK_RUNNING",
        "the master does not report the task as running while the engine is unreachable"
    );

    proxy.resume();
    running_task(&cluster, "meanwhile").await?;
    ensure!(running_task(&cluster, "before").await? == task, "the task was replaced");
    ran_once(&cluster, "agent-1", "before").await?;
    let sandbox = sandboxes(&cluster, "agent-1", "before").remove(0);
    let lines = counted_lines(&sandbox)?;
    until("the output continues", Duration::from_secs(30), async || {
        let now = counted_lines(&sandbox)?;
        ensure!(now > lines + 3, "{now} lines, {lines} before");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn an_engine_that_distrusts_loopback_still_gets_an_image_of_the_store() -> Result<()> {
    let proxy = EngineProxy::start()?;
    proxy.insist_on_tls();
    let cluster = cluster_behind(&proxy).await?;
    let service = "build: app, network_mode: none, command: sleep 999, stop_signal: SIGKILL";
    let line = format!(
        "mkdir app; echo loaded > app/word; printf 'FROM busybox\\nCOPY word /\\n' > app/Dockerfile
         echo 'services: {{web: {{{service}}}}}' > compose.yaml; ekiden deploy -p distrusted
         ekiden app restart /distrusted/web; ekiden exec /distrusted/web cat /word"
    );
    let printed = succeeds(&Shell::new(&cluster)?, &line).await?;
    ensure!(printed.ends_with("loaded\n"), "{printed}");
    Ok(())
}

#[tokio::test]
async fn a_hung_engine_blocks_only_container_operations() -> Result<()> {
    let proxy = EngineProxy::start()?;
    let cluster = cluster_behind(&proxy).await?;
    for id in ["ends", "stays"] {
        post(&cluster, id).await?;
    }
    let ends = running_task(&cluster, "ends").await?;
    let stays = running_task(&cluster, "stays").await?;

    proxy.stall();
    post(&cluster, "new").await?;
    delete(&cluster.marathon("/v2/apps/ends")).await?.expect(200)?;
    until("the new task has been launched", Duration::from_secs(30), async || {
        let app = cluster.app("new").await?;
        ensure!(app["tasks"].as_array().is_some_and(|tasks| tasks.len() == 1), "{app}");
        Ok(())
    })
    .await?;
    // An agent that is restarted now must not wait forever for the engine.
    cluster.kill_process("agent-1").await?;
    cluster.control("start", "agent-1").await?;
    until_active(&cluster, 1).await?;
    let agent = format!("http://{}:5051/state", cluster.agent_host(1));
    ensure!(get(&agent).await?.status == 200, "the agent does not answer");

    proxy.resume();
    running_task(&cluster, "new").await?;
    cluster.idle().await?;
    ensure!(running_task(&cluster, "stays").await? == stays, "the task was replaced");
    for id in ["stays", "new"] {
        ran_once(&cluster, "agent-1", id).await?;
    }
    let states = states(&cluster, "ends").await?;
    ensure!(states == ["exited"], "{states:?}");
    ensure!(master_state_of(&cluster, &ends).await? == "TASK_KILLED", "{ends}");
    Ok(())
}

#[tokio::test]
async fn a_manually_stopped_container_is_reported_and_replaced() -> Result<()> {
    let cluster = Cluster::start(1).await?;
    post(&cluster, "victim").await?;
    let commands = [["rm", "--force"], ["stop", "--time=0"], ["kill", "--signal=KILL"]];
    for (round, args) in commands.iter().enumerate() {
        let task = running_task(&cluster, "victim").await?;
        started(&cluster, "agent-1", "victim", round + 1).await?;
        let name = containers(&cluster, "victim")
            .await?
            .iter()
            .find(|container| container.state() == "running")
            .context("no container is running")?
            .name()
            .to_owned();
        docker(&[args[0], args[1], &name]).await?;
        let ended = tokio::time::Instant::now();
        until("the end of the task is reported", Duration::from_secs(30), async || {
            let state = master_state_of(&cluster, &task).await?;
            // `docker stop` sends SIGTERM first, so the command may exit cleanly and be reported as finished.
            let is_terminal =
                state == "TASK_FAILED" || (args[0] == "stop" && state == "TASK_FINISHED");
            ensure!(is_terminal, "{state}");
            Ok(())
        })
        .await?;
        println!("`docker {}` was reported after {} ms", args[0], ended.elapsed().as_millis());
        until("the task is replaced", Duration::from_secs(30), async || {
            let now = running_task(&cluster, "victim").await?;
            ensure!(now != task, "{now}");
            Ok(())
        })
        .await?;
    }
    started(&cluster, "agent-1", "victim", commands.len() + 1).await
}

#[tokio::test]
async fn an_abandoned_start_call_leaves_no_container_behind() -> Result<()> {
    let proxy = EngineProxy::start()?;
    let cluster = cluster_behind(&proxy).await?;
    let failed_task = async |id: &str| {
        until("the failed launch is reported", Duration::from_secs(30), async || {
            let failure = cluster.app(id).await?["lastTaskFailure"].take();
            ensure!(failure["state"] == "TASK_FAILED", "{failure}");
            Ok(failure["taskId"].as_str().context("no task")?.to_owned())
        })
        .await
    };
    let state_of = async |task: &str| {
        let all = cluster.containers().await?;
        let found = all.iter().find(|container| container.label("ekiden.task") == task);
        Ok::<_, anyhow::Error>(found.map(|container| container.state().to_owned()))
    };

    // The engine starts the container late: after the agent has given up on the start request, but before the agent
    // removes the container.
    let mut start = proxy.hold("POST", "/start", HoldPoint::BeforeEngine);
    let mut removal = proxy.hold("DELETE", "/containers/mesos-", HoldPoint::BeforeEngine);
    post(&cluster, "early").await?;
    start.reached().await?;
    start.hang_up();
    removal.reached().await.context("the agent does not remove the container")?;
    start.release();
    let lost = failed_task("early").await?;
    until("the engine has started the container", Duration::from_secs(30), async || {
        ensure!(
            state_of(&lost).await?.as_deref() == Some("running"),
            "the container is not running"
        );
        Ok(())
    })
    .await?;
    removal.release();
    until("the container is removed", Duration::from_secs(60), async || {
        ensure!(state_of(&lost).await?.is_none(), "the container still exists");
        Ok(())
    })
    .await?;

    // Wait until the replacement task for `early` has started. The proxy is about to hold back the next start call,
    // whichever container it is for. That call must not be the one for the replacement.
    running_task(&cluster, "early").await?;

    // Hold back the start call, so that it reaches the engine only after the container has been removed.
    let mut start = proxy.hold("POST", "/start", HoldPoint::BeforeEngine);
    post(&cluster, "late").await?;
    start.reached().await?;
    start.hang_up();
    let lost = failed_task("late").await?;
    until("the container is removed", Duration::from_secs(60), async || {
        ensure!(state_of(&lost).await?.is_none(), "the container still exists");
        Ok(())
    })
    .await?;
    start.release();
    // The app `early` may have been started twice: first in its original container, and then in the replacement
    // container. The original container ran until it was removed, so it usually had time to record its start in the
    // marker file.
    for (id, max_starts) in [("early", 2), ("late", 1)] {
        running_task(&cluster, id).await?;
        until("the new container has been started", Duration::from_secs(60), async || {
            let (states, starts) = (states(&cluster, id).await?, starts(&cluster, "agent-1", id));
            ensure!(states == ["running"], "containers of `{id}`: {states:?}");
            ensure!((1..=max_starts).contains(&starts), "`{id}` was started {starts} times");
            Ok(())
        })
        .await?;
    }
    let all = cluster.containers().await?.len();
    ensure!(all == 2, "{all} containers for two tasks");
    Ok(())
}
