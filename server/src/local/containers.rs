//! Container operations that `ekiden local` uses to simulate a crashed or wiped machine, and `ekiden leave` to clear one.
//!
//! A container is touched only if it has the label of this cluster or of one of this cluster's agents.

use std::io::ErrorKind;
use std::path::Path;
use std::time::Duration;

use agent_core::container::FoundState;
use anyhow::Context as _;
use containerizer::{Caveat, Containerizer as _, Docker, DockerConfig};

use super::data::DataFolder;

/// Label on every container. Its value is the cluster that the container belongs to.
const CLUSTER: &str = "ekiden.cluster";
/// Label on every container. Its value is the random identity of the agent's work directory.
const AGENT_FOLDER: &str = "ekiden.agent-dir";

fn engine(socket: &Path) -> Docker {
    Docker::new(DockerConfig { socket: socket.to_owned(), ..DockerConfig::default() })
}

/// Checks that a Docker Engine answers, and returns a user-facing error if not.
pub(super) async fn check_engine(socket: &Path) -> Result<(), String> {
    if tokio::net::UnixStream::connect(socket)
        .await
        .is_err_and(|it| it.kind() == ErrorKind::PermissionDenied)
    {
        return Err(format!(
            "you may not use the Docker Engine on {}; run `sudo usermod -aG docker $USER`, and log in again",
            socket.display()
        ));
    }
    let docker = engine(socket);
    docker.probe().await.map(|_| ()).map_err(|error| {
        format!(
            "no Docker engine answers on {} ({error}); install and start one (Debian: apt-get install docker.io) or name another with --docker_socket, then start again",
            socket.display()
        )
    })
}

/// What is not supported about the engine.
pub(crate) async fn caveat(socket: &Path) -> Option<Caveat> {
    engine(socket).caveat().await
}

/// Removes the data of all nodes. The engine deletes what its containers have made as root.
pub(super) async fn empty(socket: &Path, data: &DataFolder) -> anyhow::Result<()> {
    if data.empty().is_ok() {
        return Ok(());
    }
    for work_dir in data.agent_work_dirs().iter().filter(|it| !it.is_symlink()) {
        if let Err(error) = engine(socket).empty_folder(work_dir).await {
            tracing::warn!("{error}");
        }
    }
    let folder = data.path().to_string_lossy();
    let folder = shlex::try_quote(&folder)?;
    data.empty().map_err(|error| {
        anyhow::anyhow!("{error:#}; run `sudo rm -r {folder}/agent-*`, and start again")
    })
}

/// Removes every container of the cluster and returns how many there were.
pub(super) async fn remove_all(socket: &Path, cluster: &str) -> anyhow::Result<usize> {
    remove_labelled(socket, CLUSTER, cluster).await
}

/// Removes the containers of the stopped agent in `work_dir`, and returns how many there were.
pub(crate) async fn remove_of_agent(socket: &Path, work_dir: &Path) -> anyhow::Result<usize> {
    match std::fs::read_to_string(work_dir.join("meta/identity")) {
        Ok(identity) if has_engine(socket).await => {
            remove_labelled(socket, AGENT_FOLDER, identity.trim()).await
        }
        Ok(_) | Err(_) => Ok(0),
    }
}

/// Removes what a stopped agent without containers has set up for the cluster's network. The next agent at its address
/// takes over what is left, so a failure is only a warning.
pub(crate) async fn remove_network(socket: &Path, work_dir: &Path) {
    let engine = socket.exists().then(|| engine(socket));
    if let Err(error) = agent_service::remove_network(engine.as_ref(), work_dir).await {
        tracing::warn!("cannot remove the cluster's network from this machine: {error:#}");
    }
}

pub(crate) async fn has_engine(socket: &Path) -> bool {
    matches!(tokio::time::timeout(Duration::from_secs(10), check_engine(socket)).await, Ok(Ok(())))
}

async fn remove_labelled(socket: &Path, label: &str, value: &str) -> anyhow::Result<usize> {
    let docker = engine(socket);
    let found = docker.containers(label, value).await?;
    for container in &found {
        docker.stop(&container.name, Duration::ZERO).await?;
        docker.remove(&container.name).await?;
    }
    Ok(found.len())
}

/// Notes that the tasks of the stopped agent in `work_dir` end with their simulated machine, and not by themselves.
pub(super) fn switch_off(work_dir: &Path) -> anyhow::Result<()> {
    agent_service::simulate_reboot(work_dir)
        .with_context(|| format!("cannot note the end of the machine in {}", work_dir.display()))
}

/// Kills all of the cluster's command tasks. Call this before removing the tasks' folders.
pub(super) async fn end_commands(data: &DataFolder) -> anyhow::Result<()> {
    for work_dir in data.agent_work_dirs() {
        kill_commands(&work_dir).await?;
    }
    Ok(())
}

/// Kills the command tasks of the agent in `work_dir`, and returns how many were killed. The agent must already have
/// exited.
pub(crate) async fn kill_commands(work_dir: &Path) -> anyhow::Result<usize> {
    // There is nothing to kill if the agent was never started or does not run command tasks.
    let Ok(identity) = std::fs::read_to_string(work_dir.join("meta/identity")) else {
        return Ok(0);
    };
    if !work_dir.join("meta/commands").exists() {
        return Ok(0);
    }
    let processes = agent_service::processes(work_dir, identity.trim())?;
    processes
        .kill_all()
        .await
        .with_context(|| format!("cannot kill the commands of the agent in {}", work_dir.display()))
}

/// Simulates a machine crash by killing the containers of the agent in `work_dir`. Returns how many were running.
///
/// The agent's process must already have exited. A container that has been created but not started is removed, because
/// it might still start: the engine may already have received the agent's start request.
pub(super) async fn kill_agent(socket: &Path, work_dir: &Path) -> anyhow::Result<usize> {
    let file = work_dir.join("meta/identity");
    let identity = std::fs::read_to_string(&file)
        .with_context(|| format!("cannot read the agent's identity from {}", file.display()))?;
    let docker = engine(socket);
    let mut killed = 0;
    loop {
        let found = docker.containers(AGENT_FOLDER, identity.trim()).await?;
        let alive: Vec<_> =
            found.into_iter().filter(|found| found.state != FoundState::Exited).collect();
        if alive.is_empty() {
            return Ok(killed);
        }
        killed += alive.iter().filter(|found| found.state == FoundState::Running).count();
        let kills = alive.iter().map(async |found| {
            let ended = match found.state {
                FoundState::Created => docker.remove(&found.name).await,
                FoundState::Running | FoundState::Exited => docker.kill(&found.name).await,
            };
            ended.with_context(|| format!("cannot kill the container {}", found.name))
        });
        futures_util::future::try_join_all(kills).await?;
    }
}
