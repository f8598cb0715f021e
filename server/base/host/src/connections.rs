//! What the kernel knows of this machine's TCP connections.

use std::io::{self, Read as _};
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use socket2::{Domain, Protocol, Socket, Type};

/// The two ends of a TCP connection of this machine.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Ends {
    pub local: SocketAddr,
    pub peer: SocketAddr,
}

/// Who has opened a socket.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SocketOwner {
    pub uid: u32,
    pub inode: u32,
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
const UID: usize = 80;
const INODE: usize = 84;
const ATTRIBUTES: usize = 88;
const UNACKED: usize = 24;
const LAST_ACK_RECV: usize = 56;
const ESTABLISHED: u8 = 1;
const LISTEN: u8 = 10;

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
        let answer = self.describe(ends).filter(|it| it.get(STATE) == Some(&ESTABLISHED))?;
        let info = tcp_info(&answer)?;
        let number = |at: usize| Some(u32::from_ne_bytes(*info.get(at..)?.first_chunk()?));
        let millis = if number(UNACKED)? > 0 { number(LAST_ACK_RECV)? } else { 0 };
        Some(Duration::from_millis(millis.into()))
    }

    /// The owner of the socket at the local end. `None` if there is none here, or if its process has closed it.
    pub fn owner_of(&self, ends: Ends) -> Option<SocketOwner> {
        let answer = self.describe(ends)?;
        let number = |at: usize| Some(u32::from_ne_bytes(*answer.get(at..)?.first_chunk()?));
        // The kernel names root as the owner of what is left of a closed socket.
        Some(SocketOwner { uid: number(UID)?, inode: number(INODE).filter(|it| *it != 0)? })
    }

    fn describe(&self, ends: Ends) -> Option<Vec<u8>> {
        let mut answer = vec![0; 2_048];
        self.0.send(&request(ends)).ok()?;
        let length = (&self.0).read(&mut answer).ok()?;
        answer.truncate(length);
        let kind = u16::from_ne_bytes(*answer.get(KIND..)?.first_chunk()?);
        // For a connection that has ended, the kernel describes the socket that listens on its port.
        (kind == SOCK_DIAG_BY_FAMILY && *answer.get(STATE)? != LISTEN).then_some(answer)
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
    let mut at = ATTRIBUTES;
    while short(at + 2)? != INET_DIAG_INFO {
        at += usize::from(short(at)?).max(4).next_multiple_of(4);
    }
    answer.get(at + 4..)
}

#[cfg(test)]
mod tests {
    use tokio::net::{TcpListener, TcpStream};

    use super::*;

    #[tokio::test]
    async fn a_socket_has_an_owner_until_its_process_closes_it() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let peer = listener.local_addr().unwrap();
        let client = TcpStream::connect(peer).await.unwrap();
        let (_accepted, local) = listener.accept().await.unwrap();
        let owner = || Connections::open().unwrap().owner_of(Ends { local, peer }).map(|it| it.uid);
        assert_eq!(owner(), Some(rustix::process::geteuid().as_raw()));
        drop(client);
        assert_eq!(owner(), None);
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
