//! Runs real coordination nodes (including openraft, the log and snapshots) on simulated machines.
//!
//! Each process has a single-threaded tokio runtime with a paused clock. All runtimes advance in lockstep, one tick at
//! a time. A crash drops the runtime, and with it every write that has not reached the disk yet.

mod network;
mod process;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use coordination::{Cluster, Config, Election, Leader, Node, NodeId, Role, Session, Timing};
use model::{Instant, Timestamp};
use tempfile::TempDir;
use tokio::io::DuplexStream;

use self::network::Network;
use self::process::Process;
pub(crate) use self::process::Task;
use crate::Violation;
use crate::invariants::{leases::Leases, log_matching::LogMatching, terms::Terms};
use crate::random::Random;

/// The machines of all masters, and the network between them.
#[derive(Debug)]
pub(crate) struct Masters {
    pub(crate) now: Instant,
    pub(crate) tick: Duration,
    pub(crate) hosts: Vec<Host>,
    pub(crate) network: Network,
    pub(crate) leases: Leases,
    pub(crate) timing: Timing,
    random: Random,
    terms: Terms,
    log_matching: LogMatching,
    _folder: TempDir,
}

/// One machine.
#[derive(Debug)]
pub(crate) struct Host {
    /// The configuration to use the next time this host's process starts.
    pub(crate) config: Config,
    /// Speed of this host's clocks in thousandths; 1000 means no drift.
    pub(crate) rate: u32,
    /// The host's boot-time clock.
    pub(crate) clock: Instant,
    pub(crate) paused_until: Instant,
    pub(crate) disk_stalled_until: Instant,
    process: Option<Process>,
}

fn block_on<T>(work: impl Future<Output = T>) -> T {
    let runtime = tokio::runtime::Builder::new_current_thread().build();
    runtime.expect("a runtime without drivers needs nothing").block_on(work)
}

/// The node id of the master on `host`.
pub(crate) fn number(host: usize) -> NodeId {
    NodeId(host as u64 + 1)
}

impl Masters {
    /// Creates `count` empty machines configured to bootstrap one cluster. Their clocks drift by up to 10 %.
    pub(crate) fn new(seed: u64, count: usize, timing: Timing, now: Instant) -> Self {
        // Prefer an in-memory file system, where fsync is free.
        let folder = TempDir::new_in("/dev/shm")
            .or_else(|_| TempDir::new())
            .expect("the simulation needs a temporary folder");
        let mut random = Random::new(seed);
        let host = |index: usize| Host {
            config: Config {
                address: index.to_string(),
                masters: (0..count).map(|host| (number(host), host.to_string())).collect(),
                timing,
                segment_bytes: 256 << 10,
                snapshot_log_bytes: 4 << 10,
                ..Config::new(
                    number(index),
                    folder.path().join(index.to_string()),
                    Timestamp::default,
                )
            },
            rate: random.pick(&[900, 1_000, 1_100]).unwrap_or(1_000),
            clock: now + random.millis(0, 1_000_000),
            paused_until: now,
            disk_stalled_until: now,
            process: None,
        };
        Self {
            now,
            tick: timing.election_timeout / 80,
            hosts: (0..count).map(host).collect(),
            network: Network::default(),
            leases: Leases::default(),
            timing,
            random,
            terms: Terms::default(),
            log_matching: LogMatching::default(),
            _folder: folder,
        }
    }

    /// Starts the host's process, unless it runs already.
    pub(crate) fn start(&mut self, index: usize) {
        let host = &mut self.hosts[index];
        if host.process.is_none() {
            host.paused_until = self.now;
            host.process =
                Some(Process::start(host, Arc::new(self.network.port(index)), self.random.next()));
        }
    }

    pub(crate) fn crash(&mut self, host: usize) {
        self.hosts[host].process = None;
    }

    /// Starts a graceful shutdown.
    pub(crate) fn stop(&mut self, host: usize) {
        if let Some(process) = &mut self.hosts[host].process {
            process.stop();
        }
    }

    /// Crashes the process and deletes its data.
    pub(crate) fn wipe(&mut self, host: usize) {
        self.crash(host);
        let _ = std::fs::remove_dir_all(self.folder(host));
    }

    /// Crashes the process, and makes its data a cluster of one. The invariants of consensus begin anew.
    pub(crate) fn recover(&mut self, host: usize) {
        block_on(self.read_stopped(host).recover()).expect("the folder is writable");
        (self.terms, self.log_matching, self.leases) = Default::default();
    }

    /// Crashes the process, and returns a backup of its data.
    pub(crate) fn back_up(&mut self, host: usize) -> Vec<u8> {
        self.read_stopped(host).backup().expect("the backup is made in memory")
    }

    /// Crashes the process, and replaces its data. There is no wall clock here from which the generation could come, so
    /// it is raised by so many `steps`.
    pub(crate) fn restore(&mut self, host: usize, backup: &[u8], steps: u64) {
        self.wipe(host);
        let file = self.folder(host).with_extension("backup");
        std::fs::write(&file, backup).expect("the folder is writable");
        block_on(coordination::restore(&file, &self.hosts[host].config, |_| Vec::new()))
            .expect("the backup is whole");
        (1..steps).for_each(|_| self.recover(host));
        (self.terms, self.log_matching, self.leases) = Default::default();
    }

    fn read_stopped(&mut self, host: usize) -> coordination::StoppedMaster {
        self.crash(host);
        block_on(coordination::StoppedMaster::read(self.hosts[host].config.clone()))
            .expect("the master has run")
    }

    pub(crate) fn folder(&self, host: usize) -> PathBuf {
        self.hosts[host].config.data_dir.clone()
    }

    /// Cuts a host off from all others, in both directions.
    pub(crate) fn isolate(&mut self, host: usize, length: Duration) {
        for other in (0..self.hosts.len()).filter(|other| *other != host) {
            self.network.cut(host, other, self.now + length);
            self.network.cut(other, host, self.now + length);
        }
    }

    /// Injects a random, temporary network, disk or clock fault, and returns its description.
    pub(crate) fn disturb(&mut self) -> String {
        let (count, unit) = (self.hosts.len(), self.timing.election_timeout);
        let any = self.random.index(count);
        let host = self.raft_leader().filter(|_| self.random.percent(50)).unwrap_or(any);
        let length = unit * self.random.pick(&[1, 3, 4, 6, 8, 20]).unwrap_or(4) / 4;
        let until = self.now + length;
        let what = match self.random.below(7) {
            0 => {
                self.isolate(host, length);
                "is cut off"
            }
            1 => {
                (0..count).for_each(|other| self.network.cut(other, host, until));
                "receives nothing"
            }
            2 => {
                (0..count).for_each(|other| self.network.cut(host, other, until));
                "sends nothing"
            }
            3 => {
                (0..count)
                    .filter(|_| self.random.percent(50))
                    .for_each(|other| self.network.cut(host, other, until));
                "cannot send to some hosts"
            }
            4 => {
                self.network.lossy_until = until;
                "and all others lose, delay and repeat messages"
            }
            5 => {
                self.hosts[host].disk_stalled_until = until;
                "has a stalled disk"
            }
            _ => {
                self.hosts[host].process.iter_mut().for_each(|process| process.sleep(until));
                "is suspended, so that its boot-time clock jumps ahead of raft's clock"
            }
        };
        format!("host {host} {what} for {length:?}")
    }

    /// Advances all machines by one tick, and checks the invariants of consensus.
    pub(crate) fn step(&mut self) -> Result<(), Violation> {
        self.now = self.now + self.tick;
        let longest_delay = self.timing.stall_timeout();
        for packet in self.network.due(self.now, longest_delay, &mut self.random) {
            let receiver = self.hosts.get(packet.to).and_then(|host| host.process.as_ref());
            packet.deliver(receiver.map(Process::endpoint));
        }
        for host in &mut self.hosts {
            host.clock = host.clock + self.tick * host.rate / 1_000;
            if let Some(process) = &mut host.process {
                process.advance(
                    self.now,
                    host.clock,
                    host.paused_until < self.now,
                    host.disk_stalled_until < self.now,
                );
            }
            host.process.take_if(|process| process.has_exited());
        }
        for (host, cluster) in self.clusters().collect::<Vec<_>>() {
            self.terms.check(cluster.applied())?;
            self.log_matching.check(host, &cluster)?;
        }
        let Some(newest) = self.newest() else { return Ok(()) };
        self.leases.check(&newest)
    }

    /// The host's coordination node; `None` until the node has opened its first session.
    fn node(&self, host: usize) -> Option<&Node> {
        self.hosts[host].process.as_ref()?.node()
    }

    pub(crate) fn session(&self, host: usize) -> Option<Session> {
        self.node(host).map(Node::session)
    }

    pub(crate) fn cluster(&self, host: usize) -> Option<Cluster> {
        self.node(host).map(Node::cluster)
    }

    /// Why the host's process refused to start or stopped by itself.
    pub(crate) fn failure(&self, host: usize) -> Option<String> {
        self.hosts[host].process.as_ref()?.failure()
    }

    /// Runs `work` in the host's process, if it has one.
    pub(crate) fn spawn<T: Send + 'static>(
        &self,
        host: usize,
        work: impl Future<Output = T> + Send + 'static,
    ) -> Option<Task<T>> {
        Some(self.hosts[host].process.as_ref()?.spawn(work))
    }

    /// Connects to the host's ZooKeeper server, if it is running. Partitions between masters do not affect clients.
    pub(crate) fn connect(&mut self, host: usize) -> Option<DuplexStream> {
        self.hosts[host].process.as_mut()?.connect()
    }

    fn clusters(&self) -> impl Iterator<Item = (usize, Cluster)> {
        (0..self.hosts.len()).filter_map(|host| Some((host, self.cluster(host)?)))
    }

    /// The session of the node that has applied the most entries.
    pub(crate) fn newest(&self) -> Option<Session> {
        self.session(self.clusters().max_by_key(|(_, cluster)| cluster.applied().index)?.0)
    }

    /// The winner of `election`, according to the most up-to-date master.
    pub(crate) fn winner(&self, election: Election) -> Option<Leader> {
        self.newest()?.election(election).borrow().clone()
    }

    /// The host that is the raft leader, according to the node that has applied the most entries.
    pub(crate) fn raft_leader(&self) -> Option<usize> {
        let (_, newest) = self.clusters().max_by_key(|(_, cluster)| cluster.applied().index)?;
        newest
            .members()
            .borrow()
            .iter()
            .find(|member| member.role == Role::Leader)?
            .address
            .parse()
            .ok()
    }

    /// Whether every host sees all hosts as healthy voters or observers.
    pub(crate) fn is_whole(&self) -> bool {
        let sees_all = |cluster: Cluster| {
            cluster
                .members()
                .borrow()
                .iter()
                .filter(|it| (it.role.votes() || it.role == Role::Observer) && it.is_healthy())
                .count()
                == self.hosts.len()
        };
        (0..self.hosts.len()).all(|host| self.cluster(host).is_some_and(sees_all))
    }
}
