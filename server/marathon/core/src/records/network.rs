//! The records of the cluster's network.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use bytes::Bytes;
use model::{AgentId, RecordWrite};
use overlay::pool::Pool;
use overlay::{Ranges, Service};

use super::extensions::PREFIX;
use super::{DamagedRecord, Stored, put, read};

/// The path of a record. Claims are stored by their slots, so no crash can leave an address with two holders.
#[derive(Debug)]
pub(crate) enum Path {
    Ranges,
    Socket(AgentId),
    Subnet(u32),
    Address(u32),
}

impl Path {
    fn parse(path: &str) -> Option<Self> {
        let rest = path.strip_prefix(PREFIX)?.strip_prefix("/network/")?;
        match rest.split_once('/') {
            Some(("sockets", agent)) => AgentId::named(agent).map(Self::Socket),
            Some(("subnets", slot)) => slot.parse().ok().map(Self::Subnet),
            Some(("addresses", slot)) => slot.parse().ok().map(Self::Address),
            _ => (rest == "ranges").then_some(Self::Ranges),
        }
    }

    /// `None` deletes the record.
    pub(crate) fn write(self, value: Option<impl serde::Serialize>) -> RecordWrite {
        let path = match self {
            Self::Ranges => format!("{PREFIX}/network/ranges"),
            Self::Socket(agent) => format!("{PREFIX}/network/sockets/{agent}"),
            Self::Subnet(slot) => format!("{PREFIX}/network/subnets/{slot}"),
            Self::Address(slot) => format!("{PREFIX}/network/addresses/{slot}"),
        };
        value.map_or_else(|| RecordWrite::delete(&path), |it| put(&path, &Stored::V1(it)))
    }
}

/// The decoded records.
#[derive(Debug, Default)]
pub(crate) struct StoredNetwork {
    pub(crate) ranges: Option<Ranges>,
    pub(crate) sockets: BTreeMap<AgentId, SocketAddr>,
    pub(crate) subnets: Pool<SocketAddr>,
    pub(crate) addresses: Pool<Service>,
}

impl StoredNetwork {
    /// Adds a record, if it is one of the network.
    pub(crate) fn add(&mut self, path: &str, value: &Bytes) -> Result<(), DamagedRecord> {
        match Path::parse(path) {
            Some(Path::Ranges) => self.ranges = Some(read(path, value)?),
            Some(Path::Socket(agent)) => drop(self.sockets.insert(agent, read(path, value)?)),
            Some(Path::Subnet(slot)) => self.subnets.restore(slot, read(path, value)?),
            Some(Path::Address(slot)) => self.addresses.restore(slot, read(path, value)?),
            None => {}
        }
        Ok(())
    }
}
