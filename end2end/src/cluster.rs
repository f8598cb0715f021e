//! A cluster for one test, started the way a user starts it.

use std::{
    env, fs,
    os::fd::OwnedFd,
    path::{Path, PathBuf},
    process::Stdio,
    time::Duration,
};

use anyhow::{Context, Result, bail, ensure};
use rustix::{
    event::{PollFd, PollFlags, Timespec, poll},
    io::retry_on_intr,
    process::{Pid, PidfdFlags, Signal, pidfd_open, pidfd_send_signal},
};
use serde_json::Value;
use tempfile::TempDir;
use tokio::process::{Child, Command};
use xtask::{
    Workspace,
    up::{self, Options, Profile},
};

use crate::{
    commands,
    containers::{self, CLUSTER_LABEL, Container},
    curl::{self, Reply},
    hosts_file::HostsFile,
    network::Network,
    waiting::until,
};

/// How long to wait for Mesos and Marathon to respond and for all agents to register.
const START_TIMEOUT: Duration = Duration::from_secs(60);
/// How long a node may take to exit when its cluster is dropped.
const EXIT_TIMEOUT: Timespec = Timespec { tv_sec: 5, tv_nsec: 0 };
/// Other tests can keep a leader from the processor or the disk for longer than the default of `--election_timeout`.
pub const STEADY_ELECTION_TIMEOUT: &str = "2secs";

/// A running cluster; dropping it stops its processes and removes its containers.
#[derive(Debug)]
pub struct Cluster {
    program: PathBuf,
    options: Options,
    extra_args: Vec<String>,
    variables: Vec<(String, String)>,
    network: Network,
    data: TempDir,
    hosts: Option<HostsFile>,
    process: Option<Child>,
}

impl Cluster {
    /// Starts a master and `agents` agents on their own network and in their own data folder.
    pub async fn start(agents: u8) -> Result<Self> {
        Self::start_with(agents, &[]).await
    }

    /// Like [`Self::start`], with more arguments for `ekiden local`.
    pub async fn start_with(agents: u8, extra_args: &[&str]) -> Result<Self> {
        let mut cluster = Self::prepare(agents, extra_args)?;
        cluster.run().await?;
        Ok(cluster)
    }

    /// Like [`Self::start_with`], but does not start the cluster yet.
    pub fn prepare(agents: u8, extra_args: &[&str]) -> Result<Self> {
        let (network, data) = (Network::take()?, TempDir::with_prefix("ekiden-")?);
        let mut cluster = Self::with_data(data, network, agents)?;
        cluster.extra_args = extra_args.iter().map(|arg| (*arg).to_owned()).collect();
        Ok(cluster)
    }

    /// Prepares a cluster from an existing data folder without starting it. `network` must be the network on which the
    /// data was created.
    pub fn with_data(data: TempDir, network: Network, agents: u8) -> Result<Self> {
        let options = Options {
            agents,
            fresh: false,
            data: Some(data.path().to_path_buf()),
            net: network.start(),
            ..Options::default()
        };
        Ok(Self {
            program: program()?,
            options,
            extra_args: Vec::new(),
            variables: Vec::new(),
            network,
            data,
            hosts: None,
            process: None,
        })
    }

    /// Sets the number of masters for the next start.
    pub fn set_masters(&mut self, masters: u8) {
        self.options.masters = Some(masters);
    }

    /// Has the next start use three masters, whose leader changes only when the test takes it away.
    pub fn set_steady_masters(&mut self) {
        self.set_masters(3);
        self.set("MESOS_ELECTION_TIMEOUT", STEADY_ELECTION_TIMEOUT);
    }

    /// Sets an environment variable that takes effect the next time the cluster starts. This can be used to pass a flag
    /// to the agents, for example.
    pub fn set(&mut self, name: &str, value: &str) {
        self.variables.push((name.to_owned(), value.to_owned()));
    }

    /// Maps a host name to the master in a private hosts file. The mapping takes effect at the cluster's next start.
    pub fn name_master(&mut self, name: &str) -> Result<()> {
        self.name_hosts(&[(name, 1)])
    }

    /// The same for any addresses of the cluster's network, given by their last octets.
    pub fn name_hosts(&mut self, names: &[(&str, u8)]) -> Result<()> {
        let entries = names.iter().map(|(name, last)| (*name, self.network.address(*last).into()));
        self.hosts = Some(HostsFile::new(&Vec::from_iter(entries))?);
        Ok(())
    }

    /// The cluster's own hosts file, if it has one.
    pub fn hosts(&self) -> Option<&HostsFile> {
        self.hosts.as_ref()
    }

    /// Replaces the binary under test, taking effect at the next start.
    pub fn start_from(&mut self, program: PathBuf) {
        self.program = program;
    }

    /// The command that starts the cluster.
    pub fn command(&self) -> Result<Command> {
        let command = up::command(&Workspace::locate()?, &self.program, &self.options);
        let command = if let Some(hosts) = &self.hosts { hosts.wrap(&command) } else { command };
        let mut command = Command::from(command);
        command.args(&self.extra_args).envs(self.variables.iter().cloned());
        Ok(command)
    }

    /// Starts the cluster with its existing data and waits until it is ready.
    pub async fn run(&mut self) -> Result<()> {
        ensure!(self.process.is_none(), "the cluster is already running");
        let log = fs::OpenOptions::new().create(true).append(true).open(self.log())?;
        let starts = self.printed().matches("Ctrl-C").count();
        let mut command = self.command()?;
        // With `--follow_stdin`, the cluster shuts down when its standard input closes. The pipe closes when the test
        // process exits, so the cluster stops even if the test crashes.
        command.arg("--follow_stdin").stdin(Stdio::piped());
        command.stdout(log.try_clone()?).stderr(log).process_group(0);
        self.process = Some(
            command
                .spawn()
                .with_context(|| format!("could not start {}", self.program.display()))?,
        );
        let agents = usize::from(self.options.agents);
        let ready = until("the cluster answers", START_TIMEOUT, async || {
            if let Some(process) = self.process.as_mut()
                && let Some(exit) = process.try_wait()?
            {
                // Return the exit status as `Ok`, because `until` would retry on an error.
                return Ok(Some(exit));
            }
            if self.extra_args.iter().any(|arg| arg == "--tls") {
                // With TLS, querying the nodes needs certificates, so wait for `ekiden local` to report readiness
                // instead.
                ensure!(
                    self.printed().matches("Ctrl-C").count() > starts,
                    "the cluster is not ready"
                );
                return Ok(None);
            }
            let is_single =
                self.options.masters.is_none() && !self.data().join("master-2").exists();
            ensure!(
                is_single || self.printed().matches("Ctrl-C").count() > starts,
                "not all masters are ready"
            );
            let slaves = curl::get_from_leader(&self.master("/slaves")).await?;
            if slaves.status == 401 && self.printed().matches("Ctrl-C").count() > starts {
                // The cluster has accounts, and `ekiden local` has seen its agents.
                return Ok(None);
            }
            let slaves = slaves.expect(200)?;
            let active = slaves["slaves"]
                .as_array()
                .map_or(0, |slaves| slaves.iter().filter(|slave| slave["active"] == true).count());
            ensure!(active == agents, "{active} of {agents} agents are active");
            let ping = curl::get(&self.marathon("/ping")).await?;
            ensure!(ping.status == 200, "/ping returned {}", ping.status);
            Ok(None)
        });
        if let Some(exit) = ready.await.with_context(|| self.logs())? {
            bail!("`ekiden local` exited ({exit})\n{}", self.logs());
        }
        Ok(())
    }

    /// Starts the cluster with `--fresh`.
    pub async fn run_fresh(&mut self) -> Result<()> {
        self.options.fresh = true;
        let outcome = self.run().await;
        self.options.fresh = false;
        outcome
    }

    /// Stops all processes, as Ctrl-C would. Data and containers remain.
    pub async fn stop(&mut self) -> Result<()> {
        let Some(mut process) = self.process.take() else { return Ok(()) };
        let pid = process.id().context("the cluster has already exited")?;
        let signalled = Command::new("kill").args(["-INT", &pid.to_string()]).status().await?;
        ensure!(signalled.success(), "could not signal the cluster");
        let exit = tokio::time::timeout(Duration::from_secs(30), process.wait()).await;
        ensure!(
            exit.context("the cluster did not stop within 30 s")??.success(),
            "the cluster exited with a failure"
        );
        Ok(())
    }

    /// Runs `ekiden local ACTION NODE`, where `action` is `kill`, `stop` or `start`.
    pub async fn control(&self, action: &str, node: &str) -> Result<String> {
        self.ekiden(&["local", action, node, "--data"]).await
    }

    /// Runs `ekiden` with the arguments `args` on this cluster's data folder, and returns its output.
    async fn ekiden(&self, args: &[&str]) -> Result<String> {
        let mut command = Command::new(&self.program);
        command.args(args).arg(self.data.path()).stdin(Stdio::null());
        let output = command.output().await?;
        let text = String::from_utf8_lossy_owned(output.stdout)
            + String::from_utf8_lossy(&output.stderr).as_ref();
        ensure!(output.status.success(), "`ekiden {}`: {text}", args.join(" "));
        Ok(text)
    }

    /// Runs `ekiden local kill NODE --process_only`, which sends SIGKILL only to the node's own process.
    pub async fn kill_process(&self, node: &str) -> Result<String> {
        self.ekiden(&["local", "kill", node, "--process_only", "--data"]).await
    }

    /// Runs a command of `ekiden` that manages a cluster, such as `volume list`, and returns its output.
    pub async fn manage(&self, args: &[&str]) -> Result<String> {
        let mut command = Command::new(&self.program);
        let (own, of_task) = args.split_at(args.iter().take_while(|it| **it != "--").count());
        command.args(own).arg(format!("--master={}:5050", self.network.address(1))).args(of_task);
        let output = command.stdin(Stdio::null()).kill_on_drop(true).output().await?;
        ensure!(
            output.status.success(),
            "`ekiden {}`: {}",
            args.join(" "),
            String::from_utf8_lossy(&output.stderr)
        );
        Ok(String::from_utf8(output.stdout)?)
    }

    /// Replaces the data of the only master with a backup, as the manual says.
    pub async fn restore_master(&self, backup: &Path) -> Result<()> {
        self.control("kill", "master-1").await?;
        let folder = self.empty_work_dir("master-1", &["cluster_secret", "backups"])?;
        let mut restore = Command::new(&self.program);
        let output =
            restore.arg("restore").arg(backup).arg("--work_dir").arg(folder).output().await?;
        ensure!(output.status.success(), "{output:?}");
        self.control("start", "master-1").await.map(drop)
    }

    /// Deletes all but `except` in the work directory of a stopped node, and returns its path.
    pub fn empty_work_dir(&self, node: &str, except: &[&str]) -> Result<PathBuf> {
        let folder = self.data().join(node);
        for entry in fs::read_dir(&folder)? {
            let path = entry?.path();
            if !except.iter().any(|it| path.ends_with(it)) {
                fs::remove_file(&path).or_else(|_| fs::remove_dir_all(&path))?;
            }
        }
        Ok(folder)
    }

    /// The process id of a node that is running.
    pub fn pid_of(&self, node: &str) -> Result<u32> {
        let flag = format!("--work_dir={}\0", self.data().join(node).display());
        let is_node = |pid: &u32| {
            fs::read_to_string(format!("/proc/{pid}/cmdline")).is_ok_and(|it| it.contains(&flag))
        };
        self.nodes()?.into_iter().find(is_node).with_context(|| format!("{node} is not running"))
    }

    /// Sends a signal to a node's own process.
    pub fn signal(&self, node: &str, signal: Signal) -> Result<()> {
        Ok(pidfd_send_signal(open_process(self.pid_of(node)?).context("it has ended")?, signal)?)
    }

    /// The cluster's network.
    pub fn network(&self) -> &Network {
        &self.network
    }

    /// URL of `path` on the master, port 5050.
    pub fn master(&self, path: &str) -> String {
        format!("http://{}:5050{path}", self.network.address(1))
    }

    /// URL of `path` on Marathon, port 8080.
    pub fn marathon(&self, path: &str) -> String {
        format!("http://{}:8080{path}", self.network.address(1))
    }

    /// Address of agent `number`, counted from 1.
    pub fn agent_host(&self, number: u8) -> String {
        self.network.address(10 + number).to_string()
    }

    /// Process ids of the cluster's nodes.
    pub fn nodes(&self) -> Result<Vec<u32>> {
        let local =
            self.process.as_ref().and_then(Child::id).context("the cluster is not running")?;
        let file = format!("/proc/{local}/task/{local}/children");
        let children =
            fs::read_to_string(&file).with_context(|| format!("could not read {file}"))?;
        Ok(children.split_whitespace().filter_map(|pid| pid.parse().ok()).collect())
    }

    /// The path of `libmesos.so` that the cluster prints.
    pub fn libmesos(&self) -> PathBuf {
        self.data().join("libmesos.so")
    }

    /// The cluster's data folder.
    pub fn data(&self) -> &Path {
        self.data.path()
    }

    /// The cluster's id, which its containers carry as a label.
    pub fn id(&self) -> Result<String> {
        let file = self.data.path().join("cluster-id");
        let id = fs::read_to_string(&file)
            .with_context(|| format!("could not read {}", file.display()))?;
        Ok(id.trim().to_owned())
    }

    /// The cluster's containers, including exited ones, as reported by the Docker Engine.
    pub async fn containers(&self) -> Result<Vec<Container>> {
        containers::labelled(CLUSTER_LABEL, &self.id()?).await
    }

    /// The cluster's running containers of an image.
    pub async fn running(&self, image: &str) -> Result<Vec<Container>> {
        let all = self.containers().await?;
        Ok(all
            .into_iter()
            .filter(|container| container.image() == image && container.state() == "running")
            .collect())
    }

    /// Posts an app with the `curl` command from the guide.
    pub async fn post(&self, file: &Path) -> Result<Reply> {
        let data = format!("@{}", file.display());
        curl::curl(&[
            "-X",
            "POST",
            &self.marathon("/v2/apps"),
            "-d",
            &data,
            "-H",
            "Content-type: application/json",
        ])
        .await
    }

    /// Returns the app, which must exist.
    pub async fn app(&self, id: &str) -> Result<Value> {
        Ok(curl::get(&self.marathon(&format!("/v2/apps/{id}"))).await?.expect(200)?["app"].take())
    }

    /// Waits until the app runs `instances` instances and has no deployment; returns the app.
    pub async fn settled(&self, id: &str, instances: u64) -> Result<Value> {
        let what = format!("{instances} instances of `{id}` run");
        let settled = until(&what, Duration::from_secs(180), async || {
            let app = self.app(id).await?;
            let (running, deployments) = (&app["tasksRunning"], &app["deployments"]);
            let is_idle = deployments.as_array().is_some_and(Vec::is_empty);
            ensure!(
                running == instances && is_idle,
                "{running} instances are running, deployments: {deployments}"
            );
            Ok(app)
        });
        settled.await.with_context(|| self.logs())
    }

    /// Waits until there is no deployment.
    pub async fn idle(&self) -> Result<()> {
        let idle = until("no deployment runs", Duration::from_secs(60), async || {
            let deployments = curl::get(&self.marathon("/v2/deployments")).await?.expect(200)?;
            ensure!(deployments == serde_json::json!([]), "{deployments}");
            Ok(())
        });
        idle.await.with_context(|| self.logs())
    }

    /// The output of `ekiden local`.
    pub fn printed(&self) -> String {
        fs::read_to_string(self.log()).unwrap_or_default()
    }

    fn log(&self) -> PathBuf {
        self.data.path().join("local.log")
    }

    /// The last lines of all logs, for error messages.
    pub fn logs(&self) -> String {
        let mut files = vec![self.log()];
        let folder = fs::read_dir(self.data.path().join("logs")).into_iter().flatten();
        files.extend(folder.flatten().map(|entry| entry.path()));
        let tails = files.iter().map(|file| {
            let text = fs::read_to_string(file).unwrap_or_default();
            let lines: Vec<&str> = text.lines().collect();
            format!(
                "--- {}\n{}",
                file.display(),
                lines[lines.len().saturating_sub(30)..].join("\n")
            )
        });
        tails.collect::<Vec<_>>().join("\n")
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        // List the node processes before stopping `ekiden local`. They are its children, and can be found only while it
        // is running.
        let nodes: Vec<OwnedFd> =
            self.nodes().unwrap_or_default().into_iter().filter_map(open_process).collect();
        if let Some(mut process) = self.process.take() {
            // The nodes exit when the stdin pipe of `ekiden local` closes. They also exit when `ekiden local` is
            // killed.
            drop(process.stdin.take());
            let _ = process.start_kill();
        }
        // Wait for the nodes to exit, because an agent that is still running could start a task after the cleanup
        // below.
        for node in &nodes {
            if !exits_in_time(node) && pidfd_send_signal(node, Signal::KILL).is_ok() {
                exits_in_time(node);
            }
        }
        commands::end_all(self.data.path());
        if let Ok(id) = self.id() {
            containers::remove_labelled(CLUSTER_LABEL, &id);
        }
        containers::remove_network_of(self.network.address(11));
    }
}

/// A handle that keeps referring to the process even if its id is reused; `None` if the process is gone.
fn open_process(pid: u32) -> Option<OwnedFd> {
    pidfd_open(Pid::from_raw(pid.cast_signed())?, PidfdFlags::empty()).ok()
}

/// Blocks until the process has exited or [`EXIT_TIMEOUT`] has passed. Returns whether it has exited.
fn exits_in_time(process: &OwnedFd) -> bool {
    let mut watched = [PollFd::new(process, PollFlags::IN)];
    retry_on_intr(|| poll(&mut watched, Some(&EXIT_TIMEOUT))).is_ok_and(|ready| ready > 0)
}

/// Returns the path of the `ekiden` binary that `cargo xtask test` has built. If the tests were started without such a
/// binary, this function builds one in the same way.
pub fn program() -> Result<PathBuf> {
    match env::var_os("EKIDEN_PROGRAM") {
        Some(program) => Ok(PathBuf::from(program)),
        None => Ok(up::build(&Workspace::locate()?, Profile::Dev)?),
    }
}
