//! Tests that stop, kill and restart the Docker Engine. The state of each task must be reported correctly, and each
//! task that ended must be replaced exactly once.

use std::time::Duration;

use anyhow::{Result, ensure};
use end2end::{
    cluster::Cluster, containers::Container, private_engine::PrivateEngine, waiting::until,
};

use super::*;

const IMAGE: &str = "docker.io/busybox";

async fn cluster_on(engine: &PrivateEngine) -> Result<Cluster> {
    Cluster::start_with(1, &[&format!("--docker_socket={}", engine.socket().display())]).await
}

/// The running containers of an app on this engine.
async fn running(engine: &PrivateEngine, id: &str) -> Result<Vec<Container>> {
    let belongs_to_app = |container: &Container| {
        let task = container.label("ekiden.task");
        container.state() == "running" && task.split_once('.').is_some_and(|(app, _)| app == id)
    };
    Ok(engine.containers().await?.into_iter().filter(belongs_to_app).collect())
}

/// Waits until the app has exactly one task and exactly one running container, and the container belongs to that task.
/// Returns the task id.
async fn runs_once(cluster: &Cluster, engine: &PrivateEngine, id: &str) -> Result<String> {
    until("the app runs in one container", Duration::from_secs(60), async || {
        let task = running_task(cluster, id).await?;
        let running = running(engine, id).await?;
        ensure!(running.len() == 1, "{} containers are running", running.len());
        ensure!(
            running[0].label("ekiden.task") == task,
            "the container belongs to another task: {running:?}"
        );
        Ok(task)
    })
    .await
}

#[tokio::test]
async fn tasks_survive_an_engine_restart_with_live_restore() -> Result<()> {
    let mut engine = PrivateEngine::start(&["--live-restore"], IMAGE).await?;
    let cluster = cluster_on(&engine).await?;
    post(&cluster, "lives").await?;
    let task = runs_once(&cluster, &engine, "lives").await?;
    for is_killed in [false, true] {
        if is_killed {
            engine.kill().await?;
        } else {
            engine.stop().await?;
        }
        ensure!(
            active_agents(&cluster).await? == 1,
            "the agent is no longer registered without its engine"
        );
        let state = master_state_of(&cluster, &task).await?;
        ensure!(state == "TASK_RUNNING", "{task} is {state} without its engine");
        engine.run().await?;
        let now = runs_once(&cluster, &engine, "lives").await?;
        ensure!(now == task, "the task was replaced");
    }
    started(&cluster, "agent-1", "lives", 1).await?;
    let sandbox = sandboxes(&cluster, "agent-1", "lives").remove(0);
    let lines = counted_lines(&sandbox)?;
    until("the output continues", Duration::from_secs(30), async || {
        let now = counted_lines(&sandbox)?;
        ensure!(now > lines + 3, "{now} lines, {lines} before");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn containers_that_die_with_the_engine_are_reported_and_replaced_once() -> Result<()> {
    let mut engine = PrivateEngine::start(&[], IMAGE).await?;
    let cluster = cluster_on(&engine).await?;
    post(&cluster, "dies").await?;
    let mut task = runs_once(&cluster, &engine, "dies").await?;
    let mut tasks = 1;
    started(&cluster, "agent-1", "dies", tasks).await?;
    for is_killed in [false, true] {
        if is_killed {
            engine.kill().await?;
        } else {
            engine.stop().await?;
        }
        ensure!(
            active_agents(&cluster).await? == 1,
            "the agent is no longer registered without its engine"
        );
        engine.run().await?;
        until("the task is replaced", Duration::from_secs(60), async || {
            let now = running_task(&cluster, "dies").await?;
            ensure!(now != task, "{now} is still reported as running");
            Ok(())
        })
        .await?;
        let state = master_state_of(&cluster, &task).await?;
        ensure!(["TASK_FAILED", "TASK_FINISHED"].contains(&state.as_str()), "{task} is {state}");
        task = runs_once(&cluster, &engine, "dies").await?;
        tasks += 1;
        started(&cluster, "agent-1", "dies", tasks).await?;
    }
    let dead = engine.containers().await?.into_iter().filter(|one| one.state() != "running");
    ensure!(dead.count() >= 2, "the exited containers were removed from the engine");
    Ok(())
}
