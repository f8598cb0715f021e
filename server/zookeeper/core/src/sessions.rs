//! The server side of the ZooKeeper client protocol, without I/O: bytes go in, and bytes and [`Batch`]es come out.
//!
//! The server reads from its own copy of the state. That copy is updated only in [`Server::advance`], after the watch
//! events for the new entries have been queued. A client therefore gets an event before any reply that shows the
//! change. Also, no matter how many watches there are, they never delay the application of log entries.
//!
//! Invariant: each connection gets its replies in the order of its requests. A read sees all earlier writes of its
//! connection and none of the later ones.

mod connection;
mod delivery;
mod expiry;
mod four_letter_words;
mod reads;
mod requests;
mod settings;
mod statistics;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use model::Instant;

use self::connection::Connection;
pub use self::connection::{Arrival, Next};
pub use self::expiry::{Expiry, REPORT_INTERVAL};
pub use self::four_letter_words::{Facts, Host, Mode, WORDS};
pub use self::settings::Settings;
use self::statistics::Statistics;
use crate::batch::{Action, Group};
use crate::watches::Watches;
use crate::{Batch, ConnectionId, NodeId, SessionId, StateMachine};

/// Size in bytes at which a batch of client writes is full. The limit bounds the delay for Mesos and Marathon: each of
/// their writes waits behind at most one batch from each master.
const BATCH_BYTES: usize = 256 << 10;
/// How long a client may take to complete its handshake, or to read the remaining output while its connection is
/// closing.
const IO_TIMEOUT: Duration = Duration::from_secs(10);
/// Minimum time that connections stay open after this server loses contact with the raft leader; long enough for a
/// failover.
const MIN_ISOLATION: Duration = Duration::from_secs(2);
/// Maximum number of warnings that are buffered until the driver takes them.
const MAX_WARNINGS: usize = 8;

/// The client connections of one master.
#[derive(Debug)]
pub struct Server {
    connections: BTreeMap<ConnectionId, Box<Connection>>,
    by_session: BTreeMap<SessionId, ConnectionId>,
    per_address: BTreeMap<IpAddr, usize>,
    shared: Shared,
    /// The connections whose writes have not been added to a batch yet. These connections are served round-robin.
    writers: VecDeque<ConnectionId>,
    last_batch: u64,
    woken: BTreeSet<ConnectionId>,
    /// The sum of the memory that is charged to the connections.
    memory: usize,
    /// This server regularly reports its live sessions to the raft leader. This field is the send time of the latest
    /// report that the leader has acknowledged.
    contact: Instant,
    started: Instant,
}

/// The parts of the server that a connection uses while it handles requests.
#[derive(Debug)]
struct Shared {
    node: NodeId,
    settings: Settings,
    state: Arc<StateMachine>,
    /// Whether new handshakes are accepted.
    is_serving: bool,
    watches: Watches,
    /// The sessions that have been active since the last liveness report to the raft leader.
    heard: BTreeSet<SessionId>,
    deadlines: BTreeSet<(Instant, ConnectionId)>,
    statistics: Statistics,
    warnings: BTreeSet<String>,
}

impl Shared {
    fn warn(&mut self, warning: String) {
        if self.warnings.len() < MAX_WARNINGS {
            self.warnings.insert(warning);
        }
    }
}

impl Server {
    /// Creates a server. `state` must include every batch that this master submitted before it restarted.
    pub fn new(node: NodeId, settings: Settings, state: Arc<StateMachine>, now: Instant) -> Self {
        Self {
            connections: BTreeMap::new(),
            by_session: BTreeMap::new(),
            per_address: BTreeMap::new(),
            writers: VecDeque::new(),
            // Continue numbering batches from the zxid or from this node's last batch number, whichever is higher. The
            // batch number can be the higher one, because an abandoned batch uses up a batch number but no zxid.
            last_batch: state.zxid().as_u64().max(state.last_batch(node)),
            woken: BTreeSet::new(),
            memory: 0,
            contact: now,
            started: now,
            shared: Shared {
                node,
                settings,
                state,
                is_serving: false,
                watches: Watches::default(),
                heard: BTreeSet::new(),
                deadlines: BTreeSet::new(),
                statistics: Statistics::default(),
                warnings: BTreeSet::new(),
            },
        }
    }

    /// Sets whether handshakes are accepted. Refused clients try another server.
    pub fn set_serving(&mut self, is_serving: bool) {
        self.shared.is_serving = is_serving;
    }

    /// Adds a connection, or refuses it if there are too many. A refused connection is treated as already closed.
    pub fn connect(&mut self, arrival: Arrival, now: Instant) {
        let Settings { max_connections, max_connections_per_address: per_address, .. } =
            self.shared.settings;
        let ip = arrival.address.ip();
        if self.connections.len() >= max_connections {
            self.shared.warn(format!("refusing ZooKeeper clients: this master has reached its limit of {max_connections} connections"));
        } else if self.per_address.get(&ip) == Some(&per_address) {
            self.shared.warn(format!("refusing ZooKeeper clients from {ip}, which already has {per_address} connections; raise `maxClientCnxns` in zoo.cfg to allow more"));
        } else {
            *self.per_address.entry(ip).or_default() += 1;
            let mut connection = Connection::new(arrival, now);
            connection.set_deadline(&mut self.shared, Some(now + IO_TIMEOUT));
            self.connections.insert(arrival.id, Box::new(connection));
        }
    }

    /// Accepts bytes from a client. An empty slice means end of input; pending replies are still sent.
    pub fn receive(&mut self, id: ConnectionId, bytes: &[u8]) {
        if let Some(connection) = self.connections.get_mut(&id) {
            connection.receive(bytes);
        }
    }

    /// Does a limited amount of work for a connection, and returns what the connection needs next.
    pub fn step(&mut self, id: ConnectionId, now: Instant) -> Next {
        let Some(connection) = self.connections.get_mut(&id) else { return Next::Close };
        // Check for lost contact with the raft leader here as well as in `tick`. If the process was paused, contact may
        // have lapsed during the pause, and a request may arrive before the next tick notices.
        if connection.is_isolated(self.contact, now) {
            self.disconnect(id);
            return Next::Close;
        }
        let had_writes = !connection.unsent.is_empty();
        let next = connection.step(&mut self.shared, now);
        if !had_writes && !connection.unsent.is_empty() {
            self.writers.push_back(id);
        }
        self.charge(id);
        next
    }

    /// The bytes that wait to be sent to a client.
    pub fn output(&self, id: ConnectionId) -> &[u8] {
        self.connections.get(&id).map_or(&[], |connection| connection.output.pending())
    }

    /// Removes the first `count` bytes from [`Self::output`] after they have been sent.
    pub fn sent(&mut self, id: ConnectionId, count: usize) {
        if let Some(connection) = self.connections.get_mut(&id) {
            connection.output.consume(count);
        }
    }

    /// Closes a connection. Its session stays open.
    pub fn disconnect(&mut self, id: ConnectionId) {
        let Some(mut connection) = self.connections.remove(&id) else { return };
        connection.set_deadline(&mut self.shared, None);
        self.shared.watches.remove_all(id);
        self.memory -= connection.charged;
        let Arrival { session, address, .. } = connection.client;
        if self.by_session.get(&session) == Some(&id) {
            self.by_session.remove(&session);
        }
        if let Some(count @ 2..) = self.per_address.remove(&address.ip()) {
            self.per_address.insert(address.ip(), count - 1);
        }
        self.woken.insert(id);
    }

    /// Pops the next connection that needs a [`Self::step`] because something other than socket I/O woke it.
    pub fn next_woken(&mut self) -> Option<ConnectionId> {
        self.woken.pop_first()
    }

    /// Whether [`Self::next_batch`] may have something to return.
    pub fn has_writes(&self) -> bool {
        !self.writers.is_empty()
    }

    /// Collects pending writes into a batch. Each batch must either be appended to the log (in order, at least once) or
    /// be [abandoned](Self::abandon).
    pub fn next_batch(&mut self) -> Option<Batch> {
        let (mut groups, mut bytes) = (Vec::new(), 0);
        while bytes < BATCH_BYTES
            && let Some(id) = self.writers.pop_front()
        {
            let Some(connection) = self.connections.get_mut(&id) else { continue };
            let (session, mut requests) = (connection.client.session, Vec::new());
            while bytes < BATCH_BYTES
                && let Some(request) = connection.unsent.pop_front()
            {
                bytes += request.action.weight();
                if request.action == Action::Close {
                    // A close request is small, but deleting the session's ephemeral nodes is slow. Count those nodes
                    // towards the batch size too.
                    bytes += 32 * self.shared.state.client().count_ephemerals(session);
                }
                requests.push(request);
            }
            if !connection.unsent.is_empty() {
                self.writers.push_back(id);
            }
            bytes += connection.identity.weight();
            groups.push(Group {
                connection: id,
                session,
                identity: connection.identity.clone(),
                requests,
            });
        }
        (!groups.is_empty()).then(|| {
            self.last_batch += 1;
            Batch {
                node: self.shared.node,
                number: self.last_batch,
                max_bytes: self.shared.settings.tree_max_bytes,
                groups,
            }
        })
    }

    /// Gives up on a batch that will never enter the log, and closes the connections whose requests are in that batch.
    pub fn abandon(&mut self, batch: &Batch, reason: &str) {
        self.shared.warn(format!(
            "disconnecting ZooKeeper clients whose writes cannot be stored: {reason}"
        ));
        for group in &batch.groups {
            self.disconnect(group.connection);
        }
    }

    /// Takes the list of live sessions to report to the raft leader; `None` if no report is needed.
    pub fn take_active_sessions(&mut self) -> Option<Vec<SessionId>> {
        let heard = std::mem::take(&mut self.shared.heard);
        (!heard.is_empty() || !self.by_session.is_empty()).then(|| heard.into_iter().collect())
    }

    /// Records that the raft leader has received the liveness report sent at `sent`, and that this server has caught up
    /// with the log.
    pub fn reported(&mut self, sent: Instant) {
        self.contact = sent;
    }

    /// Requeues the sessions from a failed liveness report, so that the next report includes them.
    pub fn report_failed(&mut self, sessions: Vec<SessionId>) {
        self.shared.heard.extend(sessions);
    }

    /// Closes connections that have timed out.
    ///
    /// If this server has lost contact with the raft leader, it closes healthy connections too, for two reasons. First,
    /// clients need time to move to another server before their sessions expire. Second, a client whose session may
    /// have expired must not believe that it still holds a lock.
    pub fn tick(&mut self, now: Instant) {
        while let Some((_, id)) = self.shared.deadlines.first().filter(|(at, _)| *at <= now) {
            self.disconnect(*id);
        }
        let contact = self.contact;
        if now >= contact + MIN_ISOLATION {
            self.disconnect_where(|connection| connection.is_isolated(contact, now));
        }
    }

    /// Takes the pending warnings so that they can be logged. The number of pending warnings is limited, so clients
    /// cannot make it grow indefinitely.
    pub fn take_warnings(&mut self) -> BTreeSet<String> {
        std::mem::take(&mut self.shared.warnings)
    }

    fn disconnect_where(&mut self, is_chosen: impl Fn(&Connection) -> bool) {
        let chosen = self.connections.values().filter(|connection| is_chosen(connection));
        for id in chosen.map(|connection| connection.client.id).collect::<Vec<_>>() {
            self.disconnect(id);
        }
    }

    /// Updates the memory charged to a connection. If the total exceeds the limit, closes the connections that use the
    /// most memory.
    fn charge(&mut self, id: ConnectionId) {
        let Some(connection) = self.connections.get_mut(&id) else { return };
        let weight = connection.weight() + self.shared.watches.weight(id);
        self.memory = self.memory - std::mem::replace(&mut connection.charged, weight) + weight;
        while self.memory > self.shared.settings.buffer_max_bytes
            && let Some(largest) = self.connections.values().max_by_key(|it| it.charged)
        {
            let Arrival { id, address, .. } = largest.client;
            self.shared.warn(format!("closing the connection of ZooKeeper client {address}: the memory for buffers and watches is used up, and this client uses the most"));
            self.disconnect(id);
        }
    }
}
