//! The pods and roles in a data folder.

use anyhow::Result;
use serde_json::{Value, json};

use crate::cluster::Cluster;
use crate::curl::{get, send};

/// Leaves a group that enforces its role, with a pod of which one container runs and one has finished.
pub(super) async fn create(cluster: &Cluster, name: &str) -> Result<()> {
    let container = |name, line| json!({"name": name, "resources": {"cpus": 0.01, "mem": 16}, "exec": {"command": {"shell": line}}});
    let pod = json!({
        "id": "pair", "containers": [container("stays", "exec sleep 1000"), container("ends", "true")],
    });
    let group = json!({"id": format!("team-{name}"), "enforceRole": true, "pods": [pod]});
    send("POST", &cluster.marathon("/v2/groups"), &group).await?.expect(201)?;
    cluster.idle().await
}

pub(super) async fn describe(cluster: &Cluster) -> Result<Value> {
    let pods = get(&cluster.marathon("/v2/pods/::status")).await?.expect(200)?;
    let describe = |it: &Value| json!({"spec": it["spec"], "instance": it["instances"][0]["id"]});
    Ok(pods.as_array().into_iter().flatten().map(describe).collect())
}
