//! Decodes what a ZooKeeper client receives, and checks it against the invariants.

use model::Instant;
use zookeeper_core::jute::Reader;
use zookeeper_core::{ErrorCode, SessionId};

use super::Shared;
use super::client::{Client, Session};
use super::request::{Request, counter_path};
use crate::invariants::ephemerals::MEMBERS;
use crate::invariants::expiry::TIMEOUT;
use crate::invariants::session_order;
use crate::invariants::watch_order::WatchOrder;
use crate::trace::Trace;
use crate::{Bug, Violation};

const EVENT_XID: i32 = -1;
const OK: i32 = 0;
const NO_NODE: i32 = ErrorCode::NoNode.number();
const NODE_EXISTS: i32 = ErrorCode::NodeExists.number();
const EXPIRED: i32 = ErrorCode::SessionExpired.number();
const MOVED: i32 = ErrorCode::SessionMoved.number();

type Outcome = Result<(), Violation>;

impl Client {
    /// Handles all packets that have arrived. Drops the connection if it has been closed or has been silent for too
    /// long.
    pub(super) fn receive(
        &mut self,
        shared: &mut Shared,
        now: Instant,
        trace: &mut Trace,
    ) -> Outcome {
        let Some(connection) = &mut self.connection else { return Ok(()) };
        let mut packets = connection.receive(now);
        if self.bug == Some(Bug::EventAfterReply) {
            packets.sort_by_key(|packet| Reader(packet).int() == Some(EVENT_XID));
        }
        for packet in packets {
            self.handle(Reader(&packet), shared, now, trace)?;
        }
        self.connection.take_if(|it| it.has_ended || now >= it.last_received_at + TIMEOUT * 2 / 3);
        Ok(())
    }

    fn handle(
        &mut self,
        mut body: Reader<'_>,
        shared: &mut Shared,
        now: Instant,
        trace: &mut Trace,
    ) -> Outcome {
        let Some(connection) = &mut self.connection else { return Ok(()) };
        let (index, host, opened_at) = (self.index, connection.host, connection.opened_at);
        if !std::mem::replace(&mut connection.is_attached, true) {
            let session = required(handshake(body, host))?;
            trace.note(now, || {
                format!("client {index} gets session {} from host {host}", session.id)
            });
            return self.attach(session, opened_at, shared, now);
        }
        let (xid, zxid, code) =
            (required(body.int())?, required(body.long())?, required(body.int())?);
        if xid == EVENT_XID {
            let (_kind, _state, path) = (body.int(), body.int(), required(body.string())?);
            trace.note(now, || format!("client {index} gets an event for {path}"));
            let was_missed =
                matches!(connection.waiting.front(), Some((_, Request::SetWatches { .. })));
            shared.tally.events += 1;
            shared.tally.missed_events += u64::from(was_missed);
            return self.watches.fired(&path);
        }
        let (oldest, request) = connection
            .waiting
            .pop_front()
            .ok_or_else(|| unexpected(format!("reply {xid} has no request")))?;
        trace.note(now, || format!("client {index} gets code {code} at {zxid:#x} for {request:?}"));
        shared.tally.replies += 1;
        self.order.replied(xid, oldest, zxid)?;
        self.answered(&request, code, body, shared, now)?;
        self.watches.replied(zxid, &shared.changes)
    }

    fn attach(
        &mut self,
        new: Session,
        requested_at: Instant,
        shared: &mut Shared,
        now: Instant,
    ) -> Outcome {
        match (self.session.take(), new.id) {
            (Some(old), SessionId(0)) => {
                (self.connection, self.watches) = (None, WatchOrder::default());
                return shared.expiry.ended(old.id, now);
            }
            (Some(old), id) if id == old.id => {
                shared.tally.moves += u64::from(old.host != new.host)
            }
            (None, SessionId(1..)) => shared.expiry.opened(new.id, requested_at),
            (_, id) => {
                return Err(unexpected(format!("the handshake returned the wrong session, {id}")));
            }
        }
        self.session = Some(new);
        self.queue_initial_requests(new.id);
        Ok(())
    }

    fn answered(
        &mut self,
        request: &Request,
        code: i32,
        mut body: Reader<'_>,
        shared: &mut Shared,
        now: Instant,
    ) -> Outcome {
        let zxid = self.order.zxid;
        match (request, code) {
            (_, EXPIRED | MOVED) => self.connection = None,
            (&Request::Join(session), OK | NODE_EXISTS) => shared.ephemerals.created(session, zxid),
            (&Request::Set { owner, count }, OK) => {
                self.order.written(count, required(stat(body))?.1)?;
                shared.counts[owner] = shared.counts[owner].max(count);
                shared.changes.note(&counter_path(owner), zxid);
                if let Some(session) = self.session {
                    shared.expiry.served(session.id, now);
                }
            }
            (&Request::Get { owner, watch }, OK) => {
                let count = required(body.buffer().and_then(|data| Reader(data).int()))?;
                let (path, (mzxid, version)) = (counter_path(owner), required(stat(body))?);
                self.read(owner, count, version, shared)?;
                shared.changes.note(&path, mzxid);
                if watch {
                    self.watches.set(&path, zxid);
                }
            }
            (&Request::Get { owner, .. }, NO_NODE) => self.read(owner, 0, 0, shared)?,
            (Request::List, OK) => {
                shared
                    .ephemerals
                    .check_listing(required(body.list(Reader::string))?.iter(), zxid)?;
                self.watches.set(MEMBERS, zxid);
            }
            (&Request::Sync { owner, known }, OK) => self.order.synced(owner, known),
            (Request::Create(_), NODE_EXISTS) | (_, OK) => {}
            _ => return Err(unexpected(format!("{request:?} failed with code {code}"))),
        }
        Ok(())
    }

    fn read(&mut self, owner: usize, count: i32, version: i32, shared: &mut Shared) -> Outcome {
        shared.counts[owner] = shared.counts[owner].max(count);
        if owner == self.index {
            shared.tally.lost_answers += u64::from(count > self.order.stored);
            self.order.read_own(count)?;
        }
        self.order.read(owner, count, version)
    }
}

/// Decodes a handshake response. The session id is 0 if the session has expired.
fn handshake(mut body: Reader<'_>, host: usize) -> Option<Session> {
    let (_version, _timeout, id) = (body.int()?, body.int()?, body.long()?);
    Some(Session { id: SessionId(id), password: body.buffer()?.try_into().ok()?, host })
}

/// Returns the mzxid and the version.
fn stat(mut body: Reader<'_>) -> Option<(u64, i32)> {
    let (_czxid, mzxid, _ctime, _mtime) = (body.long()?, body.long()?, body.long()?, body.long()?);
    Some((mzxid, body.int()?))
}

fn required<T>(field: Option<T>) -> Result<T, Violation> {
    field.ok_or_else(|| unexpected("a packet is too short for the expected reply".to_owned()))
}

fn unexpected(found: String) -> Violation {
    Violation { invariant: session_order::NAME, found }
}
