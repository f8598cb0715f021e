//! Config files, an app for every agent, one that scales itself, and volumes that are mounted by name in a data folder.

use anyhow::Result;
use serde_json::{Value, json};

use crate::cluster::Cluster;
use crate::curl::{get, send};

/// Leaves suspended apps with these.
pub(super) async fn create(cluster: &Cluster, name: &str) -> Result<()> {
    let app = json!({
        "id": format!("/added/{name}"), "cmd": "true", "instances": 0,
        "onEveryAgent": true, "configFiles": {"app.conf": "name = 驿传\r\n"},
    });
    let with = |role: &str, volume: Value| {
        json!({
            "id": format!("/added/{name}-{role}"), "instances": 0, "labels": {"EKIDEN_DOCKER_DEFAULTS": "true"},
            "container": {"docker": {"image": "busybox"}, "volumes": [volume]},
        })
    };
    let lender = with("lender", json!({"containerPath": "data", "persistent": {"size": 1}}));
    let borrower = with(
        "borrower",
        json!({"containerPath": "/data", "hostPath": format!("volume:{name}-lender/data"), "mode": "RW"}),
    );
    let path = format!("/added/{name}_data");
    cluster.manage(&["volume", "create", &path, "--size=1"]).await?;
    cluster.manage(&["volume", "protect", &path, "--move_on_drain"]).await?;
    let user = with(
        "user",
        json!({"containerPath": "/data", "hostPath": format!("volume:{name}_data"), "mode": "RW"}),
    );
    // No agent has room for it. Its suspension is a step, so it has a record of those.
    let id = format!("/added/{name}-scaling");
    let scaling = json!({"id": id, "cmd": "true", "cpus": 1_000, "autoscale": {"min": 2, "max": 3, "cpuPercent": 70}});
    let suspension = json!([{"id": id, "instances": 0}]);
    let claim = json!({"mapping": 0, "port": 7_000 + name.len(), "address": "::"});
    let policies = json!({"startsFirst": "always", "ports": {"published": [claim]}});
    let mut overlapping = with("overlapping", user["container"]["volumes"][0].clone());
    overlapping["container"]["portMappings"] = json!([{"containerPort": 80, "hostPort": 0}]);
    (overlapping["networks"], overlapping["service"]) =
        (json!([{"mode": "container/bridge"}]), policies);
    let sleeping = json!({"id": format!("/added/{name}-sleeping"), "cmd": "true", "instances": 0,
        "autoscale": {"min": 0, "max": 1, "cpuPercent": 70}, "service": {"sleepAfterSeconds": 60}});
    for apps in
        [json!([app, lender, borrower, user, overlapping, sleeping]), json!([scaling]), suspension]
    {
        send("PUT", &cluster.marathon("/v2/apps?force=true"), &apps).await?.expect(200)?;
    }
    Ok(())
}

/// Null for a folder without such apps.
pub(super) async fn describe(cluster: &Cluster) -> Result<Value> {
    Ok(get(&cluster.marathon("/ekiden/v1/definitions/added")).await?.json()?["apps"].take())
}

/// The repository is gone afterwards, so clusters from this folder write nothing there.
pub(super) async fn create_offsite(cluster: &Cluster) -> Result<()> {
    let place = tempfile::tempdir()?;
    cluster
        .manage(&["offsite", "set", &place.path().to_string_lossy(), "--every=1days"])
        .await
        .map(drop)
}

/// Null for a folder without a repository.
pub(super) async fn describe_offsite(cluster: &Cluster) -> Result<Value> {
    Ok(get(&cluster.master(wire::offsite::PATH)).await?.json()?["repository"].take())
}
