//! The cluster's network in a data folder. Nothing runs on it, because that would change the routes of the real machine.

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use crate::cluster::Cluster;
use crate::curl::{get, send};
use crate::waiting::until;

/// Leaves a suspended app with an address and a VIP, on an encrypted network.
pub(super) async fn create(cluster: &Cluster, name: &str) -> Result<()> {
    let app = json!({
        "id": format!("/named/{name}"), "cmd": "true", "instances": 0, "networks": [{"name": "ekiden"}],
        "container": {"type": "MESOS", "portMappings": [{"labels": {"VIP_0": format!("/{name}:80")}}]},
    });
    send("POST", &cluster.marathon("/v2/apps"), &app).await?.expect(201)?;
    let encryption = cluster.marathon(wire::network::ENCRYPTION_PATH);
    send("PUT", &encryption, &json!({"encrypted": true})).await?.expect(200)?;
    until("the app has an address", super::TIMEOUT, async || {
        let network = describe(cluster).await?.to_string();
        ensure!(network.contains(&format!("{name}.named.ekiden")), "{network}");
        Ok(())
    })
    .await
}

/// Builds before 0.28.0 had neither isolation nor zones, so those members count only if they say something.
pub(super) async fn describe(cluster: &Cluster) -> Result<Value> {
    let mut network = get(&cluster.marathon(wire::network::PATH)).await?.expect(200)?;
    let forget = |object: &mut Value, name: &str, empty: Value| {
        if let Some(members) = object.as_object_mut() {
            members.retain(|key, value| key != name || *value != empty);
        }
    };
    forget(&mut network, "isolated", json!(false));
    forget(&mut network, "encryption", json!(wire::network::Encryption::default()));
    for app in network["apps"].as_array_mut().into_iter().flatten() {
        forget(app, "zones", json!([]));
    }
    Ok(network)
}
