//! One-off HTTP requests to a master. Each uses a new connection, so a connect error means that nothing was sent.

use std::io;

use bytes::Bytes;
use http::header::{CONNECTION, CONTENT_TYPE, HOST, HeaderValue};
use http::{Method, Request, Response, StatusCode};
use http_body_util::{BodyExt as _, Full};
use hyper::body::Incoming;
use hyper_util::rt::TokioIo;

use crate::tls::{Stream, with_causes};

/// Sends `request`, and returns when the head of the response has arrived.
pub async fn send(stream: Stream, mut request: Request<Bytes>) -> io::Result<Response<Incoming>> {
    // Put the master's IP address in `Host`. A master rejects unknown host names, but always accepts an IP address.
    let address = HeaderValue::try_from(stream.peer.to_string()).map_err(io::Error::other)?;
    request.headers_mut().entry(HOST).or_insert(address);
    request.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
    let handshake = hyper::client::conn::http1::handshake(TokioIo::new(stream));
    let (mut sender, connection) = handshake.await.map_err(io::Error::other)?;
    // The task ends when the response has been read or dropped.
    tokio::spawn(connection);
    sender
        .send_request(request.map(Full::new))
        .await
        .map_err(|error| io::Error::other(with_causes(&error)))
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
