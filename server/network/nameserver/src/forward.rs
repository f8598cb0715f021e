//! Forwards a query to each upstream resolver in turn, over the same transport as the client used.
//!
//! Every attempt uses a new source port and a random query id, which makes responses hard to spoof. Nothing is cached.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use hickory_proto::op::{Header, Message, MessageType, Query, ResponseCode};
use hickory_proto::serialize::binary::{BinDecodable as _, BinDecoder};
use host::clock::Clock;
use tokio::net::{TcpStream, UdpSocket};
use tokio::sync::Semaphore;
use tokio::time::timeout;
use tracing::{info, warn};

use super::health::Health;
use super::query::{Forward, MAX_DATAGRAM, Transport};
use super::sockets::{read_message, write_message};

/// Maximum number of concurrent queries to upstream resolvers. Each query holds a socket.
const MAX_FORWARDED: usize = 256;

/// A flag in the third byte of a message.
const AUTHORITATIVE: u8 = 0b100;

/// Asks upstream resolvers, and remembers which of them fail.
#[derive(Debug)]
pub struct Forwarder {
    timeout: Duration,
    has_final_denials: bool,
    forwarded: Semaphore,
    health: Mutex<Health>,
}

impl Forwarder {
    /// `timeout` is for each resolver.
    pub fn new(timeout: Duration) -> Self {
        Self {
            timeout,
            has_final_denials: false,
            forwarded: Semaphore::new(MAX_FORWARDED),
            health: Mutex::default(),
        }
    }

    /// Marks NXDOMAIN as authoritative. Docker's resolver otherwise goes on to its next server, which may be down.
    pub fn with_final_denials(self) -> Self {
        Self { has_final_denials: true, ..self }
    }

    /// The resolvers that keep failing, each with its reason.
    pub fn problems(&self) -> Vec<String> {
        self.health().resolver_problems()
    }

    /// Forwards a query to the upstream resolvers, and returns the reply to send to the client.
    pub async fn forward(&self, query: Box<Forward>, transport: Transport) -> Vec<u8> {
        let Forward { mut request, mut resolvers, failure } = *query;
        let Ok(_permit) = self.forwarded.try_acquire() else { return failure };
        let original_id = request.id.to_be_bytes();
        if let Some(edns) = &mut request.edns {
            edns.set_max_payload(edns.max_payload().min(MAX_DATAGRAM));
        }
        self.health().order(&mut resolvers, Clock.now());
        for resolver in resolvers {
            request.metadata.id = rand::random();
            let outcome =
                timeout(self.timeout, query_resolver(resolver, &request, transport)).await;
            let reason = match &outcome {
                Ok(Ok((ResponseCode::Refused, _))) => Some("it refuses queries".to_owned()),
                Ok(Ok(_)) => None,
                Ok(Err(error)) => Some(error.to_string()),
                Err(_) => Some("it does not answer in time".to_owned()),
            };
            match (self.health().note(resolver, reason.clone(), Clock.now()), reason) {
                (true, Some(reason)) => {
                    warn!("the resolver {resolver} is asked last for a while: {reason}")
                }
                (true, None) => info!("the resolver {resolver} answers again"),
                (false, _) => {}
            }
            if let Ok(Ok((code, mut reply))) = outcome
                && !matches!(code, ResponseCode::ServFail | ResponseCode::Refused)
            {
                reply[..2].copy_from_slice(&original_id);
                if self.has_final_denials && code == ResponseCode::NXDomain {
                    reply[2] |= AUTHORITATIVE;
                }
                return reply;
            }
        }
        failure
    }

    fn health(&self) -> MutexGuard<'_, Health> {
        self.health.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

async fn query_resolver(
    resolver: SocketAddr,
    request: &Message,
    transport: Transport,
) -> io::Result<(ResponseCode, Vec<u8>)> {
    let packet = request.to_vec().map_err(io::Error::other)?;
    if transport == Transport::Tcp {
        let mut stream = TcpStream::connect(resolver).await?;
        write_message(&mut stream, &packet).await?;
        let reply = read_message(&mut stream).await?;
        return Ok((code_of(&reply, request).ok_or(io::ErrorKind::InvalidData)?, reply));
    }
    let any: IpAddr = if resolver.is_ipv4() {
        Ipv4Addr::UNSPECIFIED.into()
    } else {
        Ipv6Addr::UNSPECIFIED.into()
    };
    let socket = UdpSocket::bind((any, 0)).await?;
    socket.connect(resolver).await?;
    socket.send(&packet).await?;
    loop {
        let mut reply = Vec::with_capacity(usize::from(u16::MAX));
        socket.recv_buf(&mut reply).await?;
        if let Some(code) = code_of(&reply, request) {
            return Ok((code, reply));
        }
    }
}

/// The response code of `reply`; `None` if it is not a response to `request`.
fn code_of(reply: &[u8], request: &Message) -> Option<ResponseCode> {
    let mut decoder = BinDecoder::new(reply);
    let header = Header::read(&mut decoder).ok()?;
    // Some servers refuse with a bare header. Such a reply is never passed on, so a forged one could do little.
    let is_bare_error = reply.len() == 12
        && matches!(header.response_code, ResponseCode::ServFail | ResponseCode::Refused);
    let is_response = header.message_type == MessageType::Response
        && header.id == request.id
        && (is_bare_error || request.queries == [Query::read(&mut decoder).ok()?]);
    is_response.then_some(header.response_code)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_denial_is_made_final_only_on_request() {
        let upstream = UdpSocket::bind("127.0.0.1:0").await.unwrap();
        let plain = || Forwarder::new(Duration::from_secs(60));
        for (forwarder, is_final) in [(plain(), false), (plain().with_final_denials(), true)] {
            let mut request = Message::query();
            request.add_query(Query::new());
            let query = Forward {
                request,
                resolvers: vec![upstream.local_addr().unwrap()],
                failure: Vec::new(),
            };
            let deny = async {
                let mut packet = Vec::with_capacity(512);
                let (_, client) = upstream.recv_buf_from(&mut packet).await.unwrap();
                packet[2..4].copy_from_slice(&[0x80, 3]);
                upstream.send_to(&packet, client).await.unwrap();
            };
            let (reply, ()) = tokio::join!(forwarder.forward(query.into(), Transport::Udp), deny);
            assert_eq!(Message::from_vec(&reply).unwrap().authoritative, is_final);
        }
    }

    #[test]
    fn a_bare_header_counts_only_as_an_error_with_the_right_id() {
        let mut request = Message::query();
        request.metadata.id = 7;
        let code =
            |id: u8, code: u8| code_of(&[0, id, 0x80, code, 0, 0, 0, 0, 0, 0, 0, 0], &request);
        assert_eq!([code(7, 5), code(8, 5), code(7, 3)], [Some(ResponseCode::Refused), None, None]);
    }
}
