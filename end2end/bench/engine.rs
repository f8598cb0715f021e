//! A minimal client of the Docker Engine API over its Unix socket, with only what the benchmarks need.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};
use end2end::plain_http;
use serde_json::Value;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::UnixStream;

/// Version of the Docker Engine API that is used.
const VERSION: &str = "/v1.41";

/// Client of one Docker Engine.
#[derive(Clone)]
pub(crate) struct Engine {
    socket: PathBuf,
}

impl Engine {
    pub(crate) fn new(socket: &Path) -> Self {
        Self { socket: socket.to_owned() }
    }

    /// The machine's own Docker Engine.
    pub(crate) fn local() -> Self {
        Self::new(Path::new("/var/run/docker.sock"))
    }

    /// Sends a request and returns the JSON of the response; fails unless the status is 2xx.
    pub(crate) async fn call(&self, method: &str, path: &str, body: &Value) -> Result<Value> {
        let response = self.text(method, path, body).await?;
        Ok(serde_json::from_str(response.trim()).unwrap_or(Value::Null))
    }

    /// Like [`Self::call`], but returns the response body as text.
    pub(crate) async fn text(&self, method: &str, path: &str, body: &Value) -> Result<String> {
        let stream = UnixStream::connect(&self.socket)
            .await
            .context("could not connect to the Docker Engine")?;
        let body = if body.is_null() { String::new() } else { body.to_string() };
        // Use HTTP/1.0, so that the engine does not use chunked encoding.
        let line = format!("{method} {VERSION}{path} HTTP/1.0");
        let (status, response) = plain_http::send(stream, "docker", &line, &body).await?;
        let response = String::from_utf8_lossy(&response).into_owned();
        ensure!((200..300).contains(&status), "{method} {path} returned {status}: {response}");
        Ok(response)
    }

    /// Subscribes to container exit events. Earlier exits are not reported.
    pub(crate) async fn exit_events(&self) -> Result<ExitEvents> {
        let filters = "%7B%22type%22%3A%5B%22container%22%5D%2C%22event%22%3A%5B%22die%22%5D%7D";
        // The engine sends the response header once the subscription is active.
        self.open("GET", &format!("/events?filters={filters}")).await.map(ExitEvents)
    }

    /// Sends a request whose response goes on, and returns the connection once the header has arrived.
    pub(crate) async fn open(&self, method: &str, path: &str) -> Result<BufReader<UnixStream>> {
        let mut stream = UnixStream::connect(&self.socket).await?;
        let request = format!("{method} {VERSION}{path} HTTP/1.1\r\nHost: docker\r\n\r\n");
        stream.write_all(request.as_bytes()).await?;
        let mut lines = BufReader::new(stream);
        let mut line = String::new();
        lines.read_line(&mut line).await?;
        ensure!(line.contains(" 200 "), "{method} {path} returned {line}");
        while line != "\r\n" {
            line.clear();
            ensure!(lines.read_line(&mut line).await? > 0, "the engine closed the connection");
        }
        Ok(lines)
    }
}

/// The event stream of exiting containers.
pub(crate) struct ExitEvents(BufReader<UnixStream>);

impl ExitEvents {
    /// Reads events until `count` containers have exited.
    pub(crate) async fn wait_for(&mut self, count: usize) -> Result<()> {
        let mut remaining = count;
        let mut line = String::new();
        while remaining > 0 {
            line.clear();
            if self.0.read_line(&mut line).await? == 0 {
                bail!("the engine closed the event stream");
            }
            if line.contains("\"Action\":\"die\"") {
                remaining -= 1;
            }
        }
        Ok(())
    }
}
