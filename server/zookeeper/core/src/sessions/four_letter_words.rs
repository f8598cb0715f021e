//! The four-letter words. Monitoring tools parse their output, so it has the layout of ZooKeeper 3.8.

mod listings;

use std::fmt::{Display, Result, Write as _};

use model::Instant;

use super::connection::LastReply;
use super::{Server, Statistics};
use crate::watches::Event;
use crate::{CONFIG_NODE, ConnectionId};

/// All four-letter words.
pub const WORDS: [&str; 17] = [
    "conf", "cons", "crst", "dirs", "dump", "envi", "gtmk", "hash", "isro", "mntr", "ruok", "srst",
    "srvr", "stat", "wchc", "wchp", "wchs",
];
/// ZooKeeper's default trace mask. Clients cannot change the mask in Ekiden, because Ekiden has no trace log.
const TRACE_MASK: u32 = 306;

/// A server's role in its ensemble.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mode {
    /// It is the only server.
    Standalone,
    /// It is the raft leader.
    Leader,
    /// A voting server that is not the leader.
    Follower,
    /// A non-voting server.
    Observer,
}

impl Mode {
    fn name(self) -> &'static str {
        match self {
            Self::Standalone => "standalone",
            Self::Leader => "leader",
            Self::Follower => "follower",
            Self::Observer => "observer",
        }
    }
}

/// What the four-letter words report about the cluster and the process.
#[derive(Debug, Clone, Default)]
pub struct Facts {
    /// The server's role; `None` while it is not serving clients.
    pub mode: Option<Mode>,
    /// Additional `mntr` metrics that describe the ensemble.
    pub metrics: Vec<(&'static str, u64)>,
    /// Information about the server's process.
    pub host: Host,
}

/// Information about the process, as reported by ZooKeeper's four-letter commands.
#[derive(Debug, Clone, Default)]
pub struct Host {
    /// The ZooKeeper version that we report, followed by Ekiden's version and build time.
    pub version: String,
    /// The lines of `envi`.
    pub environment: Vec<(&'static str, String)>,
    /// The port for clients.
    pub client_port: u16,
    /// The port for other masters.
    pub peer_port: u16,
    /// The folder of the snapshots, and their size in bytes.
    pub snapshots: (String, u64),
    /// The folder of the log, and its size in bytes.
    pub log: (String, u64),
    /// The number of open file descriptors.
    pub open_files: u64,
    /// The maximum number of open file descriptors.
    pub max_files: u64,
}

impl Server {
    /// Answers a connection that has sent a four-letter word.
    pub fn answer_word(&mut self, id: ConnectionId, word: &str, facts: &Facts, now: Instant) {
        let Some(connection) = self.connections.get_mut(&id) else { return };
        connection.finish(&mut self.shared, now);
        connection.statistics.received += 1;
        self.shared.statistics.received += 1;
        let mut text = String::new();
        if self.write_word(&mut text, word, facts, now).is_ok()
            && let Some(connection) = self.connections.get_mut(&id)
        {
            connection.output.bytes = text.into_bytes();
            self.shared.statistics.sent += 1;
        }
    }

    fn write_word(&mut self, out: &mut String, word: &str, facts: &Facts, now: Instant) -> Result {
        let host = &facts.host;
        if word != "srvr" && !self.shared.settings.words.iter().any(|it| it == "*" || it == word) {
            return writeln!(out, "{word} is not executed because it is not in the whitelist.");
        }
        match (word, facts.mode) {
            ("ruok", _) => write!(out, "imok"),
            ("gtmk", _) => write!(out, "{TRACE_MASK}"),
            ("isro", mode) => out.write_str(mode.map_or("null", |_| "rw")),
            ("envi", _) => {
                writeln!(out, "Environment:\nzookeeper.version={}", host.version)?;
                host.environment.iter().try_for_each(|(key, value)| writeln!(out, "{key}={value}"))
            }
            (_, None) => writeln!(out, "This ZooKeeper instance is not currently serving requests"),
            ("conf", Some(mode)) => self.configuration(out, mode, host),
            ("mntr", Some(mode)) => self.metrics(out, mode, facts, now),
            ("dirs", _) => {
                writeln!(out, "datadir_size: {}\nlogdir_size: {}", host.snapshots.1, host.log.1)
            }
            ("cons", _) => self.list_connections(out, true),
            ("dump", _) => self.dump(out),
            ("hash", _) => self.hash(out),
            ("wchs", _) => self.summarise_watches(out),
            ("wchc" | "wchp", _) => self.list_watches(out, word == "wchp"),
            ("srst", _) => {
                self.shared.statistics = Statistics::default();
                writeln!(out, "Server stats reset.")
            }
            ("crst", _) => {
                for connection in self.connections.values_mut() {
                    (connection.statistics, connection.last_reply) =
                        (Statistics::default(), LastReply::default());
                }
                writeln!(out, "Connection stats reset.")
            }
            (_, Some(mode)) => {
                writeln!(out, "Zookeeper version: {}", host.version)?;
                if word == "stat" {
                    writeln!(out, "Clients:")?;
                    self.list_connections(out, false)?;
                }
                self.summary(out, mode)
            }
        }
    }

    fn summary(&self, out: &mut String, mode: Mode) -> Result {
        let Statistics { received, sent, latency, proposal_bytes, .. } = &self.shared.statistics;
        let [_, min, max] = latency.millis();
        writeln!(out, "Latency min/avg/max: {min}/{:.4}/{max}", latency.mean_millis())?;
        writeln!(out, "Received: {received}\nSent: {sent}")?;
        writeln!(out, "Connections: {}", self.connections.len())?;
        writeln!(out, "Outstanding: {}", self.outstanding())?;
        writeln!(out, "Zxid: {}\nMode: {}", self.shared.state.zxid(), mode.name())?;
        writeln!(out, "Node count: {}", self.node_count())?;
        if mode == Mode::Leader {
            let [last, min, max] = proposal_bytes.sizes();
            writeln!(out, "Proposal sizes last/min/max: {last}/{min}/{max}")?;
        }
        Ok(())
    }

    fn metrics(&self, out: &mut String, mode: Mode, facts: &Facts, now: Instant) -> Result {
        let mut line = |key: &str, value: &dyn Display| writeln!(out, "zk_{key}\t{value}");
        let (statistics, tree) = (&self.shared.statistics, self.shared.state.client());
        let watches = |event| self.shared.watches.waiting_for(event).count();
        let [_, min, max] = statistics.latency.millis();
        line("version", &facts.host.version)?;
        line("server_state", &mode.name())?;
        line("avg_latency", &format_args!("{:.4}", statistics.latency.mean_millis()))?;
        line("min_latency", &min)?;
        line("max_latency", &max)?;
        line("packets_received", &statistics.received)?;
        line("packets_sent", &statistics.sent)?;
        line("num_alive_connections", &self.connections.len())?;
        line("outstanding_requests", &self.outstanding())?;
        line("znode_count", &self.node_count())?;
        line("watch_count", &(watches(Event::DataChanged) + watches(Event::ChildrenChanged)))?;
        line(
            "ephemerals_count",
            &tree.owners().map(|it| tree.count_ephemerals(it)).sum::<usize>(),
        )?;
        line("approximate_data_size", &tree.bytes())?;
        line("open_file_descriptor_count", &facts.host.open_files)?;
        line("max_file_descriptor_count", &facts.host.max_files)?;
        line("uptime", &now.duration_since(self.started).as_millis())?;
        line("global_sessions", &self.shared.state.client_sessions().len())?;
        // There are no local sessions, and connections are never dropped at random.
        line("local_sessions", &0)?;
        line("connection_drop_probability", &"0.0")?;
        for (name, series) in
            [("client_response", &statistics.reply_bytes), ("proposal", &statistics.proposal_bytes)]
        {
            for (which, size) in ["last", "min", "max"].into_iter().zip(series.sizes()) {
                line(&format!("{which}_{name}_size"), &size)?;
            }
        }
        facts.metrics.iter().try_for_each(|(key, value)| line(key, value))
    }

    fn configuration(&self, out: &mut String, mode: Mode, host: &Host) -> Result {
        let settings = &self.shared.settings;
        let (min, max) = settings.timeouts();
        writeln!(out, "clientPort={}\nsecureClientPort=-1", host.client_port)?;
        writeln!(out, "dataDir={}\ndataDirSize={}", host.snapshots.0, host.snapshots.1)?;
        writeln!(out, "dataLogDir={}\ndataLogSize={}", host.log.0, host.log.1)?;
        writeln!(out, "tickTime={}", settings.tick.as_millis())?;
        writeln!(out, "maxClientCnxns={}", settings.max_connections_per_address)?;
        writeln!(out, "minSessionTimeout={}", min.as_millis())?;
        writeln!(out, "maxSessionTimeout={}", max.as_millis())?;
        writeln!(out, "clientPortListenBacklog=-1\nserverId={}", self.shared.node)?;
        if mode != Mode::Standalone {
            writeln!(out, "electionPort={0}\nquorumPort={0}", host.peer_port)?;
            writeln!(out, "peerType={}\nmembership: ", u8::from(mode == Mode::Observer))?;
            out.extend(
                self.shared
                    .state
                    .client()
                    .get(CONFIG_NODE)
                    .map(|it| String::from_utf8_lossy(it.bytes())),
            );
        }
        Ok(())
    }

    fn outstanding(&self) -> usize {
        self.connections.values().map(|connection| connection.queue.len()).sum()
    }

    // Compat: ZooKeeper counts the root twice.
    fn node_count(&self) -> usize {
        self.shared.state.client().len() + 1
    }
}
