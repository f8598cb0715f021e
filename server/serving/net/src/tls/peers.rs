//! TLS on the peer port, where both ends must be masters.

use std::io;

use coordination::{Encryption, PeerConnection};
use futures_util::future::BoxFuture;
use tokio::net::TcpStream;

use super::{Endpoint, Role};

impl Encryption for Endpoint {
    fn connect<'a>(&'a self, address: &'a str) -> BoxFuture<'a, io::Result<PeerConnection>> {
        Box::pin(async move {
            let stream = self.dial(address, Role::Master).await?;
            Ok(PeerConnection { peer: stream.peer, stream: Box::new(stream) })
        })
    }

    fn accept(&self, socket: TcpStream) -> BoxFuture<'_, io::Result<PeerConnection>> {
        Box::pin(async move {
            let (stream, caller) = self.answer(socket).await?;
            if let Err(reason) = self.admit(caller, Some(Role::Master)) {
                self.warn(format!("refused {} on the peer port: {reason}", stream.peer.ip()));
                return Err(io::Error::other(reason));
            }
            Ok(PeerConnection { peer: stream.peer, stream: Box::new(stream) })
        })
    }
}
