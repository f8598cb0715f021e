//! `ekiden leave`.
//!
//! Invariant: no volume and no state is deleted. Keys are, but only once a cluster that has them has let the node go.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use host::clock::Clock;
use host::{durable, private};
use http::{Method, StatusCode};
use net::joining::{NodeFolder, Reply};
use net::tls::AUTHORITY_FILE;
use net::tls::authority::AUTHORITY_KEY_FILE;
use tokio::time::{Instant, sleep};
use web::auth::OPERATOR_TOKEN_FILE;
use wire::machines::Service;

use super::journal::Journal;
use super::machine::Machine;
use super::settings::CLUSTER_SECRET;
use super::units::Units;
use super::{print, tell};
use crate::local::containers;

/// Long enough for an election, or for a removed node to stop by itself.
const PATIENCE: Duration = Duration::from_secs(20);
const PAUSE: Duration = Duration::from_millis(250);

pub(super) async fn run(machine: &Machine, is_forced: bool) -> Result<()> {
    let Some(journal) = Journal::read(machine)? else {
        print(
            "Neither `ekiden init` nor `ekiden join` has set this machine up, so there is nothing to undo.",
        );
        return Ok(());
    };
    let (units, joined) = (Units::of(machine).await, machine.joined());
    let is_last = machine.node(Service::Master).masters().is_some_and(|it| it.peers.len() == 1);
    let unconfirmed = Box::pin(depart(machine, &units, is_forced)).await?;
    for &service in &joined {
        units.stop(service).await?;
        let stops_by_itself = !unconfirmed.contains(&service);
        check_stopped(machine, service, if stops_by_itself { PATIENCE } else { Duration::ZERO })
            .await?;
    }
    if joined.contains(&Service::Agent) {
        Box::pin(clear_agent(machine)).await?;
    }
    if joined.contains(&Service::Master) || journal.is_founder {
        put_master_aside(machine, unconfirmed.contains(&Service::Master))?;
    }
    if joined.contains(&Service::Lb) {
        remove_folder(&machine.lb()?.flags.work_dir.join("certificates"))?;
        remove_folder(&machine.data().join("lb"))?;
    }
    let address = journal.address;
    journal.undo(machine)?;
    print("This machine has left its cluster.");
    if !unconfirmed.is_empty() && !is_last {
        print(format_args!(
            "The cluster does not know that yet; run `ekiden machine remove {address}` on a master."
        ));
    }
    Ok(())
}

/// Has the cluster remove each node. Returns those for which that failed.
async fn depart(
    machine: &Machine,
    units: &Units<'_>,
    is_forced: bool,
) -> Result<BTreeSet<Service>> {
    // These take themselves off the cluster's list as they stop, for which they still need their tokens.
    let stops_first = |service: &Service| matches!(service, Service::Lb | Service::Dns);
    for service in machine.joined().into_iter().filter(|it| !units.exist && stops_first(it)) {
        check_stopped(machine, service, Duration::ZERO).await?;
    }
    let mut unconfirmed = BTreeSet::new();
    for service in machine.joined() {
        if stops_first(&service) {
            units.stop(service).await?;
        }
        match sign_off(&machine.node(service), is_forced).await {
            Ok(()) => units.stop(service).await?,
            Err(_) if is_forced => drop(unconfirmed.insert(service)),
            Err(error) => {
                bail!("{error:#}; to leave anyway, add --force")
            }
        }
    }
    Ok(unconfirmed)
}

async fn sign_off(folder: &NodeFolder, is_forced: bool) -> Result<()> {
    let patience = if is_forced { PATIENCE / 5 } else { PATIENCE };
    let (mut failing_since, mut shown) = (None, String::new());
    loop {
        match folder.ask(Method::DELETE, &format!("?force={is_forced}")).await {
            Ok(Reply::Accepted(StatusCode::NO_CONTENT, _) | Reply::Unknown) => return Ok(()),
            Ok(Reply::Accepted(status, body)) => {
                let message = net::client::message(status, &body);
                if message != shown {
                    tell(&message);
                }
                (failing_since, shown) = (None, message);
            }
            Ok(Reply::Refused(reason)) => return Err(anyhow!(reason)),
            Err(_) if failing_since.is_none() => {
                tell("waiting for a master");
                failing_since = Some(Instant::now());
            }
            Err(_) if failing_since.is_some_and(|since| since.elapsed() < patience) => {
                sleep(PAUSE).await
            }
            Err(error) => return Err(error),
        }
    }
}

async fn check_stopped(machine: &Machine, service: Service, patience: Duration) -> Result<()> {
    let (profile, deadline) = (machine.profile(service)?, Instant::now() + patience);
    while profile.is_running().await {
        ensure!(
            Instant::now() < deadline,
            "`ekiden {service}` is still running; stop it, and run this command again"
        );
        sleep(PAUSE).await;
    }
    Ok(())
}

/// Ends what an agent has left running, as it does if it was cut off.
async fn clear_agent(machine: &Machine) -> Result<()> {
    let flags = machine.agent()?.flags;
    containers::kill_commands(&flags.work_dir).await?;
    containers::remove_of_agent(&flags.docker_socket, &flags.work_dir).await?;
    containers::remove_network(&flags.docker_socket, &flags.work_dir).await;
    agent_service::release_subpaths(&flags.work_dir);
    remove_folder(&flags.work_dir.join("secrets"))?;
    put_aside(
        "The agent's sandboxes and volumes are",
        &flags.work_dir,
        private::of_agent(&flags.work_dir),
    )
}

pub(super) fn put_master_aside(machine: &Machine, keeps_keys: bool) -> Result<()> {
    let work_dir = machine.master()?.flags.mesos.work_dir;
    let mut entries = Vec::new();
    if keeps_keys {
        for name in [AUTHORITY_FILE, AUTHORITY_KEY_FILE] {
            let (from, to) = (machine.node(Service::Master).path().join(name), work_dir.join(name));
            if from.exists() && work_dir.exists() {
                fs::copy(from, &to)?;
                entries.push(to);
            }
        }
    } else {
        [CLUSTER_SECRET, OPERATOR_TOKEN_FILE]
            .iter()
            .try_for_each(|it| durable::remove_if_exists(&work_dir.join(it)))?;
    }
    entries.extend(private::of_master(&work_dir));
    put_aside("The master's data is", &work_dir, entries)
}

/// The work directory itself stays where it is, since it may be shared or a mount point.
fn put_aside(what: &str, work_dir: &Path, entries: Vec<PathBuf>) -> Result<()> {
    if entries.is_empty() {
        return Ok(());
    }
    let aside = work_dir.join(format!("left-{}", Clock.wall()).replace(':', "_"));
    fs::create_dir_all(&aside)?;
    for entry in entries {
        let moved = fs::rename(&entry, aside.join(entry.file_name().unwrap_or_default()));
        moved
            .with_context(|| format!("cannot move {} into {}", entry.display(), aside.display()))?;
    }
    print(format_args!("{what} kept in {}.", aside.display()));
    Ok(())
}

fn remove_folder(folder: &Path) -> Result<()> {
    match fs::remove_dir_all(folder) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(()),
        removed => removed.with_context(|| format!("cannot delete {}", folder.display())),
    }
}
