//! A rolling upgrade under load, from an earlier build to the build under test.
//!
//! After every step, writes are paused and backups from all masters are compared. Each master encodes its backup from
//! its own state, so identical backups show that both versions derived the same state from the log.

pub mod project;

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use futures_util::future::try_join_all;
use serde_json::{Value, json};
use tokio::time::{MissedTickBehavior, interval, timeout};
use wire::members::BACKUP_PATH;

use crate::ensemble::{Ensemble, Fault, MASTERS, TIMEOUT, address, call, get, next};
use crate::waiting::until;
use crate::zookeeper::four_letter_word;

/// Index of the machine that runs the agent.
const AGENT: usize = 0;
/// Run tasks as real processes, so that the test can check that they survive the agent's restart.
const CONTAINERIZER: &str = "mesos";
const INSTANCES: usize = 3;
/// Shortest time between two writes.
const PACE: Duration = Duration::from_millis(10);

/// Upgrades three masters and an agent one at a time, while a client keeps writing. Returns the number of acknowledged
/// writes. Each node's upgrade has three phases: before the node stops, while it is down, and after it is back.
/// `writes` is the minimum number of writes in each phase.
pub async fn from(earlier: &Path, writes: usize) -> Result<usize> {
    let mut cluster = Ensemble::prepare().await?;
    let later = cluster.machine(AGENT).program().to_owned();
    for number in MASTERS.into_iter().chain([AGENT]) {
        cluster.install(number, earlier);
    }
    let leader = cluster.start_all(CONTAINERIZER).await?.raft;
    let tasks = launch("before").await.with_context(|| cluster.logs())?;
    let load = Load { per_phase: writes, ..Load::default() };
    for (step, number, program, fault) in [
        ("upgrading the first follower", next(leader), later.as_path(), Fault::Stop),
        // It must catch up on a log that both versions have written to.
        ("restarting an earlier master", next(next(leader)), earlier, Fault::Kill),
        ("upgrading the second follower", next(next(leader)), later.as_path(), Fault::Stop),
        // Only this one has led Mesos and Marathon until now. While it is down, the level rises and the others take over.
        ("upgrading the last master", leader, later.as_path(), Fault::Kill),
        ("upgrading the agent", AGENT, later.as_path(), Fault::Stop),
    ] {
        cluster.install(number, program);
        let restarted = tokio::select! {
            restarted = Box::pin(restart(&mut cluster, number, fault, &load)) => restarted,
            never = load.write() => match never {},
        };
        restarted.with_context(|| format!("{step}: {}", cluster.logs()))?;
        compare_states(&cluster)
            .await
            .with_context(|| format!("after {step}: {}", cluster.logs()))?;
    }
    let acknowledged = load.acknowledged.into_inner();
    check_outcome(&acknowledged, &tasks).await.with_context(|| cluster.logs())?;
    Ok(acknowledged.len())
}

async fn restart(cluster: &mut Ensemble, number: usize, fault: Fault, load: &Load) -> Result<()> {
    load.wait_for_writes().await?;
    cluster.inject(fault, number).await?;
    load.wait_for_writes().await?;
    cluster.start_all(CONTAINERIZER).await?;
    load.wait_for_writes().await
}

/// A load generator that writes continuously, using each master in turn. Each write creates a separate app, so any lost
/// write shows up as a missing app.
#[derive(Default)]
struct Load {
    per_phase: usize,
    sent: Cell<usize>,
    acknowledged: RefCell<BTreeSet<String>>,
    last_error: RefCell<String>,
}

impl Load {
    /// Writes until the future is dropped.
    async fn write(&self) -> ! {
        let app = json!({"cmd": "true", "instances": 0, "portDefinitions": []});
        let mut pace = interval(PACE);
        pace.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            pace.tick().await;
            let number = self.sent.replace(self.sent.get() + 1);
            let (master, id) = (MASTERS[number % MASTERS.len()], format!("/write-{number}"));
            match call(master, 8080, "PUT", &format!("/v2/apps{id}"), &app).await {
                Ok(_) => {
                    self.acknowledged.borrow_mut().insert(id);
                }
                Err(error) => *self.last_error.borrow_mut() = format!("{error:#}"),
            }
        }
    }

    /// Waits until `per_phase` more writes have been acknowledged. That is the minimum number of writes for one phase
    /// of the upgrade.
    async fn wait_for_writes(&self) -> Result<()> {
        let goal = self.acknowledged.borrow().len() + self.per_phase;
        until(&format!("{goal} writes are acknowledged"), TIMEOUT, async || {
            let count = self.acknowledged.borrow().len();
            ensure!(count >= goal, "only {count} are; last error: {}", self.last_error.borrow());
            Ok(())
        })
        .await
    }
}

/// A backup, split into its first frame and the rest. `server/zookeeper/coordination/src/snapshot/format.rs` describes the
/// layout.
struct Backup {
    position: Vec<u8>,
    state: Vec<u8>,
}

impl Backup {
    const HEADER: usize = 24;
    const FRAME_HEADER: usize = 12;

    async fn of(cluster: &Ensemble, master: usize) -> Result<Self> {
        let url = format!("http://{}{BACKUP_PATH}", address(master, 5050));
        let mut curl = cluster.machine(master).command("curl");
        let output =
            curl.args(["--silent", "--fail-with-body", "--noproxy", "*", &url]).output().await?;
        let bytes = output.stdout;
        ensure!(output.status.success(), "master {master} returned {}", bytes.escape_ascii());
        Self::split(&bytes).with_context(|| format!("the backup of master {master} is truncated"))
    }

    fn split(bytes: &[u8]) -> Option<Self> {
        let frames = bytes.get(Self::HEADER..)?;
        let length = usize::try_from(u32::from_le_bytes(*frames.first_chunk()?)).ok()?;
        let (position, state) = frames.get(Self::FRAME_HEADER..)?.split_at_checked(length)?;
        Some(Self { position: position.to_vec(), state: state.to_vec() })
    }
}

async fn compare_states(cluster: &Ensemble) -> Result<()> {
    let backups = until("all masters are at the same log position", TIMEOUT, async || {
        let backups =
            timeout(TIMEOUT, try_join_all(MASTERS.map(|it| Backup::of(cluster, it)))).await??;
        let positions: BTreeSet<_> = backups.iter().map(|it| it.position.clone()).collect();
        ensure!(positions.len() == 1, "the encoded positions are {positions:?}");
        Ok(backups)
    })
    .await?;
    let first = &backups[0].state;
    for (master, Backup { state, .. }) in MASTERS.into_iter().zip(&backups) {
        ensure!(
            state == first,
            "masters 1 and {master} have different states at the same log position ({} and {} bytes)",
            first.len(),
            state.len()
        );
    }
    Ok(())
}

async fn check_outcome(acknowledged: &BTreeSet<String>, tasks: &BTreeSet<String>) -> Result<()> {
    // Launch another app and wait for its tasks to run. By then, the upgraded agent must also have reported the state
    // of its old tasks.
    launch("after").await?;
    let now = running("before").await?;
    ensure!(now == *tasks, "the tasks were {tasks:?} and are now {now:?}");
    let apps =
        until("the apps are listed", TIMEOUT, async || get(1, 8080, "/v2/apps").await).await?;
    let lost = acknowledged - &ids(&apps["apps"]);
    ensure!(lost.is_empty(), "acknowledged apps are missing: {lost:?}");
    for master in MASTERS {
        until(&format!("master {master} serves ZooKeeper clients"), TIMEOUT, async || {
            let response = four_letter_word(address(master, 2181).parse()?, "srvr").await?;
            ensure!(response.contains("Mode:"), "`srvr` returned {response}");
            Ok(())
        })
        .await?;
    }
    Ok(())
}

/// Starts an app and returns the ids of its tasks.
async fn launch(id: &str) -> Result<BTreeSet<String>> {
    let app = json!({"cmd": "sleep 10000", "cpus": 0.01, "mem": 16, "instances": INSTANCES});
    let path = format!("/v2/apps/{id}?force=true");
    until("the app is accepted", TIMEOUT, async || call(1, 8080, "PUT", &path, &app).await).await?;
    running(id).await
}

async fn running(id: &str) -> Result<BTreeSet<String>> {
    until(&format!("all instances of `{id}` run"), TIMEOUT, async || {
        let app = get(1, 8080, &format!("/v2/apps/{id}")).await?["app"].take();
        ensure!(app["tasksRunning"] == INSTANCES && app["deployments"] == json!([]), "{app}");
        Ok(ids(&app["tasks"]))
    })
    .await
}

fn ids(list: &Value) -> BTreeSet<String> {
    let items = list.as_array().into_iter().flatten();
    items.filter_map(|item| item["id"].as_str().map(str::to_owned)).collect()
}
