//! A ZooKeeper session on a blocking socket, and the byte layout of its replies.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use anyhow::{Context, Result, ensure};

use super::packets;

/// How long a server may be silent before the run fails.
pub(super) const TIMEOUT: Duration = Duration::from_secs(30);
/// The longest session time-out that a server grants by default.
pub(super) const MAX_TIMEOUT_MS: i32 = 40_000;

/// Size of the length prefix of every packet. The offsets below include the prefix.
pub(super) const PREFIX: usize = 4;
pub(super) const XID: usize = 4;
/// Offset of the epoch (the upper 32 bits of the zxid) in a reply.
pub(super) const EPOCH: usize = 8;
pub(super) const ERROR: usize = 16;
pub(super) const BODY: usize = 20;
/// Offset of the session time-out in a handshake reply.
const GRANTED_TIMEOUT: usize = 8;

/// A socket whose handshake is complete.
pub(super) struct Connection(pub(super) TcpStream);

impl Connection {
    pub(super) fn open(address: SocketAddr, timeout_ms: i32) -> Result<Self> {
        let stream = TcpStream::connect(address)
            .with_context(|| format!("could not connect to {address}"))?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(TIMEOUT))?;
        stream.set_write_timeout(Some(TIMEOUT))?;
        let connection = Self(stream);
        let granted = int(&connection.exchange(&packets::handshake(timeout_ms))?, GRANTED_TIMEOUT);
        ensure!(
            granted == timeout_ms,
            "{address} granted a session of {granted} ms, not {timeout_ms} ms"
        );
        Ok(connection)
    }

    /// Sends one request and returns the whole reply, which must report success.
    pub(super) fn call(&self, request: &[u8]) -> Result<Vec<u8>> {
        let reply = self.exchange(request)?;
        let error = int(&reply, ERROR);
        ensure!(error == 0, "the server replied with error {error}");
        Ok(reply)
    }

    fn exchange(&self, request: &[u8]) -> Result<Vec<u8>> {
        let mut stream = &self.0;
        stream.write_all(request)?;
        let mut reply = vec![0; PREFIX];
        stream.read_exact(&mut reply).context("the server did not reply")?;
        reply.resize(PREFIX + usize::try_from(int(&reply, 0))?, 0);
        stream.read_exact(&mut reply[PREFIX..])?;
        Ok(reply)
    }
}

/// Reads the big-endian integer at `at`. Avoids slice conversions, which are slow in an unoptimised build.
pub(super) fn int(bytes: &[u8], at: usize) -> i32 {
    ((bytes[at] as i32) << 24)
        | ((bytes[at + 1] as i32) << 16)
        | ((bytes[at + 2] as i32) << 8)
        | bytes[at + 3] as i32
}
