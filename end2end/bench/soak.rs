//! Half an hour of steady churn, to show what keeps growing.
//!
//! Apps, pods, jobs and frameworks come and go. Every five seconds two projects are deployed and two are taken down, with
//! volumes, stored files, secrets, jobs, domains, autoscaling, alerts, receivers and mutes.
//!
//! History, charts, sandboxes and deleted volumes are normally kept for days. Their limits are lowered here, so that they
//! are reached in the first third of the run. The means of the other two thirds are compared; two masters are killed in each.
//! The raft log and the small curves of use need up to nine minutes to reach their full size, so a run needs 27 to be judged.

mod agent;
mod census;
mod churn;
mod footprint;
mod link;
mod projects;
mod receiver;

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use end2end::browser::{Browser, BrowserProfile};
use end2end::cluster::Cluster;
use end2end::ensemble::{Leaders, TIMEOUT, leaders_at};
use end2end::waiting::until;
use serde_json::Value;
use tokio::task::{JoinSet, spawn_blocking};
use tokio::time::{Instant, sleep, sleep_until};

use self::census::Census;
use self::footprint::Footprints;
use self::receiver::Receiver;
use crate::client::request;
use crate::{Row, executors, fleet, say};

const MINUTES: usize = 30;
const AGENTS: usize = 1_000;
const KILLS: u32 = 6;
const SAMPLES_PER_KILL: u32 = 30;
/// Of each framework with a custom executor.
const TASKS: u32 = 100;
const FRAMEWORK_PAUSE: Duration = Duration::from_secs(5);
const LIMITS: [(&str, &str); 6] = [
    ("MARATHON_KEEP_VOLUMES_FOR", "20secs"),
    ("MESOS_HISTORY_MAX_MB", "16"),
    ("MESOS_HISTORY_USE_MAX_MB", "16"),
    ("MESOS_GC_DELAY", "1mins"),
    ("MESOS_DISK_WATCH_INTERVAL", "10secs"),
    ("MESOS_RESOURCES", "cpus:8;mem:4096"),
];

pub(crate) async fn rows(minutes: Option<usize>) -> Result<Vec<Row>> {
    fleet::raise_file_limit()?;
    let mut cluster = Cluster::prepare(1, &["--containerizers=mesos"])?;
    cluster.set_masters(3);
    LIMITS.into_iter().for_each(|(name, value)| cluster.set(name, value));
    cluster.run().await?;
    let mut agents =
        JoinSet::from_iter((0..AGENTS).map(|it| agent::run(it, masters(&cluster, 5050))));
    let length = Duration::from_mins(minutes.unwrap_or(MINUTES) as u64);
    let receiver = Receiver::bind(cluster.network().address(1)).await?;
    let rows = tokio::select! {
        rows = Box::pin(observe(&cluster, &receiver, length)) => rows,
        Err(error) = Box::pin(run_frameworks(&cluster)) => Err(error),
        Err(error) = churn::run(masters(&cluster, 8080)) => Err(error),
        Err(error) = Box::pin(projects::run(&cluster, receiver.url())) => Err(error),
        Err(error) = receiver.serve() => Err(error),
        Err(error) = Box::pin(watch(cluster.master("/"))) => Err(error),
        Err(error) = Box::pin(watch(cluster.marathon("/ui/"))) => Err(error),
        Some(ended) = agents.join_next() => ended?.map(|never: !| match never {}),
    };
    rows.with_context(|| cluster.logs())
}

fn masters(cluster: &Cluster, port: u16) -> [String; 3] {
    [1, 2, 3].map(|it| format!("{}:{port}", cluster.network().address(it)))
}

/// Keeps a console open.
async fn watch(url: String) -> Result<()> {
    Browser::run("soak", BrowserProfile::ENGLISH, async |browser| {
        browser.go(&url).await?;
        std::future::pending().await
    })
    .await
}

async fn observe(cluster: &Cluster, receiver: &Receiver, length: Duration) -> Result<Vec<Row>> {
    let (start, mut footprints) = (Instant::now(), Footprints::default());
    let mut census = Census::default();
    let pause = length / (KILLS * SAMPLES_PER_KILL);
    for sample in 1..=KILLS * SAMPLES_PER_KILL {
        sleep_until(start + pause * sample).await;
        let (leaders, tasks) =
            until("the cluster is whole", TIMEOUT, async || survey(cluster).await).await?;
        projects::age_cache(cluster).await?;
        let line = footprints.sample(cluster).await?;
        if sample % 6 == 0 {
            let counts = census.take(cluster, receiver).await?;
            say(&format!("{} s: {tasks} tasks, {counts}; {line}", start.elapsed().as_secs()))?;
        }
        if sample % SAMPLES_PER_KILL == SAMPLES_PER_KILL / 2 {
            let is_even = (sample / SAMPLES_PER_KILL).is_multiple_of(2);
            let victim = format!("master-{}", if is_even { leaders.mesos } else { other(leaders) });
            cluster.kill_process(&victim).await?;
            // It stays away until the others have taken over.
            sleep(Duration::from_secs(2)).await;
            cluster.control("start", &victim).await?;
        }
    }
    Ok(footprints.rows().into_iter().chain(census.rows()).collect())
}

/// The raft leader, or another master if that one leads Mesos too. A new leader of Mesos needs minutes to fill its lists of
/// completed tasks, so thirds can be compared only if each has equally many.
fn other(leaders: Leaders) -> usize {
    if leaders.raft == leaders.mesos { leaders.mesos % 3 + 1 } else { leaders.raft }
}

/// Returns the leaders and the number of running tasks. Fails unless all masters and agents are there.
async fn survey(cluster: &Cluster) -> Result<(Leaders, f64)> {
    let masters = masters(cluster, 5050);
    let leaders = leaders_at(&masters[0]).await?;
    let leader = &masters[leaders.mesos - 1];
    let metrics: Value =
        serde_json::from_str(&request(leader, "GET", "/metrics/snapshot", "").await?)?;
    let [agents, tasks] = ["master/slaves_active", "master/tasks_running"]
        .map(|name| metrics[name].as_f64().unwrap_or_default());
    ensure!(agents > AGENTS as f64, "only {agents} agents are active");
    // As monitoring would. The first request starts the threads for all later ones.
    request(&format!("{}:5051", cluster.network().address(11)), "GET", "/state", "").await?;
    Ok((leaders, tasks))
}

/// Lets one framework after the other come, run its tasks on the real agent, and go.
async fn run_frameworks(cluster: &Cluster) -> Result<!> {
    let masters = masters(cluster, 5050);
    loop {
        until("a framework finishes its tasks", TIMEOUT, async || {
            let leader = masters[leaders_at(&masters[0]).await?.mesos - 1].clone();
            let command = executors::command(&cluster.data().join("executors.log"))?;
            spawn_blocking(move || executors::Scheduler::run(&leader, &command, TASKS)).await?
        })
        .await?;
        sleep(FRAMEWORK_PAUSE).await;
    }
}
