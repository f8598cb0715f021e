//! Apps with persistent volumes: PostgreSQL under `pgbench` through faults, and a command's volume in the console.

mod console;

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use end2end::cluster::Cluster;
use end2end::containers::docker;
use end2end::curl::{get, send};
use end2end::waiting::until;
use serde_json::{Value, json};
use tokio::process::Command;

const TIMEOUT: Duration = Duration::from_secs(90);
/// How many transactions must commit before each fault, and after it if the database keeps running.
const TRANSACTIONS: u64 = 50;
/// Every transaction adds the same amount to all four tables.
const IS_BALANCED: &str = "select count(distinct sum) from (select sum(abalance) from pgbench_accounts \
    union all select sum(bbalance) from pgbench_branches union all select sum(tbalance) from pgbench_tellers \
    union all select sum(delta) from pgbench_history) sums";

/// The database, as its clients know it. They run in containers of their own, so that they outlive its faults.
struct Database {
    image: &'static str,
    /// Its address, which never changes, as options for `docker run`.
    address: [String; 2],
}

impl Database {
    fn client(&self, arguments: &[&str]) -> Command {
        let mut client = Command::new("docker");
        client.args(["run", "--rm", "--network=host"]).args(&self.address);
        client.arg(self.image).args(arguments).kill_on_drop(true);
        client
    }

    async fn run(&self, arguments: &[&str]) -> Result<String> {
        let output = self.client(arguments).output().await?;
        ensure!(output.status.success(), "{arguments:?}: {output:?}");
        Ok(String::from_utf8(output.stdout)?)
    }

    async fn number(&self, query: &str) -> Result<u64> {
        let ask = async || Ok(self.run(&["psql", "-Atc", query]).await?.trim().parse()?);
        until("the database answers", TIMEOUT, ask).await
    }

    async fn stored(&self) -> Result<u64> {
        self.number("select count(*) from pgbench_history").await
    }

    async fn await_progress(&self) -> Result<()> {
        let wanted = self.stored().await? + TRANSACTIONS;
        until("transactions commit", TIMEOUT, async || {
            ensure!(self.stored().await? >= wanted);
            Ok(())
        })
        .await
    }

    /// Runs `pgbench` until `fault` cuts it off. All that it was told had committed must be there afterwards.
    async fn survives(&self, fault: impl AsyncFnOnce() -> Result<()>) -> Result<()> {
        let before = self.stored().await?;
        let mut bench =
            self.client(&["pgbench", "--no-vacuum", "--client=2", "--rate=100", "--time=300"]);
        let (bench, ()) = tokio::try_join!(async { Ok(bench.output().await?) }, async {
            self.await_progress().await?;
            fault().await
        })?;
        let report = String::from_utf8_lossy(&bench.stdout);
        let line = report
            .lines()
            .find_map(|it| it.strip_prefix("number of transactions actually processed: "));
        let committed: u64 = line.with_context(|| format!("{bench:?}"))?.parse()?;
        let stored = self.stored().await?;
        ensure!(
            committed >= TRANSACTIONS && stored >= before + committed,
            "{before} + {committed} became {stored}"
        );
        ensure!(self.number(IS_BALANCED).await? == 1, "the balances differ");
        self.run(&["pg_amcheck", "--install-missing", "--heapallindexed"]).await.map(drop)
    }
}

fn definition(image: &str, size: u32) -> Value {
    json!({"cpus": 0.2, "mem": 256 + size, "taskKillGracePeriodSeconds": 1, "portDefinitions": [{"port": 0}],
        "cmd": "[ -d $PGDATA ] || initdb -U postgres -A trust --data-checksums; exec postgres -h $HOST -p $PORT0 -k '' -c jit=off",
        "container": {"docker": {"image": image}, "volumes": [
            {"containerPath": "pgdata", "mode": "RW", "persistent": {"size": size}},
            {"containerPath": "/var/lib/postgresql/data", "hostPath": "pgdata", "mode": "RW"}]}})
}

async fn kill_leaders(cluster: &Cluster, database: &Database) -> Result<()> {
    for role in ["leads_marathon", "leads_mesos"] {
        let leader = until("a master leads", TIMEOUT, async || {
            let members = get(&cluster.master("/ekiden/v1/members")).await?.expect(200)?;
            (0..3).find(|at| members["members"][at][role] == true).context("none does")
        });
        let leader = format!("master-{}", leader.await? + 1);
        cluster.control("kill", &leader).await?;
        database.await_progress().await?;
        cluster.control("start", &leader).await?;
        cluster.settled("db", 1).await?;
    }
    Ok(())
}

#[tokio::test]
async fn postgresql_loses_no_transaction_to_an_upgrade_a_reboot_or_a_failover() -> Result<()> {
    let image = tokio::task::spawn_blocking(xtask::images::make_postgres).await??;
    let mut cluster = Cluster::prepare(2, &[])?;
    cluster.set_masters(3);
    cluster.run().await?;
    let url = cluster.marathon("/v2/apps/db");
    send("PUT", &url, &definition(image, 200)).await?.expect(201)?;
    let first = cluster.settled("db", 1).await?["tasks"][0].take();
    let host = first["host"].as_str().context("the task has no host")?;
    let agent = if host == cluster.agent_host(1) { "agent-1" } else { "agent-2" };
    let database = Database {
        image,
        address: [format!("--env=PGHOST={host}"), format!("--env=PGPORT={}", first["ports"][0])],
    };
    database.number("select 1").await.with_context(|| cluster.logs())?;
    database.run(&["pgbench", "--initialize"]).await?;

    let restarts_and_upgrade = async || {
        cluster.kill_process(agent).await?;
        cluster.control("start", agent).await?;
        kill_leaders(&cluster, &database).await?;
        ensure!(
            cluster.app("db").await?["tasks"][0]["id"] == first["id"],
            "the database has restarted"
        );
        send("PUT", &url, &definition(image, 300)).await?.expect(200)?;
        cluster.settled("db", 1).await.map(drop)
    };
    database.survives(restarts_and_upgrade).await.with_context(|| cluster.logs())?;
    let reboot = async || {
        cluster.control("kill", agent).await?;
        for container in cluster.running(image).await? {
            docker(&["kill", container.name()]).await?;
        }
        cluster.control("start", agent).await.map(drop)
    };
    database.survives(reboot).await.with_context(|| cluster.logs())?;

    let volumes =
        get(&cluster.marathon("/ekiden/v1/volumes")).await?.expect(200)?["volumes"].take();
    let is_same = volumes[0]["id"] == first["localVolumes"][0]["uuid"] && volumes[1].is_null();
    ensure!(is_same && volumes[0]["size"] == 300.0, "{volumes}");
    Ok(())
}
