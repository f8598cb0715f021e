//! `cargo xtask pictures`: takes the README's screenshots of a cluster that runs the guide's apps.

#![expect(clippy::print_stdout, reason = "a command-line tool prints to stdout")]

use std::{fs, path::Path};

use anyhow::{Result, ensure};
use end2end::{
    browser::{Browser, BrowserProfile, hook},
    cluster::Cluster,
    curl::send,
    fixture,
};
use serde_json::json;

/// Size limit of a screenshot in the repository.
const MAX_BYTES: u64 = 200 * 1024;

#[tokio::main]
async fn main() -> Result<()> {
    let cluster = Cluster::start(2).await?;
    for name in ["nginx", "tomcat"] {
        cluster.post(&fixture(&format!("guide/{name}.json"))).await?.expect(201)?;
        cluster.settled(name, 1).await?;
    }
    send("PUT", &cluster.marathon("/v2/apps/tomcat"), &json!({"instances": 2}))
        .await?
        .expect(200)?;
    cluster.settled("tomcat", 2).await?;

    let (light, dark) = (BrowserProfile::ENGLISH, BrowserProfile::CHINESE_DARK);
    take("cluster-console", light, &cluster.master("/"), &hook("table-active-tasks")).await?;
    take("application-console", light, &cluster.marathon("/ui/apps"), &hook("table-apps")).await?;
    take(
        "application-in-chinese",
        dark,
        &cluster.marathon("/ui/apps/tomcat"),
        &hook("table-instances"),
    )
    .await
}

async fn take(name: &str, profile: BrowserProfile, url: &str, table: &str) -> Result<()> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("evidence");
    fs::create_dir_all(&folder)?;
    let file = folder.join(format!("{name}.png"));
    Browser::run(name, profile, async |browser| {
        browser.go(url).await?;
        browser.find(&format!("{table} {}", hook("row"))).await?;
        browser.picture(&file).await
    })
    .await?;
    let bytes = fs::metadata(&file)?.len();
    ensure!(
        bytes <= MAX_BYTES,
        "{} has {bytes} bytes, more than the limit of {MAX_BYTES}",
        file.display()
    );
    println!("{} ({} KiB)", file.display(), bytes / 1024);
    Ok(())
}
