//! Tasks without a container: the guide's shell task, restarts of the agent, and many tasks at once.

use std::{
    fs,
    path::{Path, PathBuf},
    time::Duration,
};

use anyhow::{Context, Result, ensure};
use end2end::{
    cluster::Cluster,
    commands,
    curl::{delete, get, send},
    fixture,
    guide_file_lock::GuideFileLock,
    waiting::until,
};
use serde_json::{Value, json};
use tempfile::TempDir;

/// Number of tasks to launch in the test that runs many tasks at once.
const MANY: u64 = 200;

fn lines(file: &Path) -> usize {
    fs::read_to_string(file).map_or(0, |text| text.lines().count())
}

/// The deployment guide's shell app, modified to write to `file` and to sleep for less time.
fn guide_app(file: &Path) -> Result<Value> {
    let mut app: Value = serde_json::from_str(&fs::read_to_string(fixture("guide/basic-0.json"))?)?;
    let command = app["cmd"].as_str().context("no cmd")?;
    ensure!(command.contains("/mnt/test") && command.contains("sleep 5"), "{command}");
    app["cmd"] = json!(
        command.replace("/mnt/test", &file.display().to_string()).replace("sleep 5", "sleep 0.2")
    );
    Ok(app)
}

async fn keeps_writing(file: &Path) -> Result<()> {
    let before = lines(file);
    until("the command writes", Duration::from_secs(30), async || {
        let now = lines(file);
        ensure!(now > before, "there are still {now} lines");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_shell_task_survives_an_agent_crash_and_is_cleaned_up_when_scaled_to_zero() -> Result<()>
{
    let cluster = Cluster::start_with(1, &["--containerizers=mesos"]).await?;
    let folder = TempDir::new()?;
    let file = folder.path().join("test");
    send("POST", &cluster.marathon("/v2/apps"), &guide_app(&file)?).await?.expect(201)?;
    let app = cluster.settled("basic-0", 1).await?;
    let task = app["tasks"][0]["id"].clone();
    keeps_writing(&file).await?;
    ensure!(
        fs::read_to_string(&file)?.starts_with("Hello hello\n"),
        "the file has unexpected content"
    );

    let before = commands::executors(cluster.data());
    ensure!(before.len() == 1, "{before:?}");
    cluster.kill_process("agent-1").await?;
    keeps_writing(&file).await?;
    cluster.control("start", "agent-1").await?;
    until("the agent is back", Duration::from_secs(30), async || {
        let slaves = get(&cluster.master("/slaves")).await?.expect(200)?;
        ensure!(slaves["slaves"][0]["active"] == true, "{slaves}");
        Ok(())
    })
    .await?;
    keeps_writing(&file).await?;
    let app = cluster.settled("basic-0", 1).await?;
    ensure!(app["tasks"][0]["id"] == task, "the task was replaced: {}", app["tasks"]);
    ensure!(commands::executors(cluster.data()) == before, "the executor was replaced");

    let url = cluster.marathon("/v2/apps/basic-0");
    send("PUT", &url, &json!({"instances": 0})).await?.expect(200)?;
    cluster.settled("basic-0", 0).await?;
    commands::wait_for_cleanup(cluster.data()).await
}

#[tokio::test]
async fn the_guides_shell_task_works_unmodified() -> Result<()> {
    let file = GuideFileLock::take().await?;
    let cluster = Cluster::start_with(1, &["--containerizers=docker,mesos"]).await?;
    cluster.post(&fixture("guide/basic-0.json")).await?.expect(201)?;
    let app = cluster.settled("basic-0", 1).await?;
    ensure!(app["container"].is_null(), "{app}");
    keeps_writing(file.path()).await?;
    keeps_writing(file.path()).await?;
    delete(&cluster.marathon("/v2/apps/basic-0")).await?.expect(200)?;
    cluster.idle().await?;
    commands::wait_for_cleanup(cluster.data()).await
}

#[tokio::test]
async fn arguments_host_and_port_reach_a_command() -> Result<()> {
    let cluster = Cluster::start_with(1, &["--containerizers=mesos"]).await?;
    let app = json!({"id": "/args", "args": ["/bin/sh", "-c", "echo \"$0 $1 $PORT0 $HOST\"; sleep 1000", "zero", "one $HOME"],
        "cpus": 0.01, "mem": 16});
    send("POST", &cluster.marathon("/v2/apps"), &app).await?.expect(201)?;
    let app = cluster.settled("args", 1).await?;
    let task = &app["tasks"][0];
    let wanted = format!("zero one $HOME {} {}\n", task["ports"][0], cluster.agent_host(1));
    let sandbox = sandbox(&cluster, task["id"].as_str().context("no task id")?)?;
    until("the output is complete", Duration::from_secs(30), async || {
        let text = fs::read_to_string(sandbox.join("stdout"))?;
        ensure!(text == wanted, "{text} instead of {wanted}");
        Ok(())
    })
    .await?;
    delete(&cluster.marathon("/v2/apps/args")).await?.expect(200)?;
    cluster.idle().await?;
    commands::wait_for_cleanup(cluster.data()).await
}

fn sandbox(cluster: &Cluster, task: &str) -> Result<PathBuf> {
    let frameworks = cluster.data().join("agent-1/slaves/latest/frameworks");
    let mut found = fs::read_dir(&frameworks)
        .with_context(|| format!("no {}", frameworks.display()))?
        .flatten()
        .map(|entry| entry.path().join("executors").join(task).join("runs/latest"));
    found.find(|path| path.exists()).with_context(|| format!("no sandbox of `{task}`"))
}

#[tokio::test]
async fn many_commands_survive_an_agent_crash_and_leave_nothing_behind() -> Result<()> {
    let cluster = Cluster::start_with(1, &["--containerizers=mesos"]).await?;
    let app = json!({"id": "/many", "cmd": "echo started >> started; exec sleep 1000", "cpus": 0.001,
        "mem": 10, "instances": MANY, "portDefinitions": []});
    send("POST", &cluster.marathon("/v2/apps"), &app).await?.expect(201)?;
    cluster.settled("many", MANY).await?;
    let before = commands::executors(cluster.data());
    ensure!(before.len() as u64 == MANY, "{} executors", before.len());

    cluster.kill_process("agent-1").await?;
    cluster.control("start", "agent-1").await?;
    until("the agent is back", Duration::from_secs(30), async || {
        let slaves = get(&cluster.master("/slaves")).await?.expect(200)?;
        ensure!(slaves["slaves"][0]["active"] == true, "{slaves}");
        Ok(())
    })
    .await?;
    let app = cluster.settled("many", MANY).await?;
    ensure!(commands::executors(cluster.data()) == before, "the executors were replaced");
    for task in app["tasks"].as_array().context("no tasks")? {
        let id = task["id"].as_str().context("no task id")?;
        let starts = lines(&sandbox(&cluster, id)?.join("started"));
        ensure!(starts == 1, "`{id}` was started {starts} times");
    }

    delete(&cluster.marathon("/v2/apps/many")).await?.expect(200)?;
    cluster.idle().await?;
    commands::wait_for_cleanup(cluster.data()).await
}

#[tokio::test]
async fn killing_a_machine_kills_its_commands() -> Result<()> {
    let cluster = Cluster::start_with(1, &["--containerizers=mesos"]).await?;
    let app = json!({"id": "/dies", "cmd": "exec sleep 1000", "cpus": 0.01, "mem": 10});
    send("POST", &cluster.marathon("/v2/apps"), &app).await?.expect(201)?;
    cluster.settled("dies", 1).await?;
    let output = cluster.control("kill", "agent-1").await?;
    ensure!(output.contains("1 command"), "{output}");
    ensure!(
        commands::running(cluster.data()).is_empty(),
        "a command survived the end of its machine"
    );
    cluster.control("start", "agent-1").await?;
    cluster.settled("dies", 1).await?;
    delete(&cluster.marathon("/v2/apps/dies")).await?.expect(200)?;
    cluster.idle().await?;
    commands::wait_for_cleanup(cluster.data()).await
}

#[tokio::test]
async fn a_command_uses_host_volumes_and_leaves_no_mount_behind() -> Result<()> {
    let cluster = Cluster::start_with(1, &["--containerizers=mesos"]).await?;
    let folder = TempDir::with_prefix("ekiden-volumes-")?;
    let (read_only, writable) = (folder.path().join("given"), folder.path().join("taken"));
    for folder in [&read_only, &writable] {
        fs::create_dir(folder)?;
    }
    fs::write(read_only.join("text"), "from the host")?;
    let cmd = "cat in/text > out/text; (echo no > in/new) 2> out/refused; touch out/done; exec sleep 1000";
    let app = json!({"id": "/volumes", "cmd": cmd, "cpus": 0.01, "mem": 16,
        "container": {"type": "MESOS", "volumes": [
            {"containerPath": "in", "hostPath": read_only, "mode": "RO"},
            {"containerPath": "out", "hostPath": writable, "mode": "RW"}]}});
    send("POST", &cluster.marathon("/v2/apps"), &app).await?.expect(201)?;
    let settled = cluster.settled("volumes", 1).await?;
    ensure!(settled["container"] == app["container"], "{settled}");
    until("the command has written its files", Duration::from_secs(30), async || {
        ensure!(writable.join("done").exists(), "`done` does not exist");
        Ok(())
    })
    .await?;
    ensure!(
        fs::read_to_string(writable.join("text"))? == "from the host",
        "the file has unexpected content"
    );
    let refused = fs::read_to_string(writable.join("refused"))?;
    ensure!(refused.contains("Read-only file system"), "{refused:?}");
    ensure!(!read_only.join("new").exists(), "the command wrote to a read-only folder");
    let name = folder.path().file_name().context("the folder has no name")?.to_string_lossy();
    ensure!(
        commands::mounts_of(&name).len() >= 2,
        "the volumes are not mounted while the command is running"
    );

    delete(&cluster.marathon("/v2/apps/volumes")).await?.expect(200)?;
    cluster.idle().await?;
    commands::wait_for_cleanup(cluster.data()).await?;
    until("the volumes are no longer mounted", Duration::from_secs(30), async || {
        let mounts = commands::mounts_of(&name);
        ensure!(mounts.is_empty(), "{mounts:?}");
        Ok(())
    })
    .await?;
    ensure!(
        fs::read_to_string(read_only.join("text"))? == "from the host",
        "the file on the host was changed"
    );
    ensure!(writable.join("done").exists(), "the files written by the command are gone");
    Ok(())
}
