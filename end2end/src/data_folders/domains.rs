//! Domains in a data folder: added and declared ones, and their settings.

use anyhow::{Result, ensure};
use serde_json::{Value, json};
use wire::domains::{PATH, SETTINGS_PATH};

use crate::cluster::Cluster;
use crate::curl::{get, send};

/// Leaves a suspended app with both kinds. The authority is on loopback, and no balancer runs.
pub(super) async fn create(cluster: &Cluster, name: &str) -> Result<()> {
    let id = format!("/hosted/{name}");
    let app = json!({
        "instances": 0, "networks": [{"mode": "container/bridge"}],
        "container": {"docker": {"image": "busybox"}, "portMappings": [{"containerPort": 80}, {"containerPort": 81}]},
        "domains": [{"name": format!("*.{name}.test"), "portIndex": 1, "https": "own", "redirect": false}],
    });
    send("PUT", &cluster.marathon(&format!("/v2/apps{id}")), &app).await?.expect(201)?;
    let own = json!({"aliases": [format!("www.{name}.test")], "password": "ann:$6$salt$hash", "allow": ["192.0.2.0/24"],
        "strip_prefix": true, "rate_limit": 60, "maintenance": "Soon", "h2c": true});
    let added = json!({"app": id, "port": 81, "proxied": true, "settings": own});
    let reply = send("PUT", &cluster.marathon(&format!("{PATH}/{name}.test/api")), &added).await?;
    ensure!(reply.status == 204, "{reply:?}");
    let authority = json!({"directory": "https://127.0.0.1:14000/dir", "email": "ops@shop.test", "agrees_to_terms": true});
    let settings = json!({"authority": authority, "public_addresses": ["192.0.2.1"]});
    send("PUT", &cluster.marathon(SETTINGS_PATH), &settings).await?.expect(200).map(drop)
}

/// Neither a wildcard nor a name behind a proxy is looked up.
pub(super) async fn describe(cluster: &Cluster) -> Result<Value> {
    let list = get(&cluster.marathon(&format!("{PATH}?scope=/hosted"))).await?.expect(200)?;
    let stored = |row: &Value| {
        let all = ["name", "source", "target", "https", "redirect", "proxied"].map(|it| &row[it]);
        let own = row.get("settings").filter(|it| **it != json!({}));
        Vec::from_iter(all.into_iter().chain(own).cloned())
    };
    let rows = Vec::from_iter(list["page"]["rows"].as_array().into_iter().flatten().map(stored));
    Ok(json!({"rows": rows, "settings": get(&cluster.marathon(SETTINGS_PATH)).await?.expect(200)?}))
}
