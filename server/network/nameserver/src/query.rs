//! Parses a query packet, and either builds the response or decides to forward the query.

use std::net::SocketAddr;

use hickory_proto::op::{
    Edns, Header, Message, MessageType, Metadata, OpCode, Query, ResponseCode,
};
use hickory_proto::rr::{DNSClass, RecordType};
use hickory_proto::serialize::binary::{BinDecodable as _, BinEncodable as _, BinEncoder};

use crate::Resolver;

/// Maximum size of a UDP response, small enough to avoid IP fragmentation.
pub(super) const MAX_DATAGRAM: u16 = 1_232;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Transport {
    Udp,
    Tcp,
}

#[derive(Debug)]
pub enum Decision {
    Reply(Vec<u8>),
    Forward(Box<Forward>),
}

/// A query to forward to upstream resolvers.
#[derive(Debug)]
pub struct Forward {
    pub(super) request: Message,
    pub resolvers: Vec<SocketAddr>,
    /// The reply to send if no upstream resolver answers.
    pub(super) failure: Vec<u8>,
}

/// Decides how to handle a packet; `None` if it is not a query.
///
/// `answer` gets the question, the size that the response may have, and the response to fill. It returns `None` for a
/// name that is not its own.
pub fn decide(
    resolvers: &[Resolver],
    packet: &[u8],
    transport: Transport,
    answer: impl FnOnce(&Query, u16, &mut Message) -> Option<ResponseCode>,
) -> Option<Decision> {
    // Ignore packets that are responses. Otherwise two servers could answer each other forever.
    let header =
        Header::from_bytes(packet).ok().filter(|it| it.message_type == MessageType::Query)?;
    let mut response = Message::response(header.id, header.op_code);
    response.metadata = Metadata::response_from_request(&header);
    response.metadata.recursion_available = !resolvers.is_empty();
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
    } else if let Some(code) = answer(query, limit, &mut response) {
        code
    } else {
        let resolvers = Resolver::choose(resolvers, &query.name);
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
