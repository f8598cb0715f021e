//! The load generator: one thread that keeps a number of operations in flight on several sessions.
//!
//! The generator is built without optimisation and shares the machine with the servers, so it must keep its own
//! overhead low. It encodes the requests before the measurement starts, and fills in only their xids later. It also
//! loops over packets by plain indexing. It still checks the xid and the error code of every reply.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::retry_on_intr;
use tokio::time::Instant;

use super::connection::{BODY, Connection, ERROR, MAX_TIMEOUT_MS, PREFIX, TIMEOUT, XID, int};
use super::packets::{self, Mode};
use super::usage;

/// Number of sessions, chosen to divide evenly among three servers.
const SESSIONS: usize = 6;
/// Number of znodes that each session cycles through. This exceeds the number of operations that a session has in
/// flight at once.
const NODES_PER_SESSION: usize = 200;
/// Number of nodes that [`Generator::connect`] creates.
pub(super) const INITIAL_NODES: usize = SESSIONS * (1 + NODES_PER_SESSION);
const EVENT_XID: i32 = -1;

/// The kinds of operation to measure. An operation counts as one even if it takes several requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Operation {
    /// Creates one of the initial nodes.
    Prepare,
    /// Creates a sequential child of an initial node.
    Create,
    Set,
    Get,
    /// A multi request with one `check` and two `setData` operations.
    Multi,
    /// A read that sets a watch, the write that triggers the watch, and the resulting notification.
    Watch,
}

impl Operation {
    fn requests(self, session: usize, node: usize) -> Vec<Vec<u8>> {
        let root = root(session);
        let [path, next] = [node, (node + 1) % NODES_PER_SESSION].map(|n| format!("{root}/{n:03}"));
        match self {
            Self::Prepare => vec![packets::create(&path, Mode::Persistent)],
            Self::Create => vec![packets::create(&format!("{path}/n-"), Mode::Sequential)],
            Self::Set => vec![packets::set(&path)],
            Self::Get => vec![packets::get(&path)],
            Self::Multi => vec![packets::multi(&root, [&path, &next])],
            Self::Watch => vec![packets::get_and_watch(&path), packets::set(&path)],
        }
    }
}

fn root(session: usize) -> String {
    format!("/bench-{session}")
}

/// Parameters of one run. The run stops sending when it reaches `max_operations` or `max_time`, and then waits for
/// outstanding replies.
#[derive(Debug, Clone, Copy)]
pub(super) struct Load {
    pub(super) operation: Operation,
    pub(super) in_flight: usize,
    pub(super) max_operations: usize,
    pub(super) max_time: Duration,
}

impl Load {
    /// A workload that runs exactly `count` operations as fast as possible.
    pub(super) fn exactly(count: usize, operation: Operation) -> Self {
        Self { operation, in_flight: 1_000, max_operations: count, max_time: Duration::MAX }
    }
}

/// The results of a run, and the generator's own CPU use.
#[derive(Debug)]
pub(super) struct Outcome {
    pub(super) operations: usize,
    pub(super) elapsed: Duration,
    pub(super) own_cpu: Duration,
}

/// Sessions that are spread evenly over all servers.
pub(super) struct Generator(Vec<Connection>);

impl Generator {
    /// Opens the sessions and creates their nodes.
    pub(super) fn connect(servers: &[SocketAddr]) -> Result<Self> {
        let mut generator = Self(Vec::new());
        for session in 0..SESSIONS {
            let connection = Connection::open(servers[session % servers.len()], MAX_TIMEOUT_MS)?;
            connection.call(&packets::create(&root(session), Mode::Persistent))?;
            generator.0.push(connection);
        }
        generator.run(Load::exactly(SESSIONS * NODES_PER_SESSION, Operation::Prepare))?;
        Ok(generator)
    }

    pub(super) fn run(&self, load: Load) -> Result<Outcome> {
        let mut pipelines: Vec<_> =
            (0..SESSIONS).map(|session| Pipeline::new(&self.0[session].0, session, load)).collect();
        // With only one operation in flight, run the sessions one after another, each for the same length of time.
        // Every server is then measured equally, so the result does not depend on which server is the leader.
        let turns = if load.in_flight == 1 { SESSIONS } else { 1 };
        let (start, cpu_before) = (Instant::now(), usage::thread_cpu()?);
        for active in pipelines.chunks_mut(SESSIONS / turns) {
            drive(active, load.max_time / u32::try_from(turns)?).with_context(|| {
                format!("{:?} failed with {} in flight", load.operation, load.in_flight)
            })?;
        }
        Ok(Outcome {
            operations: pipelines.iter().map(|pipeline| pipeline.completed).sum(),
            elapsed: start.elapsed(),
            own_cpu: usage::thread_cpu()? - cpu_before,
        })
    }
}

fn drive(pipelines: &mut [Pipeline<'_>], max_time: Duration) -> Result<()> {
    let (start, timeout) = (Instant::now(), Timespec::try_from(TIMEOUT)?);
    let mut sockets: Vec<_> =
        pipelines.iter().map(|pipeline| PollFd::new(pipeline.stream, PollFlags::IN)).collect();
    let is_single_socket = pipelines.len() == 1;
    pipelines.iter_mut().try_for_each(Pipeline::send)?;
    while pipelines.iter().any(|pipeline| pipeline.completed < pipeline.sent) {
        // With only one socket, skip `poll` and block in `read`, which saves a system call.
        if !is_single_socket && retry_on_intr(|| poll(&mut sockets, Some(&timeout)))? == 0 {
            bail!("no server replied for {TIMEOUT:?}");
        }
        let has_time = start.elapsed() < max_time;
        for (pipeline, socket) in pipelines.iter_mut().zip(&sockets) {
            if is_single_socket || !socket.revents().is_empty() {
                pipeline.receive()?;
                if has_time {
                    pipeline.send()?;
                }
            }
        }
    }
    Ok(())
}

/// The state of one session during a benchmark run.
struct Pipeline<'a> {
    stream: &'a TcpStream,
    load: Load,
    /// Pre-encoded requests that perform the benchmarked operation once on each znode. The requests for each znode take
    /// up the same number of bytes.
    ring: Box<[u8]>,
    requests_per_operation: usize,
    input: Box<[u8]>,
    /// Number of bytes at the start of `input` that belong to an incomplete reply.
    pending: usize,
    sent_xid: i32,
    answered_xid: i32,
    sent: usize,
    completed: usize,
    events: usize,
}

impl<'a> Pipeline<'a> {
    fn new(stream: &'a TcpStream, session: usize, load: Load) -> Self {
        let share = |total: usize| total / SESSIONS + usize::from(session < total % SESSIONS);
        let requests: Vec<_> = (0..NODES_PER_SESSION)
            .flat_map(|node| load.operation.requests(session, node))
            .collect();
        Self {
            stream,
            load: Load {
                in_flight: share(load.in_flight).max(1),
                max_operations: share(load.max_operations),
                ..load
            },
            ring: requests.concat().into(),
            requests_per_operation: requests.len() / NODES_PER_SESSION,
            input: vec![0; 128 << 10].into(),
            pending: 0,
            sent_xid: 0,
            answered_xid: 0,
            sent: 0,
            completed: 0,
            events: 0,
        }
    }

    /// Sends new operations until the in-flight limit is reached. Needs one socket write, or two if `ring` wraps
    /// around.
    fn send(&mut self) -> Result<()> {
        let target = (self.completed + self.load.in_flight).min(self.load.max_operations);
        let length = self.ring.len() / NODES_PER_SESSION;
        while self.sent < target {
            let first = self.sent % NODES_PER_SESSION;
            let count = (target - self.sent).min(NODES_PER_SESSION - first);
            let batch = &mut self.ring[first * length..(first + count) * length];
            let mut at = 0;
            while at < batch.len() {
                self.sent_xid += 1;
                let xid = at + XID;
                [batch[xid], batch[xid + 1], batch[xid + 2], batch[xid + 3]] =
                    self.sent_xid.to_be_bytes();
                at += packet_length(batch, at);
            }
            self.stream.write_all(batch)?;
            self.sent += count;
        }
        Ok(())
    }

    /// Reads once, and checks all complete replies.
    fn receive(&mut self) -> Result<()> {
        let read = self
            .stream
            .read(&mut self.input[self.pending..])
            .context("the server did not reply")?;
        ensure!(read > 0, "the server closed the connection");
        let (input, end, mut at) = (&*self.input, self.pending + read, 0);
        let is_multi = self.load.operation == Operation::Multi;
        while at + BODY <= end {
            let next = at + packet_length(input, at);
            if next > end {
                break;
            }
            let (xid, error) = (int(input, at + XID), int(input, at + ERROR));
            if error != 0 {
                bail!("request {xid} failed with error {error}");
            } else if is_multi && int(input, at + BODY) == -1 {
                // A failed multi has no error in its header; instead, all its results have the type -1.
                bail!("the multi in request {xid} was rolled back");
            } else if xid == EVENT_XID {
                self.events += 1;
            } else if xid == self.answered_xid + 1 {
                self.answered_xid = xid;
            } else {
                bail!("expected the reply to request {}, but got {xid}", self.answered_xid + 1);
            }
            at = next;
        }
        self.input.copy_within(at..end, 0);
        self.pending = end - at;
        self.completed = usize::try_from(self.answered_xid)? / self.requests_per_operation;
        if self.load.operation == Operation::Watch && self.events < self.completed {
            bail!(
                "{} watched nodes were set, but only {} events arrived",
                self.completed,
                self.events
            );
        }
        Ok(())
    }
}

fn packet_length(bytes: &[u8], at: usize) -> usize {
    PREFIX + int(bytes, at).cast_unsigned() as usize
}
