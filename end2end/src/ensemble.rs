//! Three masters, each in its own network namespace, joined by a bridge whose links can be cut.
//!
//! The bridge and the agent are in a fourth namespace. The calling thread also moves into that namespace, so that its
//! sockets and child processes can reach the masters. The caller must therefore use a single-threaded runtime.

use std::fs::{self, File};
use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use tokio::process::Child;
use tokio::time::timeout;
use wire::members::{Member, Members, Role};

use crate::cluster::STEADY_ELECTION_TIMEOUT;
use crate::isolated_machine::{IsolatedMachine, Visit};
use crate::waiting::until;
use crate::{commands, plain_http};

/// The numbers of the masters.
pub const MASTERS: [usize; 3] = [1, 2, 3];
/// How long the cluster may take to recover.
pub const TIMEOUT: Duration = Duration::from_secs(60);
const ZK: &str = "zk://192.0.2.1:2181,192.0.2.2:2181,192.0.2.3:2181/mesos";

/// A three-master cluster on simulated machines. Dropping it stops all its processes.
#[derive(Debug)]
pub struct Ensemble {
    /// Indexed by master number; index 0 is the agent.
    processes: [Option<Child>; 4],
    machines: Vec<IsolatedMachine>,
    _visit: Visit,
}

/// Which masters currently lead Raft, Mesos and Marathon.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Leaders {
    pub raft: usize,
    pub mesos: usize,
    pub marathon: usize,
}

/// The `HOST:PORT` address of the given port on a master.
pub fn address(master: usize, port: u16) -> String {
    format!("192.0.2.{master}:{port}")
}

/// The number of the next master, wrapping around after the last.
pub const fn next(master: usize) -> usize {
    master % 3 + 1
}

/// Sends a request to a master, and returns the JSON of a successful response.
pub async fn call(
    master: usize,
    port: u16,
    method: &str,
    path: &str,
    body: &Value,
) -> Result<Value> {
    let (address, body) =
        (address(master, port), if body.is_null() { String::new() } else { body.to_string() });
    let response =
        timeout(Duration::from_secs(10), plain_http::request(&address, method, path, &body))
            .await??;
    serde_json::from_str(&response).with_context(|| format!("{method} {path} returned {response}"))
}

/// Sends a GET request using [`call`].
pub async fn get(master: usize, port: u16, path: &str) -> Result<Value> {
    call(master, port, "GET", path, &Value::Null).await
}

impl Ensemble {
    /// Starts three masters, and an agent that uses these containerizers.
    pub async fn start(containerizers: &str) -> Result<Self> {
        let mut ensemble = Self::prepare().await?;
        ensemble.start_all(containerizers).await?;
        Ok(ensemble)
    }

    /// Creates the machines with their configuration files.
    pub async fn prepare() -> Result<Self> {
        let mut machines = vec![IsolatedMachine::start(&[]).await?];
        machines[0].run("ip link add hub address 02:00:00:00:00:11 up type bridge; ip address add 192.0.2.11/24 dev hub").await?;
        for n in MASTERS {
            let machine = IsolatedMachine::start(&[]).await?;
            machines[0]
                .run(&format!(
                    "ip link add m{n} master hub up type veth peer name eth0 netns {}",
                    machine.pid()
                ))
                .await?;
            machine
                .run(&format!("ip address add 192.0.2.{n}/24 dev eth0; ip link set eth0 up"))
                .await?;
            machines.push(machine);
        }
        let secret = machines[0].path("secret");
        File::options()
            .write(true)
            .create_new(true)
            .mode(0o600)
            .open(&secret)?
            .write_all(&[7; 32])?;
        let ensemble =
            Self { processes: Default::default(), _visit: machines[0].visit()?, machines };
        for n in 0..=3 {
            let (role, last) = if n == 0 { ("slave", 11) } else { ("master", n) };
            ensemble.configure(n, "etc/mesos/zk", ZK)?;
            ensemble.configure(
                n,
                &format!("etc/mesos-{role}/hostname"),
                &format!("192.0.2.{last}"),
            )?;
            ensemble.configure(
                n,
                &format!("etc/mesos-{role}/cluster_secret_file"),
                &secret.to_string_lossy(),
            )?;
        }
        Ok(ensemble)
    }

    /// Like [`Self::prepare`], for a test that needs the leaders to change only when it takes them away.
    pub async fn prepare_steady() -> Result<Self> {
        let ensemble = Self::prepare().await?;
        for master in MASTERS {
            ensemble.configure(
                master,
                "etc/mesos-master/election_timeout",
                STEADY_ELECTION_TIMEOUT,
            )?;
        }
        Ok(ensemble)
    }

    /// The machine that runs master `number`. Machine 0 runs the agent. On a master's machine, the work folder and the
    /// log are both named `node`.
    pub fn machine(&self, number: usize) -> &IsolatedMachine {
        &self.machines[number]
    }

    /// Sets the binary for a machine's node, taking effect at the next start.
    pub fn install(&mut self, number: usize, program: &Path) {
        self.machines[number].install(program);
    }

    /// Writes a configuration file on a machine.
    pub fn configure(&self, number: usize, file: &str, content: &str) -> Result<()> {
        let path = self.machines[number].path(file);
        fs::create_dir_all(path.parent().context("the file has no folder")?)?;
        Ok(fs::write(path, content)?)
    }

    pub fn work_dir(&self, number: usize) -> PathBuf {
        self.machines[number].path(name(number))
    }

    /// Starts the agent and any masters that are not running, and waits until the cluster is ready.
    pub async fn start_all(&mut self, containerizers: &str) -> Result<Leaders> {
        self.start_agent(containerizers)?;
        self.heal().await
    }

    /// Starts the agent, unless it is running.
    pub fn start_agent(&mut self, containerizers: &str) -> Result<()> {
        self.launch(
            0,
            &[
                "agent",
                &format!("--containerizers={containerizers}"),
                "--resources=cpus:100;mem:100000",
            ],
        )
    }

    /// Starts a master, unless it is running. Its disk stalls while the file `stall` exists on its machine.
    pub fn start_master(&mut self, master: usize) -> Result<()> {
        self.launch(
            master,
            &[
                "master",
                &format!(
                    "--stall_durable_writes_for={}",
                    self.machines[master].path("stall").display()
                ),
            ],
        )
    }

    fn launch(&mut self, number: usize, args: &[&str]) -> Result<()> {
        if self.processes[number].is_none() {
            let machine = &self.machines[number];
            self.processes[number] = Some(machine.node(name(number), machine.program(), args)?);
        }
        Ok(())
    }

    /// Sends a signal to a master, if it is running.
    pub fn signal(&self, master: usize, signal: Signal) -> Result<()> {
        let pid = self.processes[master]
            .as_ref()
            .and_then(Child::id)
            .and_then(|pid| Pid::from_raw(pid.try_into().ok()?));
        Ok(pid.map_or(Ok(()), |pid| kill_process(pid, signal))?)
    }

    /// Waits until a master has exited, and returns its log.
    pub async fn exited(&mut self, master: usize) -> Result<String> {
        if let Some(mut process) = self.processes[master].take() {
            // Take stdin first: `wait` would otherwise close it, and a node shuts down when its stdin closes.
            let _input = process.stdin.take();
            timeout(TIMEOUT, process.wait()).await.with_context(|| self.logs())??;
        }
        Ok(self.machines[master].log("node"))
    }

    /// Injects a fault into a master until [`Self::heal`] is called.
    pub async fn inject(&mut self, fault: Fault, master: usize) -> Result<()> {
        // Packets sent to an unused MAC address are dropped silently.
        let mute =
            |to| format!("ip neighbour replace 192.0.2.{to} lladdr 02:00:00:00:00:99 dev eth0;");
        let others = [next(master), next(next(master))];
        match fault {
            Fault::Kill | Fault::Stop => {
                self.signal(
                    master,
                    if fault == Fault::Kill { Signal::KILL } else { Signal::TERM },
                )?;
                self.exited(master).await.map(drop)
            }
            Fault::Pause => self.signal(master, Signal::STOP),
            Fault::CutLink => {
                self.machines[0].run(&format!("ip link set m{master} nomaster")).await
            }
            Fault::DropPacketsToMasters => {
                self.machines[master].run(&others.map(mute).concat()).await
            }
            Fault::StallDisk => self.configure(master, "stall", ""),
        }
    }

    /// Ends all faults, starts all masters and waits for the cluster.
    pub async fn heal(&mut self) -> Result<Leaders> {
        for master in MASTERS {
            let _ = fs::remove_file(self.machines[master].path("stall"));
            self.machines[0].run(&format!("ip link set m{master} master hub")).await?;
            self.machines[master].run("ip neighbour flush dev eth0 nud permanent").await?;
            self.signal(master, Signal::CONT)?;
            self.start_master(master)?;
        }
        self.leaders().await
    }

    /// Waits until all three masters are in service and agree on the leaders, and the agent is registered.
    pub async fn leaders(&self) -> Result<Leaders> {
        let agreed = until("all masters are in service", TIMEOUT, async || {
            let leaders = leaders_seen_by(1).await?;
            ensure!(
                leaders == leaders_seen_by(2).await? && leaders == leaders_seen_by(3).await?,
                "the masters disagree"
            );
            let agents = get(leaders.mesos, 5050, "/slaves").await?;
            ensure!(agents["slaves"][0]["active"] == true, "{agents}");
            Ok(leaders)
        });
        agreed.await.with_context(|| self.logs())
    }

    /// Runs a command on the machine of the last master that serves, which is not the first in the list that the command has.
    pub async fn ekiden(&self, args: &[&str]) -> Result<String> {
        let mut machine = &self.machines[0];
        for master in MASTERS {
            if get(master, 5050, wire::members::PATH).await.is_ok() {
                machine = &self.machines[master];
            }
        }
        let output =
            machine.command(machine.program()).args(args).env("MESOS_MASTER", ZK).output().await?;
        ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        Ok(String::from_utf8(output.stdout)?)
    }

    /// The last lines of all logs, for error messages.
    pub fn logs(&self) -> String {
        let tail = |(number, machine): (usize, &IsolatedMachine)| {
            let log = machine.log(name(number));
            let lines: Vec<_> = log.lines().collect();
            format!(
                "\n--- machine {number}\n{}",
                lines[lines.len().saturating_sub(25)..].join("\n")
            )
        };
        self.machines.iter().enumerate().map(tail).collect()
    }
}

/// A fault that can be injected into a master.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fault {
    Kill,
    Stop,
    Pause,
    /// The master is cut off in both directions.
    CutLink,
    /// The master's packets to the other masters are dropped. Clients and the agent can still reach it.
    DropPacketsToMasters,
    StallDisk,
}

impl Fault {
    pub const ALL: [Self; 6] = [
        Self::Kill,
        Self::DropPacketsToMasters,
        Self::Pause,
        Self::CutLink,
        Self::Stop,
        Self::StallDisk,
    ];
}

/// The name of the node on a machine, which is also used for the node's work folder and log.
const fn name(machine: usize) -> &'static str {
    if machine == 0 { "agent-1" } else { "node" }
}

async fn leaders_seen_by(master: usize) -> Result<Leaders> {
    timeout(Duration::from_secs(10), leaders_at(&address(master, 5050))).await?
}

/// The leaders as the master at `address` sees them. Fails unless three masters are in service.
pub async fn leaders_at(address: &str) -> Result<Leaders> {
    let Members { members } =
        serde_json::from_str(&plain_http::request(address, "GET", wire::members::PATH, "").await?)?;
    ensure!(members.iter().filter(|it| it.is_in_service()).count() == 3, "{members:?}");
    let find = |leads: fn(&Member) -> bool| {
        members.iter().position(leads).map(|index| index + 1).context("a leader is missing")
    };
    Ok(Leaders {
        raft: find(|it| it.role == Role::Leader)?,
        mesos: find(|it| it.leads_mesos)?,
        marathon: find(|it| it.leads_marathon)?,
    })
}

impl Drop for Ensemble {
    fn drop(&mut self) {
        self.processes = Default::default();
        commands::end_all(&self.machines[0].path(""));
    }
}
