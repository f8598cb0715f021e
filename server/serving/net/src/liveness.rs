//! Asks another machine's kernel whether it is there. That answers even while the machine's programs are frozen or down.

use std::io::{self, ErrorKind, Read as _};
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use socket2::{Domain, Protocol, SockRef, Socket, Type};
use tokio::net::TcpStream;
use tokio::time::timeout;

/// Opens a connection, and drops it. Returns whether the machine has answered in time, for which a refusal is as good as an
/// acceptance; `None` if this machine could not ask.
pub async fn knock(address: SocketAddr, patience: Duration) -> Option<bool> {
    match timeout(patience, TcpStream::connect(address)).await {
        Ok(Ok(stream)) => {
            // A reset leaves no port in TIME_WAIT.
            let _ = SockRef::from(&stream).set_linger(Some(Duration::ZERO));
            Some(true)
        }
        Ok(Err(error)) if error.kind() == ErrorKind::ConnectionRefused => Some(true),
        Ok(Err(error)) if error.kind() != ErrorKind::HostUnreachable => None,
        Ok(Err(_)) | Err(_) => Some(false),
    }
}

/// The two ends of a TCP connection of this machine.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Ends {
    pub local: SocketAddr,
    pub peer: SocketAddr,
}

/// Reads the kernel's figures of TCP connections, as `ss` does. It needs only their addresses, so a connection may belong
/// to another task, or be wrapped in TLS.
#[derive(Debug)]
pub struct Connections(Socket);

// From the kernel's `netlink.h`, `sock_diag.h`, `inet_diag.h` and `tcp.h`.
const AF_NETLINK: i32 = 16;
const NETLINK_SOCK_DIAG: i32 = 4;
const SOCK_DIAG_BY_FAMILY: u16 = 20;
const NLM_F_REQUEST: u16 = 1;
const INET_DIAG_INFO: u16 = 2;
const REQUEST_BYTES: u32 = 72;
/// Offsets in the answer, and then in its `tcp_info`.
const KIND: usize = 4;
const STATE: usize = 17;
const ATTRIBUTES: usize = 88;
const UNACKED: usize = 24;
const LAST_ACK_RECV: usize = 56;
const ESTABLISHED: u8 = 1;

impl Connections {
    pub fn open() -> io::Result<Self> {
        let protocol = Some(Protocol::from(NETLINK_SOCK_DIAG));
        let socket = Socket::new(Domain::from(AF_NETLINK), Type::DGRAM, protocol)?;
        // The kernel has answered by the time that a request is sent.
        socket.set_nonblocking(true)?;
        Ok(Self(socket))
    }

    /// For how long the peer has acknowledged nothing, although it has something to; zero if it has nothing.
    /// `None` if the connection has ended, or the kernel does not say.
    pub fn silence_of(&self, ends: Ends) -> Option<Duration> {
        let mut answer = [0; 2_048];
        self.0.send(&request(ends)).ok()?;
        let length = (&self.0).read(&mut answer).ok()?;
        let info = tcp_info(&answer[..length])?;
        let number = |at: usize| Some(u32::from_ne_bytes(*info.get(at..)?.first_chunk()?));
        let millis = if number(UNACKED)? > 0 { number(LAST_ACK_RECV)? } else { 0 };
        Some(Duration::from_millis(millis.into()))
    }
}

/// A `nlmsghdr` and an `inet_diag_req_v2`.
fn request(Ends { local, peer }: Ends) -> Vec<u8> {
    let address = |it: SocketAddr| match it.ip() {
        IpAddr::V4(it) => (u128::from(it.to_bits()) << 96).to_be_bytes(),
        IpAddr::V6(it) => it.octets(),
    };
    let (family, tcp, wanted) =
        (if local.is_ipv4() { 2 } else { 10 }, 6, 1 << (INET_DIAG_INFO - 1));
    let (sequence_and_sender, any_state, any_device, any_cookie) =
        ([0; 8], [255; 4], [0; 4], [255; 8]);
    let parts: [&[u8]; 12] = [
        &REQUEST_BYTES.to_ne_bytes(),
        &SOCK_DIAG_BY_FAMILY.to_ne_bytes(),
        &NLM_F_REQUEST.to_ne_bytes(),
        &sequence_and_sender,
        &[family, tcp, wanted, 0],
        &any_state,
        &local.port().to_be_bytes(),
        &peer.port().to_be_bytes(),
        &address(local),
        &address(peer),
        &any_device,
        &any_cookie,
    ];
    parts.concat()
}

fn tcp_info(answer: &[u8]) -> Option<&[u8]> {
    let short = |at: usize| Some(u16::from_ne_bytes(*answer.get(at..)?.first_chunk()?));
    // For a connection that has ended, the kernel describes the socket that listens on its port.
    if short(KIND)? != SOCK_DIAG_BY_FAMILY || *answer.get(STATE)? != ESTABLISHED {
        return None;
    }
    let mut at = ATTRIBUTES;
    while short(at + 2)? != INET_DIAG_INFO {
        at += usize::from(short(at)?).max(4).next_multiple_of(4);
    }
    answer.get(at + 4..)
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpListener;

    use super::*;

    const PATIENCE: Duration = Duration::from_secs(60);

    #[tokio::test]
    async fn a_machine_answers_whether_or_not_a_program_listens() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        assert_eq!(knock(address, PATIENCE).await, Some(true), "nobody accepts");
        drop(listener);
        assert_eq!(knock(address, PATIENCE).await, Some(true), "nobody listens");
    }

    #[tokio::test]
    async fn a_connection_is_found_by_its_ends_and_a_listener_does_not_pass_for_one() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let local = listener.local_addr().unwrap();
        let _client = TcpStream::connect(local).await.unwrap();
        let (_accepted, peer) = listener.accept().await.unwrap();
        let connections = Connections::open().unwrap();
        assert_eq!(connections.silence_of(Ends { local, peer }), Some(Duration::ZERO));
        let peer = SocketAddr::new(peer.ip(), 1);
        assert_eq!(connections.silence_of(Ends { local, peer }), None);
    }
}
