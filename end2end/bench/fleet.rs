//! Thousands of simulated agents, each with a real agent link to a real master.
//!
//! This program is built without optimisation and shares the CPUs with the master. To keep its overhead low, it encodes
//! registrations before the clock starts, decodes replies after the clock stops, and answers pings only on request.

pub(crate) mod messages;

use std::io::{Read as _, Write as _};
use std::net::{Ipv4Addr, SocketAddrV4, TcpStream};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use end2end::nodes::Nodes;
use end2end::waiting::until;
use prost::Message as _;
use proto::link::{self, AgentFrame, MasterFrame, agent_frame, master_frame};
use proto::recordio::{self, Decoder};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use serde_json::Value;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpSocket;
use tokio::process::Child;
use tokio::time::Instant;

use crate::client;

pub(crate) const TIMEOUT: Duration = Duration::from_secs(30);
/// Number of agents that connect at once. Chosen to stay below the kernel's usual listen backlog limit of 4,096.
const BATCH_SIZE: usize = 2_000;
/// Number of file descriptors that a process needs in addition to its agent connections.
const OTHER_FILES: u64 = 150;

/// Raises the open-file limit, which the master inherits. Returns how many agents can connect within that limit.
pub(crate) fn raise_file_limit() -> Result<usize> {
    let maximum = getrlimit(Resource::Nofile).maximum;
    setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum })?;
    Ok(maximum.unwrap_or(u64::MAX).saturating_sub(OTHER_FILES).try_into()?)
}

/// A master process with its built-in Marathon. The process is killed on drop.
pub(crate) struct Master {
    pub(crate) process: Child,
    pub(crate) mesos: SocketAddrV4,
    pub(crate) marathon: SocketAddrV4,
}

impl Master {
    /// Starts the master, and waits until both Mesos and Marathon have become leader.
    pub(crate) async fn start(nodes: &Nodes) -> Result<Self> {
        Self::start_with(nodes, &["--max_agent_ping_timeouts=100"]).await
    }

    /// The same with these flags, which decide how long it bears with agents that answer no ping.
    pub(crate) async fn start_with(nodes: &Nodes, flags: &[&str]) -> Result<Self> {
        let address = |url: String| url.trim_start_matches("http://").parse::<SocketAddrV4>();
        let (mesos, marathon) = (address(nodes.mesos(""))?, address(nodes.marathon(""))?);
        let process = nodes.master(flags)?;
        until("the master leads", TIMEOUT, async || {
            client::request(&mesos.to_string(), "GET", "/frameworks", "").await?;
            client::request(&marathon.to_string(), "GET", "/v2/apps", "").await
        })
        .await?;
        Ok(Self { process, mesos, marathon })
    }

    /// Fails unless a metric has reached `min`.
    pub(crate) async fn ensure_metric(&self, metric: &str, min: usize) -> Result<()> {
        let text = client::request(&self.mesos.to_string(), "GET", "/metrics/snapshot", "").await?;
        let found = serde_json::from_str::<Value>(&text)?[metric].as_f64().unwrap_or_default();
        ensure!(found >= min as f64, "`{metric}` is {found}, but should be at least {min}");
        Ok(())
    }

    /// Sends each registration over a separate agent link. Returns the links and the time of the master's last reply.
    pub(crate) async fn admit(
        &self,
        registrations: &Arc<[Vec<u8>]>,
    ) -> Result<(Vec<Link>, Instant)> {
        let (master, registrations) = (self.mesos, Arc::clone(registrations));
        tokio::task::spawn_blocking(move || -> Result<_> {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_io().build()?;
            let sockets = runtime.block_on(register(master, &registrations))?;
            let answered_at = Instant::now();
            Ok((sockets.into_iter().map(Link::admitted).collect::<Result<Vec<_>>>()?, answered_at))
        })
        .await?
    }
}

/// The request that opens an agent link.
pub(crate) fn upgrade_request(master: &str) -> String {
    let (path, protocol) = (link::PATH, link::PROTOCOL);
    format!(
        "GET {path} HTTP/1.1\r\nHost: {master}\r\nConnection: upgrade\r\nUpgrade: {protocol}\r\n\r\n"
    )
}

/// Sends the registrations and waits until every socket has a reply to read. Blocks, so run it on a dedicated thread.
async fn register(master: SocketAddrV4, registrations: &[Vec<u8>]) -> Result<Vec<TcpStream>> {
    let upgrade = upgrade_request(&master.to_string());
    let [a, b, c, _] = master.ip().octets();
    let (mut sockets, mut buffer) = (Vec::new(), [0; 1_024]);
    for (batch, host) in registrations.chunks(BATCH_SIZE).zip((100..200_u8).cycle()) {
        // Use a new source address for each batch: finding a free port gets slow once half of an address's ephemeral
        // ports are taken.
        let source = SocketAddrV4::new(Ipv4Addr::new(a, b, c, host), 0);
        let first = sockets.len();
        for _ in batch {
            let socket = TcpSocket::new_v4()?;
            socket.bind(source.into())?;
            let mut socket = socket.connect(master.into()).await?.into_std()?;
            socket.set_nonblocking(false)?;
            socket.set_read_timeout(Some(TIMEOUT))?;
            socket.write_all(upgrade.as_bytes())?;
            sockets.push(socket);
        }
        for (socket, registration) in sockets[first..].iter_mut().zip(batch) {
            let length = socket.read(&mut buffer).context("the master did not open a link")?;
            let head = &buffer[..length];
            let is_upgraded = head.starts_with(b"HTTP/1.1 101") && head.ends_with(b"\r\n\r\n");
            ensure!(is_upgraded, "the master refused a link: {}", String::from_utf8_lossy(head));
            socket.write_all(registration)?;
        }
    }
    for socket in &sockets {
        socket.peek(&mut buffer).context("the master did not answer a registration")?;
    }
    Ok(sockets)
}

/// The agent link of a simulated agent that the master has admitted.
pub(crate) struct Link {
    socket: TcpStream,
    decoder: Decoder,
    epoch: u64,
    id: u64,
}

impl Link {
    fn admitted(socket: TcpStream) -> Result<Self> {
        socket.set_nodelay(true)?;
        let mut new = Self { socket, decoder: Decoder::new(link::MAX_FRAME), epoch: 0, id: 0 };
        let MasterFrame { epoch, link: id, body } = new.receive()?;
        let is_admitted = matches!(body, Some(master_frame::Body::Reregistered(_)));
        ensure!(is_admitted, "the master answered a registration with {body:?}");
        Ok(Self { epoch, id, ..new })
    }

    /// Blocks until the next frame arrives.
    pub(crate) fn receive(&mut self) -> Result<MasterFrame> {
        let mut buffer = [0; 1_024];
        loop {
            if let Some(frame) = self.decoder.next_frame()? {
                return Ok(MasterFrame::decode(frame)?);
            }
            let length = self.socket.read(&mut buffer)?;
            ensure!(length > 0, "the master closed a link");
            self.decoder.feed(&buffer[..length]);
        }
    }

    /// Goes on until the master closes the link.
    pub(crate) async fn answer_pings(self) -> Result<()> {
        let Self { socket, mut decoder, epoch, id } = self;
        socket.set_nonblocking(true)?;
        let (mut socket, mut buffer) = (tokio::net::TcpStream::from_std(socket)?, [0; 256]);
        while let length @ 1.. = socket.read(&mut buffer).await? {
            decoder.feed(&buffer[..length]);
            while let Some(frame) = decoder.next_frame()? {
                if let Some(master_frame::Body::Ping(ping)) = MasterFrame::decode(frame)?.body {
                    let pong = link::Pong { sequence: ping.sequence, ..Default::default() };
                    let frame =
                        AgentFrame { epoch, link: id, body: Some(agent_frame::Body::Pong(pong)) };
                    socket.write_all(&recordio::encode(&frame.encode_to_vec())).await?;
                }
            }
        }
        Ok(())
    }

    pub(crate) fn send(&mut self, body: agent_frame::Body) -> Result<()> {
        let frame = AgentFrame { epoch: self.epoch, link: self.id, body: Some(body) };
        Ok(self.socket.write_all(&recordio::encode(&frame.encode_to_vec()))?)
    }
}
