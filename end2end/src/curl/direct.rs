//! Sends a `GET` from the test's own process. Waiting tests send many, and starting `curl` for one takes
//! more processor time than answering it.

use std::{net::SocketAddr, time::Duration};

use anyhow::{Context, Result};
use http_body_util::{BodyExt as _, Empty};
use hyper::{Request, Uri, body::Bytes, client::conn::http1, header};
use hyper_util::rt::TokioIo;
use tokio::{net::TcpStream, time::timeout};

use super::Reply;

const TIMEOUT: Duration = Duration::from_secs(30);

/// The server and the path of `url`, if it needs neither TLS nor a name's lookup.
pub(super) fn target(url: &str) -> Option<(SocketAddr, Uri)> {
    let rest = url.strip_prefix("http://")?;
    let (server, path) = rest.split_at(rest.find('/')?);
    Some((server.parse().ok()?, path.parse().ok()?))
}

/// Sends the request on a connection of its own, with the path as it is.
pub(super) async fn get(server: SocketAddr, path: Uri) -> Result<Reply> {
    let request =
        Request::get(path).header(header::HOST, server.to_string()).header(header::ACCEPT, "*/*");
    let exchange = async {
        let stream = TokioIo::new(TcpStream::connect(server).await?);
        let (mut sender, connection) = http1::handshake(stream).await?;
        let reply = async move {
            let response = sender.send_request(request.body(Empty::<Bytes>::new())?).await?;
            let (head, body) = response.into_parts();
            let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
            let headers = head.headers.iter();
            anyhow::Ok(Reply {
                status: head.status.as_u16(),
                headers: headers
                    .map(|(name, it)| (name.to_string(), text(it.as_bytes())))
                    .collect(),
                body: text(&body.collect().await?.to_bytes()),
            })
        };
        // The connection ends when the sender is dropped, and its errors reach the reply.
        tokio::join!(reply, connection).0
    };
    timeout(TIMEOUT, exchange).await.context("no reply within 30 s")?
}
