//! The weights, maintenance windows and secrets in a data folder.

use std::{fs::OpenOptions, io::Write as _, os::unix::fs::OpenOptionsExt as _};

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use crate::{
    cluster::Cluster,
    curl::{get, get_from_leader, send},
};

/// Sets a fixed encryption key before the cluster starts, so that later builds can decrypt the cluster's secrets.
pub(super) fn use_fixed_key(cluster: &Cluster) -> Result<()> {
    let path = cluster.data().join("cluster_secret");
    let mut file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(path)?;
    Ok(file.write_all(&[7; 32])?)
}

/// Stores a role weight, a maintenance window and a secret under `name`. None of them affects the apps.
pub(super) async fn create(cluster: &Cluster, name: &str) -> Result<()> {
    let redirect = get(&cluster.master("/redirect")).await?;
    let leader = redirect.headers.get("location").context("no master leads")?;
    let window = json!({
        "machine_ids": [{"hostname": name, "ip": "192.0.2.1"}],
        "unavailability": {"start": {"nanoseconds": 4_000_000_000_000_000_000_i64}, "duration": {"nanoseconds": 60_000_000_000_i64}},
    });
    for (method, url, body) in [
        ("PUT", format!("http:{leader}/weights"), json!([{"role": name, "weight": 2.5}])),
        ("POST", format!("http:{leader}/ekiden/v1/maintenance/add"), window),
        ("PUT", cluster.marathon(&format!("/ekiden/v1/secrets/{name}")), json!("an example")),
    ] {
        let reply = send(method, &url, &body).await?;
        ensure!(reply.status == 200, "{url}: {reply:?}");
    }
    Ok(())
}

/// Returns the cluster's weights, maintenance windows and secrets. A secret's `changed_at` field is set only if the
/// cluster can decrypt that secret.
pub(super) async fn describe(cluster: &Cluster) -> Result<Value> {
    let weights = get_from_leader(&cluster.master("/weights")).await?.expect(200)?;
    let schedule = get_from_leader(&cluster.master("/maintenance/schedule")).await?.expect(200)?;
    let listed = get(&cluster.marathon("/ekiden/v1/secrets")).await?.expect(200)?;
    let secrets = listed["secrets"].as_array().context("the response has no list `secrets`")?;
    let secrets: Vec<_> = secrets
        .iter()
        .map(|it| json!({"path": it["path"], "changed_at": it["changed_at"]}))
        .collect();
    Ok(json!({"weights": weights, "schedule": schedule, "secrets": secrets}))
}
