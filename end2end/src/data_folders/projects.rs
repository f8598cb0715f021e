//! Projects in a data folder, with what the masters remember of their services.

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use wire::projects::PATH;

use crate::cluster::Cluster;
use crate::curl::{get, send};
use crate::waiting::until;

const NAMES: [&str; 2] = ["in-snapshot", "in-log"];

/// Leaves a project with a job, a secret and its source, and with a numbered service that is tied to its machine and has
/// ended. The network is isolated afterwards.
pub(super) async fn create(cluster: &Cluster, name: &str) -> Result<()> {
    let path = json!({"containerPath": "/data", "hostPath": "/var/tmp", "mode": "RW"});
    let seed = json!({
        "id": "seed", "args": ["true"], "cpus": 0.05, "mem": 32, "portDefinitions": [],
        "container": {"type": "DOCKER", "docker": {"image": "docker.io/busybox"}, "volumes": [path]},
        "service": {
            "dockerDefaults": true, "identity": {"name": format!("{name}-seed")},
            "lifetime": {"restart": "no"}, "machine": {"stays": true},
        },
    });
    let project = json!({
        "group": {"apps": [seed]},
        "jobs": [{"id": "report", "task": {"cmd": "true", "cpus": 0.1}}],
        "secrets": {format!("/projects/{name}/key"): "a2V5"},
        "source": {"files": {"compose.yaml": format!("# {name}\n")}, "given": ["compose.yaml"]},
    });
    send("PUT", &cluster.marathon(&format!("{PATH}/projects/{name}")), &project)
        .await?
        .expect(200)?;
    let isolation = cluster.marathon(&format!("{}/isolation", wire::network::PATH));
    let isolated = send("PUT", &isolation, &json!({"isolated": true})).await?;
    ensure!(isolated.status < 300, "{}", isolated.body);
    until("the service has ended", super::TIMEOUT, async || {
        ensure!(ended(cluster).await?.contains(&format!("/projects/{name}/seed")), "it has not");
        Ok(())
    })
    .await?;
    cluster.idle().await
}

pub(super) async fn describe(cluster: &Cluster) -> Result<Value> {
    let mut projects = Vec::new();
    for name in NAMES {
        projects.push(get(&cluster.marathon(&format!("{PATH}/projects/{name}"))).await?.json()?);
    }
    let definitions = get(&cluster.marathon("/ekiden/v1/definitions/projects")).await?.json()?;
    Ok(json!({"projects": projects, "definitions": definitions, "ended": ended(cluster).await?}))
}

/// The id of each volume that is a path of the machine, with its name and that path, once it has been made.
pub async fn host_paths(cluster: &Cluster) -> Result<Value> {
    let list = get(&cluster.marathon("/ekiden/v1/volumes")).await?.json()?;
    let all = list["volumes"].as_array().into_iter().flatten();
    let made = all.filter(|it| !it["host_path"].is_null() && it["state"] != "waiting");
    Ok(made
        .map(|it| json!({"id": it["id"], "path": it["path"], "host_path": it["host_path"]}))
        .collect())
}

/// The ids of the apps that have ended.
async fn ended(cluster: &Cluster) -> Result<Vec<String>> {
    let list = cluster.manage(&["app", "list"]).await?;
    let rows = list.lines().filter(|it| it.starts_with("/projects/") && it.contains(" ended"));
    Ok(rows.filter_map(|it| it.split(' ').next()).map(str::to_owned).collect())
}
