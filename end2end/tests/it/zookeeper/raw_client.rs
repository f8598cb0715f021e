//! A client that sends exactly what it is told: it never validates, pings or reconnects.

use std::collections::VecDeque;
use std::net::SocketAddr;

use anyhow::{Context, Result, ensure};
use end2end::waiting::until;
use end2end::zookeeper::TIMEOUT;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::notation::{Reader, encode, framed, outcome};

/// Placeholder returned instead of a reply when the server has closed the connection.
pub(super) const CLOSED: &str = "closed";

/// The fields of a handshake.
#[derive(Debug, Clone, Copy)]
pub(super) struct Session {
    pub(super) last_zxid: i64,
    pub(super) timeout_ms: i32,
    pub(super) id: i64,
    pub(super) password: u128,
    /// The handshake's read-only flag. `None` omits the byte, as old clients do.
    pub(super) read_only: Option<u8>,
}

impl Session {
    pub(super) const NEW: Self =
        Self { last_zxid: 0, timeout_ms: 100_000, id: 0, password: 0, read_only: Some(0) };

    pub(super) fn packet(&self) -> Result<Vec<u8>> {
        let mut body = vec![0; 4];
        body.extend(self.last_zxid.to_be_bytes());
        body.extend(self.timeout_ms.to_be_bytes());
        body.extend(self.id.to_be_bytes());
        body.extend(framed(&self.password.to_be_bytes())?);
        body.extend(self.read_only);
        framed(&body)
    }
}

/// One connection. Requests and replies are written in the [notation](super::notation).
pub(super) struct RawClient {
    pub(super) stream: TcpStream,
    pub(super) session: Session,
    last_xid: i32,
    /// The xid and opcode of each unanswered request.
    pending: VecDeque<(i32, i32)>,
}

impl RawClient {
    /// Connects without sending anything.
    pub(super) async fn open(address: SocketAddr) -> Result<Self> {
        let stream = timeout(TIMEOUT, TcpStream::connect(address)).await??;
        stream.set_nodelay(true)?;
        Ok(Self { stream, session: Session::NEW, last_xid: 0, pending: VecDeque::new() })
    }

    /// Starts a session.
    pub(super) async fn connect(address: SocketAddr) -> Result<Self> {
        Self::connect_as(address, Session::NEW).await
    }

    /// Repeats a handshake until it is answered. Fails if the session has expired.
    pub(super) async fn connect_as(address: SocketAddr, session: Session) -> Result<Self> {
        let client = until("the handshake is answered", TIMEOUT, async || {
            let mut client = Self::open(address).await?;
            ensure!(client.handshake(session).await? != CLOSED, "{address} closed the connection");
            Ok(client)
        })
        .await?;
        ensure!(client.session.id != 0, "{address} reports {session:?} as expired");
        Ok(client)
    }

    pub(super) async fn handshake(&mut self, session: Session) -> Result<String> {
        self.session = session;
        self.write(&session.packet()?).await;
        self.handshake_reply().await
    }

    pub(super) async fn handshake_reply(&mut self) -> Result<String> {
        let Some(packet) = self.packet().await? else { return Ok(CLOSED.to_owned()) };
        let mut reader = Reader(&packet);
        let (protocol, timeout_ms, id) = (reader.int()?, reader.int()?, reader.long()?);
        ensure!(reader.int()? == 16, "the password does not have 16 bytes: {packet:?}");
        let password = u128::from_be_bytes(reader.bytes()?);
        self.session = Session { timeout_ms, id, password, ..self.session };
        let rest = reader.0;
        Ok(format!(
            "protocol={protocol} timeout={timeout_ms} sessionId={id} password={password} {rest:?}"
        ))
    }

    /// Sends raw bytes. Write errors are ignored, because the next read detects a closed connection.
    pub(super) async fn write(&mut self, bytes: &[u8]) {
        let _ = timeout(TIMEOUT, self.stream.write_all(bytes)).await;
    }

    /// The next packet, or `None` if the connection is closed.
    pub(super) async fn packet(&mut self) -> Result<Option<Vec<u8>>> {
        let read = async {
            let mut packet = vec![0; self.stream.read_u32().await.ok()? as usize];
            self.stream.read_exact(&mut packet).await.ok()?;
            Some(packet)
        };
        timeout(TIMEOUT / 2, read).await.context("the server neither answers nor hangs up")
    }

    /// Sends a request without waiting for the reply.
    pub(super) async fn send(&mut self, request: &str) -> Result<()> {
        let (opcode, body) = encode(request)?;
        self.send_body(opcode, &body).await
    }

    pub(super) async fn send_body(&mut self, opcode: i32, body: &[u8]) -> Result<()> {
        self.last_xid += 1;
        let xid = match opcode {
            11 => -2,
            100 => -4,
            101 | 105 => -8,
            _ => self.last_xid,
        };
        self.pending.push_back((xid, opcode));
        self.write(&framed(&[&xid.to_be_bytes(), &opcode.to_be_bytes(), body].concat())?).await;
        Ok(())
    }

    /// Waits for the next event or reply.
    pub(super) async fn receive(&mut self) -> Result<String> {
        let Some(packet) = self.packet().await? else {
            self.pending.clear();
            return Ok(CLOSED.to_owned());
        };
        let mut reader = Reader(&packet);
        let (xid, zxid, code) = (reader.int()?, reader.long()?, reader.int()?);
        if xid == -1 {
            return reader.event();
        }
        let (wanted, opcode) = self.pending.pop_front().context("a reply has no request")?;
        ensure!(xid == wanted, "a reply has the xid {xid} instead of {wanted}");
        self.session.last_zxid = self.session.last_zxid.max(zxid);
        let mut text = outcome(code);
        if code == 0 {
            text += &reader.reply(opcode).with_context(|| format!("bad reply {packet:?}"))?;
            // Show the zxid only for writes. In other replies it depends on unrelated server activity.
            if matches!(opcode, 1 | 2 | 5 | 7 | 15 | 19 | 21) {
                text += &format!(" zxid={zxid}");
            }
        }
        if !reader.0.is_empty() {
            text += &format!(" and {} more bytes", reader.0.len());
        }
        Ok(text)
    }

    /// Sends a request, and returns everything that arrives up to and including its reply.
    pub(super) async fn call(&mut self, request: &str) -> Result<String> {
        self.send(request).await?;
        let mut received = Vec::new();
        while !self.pending.is_empty() {
            received.push(self.receive().await.with_context(|| format!("{request:.80}"))?);
        }
        Ok(received.join(" "))
    }

    /// Like [`Self::call`], but fails unless the reply starts with `wanted`.
    pub(super) async fn expect(&mut self, request: &str, wanted: &str) -> Result<String> {
        let reply = self.call(request).await?;
        ensure!(
            reply.starts_with(wanted),
            "`{request:.80}`: wanted `{wanted:.400}`, got `{reply:.400}`"
        );
        Ok(reply)
    }

    /// The paths of a node's children, sorted.
    pub(super) async fn children(&mut self, path: &str) -> Result<Vec<String>> {
        let reply = self.expect(&format!("getChildren {path}"), "Ok").await?;
        let parent = path.trim_end_matches('/');
        Ok(reply.split('\'').skip(1).step_by(2).map(|name| format!("{parent}/{name}")).collect())
    }
}
