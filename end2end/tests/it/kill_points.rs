//! Runs the same sequence of changes (create, scale, upgrade, delete) many times. In run N, the master exits right
//! after its N-th durable write, before reporting the result. No acknowledged change may be lost, and no task may be
//! started twice.
//!
//! The tasks are commands, which start much faster than containers; the master treats both alike. `master_killed.rs`
//! has the same changes with containers.

use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use end2end::{
    commands,
    curl::{self, Reply},
    nodes::Nodes,
    waiting::until,
};
use serde_json::{Value, json};
use tokio::process::Child;

use crate::start_counts::{self, command as app};

const TIMEOUT: Duration = Duration::from_secs(60);
/// Exit code of a master that exits on purpose after its N-th durable write.
const PLANNED_EXIT_CODE: i32 = 86;
/// Total number of tasks expected: three instances for each of the app's two versions.
const TASKS: usize = 6;
/// Upper bound on the durable writes of one run. Reaching it indicates an endless loop.
const MAX_WRITES: u32 = 200;

/// A cluster whose master may exit at any moment and is then started again.
struct Scenario {
    agent: Child,
    master: Child,
    master_has_exited: bool,
    /// This field must be dropped last, because dropping it releases the cluster's IP addresses for the next run to
    /// use.
    nodes: Nodes,
}

impl Scenario {
    fn start(durable_writes: u32) -> Result<Self> {
        let nodes = Nodes::prepare()?;
        let agent = nodes.agent()?;
        let master = nodes.master(&["--exit_after_durable_write", &durable_writes.to_string()])?;
        Ok(Self { agent, master, master_has_exited: false, nodes })
    }

    async fn stop(mut self) -> Result<()> {
        self.master.kill().await?;
        Ok(self.agent.kill().await?)
    }

    /// Starts the master again if it has exited as planned. Any other exit is an error.
    fn restart_if_exited(&mut self) -> Result<()> {
        let Some(status) = self.master.try_wait()? else { return Ok(()) };
        ensure!(!self.master_has_exited, "the master exited again: {status}");
        ensure!(
            status.code() == Some(PLANNED_EXIT_CODE),
            "the master exited unexpectedly: {status}"
        );
        self.master_has_exited = true;
        self.master = self.nodes.master(&[])?;
        Ok(())
    }

    /// Sends a request until it is acknowledged with `status`.
    ///
    /// `duplicate_status` is the status that a retry receives if the first attempt was applied but not acknowledged.
    async fn acknowledged(
        &mut self,
        send: impl AsyncFn(&Nodes) -> Result<Reply>,
        status: u16,
        duplicate_status: u16,
    ) -> Result<()> {
        let mut sent = 0;
        let deadline = tokio::time::Instant::now() + TIMEOUT;
        loop {
            let reply = send(&self.nodes).await;
            match reply {
                Ok(reply) if reply.status == status => return Ok(()),
                Ok(reply) if sent > 0 && reply.status == duplicate_status => return Ok(()),
                Ok(reply) if ![502, 503].contains(&reply.status) => {
                    bail!("the request returned {}: {}", reply.status, reply.body)
                }
                Ok(_) | Err(_) => {}
            }
            sent += 1;
            self.restart_if_exited()?;
            ensure!(tokio::time::Instant::now() < deadline, "no master answered in time");
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }

    /// Waits until the app runs with the last acknowledged instance count and version. Fails if the app is ever
    /// missing.
    async fn settled(&mut self, instances: u64, version: &str) -> Result<()> {
        let what = format!("{instances} instances of version {version} run");
        until(&what, TIMEOUT, async || {
            self.restart_if_exited()?;
            let reply = curl::get(&self.nodes.marathon("/v2/apps//story")).await?;
            let app = &reply.expect(200)?["app"];
            ensure!(app["labels"]["version"] == version, "the version is {}", app["labels"]);
            let is_idle = app["deployments"] == json!([]);
            ensure!(app["tasksRunning"] == instances && is_idle, "{app}");
            Ok(())
        })
        .await
    }

    /// Waits until the app and its processes are gone.
    async fn gone(&mut self) -> Result<()> {
        until("the app and its processes are gone", TIMEOUT, async || {
            self.restart_if_exited()?;
            let deployments = curl::get(&self.nodes.marathon("/v2/deployments")).await?;
            ensure!(deployments.expect(200)? == json!([]), "{}", deployments.body);
            let app = curl::get(&self.nodes.marathon("/v2/apps//story")).await?;
            ensure!(app.status == 404, "the app returns {}", app.status);
            let running = commands::running(&self.nodes.work_dir("agent"));
            ensure!(running.is_empty(), "the processes {running:?} are running");
            Ok(())
        })
        .await
    }

    async fn run(&mut self) -> Result<()> {
        let create = async |nodes: &Nodes| {
            curl::send("POST", &nodes.marathon("/v2/apps"), &app(2, "one")).await
        };
        self.acknowledged(create, 201, 409).await.context("create")?;
        self.settled(2, "one").await?;

        let put = async |nodes: &Nodes, body: Value| {
            curl::send("PUT", &nodes.marathon("/v2/apps//story?force=true"), &body).await
        };
        self.acknowledged(async |nodes| put(nodes, json!({"instances": 3})).await, 200, 200)
            .await
            .context("scale")?;
        self.settled(3, "one").await?;
        // A task that is killed at once may not get to record its start.
        start_counts::marked(&self.nodes, 3).await?;
        self.acknowledged(async |nodes| put(nodes, app(3, "two")).await, 200, 200)
            .await
            .context("upgrade")?;
        self.settled(3, "two").await?;
        start_counts::marked(&self.nodes, TASKS).await?;

        let delete =
            async |nodes: &Nodes| curl::delete(&nodes.marathon("/v2/apps//story?force=true")).await;
        self.acknowledged(delete, 200, 404).await.context("delete")?;
        self.gone().await
    }
}

#[tokio::test]
async fn a_master_crash_after_write_1_4_7_and_so_on_loses_and_duplicates_nothing() -> Result<()> {
    crash_after_every_third_write(1).await
}

#[tokio::test]
async fn a_master_crash_after_write_2_5_8_and_so_on_loses_and_duplicates_nothing() -> Result<()> {
    crash_after_every_third_write(2).await
}

#[tokio::test]
async fn a_master_crash_after_write_3_6_9_and_so_on_loses_and_duplicates_nothing() -> Result<()> {
    crash_after_every_third_write(3).await
}

async fn crash_after_every_third_write(first: u32) -> Result<()> {
    for writes in (first..MAX_WRITES).step_by(3) {
        let mut scenario = Scenario::start(writes)?;
        let outcome = match scenario.run().await {
            Ok(()) => start_counts::check(&scenario.nodes, TASKS).await,
            failed => failed,
        };
        outcome.with_context(|| {
            format!(
                "the master exited after durable write {writes}\n{}",
                scenario.nodes.log("master")
            )
        })?;
        let master_has_exited = scenario.master_has_exited;
        scenario.stop().await?;
        if !master_has_exited {
            ensure!(writes > 10, "the whole sequence took only {writes} durable writes");
            return Ok(());
        }
    }
    bail!("the sequence takes more than {MAX_WRITES} durable writes")
}
