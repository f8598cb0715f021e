//! The proxy in front of a registry. It can throttle layer downloads or stall them partway through, and it counts
//! manifest requests.

use std::{
    net::Ipv4Addr,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicUsize, Ordering},
    },
    time::Duration,
};

use anyhow::{Context, Result};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{
        TcpListener, TcpStream,
        tcp::{OwnedReadHalf, OwnedWriteHalf},
    },
    sync::watch,
    task::JoinHandle,
};

/// How many bytes of each layer the proxy forwards before it stalls a download. Manifests and image configurations are
/// smaller, so they always get through.
const BYTES_BEFORE_STALL: usize = 256 << 10;

/// How layers are forwarded.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Pace {
    Free,
    /// At most this many bytes per second on each connection.
    Slow(usize),
    Closed,
}

/// The proxy. It stops when this value is dropped.
#[derive(Debug)]
pub(super) struct Gate {
    port: u16,
    pace: watch::Sender<Pace>,
    held: watch::Receiver<usize>,
    manifests: Arc<AtomicUsize>,
    accepting: JoinHandle<()>,
}

impl Gate {
    /// Starts a proxy for the registry on port `registry`, without restrictions.
    pub(super) async fn open(registry: u16) -> Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let port = listener.local_addr()?.port();
        let (pace, pace_rx) = watch::channel(Pace::Free);
        let (held_tx, held) = watch::channel(0);
        let manifests = Arc::default();
        let counted = Arc::clone(&manifests);
        let accepting =
            tokio::spawn(accept(listener, registry, pace_rx, Arc::new(held_tx), counted));
        Ok(Self { port, pace, held, manifests, accepting })
    }

    /// Number of requests for a manifest so far.
    pub(super) fn manifests(&self) -> usize {
        self.manifests.load(Ordering::SeqCst)
    }

    /// Port on loopback where the proxy listens.
    pub(super) fn port(&self) -> u16 {
        self.port
    }

    /// Changes the download speed, including for transfers that are already in progress.
    pub(super) fn set(&self, pace: Pace) {
        self.pace.send_replace(pace);
    }

    /// Waits until the proxy has stalled at least `layers` transfers in total.
    pub(super) async fn wait_for_stalls(&self, layers: usize, timeout: Duration) -> Result<()> {
        let mut held = self.held.clone();
        let stopped = held.wait_for(|held| *held >= layers);
        tokio::time::timeout(timeout, stopped)
            .await
            .with_context(|| format!("fewer than {layers} layers were requested"))??;
        Ok(())
    }
}

impl Drop for Gate {
    fn drop(&mut self) {
        self.accepting.abort();
    }
}

async fn accept(
    listener: TcpListener,
    registry: u16,
    pace: watch::Receiver<Pace>,
    held: Arc<watch::Sender<usize>>,
    manifests: Arc<AtomicUsize>,
) {
    while let Ok((engine, _)) = listener.accept().await {
        let (pace, held) = (pace.clone(), Arc::clone(&held));
        let request = Arc::new(Request { manifests: Arc::clone(&manifests), ..Request::default() });
        tokio::spawn(async move {
            // Ignore errors, because the engine closes its connections when a pull is cancelled.
            let _ = connection(engine, registry, request, pace, held).await;
        });
    }
}

async fn connection(
    engine: TcpStream,
    registry: u16,
    request: Arc<Request>,
    pace: watch::Receiver<Pace>,
    held: Arc<watch::Sender<usize>>,
) -> Result<()> {
    let registry = TcpStream::connect((Ipv4Addr::LOCALHOST, registry)).await?;
    let (from_engine, to_engine) = engine.into_split();
    let (from_registry, to_registry) = registry.into_split();
    tokio::select! {
        up = forward_requests(from_engine, to_registry, Arc::clone(&request)) => up,
        down = forward_responses(from_registry, to_engine, request, pace, held) => down,
    }
}

/// The current request on a connection. Requests are not pipelined, so response bytes always belong to the latest
/// request.
#[derive(Debug, Default)]
struct Request {
    is_blob: AtomicBool,
    response_bytes: AtomicUsize,
    manifests: Arc<AtomicUsize>,
}

async fn forward_requests(
    mut from: OwnedReadHalf,
    mut to: OwnedWriteHalf,
    request: Arc<Request>,
) -> Result<()> {
    let mut bytes = vec![0; 64 << 10];
    loop {
        let read = from.read(&mut bytes).await?;
        if read == 0 {
            return Ok(());
        }
        if bytes[..read].starts_with(b"GET ") || bytes[..read].starts_with(b"HEAD ") {
            let line = bytes[..read].split(|byte| *byte == b'\r').next().unwrap_or_default();
            let line = String::from_utf8_lossy(line);
            if line.contains("/manifests/") {
                request.manifests.fetch_add(1, Ordering::SeqCst);
            }
            let is_blob = line.contains("/blobs/");
            request.is_blob.store(is_blob, Ordering::SeqCst);
            request.response_bytes.store(0, Ordering::SeqCst);
        }
        to.write_all(&bytes[..read]).await?;
    }
}

async fn forward_responses(
    mut from: OwnedReadHalf,
    mut to: OwnedWriteHalf,
    request: Arc<Request>,
    mut pace: watch::Receiver<Pace>,
    held: Arc<watch::Sender<usize>>,
) -> Result<()> {
    let mut bytes = vec![0; 64 << 10];
    loop {
        let read = from.read(&mut bytes).await?;
        if read == 0 {
            return Ok(());
        }
        let response_bytes = request.response_bytes.fetch_add(read, Ordering::SeqCst) + read;
        let is_layer =
            request.is_blob.load(Ordering::SeqCst) && response_bytes > BYTES_BEFORE_STALL;
        if is_layer {
            throttle(read, &mut pace, &held).await?;
        }
        to.write_all(&bytes[..read]).await?;
    }
}

/// Waits until `bytes` bytes of a layer may be forwarded.
async fn throttle(
    bytes: usize,
    pace: &mut watch::Receiver<Pace>,
    held: &watch::Sender<usize>,
) -> Result<()> {
    let current = *pace.borrow_and_update();
    match current {
        Pace::Free => {}
        Pace::Closed => {
            held.send_modify(|held| *held += 1);
            pace.wait_for(|pace| *pace != Pace::Closed).await?;
        }
        Pace::Slow(rate) => {
            let micros = u64::try_from(bytes * 1_000_000 / rate.max(1))?;
            // Sleep to limit the rate, but wake early if the speed setting changes.
            let _ = tokio::time::timeout(Duration::from_micros(micros), pace.changed()).await;
        }
    }
    Ok(())
}
