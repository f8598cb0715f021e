//! The peer port: requests over TCP, each preceded by its length.
//!
//! A connection carries one request at a time and is then kept for the next. So a snapshot or a large append never
//! delays a heartbeat, which takes another connection.

mod handshake;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use std::{fmt, io};

use bytes::{Buf as _, Bytes, BytesMut};
use futures_util::future::BoxFuture;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinHandle;
use tracing::{debug, warn};

use self::handshake::{Secret, Side};
use super::{Handler, Network};
use crate::log::lock;
use crate::proposer::MAX_ENTRY_BYTES;

/// Maximum size of a request or reply. The largest is a batch of entries that ends with one of the maximum size.
const MAX_FRAME: usize = 4 * MAX_ENTRY_BYTES;
/// Number of unused connections that are kept for each address.
const KEPT: usize = 6;
/// How long an accepted connection may be silent.
const IDLE: Duration = Duration::from_secs(60);
/// Maximum number of concurrent handshakes. When it is exceeded, the oldest one is closed.
const HANDSHAKES: usize = 64;

/// Connects masters by TCP. Both ends of a connection prove that they know the cluster's secret.
pub struct Tcp {
    listener: std::net::TcpListener,
    pool: Arc<Pool>,
}

struct Pool {
    secret: Secret,
    unused: Mutex<BTreeMap<String, Vec<TcpStream>>>,
}

impl Tcp {
    /// Serves `listener`. Without a secret, only connections over loopback are made and accepted.
    pub fn new(listener: std::net::TcpListener, secret: Option<[u8; 32]>) -> Self {
        Self { listener, pool: Arc::new(Pool { secret, unused: Mutex::default() }) }
    }
}

impl fmt::Debug for Tcp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Tcp").field("listener", &self.listener).finish_non_exhaustive()
    }
}

impl Network for Tcp {
    fn call(
        &self,
        address: &str,
        request: Bytes,
        patience: Duration,
    ) -> BoxFuture<'static, io::Result<Bytes>> {
        // A separate task finishes the exchange even if the caller gives up, which keeps the connection usable.
        let call = tokio::spawn(Arc::clone(&self.pool).call(address.to_owned(), request, patience));
        Box::pin(async move { call.await? })
    }

    fn serve(&self, handler: Handler) -> io::Result<()> {
        self.listener.set_nonblocking(true)?;
        let listener = TcpListener::from_std(self.listener.try_clone()?)?;
        tokio::spawn(accept(listener, self.pool.secret, handler));
        Ok(())
    }
}

impl Pool {
    async fn call(
        self: Arc<Self>,
        address: String,
        request: Bytes,
        patience: Duration,
    ) -> io::Result<Bytes> {
        let exchange = async {
            let mut stream = match self.take(&address) {
                Some(stream) => stream,
                None => within(patience, self.connect(&address)).await?,
            };
            write_frame(&mut stream, request, patience).await?;
            io::Result::Ok((read_frame(&mut stream, patience).await?, stream))
        };
        let outcome = exchange.await;
        let mut unused = lock(&self.unused);
        let unused = unused.entry(address).or_default();
        // Whatever broke this connection has probably broken the others too.
        let (reply, stream) = outcome.inspect_err(|_| unused.clear())?;
        if unused.len() < KEPT {
            unused.push(stream);
        }
        Ok(reply)
    }

    /// Takes an unused connection that the other end has not closed.
    fn take(&self, address: &str) -> Option<TcpStream> {
        let mut unused = lock(&self.unused);
        let unused = unused.get_mut(address)?;
        std::iter::from_fn(|| unused.pop()).find(|stream| {
            stream.try_read(&mut [0]).is_err_and(|error| error.kind() == io::ErrorKind::WouldBlock)
        })
    }

    async fn connect(&self, address: &str) -> io::Result<TcpStream> {
        handshake::perform(TcpStream::connect(address).await?, Side::Caller, self.secret).await
    }
}

async fn accept(listener: TcpListener, secret: Secret, handler: Handler) {
    let mut handshakes = VecDeque::<JoinHandle<()>>::new();
    loop {
        let (stream, peer) = match listener.accept().await {
            Ok(accepted) => accepted,
            Err(error) => {
                warn!("cannot accept a connection on the peer port: {error}");
                tokio::time::sleep(Duration::from_millis(100)).await;
                continue;
            }
        };
        handshakes.retain(|handshake| !handshake.is_finished());
        if handshakes.len() >= HANDSHAKES
            && let Some(oldest) = handshakes.pop_front()
        {
            oldest.abort();
        }
        let handler = Arc::clone(&handler);
        handshakes.push_back(tokio::spawn(async move {
            match within(IDLE, handshake::perform(stream, Side::Listener, secret)).await {
                Ok(stream) => drop(tokio::spawn(answer(stream, handler))),
                Err(error) => debug!("refused a connection from {peer} to the peer port: {error}"),
            }
        }));
    }
}

async fn answer(mut stream: TcpStream, handler: Handler) -> io::Result<()> {
    loop {
        let request = read_frame(&mut stream, IDLE).await?;
        write_frame(&mut stream, handler(request).await, IDLE).await?;
    }
}

async fn write_frame(stream: &mut TcpStream, body: Bytes, patience: Duration) -> io::Result<()> {
    let length = u32::try_from(body.len()).map_err(io::Error::other)?.to_be_bytes();
    let mut frame = bytes::Buf::chain(&length[..], body);
    while frame.has_remaining() {
        within(patience, stream.write_buf(&mut frame)).await?;
    }
    Ok(())
}

/// Reads one frame. The time-out applies per read, so a large frame can still arrive over a slow network.
async fn read_frame(stream: &mut TcpStream, patience: Duration) -> io::Result<Bytes> {
    // Nothing follows a frame until it is answered, so a small one can be read together with its length.
    let mut frame = BytesMut::with_capacity(1_000);
    fill(stream, &mut frame, 4, patience).await?;
    let length = frame.get_u32() as usize;
    if length > MAX_FRAME {
        return Err(io::Error::other(format!(
            "a frame has {length} bytes; at most {MAX_FRAME} are allowed"
        )));
    }
    fill(stream, &mut frame, length, patience).await?;
    if frame.len() > length {
        return Err(io::Error::other("a frame is longer than announced"));
    }
    Ok(frame.freeze())
}

/// Reads until `buffer` holds at least `length` bytes.
async fn fill(
    stream: &mut TcpStream,
    buffer: &mut BytesMut,
    length: usize,
    patience: Duration,
) -> io::Result<()> {
    buffer.reserve(length.saturating_sub(buffer.len()));
    while buffer.len() < length {
        if within(patience, stream.read_buf(buffer)).await? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
    }
    Ok(())
}

async fn within<T>(time: Duration, work: impl Future<Output = io::Result<T>>) -> io::Result<T> {
    tokio::time::timeout(time, work).await?
}
