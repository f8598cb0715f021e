//! Compatibility tests with Debian's kazoo and `zkCli.sh`.

use std::io::{Seek as _, Write as _};
use std::net::SocketAddr;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use end2end::zookeeper::{QUICK_JVM, TIMEOUT};
use tokio::process::Command;
use tokio::time::timeout;

use super::transcript::compare;

#[tokio::test]
async fn kazoo_and_its_recipes_see_no_difference() -> Result<()> {
    compare("kazoo", async |address, transcript| {
        kazoo("kazoo_conversation.py", address)
            .await?
            .lines()
            .for_each(|line| transcript.note(line));
        Ok(())
    })
    .await
}

#[tokio::test]
async fn zk_cli_sees_no_difference() -> Result<()> {
    let script = include_str!("scripts/zk_cli.txt");
    compare("zk_cli", async |address, transcript| {
        // `zkCli.sh` prints no prompt, so nothing separates one command's output from the next. Run `version` between
        // commands, and use the line that it prints as the separator.
        let input = format!("version\n{}", script.replace('\n', "\nversion\n"));
        let (stdout, errors) = zk_cli(address, &input).await?;
        let (stdout, events) = separate_events(&stdout);
        ensure!(stdout.contains("Sync is OK"), "the script ended early:\n{stdout}\n{errors}");
        for (command, response) in script.lines().zip(stdout.split("ZooKeeper CLI version").skip(1))
        {
            let lines: Vec<_> = response.lines().skip(1).map(without_date).collect();
            transcript.note(&format!("{command} => {}", lines.join(" | ")));
        }
        events.iter().for_each(|event| transcript.note(event));
        errors
            .lines()
            .filter(|line| !line.starts_with("SLF4J"))
            .for_each(|line| transcript.note(line));
        Ok(())
    })
    .await
}

/// Runs a script from `end2end/clients` and returns its output.
pub(super) async fn kazoo(script: &str, address: SocketAddr) -> Result<String> {
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("clients").join(script);
    // Use the system Python, because another one on `PATH` would not find Debian's kazoo package.
    let mut python = Command::new("/usr/bin/python3");
    python.arg(script).arg(address.to_string()).kill_on_drop(true);
    let output = timeout(TIMEOUT, python.output()).await.context("kazoo did not finish")??;
    let stdout = String::from_utf8(output.stdout)?;
    ensure!(output.status.success(), "{stdout}\n{}", String::from_utf8_lossy(&output.stderr));
    Ok(stdout)
}

/// Feeds commands to `zkCli.sh` and returns its standard output and standard error.
pub(super) async fn zk_cli(address: SocketAddr, commands: &str) -> Result<(String, String)> {
    let mut input = tempfile::tempfile()?;
    writeln!(input, "{commands}quit")?;
    input.rewind()?;
    let mut cli = Command::new("/usr/share/zookeeper/bin/zkCli.sh");
    cli.args(["-server", &address.to_string()]).stdin(input).kill_on_drop(true);
    // Disable SASL, whose initialization would do a DNS lookup of the server's name.
    cli.env("CLIENT_JVMFLAGS", QUICK_JVM.join(" ") + " -Dzookeeper.sasl.client=false");
    let output = timeout(TIMEOUT, cli.output()).await.context("zkCli.sh did not finish")?;
    let output = output.context("could not start zkCli.sh; install Debian's `zookeeper`")?;
    Ok((String::from_utf8(output.stdout)?, String::from_utf8(output.stderr)?))
}

/// Separates watch events from other output. A background thread prints the events, so they can appear anywhere.
fn separate_events(stdout: &str) -> (String, Vec<String>) {
    let stdout = stdout.replace("\nWATCHER::\n", "");
    let mut parts = stdout.split("\nWatchedEvent ");
    let (mut responses, mut events) = (parts.next().unwrap_or_default().to_owned(), Vec::new());
    for (event, rest) in parts.filter_map(|part| part.split_once('\n')) {
        responses += rest;
        if !event.contains("type:None") {
            events.push(event.to_owned());
        }
    }
    (responses, events)
}

fn without_date(line: &str) -> &str {
    match line.split_once(" = ") {
        Some((name @ ("ctime" | "mtime"), date)) if !date.ends_with("1970") => name,
        _ => line,
    }
}
