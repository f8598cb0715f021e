//! Data folders written by earlier builds of the program. Later builds must be able to start from them.
//!
//! Each folder is archived as `end2end/fixtures/data-folders/NAME.tar.gz`. Its member `recorded.json` contains the state
//! that the cluster reported at that time. `cargo xtask data-folder NAME` adds an archive ([`make`]); see the
//! `README.md` next to the archives.

pub mod accounts;
mod additions;
mod alerts;
mod content;
mod domains;
mod folders;
mod groups;
mod jobs;
mod machines;
mod names;
mod pods;
mod projects;
mod reservations;
mod residents;
mod settings;
mod znodes;

use std::{
    fs,
    path::{Path, PathBuf},
    time::Duration,
};

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::process::Command;
use zookeeper_client::{Acls, Client, CreateMode};

pub use self::projects::host_paths;
use crate::{
    cluster::Cluster,
    commands,
    curl::{delete, get, send},
    fixture,
    network::Network,
    waiting::until,
};

/// Third octet of the network used by the saved data folders. It is fixed because an agent keeps its id only if its
/// address stays the same.
const NETWORK: u8 = 252;

/// The member of an archive with what its cluster reported.
const RECORDED: &str = "./recorded.json";

/// Size limit of a packed folder in the repository.
const MAX_BYTES: u64 = 400 * 1024;

/// Files excluded from the archive: runtime files, unneeded files, and the executor binary, which the agent recreates.
const EXCLUDED: [&str; 10] = [
    "./libmesos.so",
    "./agent-1/libmesos.so",
    "./cluster_secret",
    "./control.sock",
    "./local.log",
    "./lock",
    "./logs",
    "./agent-1/fetched",
    "./agent-1/meta/commands/programs",
    "./agent-1/meta/warden/ekiden-executor-*",
];

/// How long to wait for the replicated log to grow large enough to trigger a snapshot.
const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(300);

const TIMEOUT: Duration = Duration::from_secs(60);

/// Ids of the four stored apps, in this order:
/// * an app that runs in a container,
/// * an app that runs without a container,
/// * an app that is in the snapshot but not in the log,
/// * an app that was destroyed.
pub const DOCKER_APP: &str = "shop/web";
pub const COMMAND_APP: &str = "shop/plain";
const SUSPENDED_APP: &str = "shop/asleep";
const DESTROYED_APP: &str = "ended";

/// An app with a custom executor and no instances. Folders before `0.3.0` lack it.
const EXECUTOR_APP: &str = "custom";

/// The output that the destroyed app's task wrote to its sandbox.
pub const FINAL_OUTPUT: &str = "last words\n";

/// Names of all packed folders.
pub fn names() -> Result<Vec<String>> {
    let entries = fs::read_dir(fixture("data-folders"))?.flatten();
    let names = entries.filter_map(|entry| entry.file_name().into_string().ok());
    let mut names: Vec<String> =
        names.filter_map(|name| name.strip_suffix(".tar.gz").map(str::to_owned)).collect();
    names.sort();
    ensure!(!names.is_empty(), "`end2end/fixtures/data-folders` has no packed folder");
    Ok(names)
}

fn archive(name: &str) -> PathBuf {
    fixture(&format!("data-folders/{name}.tar.gz"))
}

/// The state that the cluster reported when its data folder was archived.
pub fn recorded_state(name: &str) -> Result<Value> {
    let mut tar = std::process::Command::new("tar");
    let output = tar
        .args(["--extract", "--gzip", "--to-stdout", "--file"])
        .arg(archive(name))
        .arg(RECORDED)
        .output()?;
    ensure!(output.status.success(), "the data folder `{name}` has no {RECORDED}: {output:?}");
    serde_json::from_slice(&output.stdout)
        .with_context(|| format!("{RECORDED} of `{name}` is not valid JSON"))
}

/// Unpacks a data folder and returns a cluster for it, not yet started. The cluster is configured not to remove old
/// history or old sandboxes.
pub async fn unpack(name: &str) -> Result<Cluster> {
    unpack_on(name, NETWORK).await
}

/// The same for a folder that was written on another network.
pub async fn unpack_on(name: &str, network: u8) -> Result<Cluster> {
    let network = Network::wait_for(network).await?;
    let data = TempDir::with_prefix("ekiden-")?;
    let mut tar = Command::new("tar");
    tar.arg("--extract").arg("--gzip").arg("--file").arg(archive(name));
    tar.arg(format!("--exclude={RECORDED}"));
    let unpacked = tar.arg("--directory").arg(data.path()).status().await?;
    ensure!(unpacked.success(), "`{name}` could not be unpacked");
    let mut cluster = Cluster::with_data(data, network, 1)?;
    settings::use_fixed_key(&cluster)?;
    cluster.set("MESOS_HISTORY_MAX_DAYS", "36500");
    cluster.set("MESOS_GC_DELAY", "5000weeks");
    cluster.set("MESOS_GC_DISK_HEADROOM", "0");
    Ok(cluster)
}

/// Collects the cluster state that must survive every restart and upgrade: ids, app definitions, versions, groups,
/// changes, settings, znodes and ended tasks.
pub async fn collect_state(cluster: &Cluster) -> Result<Value> {
    let info = get(&cluster.marathon("/v2/info")).await?.expect(200)?;
    let slaves = crate::curl::get_from_leader(&cluster.master("/slaves")).await?.expect(200)?;
    let mut apps = Vec::new();
    for id in [DOCKER_APP, COMMAND_APP, SUSPENDED_APP] {
        let definition = definition(cluster.app(id).await?);
        let url = cluster.marathon(&format!("/v2/apps/{id}/versions"));
        let versions = get(&url).await?.expect(200)?["versions"].take();
        let mut definitions = Vec::new();
        for version in versions.as_array().context("the response has no list `versions`")? {
            let version = version.as_str().context("a version is not a string")?;
            definitions.push(get(&format!("{url}/{version}")).await?.expect(200)?);
        }
        apps.push(json!({"definition": definition, "versions": definitions}));
    }
    let tasks = get(&cluster.master("/ekiden/v1/history/tasks")).await?.expect(200)?;
    let with_executor = get(&cluster.marathon(&format!("/v2/apps/{EXECUTOR_APP}"))).await?;
    let with_executor = with_executor.expect(200).ok().map(|mut it| definition(it["app"].take()));
    Ok(json!({
        "with_executor": with_executor,
        "framework": info["frameworkId"],
        "agent": slaves["slaves"][0]["id"],
        "apps": apps,
        "groups": groups::describe(cluster).await?,
        "settings": settings::describe(cluster).await?,
        "reservations": reservations::describe(cluster).await?,
        "residents": residents::describe(cluster).await?,
        "copies": residents::describe_copies(cluster).await?,
        "machines": machines::describe(cluster).await?,
        "names": names::describe(cluster).await?,
        "offsite": additions::describe_offsite(cluster).await?,
        "additions": additions::describe(cluster).await?,
        "alerts": alerts::describe(cluster).await?,
        "content": content::describe(cluster).await?,
        "domains": domains::describe(cluster).await?,
        "folders": folders::describe(cluster).await?,
        "host_paths": host_paths(cluster).await?,
        "jobs": jobs::describe(cluster).await?,
        "pods": pods::describe(cluster).await?,
        "projects": projects::describe(cluster).await?,
        "znodes": znodes::describe(cluster).await?,
        "ended": tasks["rows"],
    }))
}

/// Strips the runtime fields from an app's JSON, leaving only its definition.
fn definition(mut app: Value) -> Value {
    if let Some(members) = app.as_object_mut() {
        members.retain(|name, _| {
            !name.starts_with("tasks") && name != "deployments" && name != "lastTaskFailure"
        });
    }
    app
}

/// Task ids of an app.
pub async fn tasks(cluster: &Cluster, id: &str) -> Result<Vec<String>> {
    let app = cluster.app(id).await?;
    let tasks = app["tasks"].as_array().context("the app has no list of tasks")?;
    Ok(tasks.iter().filter_map(|task| task["id"].as_str().map(str::to_owned)).collect())
}

/// Runs a cluster using the current build, creates some history in it, and archives its data folder under `name`.
pub async fn make(name: &str) -> Result<()> {
    let is_allowed = |letter: char| letter.is_ascii_alphanumeric() || matches!(letter, '.' | '-');
    ensure!(
        !name.is_empty() && name.chars().all(is_allowed),
        "`{name}` may contain only ASCII letters, digits, `.` and `-`"
    );
    ensure!(
        !archive(name).exists(),
        "`{name}` already exists and cannot be recreated, because the build that wrote it is gone"
    );
    let network = Network::wait_for(NETWORK).await?;
    let mut cluster = Cluster::with_data(TempDir::with_prefix("ekiden-")?, network, 1)?;
    settings::use_fixed_key(&cluster)?;
    cluster.set("MARATHON_KEEP_VOLUMES_FOR", "5000weeks");
    let offsite = TempDir::with_prefix("ekiden-")?;
    cluster.set("MESOS_SNAPSHOT_REPOSITORY", &offsite.path().display().to_string());
    cluster.run().await?;
    let asleep = json!({"id": format!("/{SUSPENDED_APP}"), "cmd": "true", "instances": 0, "labels": {"of": "old"}});
    send("POST", &cluster.marathon("/v2/apps"), &asleep).await?.expect(201)?;
    let session = znodes::create(&cluster, "in-snapshot").await?;
    groups::create(&cluster, "in-snapshot").await?;
    settings::create(&cluster, "in-snapshot").await?;
    reservations::create(&cluster, "in-snapshot").await?;
    residents::create(&cluster, "in-snapshot").await?;
    pods::create(&cluster, "in-snapshot").await?;
    names::create(&cluster, "in-snapshot").await?;
    additions::create(&cluster, "in-snapshot").await?;
    domains::create(&cluster, "in-snapshot").await?;
    content::create(&cluster, "in-snapshot").await?;
    jobs::create(&cluster, "in-snapshot").await?;
    projects::create(&cluster, "in-snapshot").await?;
    alerts::create(&cluster, "in-snapshot").await?;
    machines::create(&cluster, 50).await?;
    grow_until_snapshot(&cluster, &session).await?;
    drop(session);
    cluster.stop().await?;
    recover(&cluster).await?;
    cluster.set_masters(3);
    cluster.run().await?;
    populate(&cluster).await?;
    groups::create(&cluster, "in-log").await?;
    settings::create(&cluster, "in-log").await?;
    reservations::create(&cluster, "in-log").await?;
    residents::create(&cluster, "in-log").await?;
    pods::create(&cluster, "in-log").await?;
    names::create(&cluster, "in-log").await?;
    additions::create(&cluster, "in-log").await?;
    domains::create(&cluster, "in-log").await?;
    additions::create_offsite(&cluster).await?;
    content::create(&cluster, "in-log").await?;
    folders::create(&cluster).await?;
    jobs::create(&cluster, "in-log").await?;
    projects::create(&cluster, "in-log").await?;
    alerts::create(&cluster, "in-log").await?;
    machines::create(&cluster, 51).await?;
    let _session = znodes::create(&cluster, "in-log").await?;
    let mut state = collect_state(&cluster).await?;
    state["running"] = json!({
        DOCKER_APP: tasks(&cluster, DOCKER_APP).await?, COMMAND_APP: tasks(&cluster, COMMAND_APP).await?,
    });
    state["accounts"] = accounts::lock(&cluster).await?;
    cluster.stop().await?;
    commands::end_all(cluster.data());
    let packed = TempDir::with_prefix("ekiden-")?;
    let folder = packed.path().join("folder.tar.gz");
    fs::write(cluster.data().join(RECORDED), state.to_string())?;
    pack(cluster.data(), &folder).await?;
    Ok(fs::copy(folder, archive(name)).map(drop)?)
}

/// Recovers the stopped master, so that the folder holds a lineage, and the agent's journal a generation.
async fn recover(cluster: &Cluster) -> Result<()> {
    let mut recover = Command::new(crate::cluster::program()?);
    recover.args(["recover", "--others_are_gone", "--work_dir"]);
    let output = recover.arg(cluster.data().join("master-1")).output().await?;
    ensure!(output.status.success(), "{output:?}");
    Ok(())
}

/// Makes the log grow until a snapshot is written and the older log segments are removed.
///
/// The filler data goes into a znode, which is deleted afterwards. If it went into a large app instead, Marathon's
/// change records would keep every version of the filler in the data folder.
async fn grow_until_snapshot(cluster: &Cluster, client: &Client) -> Result<()> {
    client.create("/large", b"", &CreateMode::Persistent.with_acls(Acls::anyone_all())).await?;
    let large = vec![b'x'; 900_000];
    let master = cluster.data().join("master-1");
    let has = |folder: &str, name: &str| master.join(folder).join(name).exists();
    until("a snapshot is written and the log before it removed", SNAPSHOT_TIMEOUT, async || {
        client.set_data("/large", &large, None).await?;
        let snapshots = fs::read_dir(master.join("snapshots"))?.count();
        ensure!(
            snapshots == 1 && !has("log", "0000000001.segment"),
            "there are {snapshots} snapshots, or the first log segment still exists"
        );
        Ok(())
    })
    .await?;
    Ok(client.delete("/large", None).await?)
}

/// Creates the state that later builds must recover: running apps (one of them updated once) and ended tasks.
async fn populate(cluster: &Cluster) -> Result<()> {
    let docker_app = json!({
        "id": format!("/{DOCKER_APP}"), "cpus": 0.05, "mem": 32, "instances": 1,
        "cmd": "trap 'exit 0' TERM; while true; do echo open; sleep 1; done",
        "env": {"COLOUR": "red"}, "labels": {"tier": "front"},
        "constraints": [["hostname", "LIKE", ".*"]],
        "backoffSeconds": 1, "maxLaunchDelaySeconds": 2,
        "upgradeStrategy": {"minimumHealthCapacity": 0.5, "maximumOverCapacity": 0.25},
        "container": {"type": "DOCKER", "docker": {"image": "docker.io/busybox", "network": "BRIDGE",
            "portMappings": [{"containerPort": 80, "hostPort": 0}]}},
    });
    let command_app = json!({
        "id": format!("/{COMMAND_APP}"), "cpus": 0.05, "mem": 16, "instances": 1, "cmd": "exec sleep 100000",
        "backoffSeconds": 1, "maxLaunchDelaySeconds": 2,
    });
    for app in [&docker_app, &command_app] {
        send("POST", &cluster.marathon("/v2/apps"), app).await?.expect(201)?;
    }
    for id in [DOCKER_APP, COMMAND_APP] {
        cluster.settled(id, 1).await?;
    }
    let executor_app = json!({
        "id": format!("/{EXECUTOR_APP}"), "instances": 0, "cmd": "--verbose",
        "executor": "/opt/executor", "executorResources": {"mem": 64},
    });
    send("POST", &cluster.marathon("/v2/apps"), &executor_app).await?.expect(201)?;
    // The update kills the task of the first version.
    let url = cluster.marathon(&format!("/v2/apps/{DOCKER_APP}"));
    send("PUT", &url, &json!({"env": {"COLOUR": "blue"}})).await?.expect(200)?;
    cluster.settled(DOCKER_APP, 1).await?;

    let failing_app = json!({
        "id": format!("/{DESTROYED_APP}"), "cpus": 0.05, "mem": 16, "instances": 1,
        "cmd": format!("printf '{}'; exit 3", FINAL_OUTPUT.escape_default()),
        "backoffSeconds": 3600, "maxLaunchDelaySeconds": 3600,
    });
    send("POST", &cluster.marathon("/v2/apps"), &failing_app).await?.expect(201)?;
    until("both ended tasks are in the history", TIMEOUT, async || {
        let tasks = get(&cluster.master("/ekiden/v1/history/tasks")).await?.expect(200)?;
        let rows = tasks["rows"].as_array().context("the history has no list `rows`")?;
        let has = |app: &str| {
            rows.iter().any(|row| {
                row["task_id"].as_str().is_some_and(|it| it.starts_with(&app.replace('/', "_")))
            })
        };
        ensure!(has(DOCKER_APP) && has(DESTROYED_APP), "{tasks}");
        Ok(())
    })
    .await?;
    delete(&cluster.marathon(&format!("/v2/apps/{DESTROYED_APP}?force=true")))
        .await?
        .expect(200)?;
    cluster.idle().await
}

/// Archives a data folder. The zero-filled, preallocated parts of log segments are stored as sparse-file holes.
async fn pack(data: &Path, archive: &Path) -> Result<()> {
    // Tar looks for holes only in files that have some already.
    let mut dig = Command::new("find");
    dig.arg(data).args(["-name", "*.segment", "-exec", "fallocate", "--dig-holes", "{}", ";"]);
    ensure!(dig.status().await?.success(), "the log segments could not be made sparse");
    let mut tar = Command::new("tar");
    tar.args(["--create", "--sparse", "--hole-detection=raw", "--sort=name"]);
    tar.args(["--owner=root:0", "--group=root:0", "--use-compress-program=gzip --best"]);
    tar.args(EXCLUDED.map(|path| format!("--exclude={path}")));
    tar.arg("--file").arg(archive).arg("--directory").arg(data).arg(".");
    ensure!(tar.status().await?.success(), "the folder could not be packed");
    let bytes = fs::metadata(archive)?.len();
    ensure!(
        bytes <= MAX_BYTES,
        "the packed folder has {bytes} bytes, more than the limit of {MAX_BYTES}"
    );
    Ok(())
}
