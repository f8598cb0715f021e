//! A client's end of a connection. It is polled between ticks and never blocks.

use std::collections::VecDeque;

use futures_util::FutureExt as _;
use model::Instant;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, DuplexStream};
use zookeeper_core::jute::{Reader, Writer, packet};

use super::request::Request;
use crate::Bug;

pub(super) struct Connection {
    pub(super) host: usize,
    pub(super) opened_at: Instant,
    pub(super) last_received_at: Instant,
    /// Whether the server has accepted the handshake.
    pub(super) is_attached: bool,
    pub(super) has_ended: bool,
    /// Unanswered requests with their xids, oldest first.
    pub(super) waiting: VecDeque<(i32, Request)>,
    last_xid: i32,
    stream: DuplexStream,
    input: Vec<u8>,
    output: Vec<u8>,
}

impl Connection {
    pub(super) fn new(
        host: usize,
        stream: DuplexStream,
        now: Instant,
        handshake: impl FnOnce(&mut Writer<'_>),
    ) -> Self {
        let mut output = Vec::new();
        packet(&mut output, handshake);
        Self {
            host,
            opened_at: now,
            last_received_at: now,
            is_attached: false,
            has_ended: false,
            waiting: VecDeque::new(),
            last_xid: 0,
            stream,
            input: Vec::new(),
            output,
        }
    }

    pub(super) fn queue(&mut self, request: Request, bug: Option<Bug>) {
        self.last_xid += 1;
        let xid = self.last_xid;
        packet(&mut self.output, |writer| request.encode(writer.int(xid), bug));
        self.waiting.push_back((xid, request));
    }

    /// Sends at most `limit` of the queued bytes.
    pub(super) fn transmit(&mut self, limit: usize) {
        let length = self.output.len().min(limit);
        if length > 0 {
            // Ignore write errors: the next read detects a broken stream.
            let sent = self.stream.write(&self.output[..length]).now_or_never();
            self.output.drain(..sent.and_then(Result::ok).unwrap_or(0));
        }
    }

    /// Returns the packets that have arrived in full.
    pub(super) fn receive(&mut self, now: Instant) -> Vec<Vec<u8>> {
        while !self.has_ended {
            match self.stream.read_buf(&mut self.input).now_or_never() {
                Some(Ok(0) | Err(_)) => self.has_ended = true,
                Some(Ok(_)) => self.last_received_at = now,
                None => break,
            }
        }
        let mut packets = Vec::new();
        while let Some(body) = Reader(&self.input).buffer().map(<[u8]>::to_vec) {
            self.input.drain(..4 + body.len());
            packets.push(body);
        }
        packets
    }
}
