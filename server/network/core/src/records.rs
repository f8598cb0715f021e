//! The records of the cluster's network.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use model::stored::{self, from_record};
use model::{AgentId, RecordWrite};
use overlay::encryption::{PublicKey, Stage};
use overlay::pool::Pool;
use overlay::settings::{Isolation, Revisions};
use overlay::{Ranges, Service};
use serde::{Deserialize, Serialize};

use crate::Encryption;

/// The folder of these records.
pub const PREFIX: &str = "/marathon/network";

#[derive(Serialize, Deserialize)]
pub(crate) struct Key {
    pub(crate) key: PublicKey,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Socket {
    pub(crate) socket: SocketAddr,
}

/// The path of a record. Allocations are stored by their slots, so no crash can leave an address with two holders.
#[derive(Debug)]
pub(crate) enum Path {
    Ranges,
    /// Without it, all projects and top-level groups are closed to each other.
    Isolation,
    Revisions,
    /// Exists unless the network is plain, and is to stay so.
    Encryption,
    Key(AgentId),
    Socket(AgentId),
    Subnet(u32),
    Address(u32),
}

impl Path {
    fn parse(path: &str) -> Option<Self> {
        let rest = path.strip_prefix(PREFIX)?.strip_prefix('/')?;
        match rest.split_once('/') {
            Some(("sockets", agent)) => AgentId::named(agent).map(Self::Socket),
            Some(("keys", agent)) => AgentId::named(agent).map(Self::Key),
            None if rest == "encryption" => Some(Self::Encryption),
            Some(("subnets", slot)) => slot.parse().ok().map(Self::Subnet),
            Some(("addresses", slot)) => slot.parse().ok().map(Self::Address),
            None if rest == "isolation" => Some(Self::Isolation),
            None if rest == "revisions" => Some(Self::Revisions),
            _ => (rest == "ranges").then_some(Self::Ranges),
        }
    }

    /// `None` deletes the record.
    pub(crate) fn write(self, value: Option<impl Serialize>) -> RecordWrite {
        let path = match self {
            Self::Ranges => format!("{PREFIX}/ranges"),
            Self::Isolation => format!("{PREFIX}/isolation"),
            Self::Revisions => format!("{PREFIX}/revisions"),
            Self::Encryption => format!("{PREFIX}/encryption"),
            Self::Key(agent) => format!("{PREFIX}/keys/{agent}"),
            Self::Socket(agent) => format!("{PREFIX}/sockets/{agent}"),
            Self::Subnet(slot) => format!("{PREFIX}/subnets/{slot}"),
            Self::Address(slot) => format!("{PREFIX}/addresses/{slot}"),
        };
        RecordWrite { path, value: value.map(|value| stored::to_record(&value).into()) }
    }
}

/// The write that closes all groups of a restored cluster to each other.
pub fn isolation() -> RecordWrite {
    Path::Isolation.write(Some(Isolation::default()))
}

/// The write that makes a new cluster's network encrypted from its start.
pub fn encryption() -> RecordWrite {
    Path::Encryption.write(Some(Encryption { is_wanted: true, stage: Stage::Encrypted }))
}

/// The write that keeps a new cluster from turning encryption on by itself.
pub fn no_encryption() -> RecordWrite {
    Path::Revisions.write(Some(Revisions { encryption: 1, ..Revisions::default() }))
}

/// Whether the value of the record of the encryption asks for encryption.
pub fn is_encrypted(value: &[u8]) -> bool {
    from_record::<Encryption>(value).is_ok_and(|it| it.is_wanted)
}

/// The write that deletes a record of an agent, for a restore after all machines were lost. `None` for any other record.
pub fn without_machines(path: &str) -> Option<RecordWrite> {
    matches!(Path::parse(path)?, Path::Socket(_) | Path::Key(_) | Path::Subnet(_))
        .then(|| RecordWrite::delete(path))
}

/// The decoded records.
#[derive(Debug, Default)]
pub struct Records {
    pub(crate) ranges: Option<Ranges>,
    pub(crate) isolation: Isolation,
    pub(crate) revisions: Revisions,
    pub(crate) encryption: Encryption,
    pub(crate) keys: BTreeMap<AgentId, PublicKey>,
    pub(crate) sockets: BTreeMap<AgentId, SocketAddr>,
    pub(crate) subnets: Pool<SocketAddr>,
    pub(crate) addresses: Pool<Service>,
}

impl Records {
    /// Adds a record, if it is one of the network.
    ///
    /// # Errors
    /// If it cannot be read.
    pub fn add(&mut self, path: &str, value: &[u8]) -> Result<(), stored::Undecodable> {
        match Path::parse(path) {
            Some(Path::Ranges) => self.ranges = Some(from_record(value)?),
            Some(Path::Isolation) => self.isolation = from_record(value)?,
            Some(Path::Revisions) => self.revisions = from_record(value)?,
            Some(Path::Encryption) => self.encryption = from_record(value)?,
            Some(Path::Key(agent)) => drop(self.keys.insert(agent, from_record::<Key>(value)?.key)),
            Some(Path::Socket(agent)) => {
                self.sockets.insert(agent, from_record::<Socket>(value)?.socket);
            }
            Some(Path::Subnet(slot)) => self.subnets.restore(slot, from_record(value)?),
            Some(Path::Address(slot)) => self.addresses.restore(slot, from_record(value)?),
            None => {}
        }
        Ok(())
    }
}
