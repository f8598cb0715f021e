//! Turns applied entries into watch events and replies.

use std::sync::Arc;

use model::Instant;

use super::Server;
use super::connection::Phase;
use crate::batch::{Receipt, Verdict};
use crate::jute::reply;
use crate::jute::request::ReplyForm;
use crate::machine::MAX_SESSIONS;
use crate::tree::{MAX_ACL_CHECKS, MAX_EPHEMERALS};
use crate::watches::Event;
use crate::{
    Acl, Change, ChangeKind, ConnectionId, ErrorCode, Namespace, Permissions, Report, StateMachine,
    parent,
};

impl Server {
    /// Moves the server on to `state`. `reports` must contain, in order, the reports of all log entries that were
    /// applied since the previous state.
    pub fn advance(&mut self, reports: &[Report], state: Arc<StateMachine>, now: Instant) {
        for report in reports {
            let mut changes = report.changes.iter();
            for receipt in &report.receipts {
                self.answer_earlier_reads(receipt, now);
                self.notify(changes.by_ref().take(receipt.changes));
                if let Some(id) = receipt.connection {
                    self.answer_write(id, receipt, now);
                }
                self.follow_session(receipt);
            }
            self.notify(changes);
        }
        self.shared.state = state;
    }

    /// Jumps to `state` when the intermediate changes are unknown. Closes all connections, so that their clients
    /// reconnect and find out what they have missed.
    pub fn reset(&mut self, state: Arc<StateMachine>) {
        self.disconnect_where(|_| true);
        self.shared.state = state;
    }

    fn answer_earlier_reads(&mut self, receipt: &Receipt, now: Instant) {
        if let (Some(id), Some((tree, zxid))) = (receipt.connection, receipt.before.as_deref())
            && let Some(connection) = self.connections.get_mut(&id)
        {
            while let Some(cost) = connection.answer_next_read(&mut self.shared, tree, *zxid, now) {
                connection.cost_since_step += cost;
            }
            self.woken.insert(id);
            self.charge(id);
        }
    }

    fn notify<'a>(&mut self, changes: impl Iterator<Item = &'a Change>) {
        for Change { namespace, path, kind, acl } in changes {
            if *namespace != Namespace::Client || self.shared.watches.is_empty() {
                continue;
            }
            let event = match kind {
                ChangeKind::Created => Event::Created,
                ChangeKind::Set => Event::DataChanged,
                ChangeKind::Deleted => Event::Deleted,
            };
            self.trigger(event, path, acl);
            if let Some(parent) = parent(path).filter(|_| event != Event::DataChanged) {
                self.trigger(Event::ChildrenChanged, parent, &Acl::default());
            }
        }
    }

    fn trigger(&mut self, event: Event, path: &str, acl: &Acl) {
        for (id, is_one_shot) in self.shared.watches.trigger(event, path) {
            // If the watch is persistent, check the client's read permission before sending the event. Any client can
            // set a persistent watch, so without this check the events could reveal nodes that the client may not read.
            if let Some(connection) = self.connections.get_mut(&id)
                && (is_one_shot || acl.allows(&connection.identity, Permissions::READ))
            {
                reply::event(&mut connection.output.bytes, event, path);
                connection.statistics.sent += 1;
                self.shared.statistics.sent += 1;
                self.woken.insert(id);
                self.charge(id);
            }
        }
    }

    fn answer_write(
        &mut self,
        id: ConnectionId,
        Receipt { zxid, verdict, .. }: &Receipt,
        now: Instant,
    ) {
        let Some(connection) = self.connections.get_mut(&id) else { return };
        let Some((header, form)) = connection.queue.pop_write() else { return };
        let (shared, start) = (&mut self.shared, connection.output.bytes.len());
        match (verdict, &form) {
            (Verdict::Rejected(ErrorCode::QuotaExceeded), ReplyForm::Handshake { .. }) => {
                connection.warn(
                    shared,
                    &format!("the cluster has reached its limit of {MAX_SESSIONS} sessions"),
                );
            }
            (Verdict::Rejected(ErrorCode::QuotaExceeded), _) => {
                let limit = shared.settings.tree_max_bytes;
                connection.warn(shared, &format!("its write would exceed one of three limits: {limit} bytes in the tree (delete nodes or increase --tree_max_bytes), {MAX_EPHEMERALS} ephemeral nodes per session, or {MAX_ACL_CHECKS} ACL entries checked per multi (split the multi)"));
            }
            // Send no reply, so that the client retries. The client would interpret any rejection as "session expired".
            (Verdict::Rejected(ErrorCode::SessionMoved), ReplyForm::Handshake { .. }) => {}
            (_, ReplyForm::Handshake { has_read_only_flag }) => {
                let timeout = connection.timeout.filter(|_| *verdict == Verdict::Attached);
                let session = timeout.map(|timeout| {
                    (connection.client.session, connection.client.password, timeout)
                });
                reply::handshake(&mut connection.output.bytes, session, *has_read_only_flag);
                connection.phase = Phase::Open;
                connection.set_deadline(shared, None);
            }
            _ => reply::reply(&mut connection.output.bytes, header.xid, *zxid, |writer| {
                writer.verdict(header.opcode, &form, verdict)
            }),
        }
        connection.replied(shared, header, start, *zxid, now);
        if let Verdict::Rejected(_) = verdict {
            connection.abort(shared, now);
        }
        self.woken.insert(id);
    }

    /// Closes the old connection of a session that has moved or ended.
    fn follow_session(&mut self, receipt: &Receipt) {
        if !matches!(receipt.verdict, Verdict::Attached | Verdict::Closed) {
            return;
        }
        let old = match receipt.connection.filter(|id| self.connections.contains_key(id)) {
            Some(id) => self.by_session.insert(receipt.session, id),
            None => self.by_session.remove(&receipt.session),
        };
        if let Some(old) = old.filter(|old| Some(*old) != receipt.connection) {
            self.disconnect(old);
        }
    }
}
