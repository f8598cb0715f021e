//! A connection on which we send messages to a driver.

use std::io;
use std::time::Duration;

use bytes::Buf as _;
use http::StatusCode;
use net::tls::{Role, Stream};
use tokio::io::{AsyncWriteExt as _, WriteHalf};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use super::{Message, Peer};
use crate::operator::transport::Rejection;

/// For connecting, and for the last messages to be taken. Both fit into the 10 s for which mesos-go awaits an answer.
const TIMEOUT: Duration = Duration::from_secs(4);

/// An open connection. Dropping it may lose the last messages; [`Link::finish`] does not.
#[derive(Debug)]
pub struct Link {
    to: Peer,
    from: String,
    writer: WriteHalf<Stream>,
    closed: CancellationToken,
    _reader: AbortOnDropHandle<()>,
}

/// A driver cannot be called back.
#[derive(Debug, thiserror::Error)]
#[error(
    "cannot connect back to the driver at {peer}: {source}; it must listen on the address that its requests come from, \
     so set LIBPROCESS_IP (in mesos-go, BindingAddress) to {} and open its port",
    peer.ip()
)]
pub struct Unreachable {
    peer: Peer,
    source: io::Error,
}

impl From<Unreachable> for Rejection {
    fn from(error: Unreachable) -> Self {
        Self::new(StatusCode::BAD_REQUEST, error.to_string())
    }
}

impl Link {
    /// Connects to `to`. The messages name the process `from` as their sender.
    pub async fn open(to: &Peer, from: &str) -> Result<Self, Unreachable> {
        let (tls, address) = (net::tls::cluster().filter(|_| to.has_tls), to.address.to_string());
        let connected = timeout(TIMEOUT, net::tls::connect_with(tls, &address, Role::Client)).await;
        let stream = connected
            .unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))
            .map_err(|source| Unreachable { peer: to.clone(), source })?;
        let (mut answers, writer) = tokio::io::split(stream);
        let closed = CancellationToken::new();
        let is_open = closed.clone().drop_guard();
        // The answers say nothing, but closing a socket with unread data resets the connection.
        let reader = host::tasks::owned(async move {
            let _ended = tokio::io::copy(&mut answers, &mut tokio::io::sink()).await;
            drop(is_open);
        });
        Ok(Self { to: to.clone(), from: from.to_owned(), writer, closed, _reader: reader })
    }

    /// Sends `messages` on a connection of their own.
    pub async fn tell(to: &Peer, from: &str, messages: &[Message]) -> Result<(), Unreachable> {
        Self::open(to, from).await?.finish(messages).await;
        Ok(())
    }

    /// Waits for as long as the driver does not read.
    pub async fn send(&mut self, message: &Message) -> io::Result<()> {
        let Self { to: Peer { id, address, .. }, from, .. } = self;
        let Message { name, body } = message;
        let head = format!(
            "POST /{id}/{name} HTTP/1.1\r\nHost: {address}\r\nUser-Agent: libprocess/{from}\r\n\
             Libprocess-From: {from}\r\nConnection: Keep-Alive\r\nContent-Length: {}\r\n\r\n",
            body.len()
        );
        self.writer.write_all_buf(&mut head.as_bytes().chain(&body[..])).await?;
        self.writer.flush().await
    }

    /// Waits until the driver has closed the connection, or has died.
    pub async fn closed(&self) {
        self.closed.cancelled().await;
    }

    /// Sends the `last` messages, and gives the driver a moment to take them.
    pub async fn finish(mut self, last: &[Message]) {
        let finishing = async {
            for message in last {
                self.send(message).await?;
            }
            self.writer.shutdown().await?;
            self.closed().await;
            io::Result::Ok(())
        };
        let _gone = timeout(TIMEOUT, finishing).await;
    }
}
