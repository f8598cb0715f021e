//! One node of a local cluster: its settings (`Plan`) and its process.

use std::fs::OpenOptions;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use anyhow::Context as _;
use host::address::PEER_PORT;
use host::tasks::Tasks;
use rustix::process::{Pid, Signal, geteuid, kill_process};
use tokio::process::{ChildStdin, Command};
use tokio::sync::{mpsc, watch};

use super::data::DataFolder;
use crate::flags::LocalFlags;

/// How long a node may take to exit after SIGTERM before it gets SIGKILL.
const STOP_TIMEOUT: Duration = Duration::from_secs(15);
const BALANCER_ADMIN_PORT: u16 = 9090;
pub(super) const DNS_API_PORT: u16 = 8123;

/// What a node runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Master,
    Agent,
    Balancer { http: u16, https: u16 },
    NameServer { port: u16 },
}

/// The name, address and ports of a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Plan {
    pub(super) name: String,
    pub(super) kind: Kind,
    pub(super) address: Ipv4Addr,
    pub(super) ports: Vec<u16>,
}

impl Plan {
    /// All nodes that the flags ask for.
    pub(super) fn all(flags: &LocalFlags) -> Vec<Self> {
        let ports = [5050, 8080].into_iter().chain((flags.masters > Some(1)).then_some(PEER_PORT));
        let masters = (1..).zip(flags.master_hosts()).map(|(n, address)| Self {
            name: format!("master-{n}"),
            kind: Kind::Master,
            address,
            ports: ports.clone().collect(),
        });
        let agents = (1..=flags.agents).map(|n| Self {
            name: format!("agent-{n}"),
            kind: Kind::Agent,
            address: flags.net.host(10 + n),
            ports: vec![5051],
        });
        let is_privileged = geteuid().is_root() && !flags.high_ports;
        let (http, https, port) = if is_privileged { (80, 443, 53) } else { (8000, 8443, 8053) };
        let balancer = flags.lb.then(|| Self {
            name: "lb-1".to_owned(),
            kind: Kind::Balancer { http, https },
            address: flags.net.host(221),
            ports: vec![http, https, BALANCER_ADMIN_PORT],
        });
        let name_server = flags.dns.then(|| Self {
            name: "dns-1".to_owned(),
            kind: Kind::NameServer { port },
            address: flags.net.host(231),
            ports: vec![port, DNS_API_PORT],
        });
        masters.chain(agents).chain(balancer).chain(name_server).collect()
    }

    /// The node with this name. If there is none, the error lists the nodes of the cluster.
    pub(super) fn named(name: &str, flags: &LocalFlags) -> anyhow::Result<Self> {
        let plans = Self::all(flags);
        let names: Vec<_> = plans.iter().map(|plan| plan.name.clone()).collect();
        plans.into_iter().find(|plan| plan.name == name).with_context(|| {
            format!("this cluster has no node `{name}`; its nodes are {}", names.join(", "))
        })
    }

    pub(super) fn is_agent(&self) -> bool {
        self.kind == Kind::Agent
    }

    /// The sockets that the node will listen on.
    pub(super) fn sockets(&self) -> impl Iterator<Item = SocketAddr> + '_ {
        self.ports.iter().map(|port| SocketAddr::from((self.address, *port)))
    }

    /// The line that tells the user how to reach this node; only for nodes that clients use directly.
    pub(super) fn announcement(&self) -> Option<String> {
        let address = self.address;
        match self.kind {
            Kind::Master | Kind::Agent => None,
            Kind::Balancer { http, https } => Some(format!(
                "load balancer         http://{address}:{http}/ (HTTPS on {https}, administration on {BALANCER_ADMIN_PORT})"
            )),
            Kind::NameServer { port } => Some(format!(
                "name server           dig @{address} -p {port} leader.mesos (HTTP on {DNS_API_PORT})"
            )),
        }
    }

    fn arguments(&self, flags: &LocalFlags, data: &DataFolder) -> Vec<String> {
        let masters = |scheme: &str, port: u16| {
            let all = flags.master_hosts().map(|host| format!("{scheme}{host}:{port}"));
            all.collect::<Vec<_>>().join(",")
        };
        let mut arguments = match self.kind {
            Kind::Master => vec!["master".to_owned(), "--cluster=local".to_owned()],
            Kind::Agent => vec![
                "agent".to_owned(),
                format!("--master={}", masters("", 5050)),
                format!("--docker_socket={}", flags.docker_socket.display()),
                format!("--cluster_label={}", data.cluster()),
                format!("--containerizers={}", flags.containerizers()),
            ],
            Kind::Balancer { http, https } => vec![
                "lb".to_owned(),
                format!("--marathon={}", masters("http://", 8080)),
                "--group=*".to_owned(),
                format!("--http_port={http}"),
                format!("--https_port={https}"),
            ],
            Kind::NameServer { port } => vec![
                "dns".to_owned(),
                format!("--master={}", masters("", 5050)),
                format!("--port={port}"),
            ],
        };
        arguments.extend([
            format!("--ip={}", self.address),
            // Keep the node from reading this machine's configuration files, which are meant for a real installation.
            format!("--config_root={}", data.path().display()),
            "--follow_stdin".to_owned(),
        ]);
        if !matches!(self.kind, Kind::NameServer { .. }) {
            arguments.push(format!("--work_dir={}", data.work_dir(&self.name).display()));
            arguments.push(format!("--cluster_secret_file={}", data.secret().display()));
        }
        if matches!(self.kind, Kind::Balancer { .. } | Kind::NameServer { .. }) {
            arguments.push(format!("--credentials_file={}", data.operator_token().display()));
        }
        if self.kind == Kind::Master {
            arguments.extend(
                flags.network_ranges().by_flag().map(|(flag, range)| format!("{flag}={range}")),
            );
        }
        if self.kind == Kind::Master && flags.masters > Some(1) {
            arguments.push(format!("--zk=zk://{}/mesos", masters("", 2181)));
            arguments.push(format!("--join={}", !data.masters().is_empty()));
        }
        if flags.tls {
            let folder = super::certificates::folder(self, data);
            arguments.push(format!("--ssl_dir={}", folder.display()));
            // The flag would override the user's own setting.
            if self.is_agent() && std::env::var_os("MESOS_EXECUTOR_ENVIRONMENT_VARIABLES").is_none()
            {
                let authority = super::certificates::authority(data).display().to_string();
                let variables = serde_json::json!({"LIBPROCESS_SSL_ENABLED": "true", "LIBPROCESS_SSL_CA_FILE": authority});
                arguments.push(format!("--executor_environment_variables={variables}"));
            }
        }
        arguments
    }
}

/// A node's process has ended.
#[derive(Debug)]
pub(super) struct Ended {
    pub(super) node: String,
    pub(super) pid: u32,
    pub(super) status: ExitStatus,
}

/// A running node. Dropping this value closes the node's standard input, which tells the node to stop.
#[derive(Debug)]
pub(super) struct Node {
    plan: Plan,
    pid: Option<u32>,
    stdin: Option<ChildStdin>,
    gone: watch::Receiver<bool>,
}

impl Node {
    /// Starts the process. Its output goes to the node's log, and its exit is reported to `ended`.
    pub(super) fn start(
        program: &Path,
        plan: Plan,
        flags: &LocalFlags,
        data: &DataFolder,
        ended: mpsc::Sender<Ended>,
        tasks: &Tasks,
    ) -> anyhow::Result<Self> {
        let path = data.log(&plan.name);
        let log = OpenOptions::new()
            .create(true)
            .append(true)
            .open(&path)
            .with_context(|| format!("cannot open the log {}", path.display()))?;
        let mut child = Command::new(program)
            .args(plan.arguments(flags, data))
            .stdin(Stdio::piped())
            .stdout(log.try_clone()?)
            .stderr(log)
            // Put the node in its own process group, so that Ctrl-C at the terminal reaches only the parent process.
            // The parent then stops the nodes in order.
            .process_group(0)
            .spawn()
            .with_context(|| format!("cannot start {} from {}", plan.name, program.display()))?;
        let pid = child.id();
        let stdin = child.stdin.take();
        let (gone_sender, gone) = watch::channel(false);
        let node = plan.name.clone();
        tasks.spawn(async move {
            let status = child.wait().await;
            let _ = gone_sender.send(true);
            if let (Ok(status), Some(pid)) = (status, pid) {
                // The receiver is gone only when the whole cluster stops.
                let _ = ended.send(Ended { node, pid, status }).await;
            }
        });
        Ok(Self { plan, pid, stdin, gone })
    }

    pub(super) fn plan(&self) -> &Plan {
        &self.plan
    }

    pub(super) fn pid(&self) -> Option<u32> {
        self.pid
    }

    /// Sends SIGTERM, and SIGKILL if the process does not exit in time.
    pub(super) async fn stop(mut self) {
        self.signal(Signal::TERM);
        if tokio::time::timeout(STOP_TIMEOUT, self.wait()).await.is_err() {
            self.kill().await;
        }
    }

    /// Sends SIGKILL, and returns when the process has exited.
    pub(super) async fn kill(mut self) {
        self.signal(Signal::KILL);
        self.wait().await;
    }

    async fn wait(&mut self) {
        // An error means that the watcher task has ended, so the process has exited too.
        let _ = self.gone.wait_for(|gone| *gone).await;
        self.stdin = None;
    }

    fn signal(&self, signal: Signal) {
        let pid = self.pid.and_then(|pid| i32::try_from(pid).ok()).and_then(Pid::from_raw);
        if let Some(pid) = pid.filter(|_| !*self.gone.borrow())
            && let Err(error) = kill_process(pid, signal)
        {
            tracing::warn!(%error, "cannot signal {}: {error}", self.plan.name);
        }
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser as _;

    use super::*;
    use crate::flags::{Cli, Command};

    #[test]
    fn the_error_for_an_unknown_node_lists_the_existing_nodes() {
        let cli = Cli::parse_from(["ekiden", "local", "--agents=2"]);
        let Command::Local(flags) = cli.command else { panic!("wrong subcommand") };
        assert_eq!(Plan::named("agent-2", &flags).unwrap().ports, [5051]);
        let error = Plan::named("master", &flags).unwrap_err().to_string();
        assert_eq!(
            error,
            "this cluster has no node `master`; its nodes are master-1, agent-1, agent-2"
        );
    }
}
