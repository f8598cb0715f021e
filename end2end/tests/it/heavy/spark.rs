//! Spark, unmodified, computes on Ekiden through `libmesos.so`.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use end2end::cluster::Cluster;
use end2end::curl::{get, get_from_leader};
use end2end::spark::Spark;
use end2end::waiting::until;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use tokio::time::timeout;

const TIMEOUT: Duration = Duration::from_secs(180);
/// Each JVM lives for seconds, in which the optimising compiler would only take the other tests' processor time.
const QUICK_JVMS: [&str; 2] = [
    "spark.driver.extraJavaOptions=-XX:TieredStopAtLevel=1 -XX:+UseSerialGC",
    "spark.executor.extraJavaOptions=-XX:TieredStopAtLevel=1 -XX:+UseSerialGC",
];

#[tokio::test]
async fn a_shuffle_in_coarse_mode_outlasts_an_executor_and_the_leader() -> Result<()> {
    let framework = shuffle_through_faults(&[]).await?;
    // The two first executors, and the replacement.
    let tasks = framework["completed_tasks"].as_array().context("no tasks")?;
    ensure!(tasks.iter().any(|task| task["id"] == "2"), "{framework}");
    Ok(())
}

#[tokio::test]
async fn a_shuffle_in_fine_mode_outlasts_an_executor_and_the_leader() -> Result<()> {
    let settings = ["spark.mesos.coarse=false", "spark.mesos.mesosExecutor.cores=0.25"];
    let framework = shuffle_through_faults(&settings).await?;
    let tasks = framework["completed_tasks"].as_array().context("no tasks")?;
    let is_through_executor = |task: &Value| task["executor_id"] == task["slave_id"];
    ensure!(tasks.len() >= 8 && tasks.iter().all(is_through_executor), "{framework}");
    Ok(())
}

/// Returns the framework as the new leader lists it after the job.
async fn shuffle_through_faults(mode: &[&str]) -> Result<Value> {
    let spark = Spark::install().await?;
    let mut cluster = Cluster::prepare(2, &["--containerizers=mesos"])?;
    cluster.set_steady_masters();
    // Room for one task at a time. In fine mode, Spark forgets an executor on which a task has failed, and uses that
    // agent again only if there is room for a second one.
    cluster.set("MESOS_RESOURCES", "cpus:1.5;mem:2048");
    cluster.run().await?;
    Box::pin(run(&spark, &cluster, mode)).await.with_context(|| cluster.logs())
}

async fn run(spark: &Spark, cluster: &Cluster, mode: &[&str]) -> Result<Value> {
    let hold = cluster.data().join("hold");
    fs::create_dir(&hold)?;
    let servers = [1, 2, 3].map(|master| format!("{}:2181", cluster.network().address(master)));
    let master = format!("mesos://zk://{}/mesos", servers.join(","));
    let settings = [mode, &QUICK_JVMS].concat();
    let mut job =
        spark.submit(cluster, &master, &settings, &["--hold", &hold.to_string_lossy()])?;

    // The first stage is done, and half of its output is lost with the executor.
    let executors = held_executors(&hold, 2).await?;
    kill_process(executors[0], Signal::KILL)?;
    held_executors(&hold, 3).await?;

    let members = get(&cluster.master("/ekiden/v1/members")).await?.expect(200)?;
    let wire::members::Members { members } = serde_json::from_value(members)?;
    let leader = u8::try_from(members.iter().find(|it| it.leads_mesos).context("no leader")?.id)?;
    cluster.control("kill", &format!("master-{leader}")).await?;
    let url = format!("http://{}:5050/frameworks", cluster.network().address(leader % 3 + 1));
    let listed = async |list: &str| {
        let frameworks = get_from_leader(&url).await?.expect(200)?;
        let found =
            frameworks[list].as_array().into_iter().flatten().find(|it| it["name"] == "squares");
        found.cloned().with_context(|| format!("it is not in `{list}`"))
    };
    until("Spark has found the new leader", TIMEOUT, async || {
        let framework = listed("frameworks").await?;
        ensure!(framework["connected"] == true, "{framework}");
        ensure!(framework["tasks"].as_array().is_some_and(|it| it.len() == 2), "{framework}");
        Ok(())
    })
    .await?;

    fs::write(hold.join("go"), "")?;
    timeout(TIMEOUT, job.finish()).await.context("the job does not end")??;
    until("Spark has torn down its framework", TIMEOUT, async || {
        listed("completed_frameworks").await
    })
    .await
}

/// Waits until `count` executors, on both agents, have reached the job's last stage.
async fn held_executors(folder: &Path, count: usize) -> Result<Vec<Pid>> {
    until("executors have reached the last stage", TIMEOUT, async || {
        let (mut agents, mut executors) = (BTreeSet::new(), Vec::new());
        for entry in fs::read_dir(folder)? {
            let name = entry?.file_name().to_string_lossy().into_owned();
            let (agent, pid) = name.rsplit_once('.').context("a file without a process id")?;
            agents.insert(agent.to_owned());
            executors.extend(Pid::from_raw(pid.parse()?));
        }
        ensure!((agents.len(), executors.len()) == (2, count), "{executors:?} on {agents:?}");
        Ok(executors)
    })
    .await
}
