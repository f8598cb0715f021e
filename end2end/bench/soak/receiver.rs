//! A webhook that accepts every message about alerts, and counts them.

use std::cell::Cell;
use std::net::Ipv4Addr;

use anyhow::{Result, ensure};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};

pub(super) struct Receiver {
    listener: TcpListener,
    url: String,
    messages: Cell<usize>,
}

impl Receiver {
    pub(super) async fn bind(ip: Ipv4Addr) -> Result<Self> {
        let listener = TcpListener::bind((ip, 0)).await?;
        let url = format!("http://{}/hook", listener.local_addr()?);
        Ok(Self { listener, url, messages: Cell::new(0) })
    }

    pub(super) fn url(&self) -> &str {
        &self.url
    }

    /// The number of messages since the last call.
    pub(super) fn take_count(&self) -> usize {
        self.messages.take()
    }

    pub(super) async fn serve(&self) -> Result<!> {
        loop {
            // The sender may be killed in the middle of a message.
            if accept_message(self.listener.accept().await?.0).await.is_ok() {
                self.messages.update(|it| it + 1);
            }
        }
    }
}

async fn accept_message(socket: TcpStream) -> Result<()> {
    let (mut socket, mut line, mut length) = (BufReader::new(socket), String::new(), 0);
    while line != "\r\n" {
        line.clear();
        ensure!(socket.read_line(&mut line).await? > 0, "the request has ended early");
        if let Some(value) = line.to_lowercase().strip_prefix("content-length:") {
            length = value.trim().parse()?;
        }
    }
    socket.read_exact(&mut vec![0; length]).await?;
    Ok(socket.write_all(b"HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n").await?)
}
