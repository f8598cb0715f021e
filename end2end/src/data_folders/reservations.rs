//! The quotas, reservations and volumes in a data folder.

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use crate::{
    cluster::Cluster,
    curl::{get, get_from_leader, send},
};

/// Gives `role` a quota, reserved disk, a volume, and a volume that has been destroyed.
pub(super) async fn create(cluster: &Cluster, role: &str) -> Result<()> {
    let redirect = get(&cluster.master("/redirect")).await?;
    let leader = redirect.headers.get("location").context("no master leads")?;
    let agent = json!({"value": agent(cluster).await?["id"]});
    let disk = json!({"name": "disk", "type": "SCALAR", "scalar": {"value": 1}, "role": role, "reservation": {"principal": "ann"}});
    let [kept, gone] = ["kept", "gone"].map(|id| {
        let mut volume = disk.clone();
        volume["disk"] =
            json!({"persistence": {"id": id}, "volume": {"container_path": "data", "mode": "RW"}});
        volume
    });
    let quota = json!({"role": role, "guarantees": {"disk": {"value": 3}}, "limits": {"cpus": {"value": 1.5}}});
    for (name, arguments) in [
        ("update_quota", json!({"quota_configs": [quota]})),
        ("reserve_resources", json!({"agent_id": agent, "resources": [disk, disk]})),
        ("create_volumes", json!({"agent_id": agent, "volumes": [kept, gone]})),
        ("destroy_volumes", json!({"agent_id": agent, "volumes": [gone]})),
    ] {
        let reply = send(
            "POST",
            &format!("http:{leader}/api/v1"),
            &json!({"type": name.to_uppercase(), name: arguments}),
        )
        .await?;
        ensure!(reply.status < 300, "{name}: {reply:?}");
    }
    Ok(())
}

pub(super) async fn describe(cluster: &Cluster) -> Result<Value> {
    let quota = get_from_leader(&cluster.master("/quota")).await?.expect(200)?;
    let mut reserved = agent(cluster).await?["reserved_resources_full"].take();
    // Earlier builds reserved nothing for the paths of machines.
    let is_of_path =
        |it: &Value| it["disk"]["persistence"]["id"].as_str().is_some_and(|id| id.contains("#@"));
    reserved
        .get_mut("marathon")
        .and_then(Value::as_array_mut)
        .into_iter()
        .for_each(|all| all.retain(|it| !is_of_path(it)));
    Ok(json!({"quota": quota["configs"], "reserved": reserved}))
}

async fn agent(cluster: &Cluster) -> Result<Value> {
    Ok(get_from_leader(&cluster.master("/slaves")).await?.expect(200)?["slaves"][0].clone())
}
