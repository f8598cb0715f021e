//! A script's client of `/ekiden/v1/terminal`.

use std::time::Duration;

use anyhow::{Context as _, Result, bail};
use futures_util::{SinkExt as _, StreamExt as _};
use serde_json::{Value, json};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_tungstenite::tungstenite::{ClientRequestBuilder, Message};
use tokio_tungstenite::{MaybeTlsStream, WebSocketStream, connect_async_with_config};
use wire::terminal::{End, Event, PATH};

const TIMEOUT: Duration = Duration::from_secs(60);

/// An open WebSocket.
#[derive(Debug)]
pub struct Terminal(Box<WebSocketStream<MaybeTlsStream<TcpStream>>>);

impl Terminal {
    /// Asks the Marathon at `origin` to run `command` in `task`, which is as `/v2/tasks` lists it.
    pub async fn open(
        origin: &str,
        headers: &[(&str, &str)],
        task: &Value,
        command: &str,
    ) -> Result<Self> {
        let request = ClientRequestBuilder::new((origin.replacen("http", "ws", 1) + PATH).parse()?);
        let request =
            headers.iter().fold(request, |it, (name, value)| it.with_header(*name, *value));
        let (mut socket, _) = Box::pin(connect_async_with_config(request, None, true)).await?;
        let open =
            json!({"open": {"agent": task["slaveId"], "task": task["id"], "command": command}});
        socket.send(Message::text(open.to_string())).await?;
        Ok(Self(Box::new(socket)))
    }

    /// Sends input.
    pub async fn write(&mut self, keys: &str) -> Result<()> {
        Ok(self.0.send(Message::binary(keys.to_owned())).await?)
    }

    /// Reads until the output has `wanted`.
    pub async fn shows(&mut self, wanted: &str) -> Result<()> {
        let mut output = Vec::new();
        while !String::from_utf8_lossy(&output).contains(wanted) {
            if let Some(end) = self.read(&mut output).await? {
                bail!("the terminal ended without `{wanted}`: {end:?}");
            }
        }
        Ok(())
    }

    /// Reads the rest of the output, and how the terminal ended.
    pub async fn finish(mut self) -> Result<(Vec<u8>, End)> {
        let mut output = Vec::new();
        loop {
            if let Some(end) = self.read(&mut output).await? {
                return Ok((output, end));
            }
        }
    }

    async fn read(&mut self, output: &mut Vec<u8>) -> Result<Option<End>> {
        match timeout(TIMEOUT, self.0.next()).await?.context("the connection was closed")?? {
            Message::Binary(bytes) => output.extend_from_slice(&bytes),
            Message::Text(text) if let Event::Ended(end) = serde_json::from_str(&text)? => {
                return Ok(Some(end));
            }
            _ => {}
        }
        Ok(None)
    }
}
