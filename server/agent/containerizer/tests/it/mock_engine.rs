//! A mock Docker engine, for responses that are hard to provoke from a real engine.
#![expect(clippy::unwrap_used, reason = "a test cannot run without its simulated engine")]

use std::path::PathBuf;
use std::time::Duration;

use containerizer::{Docker, DockerConfig};
use tempfile::TempDir;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{UnixListener, UnixStream};

/// How long a test waits for something that must happen.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(30);

/// The response to `GET /version` from a version 20.10 engine.
pub(crate) const VERSIONS: &str =
    r#"{"Version":"20.10.24","ApiVersion":"1.41","MinAPIVersion":"1.12"}"#;

/// How a simulated engine reacts to a request.
pub(crate) enum MockResponse {
    /// Sends this response and disconnects.
    Respond(String),
    /// Sends this response after the delay, and disconnects.
    Delayed(Duration, String),
    /// Sends this text and keeps the connection open.
    KeepOpen(String),
    /// Disconnects without a response.
    Disconnect,
    /// Sends nothing and keeps the connection open.
    Hang,
}

/// An engine whose responses depend on the first line of the request and on the number of earlier requests.
pub(crate) struct MockEngine {
    socket: PathBuf,
    _folder: TempDir,
    serving: tokio::task::JoinHandle<()>,
}

impl MockEngine {
    /// Starts an engine that reports its version; `answer` handles all other requests.
    pub(crate) fn start(answer: impl FnMut(&str, usize) -> MockResponse + Send + 'static) -> Self {
        Self::with_versions(VERSIONS, answer)
    }

    /// Starts a mock engine that answers `GET /version` with `versions`. If `versions` is empty, `answer` handles that
    /// request too.
    pub(crate) fn with_versions(
        versions: &'static str,
        mut answer: impl FnMut(&str, usize) -> MockResponse + Send + 'static,
    ) -> Self {
        let folder = TempDir::new().unwrap();
        let socket = folder.path().join("docker.sock");
        let listener = UnixListener::bind(&socket).unwrap();
        let serving = tokio::spawn(async move {
            let mut open_streams = Vec::new();
            let mut number = 0;
            loop {
                let (mut stream, _) = listener.accept().await.unwrap();
                let Some(line) = read_request(&mut stream).await else { continue };
                let answer = if line.starts_with("GET /version ") && !versions.is_empty() {
                    json("200 OK", versions)
                } else {
                    number += 1;
                    answer(&line, number - 1)
                };
                match answer {
                    MockResponse::Respond(text) => send(&mut stream, &text).await,
                    MockResponse::Delayed(time, text) => {
                        tokio::time::sleep(time).await;
                        send(&mut stream, &text).await;
                    }
                    MockResponse::KeepOpen(text) => {
                        send(&mut stream, &text).await;
                        open_streams.push(stream);
                    }
                    MockResponse::Disconnect => {}
                    MockResponse::Hang => open_streams.push(stream),
                }
            }
        });
        Self { socket, _folder: folder, serving }
    }

    pub(crate) fn docker(&self) -> Docker {
        self.docker_with_timeouts(TIMEOUT, TIMEOUT)
    }

    pub(crate) fn docker_with_timeouts(
        &self,
        call_timeout: Duration,
        pull_stall_timeout: Duration,
    ) -> Docker {
        Docker::new(DockerConfig {
            socket: self.socket.clone(),
            call_timeout,
            pull_stall_timeout,
            retry_pause: Duration::from_millis(50),
            ..DockerConfig::default()
        })
    }
}

impl Drop for MockEngine {
    fn drop(&mut self) {
        self.serving.abort();
    }
}

/// Reads a whole request and returns its first line; `None` if the client has gone.
///
/// The body is read too, because closing a socket that still has unread data resets the connection.
async fn read_request(stream: &mut UnixStream) -> Option<String> {
    let mut head = Vec::new();
    while !head.ends_with(b"\r\n\r\n") {
        head.push(stream.read_u8().await.ok()?);
    }
    let head = String::from_utf8(head).unwrap();
    let length = head
        .lines()
        .filter_map(|line| line.split_once(':'))
        .find(|(name, _)| name.eq_ignore_ascii_case("content-length"))
        .map_or(0, |(_, value)| value.trim().parse::<usize>().unwrap());
    let mut body = vec![0_u8; length];
    stream.read_exact(&mut body).await.ok()?;
    head.lines().next().map(str::to_owned)
}

async fn send(stream: &mut UnixStream, text: &str) {
    // The client may have given up by now.
    let _ = stream.write_all(text.as_bytes()).await;
}

pub(crate) fn json(status: &str, body: &str) -> MockResponse {
    MockResponse::Respond(format!(
        "HTTP/1.1 {status}\r\nContent-Type: application/json\r\nContent-Length: {}\r\nConnection: close\r\n\r\n{body}",
        body.len()
    ))
}
