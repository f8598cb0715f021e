//! Apps with persistent volumes: PostgreSQL under `pgbench` through faults, and a command's volume in the console.

mod command_line;
mod console;
mod defaults;
mod named;
mod overflow;

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use end2end::cluster::Cluster;
use end2end::containers::docker;
use end2end::curl::get;
use end2end::postgres::Database;
use end2end::waiting::until;
use rustix::process::Signal;

const TIMEOUT: Duration = Duration::from_secs(90);

#[tokio::test]
async fn postgresql_moves_with_a_drain_and_outlives_a_machine_that_is_cut_off() -> Result<()> {
    let cluster = Cluster::start(3).await?;
    let database = Database::create(&cluster, 200, 1).await?;
    let (first, _) = database.address().await;
    cluster.manage(&["volume", "protect", "/db", "--move_on_drain"]).await?;
    // The agent is marked gone the moment that it is drained, so that must not come before the last copy.
    database
        .survives(async || {
            cluster.manage(&["agents", "drain", &first, "--mark_gone", "--wait"]).await
        })
        .await?;
    ensure!(database.address().await.0 != first, "the database has not moved");

    cluster.manage(&["volume", "protect", "/db", "--every=10secs", "--restore_on_loss"]).await?;
    let (agent, old) = (database.agent().await?, database.volume().await?["id"].take());
    let cut_off = async || {
        let saved = database.stored().await?;
        database.await_snapshot().await?;
        // The agent neither hears nor does anything now, while the database goes on writing.
        cluster.signal(&agent, Signal::STOP)?;
        until("the data is restored elsewhere", TIMEOUT, async || {
            let volume = database.volume().await?;
            ensure!(volume["id"] != old && volume["state"] == "in_use", "{volume}");
            Ok(saved)
        })
        .await
    };
    let (_, saved) = database.under_load(cut_off).await.with_context(|| cluster.logs())?;
    let restored = database.stored().await?;
    ensure!(restored >= saved, "{restored} transactions are left of {saved} in the snapshot");
    let mut runs = cluster.containers().await?;
    runs.sort_by_key(|it| it.at("/State/StartedAt").to_string());
    let ended_before = |pair: &[end2end::containers::Container]| {
        pair[0].state() == "exited"
            && pair[0].at("/State/FinishedAt").as_str() < pair[1].at("/State/StartedAt").as_str()
    };
    ensure!(runs.len() == 3 && runs.windows(2).all(ended_before), "two have run at once: {runs:?}");

    cluster.signal(&agent, Signal::CONT)?;
    until("the old copy is kept aside", TIMEOUT, async || {
        let all = get(&cluster.marathon("/ekiden/v1/volumes")).await?.expect(200)?;
        let is_aside = |it: &serde_json::Value| {
            it["id"] == old && it["reason"] == "lost" && it["copies"]["is_lost"] == false
        };
        ensure!(all["volumes"].as_array().is_some_and(|it| it.iter().any(is_aside)), "{all}");
        Ok(())
    })
    .await
    .with_context(|| cluster.logs())?;
    ensure!(
        cluster.containers().await?.len() == 3 && database.stored().await? == restored,
        "the old machine has had its way"
    );
    Ok(())
}

#[tokio::test]
async fn postgresql_loses_no_commit_to_an_old_backup_or_a_reinstalled_agent() -> Result<()> {
    let (cluster, backup) = (Cluster::start(2).await?, tempfile::NamedTempFile::new()?);
    let database = Database::create(&cluster, 200, 1).await?;
    cluster.manage(&["backup", &backup.path().to_string_lossy()]).await?;
    cluster.manage(&["volume", "move", "/db"]).await?;
    database.stored().await?;
    let moved = database.volume().await?["id"].take();
    database.survives(async || cluster.restore_master(backup.path()).await).await?;
    ensure!(database.volume().await?["id"] == moved, "the database is back on its old volume");

    // The database goes on writing while its agent forgets it.
    let agent = database.agent().await?;
    let reinstall = async || {
        cluster.kill_process(&agent).await?;
        cluster.empty_work_dir(&agent, &["volumes"])?;
        cluster.control("start", &agent).await
    };
    database.survives(reinstall).await?;
    ensure!(database.volume().await?["id"] == moved, "the volume was not found again");
    ensure!(cluster.running(database.image).await?.len() == 1, "the data has two writers");
    Ok(())
}

mod heavy {
    use super::*;

    async fn kill_leaders(cluster: &Cluster, database: &Database<'_>) -> Result<()> {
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
        let mut cluster = Cluster::prepare(2, &[])?;
        cluster.set_steady_masters();
        cluster.run().await?;
        let database = Database::create(&cluster, 200, 1).await?;
        let (first, address) =
            (cluster.app("db").await?["tasks"][0].take(), database.address().await);
        let agent = &database.agent().await?;

        let restarts_and_upgrade = async || {
            cluster.kill_process(agent).await?;
            cluster.control("start", agent).await?;
            kill_leaders(&cluster, &database).await?;
            ensure!(
                cluster.app("db").await?["tasks"][0]["id"] == first["id"],
                "the database has restarted"
            );
            database.define(300).await?.expect(200)?;
            cluster.settled("db", 1).await.map(drop)
        };
        database.survives(restarts_and_upgrade).await?;
        let reboot = async || {
            cluster.control("kill", agent).await?;
            for container in cluster.running(database.image).await? {
                docker(&["kill", container.name()]).await?;
            }
            cluster.control("start", agent).await.map(drop)
        };
        database.survives(reboot).await?;

        let volumes =
            get(&cluster.marathon("/ekiden/v1/volumes")).await?.expect(200)?["volumes"].take();
        let is_same = volumes[0]["id"] == first["localVolumes"][0]["uuid"] && volumes[1].is_null();
        ensure!(is_same && volumes[0]["size"] == 300.0, "{volumes}");
        ensure!(database.address().await == address, "the address has changed");
        Ok(())
    }
}
