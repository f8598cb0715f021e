//! Three machines serve a shop while a balancer restarts, an agent freezes, and the leader's cable is pulled.
//!
//! The masters' time-outs are longer than the journey, so only the machine's silence can explain a replacement.

use std::collections::BTreeSet;

use anyhow::{Context as _, Result, ensure};
use end2end::cluster::STEADY_ELECTION_TIMEOUT;
use end2end::engine_hosts::{TIMEOUT, web};
use end2end::trio::{Trio, address, shop};
use end2end::visitor::now;
use end2end::waiting::until;
use rustix::process::Signal;
use serde_json::{Value, json};

const FLAGS: [(&str, &str); 4] = [
    ("election_timeout", STEADY_ELECTION_TIMEOUT),
    ("agent_ping_timeout", "2mins"),
    ("agent_reregister_timeout", "10mins"),
    ("early_replacement", "true"),
];

#[tokio::test]
async fn visitors_are_served_while_a_balancer_restarts_and_the_leaders_machine_is_lost()
-> Result<()> {
    let mut trio = Trio::start("--encrypt", &FLAGS).await?;
    let status = trio.living().run("ekiden network status").await?;
    ensure!(status.contains("is encrypted"), "{status}");
    let mut writer = web("/writer", 1);
    let folder = trio.desk.machine.path("data").display().to_string();
    writer["container"]["volumes"] =
        json!([{"containerPath": "/data", "hostPath": folder, "mode": "RW"}]);
    (writer["instances"], writer["constraints"]) =
        (json!(3), json!([["hostname", "MAX_PER", "2"]]));
    trio.deploy(json!([shop(), writer])).await?;
    trio.visitor.is_served(50, 3).await?;
    a_balancer_restarts(&mut trio).await.context("the balancer")?;

    let [lost, _] = trio.leaders().await?;
    let (before, writers) = (trio.tasks("shop").await?, ids(&trio.tasks("writer").await?));
    let (gone, staying): (Vec<_>, Vec<_>) =
        before.into_iter().partition(|it| it["host"] == address(lost));
    ensure!(!gone.is_empty(), "the instances are not spread: {staying:?}");
    let frozen = (lost + 1) % 3;
    trio.machines[frozen].host.signal("agent", Signal::STOP)?;
    trio.set_plugged(lost, false).await?;
    let replaced = until("the lost instances are replaced", TIMEOUT, async || {
        let tasks = ids(&trio.tasks("shop").await?);
        ensure!(tasks.len() == 3 && tasks.is_disjoint(&ids(&gone)), "{tasks:?}");
        Ok(tasks)
    });
    let replaced = replaced.await;
    trio.machines[frozen].host.signal("agent", Signal::CONT)?;
    ensure!(replaced?.is_superset(&ids(&staying)), "an instance of a living machine was replaced");
    trio.visitor.is_served(50, 3).await?;
    ensure!(
        ids(&trio.tasks("writer").await?) == writers,
        "an app that writes to its machine was replaced"
    );

    trio.set_plugged(lost, true).await?;
    until("the machine's old instances have been killed", TIMEOUT, async || {
        let running = trio.machines[lost]
            .engine
            .docker(&["ps", "--format", r#"{{.Label "ekiden.task"}}"#])
            .await?;
        ensure!(!running.contains("shop.") && running.contains("writer."), "{running}");
        Ok(())
    })
    .await?;
    trio.is_whole().await?;
    a_silent_machine_is_noticed_on_its_link(&mut trio).await.context("the link")
}

fn ids(tasks: &[Value]) -> BTreeSet<String> {
    tasks.iter().filter_map(|it| it["id"].as_str()).map(str::to_owned).collect()
}

async fn a_balancer_restarts(trio: &mut Trio) -> Result<()> {
    let (front, start) = (trio.front().await?, now());
    for signal in [Signal::TERM, Signal::KILL] {
        let host = &mut trio.machines[front].host;
        let line = host.end("lb", signal).await?;
        trio.visitor.is_served(5, 3).await?;
        host.start(&line)?;
        host.machine.wait_for_log("lb", "taking over the HAProxy").await?;
        host.machine.wait_for_log("lb", "the load balancer is ready").await?;
    }
    trio.visitor.is_served(20, 3).await?;
    let failed = trio.visitor.since(start).into_iter().filter(|it| it.page.is_none()).count();
    // On a very busy machine, `keepalived` may have moved the address, which breaks connections.
    ensure!(failed == 0 || trio.front().await? != front, "{failed} requests were lost");
    Ok(())
}

/// The leader has an open link to this machine. Its removal then takes its key from the others.
async fn a_silent_machine_is_noticed_on_its_link(trio: &mut Trio) -> Result<()> {
    let [leader, _] = trio.leaders().await?;
    let tasks = trio.tasks("shop").await?;
    let has_tasks =
        |it: &usize| *it != leader && tasks.iter().any(|task| task["host"] == address(*it));
    let lost = (0..3).find(has_tasks).context("all instances run beside the leader")?;
    trio.set_plugged(lost, false).await?;
    trio.visitor.is_served(50, 3).await?;
    let tasks = trio.tasks("shop").await?;
    ensure!(tasks.iter().all(|it| it["host"] != address(lost)), "{tasks:?}");

    // `all` would include the other hosts, since `wireguard-go` has its sockets in the file system.
    let peers =
        async || trio.living().run("wg show $(ip link | grep -o 'ekvw[^:]*') endpoints").await;
    ensure!(peers().await?.contains(&address(lost)), "a silent machine must keep its key");
    trio.living().run(&format!("ekiden machine remove {} --force", address(lost))).await?;
    until("the removed machine is locked out", TIMEOUT, async || {
        let peers = peers().await?;
        ensure!(peers.lines().count() == 1 && !peers.contains(&address(lost)), "{peers}");
        Ok(())
    })
    .await
}
