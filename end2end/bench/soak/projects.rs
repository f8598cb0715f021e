//! Every five seconds, deploys two projects, changes older ones and takes the oldest down.
//!
//! A shop runs on the simulated agents. It scales itself, and has secrets, domains, a receiver, a mute, and a job whose
//! failure is an alert. A site runs on the real agent, with a named volume, and with files in the cluster's store.

use std::fs;
use std::time::Duration;

use anyhow::{Context as _, Result};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use end2end::cluster::Cluster;
use end2end::ensemble::TIMEOUT;
use end2end::waiting::until;
use serde_json::{Value, json};
use tokio::process::Command;
use wire::{alerts, domains, projects, secrets};

use super::agent::BRIEF;
use super::churn::{on, pace, send};

const PERIOD: Duration = Duration::from_secs(5);
/// In steps. An app scales by its CPU only after its first minute.
const SHOP_LIFETIME: usize = 30;
const SITE_LIFETIME: usize = 6;
/// Of each site's file, so that the agent's disk shows a file or a volume that stays.
const FILE_BYTES: usize = 200_000;

pub(super) async fn run(cluster: &Cluster, receiver: &str) -> Result<!> {
    let (mut marathons, mut steps, mut step) = (super::masters(cluster, 8080), pace(PERIOD), 0);
    loop {
        steps.tick().await;
        take_step(&mut marathons, step, receiver).await?;
        deploy_site(cluster, step).await?;
        step += 1;
    }
}

/// The agent caches unused files for an hour, which no flag shortens. So whatever it last used a minute ago is dated back.
pub(super) async fn age_cache(cluster: &Cluster) -> Result<()> {
    let store = cluster.data().join("agent-1/content");
    let mut find = Command::new("find");
    find.args([store.join("roots"), store.join("stages")]);
    find.args(["-type", "f", "-mmin", "+1", "-mmin", "-60"]);
    find.args(["-exec", "touch", "--no-create", "--date=2 hours ago", "{}", "+"]);
    // It fails before the first upload, and if the agent removes a file at the same time.
    find.output().await.map(drop).context("could not start `find`")
}

async fn take_step(marathons: &mut [String; 3], step: usize, receiver: &str) -> Result<()> {
    let project = format!("{}/shop-#?force=true", projects::PATH);
    let domain = format!("{}/shop-#.test", domains::PATH);
    let hook = format!("{}/shop-#", alerts::RECEIVERS_PATH);
    let site = format!("{}/site-#?force=true&volumes=true", projects::PATH);
    let key = format!("{}/site-#/key", secrets::PATH);
    // The name of a domain behind a proxy is not looked up, and neither is a wildcard.
    let added = json!({"app": "/shop-#/web", "https": "none", "proxied": true});
    // The same use is then a tenth of the CPUs, so the app scales down again.
    let edit = json!({"members": {"web": {"cpus": 0.5}}});
    let plan = [
        (0, "PUT", project.as_str(), shop("first")),
        (0, "PUT", &domain, added),
        (0, "PUT", &hook, json!({"address": receiver, "secret": "key-#", "groups": ["/shop-#"]})),
        (0, "POST", alerts::MUTES_PATH, json!({"app": "/shop-#", "seconds": 40})),
        (1, "PUT", &project, shop("second")),
        (SHOP_LIFETIME - 6, "PATCH", &project, edit),
        (SHOP_LIFETIME, "DELETE", &domain, Value::Null),
        (SHOP_LIFETIME, "DELETE", &project, Value::Null),
        (SHOP_LIFETIME + 8, "DELETE", &hook, Value::Null),
        (0, "PUT", &key, json!("key-#")),
        (SITE_LIFETIME, "DELETE", &site, Value::Null),
        (SITE_LIFETIME + 4, "DELETE", &key, Value::Null),
    ];
    send(marathons, step, &plan).await
}

fn shop(password: &str) -> Value {
    let container = json!({"type": "DOCKER", "docker": {"image": "nginx"}});
    let web = json!({
        "id": "web", "cpus": 0.1, "mem": 16, "container": container, "constraints": on("LIKE"),
        "portDefinitions": [{"port": 0}],
        "secrets": {"db": {"source": "/shop-#/password"}}, "env": {"PASSWORD": {"secret": "db"}},
        "autoscale": {"max": 3, "cpuPercent": 20, "scaleDownAfterSeconds": 10},
        "domains": [{"name": "*.shop-#.test", "https": "none"}],
    });
    json!({
        "group": {"apps": [web]},
        "jobs": [
            {"id": BRIEF, "task": {"cpus": 0.1, "mem": 16, "container": container, "constraints": on("LIKE")}},
            {"id": "fails", "task": {"cmd": "date >&2; exit 3", "cpus": 0.01, "mem": 16, "constraints": on("UNLIKE")}},
        ],
        "run": [BRIEF, "fails"],
        "secrets": {"/shop-#/password": BASE64_STANDARD.encode(password)},
        "source": {"files": {"shop.yaml": format!("id: shop-#\nversion: {password}\n")}, "given": ["shop.yaml"]},
    })
}

/// Uses the command line, since that uploads the files.
async fn deploy_site(cluster: &Cluster, step: usize) -> Result<()> {
    let volumes = json!([
        {"containerPath": "pages", "file": "pages", "mode": "RO"},
        {"containerPath": "data", "hostPath": "volume:data", "mode": "RW", "persistent": {"size": 1}},
    ]);
    let web = json!({
        "id": "web", "cmd": "cp pages/picture data && exec sleep 1000", "cpus": 0.01, "mem": 16,
        "container": {"type": "MESOS", "volumes": volumes}, "constraints": on("UNLIKE"),
        "secrets": {"key": {"source": format!("/site-{step}/key")}}, "env": {"KEY": {"secret": "key"}},
    });
    let folder = tempfile::tempdir()?;
    let (pages, file) = (folder.path().join("pages"), folder.path().join("site.json"));
    fs::create_dir(&pages)?;
    fs::write(pages.join("picture"), format!("{step}{}", "\0".repeat(FILE_BYTES)))?;
    fs::write(&file, json!({"id": format!("/site-{step}"), "apps": [web]}).to_string())?;
    let file = file.to_string_lossy();
    let deploy = async || cluster.manage(&["deploy", &file, "--detach", "--force"]).await;
    until("a site is deployed", TIMEOUT, deploy).await.map(drop)
}
