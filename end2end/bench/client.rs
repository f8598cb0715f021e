//! A minimal HTTP/1.1 client over a plain socket, so that the benchmarks measure the server and not the client.

use anyhow::{Result, bail};
pub(crate) use end2end::plain_http::{exchange, request};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;

/// Marathon's event stream.
pub(crate) struct Events(BufReader<TcpStream>);

impl Events {
    /// Subscribes; returns once the server has attached the subscriber.
    pub(crate) async fn subscribe(authority: &str) -> Result<Self> {
        let mut stream = TcpStream::connect(authority).await?;
        let request = format!(
            "GET /v2/events HTTP/1.1\r\nHost: {authority}\r\nAccept: text/event-stream\r\n\r\n"
        );
        stream.write_all(request.as_bytes()).await?;
        let mut events = Self(BufReader::new(stream));
        events.until(|line| line.contains("event_stream_attached")).await?;
        Ok(events)
    }

    /// Reads events until `count` tasks have reported `TASK_RUNNING`.
    pub(crate) async fn running(&mut self, count: usize) -> Result<()> {
        for _ in 0..count {
            self.until(|line| {
                line.contains("\"status_update_event\"") && line.contains("\"TASK_RUNNING\"")
            })
            .await?;
        }
        Ok(())
    }

    /// Reads events until a task has failed.
    pub(crate) async fn failed(&mut self) -> Result<()> {
        self.until(|line| {
            line.contains("\"status_update_event\"") && line.contains("\"TASK_FAILED\"")
        })
        .await
    }

    /// Reads events until a deployment has succeeded.
    pub(crate) async fn deployed(&mut self) -> Result<()> {
        self.until(|line| line.contains("\"deployment_success\"")).await
    }

    async fn until(&mut self, wanted: impl Fn(&str) -> bool) -> Result<()> {
        let mut line = String::new();
        loop {
            line.clear();
            if self.0.read_line(&mut line).await? == 0 {
                bail!("the event stream ended");
            }
            if wanted(&line) {
                return Ok(());
            }
        }
    }
}
