//! Forwards a query to each upstream resolver in turn, over the same transport as the client used.
//!
//! Every attempt uses a new source port and a random query id, which makes responses hard to spoof. Nothing is cached.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use hickory_proto::op::{Header, Message, MessageType, Query, ResponseCode};
use hickory_proto::serialize::binary::{BinDecodable as _, BinDecoder};
use tokio::net::{TcpStream, UdpSocket};
use tokio::time::timeout;
use tracing::debug;

use super::Server;
use super::answer::{Forward, MAX_DATAGRAM, Transport};
use super::sockets::{read_message, write_message};

/// Forwards a query to the upstream resolvers, and returns the reply to send to the client.
pub(super) async fn forward(server: &Server, query: Box<Forward>, transport: Transport) -> Vec<u8> {
    let Forward { mut request, resolvers, failure } = *query;
    let Ok(_permit) = server.forwarded.try_acquire() else { return failure };
    let original_id = request.id.to_be_bytes();
    if let Some(edns) = &mut request.edns {
        edns.set_max_payload(edns.max_payload().min(MAX_DATAGRAM));
    }
    for resolver in resolvers {
        request.metadata.id = rand::random();
        match timeout(server.settings.timeout, query_resolver(resolver, &request, transport)).await
        {
            Ok(Ok((code @ (ResponseCode::ServFail | ResponseCode::Refused), _))) => {
                debug!("the resolver {resolver} returned {code}");
            }
            Ok(Ok((_, mut reply))) => {
                reply[..2].copy_from_slice(&original_id);
                return reply;
            }
            Ok(Err(error)) => debug!("cannot query the resolver {resolver}: {error}"),
            Err(_) => debug!("the resolver {resolver} has not answered in time"),
        }
    }
    failure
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
    let is_engine_response = header.message_type == MessageType::Response
        && header.id == request.id
        && request.queries == [Query::read(&mut decoder).ok()?];
    is_engine_response.then_some(header.response_code)
}
