//! The state of one connection: its buffers, and the requests that wait for their replies.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::time::Duration;

use model::{Instant, Timestamp};

use super::statistics::Statistics;
use super::{IO_TIMEOUT, MIN_ISOLATION, Shared};
use crate::acl::Identity;
use crate::batch::Logged;
use crate::jute::request::{Read, ReplyForm};
use crate::{ConnectionId, Password, SessionId, Zxid};

/// Maximum capacity in bytes that an empty buffer retains.
const MAX_IDLE_CAPACITY: usize = 4 << 10;

/// A new connection. The driver (the code that does the I/O) generates the id, the session id and the password
/// randomly.
#[derive(Debug, Clone, Copy)]
pub struct Arrival {
    /// Identifies the connection.
    pub id: ConnectionId,
    /// The client's address.
    pub address: SocketAddr,
    /// When the client connected.
    pub time: Timestamp,
    /// The session that the client gets, unless it resumes one.
    pub session: SessionId,
    /// The password of that session.
    pub password: Password,
}

/// What the driver must do next for a connection, besides sending its output.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Next {
    /// Read more bytes from the client.
    Receive,
    /// Run another step, after other connections have had their turn.
    Step,
    /// Wait until the connection is woken or some output has been sent.
    Wait,
    /// Answer this four-letter word by calling [`super::Server::answer_word`].
    Word(&'static str),
    /// Close the connection.
    Close,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Phase {
    /// Waits for a handshake or a four-letter word.
    New,
    /// Waits for the handshake to be committed to the replicated log.
    Attaching,
    Open,
    /// Takes no more requests, and closes once the earlier ones are answered.
    Closing,
}

#[derive(Debug)]
pub(super) struct Connection {
    pub(super) client: Arrival,
    pub(super) identity: Identity,
    pub(super) phase: Phase,
    /// The negotiated session time-out; `None` before the handshake.
    pub(super) timeout: Option<Duration>,
    /// When the handshake arrived.
    pub(super) since: Instant,
    deadline: Option<Instant>,
    pub(super) input: Buffer,
    pub(super) has_input_ended: bool,
    pub(super) output: Buffer,
    pub(super) queue: Queue,
    /// The queued writes that are not in a batch yet.
    pub(super) unsent: VecDeque<Logged>,
    /// The bytes charged to this connection in the server's memory total.
    pub(super) charged: usize,
    /// Number of nodes visited, since the last step, by reads that were queued between two writes. Such reads are
    /// answered while log entries are delivered, without yielding to other connections, so their cost is added up here.
    pub(super) cost_since_step: usize,
    pub(super) statistics: Statistics,
    pub(super) last_reply: LastReply,
}

#[derive(Debug, Default)]
pub(super) struct LastReply {
    pub(super) opcode: i32,
    pub(super) xid: i32,
    pub(super) zxid: Zxid,
    pub(super) at: Instant,
}

impl Connection {
    pub(super) fn new(client: Arrival, now: Instant) -> Self {
        Self {
            client,
            identity: Identity::new(client.address.ip()),
            phase: Phase::New,
            timeout: None,
            since: now,
            deadline: None,
            input: Buffer::default(),
            has_input_ended: false,
            output: Buffer::default(),
            queue: Queue::default(),
            unsent: VecDeque::new(),
            charged: 0,
            cost_since_step: 0,
            statistics: Statistics::default(),
            last_reply: LastReply::default(),
        }
    }

    pub(super) fn receive(&mut self, bytes: &[u8]) {
        self.has_input_ended |= bytes.is_empty();
        self.input.bytes.extend_from_slice(bytes);
    }

    pub(super) fn set_deadline(&mut self, shared: &mut Shared, deadline: Option<Instant>) {
        if let Some(old) = std::mem::replace(&mut self.deadline, deadline) {
            shared.deadlines.remove(&(old, self.client.id));
        }
        shared.deadlines.extend(deadline.map(|at| (at, self.client.id)));
    }

    /// Whether the server has been out of contact with the raft leader for too long to keep serving this session.
    pub(super) fn is_isolated(&self, contact: Instant, now: Instant) -> bool {
        let allowed = self.timeout.map(|timeout| (timeout / 2).clamp(MIN_ISOLATION, IO_TIMEOUT));
        allowed.is_some_and(|allowed| now >= contact.max(self.since) + allowed)
    }

    /// Stops accepting requests. The connection closes once the pending requests have been answered.
    pub(super) fn finish(&mut self, shared: &mut Shared, now: Instant) {
        self.phase = Phase::Closing;
        self.set_deadline(shared, Some(now + IO_TIMEOUT));
    }

    /// Drops the unanswered requests. The replies that are already in the output are still sent.
    pub(super) fn abort(&mut self, shared: &mut Shared, now: Instant) {
        (self.queue, self.unsent) = Default::default();
        self.finish(shared, now);
    }

    /// Updates the statistics for the reply that starts at offset `start` in the output buffer.
    pub(super) fn replied(
        &mut self,
        shared: &mut Shared,
        to: Header,
        start: usize,
        zxid: Zxid,
        now: Instant,
    ) {
        let micros = now.as_nanos().saturating_sub(to.at.as_nanos()) / 1_000;
        for statistics in [&mut self.statistics, &mut shared.statistics] {
            statistics.sent += 1;
            statistics.latency.record(micros);
        }
        shared
            .statistics
            .reply_bytes
            .record((self.output.bytes.len() - start).saturating_sub(4) as u64);
        // Pings and other special packets have negative xids, which `cons` does not show.
        let xid = if to.xid < 0 { self.last_reply.xid } else { to.xid };
        self.last_reply = LastReply { opcode: to.opcode, xid, zxid, at: now };
    }

    /// Estimated memory use in bytes.
    pub(super) fn weight(&self) -> usize {
        self.input.bytes.capacity()
            + self.output.bytes.capacity()
            + self.queue.bytes
            + self.queue.requests.capacity() * size_of::<(Header, Pending)>()
    }
}

/// A FIFO byte buffer.
#[derive(Debug, Default)]
pub(super) struct Buffer {
    pub(super) bytes: Vec<u8>,
    consumed: usize,
}

impl Buffer {
    pub(super) fn pending(&self) -> &[u8] {
        &self.bytes[self.consumed..]
    }

    pub(super) fn consume(&mut self, count: usize) {
        self.consumed += count;
        if self.consumed >= self.pending().len() {
            self.bytes.drain(..std::mem::take(&mut self.consumed));
        }
        if self.bytes.is_empty() && self.bytes.capacity() > MAX_IDLE_CAPACITY {
            self.bytes = Vec::new();
        }
    }
}

/// Fields common to all requests.
#[derive(Debug, Clone, Copy)]
pub(super) struct Header {
    pub(super) xid: i32,
    pub(super) opcode: i32,
    pub(super) at: Instant,
    /// Estimated memory use of the decoded request in bytes.
    pub(super) weight: usize,
}

#[derive(Debug)]
pub(super) enum Pending {
    Read(Read),
    Write(ReplyForm),
}

/// Unanswered requests, oldest first.
#[derive(Debug, Default)]
pub(super) struct Queue {
    requests: VecDeque<(Header, Pending)>,
    reads: usize,
    bytes: usize,
}

impl Queue {
    /// Whether to stop taking requests. The limit for reads is low, because a read queued between two writes is
    /// answered even if the output buffer is full, so each one can make that buffer grow further.
    pub(super) fn is_full(&self) -> bool {
        self.requests.len() >= 1_024 || self.reads >= 64 || self.bytes >= 4 << 20
    }

    pub(super) fn len(&self) -> usize {
        self.requests.len()
    }

    pub(super) fn ends_with_read(&self) -> bool {
        matches!(self.requests.back(), Some((_, Pending::Read(_))))
    }

    pub(super) fn push(&mut self, header: Header, pending: Pending) {
        self.reads += usize::from(matches!(pending, Pending::Read(_)));
        self.bytes += header.weight;
        self.requests.push_back((header, pending));
    }

    /// Takes the oldest request if it is a read.
    pub(super) fn pop_read(&mut self) -> Option<(Header, Read)> {
        let (header, Pending::Read(read)) =
            self.requests.pop_front_if(|(_, it)| matches!(it, Pending::Read(_)))?
        else {
            return None;
        };
        self.reads -= 1;
        self.bytes -= header.weight;
        Some((header, read))
    }

    /// Takes the oldest request if it is a write.
    pub(super) fn pop_write(&mut self) -> Option<(Header, ReplyForm)> {
        let (header, Pending::Write(form)) =
            self.requests.pop_front_if(|(_, it)| matches!(it, Pending::Write(_)))?
        else {
            return None;
        };
        self.bytes -= header.weight;
        Some((header, form))
    }
}
