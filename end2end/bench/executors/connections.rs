//! The HTTP side of a scheduler or an executor: one stream of events, and kept-alive connections for the calls.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpStream;
use std::sync::mpsc::{self, Receiver, Sender};
use std::thread::{self, JoinHandle};

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use prost::bytes::Bytes;
use proto::recordio::Decoder;

use super::TIMEOUT;

/// How many calls of one client can be under way.
pub(super) const CONNECTIONS: usize = 32;
const MAX_EVENT_BYTES: usize = 16 << 20;

/// Where calls are posted.
pub(super) struct Endpoint {
    authority: String,
    /// The request line and all headers but the length.
    head: String,
}

impl Endpoint {
    pub(super) fn new(authority: &str, path: &str) -> Self {
        let kind = "application/x-protobuf";
        let head = format!(
            "POST {path} HTTP/1.1\r\nHost: {authority}\r\nContent-Type: {kind}\r\nAccept: {kind}\r\n"
        );
        Self { authority: authority.to_owned(), head }
    }

    pub(super) fn add_header(&mut self, name: &str, value: &str) {
        self.head += &format!("{name}: {value}\r\n");
    }

    pub(super) fn request(&self, call: &[u8]) -> Vec<u8> {
        let mut request = Vec::with_capacity(self.head.len() + 32 + call.len());
        request.extend_from_slice(self.head.as_bytes());
        request.extend_from_slice(format!("Content-Length: {}\r\n\r\n", call.len()).as_bytes());
        request.extend_from_slice(call);
        request
    }

    fn connect(&self) -> Result<TcpStream> {
        let socket = TcpStream::connect(&self.authority)?;
        socket.set_nodelay(true)?;
        socket.set_read_timeout(Some(TIMEOUT))?;
        Ok(socket)
    }
}

/// The response to SUBSCRIBE.
pub(super) struct Events {
    socket: BufReader<TcpStream>,
    head: String,
    decoder: Decoder,
}

impl Events {
    pub(super) fn subscribe(endpoint: &Endpoint, call: &[u8]) -> Result<Self> {
        let mut socket = BufReader::with_capacity(256 << 10, endpoint.connect()?);
        socket.get_mut().write_all(&endpoint.request(call))?;
        let mut head = String::new();
        while socket.read_line(&mut head)? > "\r\n".len() {}
        let body = String::from_utf8_lossy(socket.buffer());
        ensure!(head.starts_with("HTTP/1.1 200"), "SUBSCRIBE was answered with {head}{body}");
        Ok(Self { socket, head, decoder: Decoder::new(MAX_EVENT_BYTES) })
    }

    pub(super) fn header(&self, name: &str) -> Result<&str> {
        let mut headers = self.head.lines().filter_map(|line| line.split_once(": "));
        let header = headers.find(|(found, _)| found.eq_ignore_ascii_case(name));
        Ok(header.with_context(|| format!("no `{name}` in {}", self.head))?.1)
    }

    /// Blocks until the next event has arrived, and returns it undecoded.
    pub(super) fn receive(&mut self) -> Result<Bytes> {
        loop {
            if let Some(event) = self.decoder.next_frame()? {
                return Ok(event);
            }
            let mut line = String::new();
            self.socket.read_line(&mut line)?;
            let length = usize::from_str_radix(line.trim_end(), 16).unwrap_or_default();
            ensure!(length > 0, "the stream of events has ended");
            let mut chunk = vec![0; length + "\r\n".len()];
            self.socket.read_exact(&mut chunk)?;
            self.decoder.feed(&chunk[..length]);
        }
    }
}

/// Requests that are sent in this order, each after the answer to the one before.
type Sequence = Vec<Vec<u8>>;

/// Connections that take turns in making calls, each on a thread of its own.
pub(super) struct Pool {
    queues: Vec<Sender<Sequence>>,
    threads: Vec<JoinHandle<Result<()>>>,
    turn: usize,
}

impl Pool {
    pub(super) fn open(endpoint: &Endpoint) -> Result<Self> {
        let mut pool = Self { queues: Vec::new(), threads: Vec::new(), turn: 0 };
        for _ in 0..CONNECTIONS {
            let (socket, (queue, sequences)) = (endpoint.connect()?, mpsc::channel());
            pool.queues.push(queue);
            pool.threads.push(thread::spawn(move || make_calls(socket, &sequences)));
        }
        Ok(pool)
    }

    /// Queues the requests without waiting. Fails if an earlier call on the same connection has failed.
    pub(super) fn send(&mut self, sequence: Sequence) -> Result<()> {
        self.turn = (self.turn + 1) % CONNECTIONS;
        if self.queues.get(self.turn).is_some_and(|queue| queue.send(sequence).is_ok()) {
            return Ok(());
        }
        self.finish()?;
        bail!("the connections are closed")
    }

    /// Waits until every call has been answered, and closes the connections. Fails unless all answers were 202.
    pub(super) fn finish(&mut self) -> Result<()> {
        self.queues.clear();
        let mut threads = self.threads.drain(..);
        threads
            .try_for_each(|thread| thread.join().map_err(|_| anyhow!("a thread has panicked"))?)
    }
}

fn make_calls(mut socket: TcpStream, sequences: &Receiver<Sequence>) -> Result<()> {
    let mut response = [0; 4_096];
    for request in sequences.iter().flatten() {
        socket.write_all(&request)?;
        let mut length = 0;
        // A 202 has no body.
        while !response[..length].ends_with(b"\r\n\r\n") {
            let read = socket.read(&mut response[length..])?;
            ensure!(read > 0, "the server has closed a connection");
            length += read;
            ensure!(
                response.starts_with(b"HTTP/1.1 202"),
                "a call was answered with {}",
                String::from_utf8_lossy(&response[..length])
            );
        }
    }
    Ok(())
}
