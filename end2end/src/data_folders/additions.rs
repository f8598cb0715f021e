//! Config files and an app for every agent in a data folder.

use anyhow::Result;
use serde_json::{Value, json};

use crate::cluster::Cluster;
use crate::curl::{get, send};

/// Leaves a suspended app with both.
pub(super) async fn create(cluster: &Cluster, name: &str) -> Result<()> {
    let app = json!({
        "id": format!("/added/{name}"), "cmd": "true", "instances": 0,
        "onEveryAgent": true, "configFiles": {"app.conf": "name = 驿传\r\n"},
    });
    send("POST", &cluster.marathon("/v2/apps"), &app).await?.expect(201).map(drop)
}

/// Null for a folder without such apps.
pub(super) async fn describe(cluster: &Cluster) -> Result<Value> {
    Ok(get(&cluster.marathon("/ekiden/v1/definitions/added")).await?.json()?["apps"].take())
}
