//! Serves DNS over UDP and TCP.

use std::collections::VecDeque;
use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use host::tasks::{self, Tasks};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream, UdpSocket};
use tokio::time::{sleep, timeout};
use tracing::warn;

use super::{Decision, Forwarder, Transport};

/// Maximum number of TCP connections. At this limit, accepting a connection closes the oldest one, so that idle clients
/// cannot lock out other clients.
const MAX_CONNECTIONS: usize = 512;
/// How long a client may take to send its next query, or to accept an answer.
const CLIENT_TIMEOUT: Duration = Duration::from_secs(10);
/// Maximum query size. Longer packets are truncated and therefore treated as malformed.
const MAX_QUERY: usize = 4_096;
/// Pause after a socket error, so that the loop does not spin.
const PAUSE: Duration = Duration::from_millis(50);

/// What stands behind the sockets.
pub trait Server: Send + Sync + 'static {
    /// Decides how to handle a packet from `client`; `None` if it is not a query.
    fn decide(&self, packet: &[u8], client: IpAddr, transport: Transport) -> Option<Decision>;

    /// Carries out [`Decision::Forward`].
    fn forwarder(&self) -> &Forwarder;
}

/// Answers UDP queries; never returns. A reply that cannot be sent is dropped.
pub async fn serve_udp(server: Arc<impl Server>, socket: UdpSocket) {
    let (socket, mut buffer) = (Arc::new(socket), vec![0; MAX_QUERY]);
    let forwarding = Tasks::default();
    loop {
        let (length, client) = match socket.recv_from(&mut buffer).await {
            Ok(received) => received,
            Err(error) => {
                warn!("could not receive a DNS query: {error}");
                sleep(PAUSE).await;
                continue;
            }
        };
        match server.decide(&buffer[..length], client.ip(), Transport::Udp) {
            Some(Decision::Reply(reply)) => drop(socket.send_to(&reply, client).await),
            Some(Decision::Forward(query)) => {
                let (server, socket) = (Arc::clone(&server), Arc::clone(&socket));
                forwarding.spawn(async move {
                    socket
                        .send_to(&server.forwarder().forward(query, Transport::Udp).await, client)
                        .await
                });
            }
            None => {}
        }
    }
}

/// Serves TCP connections until the future is dropped. Dropping it closes the connections.
pub async fn serve_tcp(server: Arc<impl Server>, listener: TcpListener) {
    let mut connections = VecDeque::new();
    loop {
        match listener.accept().await {
            Ok((stream, _)) => {
                let task = tasks::owned(serve_connection(Arc::clone(&server), stream));
                connections.push_front(task);
                connections.retain(|task| !task.is_finished());
                connections.truncate(MAX_CONNECTIONS);
            }
            Err(error) => {
                warn!("could not accept a DNS connection: {error}");
                sleep(PAUSE).await;
            }
        }
    }
}

async fn serve_connection(server: Arc<impl Server>, mut stream: TcpStream) -> io::Result<()> {
    stream.set_nodelay(true)?;
    loop {
        let mut packet = timeout(CLIENT_TIMEOUT, read_message(&mut stream)).await??;
        packet.truncate(MAX_QUERY);
        let reply = match server.decide(&packet, stream.peer_addr()?.ip(), Transport::Tcp) {
            Some(Decision::Reply(reply)) => reply,
            Some(Decision::Forward(query)) => {
                server.forwarder().forward(query, Transport::Tcp).await
            }
            None => return Ok(()),
        };
        timeout(CLIENT_TIMEOUT, write_message(&mut stream, &reply)).await??;
    }
}

pub(super) async fn read_message(stream: &mut TcpStream) -> io::Result<Vec<u8>> {
    let mut message = vec![0; usize::from(stream.read_u16().await?)];
    stream.read_exact(&mut message).await?;
    Ok(message)
}

pub(super) async fn write_message(stream: &mut TcpStream, message: &[u8]) -> io::Result<()> {
    let length = u16::try_from(message.len()).map_err(io::Error::other)?;
    stream.write_all(&[&length.to_be_bytes(), message].concat()).await
}
