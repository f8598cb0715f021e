//! A reverse proxy in front of a console. A test can switch it to "down". It then answers every request with 502, as
//! real proxies do while the server behind them restarts.

use std::{
    net::{Ipv4Addr, SocketAddr},
    sync::Arc,
    time::Duration,
};

use anyhow::{Context, Result};
use tokio::{
    io::{AsyncWriteExt, copy_bidirectional},
    net::{TcpListener, TcpStream},
    sync::watch,
    task::JoinHandle,
};

use crate::engine_proxy::head;

/// The response while the proxy is down.
const BAD_GATEWAY: &[u8] =
    b"HTTP/1.1 502 Bad Gateway\r\ncontent-length: 0\r\nconnection: close\r\n\r\n";
/// Path of a console's event stream.
const EVENTS: &str = "/ui/api/v1/events";
/// How long a browser may take to open its event stream again.
const TIMEOUT: Duration = Duration::from_secs(60);

/// The proxy. It stops when this value is dropped.
#[derive(Debug)]
pub struct ReverseProxy {
    address: SocketAddr,
    is_down: watch::Sender<bool>,
    refused_streams: watch::Receiver<usize>,
    accepting: JoinHandle<()>,
}

impl ReverseProxy {
    /// Starts a proxy that forwards to `server` (`host:port`). It listens on a free port of the test's own `address`.
    pub async fn start(address: Ipv4Addr, server: &str) -> Result<Self> {
        let listener = TcpListener::bind((address, 0)).await?;
        let address = listener.local_addr()?;
        let (is_down, is_down_rx) = watch::channel(false);
        let (refused_count, refused_streams) = watch::channel(0);
        let accepting =
            tokio::spawn(accept(listener, server.into(), is_down_rx, Arc::new(refused_count)));
        Ok(Self { address, is_down, refused_streams, accepting })
    }

    /// URL of `path` through the proxy.
    pub fn url(&self, path: &str) -> String {
        format!("http://{}{path}", self.address)
    }

    /// Breaks all connections, and answers 502 from now on.
    pub fn go_down(&self) {
        self.is_down.send_replace(true);
    }

    /// Forwards requests again.
    pub fn recover(&self) {
        self.is_down.send_replace(false);
    }

    /// Waits until the proxy has answered a request for an event stream with 502.
    pub async fn wait_for_refused_stream(&self) -> Result<()> {
        let mut refused = self.refused_streams.clone();
        tokio::time::timeout(TIMEOUT, refused.wait_for(|count| *count > 0))
            .await
            .context("no event stream was requested")??;
        Ok(())
    }
}

impl Drop for ReverseProxy {
    fn drop(&mut self) {
        self.accepting.abort();
    }
}

async fn accept(
    listener: TcpListener,
    server: Arc<str>,
    is_down: watch::Receiver<bool>,
    refused_count: Arc<watch::Sender<usize>>,
) {
    while let Ok((browser, _)) = listener.accept().await {
        let (server, is_down, refused_count) =
            (Arc::clone(&server), is_down.clone(), Arc::clone(&refused_count));
        tokio::spawn(async move {
            // Broken connections are expected here.
            let _ = connection(browser, &server, is_down, &refused_count).await;
        });
    }
}

async fn connection(
    mut browser: TcpStream,
    server: &str,
    mut is_down: watch::Receiver<bool>,
    refused_count: &watch::Sender<usize>,
) -> Result<()> {
    let request = head(&mut browser).await?;
    let is_refused = *is_down.borrow();
    if is_refused {
        browser.write_all(BAD_GATEWAY).await?;
        browser.shutdown().await?;
        if String::from_utf8_lossy(&request).starts_with(&format!("GET {EVENTS}")) {
            refused_count.send_modify(|count| *count += 1);
        }
        return Ok(());
    }
    let mut server = TcpStream::connect(server).await?;
    server.write_all(&request).await?;
    tokio::select! {
        result = copy_bidirectional(&mut browser, &mut server) => { result?; }
        _ = is_down.wait_for(|is_down| *is_down) => {}
    }
    Ok(())
}
