//! An operator drains agents from the command line, and the master restarts halfway through.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use end2end::{
    cluster::{self, Cluster},
    curl::send,
    waiting::until,
};
use serde_json::json;
use tokio::{process::Command, time::timeout};

const TIMEOUT: Duration = Duration::from_secs(60);

/// Runs a command, collapses the whitespace in its output, and checks that the result contains `expected`.
async fn ekiden(cluster: &Cluster, args: &str, expected: &str) -> Result<()> {
    let mut command = Command::new(cluster::program()?);
    command.args(args.split(' ')).arg(cluster.master("").replace("http://", "--master="));
    let output = timeout(TIMEOUT, command.kill_on_drop(true).output()).await;
    let output = output.with_context(|| format!("`ekiden {args}` did not exit"))??;
    let text = String::from_utf8([output.stdout, output.stderr].concat())?;
    let is_found = text.split_whitespace().collect::<Vec<_>>().join(" ").contains(expected);
    ensure!(
        is_found && output.status.success() != expected.starts_with("error:"),
        "`ekiden {args}`: {text}"
    );
    Ok(())
}

#[tokio::test]
async fn drains_maintenance_and_weights_set_by_the_cli_survive_a_master_restart() -> Result<()> {
    let cluster = Cluster::start(3).await?;
    let [old, new, spare] = [1, 2, 3].map(|number| cluster.agent_host(number));
    let run = async |args: &str, expected: &str| ekiden(&cluster, args, expected).await;
    run("roles weight web 2.5", "2.5").await?;
    run("roles quota web --limit=cpus:2,mem:512", "guarantee -, limit cpus:2,mem:512").await?;
    run("roles quota web --guarantee=cpus:3", "error: Invalid quota for role 'web'").await?;
    run("roles quota web --guarantee=cpus:0.5", "guarantee cpus:0.5, limit cpus:2").await?;
    run(&format!("agents deactivate {new}"), "is deactivated").await?;
    run(&format!("maintenance add {spare} --start=+2hrs --duration=1hrs"), "is scheduled").await?;
    run(&format!("maintenance down {spare}"), "is down").await?;
    let app = json!({"id": "/web", "cmd": "exec sleep 600", "cpus": 0.1, "mem": 16});
    send("POST", &cluster.marathon("/v2/apps"), &app).await?.expect(201)?;
    cluster.settled("web", 1).await?;

    // No other agent can take the app's instance, so the drains started below cannot finish yet.
    let drain = format!("agents drain {old} --max_grace_period=1secs --mark_gone");
    run(&drain, "is draining").await?;
    run(&format!("agents reactivate {old}"), &format!("error: {old} is still draining")).await?;
    run(&format!("agents cancel-drain {old}"), "is active").await?;
    run(&format!("agents gone {old}"), &format!("error: {old} runs tasks")).await?;
    run(&drain, "is draining").await?;

    cluster.control("kill", "master-1").await?;
    cluster.control("start", "master-1").await?;
    until("the agents are back", TIMEOUT, async || {
        run("agents list", &format!("{old} draining yes 1")).await?;
        run("agents list", &format!("{new} deactivated yes 0")).await
    })
    .await?;
    run("roles list", "web 2.5 0 0 0 cpus:0.5 cpus:2,mem:512").await?;
    run("roles remove-quota web", "removed").await?;
    run("maintenance list", &format!("{spare} down")).await?;

    // Omit `--mark_gone` here. Otherwise an agent that drains quickly would be marked gone, and the later commands for
    // that agent would fail.
    run(&format!("agents drain {old}"), "is draining").await?;
    run(&format!("agents reactivate {new}"), "is active").await?;
    run(&format!("agents drain {old} --wait"), "is drained").await?;
    run(&format!("agents reactivate {old}"), "is active").await?;
    run(&format!("agents drain {new} --mark_gone --wait"), "is gone").await?;
    run("agents list", &format!("{old} active yes 1")).await?;
    let app = cluster.settled("web", 1).await?;
    ensure!(app["lastTaskFailure"].is_null(), "a move counts as a failure: {app}");
    run(&format!("maintenance up {spare}"), "is up").await?;
    run(&format!("maintenance cancel {spare}"), &format!("error: `{spare}` has no window")).await
}
