//! Splits a connection's input into requests, and queues them.

use std::ops::ControlFlow::{self, Break, Continue};
use std::sync::Arc;

use model::Instant;

use super::connection::{Connection, Header, Next, Pending, Phase};
use super::{Settings, Shared, WORDS};
use crate::batch::{Action, Logged};
use crate::jute::request::{Decoder, Handshake, Read, ReplyForm, Request};
use crate::jute::{Reader, opcode};
use crate::{ClientSession, ErrorCode};

/// How much work a connection may do in one step, counted in requests and in nodes visited.
const STEP_BUDGET: usize = 2_048;
/// Request handling pauses while at least this many bytes are waiting to be sent.
const OUTPUT_BYTES: usize = 256 << 10;
/// Maximum amount of input that is buffered while request handling is paused. The server must keep reading during a
/// pause, because some clients do not read any replies until they have finished sending a request.
const READ_AHEAD_BYTES: usize = 32 << 20;
const MAX_HANDSHAKE_BYTES: usize = 1_024;
/// Maximum size of a decoded write. This is higher than the packet limit, because expanding an ACL that uses the `auth`
/// scheme can make a write larger than the packet that carried it.
const MAX_WRITE_BYTES: usize = Settings::MAX_PACKET_LIMIT + (512 << 10);

impl Connection {
    pub(super) fn step(&mut self, shared: &mut Shared, now: Instant) -> Next {
        let (state, received) = (Arc::clone(&shared.state), self.statistics.received);
        self.cost_since_step = 0;
        let mut work = 0;
        let next = loop {
            if self.output.pending().len() >= OUTPUT_BYTES {
                let has_capacity =
                    !self.has_input_ended && self.input.pending().len() < READ_AHEAD_BYTES;
                break if has_capacity { Next::Receive } else { Next::Wait };
            }
            if work >= STEP_BUDGET {
                break Next::Step;
            }
            if let Some(cost) = self.answer_next_read(shared, state.client(), state.zxid(), now) {
                work += cost;
            } else if let Break(next) = self.take_packet(shared, now) {
                break next;
            }
            work += 1;
        };
        if self.phase == Phase::Open && self.statistics.received != received {
            shared.heard.insert(self.client.session);
        }
        next
    }

    fn take_packet(&mut self, shared: &mut Shared, now: Instant) -> ControlFlow<Next> {
        let limit = match self.phase {
            Phase::Closing if self.queue.len() == 0 && self.output.pending().is_empty() => {
                return Break(Next::Close);
            }
            Phase::New => {
                match WORDS.iter().find(|word| self.input.pending().starts_with(word.as_bytes())) {
                    Some(word) => return Break(Next::Word(word)),
                    None => MAX_HANDSHAKE_BYTES,
                }
            }
            Phase::Open if !self.queue.is_full() => shared.settings.max_packet_bytes,
            Phase::Open | Phase::Attaching | Phase::Closing => return Break(Next::Wait),
        };
        let mut front = Reader(self.input.pending());
        match front.int().map(|length| length.cast_unsigned() as usize) {
            Some(length) if length > limit => {
                if self.phase == Phase::Open {
                    self.warn(shared, &format!("it sent a request of {length} bytes, but `jute.maxbuffer` in zoo.cfg allows {limit}"));
                }
                self.finish(shared, now);
            }
            // Do not process an `AUTH` request until the request queue is empty. Otherwise the new credentials would
            // also apply to queued requests that were sent before them.
            Some(_)
                if self.queue.len() > 0
                    && front.0.get(4..8) == Some(&opcode::AUTH.to_be_bytes()) =>
            {
                return Break(Next::Wait);
            }
            Some(length) if length <= front.0.len() => self.handle_packet(shared, length, now),
            _ if self.has_input_ended => self.finish(shared, now),
            _ => return Break(Next::Receive),
        }
        Continue(())
    }

    fn handle_packet(&mut self, shared: &mut Shared, length: usize, now: Instant) {
        self.statistics.received += 1;
        shared.statistics.received += 1;
        let mut input = std::mem::take(&mut self.input);
        let packet = Reader(&input.pending()[4..4 + length]);
        let stays_open = match self.phase == Phase::New {
            true => self.handshake(shared, packet, now),
            false => self.request(shared, packet, now),
        };
        input.consume(4 + length);
        self.input = input;
        if !stays_open {
            self.finish(shared, now);
        }
    }

    /// Handles a handshake. Returns false if the client must try another server.
    fn handshake(&mut self, shared: &Shared, packet: Reader<'_>, now: Instant) -> bool {
        let Some(Handshake { last_zxid, timeout, resumes, has_read_only_flag }) =
            Handshake::decode(packet)
        else {
            return false;
        };
        if !shared.is_serving || last_zxid > shared.state.zxid().as_u64() {
            return false;
        }
        let (min, max) = shared.settings.timeouts();
        let (timeout, client) = (timeout.max(min).min(max), &mut self.client);
        if let Some(resumed) = resumes {
            (client.session, client.password) = resumed;
        }
        let session = Box::new(ClientSession {
            node: shared.node,
            address: client.address,
            timeout,
            password: client.password,
            attached: shared.state.zxid(),
            connection: Some(client.id),
        });
        (self.phase, self.timeout, self.since) = (Phase::Attaching, Some(timeout), now);
        let action =
            if resumes.is_some() { Action::Resume(session) } else { Action::Open(session) };
        let header = Header { xid: 0, opcode: opcode::CREATE_SESSION, at: now, weight: 0 };
        self.queue_write(header, action, ReplyForm::Handshake { has_read_only_flag });
        true
    }

    /// Handles one request. Returns false if the connection must accept no further requests.
    fn request(&mut self, shared: &mut Shared, mut body: Reader<'_>, now: Instant) -> bool {
        let (Some(xid), Some(code)) = (body.int(), body.int()) else { return false };
        // The weight estimates the request's memory use, and is deliberately much larger than the request's encoded
        // size. A list of short paths, for example, takes several times more memory once it is decoded.
        let header = Header { xid, opcode: code, at: now, weight: 8 * body.0.len() };
        let decoder = Decoder { body, session: self.client.session, identity: &self.identity };
        let read = match decoder.decode(code) {
            Request::Read(read) => read,
            Request::Authenticate { scheme, credentials } => {
                let added = self.identity.authenticate(
                    &scheme,
                    credentials,
                    shared.settings.super_digest.as_deref(),
                );
                added.map_or_else(Read::Refused, |()| Read::Ping)
            }
            Request::Write(action, form) => {
                let weight = action.weight();
                if weight > MAX_WRITE_BYTES {
                    self.warn(shared, "its multi request is too large for one log entry; split it");
                    return false;
                }
                shared.statistics.proposal_bytes.record(weight as u64);
                self.queue_write(Header { weight: weight + form.weight(), ..header }, action, form);
                return code != opcode::CLOSE_SESSION;
            }
        };
        let is_last =
            matches!(read, Read::Refused(ErrorCode::AuthFailed | ErrorCode::Unimplemented));
        self.queue.push(header, Pending::Read(read));
        !is_last
    }

    fn queue_write(&mut self, header: Header, action: Action, form: ReplyForm) {
        self.unsent.push_back(Logged { action, follows_read: self.queue.ends_with_read() });
        self.queue.push(header, Pending::Write(form));
    }

    pub(super) fn warn(&self, shared: &mut Shared, reason: &str) {
        shared.warn(format!(
            "closing the connection of a ZooKeeper client at {}: {reason}",
            self.client.address.ip()
        ));
    }
}
