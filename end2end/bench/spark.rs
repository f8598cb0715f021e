//! Benchmark of one Spark job on Ekiden and on Spark's own master, in turns, each with two executors of one core.
//!
//! The job is `end2end/clients/spark_job.py` in coarse mode. Each round gets two new executors with 512 MiB.

use std::fs;
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use end2end::cluster::Cluster;
use end2end::spark::Spark;
use end2end::waiting::until;
use tokio::process::Child;
use tokio::time::Instant;

use crate::{Row, median, middle};

const ROUNDS: usize = 5;
const MILLIONS: &str = "20";

pub(crate) async fn rows() -> Result<Vec<Row>> {
    let spark = Spark::install().await?;
    let mut cluster = Cluster::prepare(2, &["--containerizers=mesos"])?;
    cluster.set("MESOS_RESOURCES", "cpus:1;mem:2048");
    cluster.run().await?;
    let host = cluster.network().address(1);
    let masters = [format!("mesos://zk://{host}:2181/mesos"), format!("spark://{host}:7077")];
    let _daemons = standalone(&spark, &cluster, &masters[1]).await?;

    let mut times = [Vec::new(), Vec::new()];
    for _ in 0..=ROUNDS {
        for (master, times) in masters.iter().zip(&mut times) {
            let start = Instant::now();
            let mut job = spark.submit(&cluster, master, &[], &["--millions", MILLIONS])?;
            job.finish().await.with_context(|| cluster.logs())?;
            times.push(start.elapsed().as_secs_f64() * 1e3);
            let executors = fs::read_to_string(job.log())?.matches("Registered executor").count();
            ensure!(executors == 2, "{master} has given the job {executors} executors");
            let ended = until("the executors have ended", Duration::from_secs(30), async || {
                no_executors(host)
            });
            ended.await?;
        }
    }
    // The first round only warms the caches.
    let [ours, theirs] = times.map(|times| times[1..].to_vec());
    let ratio = middle(&ours) / middle(&theirs);
    Ok(vec![Row {
        what: format!("spark-submit of a shuffle of {MILLIONS} million numbers, until it exits"),
        ours: median(ours),
        floor: format!("goal 1.1 x; Spark's standalone master: {}, {ratio:.2} x", median(theirs)),
    }])
}

/// Starts Spark's master and two workers.
async fn standalone(spark: &Spark, cluster: &Cluster, url: &str) -> Result<Vec<Child>> {
    let log = cluster.data().join("logs/standalone.log");
    let mut master = spark.command("spark-class", cluster);
    master.args(["org.apache.spark.deploy.master.Master", "--webui-port", "0", "--host"]);
    master.arg(cluster.network().address(1).to_string());
    let mut daemons = vec![master.stderr(fs::File::create(&log)?).spawn()?];
    for number in [1, 2] {
        let mut worker = spark.command("spark-class", cluster);
        worker.args(["org.apache.spark.deploy.worker.Worker", "--cores", "1", "--webui-port", "0"]);
        worker.args([
            "--work-dir",
            &format!("worker-{number}"),
            "--host",
            &cluster.agent_host(number),
            url,
        ]);
        daemons.push(worker.stderr(Stdio::null()).spawn()?);
    }
    until("Spark's workers have registered", Duration::from_secs(120), async || {
        let log = fs::read_to_string(&log)?;
        ensure!(log.matches("Registering worker").count() >= 2, "{log}");
        Ok(())
    })
    .await?;
    Ok(daemons)
}

/// Those of the last job would take processor time from the next.
fn no_executors(driver: std::net::Ipv4Addr) -> Result<()> {
    let mark = format!("CoarseGrainedScheduler@{driver}");
    for process in fs::read_dir("/proc")?.flatten() {
        let line = fs::read_to_string(process.path().join("cmdline")).unwrap_or_default();
        ensure!(!line.contains(&mark), "{line}");
    }
    Ok(())
}
