//! Discovers the other masters when `--zk` names an external ZooKeeper rather than the masters themselves.
//!
//! The result is cached in the work directory, so that ZooKeeper is needed only for the first start.

use std::io::ErrorKind;
use std::path::Path;

use anyhow::{Context as _, anyhow, ensure};
use host::address::Server;
use host::durable;
use net::discovery::{Applicant, Roster, ZooKeeper};
use tokio::sync::watch;
use tokio_util::task::TaskTracker;
use tracing::warn;

use super::address::{Address, ThisMachine};
use super::position::{NOT_LISTED, is_elsewhere, is_own};
use crate::flags::MasterNode;

/// File in the work directory that caches the list of masters.
const FILE: &str = "masters.json";

/// If `--zk` names an external ZooKeeper, fills the topology with the masters that are registered there.
pub(super) async fn discover_peers(
    settings: &mut MasterNode,
    address: &Address,
    waiting_for: watch::Sender<Option<String>>,
) -> anyhow::Result<()> {
    let MasterNode { mesos: flags, topology, .. } = settings;
    let (Some(peer_discovery), Some(url)) = (topology.peer_discovery.take(), &flags.zk) else {
        return Ok(());
    };
    let hosts = url.servers();
    let is_unreachable = peer_discovery.founders > 1
        && address.listen.is_loopback()
        && hosts.iter().any(|host| is_elsewhere(host, &ThisMachine));
    if is_unreachable || hosts.iter().any(|host| is_own(host, address, &ThisMachine)) {
        return peer_discovery.problem.map_or(Ok(()), |problem| Err(anyhow!(problem)));
    }
    let stored = coordination::stored_node(&flags.work_dir);
    let applicant = Applicant {
        address: Server { host: address.hostname.clone(), port: flags.peer_port }.to_string(),
        founders: peer_discovery.founders,
        joins: flags.join,
        has_data: stored.is_some(),
    };
    let file = flags.work_dir.join(FILE);
    let cached = read_cache(&file).with_context(|| format!("cannot read {}", file.display()))?;
    let Roster { founders, mut masters } = match cached {
        Some(roster) => roster,
        None => {
            let zookeeper = ZooKeeper::new(url.clone(), &TaskTracker::new());
            let registered =
                zookeeper.register(&applicant, |reason| report(&waiting_for, reason)).await;
            let problem = peer_discovery.problem.as_deref().unwrap_or(NOT_LISTED);
            let roster = registered.map_err(|error| {
                anyhow!("cannot find the other masters through {url}: {error}. If that URL lists the masters themselves rather than an external ZooKeeper, fix this instead: {problem}")
            })?;
            write_cache(&flags.work_dir, &roster)
                .with_context(|| format!("cannot write {}", file.display()))?;
            roster
        }
    };
    let position =
        masters.iter().position(|master| *master == applicant.address).with_context(|| {
            format!(
                "{} does not list {}; if this master has moved, correct its address there",
                file.display(),
                applicant.address
            )
        })?;
    let number = u8::try_from(position + 1).context("more than 255 masters have registered")?;
    ensure!(
        stored.is_none_or(|stored| stored.0 == u64::from(number)),
        "this machine is registered as master {number}, but its work directory belongs to another master"
    );
    if position < founders {
        masters.truncate(founders);
    } else {
        flags.join = true;
    }
    let servers: Result<Vec<_>, _> =
        masters.iter().map(|it| Server::parse(it, flags.peer_port)).collect();
    topology.masters = (1..=u8::MAX).zip(servers.map_err(anyhow::Error::msg)?).collect();
    topology.myid = Some(number);
    Ok(())
}

fn report(waiting_for: &watch::Sender<Option<String>>, reason: String) {
    if waiting_for.borrow().as_ref() != Some(&reason) {
        warn!("{reason}");
        waiting_for.send_replace(Some(reason));
    }
}

fn read_cache(file: &Path) -> anyhow::Result<Option<Roster>> {
    match std::fs::read(file) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        bytes => Ok(Some(serde_json::from_slice(&bytes?)?)),
    }
}

fn write_cache(work_dir: &Path, roster: &Roster) -> anyhow::Result<()> {
    std::fs::create_dir_all(work_dir)?;
    durable::replace(&work_dir.join(FILE), &serde_json::to_vec(roster)?, durable::SHARED)?;
    Ok(())
}
