//! Spark as PyPI has it, and the job in `end2end/clients/spark_job.py`.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use anyhow::{Context as _, Result, ensure};
use tokio::process::{Child, Command};

use crate::clients;
use crate::cluster::Cluster;

/// What the job prints.
const ANSWER: &str = "last digits of squares: 0: 10%, 1: 20%, 4: 20%, 5: 10%, 6: 20%, 9: 20%";

/// An installation of Spark.
#[derive(Debug)]
pub struct Spark {
    python: PathBuf,
    home: PathBuf,
}

impl Spark {
    /// Installs Spark unless it is there.
    pub async fn install() -> Result<Self> {
        let python = clients::python_with("spark").await?;
        let ask = "import pyspark; print(pyspark.__path__[0])";
        let found = Command::new(&python).args(["-c", ask]).output().await?;
        Ok(Self { python, home: String::from_utf8(found.stdout)?.trim().into() })
    }

    /// The jar of Mesos that comes with Spark.
    pub fn mesos_jar(&self) -> PathBuf {
        self.home.join("jars/mesos-1.4.3-shaded-protobuf.jar")
    }

    /// One of the programs in Spark's `bin`, confined to the network and the data folder of `cluster`.
    pub fn command(&self, program: &str, cluster: &Cluster) -> Command {
        let mut command = Command::new(self.home.join("bin").join(program));
        command.env("SPARK_HOME", &self.home).env("PYSPARK_PYTHON", &self.python);
        command.env("SPARK_LOCAL_IP", cluster.network().address(1).to_string());
        command.env("SPARK_LOCAL_DIRS", cluster.data()).current_dir(cluster.data());
        command.stdin(Stdio::null()).kill_on_drop(true);
        command
    }

    /// Submits the job to `master`, for two executors with one core each. `settings` are given with `--conf`.
    pub fn submit(
        &self,
        cluster: &Cluster,
        master: &str,
        settings: &[&str],
        arguments: &[&str],
    ) -> Result<Job> {
        let mut submit = self.command("spark-submit", cluster);
        submit.env("MESOS_NATIVE_JAVA_LIBRARY", cluster.libmesos()).args(["--master", master]);
        let sizes = ["spark.cores.max=2", "spark.executor.cores=1", "spark.executor.memory=512m"];
        for setting in sizes.iter().chain(&["spark.ui.enabled=false"]).chain(settings) {
            submit.args(["--conf", setting]);
        }
        let log = cluster.data().join("logs/spark.log");
        let file = fs::File::create(&log)?;
        submit
            .arg(clients::file("spark_job.py")?)
            .args(arguments)
            .stdout(file.try_clone()?)
            .stderr(file);
        Ok(Job { process: submit.spawn().context("could not start spark-submit")?, log })
    }
}

/// A running `spark-submit`.
#[derive(Debug)]
pub struct Job {
    process: Child,
    log: PathBuf,
}

impl Job {
    /// The file with all that it has printed.
    pub fn log(&self) -> &Path {
        &self.log
    }

    /// Waits for its end, and checks its answer.
    pub async fn finish(&mut self) -> Result<()> {
        let status = self.process.wait().await?;
        ensure!(status.success(), "spark-submit has failed ({status})");
        ensure!(
            fs::read_to_string(&self.log)?.lines().any(|line| line == ANSWER),
            "the answer is wrong"
        );
        Ok(())
    }
}
