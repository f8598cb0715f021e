//! The binary is replaced by another build while a cluster is running, and the agent is then restarted from the new
//! binary. Running tasks must continue under the earlier build's executors.

use std::{collections::BTreeSet, process::Stdio, time::Duration};

use anyhow::{Context, Result, ensure};
use end2end::{
    builds::{Installed, OLD_EXECUTOR},
    cluster::Cluster,
    commands,
    curl::{delete, send},
    waiting::until,
};
use tempfile::TempDir;
use tokio::{
    process::{Child, Command},
    time::Instant,
};

use super::*;

const TIMEOUT: Duration = Duration::from_secs(30);
/// Kill grace period of the command that ignores SIGTERM.
const GRACE: Duration = Duration::from_secs(2);

/// Prints numbered lines and takes a second to exit on SIGTERM.
const SLOW_TO_EXIT: &str = "echo started >> marker; trap 'sleep 1; echo bye; exit 0' TERM; \
                                 i=0; while true; do i=$((i+1)); echo line $i; sleep 0.1; done";
/// A command that exits when the test creates the file `go` in its sandbox. The task that replaces it gets a new
/// sandbox without that file, and so keeps running.
const EXITS_ON_REQUEST: &str =
    "echo started >> marker; until mv go gone 2> /dev/null; do sleep 0.1; done; exit 7";
const STUBBORN: &str = "echo started >> marker; trap '' TERM; while true; do sleep 0.1; done";

/// Posts an app without a container, waits until it runs, and returns its task id.
async fn post_command(cluster: &Cluster, id: &str, cmd: &str, overrides: &Value) -> Result<String> {
    let mut app = json!({
        "id": format!("/{id}"), "cpus": 0.01, "mem": 16, "cmd": cmd,
        "backoffSeconds": 1, "maxLaunchDelaySeconds": 2,
    });
    for (name, value) in overrides.as_object().into_iter().flatten() {
        app[name] = value.clone();
    }
    send("POST", &cluster.marathon("/v2/apps"), &app).await?.expect(201)?;
    running_task(cluster, id).await
}

/// The arguments of a process.
fn args_of(pid: u32) -> Vec<String> {
    let line = fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default();
    line.split(|byte| *byte == 0).map(|arg| String::from_utf8_lossy(arg).into_owned()).collect()
}

/// Path of the binary that the agent process is running.
fn agent_binary(cluster: &Cluster) -> Result<String> {
    let nodes = cluster.nodes()?;
    let agent = nodes.into_iter().find(|pid| args_of(*pid).get(1).is_some_and(|it| it == "agent"));
    binary_of(agent.context("no agent is running")?)
}

/// Path of a process's binary, as reported by the kernel.
fn binary_of(pid: u32) -> Result<String> {
    Ok(fs::read_link(format!("/proc/{pid}/exe"))?.display().to_string())
}

/// Process ids of the executors that supervise command tasks, excluding those that only run a health check.
fn executors(cluster: &Cluster) -> BTreeSet<u32> {
    let is_supervisor =
        |pid: &u32| args_of(*pid).get(1).is_some_and(|subcommand| subcommand == "run");
    commands::executors(cluster.data()).into_iter().filter(is_supervisor).collect()
}

/// The executor programs in the agent's work folder.
fn programs(cluster: &Cluster) -> Result<Vec<String>> {
    let entries = fs::read_dir(cluster.data().join("agent-1/meta/commands/programs"))?;
    Ok(entries.flatten().map(|entry| entry.file_name().to_string_lossy().into_owned()).collect())
}

/// Records Marathon's event stream.
struct Events {
    folder: TempDir,
    _curl: Child,
}

impl Events {
    async fn of(cluster: &Cluster) -> Result<Self> {
        let folder = TempDir::new()?;
        let file = fs::File::create(folder.path().join("events"))?;
        let curl = Command::new("curl")
            .args(["--silent", "--no-buffer", "--noproxy", "*", "-H", "Accept: text/event-stream"])
            .arg(cluster.marathon("/v2/events"))
            .stdin(Stdio::null())
            .stdout(file)
            .kill_on_drop(true)
            .spawn()?;
        let events = Self { folder, _curl: curl };
        until("the event stream is attached", TIMEOUT, async || {
            ensure!(events.text()?.contains("event_stream_attached"), "there is no event yet");
            Ok(())
        })
        .await?;
        Ok(events)
    }

    fn text(&self) -> Result<String> {
        Ok(fs::read_to_string(self.folder.path().join("events"))?)
    }

    /// All reported states of a task, in order.
    fn states(&self, task: &str) -> Result<Vec<String>> {
        let text = self.text()?;
        let events = text.lines().filter_map(|line| line.strip_prefix("data: "));
        let events = events.filter_map(|event| serde_json::from_str::<Value>(event).ok());
        let updates = events
            .filter(|event| event["eventType"] == "status_update_event" && event["taskId"] == task);
        Ok(updates.map(|it| it["taskStatus"].as_str().unwrap_or_default().to_owned()).collect())
    }
}

/// Waits until the task has printed five more numbered lines, and checks that no number was skipped.
async fn keeps_counting(cluster: &Cluster, id: &str) -> Result<()> {
    let sandbox = sandboxes(cluster, "agent-1", id).remove(0);
    let before = counted_lines(&sandbox)?;
    until(&format!("`{id}` prints more lines"), TIMEOUT, async || {
        let now = counted_lines(&sandbox)?;
        ensure!(now >= before + 5, "{now} lines, {before} before");
        Ok(())
    })
    .await
}

/// Waits until the task is in the terminal state `state`, and checks that its end was reported exactly once.
async fn is_reported(cluster: &Cluster, events: &Events, task: &str, state: &str) -> Result<()> {
    until("the end of the task is reported", TIMEOUT, async || {
        let found = master_state_of(cluster, task).await?;
        ensure!(found == state, "{found}");
        let ends: Vec<_> = events.states(task)?.into_iter().filter(|it| !is_alive(it)).collect();
        ensure!(ends == [state], "{task}: {ends:?}");
        Ok(())
    })
    .await
}

fn is_alive(state: &str) -> bool {
    matches!(state, "TASK_STAGING" | "TASK_STARTING" | "TASK_RUNNING" | "TASK_KILLING")
}

/// How to stop the agent that runs the earlier build.
#[derive(Clone, Copy)]
enum End {
    /// With SIGTERM.
    Terminated,
    /// With SIGKILL.
    Killed,
}

async fn upgrade_agent(end: End) -> Result<()> {
    let installed = Installed::earlier()?;
    let volume = TempDir::with_prefix("ekiden-upgrade-")?;
    let volume_name =
        volume.path().file_name().context("the folder has no name")?.to_string_lossy().into_owned();
    let mut cluster = Cluster::prepare(1, &[])?;
    cluster.start_from(installed.path());
    cluster.run().await?;
    let events = Events::of(&cluster).await?;
    ensure!(
        agent_binary(&cluster)? == installed.path().display().to_string(),
        "the agent runs a different binary"
    );
    ensure!(programs(&cluster)? == [OLD_EXECUTOR], "{:?}", programs(&cluster)?);

    let overrides = json!({
        "taskKillGracePeriodSeconds": 30,
        "healthChecks": [{"protocol": "COMMAND", "command": {"value": "echo asked >> asked"},
            "intervalSeconds": 1, "gracePeriodSeconds": 60}],
        "container": {"type": "MESOS", "volumes":
            [{"containerPath": "out", "hostPath": volume.path(), "mode": "RW"}]},
    });
    let counts = post_command(&cluster, "counts", SLOW_TO_EXIT, &overrides).await?;
    let overrides = json!({"taskKillGracePeriodSeconds": GRACE.as_secs()});
    let stubborn = post_command(&cluster, "stubborn", STUBBORN, &overrides).await?;
    post(&cluster, "boxed").await?;
    let docker_task = running_task(&cluster, "boxed").await?;
    let kept = executors(&cluster);
    let ends = post_command(&cluster, "ends", EXITS_ON_REQUEST, &json!({})).await?;
    let exiting_executors: BTreeSet<u32> = executors(&cluster).difference(&kept).copied().collect();
    ensure!(kept.len() == 2 && exiting_executors.len() == 1, "{kept:?}, {exiting_executors:?}");

    // The agent keeps running the earlier build, although that binary has now been deleted.
    installed.upgrade()?;
    ensure!(agent_binary(&cluster)?.ends_with(" (deleted)"), "{}", agent_binary(&cluster)?);
    let late = post_command(&cluster, "late", SLOW_TO_EXIT, &json!({})).await?;
    post(&cluster, "late-boxed").await?;
    let late_docker_task = running_task(&cluster, "late-boxed").await?;
    let kept: BTreeSet<u32> = executors(&cluster).difference(&exiting_executors).copied().collect();
    ensure!(kept.len() == 3, "{kept:?}");
    for pid in &kept {
        ensure!(binary_of(*pid)?.ends_with(OLD_EXECUTOR), "{}", binary_of(*pid)?);
    }
    let docker_apps = ["boxed", "late-boxed"];
    let mut before = Vec::new();
    for id in docker_apps {
        before.push(containers(&cluster, id).await?.remove(0));
    }

    match end {
        End::Terminated => cluster.control("stop", "agent-1").await?,
        End::Killed => cluster.kill_process("agent-1").await?,
    };
    fs::write(sandboxes(&cluster, "agent-1", "ends").remove(0).join("go"), "")?;
    until("the command has exited while the agent is down", TIMEOUT, async || {
        let now = executors(&cluster);
        ensure!(now == kept, "{now:?} instead of {kept:?}");
        Ok(())
    })
    .await?;
    for id in ["counts", "late"] {
        keeps_counting(&cluster, id).await.context("without an agent")?;
    }

    cluster.control("start", "agent-1").await?;
    until_active(&cluster, 1).await?;
    ensure!(
        agent_binary(&cluster)? == installed.path().display().to_string(),
        "the agent runs a different binary"
    );
    is_reported(&cluster, &events, &ends, "TASK_FAILED").await?;
    let failure = cluster.app("ends").await?["lastTaskFailure"].take();
    let message = failure["message"].as_str().unwrap_or_default();
    ensure!(failure["taskId"] == ends.as_str() && message.contains("status 7"), "{failure}");
    for (id, task) in [
        ("counts", &counts),
        ("stubborn", &stubborn),
        ("late", &late),
        ("boxed", &docker_task),
        ("late-boxed", &late_docker_task),
    ] {
        ensure!(running_task(&cluster, id).await? == *task, "`{id}` was replaced");
        let starts = starts(&cluster, "agent-1", id);
        ensure!(starts == 1, "`{id}` was started {starts} times");
    }
    for id in ["counts", "late", "boxed", "late-boxed"] {
        keeps_counting(&cluster, id).await.context("under the later build")?;
    }
    for (id, container) in docker_apps.iter().zip(&before) {
        let now = containers(&cluster, id).await?.remove(0);
        let same = ["/Id", "/State/StartedAt"].iter().all(|it| now.at(it) == container.at(it));
        ensure!(same && now.state() == "running", "the container of `{id}` was replaced");
    }

    // New tasks use the new build's executor, which is the only executor binary left on disk.
    running_task(&cluster, "ends").await?;
    let all = executors(&cluster);
    let new: Vec<u32> = all.difference(&kept).copied().collect();
    ensure!(new.len() == 1 && all.is_superset(&kept), "{all:?}, before {kept:?}");
    let [program] = programs(&cluster)?.try_into().map_err(|all| anyhow::anyhow!("{all:?}"))?;
    ensure!(program != OLD_EXECUTOR, "the later build uses the executor of the earlier build");
    ensure!(binary_of(new[0])?.ends_with(&program), "{}", binary_of(new[0])?);
    for pid in &kept {
        let file = binary_of(*pid)?;
        ensure!(file.ends_with(&format!("{OLD_EXECUTOR} (deleted)")), "{file}");
    }
    // Check that the new binary runs the health checks of a task that still runs under the old executor.
    let check_log = sandboxes(&cluster, "agent-1", "counts").remove(0).join("asked");
    let check_count = || fs::read_to_string(&check_log).unwrap_or_default().lines().count();
    let checks_before = check_count();
    until("more health checks are run", TIMEOUT, async || {
        ensure!(check_count() > checks_before + 1, "{} health checks", check_count());
        Ok(())
    })
    .await?;
    let app = cluster.app("counts").await?;
    ensure!(app["tasksHealthy"] == 1, "{app}");

    destroy_all_apps(
        &cluster,
        &events,
        [&counts, &stubborn, &late, &docker_task, &late_docker_task],
    )
    .await?;
    ensure!(
        events.states(&ends)?.iter().filter(|state| !is_alive(state)).count() == 1,
        "the end of `ends` was reported more than once"
    );
    until("the volume is no longer mounted", TIMEOUT, async || {
        let mounts = commands::mounts_of(&volume_name);
        ensure!(mounts.is_empty(), "{mounts:?}");
        Ok(())
    })
    .await
}

/// Destroys all apps, then checks that each task got its kill grace period and that nothing is left behind.
async fn destroy_all_apps(cluster: &Cluster, events: &Events, tasks: [&String; 5]) -> Result<()> {
    let [counts, stubborn, late, docker_task, late_docker_task] = tasks;
    let deleted_at = Instant::now();
    delete(&cluster.marathon("/v2/apps/stubborn")).await?.expect(200)?;
    cluster.idle().await?;
    let took = deleted_at.elapsed();
    ensure!(
        took >= GRACE,
        "the task was killed after {} ms, before the end of its grace period",
        took.as_millis()
    );
    is_reported(cluster, events, stubborn, "TASK_KILLED").await?;
    for (id, task) in [
        ("counts", counts),
        ("late", late),
        ("boxed", docker_task),
        ("late-boxed", late_docker_task),
    ] {
        delete(&cluster.marathon(&format!("/v2/apps/{id}"))).await?.expect(200)?;
        cluster.idle().await?;
        is_reported(cluster, events, task, "TASK_KILLED").await?;
        let sandbox = sandboxes(cluster, "agent-1", id).remove(0);
        let text = fs::read_to_string(sandbox.join("stdout"))?;
        ensure!(text.ends_with("bye\n"), "`{id}` was killed before it could print `bye`");
        counted_lines(&sandbox).with_context(|| format!("`{id}`"))?;
        for container in containers(cluster, id).await? {
            ensure!(
                container.state() == "exited",
                "a container of `{id}` is {}",
                container.state()
            );
            ensure!(
                engine_log(&container).await? == text,
                "`stdout` in the sandbox differs from the engine's log"
            );
        }
    }
    delete(&cluster.marathon("/v2/apps/ends")).await?.expect(200)?;
    cluster.idle().await?;
    commands::wait_for_cleanup(cluster.data()).await?;
    let folder = cluster.data().display().to_string();
    let sockets = fs::read_to_string("/proc/net/unix")?;
    let leftover = sockets.lines().find(|it| it.contains(&folder) && !it.ends_with("control.sock"));
    ensure!(leftover.is_none(), "{leftover:?}");
    Ok(())
}

#[tokio::test]
async fn tasks_survive_an_agent_upgrade_with_sigkill() -> Result<()> {
    upgrade_agent(End::Killed).await
}

mod heavy {
    use super::*;

    #[tokio::test]
    async fn tasks_survive_an_agent_upgrade_with_sigterm() -> Result<()> {
        upgrade_agent(End::Terminated).await
    }
}
