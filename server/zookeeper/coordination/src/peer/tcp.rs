//! The peer port: length-prefixed requests over TCP.
//!
//! A connection carries one request at a time and is then kept for reuse. A heartbeat therefore never waits behind a
//! snapshot or a large append; it uses another connection.

mod encryption;
mod handshake;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use std::{fmt, io};

use bytes::{Buf as _, Bytes, BytesMut};
use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use host::connections::Ends;
use host::local_user::LocalUser;
use host::trouble::Trouble;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpListener;
use tokio::task::JoinHandle;
use tracing::{debug, warn};

use self::encryption::Unencrypted;
pub use self::encryption::{ByteStream, Encryption, PeerConnection};
use self::handshake::{Secret, Side};
use super::{Handler, Network};
use crate::log::lock;
use crate::proposer::MAX_ENTRY_BYTES;

/// Maximum size of a request or reply. The limit must allow for a full batch of log entries that ends with a
/// maximum-size entry.
const MAX_FRAME: usize = 4 * MAX_ENTRY_BYTES;
/// Maximum number of idle connections that are kept for each address.
const MAX_IDLE_CONNECTIONS: usize = 6;
/// How long an accepted connection may be idle before it is closed.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);
/// Maximum number of concurrent handshakes. When the limit is exceeded, the oldest handshake is aborted.
const MAX_HANDSHAKES: usize = 64;

/// Connects masters by TCP. Both ends of a connection prove that they know the cluster's secret.
pub struct Tcp {
    listener: std::net::TcpListener,
    pool: Arc<Pool>,
}

struct Pool {
    secret: Secret,
    encryption: Arc<dyn Encryption>,
    idle: Mutex<BTreeMap<String, Vec<Box<dyn ByteStream>>>>,
}

impl Tcp {
    /// Serves `listener`. If there is no secret, both incoming and outgoing connections are restricted to loopback.
    pub fn new(listener: std::net::TcpListener, secret: Option<[u8; 32]>) -> Self {
        Self::encrypted(listener, secret, Arc::new(Unencrypted))
    }

    /// Like [`Self::new`], but all connections go through `encryption`.
    pub fn encrypted(
        listener: std::net::TcpListener,
        secret: Option<[u8; 32]>,
        encryption: Arc<dyn Encryption>,
    ) -> Self {
        Self { listener, pool: Arc::new(Pool { secret, encryption, idle: Mutex::default() }) }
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
        timeout: Duration,
    ) -> BoxFuture<'static, io::Result<Bytes>> {
        // A separate task finishes the exchange even if the caller gives up, which keeps the connection usable.
        let call = tokio::spawn(Arc::clone(&self.pool).call(address.to_owned(), request, timeout));
        Box::pin(async move { call.await? })
    }

    fn serve(&self, handler: Handler) -> io::Result<()> {
        self.listener.set_nonblocking(true)?;
        let listener = TcpListener::from_std(self.listener.try_clone()?)?;
        tokio::spawn(accept(
            listener,
            self.pool.secret,
            Arc::clone(&self.pool.encryption),
            handler,
        ));
        Ok(())
    }
}

impl Pool {
    async fn call(
        self: Arc<Self>,
        address: String,
        request: Bytes,
        timeout: Duration,
    ) -> io::Result<Bytes> {
        let exchange = async {
            let mut stream = match self.take(&address) {
                Some(stream) => stream,
                None => within(timeout, self.connect(&address)).await?,
            };
            write_frame(&mut stream, request, timeout).await?;
            io::Result::Ok((read_frame(&mut stream, timeout).await?, stream))
        };
        let outcome = exchange.await;
        let mut idle = lock(&self.idle);
        let idle = idle.entry(address).or_default();
        // On failure, also close the idle connections to this address, because they are probably broken too.
        let (reply, stream) = outcome.inspect_err(|_| idle.clear())?;
        if idle.len() < MAX_IDLE_CONNECTIONS {
            idle.push(stream);
        }
        Ok(reply)
    }

    /// Takes an idle connection that is still open at the other end.
    fn take(&self, address: &str) -> Option<Box<dyn ByteStream>> {
        let mut idle = lock(&self.idle);
        let idle = idle.get_mut(address)?;
        std::iter::from_fn(|| idle.pop()).find_map(|mut stream| {
            let is_open = stream.read_u8().now_or_never().is_none();
            is_open.then_some(stream)
        })
    }

    async fn connect(&self, address: &str) -> io::Result<Box<dyn ByteStream>> {
        handshake::perform(self.encryption.connect(address).await?, Side::Caller, self.secret).await
    }
}

async fn accept(
    listener: TcpListener,
    secret: Secret,
    encryption: Arc<dyn Encryption>,
    handler: Handler,
) {
    let mut handshakes = VecDeque::<JoinHandle<()>>::new();
    let mut trouble = Trouble::default();
    loop {
        let (stream, peer) = match listener.accept().await {
            Ok(accepted) => accepted,
            Err(error) => {
                if trouble.failed(&error) {
                    warn!("cannot accept a connection on the peer port: {error}");
                }
                tokio::time::sleep(Duration::from_millis(100)).await;
                continue;
            }
        };
        handshakes.retain(|handshake| !handshake.is_finished());
        if handshakes.len() >= MAX_HANDSHAKES
            && let Some(oldest) = handshakes.pop_front()
        {
            oldest.abort();
        }
        let (handler, encryption) = (Arc::clone(&handler), Arc::clone(&encryption));
        let greeting = async move {
            stream.set_nodelay(true)?;
            let ends = Ends { local: stream.local_addr()?, peer };
            if secret.is_none()
                && LocalUser::of(ends).await.is_some_and(|it| it != LocalUser::Owner)
            {
                let reason = "a master of another user needs the cluster secret";
                return Err(io::Error::new(io::ErrorKind::PermissionDenied, reason));
            }
            handshake::perform(encryption.accept(stream).await?, Side::Listener, secret).await
        };
        handshakes.push_back(tokio::spawn(async move {
            match within(IDLE_TIMEOUT, greeting).await {
                Ok(stream) => drop(tokio::spawn(answer(stream, handler))),
                Err(error) => debug!("refused a connection from {peer} to the peer port: {error}"),
            }
        }));
    }
}

async fn answer(mut stream: Box<dyn ByteStream>, handler: Handler) -> io::Result<()> {
    loop {
        let request = read_frame(&mut stream, IDLE_TIMEOUT).await?;
        write_frame(&mut stream, handler(request).await, IDLE_TIMEOUT).await?;
    }
}

async fn write_frame(
    stream: &mut impl ByteStream,
    body: Bytes,
    timeout: Duration,
) -> io::Result<()> {
    let length = u32::try_from(body.len()).map_err(io::Error::other)?.to_be_bytes();
    let mut frame = bytes::Buf::chain(&length[..], body);
    while frame.has_remaining() {
        within(timeout, stream.write_buf(&mut frame)).await?;
    }
    within(timeout, stream.flush()).await
}

/// Reads one frame. The time-out applies per read, so a large frame can still arrive over a slow network.
async fn read_frame(stream: &mut impl ByteStream, timeout: Duration) -> io::Result<Bytes> {
    // Read ahead, so that a small frame takes only one read. This cannot consume part of the next frame, because the
    // peer sends nothing more until we reply.
    let mut frame = BytesMut::with_capacity(1_000);
    fill(stream, &mut frame, 4, timeout).await?;
    let length = frame.get_u32() as usize;
    if length > MAX_FRAME {
        return Err(io::Error::other(format!(
            "a peer message has {length} bytes; at most {MAX_FRAME} are allowed"
        )));
    }
    fill(stream, &mut frame, length, timeout).await?;
    if frame.len() > length {
        return Err(io::Error::other("a peer message exceeds its declared length"));
    }
    Ok(frame.freeze())
}

/// Reads until `buffer` holds at least `length` bytes.
async fn fill(
    stream: &mut impl ByteStream,
    buffer: &mut BytesMut,
    length: usize,
    timeout: Duration,
) -> io::Result<()> {
    buffer.reserve(length.saturating_sub(buffer.len()));
    while buffer.len() < length {
        if within(timeout, stream.read_buf(buffer)).await? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
    }
    Ok(())
}

async fn within<T>(time: Duration, work: impl Future<Output = io::Result<T>>) -> io::Result<T> {
    tokio::time::timeout(time, work).await?
}
