//! The raft leader's timer queue for client sessions. It is not replicated, so a new leader gives every session a full
//! time-out.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use imbl::OrdMap;
use imbl::ordmap::DiffItem;
use model::Instant;

use crate::{ClientSession, SessionId, StateMachine};

/// How often each server tells the raft leader which sessions it has heard from.
pub const REPORT_INTERVAL: Duration = Duration::from_millis(250);
/// Target number of sessions and ephemeral nodes to delete per log entry.
const ENTRY_BUDGET: usize = 2_000;

/// The deadlines of all client sessions.
#[derive(Debug, Default)]
pub struct Expiry {
    sessions: OrdMap<SessionId, ClientSession>,
    deadlines: BTreeMap<SessionId, Instant>,
    queue: BTreeSet<(Instant, SessionId)>,
}

impl Expiry {
    /// Starts the timers of new and resumed sessions, and drops those of closed ones. Costs O(changes).
    pub fn observe(&mut self, state: &StateMachine, now: Instant) {
        let old = std::mem::replace(&mut self.sessions, state.client_sessions().clone());
        for change in old.diff(state.client_sessions()) {
            let (DiffItem::Add(id, _)
            | DiffItem::Remove(id, _)
            | DiffItem::Update { new: (id, _), .. }) = change;
            self.heard(*id, now);
        }
    }

    /// Restarts the timer of a session, if it is open.
    pub fn heard(&mut self, id: SessionId, now: Instant) {
        if let Some(old) = self.deadlines.remove(&id) {
            self.queue.remove(&(old, id));
        }
        if let Some(session) = self.sessions.get(&id) {
            // Add a grace period. If a packet arrives at the last moment, the server needs time to report it to the
            // raft leader.
            let deadline = now + session.timeout + REPORT_INTERVAL * 2;
            self.deadlines.insert(id, deadline);
            self.queue.insert((deadline, id));
        }
    }

    /// Returns expired sessions, but only as many as one log entry should close.
    pub fn due(&self, state: &StateMachine, now: Instant) -> Vec<SessionId> {
        let mut cost = 0;
        let due = self.queue.iter().take_while(|(deadline, id)| {
            let fits = cost < ENTRY_BUDGET;
            cost += 1 + state.client().count_ephemerals(*id);
            fits && *deadline <= now
        });
        due.map(|(_, id)| *id).collect()
    }
}
