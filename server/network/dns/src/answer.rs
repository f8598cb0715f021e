//! Answers a query from the zone.

use std::collections::BTreeSet;
use std::net::IpAddr;

use hickory_proto::op::{Message, Query, ResponseCode};
use hickory_proto::rr::rdata::{NS, SOA, SRV};
use hickory_proto::rr::{RData, Record, RecordType};
use nameserver::{Decision, Transport};

use super::Settings;
use super::names::{self, Data, NAME_SERVER};
use super::zone::Zone;

/// The size of an A record whose name is compressed.
const SMALLEST_RECORD: u16 = 16;

/// Decides how to handle a packet; `None` if it is not a query. `rotation` selects which record comes first, for
/// round-robin.
pub(super) fn decide(
    zone: &Zone,
    settings: &Settings,
    packet: &[u8],
    transport: Transport,
    rotation: usize,
) -> Option<Decision> {
    nameserver::decide(&settings.resolvers, packet, transport, |query, limit, response| {
        let lookup = Lookup { zone, settings, limit, rotation };
        settings.domain.contains(&query.name).then(|| lookup.fill(query, response))
    })
}

/// A lookup of one name in the cluster's own domain.
struct Lookup<'a> {
    zone: &'a Zone,
    settings: &'a Settings,
    limit: u16,
    rotation: usize,
}

impl Lookup<'_> {
    fn fill(&self, query: &Query, response: &mut Message) -> ResponseCode {
        if !self.zone.is_loaded() {
            return ResponseCode::ServFail;
        }
        let Settings { domain, ttl, .. } = self.settings;
        let is_wanted = |kind| [kind, RecordType::ANY].contains(&query.query_type);
        let name = names::text(&query.name);
        let mut found = self.zone.find(&name);
        found.retain(|data| is_wanted(kind(data)));
        let first = self.rotation % found.len().max(1);
        found.rotate_left(first);
        found.truncate(usize::from(self.limit / SMALLEST_RECORD));
        let mut answers: Vec<_> = found.into_iter().filter_map(content).collect();
        if query.name == domain.name {
            let server = domain.name.prepend_label(NAME_SERVER).ok().map(|it| RData::NS(NS(it)));
            let apex = self.authority().into_iter().chain(server);
            answers.extend(apex.filter(|data| is_wanted(data.record_type())));
        }
        response.metadata.authoritative = true;
        if answers.is_empty() {
            let record = |data| Record::from_rdata(domain.name.clone(), *ttl, data);
            response.authorities.extend(self.authority().map(record));
        }
        response.additionals = self.addresses_of_targets(&answers);
        // Echo the name with the same letter case as in the question, because some resolvers check that the case
        // matches.
        let record = |data| Record::from_rdata(query.name.clone(), *ttl, data);
        response.answers = answers.into_iter().map(record).collect();
        if self.zone.has(&name) { ResponseCode::NoError } else { ResponseCode::NXDomain }
    }

    fn authority(&self) -> Option<RData> {
        let server = self.settings.domain.name.prepend_label(NAME_SERVER).ok()?;
        let mailbox = server.prepend_label("root").ok()?;
        let (serial, ttl) = (self.zone.serial(), self.settings.ttl);
        Some(RData::SOA(SOA::new(server, mailbox, serial, 60, 600, 86_400, ttl)))
    }

    fn addresses_of_targets(&self, answers: &[RData]) -> Vec<Record> {
        let targets = answers.iter().filter_map(|data| match data {
            RData::SRV(service) => Some(&service.target),
            RData::NS(server) => Some(&server.0),
            _ => None,
        });
        let records = BTreeSet::from_iter(targets).into_iter().flat_map(|target| {
            let found = self.zone.find(&names::text(target)).into_iter().filter_map(content);
            found.map(|data| Record::from_rdata(target.clone(), self.settings.ttl, data))
        });
        records.take(usize::from(self.limit / SMALLEST_RECORD)).collect()
    }
}

pub(super) fn kind(data: &Data) -> RecordType {
    match data {
        Data::Address(IpAddr::V4(_)) => RecordType::A,
        Data::Address(IpAddr::V6(_)) => RecordType::AAAA,
        Data::Service { .. } => RecordType::SRV,
    }
}

fn content(data: &Data) -> Option<RData> {
    Some(match data {
        Data::Address(ip) => RData::from(*ip),
        Data::Service { target, port } => RData::SRV(SRV::new(0, 1, *port, names::parse(target)?)),
    })
}
