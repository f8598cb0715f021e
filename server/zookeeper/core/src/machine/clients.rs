//! Applies the requests of ZooKeeper clients. Each request is a transaction with a zxid of its own.

use std::cell::Cell;

use model::Timestamp;

use super::StateMachine;
use crate::batch::{Action, Group, Receipt, Verdict};
use crate::mutation::Mutation;
use crate::tree::{Author, Stamp};
use crate::{Batch, ClientSession, ErrorCode, Maintenance, NodeId, Outcome, SessionId};

/// Maximum number of client sessions. Sessions have their own limit and do not count towards the tree's size limit,
/// because a client must still be able to connect and delete nodes when the tree is full.
pub(crate) const MAX_SESSIONS: usize = 100_000;

impl StateMachine {
    /// The number of a master's last batch, or 0.
    pub(crate) fn last_batch(&self, node: NodeId) -> u64 {
        self.batches.get(&node).copied().unwrap_or(0)
    }

    pub(super) fn apply_batch(&mut self, batch: &Batch) -> Outcome {
        if batch.number <= self.last_batch(batch.node) {
            return self.applied();
        }
        self.batches.insert(batch.node, batch.number);
        self.report.batch_bytes = batch.weight();
        self.client.add_built_in_nodes();
        for group in &batch.groups {
            for request in &group.requests {
                let before =
                    request.follows_read.then(|| Box::new((self.client.clone(), self.zxid)));
                let receipt = self.transact(group.session, |machine| {
                    machine.apply_action(group, &request.action, batch.max_bytes)
                });
                self.report.receipts.push(Receipt {
                    connection: Some(group.connection),
                    before,
                    ..receipt
                });
            }
        }
        self.applied()
    }

    /// Applies a maintenance command. `now` is the raft leader's wall-clock time. If a clock has been set back, the
    /// state machine's own time may be far ahead of `now`.
    pub(super) fn maintain(&mut self, work: &Maintenance, now: Timestamp) -> Outcome {
        self.client.add_built_in_nodes();
        match work {
            Maintenance::Expire(sessions) => {
                for session in sessions {
                    let receipt =
                        self.transact(*session, |machine| machine.close_client_session(*session));
                    self.report.receipts.push(receipt);
                }
            }
            Maintenance::Reap(limit) => {
                for path in self.client.expired(now).take(*limit).cloned().collect::<Vec<_>>() {
                    self.report.changes.extend(self.client.remove(self.zxid, &path));
                }
            }
            Maintenance::ListServers(servers) => {
                self.report.changes.extend(self.client.set_servers(servers, self.zxid, self.time));
            }
        }
        self.applied()
    }

    fn transact(&mut self, session: SessionId, work: impl FnOnce(&mut Self) -> Verdict) -> Receipt {
        self.zxid = self.zxid.next(self.zxid.term());
        let earlier = self.report.changes.len();
        let verdict = work(self);
        let changes = self.report.changes.len() - earlier;
        Receipt { zxid: self.zxid, session, connection: None, before: None, changes, verdict }
    }

    fn apply_action(&mut self, group: &Group, action: &Action, max_bytes: u64) -> Verdict {
        let id = group.session;
        match (action, self.client_sessions.get(&id)) {
            (Action::Open(_), _) if self.client_sessions.len() >= MAX_SESSIONS => {
                Verdict::Rejected(ErrorCode::QuotaExceeded)
            }
            (Action::Open(new), None) if !self.sessions.contains_key(&id) => self.attach(id, new),
            (Action::Resume(new), Some(open)) if new.password == open.password => {
                match new.attached >= open.attached {
                    true => self.attach(id, new),
                    // This resume request was delayed on a partitioned server, and the client has since moved to
                    // another server.
                    false => Verdict::Rejected(ErrorCode::SessionMoved),
                }
            }
            (Action::Open(_) | Action::Resume(_), _) | (_, None) => {
                Verdict::Rejected(ErrorCode::SessionExpired)
            }
            (_, Some(open)) if open.connection != Some(group.connection) => {
                Verdict::Rejected(ErrorCode::SessionMoved)
            }
            (Action::Close, Some(_)) => self.close_client_session(id),
            (Action::Write(mutations), Some(_)) => {
                self.write_for_client(group, mutations, max_bytes)
            }
        }
    }

    fn attach(&mut self, id: SessionId, session: &ClientSession) -> Verdict {
        self.client_sessions.insert(id, ClientSession { attached: self.zxid, ..session.clone() });
        Verdict::Attached
    }

    fn close_client_session(&mut self, id: SessionId) -> Verdict {
        if self.client_sessions.remove(&id).is_some() {
            self.client.end_session(self.zxid, id, &mut self.report.changes);
        }
        Verdict::Closed
    }

    fn write_for_client(
        &mut self,
        group: &Group,
        mutations: &[Mutation],
        max_bytes: u64,
    ) -> Verdict {
        let author =
            Author::Client { identity: &group.identity, max_bytes, acl_checks: &Cell::new(0) };
        let stamp = Stamp { author, zxid: self.zxid, time: self.time };
        match self.client.perform_all(stamp, mutations, &mut self.report.changes) {
            Ok(results) => Verdict::Written(results),
            Err((_, ErrorCode::QuotaExceeded)) => {
                // Reject this connection's later writes too. The client sees the quota error only as a disconnect.
                // After a disconnect, a client may assume that if one write was not applied, then no later write was
                // applied.
                if let Some(session) = self.client_sessions.get_mut(&group.session) {
                    session.connection = None;
                }
                Verdict::Rejected(ErrorCode::QuotaExceeded)
            }
            Err((index, code)) => Verdict::Failed { index, code },
        }
    }
}
