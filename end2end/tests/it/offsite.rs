//! The masters' off-site backup, a rehearsal beside the running cluster, and its end. `heavy::disaster` adds volumes and S3.

use std::net::TcpListener;

use anyhow::{Result, ensure};
use end2end::engine_hosts::TIMEOUT;
use end2end::hosts::{Switch, join_line};
use end2end::waiting::until;

/// The master has to prove itself to the agent, since the cluster has TLS and an account.
async fn an_agent_gets_a_backup(switch: &Switch, founded: &str) -> Result<()> {
    let mut agent = switch.host(3).await?;
    agent.set_up(join_line(founded, false)?).await?;
    let list = "ls var/lib/ekiden/agent/master-backups/masters-*";
    until("the agent has a backup", TIMEOUT, async || agent.run(list).await).await.map(drop)
}

#[tokio::test]
async fn a_restored_cluster_only_rehearses_while_the_old_one_makes_backups() -> Result<()> {
    let (switch, safe) = (Switch::start().await?, tempfile::tempdir()?);
    let (mut old, mut new, place) =
        (switch.host(1).await?, switch.host(2).await?, safe.path().display());
    old.set_steady().and(new.set_steady())?;
    let founded = old.set_up("ekiden init --no-agent --ip 192.0.2.1").await?;
    let job = "echo '{id: /, jobs: [{id: mail, task: {cmd: x}}]}' | ekiden deploy -";
    until("the cluster answers", TIMEOUT, async || old.run(job).await).await?;
    old.refuses("ekiden offsite set /dev/null/x", "nothing was changed").await?;
    let key = old.run(&format!("ekiden offsite set {place} --every 1hrs")).await?;
    let key = key.trim();
    ensure!(founded.contains(key), "the cluster has two recovery keys");
    Box::pin(an_agent_gets_a_backup(&switch, &founded)).await?;
    old.run(&format!("! grep -r {key} var master.log")).await?;
    let (status, _) =
        old.machine.curl("https://192.0.2.1:5050/ekiden/v1/offsite", &["--insecure"]).await?;
    ensure!(status == "401", "{status}");
    old.run("echo 'long enough' | ekiden user add vic --role viewer").await?;
    for command in ["show", "backup", "confirm", "off", "key", "set /dev/null/x"] {
        let line =
            format!("EKIDEN_USER=vic EKIDEN_PASSWORD='long enough' ekiden offsite {command}");
        old.refuses(&line, "operator").await?;
    }

    let webhook = new.machine.visit().map(|_inside| TcpListener::bind("127.0.0.1:9000"))??;
    webhook.set_nonblocking(true)?;
    new.write("etc/marathon/conf/http_endpoints", "http://127.0.0.1:9000/")?;
    let event = "echo \"{id: web, cmd: x$$, instances: 0}\" | ekiden deploy -";
    let init = |key: &str| {
        format!("EKIDEN_RECOVERY_KEY={key} ekiden init --no-agent --ip 192.0.2.2 --from {place}")
    };
    new.refuses(&init(&"0".repeat(40)), "no backup was found").await?;
    ensure!(new.set_up(&init(key)).await?.contains("as in the backup"));
    until("the job is back, and held", TIMEOUT, async || {
        new.refuses("ekiden job run /mail", "runs no job").await
    })
    .await?;
    new.run(event).await?;
    new.refuses("ekiden offsite backup", "only reads").await?;
    ensure!(new.attempt("ekiden status").await?.1.contains("only rehearses"));
    old.run("ekiden offsite backup").await?;
    new.refuses("ekiden offsite confirm", "may still run").await?;
    ensure!(webhook.accept().is_err(), "the rehearsal has called a webhook");
    new.run("ekiden offsite confirm --force; ekiden offsite backup").await?;
    until("the webhook is called", TIMEOUT, async || {
        new.run(event).await?;
        Ok(webhook.accept()?)
    })
    .await?;

    drop(safe);
    new.refuses("ekiden offsite backup", "has failed").await?;
    until("the failure needs attention", TIMEOUT, async || {
        let (_, status, _) = new.attempt("ekiden status").await?;
        ensure!(status.contains("has a problem with its backups"), "{status}");
        Ok(())
    })
    .await
}
