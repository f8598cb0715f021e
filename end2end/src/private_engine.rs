//! A Docker Engine for one test, which the test may stop, kill and start again.
//!
//! The engine runs in its own network namespace, because two engines in one namespace would fight over the `docker0`
//! bridge. The namespace outlives the engine, so any containers that survive an engine restart stay connected. Agents
//! reach the engine through its Unix socket, which works across network namespaces.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Stdio,
    time::Duration,
};

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use tempfile::TempDir;
use tokio::process::{Child, Command};

use crate::{
    containers::{self, Container},
    isolated_machine::IsolatedMachine,
    waiting::until,
};

/// How long an engine may take to answer, or to stop its containers and exit.
const TIMEOUT: Duration = Duration::from_secs(60);

/// A Docker Engine. Dropping it removes its containers, its mounts and its data.
#[derive(Debug)]
pub struct PrivateEngine {
    folder: TempDir,
    /// This process keeps the network namespace alive.
    namespace: Child,
    flags: Vec<String>,
    daemon: Option<Child>,
    /// Where its programs are looked for.
    path: String,
}

impl PrivateEngine {
    /// Starts an isolated Docker Engine with the extra `flags`, and copies `image` into it from the host's engine.
    pub async fn start(flags: &[&str], image: &str) -> Result<Self> {
        let mut unshare = Command::new("unshare");
        Self::start_through(unshare.arg("--net"), flags, image).await
    }

    /// Like [`Self::start`], in the namespace of a machine.
    pub async fn start_on(machine: &IsolatedMachine, image: &str) -> Result<Self> {
        Self::start_through(&mut machine.command("env"), &[], image).await
    }

    /// `entrance` runs its arguments in the engine's namespace.
    async fn start_through(entrance: &mut Command, flags: &[&str], image: &str) -> Result<Self> {
        let namespace = entrance
            .args(["sh", "-c", "ip link set lo up && echo up && exec sleep infinity"])
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .kill_on_drop(true)
            .spawn()
            .context("could not start `unshare`")?;
        let mut engine = Self {
            folder: TempDir::with_prefix("ekiden-own-engine-")?,
            namespace,
            flags: flags.iter().map(|flag| (*flag).to_owned()).collect(),
            daemon: None,
            path: std::env::var("PATH")?,
        };
        engine.wait_for_namespace().await?;
        // Keeps the engine from reading the machine's own `/etc/docker/daemon.json`.
        fs::write(engine.file("daemon.json"), "{}\n")?;
        engine.run().await?;
        engine.copy_image(image).await?;
        Ok(engine)
    }

    /// Starts the engine with its existing data.
    pub async fn run(&mut self) -> Result<()> {
        ensure!(self.daemon.is_none(), "the engine is already running");
        // A killed engine leaves its PID file behind. If another process has reused that PID, the next engine would
        // refuse to start.
        let _may_be_missing = fs::remove_file(self.file("docker.pid"));
        let log = fs::OpenOptions::new().create(true).append(true).open(self.file("log"))?;
        let pid = self.namespace.id().context("the network namespace is gone")?;
        let mut command = Command::new("nsenter");
        command.arg(format!("--net=/proc/{pid}/ns/net")).arg("dockerd").env("PATH", &self.path);
        for (flag, file) in [
            ("--config-file", "daemon.json"),
            ("--data-root", "data"),
            ("--exec-root", "exec"),
            ("--pidfile", "docker.pid"),
        ] {
            command.arg(flag).arg(self.file(file));
        }
        command.args(["--host", &self.host()]).args(&self.flags).stdin(Stdio::null());
        // Without this setting, a swarm would contact a registry for every container, and no registry is reachable
        // here.
        command.env("DOCKER_SERVICE_PREFER_OFFLINE_IMAGE", "1");
        let daemon = command.stdout(log.try_clone()?).stderr(log).kill_on_drop(true).spawn();
        self.daemon = Some(daemon.context("could not start `dockerd`")?);
        until("the engine answers", TIMEOUT, async || self.docker(&["version"]).await.map(drop))
            .await
            .with_context(|| fs::read_to_string(self.file("log")).unwrap_or_default())
    }

    /// Stops the Docker engine with SIGTERM, as a service manager would. The engine's containers stop too, unless it is
    /// configured to keep them alive.
    pub async fn stop(&mut self) -> Result<()> {
        self.signal("-TERM").await
    }

    /// Replaces its `daemon.json`, which it reads at its next start.
    pub fn configure(&self, settings: &Value) -> Result<()> {
        Ok(fs::write(self.file("daemon.json"), settings.to_string())?)
    }

    /// Restarts the engine on its data, with the programs in `folder`.
    pub async fn upgrade(&mut self, folder: &Path) -> Result<()> {
        self.stop().await?;
        self.path = format!("{}:{}", folder.display(), self.path);
        self.run().await
    }

    /// Kills the engine's process and its containerd.
    pub async fn kill(&mut self) -> Result<()> {
        self.signal("-KILL").await?;
        // Remove containerd's PID file. containerd dies with the engine, but its PID exists until the process is
        // reaped. If the file were left, the next engine would read it and wait for that PID to disappear.
        let pid_file = self.file("exec/containerd/containerd.pid");
        let pid = fs::read_to_string(&pid_file)
            .context("could not read the process id of the engine's containerd")?;
        let _may_be_gone = Command::new("kill").args(["-KILL", pid.trim()]).status().await?;
        Ok(fs::remove_file(pid_file)?)
    }

    async fn signal(&mut self, signal: &str) -> Result<()> {
        let mut daemon = self.daemon.take().context("the engine is not running")?;
        let pid = daemon.id().context("the engine has already exited")?.to_string();
        let sent = Command::new("kill").args([signal, &pid]).status().await?;
        ensure!(sent.success(), "could not signal the engine");
        let exit = tokio::time::timeout(TIMEOUT, daemon.wait()).await;
        exit.context("the engine did not exit in time")??;
        Ok(())
    }

    /// Path of the engine's socket for the agents.
    pub fn socket(&self) -> PathBuf {
        self.file("docker.sock")
    }

    /// Runs `docker` with this engine.
    pub async fn docker(&self, args: &[&str]) -> Result<String> {
        let host = self.host();
        let args: Vec<&str> = ["--host", &host].into_iter().chain(args.iter().copied()).collect();
        containers::docker(&args).await
    }

    /// All containers of this engine, including exited ones.
    pub async fn containers(&self) -> Result<Vec<Container>> {
        let ids = self.docker(&["ps", "--all", "--quiet", "--no-trunc"]).await?;
        containers::inspect(&["--host", &self.host()], &ids).await
    }

    /// Copies an image from the machine's own engine.
    pub async fn copy_image(&self, image: &str) -> Result<()> {
        let archive = self.file("image.tar").display().to_string();
        containers::docker(&["save", "--output", &archive, image]).await?;
        self.docker(&["load", "--input", &archive]).await?;
        Ok(fs::remove_file(archive)?)
    }

    async fn wait_for_namespace(&mut self) -> Result<()> {
        use tokio::io::AsyncReadExt as _;
        let mut line = [0; 3];
        let output =
            self.namespace.stdout.as_mut().context("the output of `unshare` is not piped")?;
        output.read_exact(&mut line).await.context("could not create a network namespace")?;
        Ok(())
    }

    fn host(&self) -> String {
        format!("unix://{}", self.socket().display())
    }

    fn file(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }
}

impl Drop for PrivateEngine {
    fn drop(&mut self) {
        // Remove the containers first: an engine with live restore would leave them running. Remove them one at a
        // time, because Docker 20.10 can deadlock when several containers stop at once.
        let script = "docker --host \"$1\" ps --all --quiet \
                      | xargs --no-run-if-empty --max-args=1 docker --host \"$1\" rm --force --volumes";
        let quiet = |command: &mut std::process::Command| {
            let _ = command.stdout(Stdio::null()).stderr(Stdio::null()).status();
        };
        quiet(std::process::Command::new("sh").args(["-c", script, "sh", &self.host()]));
        if let Some(pid) = self.daemon.as_ref().and_then(Child::id) {
            quiet(std::process::Command::new("kill").args(["-TERM", &pid.to_string()]));
            // Wait for the engine to exit, because it unmounts its own mounts as it shuts down.
            let wait = format!(
                "while kill -0 {pid} && ! grep -q 'State:.Z' /proc/{pid}/status; do sleep 0.1; done"
            );
            quiet(std::process::Command::new("timeout").args(["30", "sh", "-c", &wait]));
        }
        let mounts = fs::read_to_string("/proc/mounts").unwrap_or_default();
        let mounts = mounts.lines().rev().filter_map(|line| line.split(' ').nth(1));
        for mount in mounts.filter(|mount| Path::new(mount).starts_with(self.folder.path())) {
            quiet(std::process::Command::new("umount").arg("--lazy").arg(mount));
        }
    }
}
