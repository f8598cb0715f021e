//! This build must be able to start from the data folders of earlier builds and keep working with them.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use end2end::{
    cluster::Cluster,
    curl::{get, send},
    data_folders::{self, COMMAND_APP, DOCKER_APP, FINAL_OUTPUT},
    waiting::until,
};
use serde_json::{Value, json};

const TIMEOUT: Duration = Duration::from_secs(60);

/// The ended tasks in the history.
async fn ended(cluster: &Cluster) -> Result<Vec<Value>> {
    let mut tasks = get(&cluster.master("/ekiden/v1/history/tasks")).await?.expect(200)?;
    Ok(serde_json::from_value(tasks["rows"].take())?)
}

/// Checks that ids, definitions and versions match `recorded`, and that the history still lists every task that had
/// ended when `recorded` was collected.
async fn is_unchanged(cluster: &Cluster, name: &str, recorded: &Value) -> Result<()> {
    let now = data_folders::collect_state(cluster).await?;
    has_what_its_format_added(name, &now)?;
    for part in ["framework", "agent", "apps", "with_executor", "znodes"] {
        ensure!(now[part] == recorded[part], "{part}: {}\nrecorded: {}", now[part], recorded[part]);
    }
    // Older fixtures have no recorded groups or settings to compare. For those fixtures, Marathon derives the groups
    // from the app ids.
    for part in [
        "groups",
        "domains",
        "folders",
        "settings",
        "reservations",
        "residents",
        "copies",
        "pods",
        "machines",
        "names",
        "additions",
        "offsite",
        "content",
        "jobs",
        "projects",
        "alerts",
    ]
    .into_iter()
    .filter(|part| recorded.get(*part).is_some())
    {
        ensure!(now[part] == recorded[part], "{part}: {}\nrecorded: {}", now[part], recorded[part]);
    }
    let shop = get(&cluster.marathon("/v2/groups/shop")).await?.expect(200)?;
    ensure!(shop["apps"].as_array().map(Vec::len) == Some(3), "{shop}");
    ensure!(shop["version"] == recorded["apps"][0]["definition"]["version"], "{shop}");
    let rows = ended(cluster).await?;
    for row in recorded["ended"].as_array().context("no task had ended")? {
        ensure!(rows.contains(row), "{row} is missing from the history");
    }
    Ok(())
}

/// The comparison with the record shows nothing about a feature that both lack. So these are named in what the cluster answers.
fn has_what_its_format_added(name: &str, now: &Value) -> Result<()> {
    let expected = match name {
        "0.3.0" => vec![
            ("/with_executor/executor", json!("/opt/executor")),
            ("/with_executor/executorResources/mem", json!(64.0)),
        ],
        "0.27.0" => vec![("/content/apps/0/filePermissions/key/uid", json!(70))],
        "0.28.0" => vec![
            ("/projects/projects/1/source/files/compose.yaml", json!("# in-log\n")),
            ("/names/isolated", json!(true)),
        ],
        _ => Vec::new(),
    };
    for (pointer, value) in expected {
        ensure!(now.pointer(pointer) == Some(&value), "{pointer} is {:?}", now.pointer(pointer));
    }
    for (folder, pointer) in [("0.27.0", "/content/trees"), ("0.28.0", "/projects/ended")] {
        let found = now.pointer(pointer).and_then(Value::as_array);
        ensure!(name != folder || found.map(Vec::len) == Some(2), "{pointer} is {found:?}");
    }
    Ok(())
}

/// Checks that the task recorded in the old data folder is reported as failed and is replaced. The task must fail
/// because its container does not exist on this machine.
async fn is_replaced(cluster: &Cluster, recorded: &Value, id: &str) -> Result<()> {
    let before =
        recorded["running"][id][0].as_str().context("the recorded state has no running task")?;
    // Waiting for the app to settle is not enough. The stored task counts as running until the agent reports its state,
    // so the app looks settled from the start.
    until("the stored task is replaced", TIMEOUT, async || {
        let now = data_folders::tasks(cluster, id).await?;
        ensure!(now.len() == 1 && now[0] != before, "{before} was not replaced: {now:?}");
        Ok(())
    })
    .await?;
    cluster.settled(id, 1).await?;
    until("the earlier task is in the history", TIMEOUT, async || {
        let rows = ended(cluster).await?;
        let row = rows.iter().find(|row| row["task_id"] == before);
        let row = row.with_context(|| format!("{before} is missing from the history"))?;
        ensure!(row["state"] == "TASK_FAILED", "{row}");
        Ok(())
    })
    .await
}

/// Checks that the sandbox of an ended task can still be read.
async fn sandbox_is_readable(cluster: &Cluster, recorded: &Value) -> Result<()> {
    let rows = recorded["ended"].as_array().context("no task had ended")?;
    let mut of_apps = rows.iter().filter(|row| !row["task_id"].to_string().contains(".job-"));
    let failed = of_apps.find(|row| row["state"] == "TASK_FAILED").context("no task had failed")?;
    let text = |name: &str| failed[name].as_str().unwrap_or_default();
    let path = format!(
        "/slaves/{}/frameworks/{}/executors/{}/runs/latest/stdout",
        text("agent_id"),
        text("framework_id"),
        text("executor_id")
    );
    let path = format!("{}{path}", cluster.data().join("agent-1").canonicalize()?.display());
    let url = format!("http://{}:5051/files/read?path={path}&offset=0", cluster.agent_host(1));
    let read = get(&url).await?.expect(200)?;
    ensure!(read["data"] == FINAL_OUTPUT, "{read}");
    Ok(())
}

/// Up to `records`, these were ties.
async fn paths_are_volumes(cluster: &Cluster, recorded: &Value) -> Result<()> {
    until("the paths are volumes", TIMEOUT, async || {
        let found = data_folders::host_paths(cluster).await?;
        let names = ["in-log", "in-snapshot"].map(|it| format!("/projects/{it}/@var-tmp"));
        ensure!(found[0]["path"] == names[0] && found[1]["path"] == names[1], "{found}");
        ensure!(recorded.get("host_paths").is_none_or(|it| *it == found), "{found}");
        Ok(())
    })
    .await
}

/// Starts a cluster, and checks that it has all that was recorded.
async fn opens_whole(name: &str) -> Result<(Cluster, Value)> {
    let recorded = data_folders::recorded_state(name)?;
    let mut cluster = data_folders::unpack(name).await?;
    // Otherwise automatic snapshots would be added to those that are compared.
    cluster.set("MESOS_RESTIC", "/nonexistent");
    cluster.run().await?;
    data_folders::accounts::unlock(&cluster, &recorded).await?;
    is_unchanged(&cluster, name, &recorded).await?;
    sandbox_is_readable(&cluster, &recorded).await?;
    if recorded.get("projects").is_some() {
        paths_are_volumes(&cluster, &recorded).await?;
    }
    Ok((cluster, recorded))
}

async fn starts_and_keeps_working(name: &str) -> Result<()> {
    let (mut cluster, recorded) = opens_whole(name).await?;
    for id in [DOCKER_APP, COMMAND_APP] {
        is_replaced(&cluster, &recorded, id).await?;
    }
    let containers = cluster.running("docker.io/busybox").await?;
    ensure!(containers.len() == 1, "{} containers are running", containers.len());
    ensure!(containers[0].environment().get("COLOUR") == Some(&"blue"), "{containers:?}");

    let url = cluster.marathon(&format!("/v2/apps/{DOCKER_APP}"));
    send("PUT", &url, &json!({"instances": 2})).await?.expect(200)?;
    cluster.settled(DOCKER_APP, 2).await?;
    let version = cluster.app(DOCKER_APP).await?["version"].take();
    let before = &recorded["apps"][0]["definition"]["version"];
    let is_later =
        version.as_str().zip(before.as_str()).is_some_and(|(now, recorded)| now > recorded);
    ensure!(is_later, "the new version {version} is not later than {before}");

    // After a restart, the cluster must be able to read the data that this run has written.
    let tasks = data_folders::tasks(&cluster, DOCKER_APP).await?;
    cluster.stop().await?;
    cluster.run().await?;
    let app = cluster.settled(DOCKER_APP, 2).await?;
    ensure!(app["version"] == version, "{app}");
    ensure!(data_folders::tasks(&cluster, DOCKER_APP).await? == tasks, "the tasks were replaced");
    cluster.settled(COMMAND_APP, 1).await?;
    let changes = get(&cluster.marathon("/ekiden/v1/changes")).await?.expect(200)?;
    let scaled = json!([{"id": format!("/{DOCKER_APP}"), "before": before, "after": version}]);
    ensure!(changes["changes"][0]["apps"] == scaled, "{changes}");
    Ok(())
}

/// The first format, the previous release, and this one.
const WORKED_WITH: [&str; 3] = ["0.1.0", "0.32.0", model::formats::DATA_FOLDER];

#[tokio::test]
async fn clusters_start_from_the_data_folders_of_earlier_builds() -> Result<()> {
    for name in data_folders::names()? {
        let outcome = if WORKED_WITH.contains(&&*name) {
            starts_and_keeps_working(&name).await
        } else {
            opens_whole(&name).await.map(drop)
        };
        outcome.with_context(|| format!("the data folder `{name}`"))?;
    }
    Ok(())
}

mod heavy {
    use super::*;

    #[tokio::test]
    async fn clusters_keep_working_with_every_other_data_folder() -> Result<()> {
        for name in data_folders::names()?.iter().filter(|it| !WORKED_WITH.contains(&it.as_str())) {
            starts_and_keeps_working(name)
                .await
                .with_context(|| format!("the data folder `{name}`"))?;
        }
        Ok(())
    }
}

#[test]
fn the_present_feature_level_has_a_data_folder() -> Result<()> {
    data_folders::recorded_state(model::formats::DATA_FOLDER).map(drop)
}
