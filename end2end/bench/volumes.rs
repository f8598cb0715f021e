//! Measures what a move and a destroyed machine cost the clients of a database under `pgbench`, and the pause of a
//! snapshot. The machine is destroyed just as a snapshot begins, which is the worst moment.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use end2end::cluster::Cluster;
use end2end::curl::{get, send};
use end2end::postgres::Database;
use end2end::waiting::until;
use serde_json::json;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::time::{Instant, sleep};

use crate::Row;

/// With its log, the database then has a little over 200 MB.
const SCALE: u32 = 7;
const BYTES: &str = "select (select sum(pg_database_size(oid)) from pg_database) + (select sum(size) from pg_ls_waldir())";
const POLL: Duration = Duration::from_millis(50);
const TIMEOUT: Duration = Duration::from_secs(180);
/// The first message of a client: its length, protocol 3.0, and the user.
const STARTUP: &[u8] = b"\0\0\0\x17\0\x03\0\0user\0postgres\0\0";

pub(crate) async fn rows() -> Result<Vec<Row>> {
    let mut rows = Box::pin(database()).await?;
    rows.push(Box::pin(many_files()).await?);
    Ok(rows)
}

/// The floor is `find`, which looks at every file once.
async fn many_files() -> Result<Row> {
    let cluster = Cluster::start(2).await?;
    let app = json!({"cmd": "exec sleep 1000", "constraints": [["hostname", "IS", cluster.agent_host(1)]],
        "container": {"type": "MESOS", "volumes": [{"containerPath": "data", "persistent": {"size": 100}}]}});
    send("PUT", &cluster.marathon("/v2/apps/files"), &app).await?.expect(201)?;
    cluster.settled("files", 1).await?;
    let folder = std::fs::read_dir(cluster.data().join("agent-1/volumes/data"))?
        .next()
        .context("no volume")??
        .path();
    (0..200_000).try_for_each(|it| std::fs::write(folder.join(it.to_string()), ""))?;
    cluster.manage(&["volume", "snapshot", "/files"]).await?;
    let all = get(&cluster.marathon("/ekiden/v1/volumes")).await?.expect(200)?;
    let began = Instant::now();
    ensure!(
        tokio::process::Command::new("find")
            .arg(&folder)
            .args(["-ctime", "+1"])
            .status()
            .await?
            .success()
    );
    Ok(Row {
        what: "200,000 unchanged files: paused for a snapshot".to_owned(),
        ours: format!("{} ms", all["volumes"][0]["copies"]["latest"]["pause_ms"]),
        floor: format!("goal 2 s; `find -ctime`: {} ms", began.elapsed().as_millis()),
    })
}

async fn database() -> Result<Vec<Row>> {
    let cluster = Cluster::start(3).await?;
    let database = Database::create(&cluster, 1_000, SCALE).await?;
    database.run(&["psql", "-c", "checkpoint"]).await?;
    let restart =
        async || send("POST", &cluster.marathon("/v2/apps/db/restart"), &json!({})).await.map(drop);
    let floor = database.survives(async || outage(&database, restart()).await).await?;
    let used = database.number(BYTES).await? / 1_000_000;
    cluster.manage(&["volume", "protect", "/db", "--move_on_drain"]).await?;
    let (host, _) = database.address().await;
    let drain = async || cluster.manage(&["agents", "drain", &host, "--wait"]).await.map(drop);
    let moved = database.survives(async || outage(&database, drain()).await).await?;
    cluster.manage(&["volume", "protect", "/db", "--every=30secs", "--restore_on_loss"]).await?;
    let (_, (pause, destroyed_at, back)) =
        database.under_load(async || destroy(&cluster, &database).await).await?;
    let newest = database
        .number("select extract(epoch from max(mtime))::bigint from pgbench_history")
        .await?;
    let row = |what: &str, ours, floor: String| Row {
        what: format!("PostgreSQL with {used} MB under `pgbench`: {what}"),
        ours,
        floor,
    };
    let restarted = format!("restarted in place: {:.1} s", floor.as_secs_f64());
    Ok(vec![
        row(
            "unavailable while a drain moves it",
            format!("{:.1} s", moved.as_secs_f64()),
            format!("goal 10 s; {restarted}"),
        ),
        row("paused for a snapshot", format!("{pause} ms"), String::new()),
        row(
            "its machine destroyed, from the agent declared lost until it serves",
            format!("{:.1} s", back.as_secs_f64()),
            format!("goal 30 s; {restarted}"),
        ),
        row(
            "the same, writes missing",
            format!("{} s", destroyed_at.saturating_sub(newest)),
            "goal 60 s; snapshots every 30 s".to_owned(),
        ),
    ])
}

/// How long the database refuses connections because of `cause`.
async fn outage(
    database: &Database<'_>,
    cause: impl Future<Output = Result<()>>,
) -> Result<Duration> {
    let watch = async {
        let down = reaches(database, false).await?;
        Ok(reaches(database, true).await? - down)
    };
    Ok(tokio::try_join!(watch, cause)?.0)
}

/// Destroys the machine at the worst moment, just as a snapshot begins. Returns the pause of the one before, the time of the
/// destruction, and how long it took from the agent's being declared lost until the database served again.
async fn destroy(cluster: &Cluster, database: &Database<'_>) -> Result<(u64, u64, Duration)> {
    database.await_snapshot().await?;
    let agent = database.agent().await?;
    let pause = until("the next snapshot begins", TIMEOUT, async || {
        let copies = database.volume().await?["copies"].take();
        copies["latest"]["pause_ms"]
            .as_u64()
            .filter(|_| copies["is_taking"] == true && copies["snapshots"].as_u64() > Some(1))
            .context("not yet")
    });
    let pause = pause.await?;
    cluster.control("kill", &agent).await?;
    let destroyed_at = std::time::UNIX_EPOCH.elapsed()?.as_secs();
    std::fs::remove_dir_all(cluster.data().join(agent).join("volumes"))?;
    until("the agent is declared lost", TIMEOUT, async || {
        ensure!(get(&cluster.master("/metrics/snapshot")).await?.expect(200)?["master/slaves_unreachable"] == 1.0);
        Ok(())
    })
    .await?;
    let lost = Instant::now();
    Ok((pause, destroyed_at, reaches(database, true).await? - lost))
}

/// The moment from which the database admits a client, or from which it does not.
async fn reaches(database: &Database<'_>, wanted: bool) -> Result<Instant> {
    let (start, mut address) = (Instant::now(), database.address().await);
    while admits(&address).await.unwrap_or(false) != wanted {
        ensure!(start.elapsed() < TIMEOUT, "the database's state has not changed");
        sleep(POLL).await;
        address = if wanted { database.address().await } else { address };
    }
    Ok(Instant::now())
}

async fn admits((host, port): &(String, u64)) -> Result<bool> {
    let mut stream = TcpStream::connect(format!("{host}:{port}")).await?;
    stream.write_all(STARTUP).await?;
    Ok(stream.read_u8().await? == b'R')
}
