//! `ekiden local`: a whole cluster on this machine, with each node as a child process on its own loopback address.
//!
//! Nodes use the standard ports in one /24 of 127.0.0.0/8. Master addresses start at .1 and agent addresses at .11.
//! Data, logs and the control socket are in one folder. A node that exits on its own is reported but not restarted;
//! restart it with `ekiden local start NODE`. When this process ends, for whatever reason, its nodes end too, because
//! they watch a pipe on their standard input. Containers keep running, and the next start finds them again.

mod certificates;
pub(crate) mod containers;
mod control;
mod data;
mod node;
mod preflight;
mod published;

use std::collections::BTreeMap;
use std::io::Write as _;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use agent_service::JavaLibrary;
use anyhow::Context as _;
use host::shutdown;
use host::tasks::Tasks;
use tokio::sync::mpsc;
use web::auth::Login;

use self::control::{Action, Request};
use self::data::DataFolder;
use self::node::{Ended, Kind, Node, Plan};
use crate::flags::{LocalCommand, LocalFlags};

/// Maximum time from startup until the cluster's consoles respond.
const READY_TIMEOUT: Duration = Duration::from_secs(30);

/// Runs a cluster, or sends a command to a running one.
pub(crate) async fn run(flags: LocalFlags, library: Option<JavaLibrary>) -> anyhow::Result<()> {
    match &flags.order {
        None => LocalCluster::start(flags, library).await,
        Some(LocalCommand::Kill { node, process_only, data }) => {
            let action = if *process_only { Action::KillProcess } else { Action::Kill };
            command(data.as_deref(), action, node).await
        }
        Some(LocalCommand::Stop { node, data }) => {
            command(data.as_deref(), Action::Stop, node).await
        }
        Some(LocalCommand::Start { node, data }) => {
            command(data.as_deref(), Action::Start, node).await
        }
    }
}

async fn command(data: Option<&Path>, action: Action, node: &str) -> anyhow::Result<()> {
    let data = data.map_or_else(|| control::nearest(Path::new(".")), |it| Ok(it.to_owned()))?;
    let answer = control::send(&data, action, node).await?;
    print_line(&answer);
    Ok(())
}

/// Prints one line to standard output.
fn print_line(line: &str) {
    // Ignore errors: a closed terminal must not stop the cluster.
    let _ = writeln!(std::io::stdout(), "{line}");
}

/// This very command, through `sudo`.
fn as_root(program: &Path) -> String {
    let words = [program.as_os_str().to_owned()].into_iter().chain(std::env::args_os().skip(1));
    let words = Vec::from_iter(words.map(|it| it.to_string_lossy().into_owned()));
    // Running it later must not wipe what has been deployed since.
    let kept =
        words.iter().map(String::as_str).filter(|it| !matches!(*it, "--fresh" | "--follow_stdin"));
    format!("sudo {}", shlex::try_join(kept).unwrap_or_default())
}

/// A running cluster.
struct LocalCluster {
    /// Path of the executable that is used to start nodes. After an upgrade, this path points to the new version.
    program: PathBuf,
    flags: LocalFlags,
    data: DataFolder,
    /// Path of `libmesos.so`, for frameworks that run outside of the cluster.
    library: Option<PathBuf>,
    nodes: BTreeMap<String, Node>,
    ended: mpsc::Sender<Ended>,
    tasks: Tasks,
}

impl LocalCluster {
    async fn start(mut flags: LocalFlags, library: Option<JavaLibrary>) -> anyhow::Result<()> {
        // Look up this program's path at start-up. If we looked it up later, the executable might have been replaced by
        // then, and the operating system would report the path as deleted.
        let program =
            std::env::current_exe().context("cannot determine the path of this program")?;
        if let Some(problem) = flags.network_ranges().overlap() {
            anyhow::bail!(problem);
        }
        let data = DataFolder::open(&flags.data)?;
        let existing = data.masters().pop().filter(|_| !flags.fresh).unwrap_or(1);
        anyhow::ensure!(
            *flags.masters.get_or_insert(existing) >= existing,
            "the cluster in {} has {existing} masters; start all of them, or start over with --fresh",
            data.path().display()
        );
        let plans = Plan::all(&flags);
        preflight::check_ports_free(&plans).await?;
        let docker = containers::check_engine(&flags.docker_socket).await;
        if flags.fresh {
            if docker.is_ok() {
                let removed = containers::remove_all(&flags.docker_socket, data.cluster())
                    .await
                    .context("cannot remove the containers of the old cluster")?;
                if removed > 0 {
                    print_line(&format!("removed {removed} containers of the old cluster"));
                }
            }
            containers::end_commands(&data).await?;
            for work_dir in data.agent_work_dirs() {
                containers::remove_network(&flags.docker_socket, &work_dir).await;
                agent_service::release_subpaths(&work_dir);
            }
            containers::empty(&flags.docker_socket, &data).await?;
        }
        if let Err(reason) = &docker {
            if flags.containerizers.is_none() {
                flags.containerizers = Some("mesos".to_owned());
            }
            if flags.has_containerizer("mesos") {
                print_line(&format!("only commands can run, no Docker containers: {reason}"));
            } else {
                print_line(&format!("no containers can run: {reason}"));
            }
        }
        if docker.is_ok() {
            containers::caveat(&flags.docker_socket)
                .await
                .iter()
                .for_each(|it| print_line(&format!("warning: {it}")));
            if !rustix::process::geteuid().is_root() {
                print_line(&format!(
                    "compose files and the cluster's network need root; for them, start with:\n  {}",
                    as_root(&program)
                ));
            }
        }
        if flags.tls {
            certificates::prepare(&plans, &data)?;
        }
        // On a full disk, the cluster still has to start.
        let library = library.and_then(|library| library.write_into(data.path()).ok());
        let tasks = Tasks::default();
        let requests = control::listen(data.path(), &tasks)?;
        let (ended, exits) = mpsc::channel(64);
        let mut cluster =
            Self { program, flags, data, library, nodes: BTreeMap::new(), ended, tasks };
        for plan in plans {
            cluster.launch(plan)?;
        }
        let outcome = cluster.supervise(requests, exits).await;
        cluster.stop_all().await;
        outcome
    }

    fn launch(&mut self, plan: Plan) -> anyhow::Result<()> {
        let name = plan.name.clone();
        let node = Node::start(
            &self.program,
            plan,
            &self.flags,
            &self.data,
            self.ended.clone(),
            &self.tasks,
        )?;
        self.nodes.insert(name, node);
        Ok(())
    }

    async fn supervise(
        &mut self,
        mut requests: mpsc::Receiver<Request>,
        mut exits: mpsc::Receiver<Ended>,
    ) -> anyhow::Result<()> {
        let mut stop = std::pin::pin!(shutdown::requested(self.flags.follow_stdin));
        let login = Login::File(self.data.operator_token());
        if self.flags.has_containerizer("docker") {
            self.tasks.spawn(published::pass_on(self.flags.clone(), login.clone()));
        }
        let ready = preflight::ready(self.flags.clone(), self.data.masters(), login);
        let mut ready = std::pin::pin!(tokio::time::timeout(READY_TIMEOUT, ready));
        let mut announced = false;
        loop {
            tokio::select! {
                reason = &mut stop => {
                    print_line(&format!("stopping the cluster ({})", reason?));
                    return Ok(());
                }
                outcome = &mut ready, if !announced => {
                    announced = true;
                    self.announce(outcome.is_ok());
                }
                Some(exit) = exits.recv() => self.report(&exit),
                Some(request) = requests.recv() => {
                    let answer = self.execute(request.action, &request.node).await;
                    request.answer(answer.map_err(|error| format!("{error:#}")));
                }
            }
        }
    }

    fn announce(&self, is_ready: bool) {
        if !is_ready {
            print_line(&format!(
                "the cluster does not answer after {} s; see {}",
                READY_TIMEOUT.as_secs(),
                self.data.logs().display()
            ));
            return;
        }
        let (scheme, master) = (net::tls::scheme(), self.flags.net.host(1));
        print_line(&format!("cluster console       {scheme}://{master}:5050/"));
        print_line(&format!("application console   {scheme}://{master}:8080/ui/"));
        let others: Vec<_> =
            self.flags.master_hosts().skip(1).map(|host| host.to_string()).collect();
        if !others.is_empty() {
            print_line(&format!("also on               {}", others.join(", ")));
        }
        for line in self.nodes.values().filter_map(|node| node.plan().announcement()) {
            print_line(&line);
        }
        // Commands ask 127.0.0.1 unless told otherwise, where they would find another cluster or none.
        if master != Ipv4Addr::LOCALHOST {
            let urls = self.flags.master_hosts().map(|it| format!("{scheme}://{it}:8080"));
            let urls = Vec::from_iter(urls).join(",");
            print_line(&format!("for commands          export EKIDEN_URL={urls}"));
        }
        if self.flags.tls {
            let folder = certificates::admin_folder(&self.data);
            print_line(&format!("authority to trust    {}/ca.pem", folder.display()));
            print_line(&format!(
                "for commands          export EKIDEN_SSL_DIR={}",
                folder.display()
            ));
        }
        if let Some(path) = &self.library {
            print_line(&format!(
                "for Spark             export MESOS_NATIVE_JAVA_LIBRARY={}",
                path.display()
            ));
        }
        print_line(&format!("data and logs         {}", self.data.path().display()));
        print_line("Ctrl-C stops the cluster; its containers and data stay.");
    }

    fn report(&mut self, exit: &Ended) {
        // Check whether the exit is unexpected. A node that was stopped on request has already been removed from
        // `self.nodes`.
        let is_current =
            self.nodes.get(&exit.node).is_some_and(|node| node.pid() == Some(exit.pid));
        if is_current {
            self.nodes.remove(&exit.node);
            print_line(&format!(
                "{} exited ({}); see {}; to restart it, run `ekiden local start {} --data {}`",
                exit.node,
                exit.status,
                self.data.log(&exit.node).display(),
                exit.node,
                shlex::try_quote(&self.data.path().to_string_lossy()).unwrap_or_default()
            ));
        }
    }

    async fn execute(&mut self, action: Action, name: &str) -> anyhow::Result<String> {
        let plan = Plan::named(name, &self.flags)?;
        if let Action::Start = action {
            anyhow::ensure!(!self.nodes.contains_key(name), "`{name}` is already running");
            self.launch(plan)?;
            return Ok(format!("started {name}"));
        }
        let node = self.nodes.remove(name).with_context(|| format!("`{name}` is not running"))?;
        match action {
            Action::Stop => {
                node.stop().await;
                Ok(format!("stopped {name}"))
            }
            Action::Kill | Action::KillProcess | Action::Start => {
                node.kill().await;
                if !plan.is_agent() || matches!(action, Action::KillProcess) {
                    return Ok(format!("killed {name}"));
                }
                let work_dir = self.data.work_dir(name);
                containers::switch_off(&work_dir)?;
                if self.flags.has_containerizer("noop") {
                    return Ok(format!("killed {name} and all its simulated tasks"));
                }
                let commands = containers::kill_commands(&work_dir).await?;
                let killed = if self.flags.has_containerizer("docker") {
                    containers::kill_agent(&self.flags.docker_socket, &work_dir).await?
                } else {
                    0
                };
                let (killed, commands) =
                    (counted(killed, "container"), counted(commands, "command"));
                Ok(format!("killed {name}, {killed} and {commands}"))
            }
        }
    }

    /// Stops all nodes. The masters are stopped last, so that they still receive the other nodes' final messages.
    async fn stop_all(&mut self) {
        let nodes = std::mem::take(&mut self.nodes);
        let (masters, others): (Vec<_>, Vec<_>) =
            nodes.into_values().partition(|node| node.plan().kind == Kind::Master);
        for group in [others, masters] {
            futures_util::future::join_all(group.into_iter().map(Node::stop)).await;
        }
    }
}

/// Formats a count with its noun: `1 container`, `2 containers`.
fn counted(number: usize, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}
