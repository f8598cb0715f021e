//! The Java programs in `end2end/clients/java` use every native of `libmesos.so`, on a cluster with TLS and accounts.

use std::fs;
use std::path::PathBuf;
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use end2end::cluster::{Cluster, program};
use end2end::spark::Spark;
use end2end::waiting::until;
use end2end::{clients, commands, curl};
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::process::Command;

const TIMEOUT: Duration = Duration::from_secs(60);

#[tokio::test]
async fn every_native_and_callback_works_with_tls_and_accounts_through_restarts() -> Result<()> {
    let jar = Spark::install().await?.mesos_jar();
    let mut cluster = Cluster::prepare(1, &["--tls", "--containerizers=mesos"])?;
    cluster.set("MESOS_RESOURCES", "cpus:1;mem:2048");
    cluster.set_masters(3);
    cluster.run().await?;
    let mut journey = Journey { cluster, jar, asked: 1 };
    let outcome = async {
        let ann = json!({"name": "ann", "role": "operator", "password": "long enough"});
        journey.request("/ekiden/v1/users", Some(ann)).await?;
        let address = |master| journey.cluster.network().address(master);
        let standby = format!("{}:5050", address(journey.leader().await? % 3 + 1));
        let zk = format!("zk://{}:2181,{}:2181,{}:2181/mesos", address(1), address(2), address(3));
        journey.run("Roles", &["later/Roles", "later/MesosSchedulerDriver"], &standby).await?;
        journey.run("Journey", &["Journey", "Reporter"], &zk).await
    };
    Box::pin(outcome).await.with_context(|| journey.cluster.logs())
}

struct Journey {
    cluster: Cluster,
    jar: PathBuf,
    /// The number of a master that is running.
    asked: u8,
}

impl Journey {
    /// Compiles and runs a program, and does what it asks for.
    async fn run(&mut self, name: &str, sources: &[&str], master: &str) -> Result<()> {
        let (classes, log) =
            (self.cluster.data().join(name), self.cluster.data().join("logs/java.log"));
        let mut javac = Command::new("javac");
        javac.args([
            "-J-XX:TieredStopAtLevel=1",
            "-encoding",
            "UTF-8",
            "-Xlint:all,-deprecation",
            "-Werror",
        ]);
        javac.arg("-cp").arg(&self.jar).arg("-d").arg(&classes);
        for source in sources.iter().chain(&["Callbacks"]) {
            javac.arg(clients::file(&format!("java/{source}.java"))?);
        }
        let compiled = javac.output().await?;
        ensure!(compiled.status.success(), "{}", String::from_utf8_lossy(&compiled.stderr));

        // The JVM finds the library by its name here, and by the agent's variable in the executor.
        let written = Command::new(program()?).arg("libmesos").arg(&classes).output().await?;
        ensure!(
            written.stdout == format!("{}/libmesos.so\n", classes.display()).as_bytes(),
            "{written:?}"
        );
        let mut java = Command::new("java");
        java.args([
            "-XX:TieredStopAtLevel=1",
            "-Xcheck:jni",
            &format!("-Djava.library.path={}", classes.display()),
        ]);
        java.arg("-cp")
            .arg(format!("{}:{}", classes.display(), self.jar.display()))
            .args([name, master]);
        java.env("EKIDEN_SSL_DIR", self.cluster.data().join("tls/client-admin"));
        java.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(fs::File::create(log)?);
        let mut java = java.kill_on_drop(true).spawn()?;
        let mut answers = java.stdin.take().context("no pipe")?;
        let mut requests = BufReader::new(java.stdout.take().context("no pipe")?).lines();
        while let Some(request) = requests.next_line().await? {
            self.carry_out(&request).await.context(request)?;
            answers.write_all(b"done\n").await?;
        }
        let status = java.wait().await?;
        ensure!(status.success(), "{name} has failed ({status})");
        Ok(())
    }

    /// The JVM's own warnings about the use of JNI come this way too, and fail the test.
    async fn carry_out(&mut self, request: &str) -> Result<()> {
        if let Some(agent) = request.strip_prefix("remove the agent ") {
            let call = json!({"type": "MARK_AGENT_GONE", "mark_agent_gone": {"agent_id": {"value": agent}}});
            return self.request("/api/v1", Some(call)).await.map(drop);
        }
        match request {
            "restart the agent" => {
                self.cluster.kill_process("agent-1").await?;
                self.cluster.control("start", "agent-1").await.map(drop)
            }
            "kill the leader" => {
                let leader = self.leader().await?;
                self.asked = leader % 3 + 1;
                self.cluster.control("kill", &format!("master-{leader}")).await.map(drop)
            }
            "wait for the agent" => {
                until("the agent is back", TIMEOUT, async || {
                    let agents = self.request("/slaves", None).await?;
                    ensure!(agents["slaves"][0]["active"] == true, "{agents}");
                    Ok(())
                })
                .await
            }
            "see the executor end" => self.see_the_executor_end().await,
            _ => bail!("this is no request"),
        }
    }

    /// Its agent is killed during the grace period, so only the library is left to end it.
    async fn see_the_executor_end(&self) -> Result<()> {
        let sandboxes = self.cluster.data().join("agent-1/slaves");
        until("the executor has heard of its shutdown", TIMEOUT, async || {
            let mut search = Command::new("grep");
            let found = search
                .args(["-rq", "--include=stdout", "told to shut down"])
                .arg(&sandboxes)
                .status();
            ensure!(found.await?.success(), "no `stdout` says so");
            Ok(())
        })
        .await?;
        self.cluster.kill_process("agent-1").await?;
        until("the executor has ended", TIMEOUT, async || {
            let running = commands::running(self.cluster.data());
            ensure!(running.is_empty(), "{running:?}");
            Ok(())
        })
        .await?;
        self.cluster.control("start", "agent-1").await.map(drop)
    }

    async fn leader(&self) -> Result<u8> {
        let members = self.request("/ekiden/v1/members", None).await?;
        let wire::members::Members { members } = serde_json::from_value(members)?;
        Ok(members.iter().find(|it| it.leads_mesos).context("no leader")?.id.try_into()?)
    }

    /// Follows the redirect of a master that does not lead.
    async fn request(&self, path: &str, body: Option<Value>) -> Result<Value> {
        let authority = self.cluster.data().join("tls/ca.pem").display().to_string();
        let body = body.map(|body| body.to_string());
        let send = async |url: String| {
            let mut arguments = vec![&*url, "--cacert", &authority, "--user", "ann:long enough"];
            arguments.extend(
                body.iter().flat_map(|body| ["-H", "Content-Type: application/json", "-d", body]),
            );
            curl::curl(&arguments).await
        };
        let mut reply =
            send(format!("https://{}:5050{path}", self.cluster.network().address(self.asked)))
                .await?;
        if let Some(leader) = reply.headers.get("location").filter(|_| reply.status == 307) {
            reply = send(format!("https:{leader}")).await?;
        }
        ensure!(reply.status < 300, "{reply:?}");
        Ok(reply.json().unwrap_or_default())
    }
}
