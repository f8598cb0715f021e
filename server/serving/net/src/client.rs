//! The HTTP client for our own ports, for the programs beside us and for tasks.
//!
//! [`exchange`] sends one request on a connection that the caller has opened, so a connect error means that nothing was
//! sent. A [`Pool`] keeps connections to masters or agents open.

use std::error::Error;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use host::tasks;
use http::header::{CONNECTION, CONTENT_TYPE, HOST, HeaderValue};
use http::{Method, Request, Response, StatusCode};
use http_body_util::{BodyExt as _, Full};
use hyper::body::{Frame, Incoming, SizeHint};
use hyper::upgrade::Upgraded;
use hyper_util::client::legacy::Client;
use hyper_util::rt::{TokioExecutor, TokioIo};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_util::task::AbortOnDropHandle;

use crate::tls::{Connector, Role, Stream, with_causes};

/// A client that keeps its connections open.
pub type Pool = Client<Connector, Full<Bytes>>;

/// Creates a pool of connections to servers whose certificates grant at least `role`.
pub fn pool(role: Role, connect_timeout: Duration) -> Pool {
    Client::builder(TokioExecutor::new()).build(Connector { role, timeout: connect_timeout })
}

/// The body of a request.
pub trait Upload:
    hyper::body::Body<Data = Bytes, Error: Error + Send + Sync> + Send + 'static
{
}

impl<B: hyper::body::Body<Data = Bytes, Error: Error + Send + Sync> + Send + 'static> Upload for B {}

/// The body of a response. Dropping it closes the connection.
#[derive(Debug)]
pub struct Body {
    frames: Incoming,
    _connection: AbortOnDropHandle<hyper::Result<()>>,
}

impl hyper::body::Body for Body {
    type Data = Bytes;
    type Error = hyper::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<hyper::Result<Frame<Bytes>>>> {
        Pin::new(&mut self.frames).poll_frame(context)
    }

    fn is_end_stream(&self) -> bool {
        self.frames.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.frames.size_hint()
    }
}

/// Sends `request` as it is, and returns when the head of the response has arrived.
pub async fn exchange(
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    request: Request<Bytes>,
) -> hyper::Result<Response<Body>> {
    start(stream, request.map(Full::new)).await
}

/// Like [`exchange`], for a body that may go on while the response arrives.
pub async fn start(
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    request: Request<impl Upload>,
) -> hyper::Result<Response<Body>> {
    let (mut sender, connection) =
        hyper::client::conn::http1::handshake(TokioIo::new(stream)).await?;
    let connection = tasks::owned(connection.with_upgrades());
    let response = sender.send_request(request).await?;
    Ok(response.map(|frames| Body { frames, _connection: connection }))
}

/// Takes over the connection of a response with status 101.
pub async fn upgrade(mut response: Response<Body>) -> hyper::Result<Upgraded> {
    // The response has to outlive the wait, because it keeps the connection.
    hyper::upgrade::on(&mut response).await
}

/// Sends `request` to a master or an agent, and returns when the head of the response has arrived.
pub async fn send(stream: Stream, request: Request<Bytes>) -> io::Result<Response<Body>> {
    send_streamed(stream, request.map(Full::new)).await
}

/// Like [`send`], for a body that may go on while the response arrives.
pub async fn send_streamed(
    stream: Stream,
    mut request: Request<impl Upload>,
) -> io::Result<Response<Body>> {
    // Put the master's IP address in `Host`. A master rejects unknown host names, but always accepts an IP address.
    let address = HeaderValue::try_from(stream.peer.to_string()).map_err(io::Error::other)?;
    request.headers_mut().entry(HOST).or_insert(address);
    request.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
    start(stream, request).await.map_err(|error| io::Error::other(with_causes(&error)))
}

/// The sentence in an error of our own API, safe to print.
pub fn message(status: StatusCode, body: &[u8]) -> String {
    let json: serde_json::Value = serde_json::from_slice(body).unwrap_or_default();
    json["message"].as_str().map_or_else(
        || format!("the answer was {status}"),
        |message| host::text::inert(message).into_owned(),
    )
}

/// Sends a request whose body is JSON or empty, and returns the whole response.
pub async fn call(
    stream: Stream,
    method: Method,
    path: &str,
    json: Bytes,
) -> io::Result<(StatusCode, Bytes)> {
    let request = Request::builder()
        .method(method)
        .uri(path)
        .header(CONTENT_TYPE, "application/json")
        .body(json);
    let (head, body) = send(stream, request.map_err(io::Error::other)?).await?.into_parts();
    Ok((head.status, body.collect().await.map_err(io::Error::other)?.to_bytes()))
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, duplex};

    use super::*;

    #[tokio::test]
    async fn dropping_an_unfinished_response_closes_its_connection() {
        let (ours, mut server) = duplex(1_024);
        let serve = async {
            assert!(server.read(&mut [0; 1_024]).await.unwrap() > 0);
            server.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nhalf").await.unwrap();
        };
        let (response, ()) = tokio::join!(exchange(ours, Request::new(Bytes::new())), serve);
        let mut body = response.unwrap().into_body();
        assert_eq!(body.frame().await.unwrap().unwrap().into_data().unwrap(), "half");
        drop(body);
        assert_eq!(server.read(&mut [0]).await.unwrap(), 0);
    }
}
