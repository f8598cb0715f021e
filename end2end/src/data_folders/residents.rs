//! The persistent volumes of apps in a data folder.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use crate::{
    cluster::Cluster,
    curl::{delete, get, send},
    waiting::until,
};

/// Leaves a suspended app with its volume and an off-site snapshot of that, and the kept volume of a wiped instance.
pub(super) async fn create(cluster: &Cluster, name: &str) -> Result<()> {
    let id = format!("resident-{name}");
    let url = cluster.marathon(&format!("/v2/apps/{id}"));
    let volumes = json!([{"containerPath": "data", "persistent": {"size": 1}}]);
    let app = json!({"cmd": "exec sleep 1000", "cpus": 0.01, "mem": 16, "instances": 2, "container": {"type": "MESOS", "volumes": volumes}});
    send("PUT", &url, &app).await?.expect(201)?;
    let task = cluster.settled(&id, 2).await?["tasks"][0]["id"].take();
    let task = task.as_str().context("the task has no id")?;
    send("PUT", &url, &json!({"instances": 0})).await?.expect(200)?;
    cluster.settled(&id, 0).await?;
    delete(&format!("{url}/tasks/{task}?wipe=true")).await?.expect(200)?;
    until(
        "only its volume is reserved for the wiped instance",
        Duration::from_secs(30),
        async || {
            let reserved =
                super::reservations::describe(cluster).await?["reserved"]["marathon"].take();
            let all = reserved.as_array().into_iter().flatten().map(Value::to_string);
            ensure!(
                all.filter(|it| it.contains(task.trim_end_matches("._app.1"))).count() == 1,
                "{reserved}"
            );
            Ok(())
        },
    )
    .await?;
    let app = format!("/{id}");
    cluster
        .manage(&[
            "volume",
            "protect",
            &app,
            "--copies=0",
            "--offsite",
            "--move_on_drain",
            "--max_loss=1hrs",
        ])
        .await?;
    cluster.manage(&["volume", "snapshot", &app]).await.map(drop)
}

/// The list without the paths of machines, which earlier builds did not have there.
async fn in_own_folders(cluster: &Cluster) -> Result<Value> {
    let mut list = get(&cluster.marathon("/ekiden/v1/volumes")).await?.json()?;
    list["volumes"]
        .as_array_mut()
        .into_iter()
        .for_each(|all| all.retain(|it| it["host_path"].is_null()));
    Ok(list)
}

pub(super) async fn describe(cluster: &Cluster) -> Result<Value> {
    let mut volumes = in_own_folders(cluster).await?["volumes"].take();
    for volume in volumes.as_array_mut().into_iter().flatten() {
        volume["used"].take();
        volume.as_object_mut().and_then(|it| it.remove("copies"));
    }
    Ok(volumes)
}

pub(super) async fn describe_copies(cluster: &Cluster) -> Result<Value> {
    let all = in_own_folders(cluster).await?;
    // The cluster has been recovered once, so its first start looks for the off-site repository, which is not in the folder.
    // Its daily check is due too.
    let stored = |volume: &Value| {
        let mut copies = volume["copies"].as_object().cloned().unwrap_or_default();
        copies.retain(|name, _| {
            !["doubt", "is_checking", "is_listing", "checked_ms", "goes_offsite", "obstacle"]
                .contains(&name.as_str())
        });
        copies
            .get_mut("problems")
            .and_then(Value::as_array_mut)
            .into_iter()
            .for_each(|all| all.retain(|it| it["of"] != "listing" && it["of"] != "check"));
        Value::Object(copies)
    };
    Ok(all["volumes"].as_array().into_iter().flatten().map(stored).collect())
}
