//! A Debian system with systemd for one test, in which packages are installed and services run as on a real machine.
//!
//! The system is a container that shares the host's network, and its services listen on the test's loopback addresses.
//! Its agents use the host's Docker Engine, which all tests share. That engine resolves paths on the host, so one
//! folder is mounted at the same path inside the container as outside.

use std::{
    path::{Path, PathBuf},
    time::Duration,
};

use anyhow::{Result, ensure};
use tempfile::TempDir;

use crate::{
    containers::{self, CLUSTER_LABEL, Container, docker},
    hosts::Switch,
    network::Network,
    waiting::until,
};

/// Path of the Docker Engine's socket inside the Debian container.
pub const DOCKER_SOCKET: &str = "/srv/docker.sock";

const BOOT_TIMEOUT: Duration = Duration::from_secs(60);

/// A Debian container that acts as a machine. On drop, it is removed along with the containers that its agents started.
#[derive(Debug)]
pub struct DebianMachine {
    name: String,
    network: Network,
    folder: TempDir,
}

impl DebianMachine {
    /// Starts a machine on which nothing is installed yet.
    pub async fn start() -> Result<Self> {
        Self::on_network("host").await
    }

    /// The same in a network namespace of its own, as 192.0.2.`last`.
    pub async fn start_at(switch: &Switch, last: u8) -> Result<Self> {
        let machine = Self::on_network("none").await?;
        let pid = docker(&["inspect", "--format", "{{.State.Pid}}", &machine.name]).await?;
        switch.connect(pid.trim().parse()?, last).await.map(|()| machine)
    }

    async fn on_network(network: &str) -> Result<Self> {
        let image = tokio::task::spawn_blocking(xtask::images::make_debian).await??;
        let folder = TempDir::with_prefix("ekiden-")?;
        let name = folder.path().file_name().unwrap_or_default().to_string_lossy().into_owned();
        let machine = Self { name, network: Network::take()?, folder };
        let shared = format!("{0}:{0}", machine.folder().display());
        let socket = format!("/var/run/docker.sock:{DOCKER_SOCKET}");
        let mut args = vec!["run", "--detach", "--name", &machine.name, "--network", network];
        args.extend(["--volume", &shared, "--volume", &socket]);
        // systemd needs these options to mount file systems and create cgroups.
        args.extend(["--cap-add", "SYS_ADMIN", "--cgroupns", "private"]);
        args.extend(["--security-opt", "seccomp=unconfined"]);
        args.extend(["--security-opt", "apparmor=unconfined"]);
        args.extend(["--tmpfs", "/run", "--tmpfs", "/run/lock", image]);
        docker(&args).await?;
        until("the machine has booted", BOOT_TIMEOUT, async || {
            let state = machine.run("systemctl is-system-running || true").await?;
            ensure!(state.trim() == "running", "its state is `{}`", state.trim());
            Ok(())
        })
        .await?;
        Ok(machine)
    }

    /// Runs a shell script as root and returns its output. Returns an error as soon as a command in the script fails.
    pub async fn run(&self, script: &str) -> Result<String> {
        docker(&["exec", &self.name, "sh", "-ec", script]).await
    }

    /// The network on which the machine's services should listen.
    pub fn network(&self) -> &Network {
        &self.network
    }

    /// The folder that the machine shares with the test.
    pub fn folder(&self) -> &Path {
        self.folder.path()
    }

    /// Work folder for the machine's agent.
    pub fn agent_folder(&self) -> PathBuf {
        self.folder().join("agent-1")
    }

    /// Value of `--cluster_label` for the machine's agent. Tests use it to find the agent's containers.
    pub fn label(&self) -> &str {
        &self.name
    }

    /// The containers of the machine's agent, including exited ones.
    pub async fn containers(&self) -> Result<Vec<Container>> {
        containers::labelled(CLUSTER_LABEL, self.label()).await
    }
}

impl Drop for DebianMachine {
    fn drop(&mut self) {
        let mut remove = std::process::Command::new("docker");
        let _ = remove.args(["rm", "--force", "--volumes", &self.name]).output();
        containers::remove_labelled(CLUSTER_LABEL, self.label());
    }
}
