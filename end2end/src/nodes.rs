//! Runs the nodes of a cluster as separate processes, for flags and failures that `ekiden local` does not support.

use std::{fs, path::PathBuf, process::Stdio};

use anyhow::{Context, Result};
use tempfile::TempDir;
use tokio::process::{Child, Command};

use crate::{
    cluster, commands,
    containers::{self, CLUSTER_LABEL, Container},
    network::Network,
};

/// Addresses, folders and container label of a cluster. Dropping it removes the cluster's containers and commands.
#[derive(Debug)]
pub struct Nodes {
    program: PathBuf,
    network: Network,
    folder: TempDir,
    label: String,
}

impl Nodes {
    /// Reserves a network and a folder without starting anything.
    pub fn prepare() -> Result<Self> {
        let folder = TempDir::with_prefix("ekiden-")?;
        let label = folder
            .path()
            .file_name()
            .context("the temporary folder has no name")?
            .to_string_lossy()
            .into_owned();
        Ok(Self { program: cluster::program()?, network: Network::take()?, folder, label })
    }

    /// Runs another build than the one under test.
    #[must_use]
    pub fn with_program(mut self, program: PathBuf) -> Self {
        self.program = program;
        self
    }

    /// Starts the master with additional arguments. The master stops when the returned handle is dropped.
    pub fn master(&self, extra_args: &[&str]) -> Result<Child> {
        self.start("master", 1, extra_args)
    }

    /// Starts the only agent. It stops when the returned handle is dropped, but its containers keep running.
    pub fn agent(&self) -> Result<Child> {
        let master = format!("--master={}:5050", self.network.address(1));
        self.start("agent", 11, &[&master, &format!("--cluster_label={}", self.label)])
    }

    /// The address in the cluster's network whose last octet is `host`.
    pub fn address(&self, host: u8) -> String {
        self.network.address(host).to_string()
    }

    /// Starts the `ekiden` subcommand named by `role`. The process listens on an address in the cluster's network, and
    /// `host` is the last octet of that address.
    pub fn start(&self, role: &str, host: u8, extra_args: &[&str]) -> Result<Child> {
        let log = fs::OpenOptions::new().create(true).append(true).open(self.log_path(role))?;
        Command::new(&self.program)
            .arg(role)
            .arg(format!("--ip={}", self.network.address(host)))
            .args((role != "dns").then(|| format!("--work_dir={}", self.work_dir(role).display())))
            .arg("--follow_stdin")
            .args(extra_args)
            // Keeps the node from reading the configuration in the machine's own `/etc`.
            .env("EKIDEN_CONFIG_ROOT", self.folder.path())
            .stdin(Stdio::piped())
            .stdout(log.try_clone()?)
            .stderr(log)
            .kill_on_drop(true)
            .spawn()
            .with_context(|| format!("could not start the {role}"))
    }

    /// URL of `path` on the master, port 5050.
    pub fn mesos(&self, path: &str) -> String {
        format!("http://{}:5050{path}", self.network.address(1))
    }

    /// URL of `path` on Marathon, port 8080.
    pub fn marathon(&self, path: &str) -> String {
        format!("http://{}:8080{path}", self.network.address(1))
    }

    /// Work folder of `master` or `agent`.
    pub fn work_dir(&self, role: &str) -> PathBuf {
        self.folder.path().join(role)
    }

    /// Log of `master` or `agent`, including earlier runs.
    pub fn log(&self, role: &str) -> String {
        fs::read_to_string(self.log_path(role)).unwrap_or_default()
    }

    fn log_path(&self, role: &str) -> PathBuf {
        self.folder.path().join(format!("{role}.log"))
    }

    /// The cluster's containers, including exited ones, as reported by the Docker Engine.
    pub async fn containers(&self) -> Result<Vec<Container>> {
        containers::labelled(CLUSTER_LABEL, &self.label).await
    }
}

impl Drop for Nodes {
    fn drop(&mut self) {
        commands::end_all(self.folder.path());
        containers::remove_labelled(CLUSTER_LABEL, &self.label);
    }
}
