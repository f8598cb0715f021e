//! The records of the cluster's network.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use model::stored;
use model::{AgentId, RecordWrite};
use overlay::encryption::{PublicKey, Stage};
use overlay::pool::Pool;
use overlay::{Ranges, Service};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::Encryption;

const PREFIX: &str = "/marathon-extensions/network";

/// A value with the version of its format, in postcard. A new version is a new variant at the end.
#[derive(Serialize, Deserialize)]
enum Stored<T> {
    V1(T),
}

/// The path of a record. Claims are stored by their slots, so no crash can leave an address with two holders.
#[derive(Debug)]
pub(crate) enum Path {
    Ranges,
    /// Exists while projects and top-level groups are closed to each other.
    Isolation,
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
            _ => (rest == "ranges").then_some(Self::Ranges),
        }
    }

    /// `None` deletes the record.
    pub(crate) fn write(self, value: Option<impl Serialize>) -> RecordWrite {
        let path = match self {
            Self::Ranges => format!("{PREFIX}/ranges"),
            Self::Isolation => format!("{PREFIX}/isolation"),
            Self::Encryption => format!("{PREFIX}/encryption"),
            Self::Key(agent) => format!("{PREFIX}/keys/{agent}"),
            Self::Socket(agent) => format!("{PREFIX}/sockets/{agent}"),
            Self::Subnet(slot) => format!("{PREFIX}/subnets/{slot}"),
            Self::Address(slot) => format!("{PREFIX}/addresses/{slot}"),
        };
        let encode = |it| postcard::to_vec(&Stored::V1(it)).expect("these records have no lists");
        RecordWrite { path, value: value.map(|it| encode(it).into()) }
    }
}

/// The write that turns isolation on or off.
pub fn isolation(is_isolated: bool) -> RecordWrite {
    Path::Isolation.write(is_isolated.then_some(true))
}

/// The write that makes a new cluster's network encrypted from its start.
pub fn encryption() -> RecordWrite {
    Path::Encryption.write(Some(Encryption { is_wanted: true, stage: Stage::Encrypted }))
}

/// What becomes of a record when all machines are lost, if it is one of the network and has to change.
pub fn without_machines(path: &str) -> Option<RecordWrite> {
    matches!(Path::parse(path)?, Path::Socket(_) | Path::Key(_) | Path::Subnet(_))
        .then(|| RecordWrite::delete(path))
}

/// The decoded records.
#[derive(Debug, Default)]
pub struct Records {
    pub(crate) ranges: Option<Ranges>,
    pub(crate) is_isolated: bool,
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
            Some(Path::Ranges) => self.ranges = Some(read(value)?),
            Some(Path::Isolation) => self.is_isolated = read(value)?,
            Some(Path::Encryption) => self.encryption = read(value)?,
            Some(Path::Key(agent)) => drop(self.keys.insert(agent, read(value)?)),
            Some(Path::Socket(agent)) => drop(self.sockets.insert(agent, read(value)?)),
            Some(Path::Subnet(slot)) => self.subnets.restore(slot, read(value)?),
            Some(Path::Address(slot)) => self.addresses.restore(slot, read(value)?),
            None => {}
        }
        Ok(())
    }
}

fn read<T: DeserializeOwned>(value: &[u8]) -> Result<T, stored::Undecodable> {
    stored::decode(value).map(|Stored::V1(it)| it)
}
