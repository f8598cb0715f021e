//! When an agent runs on another machine, the agent and the master must both prove that they know the cluster's secret.

use std::{fs, path::Path};

use anyhow::{Context, Result, ensure};
use end2end::{
    isolated_machine::{IsolatedMachine, TIMEOUT},
    waiting::until,
};
use tokio::process::Child;

/// An address reserved for documentation (RFC 5737), which no real machine has.
const ADDRESS: &str = "192.0.2.1";

fn node(machine: &IsolatedMachine, name: &str, args: &[&str]) -> Result<Child> {
    let ip = format!("--ip={ADDRESS}");
    machine.node(name, machine.program(), &[args, &[&ip]].concat())
}

fn agent(machine: &IsolatedMachine, name: &str, secret: Option<&Path>) -> Result<Child> {
    let master = format!("--master={ADDRESS}:5050");
    let secret = secret.map(|path| format!("--cluster_secret_file={}", path.display()));
    let mut args = vec!["agent", &master, "--containerizers=noop"];
    args.extend(secret.as_deref());
    node(machine, name, &args)
}

/// Sends a request to the master and returns the status code and the body.
async fn request(machine: &IsolatedMachine, path: &str, args: &[&str]) -> Result<(String, String)> {
    machine.curl(&format!("http://{ADDRESS}:5050{path}"), args).await
}

async fn active_agents(machine: &IsolatedMachine) -> Result<usize> {
    let (status, body) = request(machine, "/slaves", &[]).await?;
    ensure!(status == "200", "{status}: {body}");
    Ok(body.matches("\"active\":true").count())
}

#[tokio::test]
async fn a_remote_agent_must_prove_that_it_knows_the_cluster_secret() -> Result<()> {
    let machine = IsolatedMachine::start(&[ADDRESS]).await?;
    let _master = node(&machine, "master", &["master"])?;
    until("the master leads", TIMEOUT, async || {
        let agents = active_agents(&machine).await?;
        ensure!(agents == 0, "{agents} agents");
        Ok(())
    })
    .await
    .with_context(|| machine.log("master"))?;

    let mut stranger = agent(&machine, "stranger", None)?;
    let exit = tokio::time::timeout(TIMEOUT, stranger.wait()).await??;
    let log = machine.log("stranger");
    ensure!(!exit.success() && log.contains("--cluster_secret_file"), "{exit}: {log}");

    let upgrade = ["-H", "Connection: upgrade", "-H", "Upgrade: ekiden-agent-link/1"];
    let (status, body) = request(&machine, "/ekiden/v1/agent-link", &upgrade).await?;
    ensure!(status == "403" && body.contains("--cluster_secret_file"), "{status}: {body}");

    let secret = machine.path("master").join("cluster_secret");
    let copy = machine.path("copy");
    fs::copy(&secret, &copy).context("the master has not created a secret")?;
    let guess = machine.path("guess");
    fs::copy(&secret, &guess)?;
    fs::write(&guess, [7; 32])?;

    let mut guesser = agent(&machine, "guesser", Some(&guess))?;
    machine.wait_for_log("guesser", "did not prove that it knows the cluster's secret").await?;
    ensure!(active_agents(&machine).await? == 0, "an agent without the secret was admitted");
    // Wait for this agent to exit, because the next agent binds the same port.
    guesser.kill().await?;

    let _member = agent(&machine, "member", Some(&copy))?;
    until("the agent with the secret is active", TIMEOUT, async || {
        let agents = active_agents(&machine).await?;
        ensure!(agents == 1, "{agents} agents");
        Ok(())
    })
    .await
    .with_context(|| machine.log("member"))
}

#[tokio::test]
async fn both_consoles_of_an_open_master_show_the_command_that_locks_it() -> Result<()> {
    let machine = IsolatedMachine::start(&[ADDRESS]).await?;
    let _master = node(&machine, "master", &["master"])?;
    let args = format!("user add admin --role operator --master={ADDRESS}:5050");
    let pages = ["5050/", "8080/ui/apps"].map(|page| format!("http://{ADDRESS}:{page}"));
    for url in &pages {
        until("the page has the warning", TIMEOUT, async || {
            let (_, page) = machine.curl(url, &[]).await?;
            ensure!(page.contains(&format!("<code>ekiden {args}<")), "{url}: {page}");
            Ok(())
        })
        .await?;
    }
    machine.run(&format!("echo long enough | {} {args}", machine.program().display())).await?;
    for url in &pages {
        until("the page is locked", TIMEOUT, async || {
            let (status, _) = machine.curl(url, &[]).await?;
            ensure!(status == "401", "{url} returns {status}");
            Ok(())
        })
        .await?;
    }
    Ok(())
}
