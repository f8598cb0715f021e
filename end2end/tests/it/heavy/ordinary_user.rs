//! The README's start, for a user who is not root.

use std::fs;

use anyhow::{Result, ensure};
use end2end::engine_hosts::{EngineHost, IMAGE, Marathon, TIMEOUT};
use end2end::hosts::Switch;
use end2end::waiting::until;
use serde_json::json;

/// Starts a fresh cluster as `nobody` with one more group, and returns what that prints.
async fn start(machine: &mut EngineHost, group: u32) -> Result<String> {
    machine.host.start(&format!(
        "DOCKER_HOST=unix://{} MESOS_ELECTION_TIMEOUT={} setpriv --reuid=65534 --regid=65534 --groups={group} home/ekiden local --data=home/local --fresh",
        machine.engine.socket().display(),
        end2end::cluster::STEADY_ELECTION_TIMEOUT,
    ))?;
    until("the cluster has started", TIMEOUT, async || {
        let printed = fs::read_to_string(machine.host.machine.path("--fresh.log"))?;
        ensure!(printed.contains("Ctrl-C"), "{printed}");
        Ok(printed)
    })
    .await
}

#[tokio::test]
async fn a_member_of_the_engines_group_runs_containers_and_is_told_what_needs_root() -> Result<()> {
    let switch = Switch::start().await?;
    let mut machine = EngineHost::start(&switch, 1).await?;
    let socket = machine.engine.socket().display().to_string();
    let home = "mkdir home; chown 65534 home; cp $(command -v ekiden) home";
    machine
        .host
        .run(&format!("{home}; chmod 755 . $(dirname {socket}); chgrp 4242 {socket}"))
        .await?;

    let printed = start(&mut machine, 4242).await?;
    ensure!(printed.contains("need root") && printed.contains("sudo /"), "{printed}");
    let volumes = json!([{"containerPath": "data", "persistent": {"size": 10}, "mode": "RW"},
        {"containerPath": "/data", "hostPath": "data", "mode": "RW"}]);
    let mut app = json!({"id": "db", "cmd": "mkdir -p /data/base; touch /data/base/1; exec sleep 600", "taskKillGracePeriodSeconds": 1,
        "container": {"docker": {"image": IMAGE}, "volumes": volumes}});
    for (files, listed) in [(json!({"/data/conf": "a"}), "[base conf]"), (json!({}), "[base]")] {
        app["configFiles"] = files;
        Marathon(&machine.host, "127.0.0.1").deploy(json!([app])).await?;
        machine.sees("db", "echo [$(ls /data)]", listed).await?;
    }
    machine.host.write(
        "compose.yaml",
        &format!("services: {{a: {{image: {IMAGE}, command: sleep 600}}}}"),
    )?;
    let (is_done, _, notes) =
        machine.host.attempt("ekiden deploy -p shop --timeout 60s compose.yaml").await?;
    ensure!(!is_done && notes.contains("sudo ekiden local"), "{notes}");

    machine.host.stop("--fresh").await?;
    start(&mut machine, 4242).await?;
    ensure!(
        machine.host.run("find home -name base").await?.is_empty(),
        "the volume is still there"
    );

    machine.host.stop("--fresh").await?;
    let printed = start(&mut machine, 4243).await?;
    ensure!(printed.contains("sudo usermod -aG docker"), "{printed}");
    machine.host.stop("--fresh").await
}
