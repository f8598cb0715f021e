//! The agent's process is killed with SIGKILL at each step of launching and stopping a task, then started again.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use end2end::{
    cluster::Cluster,
    curl::{delete, send},
    engine_proxy::{EngineProxy, Held, HoldPoint},
    waiting::until,
};

use super::*;

/// What happens to the call that was in flight when the agent was killed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Fate {
    /// The Docker Engine never receives the call.
    Lost,
    /// The Docker Engine executes the call while the agent is down.
    Done,
    /// The Docker Engine executes the call after the restarted agent has registered.
    Late,
}

async fn cluster_behind(proxy: &EngineProxy, agents: u8) -> Result<Cluster> {
    Cluster::start_with(agents, &[&format!("--docker_socket={}", proxy.socket().display())]).await
}

/// Kills the agent while the proxy is holding one of its Docker API calls, then restarts the agent.
async fn kill_and_start(cluster: &Cluster, mut held: Held, fate: Fate) -> Result<()> {
    held.reached().await?;
    cluster.kill_process("agent-1").await?;
    let mut held = Some(held);
    match fate {
        Fate::Lost => drop(held.take()),
        Fate::Done => held.take().context("the call was released already")?.release(),
        Fate::Late => {}
    }
    cluster.control("start", "agent-1").await?;
    until_active(cluster, 1).await?;
    if let Some(late) = held {
        late.release();
    }
    Ok(())
}

#[tokio::test]
async fn a_task_starts_exactly_once_if_the_agent_dies_at_any_launch_step() -> Result<()> {
    let proxy = EngineProxy::start()?;
    let cluster = cluster_behind(&proxy, 1).await?;
    let steps = [
        // This step must come first. If it ran later, its path pattern would also match calls about the containers that
        // earlier steps created.
        ("describing", "GET", "/containers/mesos-", HoldPoint::BeforeEngine, Fate::Lost),
        ("looking", "GET", "/images/", HoldPoint::BeforeEngine, Fate::Lost),
        ("creating-lost", "POST", "/containers/create", HoldPoint::BeforeEngine, Fate::Lost),
        ("creating-done", "POST", "/containers/create", HoldPoint::BeforeEngine, Fate::Done),
        ("creating-late", "POST", "/containers/create", HoldPoint::BeforeEngine, Fate::Late),
        ("created", "POST", "/containers/create", HoldPoint::AfterEngine, Fate::Done),
        ("starting-lost", "POST", "/start", HoldPoint::BeforeEngine, Fate::Lost),
        ("starting-done", "POST", "/start", HoldPoint::BeforeEngine, Fate::Done),
        ("starting-late", "POST", "/start", HoldPoint::BeforeEngine, Fate::Late),
        ("started", "POST", "/start", HoldPoint::AfterEngine, Fate::Done),
    ];
    for (id, method, path, place, fate) in steps {
        let held = proxy.hold(method, path, place);
        post(&cluster, id).await?;
        kill_and_start(&cluster, held, fate).await.context(id)?;
        let task = running_task(&cluster, id).await.context(id)?;
        ensure!(
            sandboxes(&cluster, "agent-1", id).len() == 1,
            "`{task}` is not the only task of its app"
        );
        ran_once(&cluster, "agent-1", id).await?;
    }
    // Each step crashed the agent again. Check that the containers from earlier steps survived those later crashes.
    for (id, ..) in steps {
        ran_once(&cluster, "agent-1", id).await?;
        counted_lines(&sandboxes(&cluster, "agent-1", id)[0]).context(id)?;
    }
    let all = cluster.containers().await?.len();
    ensure!(all == steps.len(), "{all} containers for {} tasks", steps.len());
    Ok(())
}

#[tokio::test]
async fn a_container_stays_stopped_if_the_agent_dies_at_any_stop_step() -> Result<()> {
    let proxy = EngineProxy::start()?;
    let cluster = cluster_behind(&proxy, 1).await?;
    let steps = [
        ("stopping-lost", HoldPoint::BeforeEngine, Fate::Lost),
        ("stopping-done", HoldPoint::BeforeEngine, Fate::Done),
        ("stopped", HoldPoint::AfterEngine, Fate::Done),
    ];
    for (id, place, fate) in steps {
        post(&cluster, id).await?;
        let task = running_task(&cluster, id).await?;
        let held = proxy.hold("POST", "/stop", place);
        delete(&cluster.marathon(&format!("/v2/apps/{id}"))).await?.expect(200)?;
        kill_and_start(&cluster, held, fate).await.context(id)?;
        cluster.idle().await.context(id)?;
        until("the master reports the task as killed", Duration::from_secs(30), async || {
            let state = master_state_of(&cluster, &task).await?;
            ensure!(state == "TASK_KILLED", "{task} is {state}");
            Ok(())
        })
        .await?;
        let states = states(&cluster, id).await?;
        ensure!(states == ["exited"], "containers of `{id}`: {states:?}");
        ensure!(starts(&cluster, "agent-1", id) == 1, "`{id}` was started again");
    }
    Ok(())
}

#[tokio::test]
async fn a_launch_cancelled_while_the_agent_is_down_leaves_nothing_running() -> Result<()> {
    let proxy = EngineProxy::start()?;
    let cluster = cluster_behind(&proxy, 1).await?;
    let mut held = proxy.hold("POST", "/containers/create", HoldPoint::BeforeEngine);
    post(&cluster, "unwanted").await?;
    held.reached().await?;
    cluster.kill_process("agent-1").await?;
    delete(&cluster.marathon("/v2/apps/unwanted?force=true")).await?.expect(200)?;
    cluster.control("start", "agent-1").await?;
    held.release();
    cluster.idle().await?;
    // The check below verifies that the cancelled task was not started. That check could pass merely because the agent
    // has not resumed its work yet. So launch a second app first. Once that app runs, the agent has recovered and has
    // had its chance to start the cancelled task.
    post(&cluster, "wanted").await?;
    running_task(&cluster, "wanted").await?;
    until("no container of the app is left running", Duration::from_secs(30), async || {
        let states = states(&cluster, "unwanted").await?;
        ensure!(!states.contains(&"running".to_owned()), "{states:?}");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn output_written_while_the_agent_is_down_reaches_the_sandbox() -> Result<()> {
    let cluster = Cluster::start(1).await?;
    post(&cluster, "counts").await?;
    let task = running_task(&cluster, "counts").await?;
    let sandbox = sandboxes(&cluster, "agent-1", "counts").remove(0);
    for _ in 0..3 {
        let before = counted_lines(&sandbox)?;
        cluster.kill_process("agent-1").await?;
        let at_death = counted_lines(&sandbox)?;
        ensure!(at_death >= before, "`stdout` in the sandbox has become shorter");
        until("the container continues without an agent", Duration::from_secs(30), async || {
            let log = engine_log(&containers(&cluster, "counts").await?[0]).await?;
            ensure!(log.lines().count() > at_death + 10, "{} lines", log.lines().count());
            Ok(())
        })
        .await?;
        ensure!(counted_lines(&sandbox)? == at_death, "`stdout` grows although the agent is down");
        cluster.control("start", "agent-1").await?;
        until("the sandbox has caught up", Duration::from_secs(30), async || {
            let lines = counted_lines(&sandbox)?;
            ensure!(lines > at_death + 10, "{lines} lines, {at_death} when the agent was killed");
            Ok(())
        })
        .await?;
    }
    until_active(&cluster, 1).await?;
    ensure!(running_task(&cluster, "counts").await? == task, "the task was replaced");
    ran_once(&cluster, "agent-1", "counts").await?;
    let container = containers(&cluster, "counts").await?.remove(0);
    delete(&cluster.marathon("/v2/apps/counts")).await?.expect(200)?;
    cluster.idle().await?;
    let copied = fs::read_to_string(sandbox.join("stdout"))?;
    ensure!(
        copied == engine_log(&container).await?,
        "`stdout` in the sandbox differs from the engine's log"
    );
    ensure!(copied.ends_with("bye\n"), "the last line of the output is missing");
    Ok(())
}

#[tokio::test]
async fn repeated_agent_restarts_during_launches_lose_and_duplicate_no_task() -> Result<()> {
    const INSTANCES: u64 = 12;
    let cluster = Cluster::start(1).await?;
    let app = json!({
        "id": "/many", "cpus": 0.01, "mem": 16, "instances": INSTANCES, "cmd": COUNTER_SCRIPT,
        "backoffSeconds": 1, "maxLaunchDelaySeconds": 2,
        "container": {"type": "DOCKER", "docker": {"image": "docker.io/busybox", "network": "HOST"}}
    });
    send("POST", &cluster.marathon("/v2/apps"), &app).await?.expect(201)?;
    let mut running = 0;
    // In each iteration, the agent receives SIGTERM while some tasks are running and others are still starting.
    for wanted in [1, 3, 6, 9] {
        until("more containers exist", Duration::from_secs(60), async || {
            running = states(&cluster, "many").await?.len();
            ensure!(running >= wanted, "{running} containers");
            Ok(())
        })
        .await?;
        cluster.control("stop", "agent-1").await?;
        cluster.control("start", "agent-1").await?;
    }
    let app = cluster.settled("many", INSTANCES).await?;
    ensure!(app["lastTaskFailure"].is_null(), "{}", app["lastTaskFailure"]);
    let launched = sandboxes(&cluster, "agent-1", "many").len();
    ensure!(launched == 12, "{launched} tasks were launched for {INSTANCES} instances");
    ran(&cluster, "agent-1", "many", 12).await
}
