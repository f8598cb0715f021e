//! Clients that each keep a connection, and wait for one answer before they send the next request.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpStream;
use std::thread;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use tokio::time::Instant;

const CLIENTS: usize = 8;

/// Posts all bodies, and returns how long that took.
pub(super) fn post(address: &str, path: &str, bodies: &[String]) -> Result<Duration> {
    let requests = Vec::from_iter(bodies.iter().map(|body| {
        format!(
            "POST {path} HTTP/1.1\r\nHost: {address}\r\nContent-Type: application/json\r\nContent-Length: {}\r\n\r\n{body}",
            body.len()
        )
    }));
    let start = Instant::now();
    thread::scope(|scope| {
        let shares = requests.chunks(requests.len().div_ceil(CLIENTS));
        let clients = Vec::from_iter(shares.map(|share| scope.spawn(|| send(address, share))));
        clients.into_iter().try_for_each(|it| it.join().ok().context("a client has panicked")?)
    })?;
    Ok(start.elapsed())
}

fn send(address: &str, requests: &[String]) -> Result<()> {
    const LENGTH: &str = "content-length:";
    let mut socket = BufReader::new(TcpStream::connect(address)?);
    for request in requests {
        socket.get_mut().write_all(request.as_bytes())?;
        let (mut status, mut line, mut length) = (String::new(), String::new(), None);
        socket.read_line(&mut status)?;
        while socket.read_line(&mut line)? > 2 {
            if line.get(..LENGTH.len()).is_some_and(|name| name.eq_ignore_ascii_case(LENGTH)) {
                length = Some(line[LENGTH.len()..].trim().parse()?);
            }
            line.clear();
        }
        let mut body = vec![0; length.context("an answer has no length")?];
        socket.read_exact(&mut body)?;
        ensure!(status.starts_with("HTTP/1.1 2"), "{status}{}", String::from_utf8_lossy(&body));
    }
    Ok(())
}
