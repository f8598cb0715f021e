//! The client's side of the wire format.

use super::*;
use crate::jute::{Writer, packet};

pub(super) const PERSISTENT: i32 = 0;
pub(super) const EPHEMERAL: i32 = 1;
pub(super) const SEQUENTIAL: i32 = 2;
pub(super) const OPEN: &[Grant<'_>] = &[(31, "world", "anyone")];

/// The permissions, scheme and id of an ACL entry.
pub(super) type Grant<'a> = (i32, &'a str, &'a str);

#[derive(Debug, Clone)]
pub(super) struct Request {
    pub(super) code: i32,
    pub(super) body: Vec<u8>,
}

impl Request {
    pub(super) fn new(code: i32) -> Self {
        Self { code, body: Vec::new() }
    }

    pub(super) fn at(code: i32, path: &str) -> Self {
        Self::new(code).and(|it| it.string(path))
    }

    pub(super) fn and(
        mut self,
        write: impl for<'a, 'b> FnOnce(&'a mut Writer<'b>) -> &'a mut Writer<'b>,
    ) -> Self {
        write(&mut Writer(&mut self.body));
        self
    }

    fn acl(self, acl: &[Grant<'_>]) -> Self {
        acl.iter().fold(self.and(|it| it.count(acl.len())), |request, (permissions, scheme, id)| {
            request.and(|it| it.int(*permissions).string(scheme).string(id))
        })
    }
}

/// Encodes requests with the xids 1, 2, 3 and so on.
pub(super) fn encode(requests: &[Request]) -> Vec<u8> {
    let mut bytes = Vec::new();
    for (xid, request) in (1..).zip(requests) {
        packet(&mut bytes, |it| it.int(xid).int(request.code).0.extend_from_slice(&request.body));
    }
    bytes
}

/// A handshake, or its reply.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Hello {
    pub(super) timeout: i32,
    pub(super) session: u64,
    pub(super) password: [u8; 16],
}

impl Hello {
    pub(super) const EXPIRED: Self = Self { timeout: 0, session: 0, password: [0; 16] };
    pub(super) const NEW: Self = Self { timeout: 10_000, ..Self::EXPIRED };

    pub(super) fn encode(self, last_zxid: u64) -> Vec<u8> {
        let mut bytes = Vec::new();
        packet(&mut bytes, |it| {
            it.int(0)
                .long(last_zxid)
                .int(self.timeout)
                .long(self.session)
                .buffer(&self.password)
                .bool(false);
        });
        bytes
    }

    pub(super) fn decode(reply: &[u8]) -> Option<Self> {
        let mut body = Reader(reply.get(8..)?);
        Some(Self {
            timeout: body.int()?,
            session: body.long()?,
            password: body.buffer()?.try_into().ok()?,
        })
    }
}

pub(super) fn create(path: &str, flags: i32) -> Request {
    create_with(path, Some(b""), OPEN, flags)
}

pub(super) fn create_with(
    path: &str,
    data: Option<&[u8]>,
    acl: &[Grant<'_>],
    flags: i32,
) -> Request {
    Request::at(opcode::CREATE, path).and(|it| it.data(data)).acl(acl).and(|it| it.int(flags))
}

pub(super) fn create_container(path: &str) -> Request {
    Request { code: opcode::CREATE_CONTAINER, ..create(path, 4) }
}

pub(super) fn create_ttl(path: &str, millis: u64) -> Request {
    Request { code: opcode::CREATE_TTL, ..create(path, 5) }.and(|it| it.long(millis))
}

pub(super) fn delete(path: &str) -> Request {
    Request::at(opcode::DELETE, path).and(|it| it.int(-1))
}

pub(super) fn check(path: &str) -> Request {
    Request { code: opcode::CHECK, ..delete(path) }
}

pub(super) fn set(path: &str, data: &[u8]) -> Request {
    Request::at(opcode::SET_DATA, path).and(|it| it.buffer(data).int(-1))
}

pub(super) fn set_acl(path: &str, acl: &[Grant<'_>]) -> Request {
    Request::at(opcode::SET_ACL, path).acl(acl).and(|it| it.int(-1))
}

pub(super) fn get(path: &str) -> Request {
    Request::at(opcode::GET_DATA, path).and(|it| it.bool(false))
}

/// A read that sets a one-shot watch.
pub(super) fn watch(code: i32, path: &str) -> Request {
    Request::at(code, path).and(|it| it.bool(true))
}

pub(super) fn watch_recursively(path: &str) -> Request {
    Request::at(opcode::ADD_WATCH, path).and(|it| it.int(1))
}

pub(super) fn set_watches(code: i32, last_zxid: u64, lists: &[&[&str]]) -> Request {
    let start = Request::new(code).and(|it| it.long(last_zxid));
    lists.iter().fold(start, |request, paths| request.and(|it| it.strings(paths.iter())))
}

pub(super) fn log_in(credentials: &str) -> Request {
    Request::new(opcode::AUTH).and(|it| it.int(0).string("digest").string(credentials))
}

pub(super) fn multi(steps: &[Request]) -> Request {
    let mut multi = Request::new(opcode::MULTI);
    for step in steps {
        multi = multi.and(|it| it.int(step.code).bool(false).int(-1));
        multi.body.extend_from_slice(&step.body);
    }
    multi.and(|it| it.int(-1).bool(true).int(-1))
}

pub(super) fn multi_read(steps: &[Request]) -> Request {
    Request { code: opcode::MULTI_READ, ..multi(steps) }
}

/// A reply or a watch event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Reply {
    pub(super) xid: i32,
    pub(super) zxid: u64,
    pub(super) error: i32,
    pub(super) body: Vec<u8>,
}

impl Reply {
    pub(super) fn decode_all(bytes: &[u8]) -> Vec<Self> {
        let (mut stream, mut replies) = (Reader(bytes), Vec::new());
        while !stream.0.is_empty() {
            let mut it = Reader(stream.buffer().unwrap());
            replies.push(Self {
                xid: it.int().unwrap(),
                zxid: it.long().unwrap(),
                error: it.int().unwrap(),
                body: it.0.to_vec(),
            });
        }
        replies
    }

    /// The path or data at the start of the body.
    pub(super) fn text(&self) -> &str {
        str::from_utf8(Reader(&self.body).buffer().unwrap()).unwrap()
    }

    pub(super) fn cversion(&self) -> i32 {
        self.stat_from(36).int().unwrap()
    }

    pub(super) fn owner(&self) -> u64 {
        self.stat_from(44).long().unwrap()
    }

    fn stat_from(&self, offset: usize) -> Reader<'_> {
        Reader(&self.body.last_chunk::<68>().unwrap()[offset..])
    }
}

pub(super) fn event(event: Event, path: &str) -> Reply {
    let mut body = Vec::new();
    Writer(&mut body).int(event as i32).int(3).string(path);
    Reply { xid: -1, zxid: u64::MAX, error: 0, body }
}

pub(super) fn xids(replies: &[Reply]) -> Vec<i32> {
    replies.iter().map(|reply| reply.xid).collect()
}
