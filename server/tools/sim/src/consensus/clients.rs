//! Simulated ZooKeeper clients that speak the real protocol to the real server code. This module also holds the state
//! that the clients share, which the invariant checks inspect.

mod client;
mod connection;
mod replies;
mod request;

use std::ops::Range;
use std::sync::Arc;

use model::Instant;
use zookeeper_core::StateMachine;

use self::client::Client;
use self::request::counter_path;
use crate::invariants::ephemerals::{Ephemerals, MEMBERS};
use crate::invariants::expiry::Expiry;
use crate::invariants::watch_order::Changes;
use crate::masters::Masters;
use crate::random::Random;
use crate::trace::Trace;
use crate::{Bug, Violation};

const CLIENTS: usize = 4;

/// The simulated ZooKeeper clients; empty by default.
#[derive(Default)]
pub(super) struct Clients {
    /// The hosts that clients connect to.
    pub(super) hosts: Range<usize>,
    /// Whether clients randomly switch servers, go silent and close their sessions. The first client never does any of
    /// these things.
    pub(super) are_disruptive: bool,
    clients: Vec<Client>,
    shared: Shared,
    /// The most recent state that any master has applied.
    state: Arc<StateMachine>,
}

/// The combined observations of all clients.
#[derive(Default)]
struct Shared {
    /// The highest count that any client has seen, keyed by the counter's owner.
    counts: [i32; CLIENTS],
    changes: Changes,
    ephemerals: Ephemerals,
    expiry: Expiry,
    tally: Tally,
}

/// Counts the disruptions that the clients have experienced.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Tally {
    pub(super) replies: u64,
    /// Sessions that were resumed on another server.
    pub(super) moves: u64,
    pub(super) events: u64,
    /// Watch events for changes made while the client was switching servers.
    pub(super) missed_events: u64,
    /// The number of connections that ended after one of their writes had been applied, but before the client received
    /// the answer.
    pub(super) lost_answers: u64,
    pub(super) expiries: u64,
}

impl Clients {
    pub(super) fn new(hosts: usize, bug: Option<Bug>) -> Self {
        let clients =
            (0..CLIENTS).map(|index| Client { index, bug, ..Client::default() }).collect();
        Self { hosts: 0..hosts, are_disruptive: true, clients, ..Self::default() }
    }

    pub(super) fn tally(&self) -> Tally {
        Tally { expiries: self.shared.expiry.expired, ..self.shared.tally }
    }

    /// The current value of each client's counter.
    pub(super) fn counts(&self) -> [i32; CLIENTS] {
        self.shared.counts
    }

    pub(super) fn open_sessions(&self) -> usize {
        self.state.client_sessions().len()
    }

    /// Freezes all clients. Their connections stay open.
    pub(super) fn silence(&mut self, until: Instant) {
        self.clients.iter_mut().for_each(|client| client.silent_until = until);
    }

    pub(super) fn step(
        &mut self,
        masters: &mut Masters,
        random: &mut Random,
        trace: &mut Trace,
    ) -> Result<(), Violation> {
        if self.clients.is_empty() {
            return Ok(());
        }
        let now = masters.now;
        for cluster in (0..masters.hosts.len()).filter_map(|host| masters.cluster(host)) {
            self.observe(cluster.state(), now)?;
        }
        for (index, client) in self.clients.iter_mut().enumerate() {
            if now < client.silent_until {
                client.stay_silent(random);
                continue;
            }
            client.receive(&mut self.shared, now, trace).map_err(|violation| Violation {
                found: format!("client {index}: {}", violation.found),
                ..violation
            })?;
            if client.connection.is_none() && random.percent(10) {
                client.connect(masters, self.hosts.start + random.index(self.hosts.len()));
            }
            if client.maybe_queue_requests(&self.shared, random)
                && self.are_disruptive
                && index > 0
                && let Some(what) = client.maybe_disrupt(&mut self.shared, now, random)
            {
                trace.note(now, || format!("client {index} {what}"));
            }
            client.transmit(random);
        }
        Ok(())
    }

    fn observe(&mut self, state: Arc<StateMachine>, now: Instant) -> Result<(), Violation> {
        if state.zxid() <= self.state.zxid() {
            return Ok(());
        }
        let before = std::mem::replace(&mut self.state, state);
        let Self { state, shared, .. } = self;
        for session in before.client_sessions().keys().copied() {
            if state.client_session(session).is_none() {
                shared.ephemerals.ended(session, state.zxid().as_u64());
                shared.expiry.ended(session, now)?;
            }
        }
        for path in (0..CLIENTS).map(counter_path).chain([MEMBERS.to_owned()]) {
            // Tracking one zxid per znode is enough, because none of these znodes changes both its data and its
            // children. Counter znodes change only their data, and `MEMBERS` changes only its children.
            if let Some(node) = state.client().get(&path) {
                shared.changes.note(&path, node.mzxid.max(node.pzxid).as_u64());
            }
        }
        shared.ephemerals.check_state(state)
    }
}
