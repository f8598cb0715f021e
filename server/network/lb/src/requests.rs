//! Reads HAProxy's log of requests, and keeps the figures and the latest requests of each domain for the heartbeats.

mod journal;

use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use anyhow::Result;
use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use host::clock::Clock;
use tokio::io::AsyncReadExt as _;
use tokio::net::{UnixListener, UnixStream};
use tokio::time::sleep;
use tracing::warn;

pub(super) use self::journal::Journal;
use super::control::Control;

/// A stream loses no line, where datagrams would. If this process is slow or away, the ring drops the oldest lines, and no
/// request waits.
pub(super) const RING: &str = "
ring requests
  format raw
  maxlen 1024
  size 4194304
  timeout connect 1s
  timeout server 24d
  server ekiden unix@requests.sock
";
/// For the frontends of domains. `%HPO` is the path without the query.
pub(super) const LOG: &str = "  log ring@requests format raw local0
  log-format '%[var(txn.domain)] %ST %Tr %Ta %ts %[var(txn.client)] %s %HM %HPO'
";
const SOCKET: &str = "requests.sock";
/// Lets lines gather, since a read for each would cost more than HAProxy's work on the request.
const PAUSE: Duration = Duration::from_millis(10);
const READ_BYTES: usize = 256 << 10;

/// Opens the socket to which the workers send their logs.
pub(super) fn listen(control: &Control) -> Result<UnixListener> {
    control.listen(SOCKET)
}

/// Reads from all workers. Never returns.
pub(super) async fn follow(listener: &UnixListener, journal: &Mutex<Journal>) {
    let mut workers = FuturesUnordered::new();
    loop {
        tokio::select! {
            accepted = listener.accept() => match accepted {
                Ok((stream, _)) => workers.push(read(stream, journal)),
                Err(error) => {
                    warn!("cannot read HAProxy's log of requests: {error}");
                    sleep(Duration::from_secs(1)).await;
                }
            },
            Some(()) = workers.next() => {}
        }
    }
}

async fn read(mut stream: UnixStream, journal: &Mutex<Journal>) {
    let mut bytes = Vec::with_capacity(READ_BYTES);
    while stream.read_buf(&mut bytes).await.is_ok_and(|count| count > 0) {
        let is_behind = bytes.len() >= READ_BYTES / 4;
        let end = bytes.iter().rposition(|it| *it == b'\n').map_or(0, |at| at + 1);
        let now_ms = Clock.wall().as_millis().unsigned_abs();
        journal
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .read(&String::from_utf8_lossy(&bytes[..end]), now_ms);
        bytes.drain(..end);
        if !is_behind {
            sleep(PAUSE).await;
        }
    }
}
