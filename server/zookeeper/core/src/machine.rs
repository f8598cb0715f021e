//! The state machine, which applies log entries in order.
//!
//! Every entry consumes a zxid, even if it is refused. Apart from that, a refused write changes nothing.

use std::sync::Arc;

use model::{RecordWrite, Timestamp};

use crate::mutation::Mutation;
use crate::staged::{Staged, bytes_of};
use crate::tree::{Author, Stamp};
use crate::{
    Acl, Change, Chunk, ClientSession, Command, Entry, Fence, MAX_STAGED_BYTES, Namespace, NodeId,
    Operation, OperationResult, Outcome, Records, Refusal, Report, Session, SessionId, Tree, Write,
    Zxid,
};

mod clients;
mod stored;

pub(crate) use clients::MAX_SESSIONS;
pub use stored::{Piece, RestoreError, Restorer, Stored, StoredNode};

/// The replicated state. A clone is an O(1) snapshot.
///
/// Snapshots store every field except `report`.
#[derive(Debug, Clone, Default)]
pub struct StateMachine {
    client: Tree,
    platform: Records,
    sessions: imbl::OrdMap<SessionId, Session>,
    client_sessions: imbl::OrdMap<SessionId, ClientSession>,
    /// For each master, the sequence number of its last batch of client requests.
    batches: imbl::OrdMap<NodeId, u64>,
    zxid: Zxid,
    time: Timestamp,
    report: Report,
}

impl StateMachine {
    /// The tree that ZooKeeper clients see.
    pub fn client(&self) -> &Tree {
        &self.client
    }

    /// The platform's records.
    pub fn platform(&self) -> &Records {
        &self.platform
    }

    /// Returns a master's session if it is open.
    pub fn session(&self, id: SessionId) -> Option<&Session> {
        self.sessions.get(&id)
    }

    /// The masters' open sessions, sorted by id.
    pub fn sessions(&self) -> impl Iterator<Item = (SessionId, &Session)> {
        self.sessions.iter().map(|(id, session)| (*id, session))
    }

    /// Returns a ZooKeeper client's session if it is open.
    pub fn client_session(&self, id: SessionId) -> Option<&ClientSession> {
        self.client_sessions.get(&id)
    }

    /// The open sessions of ZooKeeper clients.
    pub fn client_sessions(&self) -> &imbl::OrdMap<SessionId, ClientSession> {
        &self.client_sessions
    }

    /// Zxid of the last transaction.
    pub fn zxid(&self) -> Zxid {
        self.zxid
    }

    /// The latest time of any entry.
    pub fn time(&self) -> Timestamp {
        self.time
    }

    /// The changes made by the last applied entry, in order. Empty for a machine that was just restored.
    pub fn changes(&self) -> &[Change] {
        self.report.changes()
    }

    /// Takes the report of the last applied entry.
    pub fn take_report(&mut self) -> Report {
        std::mem::take(&mut self.report)
    }

    /// Checks that a write with this fence would be accepted: the session is open and owns its election node.
    ///
    /// # Errors
    /// The refusal that such a write would get.
    pub fn check_fence(&self, fence: &Fence) -> Result<(), Refusal> {
        if !self.sessions.contains_key(&fence.session) {
            return Err(Refusal::SessionClosed { session: fence.session });
        }
        let holds = self.client.get(&fence.node).is_some_and(|node| {
            node.ephemeral_owner() == Some(fence.session) && node.czxid.as_u64() == fence.epoch.0
        });
        if holds {
            Ok(())
        } else {
            Err(Refusal::Deposed { session: fence.session, node: fence.node.to_string() })
        }
    }

    /// Applies one entry, which was proposed in raft term `term`.
    ///
    /// Deterministic: given the same state and entry, every node produces the same new state and outcome. Terms must
    /// not decrease from one entry to the next.
    pub fn apply(&mut self, term: u64, entry: &Entry) -> Outcome {
        self.zxid = self.zxid.next(term);
        self.time = self.time.max(entry.time);
        self.report = Report::default();
        match &entry.command {
            Command::OpenSession { session, node } => self.open_node_session(*session, *node),
            Command::CloseSession { session } => self.close_session(*session),
            Command::Write(write) => self.write(write, 0),
            Command::Reserved => self.applied(),
            Command::Stage(chunk) => self.stage(chunk),
            Command::WriteStaged { write, chunks } => self.write(write, *chunks),
            Command::Clients(batch) => self.apply_batch(batch),
            Command::Maintain(work) => self.maintain(work, entry.time),
        }
    }

    fn applied(&self) -> Outcome {
        Outcome::Applied { zxid: self.zxid, results: Vec::new() }
    }

    /// Opens a session for a node's new process, and closes the sessions of that node's earlier processes. Client
    /// sessions stay open, because clients can resume them through another process.
    fn open_node_session(&mut self, id: SessionId, node: NodeId) -> Outcome {
        let older: Vec<_> = self
            .sessions()
            .filter(|(other, session)| session.node == node && *other != id)
            .map(|(other, _)| other)
            .collect();
        for other in older {
            self.close_session(other);
        }
        if !self.sessions.contains_key(&id) {
            self.sessions.insert(id, Session::new(node));
        }
        self.applied()
    }

    fn close_session(&mut self, id: SessionId) -> Outcome {
        if self.sessions.remove(&id).is_some() {
            self.client.end_session(self.zxid, id, &mut self.report.changes);
        }
        self.applied()
    }

    /// Stages a chunk. If the chunk's write already has an outcome, the chunk is a late retry and changes nothing.
    fn stage(&mut self, chunk: &Chunk) -> Outcome {
        let Some(session) = self.sessions.get_mut(&chunk.session) else {
            return Outcome::Refused(Refusal::SessionClosed { session: chunk.session });
        };
        let is_done =
            chunk.sequence < session.answered || session.outcomes.contains_key(&chunk.sequence);
        if is_done {
            return Outcome::Refused(Refusal::Forgotten { sequence: chunk.sequence });
        }
        if let Some(error) = chunk.records.iter().find_map(|record| Records::check(record).err()) {
            return Outcome::Refused(Refusal::Record(error));
        }
        if session.staged_bytes().saturating_add(bytes_of(&chunk.records)) > MAX_STAGED_BYTES {
            return Outcome::Refused(Refusal::TooMuchStaged { session: chunk.session });
        }
        session.staged.entry(chunk.sequence).or_default().add(chunk.index, &chunk.records);
        self.applied()
    }

    /// Applies a write, including any chunks of it that were staged in advance. `chunks` is the number of staged chunks
    /// that the write should have.
    fn write(&mut self, write: &Write, chunks: u32) -> Outcome {
        let Some(session) = self.sessions.get(&write.session) else {
            return Outcome::Refused(Refusal::SessionClosed { session: write.session });
        };
        if let Some(outcome) = session.outcomes.get(&write.sequence) {
            return outcome.clone();
        }
        if write.sequence < session.answered {
            return Outcome::Refused(Refusal::Forgotten { sequence: write.sequence });
        }
        let staged = session.staged.get(&write.sequence).cloned().unwrap_or_default();
        let outcome = if staged.is_complete(chunks) {
            match self.perform(write, &staged) {
                Ok(results) => Outcome::Applied { zxid: self.zxid, results },
                Err(refusal) => Outcome::Refused(refusal),
            }
        } else {
            Outcome::Refused(Refusal::Incomplete { sequence: write.sequence, chunks })
        };
        if let Some(session) = self.sessions.get_mut(&write.session) {
            session.staged.remove(&write.sequence);
            session.forget_below(write.answered);
            session.outcomes.insert(write.sequence, outcome.clone());
        }
        outcome
    }

    /// Performs all of a write or, on error, none of it.
    fn perform(&mut self, write: &Write, staged: &Staged) -> Result<Vec<OperationResult>, Refusal> {
        if let Some(fence) = &write.fence {
            self.check_fence(fence)?;
        }
        for record in &write.records {
            Records::check(record).map_err(Refusal::Record)?;
        }
        let stamp = Stamp { author: Author::Platform, zxid: self.zxid, time: self.time };
        let mutation = |operation: &Operation| Mutation::of(operation.clone(), write.session);
        let mutations: Vec<_> = write.operations.iter().map(mutation).collect();
        let results = self
            .client
            .perform_all(stamp, &mutations, &mut self.report.changes)
            .map_err(|(index, code)| Refusal::Failed { index, code })?;
        for record in staged.records().chain(&write.records) {
            self.write_record(record);
        }
        Ok(results)
    }

    fn write_record(&mut self, record: &RecordWrite) {
        if let Some(kind) = self.platform.write(self.zxid, record) {
            let path = Arc::from(record.path.as_str());
            self.report.changes.push(Change {
                namespace: Namespace::Platform,
                path,
                kind,
                acl: Acl::default(),
            });
        }
    }
}

#[cfg(test)]
mod tests;
