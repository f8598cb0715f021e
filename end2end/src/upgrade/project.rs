//! The upgrade of a cluster that runs a compose project whose services share volumes.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use serde_json::json;
use tokio::process::Command;
use wire::volumes::{List, PATH, Volume};

use crate::builds::Installed;
use crate::cluster::{self, Cluster};
use crate::curl::get;
use crate::waiting::until;

const TIMEOUT: Duration = Duration::from_secs(90);
/// Before 0.25.0, `db` has two volumes and lends one, and a holder has the third.
const FILE: &str = "
name: shop
x-all: &all {image: busybox, network_mode: none, command: sleep 10000, stop_signal: SIGKILL}
services:
  db: {<<: *all, volumes: ['data:/data', 'log:/shared']}
  reader: {<<: *all, volumes: ['log:/shared:ro'], depends_on: [db]}
  web: {<<: *all, volumes: ['pages:/shared'], scale: 2}
volumes: {data: {}, log: {}, pages: {}}
";

/// Checks that no container restarts and no volume is copied. Returns false if `earlier` knows no compose files.
pub async fn from(earlier: &Path) -> Result<bool> {
    if !knows_compose(earlier).await? {
        return Ok(false);
    }
    let (installed, mut cluster) = (Installed::of(earlier)?, Cluster::prepare(2, &[])?);
    cluster.start_from(installed.path());
    cluster.run().await?;
    Box::pin(upgrade(&cluster, &installed)).await.with_context(|| cluster.logs()).map(|()| true)
}

/// Whether a program deploys compose files.
async fn knows_compose(program: &Path) -> Result<bool> {
    let help = Command::new(program).args(["deploy", "--help"]).output().await?.stdout;
    Ok(String::from_utf8_lossy(&help).contains("compose"))
}

async fn upgrade(cluster: &Cluster, installed: &Installed) -> Result<()> {
    let folder = tempfile::tempdir()?;
    std::fs::write(folder.path().join("compose.yaml"), FILE)?;
    let run = async |program: &Path, script: &str| {
        let mut shell = Command::new("sh");
        shell
            .args(["-ec", script])
            .arg(program)
            .current_dir(&folder)
            .env("EKIDEN_URL", cluster.marathon(""));
        let output = shell.output().await?;
        ensure!(output.status.success(), "{script}: {output:?}");
        Ok(String::from_utf8(output.stdout)?)
    };
    let fill = "$0 deploy compose.yaml --timeout 2m
        $0 exec shop/db -- sh -c 'echo one > /data/f; echo two > /shared/f'
        $0 exec shop/web -- sh -c 'echo three > /shared/f'; $0 volume snapshot /shop/db";
    run(&installed.path(), fill).await?;
    let before = outline(cluster).await?;
    installed.upgrade()?;
    for node in ["master-1", "agent-1", "agent-2"] {
        cluster.kill_process(node).await?;
        cluster.control("start", node).await?;
        until("the volumes have names, and the holder has gone", TIMEOUT, async || {
            let (all, apps) =
                (volumes(cluster).await?, get(&cluster.marathon("/v2/apps")).await?.expect(200)?);
            ensure!(all.iter().all(|it| it.path.is_some()) && apps["apps"][3].is_null(), "{all:?}");
            Ok(())
        })
        .await?;
    }
    cluster.idle().await?;
    let later = cluster::program()?;
    let after = outline(cluster).await?;
    ensure!(
        after == before && after.len() == 7,
        "containers and volumes were {before:?}, and are {after:?}"
    );

    run(&later, "$0 deploy compose.yaml --timeout 2m; $0 exec shop/db -- rm /shared/f; $0 app destroy --yes shop; $0 volume restore /shop/log; $0 deploy compose.yaml --timeout 2m").await?;
    let read = run(&later, "$0 exec shop/db -- cat /data/f; $0 exec shop/reader -- cat /shared/f; $0 exec shop/web -- cat /shared/f").await?;
    ensure!(read == "one\ntwo\nthree\n", "{read}");
    Ok(())
}

async fn volumes(cluster: &Cluster) -> Result<Vec<Volume>> {
    Ok(serde_json::from_value::<List>(get(&cluster.marathon(PATH)).await?.expect(200)?)?.volumes)
}

/// The names of the services' containers, and the ids of the volumes.
async fn outline(cluster: &Cluster) -> Result<BTreeSet<String>> {
    let (containers, volumes) = (cluster.containers().await?, volumes(cluster).await?);
    // From 0.27.0 on, a project's containers name their image by its digest, so the command tells them from a holder.
    let services = containers
        .iter()
        .filter(|it| it.state() == "running" && *it.at("/Config/Cmd") == json!(["sleep", "10000"]));
    Ok(services.map(|it| it.name().to_owned()).chain(volumes.into_iter().map(|it| it.id)).collect())
}
