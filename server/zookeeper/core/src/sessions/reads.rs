//! Answers the requests that do not go through the log, and sets their watches.

use std::sync::Arc;

use model::Instant;

use super::Shared;
use super::connection::Connection;
use crate::acl::Identity;
use crate::jute::request::{NodeRead, Read, SetWatches};
use crate::jute::{Writer, opcode, reply};
use crate::watches::{Event, Kinds, Watches};
use crate::{ConnectionId, ErrorCode, Permissions, SessionId, Tree, Znode, Zxid};

/// Limit on unsent output in bytes. A connection that exceeds the limit is closed instead of getting another reply.
const MAX_OUTPUT_BYTES: usize = 128 << 20;
/// Maximum number of nodes and ACL entries that a connection may visit before other connections get a turn.
const MAX_COST: usize = 4_000_000;

impl Connection {
    /// Answers the oldest request if it is a read. Returns the number of nodes that the read visited.
    pub(super) fn answer_next_read(
        &mut self,
        shared: &mut Shared,
        tree: &Tree,
        zxid: Zxid,
        now: Instant,
    ) -> Option<usize> {
        let (header, read) = self.queue.pop_read()?;
        let (id, session, output) = (self.client.id, self.client.session, &mut self.output.bytes);
        let mut reading = Reading {
            tree,
            watches: &mut shared.watches,
            id,
            session,
            identity: &self.identity,
            cost: self.cost_since_step,
        };
        if let Read::SetWatches(watches) = &read {
            reading.restore(watches, output);
        }
        let (start, mut outcome) = (output.len(), Ok(()));
        reply::reply(output, header.xid, zxid, |writer| {
            outcome = reading.answer(&read, writer);
            outcome
        });
        let cost = reading.cost - self.cost_since_step;
        if outcome == Err(ErrorCode::QuotaExceeded) {
            output.truncate(start);
            self.warn(
                shared,
                &format!(
                    "it asked for more than {} MiB or {MAX_COST} nodes at once",
                    MAX_OUTPUT_BYTES >> 20
                ),
            );
            self.abort(shared, now);
        } else {
            self.replied(shared, header, start, zxid, now);
        }
        Some(cost)
    }
}

struct Reading<'a> {
    tree: &'a Tree,
    watches: &'a mut Watches,
    id: ConnectionId,
    session: SessionId,
    identity: &'a Identity,
    cost: usize,
}

impl Reading<'_> {
    fn answer(&mut self, read: &Read, writer: &mut Writer<'_>) -> Result<(), ErrorCode> {
        self.check_limits(writer)?;
        match read {
            Read::Node(read) => self.node(read, writer)?,
            Read::Multi(reads) => {
                for read in reads {
                    self.check_limits(writer)?;
                    let start = writer.0.len();
                    if let Err(code) = self.node(read, writer.step(read.opcode)) {
                        writer.0.truncate(start);
                        writer.failed_step(code.number());
                    }
                }
                writer.end_of_steps();
            }
            Read::Ephemerals { prefix } => {
                self.cost += self.tree.count_ephemerals(self.session);
                let paths =
                    self.tree.ephemerals(self.session).filter(|path| path.starts_with(&**prefix));
                writer.strings(paths.collect::<Vec<_>>().into_iter());
            }
            Read::WhoAmI => {
                let users = self.identity.users();
                writer.count(users.len());
                for (scheme, user) in users {
                    writer.string(scheme).string(&user);
                }
            }
            Read::AddWatch(path, kinds) => {
                self.watches.add(self.id, path, *kinds);
                writer.int(0);
            }
            Read::CheckWatches(path, kinds) | Read::RemoveWatches(path, kinds)
                if !self.watches.has(self.id, path, *kinds) =>
            {
                return Err(ErrorCode::NoWatcher);
            }
            Read::RemoveWatches(path, kinds) => self.watches.remove(self.id, path, *kinds),
            // Compat: this is how ZooKeeper answers when SASL is not configured.
            Read::Sasl => {
                writer.data(None);
            }
            Read::CheckWatches(..) | Read::SetWatches(_) | Read::Ping => {}
            Read::Refused(code) => return Err(*code),
        }
        Ok(())
    }

    fn check_limits(&self, writer: &Writer<'_>) -> Result<(), ErrorCode> {
        if writer.0.len() > MAX_OUTPUT_BYTES || self.cost > MAX_COST {
            Err(ErrorCode::QuotaExceeded)
        } else {
            Ok(())
        }
    }

    fn node(&mut self, read: &NodeRead, writer: &mut Writer<'_>) -> Result<(), ErrorCode> {
        let mut watch = |kinds| {
            if read.watch {
                self.watches.add(self.id, &read.path, kinds);
            }
        };
        if read.opcode == opcode::EXISTS && read.path.contains('\0') {
            return Err(ErrorCode::BadArguments);
        }
        let path = if read.path.is_empty() { "/" } else { &*read.path };
        let Some(node) = self.tree.shown(path) else {
            if read.opcode == opcode::EXISTS {
                watch(Kinds::DATA);
            }
            return Err(ErrorCode::NoNode);
        };
        self.cost += self.tree.client_view_cost(path) + node.acl.cost();
        let may = |needed| node.acl.allows(self.identity, needed);
        match read.opcode {
            opcode::GET_ACL if may(Permissions::ADMIN) => writer.acl(&node.acl.entries()),
            _ if !may(Permissions::READ) => return Err(ErrorCode::NoAuth),
            // Compat: ZooKeeper checks the ACL for `exists` since 3.8.4 (ZOOKEEPER-2590).
            opcode::EXISTS => {
                watch(Kinds::DATA);
                &mut *writer
            }
            opcode::GET_ACL => writer.acl(&node.acl.masked()),
            opcode::GET_DATA => {
                watch(Kinds::DATA);
                writer.data(node.data.as_deref())
            }
            opcode::GET_ALL_CHILDREN_NUMBER => {
                let count = self.tree.under(path).count();
                self.cost += count;
                writer.count(count - 1)
            }
            _ => {
                watch(Kinds::CHILDREN);
                self.cost += node.children.len();
                writer.strings(node.children.iter())
            }
        };
        if !matches!(read.opcode, opcode::GET_CHILDREN | opcode::GET_ALL_CHILDREN_NUMBER) {
            writer.stat(&node.stat());
        }
        Ok(())
    }

    /// Restores the watches from the client's previous connection. A watch fires immediately if its node has changed in
    /// the meantime.
    fn restore(&mut self, watches: &SetWatches, output: &mut Vec<u8>) {
        let is_new = |zxid: Zxid| zxid.as_u64() > watches.last_zxid;
        let mut restore =
            |paths: &[Arc<str>], kinds, missed: &dyn Fn(Option<&Znode>) -> Option<Event>| {
                self.cost += paths.len();
                for path in paths {
                    match missed(self.tree.get(path)) {
                        Some(event) => reply::event(output, event, path),
                        None => self.watches.add(self.id, path, kinds),
                    }
                }
            };
        let deleted = Some(Event::Deleted);
        restore(&watches.data, Kinds::DATA, &|node| {
            node.map_or(deleted, |it| is_new(it.mzxid).then_some(Event::DataChanged))
        });
        restore(&watches.missing, Kinds::DATA, &|node| node.map(|_| Event::Created));
        restore(&watches.children, Kinds::CHILDREN, &|node| {
            node.map_or(deleted, |it| is_new(it.pzxid).then_some(Event::ChildrenChanged))
        });
        restore(&watches.persistent, Kinds::PERSISTENT, &|_| None);
        restore(&watches.recursive, Kinds::RECURSIVE, &|_| None);
    }
}
