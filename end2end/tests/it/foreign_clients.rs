//! Unmodified third-party clients work with our APIs.

use std::{path::PathBuf, process::Stdio, time::Duration};

use anyhow::{Context, Result, ensure};
use end2end::{clients::python_with, cluster::Cluster, curl::get, waiting::until};
use serde_json::{Value, json};
use tokio::process::Command;
use xtask::Workspace;

/// A framework based on pymesos registers, launches a container, receives its status updates and kills it.
#[tokio::test]
async fn an_unmodified_pymesos_framework_runs_and_kills_a_container() -> Result<()> {
    let client = Client::install("pymesos", "pymesos_framework.py").await?;
    let cluster = Cluster::start(1).await?;
    let master = cluster.master("").trim_start_matches("http://").to_owned();
    let lines = client.run(&[&master, "docker.io/nginx"]).await?;
    let event = |name: &str| find(&lines, "event", name);
    event("registered")?;
    let states = event("finished")?["states"].as_array().context("no states")?;
    ensure!(states.iter().any(|state| state == "TASK_RUNNING"), "{states:?}");
    ensure!(states.last().is_some_and(|state| state == "TASK_KILLED"), "{states:?}");
    let containers = cluster.containers().await?;
    ensure!(containers.len() == 1 && containers[0].state() == "exited", "{containers:?}");

    // The client can exit before the master has carried out its teardown.
    until("the framework is listed as completed", Duration::from_secs(30), async || {
        let frameworks = get(&cluster.master("/frameworks")).await?.expect(200)?;
        let completed =
            frameworks["completed_frameworks"].as_array().context("no completed frameworks")?;
        ensure!(completed.iter().any(|framework| framework["name"] == "pymesos"), "{frameworks}");
        Ok(())
    })
    .await
}

/// Checks that a webhook subscription survives a leader change, that events carry full deployment plans, and that a
/// real launch shows up in the metrics.
#[tokio::test]
async fn marathons_python_library_gets_full_plans_by_webhook() -> Result<()> {
    let client = Client::install("marathon", "marathon_webhooks.py").await?;
    let mut cluster = Cluster::prepare(1, &[])?;
    cluster.set("MARATHON_EVENT_SUBSCRIBER", "http_callback");
    cluster.run().await?;
    let lines = client.run(&[&cluster.marathon("")]).await?;
    ensure!(find(&lines, "step", "plan")?["instances"] == json!([[1], [0]]), "{lines:?}");
    let counters = find(&lines, "step", "counters")?;
    for name in [
        "deployments",
        "tasks.launched",
        "mesos.offers.incoming",
        "mesos.task-updates.task-running",
    ] {
        ensure!(
            counters[format!("marathon.{name}.counter")].as_u64() > Some(0),
            "{name}: {counters}"
        );
    }
    get(&cluster.marathon("/logging")).await?.expect(200)?;
    Ok(())
}

/// The framework is given only the ZooKeeper address of a non-leading master, and must discover the leader.
#[tokio::test]
async fn an_unmodified_pymesos_framework_finds_the_leader_through_zookeeper() -> Result<()> {
    let client = Client::install("pymesos", "pymesos_framework.py").await?;
    let mut cluster = Cluster::prepare(1, &[])?;
    cluster.set_steady_masters();
    cluster.run().await?;
    let first_leads = get(&cluster.master("/slaves")).await?.status == 200;
    let standby = cluster.network().address(if first_leads { 2 } else { 1 });
    let lines = client.run(&[&format!("zk://{standby}:2181/mesos"), "docker.io/nginx"]).await?;
    find(&lines, "event", "registered")?;
    find(&lines, "event", "finished")?;
    Ok(())
}

/// Runs a script that uses the Python library `marathon`. The library's classes reject any JSON member that they do not
/// know.
#[tokio::test]
async fn marathons_unmodified_python_library_parses_every_response() -> Result<()> {
    let client = Client::install("marathon", "marathon_client.py").await?;
    let cluster = Cluster::start(1).await?;
    let lines = client.run(&[&cluster.marathon("")]).await?;
    let step = |name: &str| find(&lines, "step", name);
    ensure!(step("running")?["task"].as_str().is_some_and(|id| id.starts_with("shop_web.")));
    ensure!(step("queue")?["apps"] == json!(["/shop/big"]), "{lines:?}");
    ensure!(step("deployments")?["apps"] == json!(["/shop/big"]), "{lines:?}");
    ensure!(step("group")?["apps"] == json!(["/shop/big", "/shop/web"]), "{lines:?}");
    ensure!(step("groups")?["ids"] == json!(["/shop"]), "{lines:?}");
    for wanted in [
        json!({"step": "group created", "order": ["/site/store/db", "/site/front/web"], "untouched": true}),
        json!({"step": "group rolled back", "tasks": [4, 2], "kept": true,
            "waiting": ["/site/front/web"], "locked": 409}),
        json!({"step": "group deleted", "tasks": 0, "groups": ["/shop"]}),
    ] {
        ensure!(lines.contains(&wanted), "{wanted} is missing from {lines:?}");
    }
    let events = step("events")?;
    for name in ["group_change_success", "group_change_failed", "deployment_step_failure"] {
        ensure!(events["types"].to_string().contains(name), "{name} is missing from {events}");
    }
    ensure!(events["error"].is_null() && events["plans"].as_u64() > Some(0), "{events}");
    Ok(())
}

/// Exercises pymesos' operator drivers. Also sends the same requests as mesos_exporter, the classic web UI and the
/// `mesos` command line.
#[tokio::test]
async fn pymesos_and_imitations_of_other_operator_tools_get_the_responses_they_expect() -> Result<()>
{
    let client = Client::install("pymesos", "operator_tools.py").await?;
    let cluster = Cluster::start_with(1, &["--containerizers=mesos"]).await?;
    client.run(&[&cluster.network().address(1).to_string()]).await.map(drop)
}

/// A script that uses a third-party library, with its own Python environment.
pub(crate) struct Client {
    pub(crate) python: PathBuf,
    pub(crate) script: PathBuf,
}

impl Client {
    pub(crate) async fn install(library: &str, script: &str) -> Result<Self> {
        let script = Workspace::locate()?.root().join("end2end/clients").join(script);
        Ok(Self { python: python_with(library).await?, script })
    }

    /// Runs the script and returns the JSON lines that it prints.
    async fn run(&self, arguments: &[&str]) -> Result<Vec<Value>> {
        let mut client = Command::new(&self.python);
        client.arg(&self.script).args(arguments).stdin(Stdio::null()).kill_on_drop(true);
        let output = tokio::time::timeout(Duration::from_secs(90), client.output())
            .await
            .context("the client did not exit in time")??;
        let (stdout, errors) =
            (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
        let status = output.status;
        ensure!(status.success(), "the client failed ({status}):\n{stdout}\n{errors}");
        Ok(stdout.lines().map(serde_json::from_str).collect::<Result<_, _>>()?)
    }
}

/// Returns the line whose `key` is `name`.
fn find<'a>(lines: &'a [Value], key: &str, name: &str) -> Result<&'a Value> {
    lines.iter().find(|line| line[key] == name).with_context(|| format!("no `{name}` in {lines:?}"))
}
