//! The agent's end of the link to the master: connects, upgrades the HTTP connection, exchanges frames, and reconnects
//! when the link breaks.
//!
//! There is one connection at a time. Connections are numbered, and frames for an older connection are dropped. The
//! state machine decides what to send and what a frame means. If an established link breaks, it is reopened at once.
//! Failed attempts are retried after a jittered delay that doubles from 100 ms up to 2 s. When a newer leader is
//! reported, the current link, connection attempt or back-off is abandoned immediately.

use std::cmp::Ordering;
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use agent_core::{Command, ConnectionId};
use bytes::{Buf, Bytes, BytesMut};
use host::cluster_secret::{ClusterSecret, Nonce, Nonces, Proof, Side};
use http::{HeaderMap, StatusCode, header};
use http_body_util::BodyExt;
use hyper::upgrade::Upgraded;
use hyper_util::rt::TokioIo;
use model::release;
use net::detector::{CONNECT_TIMEOUT, Detector};
use net::{client, tls};
use prost::Message;
use proto::link::{AgentFrame, EPOCH, MAX_FRAME, MasterFrame, NONCE, PATH, PROOF, PROTOCOL, split};
use proto::recordio;
use rand::RngExt;
use tokio::io::{AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::sync::{mpsc, watch};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tracing::{debug, info, warn};
use web::auth::{Login, MasterCheck, Notice, WANTS_NOTICES};
use wire::machines::{NODE_HEADER, NodeName};
use wire::members::GENERATION_HEADER;

use super::AgentConfig;

/// Capacity of the link task's command queue and of the outgoing frame queue. If either overflows, the connection is
/// dropped, and the next registration reports everything again.
///
/// The capacity is large because all tasks send their unacknowledged updates in a single burst when a link opens.
const QUEUE: usize = 262_144;

/// How many bytes of outgoing frames may be encoded in advance while they wait to be written. Further frames stay
/// unencoded to save memory: an unencoded frame shares its data with the agent's state, whereas encoding makes a copy.
const MAX_ENCODED_BYTES: usize = 1 << 20;

/// How long the master may stop reading from the link before the connection is dropped.
const STALL_TIMEOUT: Duration = Duration::from_secs(10);

const FIRST_RETRY: Duration = Duration::from_millis(100);
const MAX_RETRY: Duration = Duration::from_secs(2);

/// A command for the link's task.
enum LinkCommand {
    Send(ConnectionId, Box<AgentFrame>),
    Close(ConnectionId, Option<Duration>),
}

/// Why a connection could not be opened, or broke.
#[derive(Debug, thiserror::Error)]
enum Error {
    #[error("{0}")]
    Io(#[from] std::io::Error),
    #[error("{}", tls::with_causes(.0))]
    Http(#[from] hyper::Error),
    #[error("no answer within {} s", CONNECT_TIMEOUT.as_secs())]
    TimedOut,
    #[error("the master answered {status}: {body}")]
    NotUpgraded { status: StatusCode, body: String },
    #[error(
        "the master is on another machine; start this agent with --cluster_secret_file and a copy of the master's secret"
    )]
    NeedsSecret,
    #[error("the master did not prove that it knows the cluster's secret")]
    Unproven,
    #[error("{0}")]
    Frame(#[from] recordio::Malformed),
    #[error("could not decode a frame: {0}")]
    Message(#[from] prost::DecodeError),
    #[error("this master is not the leader; the leader is at {0}")]
    Redirected(String),
    #[error("another master has been elected")]
    Replaced,
    #[error("the master closed the connection")]
    Closed,
    #[error("the master is reading this agent's messages too slowly")]
    Overrun,
}

/// Handle of the link's task.
pub(super) struct Link {
    commands: mpsc::Sender<LinkCommand>,
    /// The most recent connection for which a command was dropped because the `commands` queue was full. That
    /// connection must be closed.
    lost: watch::Sender<ConnectionId>,
}

impl Link {
    /// Starts the link's task, which runs until `stop` is cancelled.
    pub(super) fn spawn(
        config: &AgentConfig,
        inbox: mpsc::Sender<Command>,
        tracker: &TaskTracker,
        stop: CancellationToken,
    ) -> Self {
        let (commands, receiver) = mpsc::channel(QUEUE);
        let (lost, losses) = watch::channel(ConnectionId(0));
        let mut client = Client {
            detector: Detector::start(config.masters.clone(), config.zk.clone(), tracker, &stop),
            secret: config.cluster_secret.clone(),
            node: config.node,
            login: config.login.clone(),
            callers: config.callers.clone(),
            inbox,
            commands: receiver,
            losses,
            last: 0,
            failures: 0,
        };
        tracker.spawn(async move {
            tokio::select! {
                () = stop.cancelled() => {}
                () = client.run() => {}
            }
        });
        Self { commands, lost }
    }

    /// Sends a frame if the connection is still open.
    pub(super) fn send(&self, connection: ConnectionId, frame: Box<AgentFrame>) {
        self.enqueue(connection, LinkCommand::Send(connection, frame));
    }

    /// Closes a connection. If `retry_after` is given, the next connection is opened only after that delay.
    pub(super) fn close(&self, connection: ConnectionId, retry_after: Option<Duration>) {
        self.enqueue(connection, LinkCommand::Close(connection, retry_after));
    }

    fn enqueue(&self, connection: ConnectionId, command: LinkCommand) {
        if self.commands.try_send(command).is_err() {
            self.lost.send_if_modified(|newest| {
                let is_newer = connection > *newest;
                *newest = connection.max(*newest);
                is_newer
            });
        }
    }
}

/// Resolves once a command for this connection has been lost.
async fn command_is_lost(losses: &mut watch::Receiver<ConnectionId>, connection: ConnectionId) {
    if losses.wait_for(|newest| *newest >= connection).await.is_err() {
        // The driver has ended and sends no more commands, so none can be lost. Therefore never resolve. This does not
        // leave the connection open: the connection ends when it finds that the driver's command queue has closed.
        std::future::pending::<()>().await;
    }
}

/// A newly opened connection to the leading master, with that master's generation and epoch.
struct Opened {
    stream: TokioIo<Upgraded>,
    generation: u64,
    epoch: u64,
}

struct Client {
    detector: Detector,
    secret: Option<Arc<ClusterSecret>>,
    node: Option<NodeName>,
    login: Login,
    callers: MasterCheck,
    inbox: mpsc::Sender<Command>,
    commands: mpsc::Receiver<LinkCommand>,
    losses: watch::Receiver<ConnectionId>,
    /// Number of the newest connection.
    last: u64,
    /// Consecutive failed attempts.
    failures: u32,
}

impl Client {
    async fn run(&mut self) {
        let mut trouble = host::trouble::Trouble::default();
        loop {
            let address = self.detector.next_address();
            let newer = self.detector.leader_other_than(&address);
            let connected = tokio::select! {
                connected = self.connect(&address) => connected,
                () = newer => continue,
            };
            if connected.is_ok() {
                trouble.ended();
            }
            let retry_after = match connected {
                Ok(opened) => match self.run_connection(&address, opened).await {
                    Some(retry_after) => retry_after,
                    None => return, // The driver has ended.
                },
                Err(Error::Redirected(leader)) if self.detector.redirect(&leader) => continue,
                Err(error) => {
                    self.detector.note_failure();
                    if trouble.failed(format_args!("{address} {error}")) {
                        warn!("could not connect to the master at {address}; retrying: {error}");
                    }
                    self.failures = self.failures.saturating_add(1);
                    None
                }
            };
            tokio::select! {
                () = tokio::time::sleep(retry_after.unwrap_or_else(|| backoff(self.failures))) => {}
                () = self.detector.leader_changed(), if retry_after.is_none() => self.failures = self.failures.min(1),
            }
        }
    }

    /// Runs one connection until it ends. Returns `None` if the driver has ended. Otherwise returns the reconnect delay
    /// that the master requested, if any.
    async fn run_connection(
        &mut self,
        address: &str,
        Opened { stream, generation, epoch }: Opened,
    ) -> Option<Option<Duration>> {
        self.last += 1;
        let connection = ConnectionId(self.last);
        debug!("connected to the master at {address}");
        // Discard queued commands: they are for earlier connections and only take up space.
        while self.commands.try_recv().is_ok() {}
        self.inbox.send(Command::LinkOpened(connection, generation)).await.ok()?;
        let (frames, outcome) = self
            .exchange_frames(
                address,
                connection,
                stream,
                self.detector.leader_after(generation, epoch),
            )
            .await;
        self.inbox.send(Command::LinkClosed(connection)).await.ok()?;
        // A master that refuses the agent sends exactly one frame. So if more than one frame arrived, the master had
        // accepted the agent. In that case, reconnect without a back-off.
        self.failures = if frames > 1 { 0 } else { self.failures.saturating_add(1) };
        match outcome {
            Ok(retry_after) => Some(retry_after),
            Err(error) => {
                info!("lost the link to the master at {address}: {error}");
                Some(None)
            }
        }
    }

    async fn connect(&self, address: &str) -> Result<Opened, Error> {
        tokio::time::timeout(CONNECT_TIMEOUT, self.upgrade(address))
            .await
            .map_err(|_| Error::TimedOut)?
    }

    async fn upgrade(&self, address: &str) -> Result<Opened, Error> {
        let stream = tls::connect(address).await?;
        let nonce = match &self.secret {
            None if !stream.peer.ip().is_loopback() => return Err(Error::NeedsSecret),
            None => None,
            Some(secret) => Some((secret, Nonce::random())),
        };
        let mut request = http::Request::get(PATH)
            .header(header::HOST, address)
            .header(header::CONNECTION, "upgrade")
            .header(WANTS_NOTICES, "1")
            .header(header::UPGRADE, PROTOCOL);
        if let Some((_, nonce)) = nonce {
            request = request.header(NONCE, nonce.to_string());
        }
        if let Some(node) = self.node {
            request = request.header(NODE_HEADER, node.to_string());
        }
        let request = request
            .body(Bytes::new())
            .map_err(|error| std::io::Error::new(std::io::ErrorKind::InvalidInput, error))?;
        let response = client::exchange(stream, self.login.sign(request)).await?;
        let text = |name: &str| response.headers().get(name)?.to_str().ok();
        if let Some(leader) = text("location").and_then(|to| to.strip_circumfix("//", PATH)) {
            return Err(Error::Redirected(leader.to_owned()));
        }
        if let Some(version) = text("server").and_then(|it| it.strip_prefix("ekiden/"))
            && release::too_far(version) == Some(Ordering::Less)
        {
            warn!(
                "the master at {address} runs Ekiden {version}, more than one release before this agent's {}; upgrade the masters",
                release::VERSION
            );
        }
        // A refusal has no epoch.
        let epoch = text(EPOCH).and_then(|epoch| epoch.parse().ok()).unwrap_or(u64::MAX);
        let generation = text(GENERATION_HEADER).and_then(|it| it.parse().ok()).unwrap_or(0);
        if response.status() != StatusCode::SWITCHING_PROTOCOLS {
            let status = response.status();
            let body = response.into_body().collect().await?.to_bytes();
            return Err(Error::NotUpgraded {
                status,
                body: String::from_utf8_lossy(&body).trim().to_owned(),
            });
        }
        let proof = nonce
            .map(|(secret, nonce)| {
                verify_and_prove(secret, nonce, response.headers()).ok_or(Error::Unproven)
            })
            .transpose()?;
        let mut stream = TokioIo::new(client::upgrade(response).await?);
        if let Some(Proof(proof)) = proof {
            stream.write_all(&proof).await?;
            stream.flush().await?;
        }
        Ok(Opened { stream, generation, epoch })
    }

    /// Exchanges frames until the connection ends or the agent closes it. Returns the number of frames received, and
    /// how the connection ended.
    async fn exchange_frames(
        &mut self,
        address: &str,
        connection: ConnectionId,
        stream: TokioIo<Upgraded>,
        replaced: impl Future<Output = ()>,
    ) -> (u64, Result<Option<Duration>, Error>) {
        let (mut reader, mut writer) = tokio::io::split(stream);
        let mut decoder = recordio::Decoder::new(MAX_FRAME);
        let mut incoming = BytesMut::with_capacity(64 << 10);
        let mut outgoing = Outgoing::new(connection);
        let mut commands = Vec::new();
        let (mut received, mut is_flushed) = (0, true);
        let mut replaced = std::pin::pin!(replaced);
        loop {
            outgoing.encode_pending();
            tokio::select! {
                () = command_is_lost(&mut self.losses, connection) => {
                    return (received, Err(Error::Overrun));
                }
                () = &mut replaced => return (received, Err(Error::Replaced)),
                read = reader.read_buf(&mut incoming) => {
                    match read {
                        Ok(0) => return (received, Err(Error::Closed)),
                        Ok(_) => {}
                        Err(error) => return (received, Err(error.into())),
                    }
                    decoder.feed(&incoming);
                    incoming.clear();
                    match self.deliver(address, connection, &mut decoder).await {
                        Ok(frames) => received += frames,
                        Err(error) => return (received, Err(error)),
                    }
                }
                // Write in a branch of the `select!`, so that a blocked write does not hold up the other branches. A
                // close command is then still handled even if the master stops reading.
                written = write_or_flush(&mut writer, &mut outgoing.ready), if outgoing.ready.has_remaining() || !is_flushed => {
                    match written {
                        Ok(has_flushed) => is_flushed = has_flushed,
                        Err(error) => return (received, Err(error.into())),
                    }
                    outgoing.deadline = Instant::now() + STALL_TIMEOUT;
                }
                () = tokio::time::sleep_until(outgoing.deadline), if outgoing.ready.has_remaining() => {
                    return (received, Err(Error::Overrun));
                }
                taken = self.commands.recv_many(&mut commands, 256) => {
                    if taken == 0 {
                        return (received, Ok(None));
                    }
                    if let Some(retry_after) = outgoing.take(&mut commands) {
                        return (received, Ok(retry_after));
                    }
                    if outgoing.waiting.len() > QUEUE {
                        return (received, Err(Error::Overrun));
                    }
                }
            }
        }
    }

    async fn deliver(
        &self,
        address: &str,
        connection: ConnectionId,
        decoder: &mut recordio::Decoder,
    ) -> Result<u64, Error> {
        let mut frames = 0;
        while let Some(bytes) = decoder.next_frame()? {
            if let Some(notice) = Notice::decode(&bytes) {
                self.callers.learn(address, notice).await;
                continue;
            }
            let frame = MasterFrame::decode(bytes)?;
            frames += 1;
            // The master sends empty frames only to see the kernel acknowledge them.
            if frame.body.is_none() {
                continue;
            }
            if self.inbox.send(Command::FrameArrived(connection, Box::new(frame))).await.is_err() {
                return Err(Error::Closed);
            }
        }
        Ok(frames)
    }
}

/// Writes some bytes from `ready`. If `ready` is empty, flushes the TLS buffer instead and returns true.
async fn write_or_flush(
    writer: &mut (impl AsyncWrite + Unpin),
    ready: &mut BytesMut,
) -> std::io::Result<bool> {
    if ready.is_empty() {
        writer.flush().await.map(|()| true)
    } else {
        writer.write_buf(ready).await.map(|_| false)
    }
}

/// Checks the master's response headers for proof that the master knows the cluster secret. If the proof is valid,
/// returns the agent's own proof.
fn verify_and_prove(secret: &ClusterSecret, agent: Nonce, headers: &HeaderMap) -> Option<Proof> {
    let text = |name: &str| headers.get(name)?.to_str().ok();
    let nonces = Nonces { agent, master: Nonce::from_hex(text(NONCE)?)? };
    let proof = Proof::from_hex(text(PROOF)?)?;
    secret.accepts(Side::Master, nonces, proof).then(|| secret.prove(Side::Agent, nonces))
}

/// Frames that are still to be written to one connection.
struct Outgoing {
    connection: ConnectionId,
    waiting: VecDeque<AgentFrame>,
    ready: BytesMut,
    /// The master must read some of the bytes in `ready` by this time. Otherwise the connection counts as stalled.
    deadline: Instant,
}

impl Outgoing {
    fn new(connection: ConnectionId) -> Self {
        let deadline = Instant::now() + STALL_TIMEOUT;
        Self { connection, waiting: VecDeque::new(), ready: BytesMut::new(), deadline }
    }

    /// Queues the frames in `commands` that are meant for this connection. If a command closes the connection, all
    /// later frames are dropped. The result is then `Some`, and holds the optional retry delay from that command.
    fn take(&mut self, commands: &mut Vec<LinkCommand>) -> Option<Option<Duration>> {
        let mut closing = None;
        for command in commands.drain(..) {
            match command {
                LinkCommand::Send(target, frame)
                    if target == self.connection && closing.is_none() =>
                {
                    self.waiting.extend(split(*frame));
                }
                LinkCommand::Close(target, retry_after) if target == self.connection => {
                    closing = closing.or(Some(retry_after))
                }
                LinkCommand::Send(..) | LinkCommand::Close(..) => {}
            }
        }
        closing
    }

    /// Encodes the next frames until enough bytes are ready to be written.
    fn encode_pending(&mut self) {
        if !self.ready.has_remaining() {
            self.deadline = Instant::now() + STALL_TIMEOUT;
        }
        while self.ready.len() < MAX_ENCODED_BYTES
            && let Some(frame) = self.waiting.pop_front()
        {
            recordio::encode_into(&frame.encode_to_vec(), &mut self.ready);
        }
    }
}

/// The delay before the next attempt, after `failures` consecutive failures. The delay is zero at first and then grows
/// exponentially. Jitter scales it to between 50% and 100% of the full value.
fn backoff(failures: u32) -> Duration {
    match failures {
        0 => Duration::ZERO,
        _ => {
            let full = FIRST_RETRY.saturating_mul(1 << (failures - 1).min(10)).min(MAX_RETRY);
            full.mul_f64(rand::rng().random_range(0.5..=1.0))
        }
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    #[test]
    fn backoff_starts_at_zero_and_is_capped_at_two_seconds() {
        assert_eq!(backoff(0), Duration::ZERO);
        assert!(backoff(1) >= Duration::from_millis(50) && backoff(1) <= FIRST_RETRY);
        assert!(backoff(40) >= MAX_RETRY / 2 && backoff(40) <= MAX_RETRY);
    }

    #[test]
    fn a_master_without_the_secret_gets_no_proof_in_return() {
        let folder = tempfile::tempdir().unwrap();
        let read = |name| ClusterSecret::read_or_create(&folder.path().join(name)).unwrap();
        let (secret, other) = (read("ours"), read("theirs"));
        let nonces = Nonces { agent: Nonce::random(), master: Nonce::random() };
        let respond_to = |proof: Proof| {
            let mut headers = HeaderMap::new();
            headers.insert(NONCE, nonces.master.to_string().parse().unwrap());
            headers.insert(PROOF, proof.to_string().parse().unwrap());
            verify_and_prove(&secret, nonces.agent, &headers)
        };
        let ours = respond_to(secret.prove(Side::Master, nonces)).unwrap();
        assert!(secret.accepts(Side::Agent, nonces, ours));
        assert!(respond_to(other.prove(Side::Master, nonces)).is_none());
        assert!(respond_to(secret.prove(Side::Agent, nonces)).is_none());
        assert!(verify_and_prove(&secret, nonces.agent, &HeaderMap::new()).is_none());
    }

    #[tokio::test]
    async fn a_command_lost_on_one_connection_does_not_close_the_next() {
        let (old, new) = (ConnectionId(1), ConnectionId(2));
        let (commands, _waiting) = mpsc::channel(1);
        let (lost, mut losses) = watch::channel(ConnectionId(0));
        let link = Link { commands, lost };
        link.close(old, None);
        assert_eq!(command_is_lost(&mut losses, old).now_or_never(), None, "the queue had room");
        link.close(old, None);
        assert_eq!(command_is_lost(&mut losses, old).now_or_never(), Some(()));
        assert_eq!(command_is_lost(&mut losses, new).now_or_never(), None);
        link.close(new, None);
        assert_eq!(command_is_lost(&mut losses, new).now_or_never(), Some(()));
    }

    #[test]
    fn frames_of_an_older_connection_are_dropped() {
        let (old, new) = (ConnectionId(1), ConnectionId(2));
        let frame = AgentFrame { epoch: 3, link: 4, body: None };
        let mut commands = vec![
            LinkCommand::Send(old, Box::new(frame.clone())),
            LinkCommand::Close(old, None),
            LinkCommand::Send(new, Box::new(frame.clone())),
            LinkCommand::Close(new, Some(MAX_RETRY)),
            LinkCommand::Send(new, Box::new(frame.clone())),
        ];
        let mut outgoing = Outgoing::new(new);
        assert_eq!(outgoing.take(&mut commands), Some(Some(MAX_RETRY)));
        outgoing.encode_pending();
        assert_eq!(outgoing.ready.freeze(), recordio::encode(&frame.encode_to_vec()));
    }
}
