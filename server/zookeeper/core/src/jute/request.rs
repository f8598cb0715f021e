//! Decodes the packets that clients send.

use std::sync::Arc;
use std::time::Duration;

use super::{Reader, opcode};
use crate::acl::Identity;
use crate::batch::Action;
use crate::mutation::{Mutation, NewNode};
use crate::watches::Kinds;
use crate::{Acl, AclEntry, ErrorCode, Lifetime, Password, Permissions, SessionId, validate};

/// ZooKeeper stores a TTL in 40 bits.
const MAX_TTL_MILLIS: u64 = (1 << 40) - 1;

/// The first packet of a connection.
#[derive(Debug)]
pub(crate) struct Handshake {
    pub(crate) last_zxid: u64,
    pub(crate) timeout: Duration,
    pub(crate) resumes: Option<(SessionId, Password)>,
    /// Whether the request included the read-only flag. Old clients leave the flag out, and cannot parse a reply that
    /// includes it.
    pub(crate) has_read_only_flag: bool,
}

impl Handshake {
    pub(crate) fn decode(mut body: Reader<'_>) -> Option<Self> {
        let (_version, last_zxid, timeout, session) =
            (body.int()?, last_zxid(&mut body)?, body.int()?, body.long()?);
        let password = Password(body.buffer()?.try_into().unwrap_or_default());
        Some(Self {
            last_zxid,
            timeout: Duration::from_millis(timeout.try_into().unwrap_or(0)),
            resumes: (session != 0).then_some((SessionId(session), password)),
            has_read_only_flag: body.bool().is_some(),
        })
    }
}

/// A packet that a client sends after the handshake.
#[derive(Debug)]
pub(crate) enum Request<'a> {
    Read(Read),
    Write(Action, ReplyForm),
    Authenticate { scheme: Arc<str>, credentials: &'a [u8] },
}

/// A request that the server answers from its own state.
#[derive(Debug)]
pub(crate) enum Read {
    Node(NodeRead),
    Multi(Vec<NodeRead>),
    Ephemerals {
        prefix: Arc<str>,
    },
    WhoAmI,
    AddWatch(Arc<str>, Kinds),
    CheckWatches(Arc<str>, Kinds),
    RemoveWatches(Arc<str>, Kinds),
    SetWatches(Box<SetWatches>),
    Sasl,
    /// A ping. The server sends an empty reply.
    Ping,
    /// A request that is rejected with this error.
    Refused(ErrorCode),
}

/// A read of one node. The opcode says what is read.
#[derive(Debug)]
pub(crate) struct NodeRead {
    pub(crate) opcode: i32,
    pub(crate) path: Arc<str>,
    pub(crate) watch: bool,
}

/// The watches that a client had on its previous connection.
#[derive(Debug)]
pub(crate) struct SetWatches {
    pub(crate) last_zxid: u64,
    pub(crate) data: Vec<Arc<str>>,
    pub(crate) missing: Vec<Arc<str>>,
    pub(crate) children: Vec<Arc<str>>,
    pub(crate) persistent: Vec<Arc<str>>,
    pub(crate) recursive: Vec<Arc<str>>,
}

/// The reply format for a request that goes through the replicated log.
#[derive(Debug)]
pub(crate) enum ReplyForm {
    Handshake {
        has_read_only_flag: bool,
    },
    Single,
    /// The opcode of each operation in the multi.
    Multi(Vec<i32>),
    Sync(Arc<str>),
}

impl ReplyForm {
    /// Estimated memory use in bytes.
    pub(crate) fn weight(&self) -> usize {
        match self {
            Self::Handshake { .. } | Self::Single => 0,
            Self::Multi(codes) => size_of_val(codes.as_slice()),
            Self::Sync(path) => path.len(),
        }
    }
}

/// Reads the last zxid that a client has seen. The wire value is signed; negative values count as older than any zxid.
fn last_zxid(body: &mut Reader<'_>) -> Option<u64> {
    body.long().map(|zxid| zxid.cast_signed().max(0).cast_unsigned())
}

/// Decodes the body of one request.
pub(crate) struct Decoder<'a, 'b> {
    pub(crate) body: Reader<'a>,
    pub(crate) session: SessionId,
    pub(crate) identity: &'b Identity,
}

impl<'a> Decoder<'a, '_> {
    pub(crate) fn decode(mut self, code: i32) -> Request<'a> {
        self.request(code).unwrap_or(Request::Read(Read::Refused(ErrorCode::Marshalling)))
    }

    fn request(&mut self, code: i32) -> Option<Request<'a>> {
        let write = |mutations, form| Request::Write(Action::Write(mutations), form);
        Some(match code {
            opcode::CREATE
            | opcode::CREATE2
            | opcode::CREATE_CONTAINER
            | opcode::CREATE_TTL
            | opcode::DELETE
            | opcode::SET_DATA
            | opcode::CHECK => write(vec![self.mutation(code)?], ReplyForm::Single),
            opcode::SET_ACL => {
                let (path, acl, version) = (self.body.string()?, self.acl()?, self.version()?);
                let set =
                    validate(&path).and(acl).map(|acl| Mutation::SetAcl { path, acl, version });
                write(vec![set.unwrap_or_else(Mutation::Invalid)], ReplyForm::Single)
            }
            opcode::MULTI => {
                let steps = self.steps(|this, code| Some((code, this.mutation(code)?)))?;
                let (codes, mutations) = steps.into_iter().unzip();
                write(mutations, ReplyForm::Multi(codes))
            }
            opcode::SYNC => write(Vec::new(), ReplyForm::Sync(self.body.string()?)),
            opcode::CLOSE_SESSION => Request::Write(Action::Close, ReplyForm::Single),
            opcode::AUTH => {
                self.body.int()?;
                Request::Authenticate {
                    scheme: self.body.string()?,
                    credentials: self.body.buffer()?,
                }
            }
            _ => Request::Read(self.read(code)?),
        })
    }

    fn read(&mut self, code: i32) -> Option<Read> {
        Some(match code {
            opcode::PING => Read::Ping,
            opcode::EXISTS | opcode::GET_DATA | opcode::GET_CHILDREN | opcode::GET_CHILDREN2 => {
                Read::Node(self.node_read(code)?)
            }
            opcode::GET_ACL | opcode::GET_ALL_CHILDREN_NUMBER => {
                Read::Node(NodeRead { opcode: code, path: self.body.string()?, watch: false })
            }
            opcode::MULTI_READ => Read::Multi(self.steps(|this, code| {
                this.node_read(code)
                    .filter(|_| matches!(code, opcode::GET_DATA | opcode::GET_CHILDREN))
            })?),
            opcode::GET_EPHEMERALS => Read::Ephemerals { prefix: self.body.string()? },
            opcode::WHO_AM_I => Read::WhoAmI,
            opcode::ADD_WATCH => {
                Read::AddWatch(self.body.string()?, Kinds::of_mode(self.body.int()?)?)
            }
            opcode::CHECK_WATCHES => {
                Read::CheckWatches(self.body.string()?, Kinds::of_type(self.body.int()?)?)
            }
            opcode::REMOVE_WATCHES => {
                Read::RemoveWatches(self.body.string()?, Kinds::of_type(self.body.int()?)?)
            }
            opcode::SET_WATCHES | opcode::SET_WATCHES2 => {
                Read::SetWatches(Box::new(self.set_watches(code)?))
            }
            opcode::SASL => Read::Sasl,
            opcode::RECONFIG => Read::Refused(ErrorCode::ReconfigDisabled),
            _ => Read::Refused(ErrorCode::Unimplemented),
        })
    }

    fn node_read(&mut self, opcode: i32) -> Option<NodeRead> {
        Some(NodeRead { opcode, path: self.body.string()?, watch: self.body.bool()? })
    }

    fn set_watches(&mut self, code: i32) -> Option<SetWatches> {
        let last_zxid = last_zxid(&mut self.body)?;
        let mut paths = || self.body.list(Reader::string);
        let (data, missing, children) = (paths()?, paths()?, paths()?);
        let (persistent, recursive) =
            if code == opcode::SET_WATCHES2 { (paths()?, paths()?) } else { Default::default() };
        Some(SetWatches { last_zxid, data, missing, children, persistent, recursive })
    }

    /// Reads the operations of a `multi` request.
    fn steps<T>(&mut self, step: impl Fn(&mut Self, i32) -> Option<T>) -> Option<Vec<T>> {
        let mut steps = Vec::new();
        loop {
            let (code, is_end, _error) = (self.body.int()?, self.body.bool()?, self.body.int()?);
            if is_end {
                return Some(steps);
            }
            steps.push(step(self, code)?);
        }
    }

    fn mutation(&mut self, code: i32) -> Option<Mutation> {
        let path = self.body.string()?;
        match code {
            opcode::CREATE | opcode::CREATE2 | opcode::CREATE_CONTAINER | opcode::CREATE_TTL => {
                self.create(code, path)
            }
            opcode::DELETE => Some(Mutation::Delete { path, version: self.version()? }),
            opcode::SET_DATA => {
                Some(Mutation::SetData { path, data: self.body.data()?, version: self.version()? })
            }
            opcode::CHECK => Some(Mutation::Check { path, version: self.version()? }),
            _ => None,
        }
    }

    fn create(&mut self, code: i32, path: Arc<str>) -> Option<Mutation> {
        let (data, acl, flags) = (self.body.data()?, self.acl()?, self.body.int()?);
        let ttl = if code == opcode::CREATE_TTL { Some(self.body.long()?) } else { None };
        let lifetime = match (flags, ttl) {
            // Compat: this opcode creates a container node regardless of the flags.
            (0..=4, None) if code == opcode::CREATE_CONTAINER => Lifetime::Container,
            (0 | 2 | 4, None) => Lifetime::Persistent,
            (1 | 3, None) => Lifetime::Ephemeral(self.session),
            (5 | 6, Some(millis @ 1..=MAX_TTL_MILLIS)) => Lifetime::Ttl { millis },
            _ => return Some(Mutation::Invalid(ErrorCode::BadArguments)),
        };
        let is_sequential = matches!(flags, 2 | 3 | 6);
        Some(match acl {
            Ok(acl) => Mutation::Create(NewNode { path, data, acl, lifetime, is_sequential }),
            Err(code) if path.contains('/') && !path.contains('\0') => Mutation::Invalid(code),
            Err(_) => Mutation::Invalid(ErrorCode::BadArguments),
        })
    }

    fn acl(&mut self) -> Option<Result<Acl, ErrorCode>> {
        let entries = self.body.list(|body| {
            Some(AclEntry {
                permissions: Permissions(body.int()?),
                scheme: body.string()?,
                id: body.string()?,
            })
        })?;
        Some(Acl::resolve(entries, self.identity))
    }

    fn version(&mut self) -> Option<Option<i32>> {
        self.body.int().map(|version| (version != -1).then_some(version))
    }
}
