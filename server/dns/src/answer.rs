//! Parses a query packet, and either builds the response or decides to forward the query.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};

use hickory_proto::op::{
    Edns, Header, Message, MessageType, Metadata, OpCode, Query, ResponseCode,
};
use hickory_proto::rr::rdata::{NS, SOA, SRV};
use hickory_proto::rr::{DNSClass, RData, Record, RecordType};
use hickory_proto::serialize::binary::{BinDecodable as _, BinEncodable as _, BinEncoder};

use super::Settings;
use super::names::{self, Data, NAME_SERVER};
use super::zone::Zone;

/// Maximum size of a UDP response, small enough to avoid IP fragmentation.
pub(super) const MAX_DATAGRAM: u16 = 1_232;
/// The size of an A record whose name is compressed.
const SMALLEST_RECORD: u16 = 16;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Transport {
    Udp,
    Tcp,
}

#[derive(Debug)]
pub(super) enum Decision {
    Reply(Vec<u8>),
    Forward(Box<Forward>),
}

/// A query to forward to upstream resolvers.
#[derive(Debug)]
pub(super) struct Forward {
    pub(super) request: Message,
    pub(super) resolvers: Vec<SocketAddr>,
    /// The reply to send if no upstream resolver answers.
    pub(super) failure: Vec<u8>,
}

/// Decides how to handle a packet; `None` if it is not a query. `rotation` selects which record comes first, for
/// round-robin.
pub(super) fn decide(
    zone: &Zone,
    settings: &Settings,
    packet: &[u8],
    transport: Transport,
    rotation: usize,
) -> Option<Decision> {
    // Ignore packets that are responses. Otherwise two servers could answer each other forever.
    let header =
        Header::from_bytes(packet).ok().filter(|it| it.message_type == MessageType::Query)?;
    let mut response = Message::response(header.id, header.op_code);
    response.metadata = Metadata::response_from_request(&header);
    response.metadata.recursion_available = !settings.resolvers.is_empty();
    let Some(request) = Message::from_vec(packet).ok().filter(|it| it.queries.len() == 1) else {
        response.metadata.response_code = ResponseCode::FormErr;
        return response.to_vec().ok().map(Decision::Reply);
    };
    let query = &request.queries[0];
    response.add_query(query.clone());
    response.edns = request.edns.as_ref().map(|requested| {
        let mut edns = Edns::new();
        edns.set_max_payload(MAX_DATAGRAM).set_dnssec_ok(requested.flags().dnssec_ok);
        edns
    });
    let limit = match transport {
        Transport::Udp => request.max_payload().min(MAX_DATAGRAM),
        Transport::Tcp => u16::MAX,
    };
    response.metadata.response_code = if let Some(code) = refusal(&request, query) {
        code
    } else if settings.domain.contains(&query.name) {
        Lookup { zone, settings, limit, rotation }.fill(query, &mut response)
    } else {
        let resolvers = settings.resolvers_for(&query.name);
        if request.recursion_desired && !resolvers.is_empty() {
            response.metadata.response_code = ResponseCode::ServFail;
            let failure = response.to_vec().ok()?;
            return Some(Decision::Forward(Box::new(Forward { request, resolvers, failure })));
        }
        ResponseCode::Refused
    };
    encode(response, limit).map(Decision::Reply)
}

fn refusal(request: &Message, query: &Query) -> Option<ResponseCode> {
    let is_transfer = matches!(query.query_type, RecordType::AXFR | RecordType::IXFR);
    if request.op_code != OpCode::Query {
        Some(ResponseCode::NotImp)
    } else if request.version() > 0 {
        Some(ResponseCode::BADVERS)
    } else {
        (is_transfer || query.query_class != DNSClass::IN).then_some(ResponseCode::Refused)
    }
}

/// Encodes a response, with as many answers as fit in `limit` bytes. If the response is too large, its additional
/// records are dropped first, because they are optional. Dropping only those records does not set the truncation flag.
fn encode(mut response: Message, limit: u16) -> Option<Vec<u8>> {
    let mut packet = Vec::new();
    let mut encoder = BinEncoder::new(&mut packet);
    encoder.set_max_size(limit);
    response.emit(&mut encoder).ok()?;
    if response.additionals.is_empty() || !Header::from_bytes(&packet).ok()?.truncation {
        return Some(packet);
    }
    response.additionals.clear();
    encode(response, limit)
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
