//! Other people's drivers that speak libprocess, unmodified: those of mesos-go, and Apache's own in C++.

use anyhow::{Context as _, Result};
use end2end::clients;
use end2end::stage::Stage;
use tokio::process::Command;

const LOGIN: [&str; 2] = ["legacy", "open-sesame"];

async fn stage() -> Result<Stage> {
    let credentials = LOGIN.join(" ");
    let variables =
        [("MESOS_CREDENTIALS", &*credentials), ("MESOS_TRUST_LIBPROCESS_EXECUTORS", "true")];
    Stage::start(&[], &variables).await
}

#[tokio::test]
async fn both_drivers_of_mesos_go_work_without_and_with_accounts_through_restarts() -> Result<()> {
    let program = clients::mesos_go().await?;
    let mut stage = stage().await?;
    let outcome = async {
        for login in [&[][..], &LOGIN] {
            stage.play(Command::new(&program).arg(stage.zk()).args(login)).await?;
            stage.see_every_framework_end().await?;
        }
        anyhow::Ok(())
    };
    Box::pin(outcome).await.with_context(|| stage.cluster.logs())
}

#[cfg(target_arch = "x86_64")]
#[tokio::test]
async fn apaches_driver_logs_in_acknowledges_explicitly_and_fails_over() -> Result<()> {
    let python = clients::python_with("apache_driver").await?;
    let executor = format!("exec '{}' executor", clients::mesos_go().await?.display());
    let mut stage = stage().await?;
    let mut scheduler = Command::new(&python);
    scheduler.arg(clients::file("apache_driver_journey.py")?);
    scheduler.arg(stage.zk()).args(LOGIN).arg(executor);
    let libraries = python.ancestors().nth(2).context("no environment")?.join("lib");
    scheduler.env("LD_LIBRARY_PATH", libraries).env("LIBPROCESS_IP", "127.0.0.1");
    Box::pin(stage.play(&mut scheduler)).await.with_context(|| stage.cluster.logs())
}
