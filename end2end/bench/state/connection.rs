//! A blocking keep-alive HTTP connection that reads response bodies without parsing them.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::{SocketAddrV4, TcpStream};

use anyhow::{Context as _, Result, ensure};
use tokio::time::Instant;

use crate::fleet::TIMEOUT;

/// Encodes a request; `target` is its method and path.
pub(super) fn request(server: SocketAddrV4, target: &str, body: &str) -> String {
    let length = body.len();
    format!(
        "{target} HTTP/1.1\r\nHost: {server}\r\nContent-Type: application/json\r\nContent-Length: {length}\r\n\r\n{body}"
    )
}

pub(super) struct Connection(BufReader<TcpStream>);

impl Connection {
    pub(super) fn open(server: SocketAddrV4) -> Result<Self> {
        let socket = TcpStream::connect(server)?;
        socket.set_nodelay(true)?;
        socket.set_read_timeout(Some(TIMEOUT))?;
        Ok(Self(BufReader::with_capacity(256 << 10, socket)))
    }

    /// Sends `request` and returns the milliseconds until the response is fully read. Fails on an error status.
    pub(super) fn time(&mut self, request: &str) -> Result<f64> {
        let start = Instant::now();
        self.0.get_mut().write_all(request.as_bytes())?;
        let mut head = String::new();
        while self.0.read_line(&mut head)? > "\r\n".len() {}
        ensure!(head.starts_with("HTTP/1.1 2"), "{request} was answered with {head}");
        head.make_ascii_lowercase();
        let length = head.lines().find_map(|line| line.strip_prefix("content-length: "));
        let mut left: usize = length.context("a response has no Content-Length")?.parse()?;
        while left > 0 {
            let read = self.0.fill_buf()?.len().min(left);
            ensure!(read > 0, "a response ended {left} bytes early");
            self.0.consume(read);
            left -= read;
        }
        Ok(start.elapsed().as_secs_f64() * 1e3)
    }
}
