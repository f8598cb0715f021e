//! The master's disk fills up, the master is restarted while the disk is still full, and then space is freed.
//!
//! Every app that was acknowledged must exist, and every app that was rejected must not.

use std::{collections::BTreeSet, fs, path::PathBuf, time::Duration};

use anyhow::{Context, Result, bail, ensure};
use end2end::{
    curl::{self, Reply, get, send},
    nodes::Nodes,
    small_disk::SmallDisk,
    waiting::until,
};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::process::Child;

const TIMEOUT: Duration = Duration::from_secs(60);
/// The disk size in MiB: enough for two log segments of 64 MiB each. The master creates the second segment when the
/// first is half full. The rest is for the history, which catches up on all apps once there is space, and may do so
/// before the second segment exists.
const DISK_MIB: u32 = 256;
/// Enough apps to fill more than half a log segment. The master needs a new segment once the current one is half full.
/// On a full disk it cannot create one, so it must reject a write before this many apps have been posted.
const MAX_APPS: usize = 64;
/// Error message that clients receive.
const REASON: &str = "the disk is full: the log cannot grow";
/// Start of the message that the master logs when it cannot admit an agent.
const AGENT_REFUSED: &str = "asked an agent at ";
const BANNER: &str = r#"data-testid="disk-strip""#;

/// Variables with which an app adds 700 kB to the log. Labels would also be in the list of apps, which this test loads
/// again and again.
fn filling() -> Value {
    (0..7).map(|number| (format!("FILLING_{number}"), "x".repeat(100_000))).collect()
}

/// A master on a small disk, and the apps whose creation the master has acknowledged.
///
/// The fields are dropped in this order: first the process, then the disk, then the folder where the disk is mounted.
struct Scenario {
    master: Child,
    disk: SmallDisk,
    nodes: Nodes,
    bodies: TempDir,
    acknowledged: BTreeSet<usize>,
    refused: BTreeSet<usize>,
}

impl Scenario {
    async fn start() -> Result<Self> {
        let nodes = Nodes::prepare()?;
        let disk = SmallDisk::mount(&nodes.work_dir("master"), DISK_MIB)?;
        let master = nodes.master(&[])?;
        let (acknowledged, refused) = (BTreeSet::new(), BTreeSet::new());
        let bodies = TempDir::new()?;
        let scenario = Self { master, disk, nodes, bodies, acknowledged, refused };
        scenario.wait_until_ready().await?;
        Ok(scenario)
    }

    /// Waits until both Mesos and Marathon have loaded their state and answer requests.
    async fn wait_until_ready(&self) -> Result<()> {
        until("Mesos and Marathon have loaded their state", TIMEOUT, async || {
            get(&self.nodes.mesos("/state")).await?.expect(200)?;
            get(&self.nodes.marathon("/v2/deployments")).await?.expect(200)?;
            Ok(())
        })
        .await
    }

    /// Kills the master with SIGKILL and starts it again on the same disk.
    async fn restart(&mut self) -> Result<()> {
        self.master.kill().await?;
        self.master = self.nodes.master(&[])?;
        self.wait_until_ready().await
    }

    /// Posts a large app definition that has zero instances. Returns whether Marathon accepted the app.
    async fn post(&mut self, number: usize) -> Result<bool> {
        let body = self.body(number)?;
        let data = format!("@{}", body.display());
        let apps = self.nodes.marathon("/v2/apps");
        let content_type = "Content-Type: application/json";
        let reply = curl::curl(&["-X", "POST", &apps, "-H", content_type, "-d", &data]).await?;
        fs::remove_file(body)?;
        match reply.status {
            201 => self.acknowledged.insert(number),
            503 => {
                ensure!(
                    reply.body.contains(REASON),
                    "it was rejected for another reason: {}",
                    reply.body
                );
                self.refused.insert(number);
                return Ok(false);
            }
            other => bail!("the POST of app {number} returned {other}: {}", reply.body),
        };
        Ok(true)
    }

    fn body(&self, number: usize) -> Result<PathBuf> {
        let app = json!({
            "id": format!("/large-{number}"), "cmd": "true", "instances": 0,
            "container": {"type": "DOCKER", "docker": {"image": "busybox", "network": "HOST"}},
            "env": filling(),
        });
        let path = self.bodies.path().join(number.to_string());
        fs::write(&path, app.to_string())?;
        Ok(path)
    }

    /// Posts apps, numbered from `first`, until one is rejected. Returns the number of the rejected app.
    async fn post_until_refused(&mut self, first: usize) -> Result<usize> {
        for number in first..first + MAX_APPS {
            if !self.post(number).await? {
                return Ok(number);
            }
        }
        bail!("{MAX_APPS} apps were acknowledged on a full disk")
    }

    /// Checks that every acknowledged app can be read and that no rejected app exists.
    async fn check_apps(&self) -> Result<()> {
        let app = async |number: &usize| -> Result<Reply> {
            get(&self.nodes.marathon(&format!("/v2/apps//large-{number}"))).await
        };
        for number in &self.acknowledged {
            let found = app(number).await?.expect(200)?;
            ensure!(found["app"]["env"] == filling(), "the variables of app {number} have changed");
        }
        for number in &self.refused {
            let status = app(number).await?.status;
            ensure!(status == 404, "app {number} was rejected, but its GET returns {status}");
        }
        Ok(())
    }

    /// Whether the cluster console and the application console show the warning about the full disk.
    async fn banners(&self) -> Result<[bool; 2]> {
        let mut shown = [false; 2];
        let pages = [self.nodes.mesos("/"), self.nodes.marathon("/ui/apps")];
        for (page, shown) in pages.iter().zip(&mut shown) {
            let reply = get(page).await?;
            ensure!(reply.status == 200, "{page} returned {}", reply.status);
            *shown = reply.body.contains(BANNER);
        }
        Ok(shown)
    }

    /// Waits until both consoles show the full-disk warning or, if `wanted` is false, until neither does. Retrying is
    /// needed because a page omits the warning if its data loads too slowly.
    async fn wait_for_banners(&self, wanted: bool) -> Result<()> {
        until("the consoles show the state of the disk", TIMEOUT, async || {
            let shown = self.banners().await?;
            ensure!(shown == [wanted; 2], "banners: {shown:?}");
            Ok(())
        })
        .await
    }

    /// Checks the behaviour on a full disk: changes are rejected with an error that gives the reason, and everything
    /// else still works.
    async fn check_full(&self) -> Result<()> {
        self.wait_for_banners(true).await?;
        get(&self.nodes.mesos("/state")).await?.expect(200)?;
        get(&self.nodes.mesos("/slaves")).await?.expect(200)?;
        let small = json!({
            "id": "/small", "cmd": "true", "instances": 0,
            "container": {"type": "DOCKER", "docker": {"image": "busybox", "network": "HOST"}},
        });
        let changes = [
            send("POST", &self.nodes.marathon("/v2/apps"), &small).await?,
            send("PUT", &self.nodes.marathon("/v2/apps//large-0"), &json!({"cpus": 1})).await?,
            curl::delete(&self.nodes.marathon("/v2/apps//large-0")).await?,
            curl::curl(&["-d", "frameworkId=some", &self.nodes.mesos("/teardown")]).await?,
        ];
        for reply in changes {
            let is_refused = reply.status == 503 && reply.body.contains(REASON);
            ensure!(is_refused, "a change returned {}: {}", reply.status, reply.body);
        }
        self.check_apps().await
    }

    async fn run(&mut self) -> Result<()> {
        for number in 0..3 {
            ensure!(self.post(number).await?, "app {number} was rejected on an empty disk");
        }
        ensure!(self.banners().await? == [false; 2], "the consoles warn about an empty disk");
        self.disk.fill()?;
        let refused = self.post_until_refused(3).await?;
        self.check_full().await.context("the disk is full")?;
        // The master cannot store the admission of a new agent. It must keep running, and answer each of the agent's
        // attempts by telling it to retry later.
        let _agent = self.nodes.agent()?;
        until("a new agent was told twice to retry later", TIMEOUT, async || {
            let retries = self.nodes.log("master").matches(AGENT_REFUSED).count();
            ensure!(retries >= 2, "it was told {retries} times");
            Ok(())
        })
        .await?;
        self.check_full().await.context("with a new agent")?;

        self.restart().await.context("restarting on the full disk")?;
        self.check_full().await.context("after a restart on the full disk")?;

        self.disk.free()?;
        let process = self.master.id();
        self.wait_for_banners(false).await.context("after freeing space")?;
        until("the agent is admitted", TIMEOUT, async || {
            let slaves = get(&self.nodes.mesos("/slaves")).await?.expect(200)?;
            ensure!(slaves["slaves"][0]["active"] == true, "{slaves}");
            Ok(())
        })
        .await?;
        ensure!(
            self.post(refused + 1).await?,
            "a change was rejected although the disk has space again"
        );
        ensure!(
            self.master.id() == process && self.master.try_wait()?.is_none(),
            "the master has exited"
        );
        self.check_apps().await.context("with free space again")?;
        self.restart().await?;
        self.check_apps().await.context("after the last restart")
    }
}

#[tokio::test]
async fn a_full_disk_rejects_writes_serves_reads_and_loses_no_acknowledged_app() -> Result<()> {
    let mut scenario = Scenario::start().await?;
    let result = scenario.run().await;
    result.with_context(|| scenario.nodes.log("master"))
}
