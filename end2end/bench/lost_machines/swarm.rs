//! The same losses for a Docker Swarm of three managers on the same hosts. Its routing mesh needs IPVS, which the kernel may
//! lack, so only the time until a replacement is compared.

use anyhow::{Context as _, Result, ensure};
use end2end::engine_hosts::{IMAGE, TIMEOUT};
use end2end::trio::{Trio, address};
use end2end::waiting::until;
use host::clock::Clock;
use model::Timestamp;
use serde_json::Value;

use crate::engine::Engine;

/// Seconds from the cut until Swarm has created a new task: for machines that did not lead, and for those that did. None counts
/// as more than [`TIMEOUT`].
pub(super) async fn replacements(trio: &mut Trio, rounds: usize) -> Result<[Vec<f64>; 2]> {
    docker(trio, 0, &format!("swarm init --advertise-addr {} --data-path-port 4790", address(0)))
        .await?;
    let token = docker(trio, 0, "swarm join-token --quiet manager").await?;
    for machine in 1..3 {
        docker(trio, machine, &format!("swarm join --token {} {}", token.trim(), address(0)))
            .await?;
    }
    let mut samples = [Vec::new(), Vec::new()];
    for round in 0..2 * rounds {
        let leader = until("the swarm is whole", TIMEOUT, async || leader(trio).await).await?;
        let lost = if round % 2 == 1 { leader } else { (leader + 1 + round / 2 % 2) % 3 };
        samples[round % 2].push(lose(trio, lost).await?);
    }
    for machine in 0..3 {
        docker(trio, machine, "swarm leave --force").await?;
    }
    Ok(samples)
}

async fn docker(trio: &Trio, machine: usize, line: &str) -> Result<String> {
    trio.machines[machine].engine.docker(&Vec::from_iter(line.split(' '))).await
}

async fn list(trio: &Trio, machine: usize, path: &str) -> Result<Vec<Value>> {
    let engine = Engine::new(&trio.machines[machine].engine.socket());
    Ok(serde_json::from_value(engine.call("GET", path, &Value::Null).await?)?)
}

async fn leader(trio: &Trio) -> Result<usize> {
    // Each manager must have caught up, or the loss of another would end the quorum.
    for machine in 1..3 {
        list(trio, machine, "/nodes").await?;
    }
    let nodes = list(trio, 0, "/nodes").await?;
    let is_up = |it: &Value| {
        it["Status"]["State"] == "ready" && it["ManagerStatus"]["Reachability"] == "reachable"
    };
    ensure!(nodes.len() == 3 && nodes.iter().all(is_up), "{nodes:?}");
    let leader = nodes.iter().map(|it| &it["ManagerStatus"]).find(|it| it["Leader"] == true);
    let leads = |machine: &usize| {
        leader.is_some_and(|it| it["Addr"] == format!("{}:2377", address(*machine)))
    };
    (0..3).find(leads).context("the swarm has no leader")
}

async fn lose(trio: &mut Trio, lost: usize) -> Result<f64> {
    let (living, name) = ((lost + 1) % 3, format!("shop{}", Clock.wall().as_millis()));
    let options = "--detach --replicas 3 --network host --stop-grace-period 1s --no-resolve-image";
    docker(trio, living, &format!("service create {options} --name {name} {IMAGE} sleep 1000"))
        .await?;
    let path = format!("/tasks?filters=%7B%22service%22:%5B%22{name}%22%5D%7D");
    until("the service runs on every machine", TIMEOUT, async || {
        let tasks = list(trio, living, &path).await?;
        let running = tasks.iter().filter(|it| it["Status"]["State"] == "running");
        let nodes =
            std::collections::BTreeSet::from_iter(running.filter_map(|it| it["NodeID"].as_str()));
        ensure!(nodes.len() == 3, "{tasks:?}");
        Ok(())
    })
    .await?;
    let cut = Clock.wall();
    trio.set_plugged(lost, false).await?;
    let created = until("Swarm has replaced the task", TIMEOUT, async || {
        let tasks = list(trio, living, &path).await?;
        let times = tasks.iter().filter_map(|it| Timestamp::parse(it["CreatedAt"].as_str()?).ok());
        times.filter(|it| *it > cut).min().context("there is no new task")
    });
    // Now and then Swarm takes longer, which must not cost the other rounds.
    let seconds = created
        .await
        .map_or(TIMEOUT.as_secs_f64(), |it| (it.as_millis() - cut.as_millis()) as f64 / 1e3);
    trio.set_plugged(lost, true).await?;
    let remove = async || docker(trio, living, &format!("service rm {name}")).await;
    until("the service is removed", TIMEOUT, remove).await?;
    Ok(seconds)
}
