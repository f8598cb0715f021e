//! Measures the memory use of fresh servers, with a small tree and with a large one. Also measures how the growing tree
//! affects Mesos and Marathon.

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Context, Result};
use end2end::plain_http::request;
use end2end::waiting::until;
use end2end::zookeeper::{Kind, Servers};
use serde_json::json;
use tokio::task::{JoinHandle, spawn_blocking};
use tokio::time::{Instant, sleep, timeout};

use super::connection::{BODY, Connection, EPOCH, MAX_TIMEOUT_MS, TIMEOUT, int};
use super::generator::{Generator, INITIAL_NODES, Load, Operation};
use super::{Goal, packets, verdict, with_servers};
use crate::machine;

const SMALL: usize = 10_000;
const LARGE: usize = 1_000_000;
/// Number of znodes to create per batch. Several sessions share the work of a batch. A session that finishes early
/// sends nothing until the other sessions have finished too. Batches must therefore be small enough that the idle
/// session does not expire.
const STEP: usize = 90_000;
const PAUSE_BETWEEN_WRITES: Duration = Duration::from_millis(20);

pub(super) async fn tables() -> Result<String> {
    let mut memory = "| PSS per server | servers | Ekiden | ZooKeeper | ratio | goal |\n|---|--:|--:|--:|--:|---|\n".to_owned();
    let mut platform = String::from(
        "| Ekiden | servers | time | slowest Marathon write | failed writes | goal: same leaders |\n|---|--:|--:|--:|--:|---|\n",
    );
    for count in [1, 3] {
        let (ours, cells) = with_servers(Kind::Ekiden, count, measure_ekiden).await?;
        let apache = with_servers(Kind::Apache, count, measure_apache).await?;
        platform += &format!("| growing to {LARGE} nodes | {count} | {cells} |\n");
        for (index, (nodes, goal)) in [(SMALL, 0.2), (LARGE, 1.0)].into_iter().enumerate() {
            let ours = ours[index];
            let comparison = match apache.get(index) {
                Some(apache) => {
                    format!("{apache:.0} MiB | {}", Goal::AtMost(goal).cells(ours / apache))
                }
                None => "not measured | |".to_owned(),
            };
            memory += &format!("| {nodes} nodes | {count} | {ours:.0} MiB | {comparison} |\n");
        }
    }
    Ok(format!("{memory}\n{platform}"))
}

/// Apache's memory use in MiB for each tree size.
async fn measure_apache(servers: &Servers) -> Result<Vec<f64>> {
    let generator = create_small_tree(servers.addresses()).await??;
    let mut sizes = vec![mean_mib(servers)?];
    // Measure the large tree only with a single server: filling three JVMs on a small machine would take minutes.
    if servers.addresses().len() == 1 {
        grow_tree(generator).await??;
        sizes.push(mean_mib(servers)?);
    }
    Ok(sizes)
}

/// Returns Ekiden's memory use for each tree size. Also returns a string of cells for the results table. Those cells
/// show how Mesos and Marathon were affected while the tree was growing.
async fn measure_ekiden(servers: &Servers) -> Result<([f64; 2], String)> {
    let generator = create_small_tree(servers.addresses()).await??;
    let small = mean_mib(servers)?;
    for address in servers.addresses() {
        until("Marathon accepts writes", TIMEOUT, async || write_app(address, 0).await).await?;
    }
    let leaders_before = leaders(servers.address(0))?;
    let (start, growing) = (Instant::now(), grow_tree(generator));
    let (mut writes, mut failed, mut slowest) = (0, 0, Duration::ZERO);
    for address in servers.addresses().into_iter().cycle().take_while(|_| !growing.is_finished()) {
        let sent = Instant::now();
        writes += 1;
        failed += usize::from(write_app(address, writes).await.is_err());
        slowest = slowest.max(sent.elapsed());
        sleep(PAUSE_BETWEEN_WRITES).await;
    }
    growing.await??;
    let cells = format!(
        "{:.1} s | {} ms | {failed} of {writes} | {}",
        start.elapsed().as_secs_f64(),
        slowest.as_millis(),
        verdict(leaders(servers.address(0))? == leaders_before)
    );
    Ok(([small, mean_mib(servers)?], cells))
}

fn create_small_tree(addresses: Vec<SocketAddr>) -> JoinHandle<Result<Generator>> {
    spawn_blocking(move || {
        let generator = Generator::connect(&addresses)?;
        generator.run(Load::exactly(SMALL - INITIAL_NODES, Operation::Create))?;
        Ok(generator)
    })
}

fn grow_tree(generator: Generator) -> JoinHandle<Result<()>> {
    spawn_blocking(move || {
        for nodes in (SMALL..LARGE).step_by(STEP) {
            generator.run(Load::exactly(STEP.min(LARGE - nodes), Operation::Create))?;
        }
        Ok(())
    })
}

fn mean_mib(servers: &Servers) -> Result<f64> {
    let pids = servers.pids();
    Ok(pids.iter().map(machine::pss_mib).sum::<Result<f64>>()? / pids.len() as f64)
}

/// Stores a new version of an app through the Marathon on the same host as `server`.
async fn write_app(server: SocketAddr, version: usize) -> Result<()> {
    let marathon = SocketAddr::new(server.ip(), 8080).to_string();
    let app = json!({"cmd": format!("echo {version}"), "instances": 0}).to_string();
    timeout(TIMEOUT, request(&marathon, "PUT", "/v2/apps/writes?force=true", &app)).await?.map(drop)
}

/// Returns the raft epoch and the names of the Mesos and Marathon election znodes. Comparing two results reveals any
/// election in between, even if the same master won again.
fn leaders(server: SocketAddr) -> Result<[(i32, Vec<u8>); 2]> {
    let connection = Connection::open(server, MAX_TIMEOUT_MS)?;
    let list = |path: &str| {
        let reply = connection.call(&packets::children(path));
        reply
            .map(|reply| (int(&reply, EPOCH), reply[BODY..].to_vec()))
            .with_context(|| format!("could not list {path}"))
    };
    Ok([list("/mesos")?, list("/marathon/leader-curator")?])
}
