//! Debian's PostgreSQL as the app `/db`, and its clients. They run in containers of their own, so they outlive its faults.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tokio::process::Command;

use crate::cluster::Cluster;
use crate::curl::get;
use crate::waiting::until;

const TIMEOUT: Duration = Duration::from_secs(90);
/// How many transactions must commit before each fault, and after it if the database keeps running.
const TRANSACTIONS: u64 = 50;
/// Every transaction adds the same amount to all four tables.
const IS_BALANCED: &str = "select count(distinct sum) from (select sum(abalance) from pgbench_accounts \
    union all select sum(bbalance) from pgbench_branches union all select sum(tbalance) from pgbench_tellers \
    union all select sum(delta) from pgbench_history) sums";

/// The database, wherever it runs at the moment.
#[derive(Debug)]
pub struct Database<'a> {
    cluster: &'a Cluster,
    /// Its image.
    pub image: &'static str,
    /// Where it was last found. While a master is down, Marathon may not answer.
    address: std::sync::Mutex<(String, u64)>,
}

impl<'a> Database<'a> {
    /// Creates the app with a volume of `size` MiB, and fills it for `pgbench`.
    pub async fn create(cluster: &'a Cluster, size: u32, scale: u32) -> Result<Self> {
        let image = tokio::task::spawn_blocking(xtask::images::make_postgres).await??;
        let this = Self { cluster, image, address: Default::default() };
        this.define(size).await?.expect(201)?;
        cluster.settled("db", 1).await?;
        this.number("select 1").await.with_context(|| cluster.logs())?;
        this.run(&["pgbench", "--initialize", &format!("--scale={scale}")]).await?;
        Ok(this)
    }

    /// Puts the definition, whose memory follows `size`.
    pub async fn define(&self, size: u32) -> Result<crate::curl::Reply> {
        let definition = json!({"cpus": 0.2, "mem": 256 + size, "taskKillGracePeriodSeconds": 1, "portDefinitions": [{"port": 0}],
            "cmd": "[ -d $PGDATA ] || initdb -U postgres -A trust --data-checksums; exec postgres -h $HOST -p $PORT0 -k '' -c jit=off",
            "container": {"docker": {"image": self.image}, "volumes": [
                {"containerPath": "pgdata", "mode": "RW", "persistent": {"size": size}},
                {"containerPath": "/var/lib/postgresql/data", "hostPath": "pgdata", "mode": "RW"}]}});
        crate::curl::send("PUT", &self.cluster.marathon("/v2/apps/db"), &definition).await
    }

    /// Its host and port.
    pub async fn address(&self) -> (String, u64) {
        let task =
            self.cluster.app("db").await.map(|mut it| it["tasks"][0].take()).unwrap_or_default();
        let mut known = self.address.lock().unwrap_or_else(std::sync::PoisonError::into_inner);
        if let Some((host, port)) = task["host"].as_str().zip(task["ports"][0].as_u64()) {
            *known = (host.to_owned(), port);
        }
        known.clone()
    }

    /// The name of its agent for `ekiden local`.
    pub async fn agent(&self) -> Result<String> {
        let (host, _) = self.address().await;
        let number = (1..=9).find(|it| self.cluster.agent_host(*it) == host);
        Ok(format!("agent-{}", number.context("the database has no agent")?))
    }

    /// The volume that its instance has.
    pub async fn volume(&self) -> Result<Value> {
        let all = get(&self.cluster.marathon("/ekiden/v1/volumes")).await?.expect(200)?;
        let mut volumes = all["volumes"].as_array().into_iter().flatten();
        let held = volumes.find(|it| it["state"] == "in_use" || it["state"] == "waiting");
        held.cloned().with_context(|| format!("no volume is held: {all}"))
    }

    async fn client(&self, arguments: &[&str]) -> Command {
        let ((host, port), mut client) = (self.address().await, Command::new("docker"));
        client.args(["run", "--rm", "--network=host", "--env=PGCONNECT_TIMEOUT=5"]);
        client.args([format!("--env=PGHOST={host}"), format!("--env=PGPORT={port}")]);
        client.arg(self.image).args(arguments).kill_on_drop(true);
        client
    }

    /// Runs a client, and returns what it prints.
    pub async fn run(&self, arguments: &[&str]) -> Result<String> {
        let output = self.client(arguments).await.output().await?;
        ensure!(output.status.success(), "{arguments:?}: {output:?}");
        Ok(String::from_utf8(output.stdout)?)
    }

    /// The answer to a query, as soon as the database gives one.
    pub async fn number(&self, query: &str) -> Result<u64> {
        let ask = async || Ok(self.run(&["psql", "-Atc", query]).await?.trim().parse()?);
        until("the database answers", TIMEOUT, ask).await
    }

    /// How many transactions it has.
    pub async fn stored(&self) -> Result<u64> {
        self.number("select count(*) from pgbench_history").await
    }

    /// Waits until more transactions have committed.
    pub async fn await_progress(&self) -> Result<()> {
        let wanted = self.stored().await? + TRANSACTIONS;
        until("transactions commit", TIMEOUT, async || {
            ensure!(self.stored().await? >= wanted);
            Ok(())
        })
        .await
    }

    /// Runs `pgbench` until `fault` cuts it off, and checks that the database is sound afterwards. Returns how many
    /// transactions it should have at least, and what `fault` returns.
    pub async fn under_load<T>(&self, fault: impl AsyncFnOnce() -> Result<T>) -> Result<(u64, T)> {
        let before = self.stored().await?;
        let mut bench = self
            .client(&["pgbench", "--no-vacuum", "--client=2", "--rate=100", "--time=400"])
            .await;
        let (bench, result) = tokio::try_join!(async { Ok(bench.output().await?) }, async {
            self.await_progress().await?;
            fault().await
        })?;
        let report = String::from_utf8_lossy(&bench.stdout);
        let line = report
            .lines()
            .find_map(|it| it.strip_prefix("number of transactions actually processed: "));
        let committed: u64 = line.with_context(|| format!("{bench:?}"))?.parse()?;
        ensure!(committed >= TRANSACTIONS, "only {committed} transactions have committed");
        ensure!(self.number(IS_BALANCED).await? == 1, "the balances differ");
        self.run(&["pg_amcheck", "--install-missing", "--heapallindexed"]).await?;
        Ok((before + committed, result))
    }

    /// Like [`Self::under_load`]. All that `pgbench` was told had committed must be there afterwards.
    pub async fn survives<T>(&self, fault: impl AsyncFnOnce() -> Result<T>) -> Result<T> {
        let (committed, result) = match self.under_load(fault).await {
            Ok(outcome) => outcome,
            Err(error) => {
                // Only the database itself says why it does not start.
                let own =
                    self.cluster.manage(&["logs", "db"]).await.unwrap_or_else(|it| it.to_string());
                return Err(
                    error.context(format!("{}\n--- the database\n{own}", self.cluster.logs()))
                );
            }
        };
        let stored = self.stored().await?;
        ensure!(stored >= committed, "{stored} of {committed} transactions are left");
        Ok(result)
    }

    /// Waits for a snapshot that has all that is committed now.
    pub async fn await_snapshot(&self) -> Result<()> {
        let now = self.number("select (extract(epoch from now()) * 1000)::bigint").await?;
        until("a snapshot is taken under a lease", TIMEOUT, async || {
            let copies = self.volume().await?["copies"].take();
            ensure!(
                copies["latest"]["id"].as_u64() > Some(now) && copies["is_leased"] == true,
                "{copies}"
            );
            Ok(())
        })
        .await
    }
}
