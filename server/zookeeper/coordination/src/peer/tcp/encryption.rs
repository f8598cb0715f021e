//! Traits that let the main program run the peer protocol over TLS. They keep all certificate handling out of this
//! crate.

use std::net::SocketAddr;
use std::{fmt, io};

use futures_util::future::BoxFuture;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;

/// A bidirectional byte stream. Writers must flush.
pub trait ByteStream: AsyncRead + AsyncWrite + Send + Sync + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Sync + Unpin> ByteStream for T {}

/// Sets up outgoing and incoming connections between masters.
pub trait Encryption: Send + Sync {
    /// Connects to the master at `HOST:PORT`.
    fn connect<'a>(&'a self, address: &'a str) -> BoxFuture<'a, io::Result<PeerConnection>>;

    /// Takes over a socket that the peer port has accepted.
    fn accept(&self, socket: TcpStream) -> BoxFuture<'_, io::Result<PeerConnection>>;
}

/// A connection on which the peer protocol has not started yet.
pub struct PeerConnection {
    /// The address of the other end.
    pub peer: SocketAddr,
    /// The decrypted bytes.
    pub stream: Box<dyn ByteStream>,
}

impl fmt::Debug for PeerConnection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PeerConnection").field("peer", &self.peer).finish_non_exhaustive()
    }
}

/// Plain TCP.
pub(super) struct Unencrypted;

impl Encryption for Unencrypted {
    fn connect<'a>(&'a self, address: &'a str) -> BoxFuture<'a, io::Result<PeerConnection>> {
        Box::pin(async move {
            let socket = TcpStream::connect(address).await?;
            socket.set_nodelay(true)?;
            self.accept(socket).await
        })
    }

    fn accept(&self, socket: TcpStream) -> BoxFuture<'_, io::Result<PeerConnection>> {
        Box::pin(async move {
            Ok(PeerConnection { peer: socket.peer_addr()?, stream: Box::new(socket) })
        })
    }
}
