//! The policy of a writable folder, and a declared database, in a data folder.

use std::fs;

use anyhow::Result;
use serde_json::{Value, json};
use wire::content::COMPARE_PATH;

use crate::cluster::Cluster;
use crate::curl::{get, send};

const APP: &str = "/folders/db";

/// Leaves a suspended database whose folder has the policy `keep`.
pub(super) async fn create(cluster: &Cluster) -> Result<()> {
    let folder = tempfile::tempdir()?;
    fs::create_dir(folder.path().join("data"))?;
    fs::write(folder.path().join("data/seed"), "row")?;
    let app = json!({
        "id": APP, "instances": 0, "service": {"database": "redis"},
        "container": {"docker": {"image": "docker.io/busybox"}, "volumes": [{"containerPath": "/data", "file": "data", "mode": "RW"}]},
    });
    let file = folder.path().join("app.json");
    fs::write(&file, app.to_string())?;
    cluster.manage(&["deploy", &file.to_string_lossy(), "--keep", "data"]).await.map(drop)
}

/// Null for a data folder without the app.
pub(super) async fn describe(cluster: &Cluster) -> Result<Value> {
    let all = get(&cluster.marathon("/ekiden/v1/definitions/folders")).await?.json()?;
    let app = &all["apps"][0];
    let Some(host_path) = app["container"]["volumes"][0]["hostPath"].as_str() else {
        return Ok(Value::Null);
    };
    let question = json!({"app": APP, "host_path": host_path});
    let compared = send("POST", &cluster.marathon(COMPARE_PATH), &question).await?.expect(200)?;
    Ok(json!({"database": app["service"]["database"], "policy": compared["policy"]}))
}
