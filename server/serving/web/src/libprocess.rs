//! The transport of libprocess, which Mesos' drivers used before the v1 APIs.
//!
//! A message is a `POST /RECEIVER/NAME` with a protobuf body, and nobody waits for its answer. A reply is another message,
//! on a [`Link`] that we open to the sender.
//!
//! Invariant: a [`Peer`] has the IP address that its request came from, whatever it claims. So nobody can make a server
//! connect to a third machine.

mod link;
pub mod samples;
#[cfg(test)]
mod tests;

use std::fmt;
use std::net::{IpAddr, SocketAddr};

use axum::body::Body;
use axum::extract::ConnectInfo;
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use http::request::Parts;
use http::{HeaderMap, StatusCode, header};
use percent_encoding::percent_decode_str;
use prost::Name;
use serde::{Deserialize, Serialize};

pub use self::link::{Link, Unreachable};
use crate::listen::{Encrypted, KeepOpen};
use crate::operator::transport::{Rejection, require_post};

/// The ids under which master and agent receive messages.
pub const MASTER: &str = "master";
pub const AGENT: &str = "slave(1)";

/// The most bytes in a message from a sender that has not been admitted.
pub const MAX_FROM_STRANGER: usize = 1 << 20;
const MAX_ID: usize = 128;

/// A process that has sent a message.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Peer {
    address: SocketAddr,
    id: String,
    /// A driver has TLS in both directions or in neither.
    has_tls: bool,
}

/// A message, with its content still encoded.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Message {
    /// Such as `mesos.internal.KillTaskMessage`.
    pub name: String,
    pub body: Bytes,
}

impl Peer {
    /// The sender of a request.
    pub fn of(head: &Parts) -> Result<Self, Rejection> {
        require_post(head)?;
        let bad = |text| Rejection::new(StatusCode::BAD_REQUEST, text);
        let pid = sender(&head.headers)
            .ok_or_else(|| bad("Expecting the header 'Libprocess-From: ID@IP:PORT'"))?;
        let client = head.extensions.get::<ConnectInfo<SocketAddr>>();
        let client = client.ok_or_else(|| bad("The sender's address is unknown"))?;
        Self::at(client.ip().to_canonical(), pid, head.extensions.get::<Encrypted>().is_some())
    }

    /// Another process of the same machine, which this one has named.
    pub fn neighbour(&self, pid: &str) -> Result<Self, Rejection> {
        Self::at(self.ip(), pid, self.has_tls)
    }

    pub fn ip(&self) -> IpAddr {
        self.address.ip()
    }

    /// `ID@IP:PORT`. Whoever knows it can pose as this process from the same machine.
    pub fn pid(&self) -> String {
        format!("{}@{}", self.id, self.address)
    }

    fn at(ip: IpAddr, pid: &str, has_tls: bool) -> Result<Self, Rejection> {
        // The id becomes part of a request line.
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"()-_.".contains(&byte);
        let peer = pid.split_once('@').and_then(|(id, address)| {
            let port = address.rsplit_once(':')?.1.parse().ok().filter(|port| *port != 0)?;
            let is_valid = (1..=MAX_ID).contains(&id.len())
                && id.bytes().all(is_plain)
                && !id.starts_with('.');
            is_valid.then(|| Self { address: (ip, port).into(), id: id.to_owned(), has_tls })
        });
        peer.ok_or_else(|| {
            let text = format!(
                "Expecting a process to be named ID@IP:PORT, with up to {MAX_ID} letters, digits and '()-_.' in ID"
            );
            Rejection::new(StatusCode::BAD_REQUEST, text)
        })
    }
}

/// Leaves the id out, since it is what keeps other processes of the machine from posing as this one.
impl fmt::Display for Peer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.address.fmt(f)
    }
}

impl Message {
    pub fn of<M: Name>(content: &M) -> Self {
        Self { name: M::full_name(), body: content.encode_to_vec().into() }
    }

    /// Reads the message in a request, which may have `limit` bytes.
    pub async fn read(head: &Parts, body: Body, limit: usize) -> Result<Self, Rejection> {
        let received = crate::full_disk::read_once(head, body, limit).await?;
        Ok(Self::in_request(head, Bytes::clone(&received)))
    }

    pub fn in_request(head: &Parts, body: Bytes) -> Self {
        Self { name: head.uri.path().rsplit('/').next().unwrap_or_default().to_owned(), body }
    }

    /// The name within the package `mesos.internal`, to be compared with [`Name::NAME`].
    pub fn kind(&self) -> &str {
        self.name.trim_prefix("mesos.internal.")
    }

    pub fn decode<M: prost::Message + Default>(&self) -> Result<M, Rejection> {
        M::decode(self.body.clone()).map_err(|error| {
            let text = format!("Failed to parse {}: {error}", self.name);
            Rejection::new(StatusCode::BAD_REQUEST, text)
        })
    }

    /// The answer if the receiver does not know this kind of message.
    pub fn unknown(&self) -> Rejection {
        let text = format!("{} is not a message that a driver sends here", self.name);
        Rejection::new(StatusCode::NOT_FOUND, text)
    }
}

/// The name of the message, if `path` is that of a message for `receiver`.
pub fn name_in<'a>(path: &'a str, receiver: &str) -> Option<&'a str> {
    let (id, name) = path.strip_prefix('/')?.split_once('/')?;
    let is_name = name.starts_with("mesos.")
        && name.bytes().all(|byte| byte.is_ascii_alphabetic() || byte == b'.');
    (is_name && percent_decode_str(id).eq(receiver.bytes())).then_some(name)
}

/// The answer to a message that has been handled. A driver takes a closed connection for the death of its server.
pub fn accepted() -> Response {
    (StatusCode::ACCEPTED, axum::Extension(KeepOpen)).into_response()
}

/// What the sender of a message calls itself. Compat: old drivers say it in `User-Agent`.
pub(crate) fn sender(headers: &HeaderMap) -> Option<&str> {
    match headers.get("libprocess-from") {
        Some(pid) => pid.to_str().ok(),
        None => library_sender(headers),
    }
}

/// The same if the sender is Apache's library itself, which reads no answer.
pub(crate) fn library_sender(headers: &HeaderMap) -> Option<&str> {
    headers.get(header::USER_AGENT)?.to_str().ok()?.strip_prefix("libprocess/")
}
