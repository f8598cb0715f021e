//! The requests of the simulated ZooKeeper clients, and their encoding.

use zookeeper_core::SessionId;
use zookeeper_core::jute::{Writer, opcode};

use crate::Bug;
use crate::invariants::ephemerals::MEMBERS;

const ANY_VERSION: i32 = -1;
const ALL_PERMISSIONS: i32 = 31;

#[derive(Debug)]
pub(super) enum Request {
    Create(String),
    /// Creates the session's ephemeral node.
    Join(SessionId),
    Set {
        owner: usize,
        count: i32,
    },
    Get {
        owner: usize,
        watch: bool,
    },
    /// Lists the ephemeral nodes, and watches the list.
    List,
    /// A sync request. `known` is the highest value of `owner`'s counter that any client has seen so far.
    Sync {
        owner: usize,
        known: i32,
    },
    SetWatches {
        zxid: u64,
        paths: Vec<String>,
    },
    Ping,
    Close,
}

pub(super) fn counter_path(owner: usize) -> String {
    format!("/counter-{owner}")
}

impl Request {
    /// Encodes the opcode and the body. This is also where server bugs are injected: the request is altered so that the
    /// unmodified server appears to have the bug.
    pub(super) fn encode(&self, writer: &mut Writer<'_>, bug: Option<Bug>) {
        match self {
            Self::Create(path) => create(writer, path, false),
            Self::Join(session) => {
                create(writer, &format!("{MEMBERS}/{session}"), bug != Some(Bug::EphemeralKept))
            }
            Self::Set { owner, count } => writer
                .int(opcode::SET_DATA)
                .string(&counter_path(*owner))
                .buffer(&count.to_be_bytes())
                .int(ANY_VERSION),
            Self::Get { owner, watch } => {
                writer.int(opcode::GET_DATA).string(&counter_path(*owner)).bool(*watch)
            }
            Self::List => writer.int(opcode::GET_CHILDREN).string(MEMBERS).bool(true),
            Self::Sync { .. } if bug != Some(Bug::SyncSkipped) => {
                writer.int(opcode::SYNC).string("/")
            }
            Self::Sync { .. } | Self::Ping => writer.int(opcode::PING),
            Self::SetWatches { zxid, paths } => {
                let (children, data): (Vec<_>, Vec<_>) =
                    paths.iter().map(String::as_str).partition(|path| *path == MEMBERS);
                let zxid = if bug == Some(Bug::MissedEventDropped) { u64::MAX >> 1 } else { *zxid };
                writer.int(opcode::SET_WATCHES).long(zxid);
                writer.strings(data.into_iter()).int(0).strings(children.into_iter())
            }
            Self::Close => writer.int(opcode::CLOSE_SESSION),
        };
    }
}

fn create<'a, 'b>(
    writer: &'a mut Writer<'b>,
    path: &str,
    is_ephemeral: bool,
) -> &'a mut Writer<'b> {
    writer.int(opcode::CREATE).string(path).buffer(&0_i32.to_be_bytes());
    writer.int(1).int(ALL_PERMISSIONS).string("world").string("anyone").int(is_ephemeral.into())
}
