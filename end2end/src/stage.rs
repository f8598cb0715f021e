//! A cluster on which a framework's program plays its journey.
//!
//! The program checks what it is told. When it needs something to happen, it prints a line such as `kill the leader`,
//! and waits for a line in return.

use std::fs;
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::process::Command;

use crate::cluster::Cluster;
use crate::waiting::until;
use crate::{commands, curl};

const TIMEOUT: Duration = Duration::from_secs(60);

/// Three masters and one agent.
#[derive(Debug)]
pub struct Stage {
    pub cluster: Cluster,
    /// The header with the operator's token.
    authorization: String,
    /// The number of a master that is running.
    asked: u8,
}

impl Stage {
    /// Starts the cluster with these arguments and environment variables.
    pub async fn start(arguments: &[&str], variables: &[(&str, &str)]) -> Result<Self> {
        let mut cluster = Cluster::prepare(1, &[arguments, &["--containerizers=mesos"]].concat())?;
        cluster.set("MESOS_RESOURCES", "cpus:1;mem:2048");
        variables.iter().for_each(|(name, value)| cluster.set(name, value));
        cluster.set_steady_masters();
        cluster.run().await?;
        let token = until("every master knows the operator's token", TIMEOUT, async || {
            let read = |master| {
                fs::read_to_string(cluster.data().join(format!("master-{master}/operator_token")))
            };
            Ok(read(1).and(read(2)).and(read(3))?)
        })
        .await?;
        Ok(Self { cluster, authorization: format!("Authorization: Bearer {token}"), asked: 1 })
    }

    /// Creates the first account, which is the operator `ann`.
    pub async fn add_account(&self) -> Result<()> {
        let ann = json!({"name": "ann", "role": "operator", "password": "long enough"});
        self.request("/ekiden/v1/users", Some(ann)).await.map(drop)
    }

    /// The `zk://` address of the masters.
    pub fn zk(&self) -> String {
        let servers = [1, 2, 3].map(|it| format!("{}:2181", self.cluster.network().address(it)));
        format!("zk://{}/mesos", servers.join(","))
    }

    /// Runs a program to its end, and does what it asks for. Its standard error goes into the cluster's logs.
    pub async fn play(&mut self, program: &mut Command) -> Result<()> {
        let log = fs::File::create(self.cluster.data().join("logs/framework.log"))?;
        program.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(log);
        let mut program = program.kill_on_drop(true).spawn()?;
        let mut answers = program.stdin.take().context("no pipe")?;
        let mut requests = BufReader::new(program.stdout.take().context("no pipe")?).lines();
        while let Some(request) = requests.next_line().await? {
            self.carry_out(&request).await.context(request)?;
            answers.write_all(b"done\n").await?;
        }
        let status = program.wait().await?;
        ensure!(status.success(), "the program has failed ({status})");
        Ok(())
    }

    /// A JVM's warnings about the use of JNI come this way too, and fail the test.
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
            "add an account" => self.add_account().await,
            "see every framework end" => self.see_every_framework_end().await,
            "see the executor end" => self.see_the_executor_end().await,
            _ => bail!("this is no request"),
        }
    }

    /// Waits until only Marathon is left.
    pub async fn see_every_framework_end(&self) -> Result<()> {
        until("the frameworks have been torn down", TIMEOUT, async || {
            let all = self.request("/frameworks", None).await?;
            let mut current = all["frameworks"].as_array().context("no list")?.iter();
            ensure!(current.all(|it| it["name"] == "marathon"), "{all}");
            Ok(())
        })
        .await
    }

    /// Its agent is killed during the grace period, so only its driver is left to end it.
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

    /// The number of the leading master.
    pub async fn leader(&self) -> Result<u8> {
        let members = self.request("/ekiden/v1/members", None).await?;
        let wire::members::Members { members } = serde_json::from_value(members)?;
        Ok(members.iter().find(|it| it.leads_mesos).context("no leader")?.id.try_into()?)
    }

    /// Sends a request as an operator, and follows the redirect of a master that does not lead.
    pub async fn request(&self, path: &str, body: Option<Value>) -> Result<Value> {
        let authority = self.cluster.data().join("tls/ca.pem");
        let scheme = if authority.exists() { "https" } else { "http" };
        let (authority, body) = (authority.display().to_string(), body.map(|it| it.to_string()));
        let send = async |url: String| {
            let mut arguments = vec![&*url, "--cacert", &authority, "-H", &self.authorization];
            arguments.extend(
                body.iter().flat_map(|body| ["-H", "Content-Type: application/json", "-d", body]),
            );
            curl::curl(&arguments).await
        };
        let master = self.cluster.network().address(self.asked);
        let mut reply = send(format!("{scheme}://{master}:5050{path}")).await?;
        if let Some(leader) = reply.headers.get("location").filter(|_| reply.status == 307) {
            reply = send(format!("{scheme}:{leader}")).await?;
        }
        ensure!(reply.status < 300, "{reply:?}");
        Ok(reply.json().unwrap_or_default())
    }
}
