//! What a deploy and a rollback do to a folder that a program has written to.

use std::fs;
use std::time::Duration;

use anyhow::{Result, ensure};
use end2end::cluster::Cluster;
use end2end::waiting::until;
use serde_json::json;

const TIMEOUT: Duration = Duration::from_secs(60);

async fn inside(cluster: &Cluster, line: &str) -> Result<String> {
    cluster.manage(&["exec", "shop/web", "--", "sh", "-ec", line]).await
}

async fn has(cluster: &Cluster, files: &str) -> Result<()> {
    until("the folder has its files", TIMEOUT, async || {
        let found = inside(cluster, "cd /data; grep -H . * | xargs").await?;
        ensure!(found.trim() == files, "it has {found}");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn only_a_folder_with_the_policy_sync_changes_after_a_program_has_written() -> Result<()> {
    let (mut cluster, desk) = (Cluster::start(1).await?, tempfile::tempdir()?);
    let (file, data) = (desk.path().join("web.json"), desk.path().join("data"));
    let app = json!({"id": "/shop/web", "cpus": 0.05, "mem": 16, "cmd": "trap exit TERM; sleep 1000 & wait",
        "container": {"docker": {"image": "docker.io/busybox"}, "volumes": [{"containerPath": "/data", "file": "data", "mode": "RW"}]}});
    fs::write(&file, app.to_string())?;
    fs::create_dir(&data)?;
    let file = file.to_string_lossy();
    let deploy =
        async |flags: &[&str]| cluster.manage(&[&["deploy", &*file], flags].concat()).await;
    fs::write(data.join("table"), "1\n")?;
    deploy(&[]).await?;
    inside(&cluster, "echo live > /data/log").await?;

    fs::write(data.join("table"), "2\n")?;
    let version = cluster.app("shop/web").await?["version"].take();
    let refusal = deploy(&["--overwrite"]).await.unwrap_err().to_string();
    ensure!(refusal.contains("table") && refusal.contains("--keep data"), "{refusal}");
    ensure!(cluster.app("shop/web").await?["version"] == version, "the refused deploy is stored");
    let misspelt = deploy(&["--sync", "date"]).await.unwrap_err().to_string();
    ensure!(misspelt.contains("names no writable folder"), "{misspelt}");

    deploy(&["--sync", "data"]).await?;
    has(&cluster, "log:live table:2").await?;
    deploy(&["--keep", "data"]).await?;
    cluster.manage(&["app", "rollback", "/shop/web"]).await?;
    has(&cluster, "log:live table:2").await?;
    cluster.stop().await
}
