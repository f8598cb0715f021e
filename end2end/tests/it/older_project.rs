//! A compose project that version 0.22.0 has deployed runs on, and its next deploy keeps all its data.

use std::time::Duration;

use anyhow::{Result, ensure};
use end2end::cluster::Cluster;
use end2end::containers::make_image_with_volume;
use end2end::waiting::until;
use end2end::{data_folders, fixture};
use serde_json::json;

use crate::additions::succeeds;
use crate::command_line::shell::Shell;

const FOLDER: &str = "project/0.22.0";
const NETWORK: u8 = 253;
/// `web` asks `db` by its name.
const READ: &str = "ekiden exec shop/db -- cat /conf/settings
    ekiden exec shop/web -- sh -c 'cat /uploads/photo /cache/page; wget -qO- http://db/row'";

async fn tasks(cluster: &Cluster) -> Result<[Vec<String>; 2]> {
    Ok([
        data_folders::tasks(cluster, "shop/db").await?,
        data_folders::tasks(cluster, "shop/web").await?,
    ])
}

async fn has_all_data(shell: &Shell) -> Result<()> {
    until("the services have their data", Duration::from_secs(60), async || {
        let printed = succeeds(shell, READ).await?;
        ensure!(printed == "one\nphoto\npage\nrow\n", "{printed}");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_project_of_0_22_runs_on_and_its_next_deploy_keeps_the_data_of_its_volumes() -> Result<()>
{
    make_image_with_volume("ekiden-test-volume").await?;
    let recorded = data_folders::recorded_state(FOLDER)?;
    let mut cluster = data_folders::unpack_on(FOLDER, NETWORK).await?;
    cluster.run().await?;
    let mut shell = Shell::new(&cluster)?;
    // The user's machine has no engine, so the image is the agent's own.
    shell.set("DOCKER_HOST", "unix:///nonexistent".to_owned());
    // The containers are not in the folder, so the stored definitions start new ones.
    let write = "ekiden exec shop/db -- sh -c 'echo row > /data/row'";
    until("db runs again", Duration::from_secs(60), async || succeeds(&shell, write).await).await?;
    has_all_data(&shell).await?;
    let db = cluster.app("shop/db").await?;
    ensure!(
        db["version"] == recorded["version"] && db["container"]["volumes"] == json!([]),
        "{db}"
    );

    let file = fixture("data-folders/project/shop/compose.yaml");
    let deploy = format!("ekiden deploy {} --timeout 90s", file.display());
    let before = tasks(&cluster).await?;
    let printed = succeeds(&shell, &deploy).await?;
    ensure!(printed.contains("/data comes along") && !printed.contains("empty"), "{printed}");
    let after = tasks(&cluster).await?;
    ensure!(before[0] != after[0], "db was not replaced");
    has_all_data(&shell).await?;
    let jobs = succeeds(&shell, "ekiden job list; ekiden app get shop/seed >/dev/null").await?;
    ensure!(!jobs.contains("seed"), "{jobs}");

    succeeds(&shell, &deploy).await?;
    ensure!(tasks(&cluster).await? == after, "an unchanged file has restarted a service");
    succeeds(&shell, "ekiden app rollback /shop --timeout 90s").await?;
    ensure!(tasks(&cluster).await?[0] != after[0], "db was not rolled back");
    has_all_data(&shell).await
}
