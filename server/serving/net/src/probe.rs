//! Sends one HTTP, HTTPS or TCP request to a task, for Marathon's health checks and the agent's checks.
//!
//! The caller evaluates the response. As in Mesos and Marathon,
//! certificates are not verified, because the purpose is to test a task's availability, not its identity.

mod tls;

use std::time::Duration;

use bytes::Bytes;
use host::address::authority;
use http::header;
use http_body_util::BodyExt as _;
use model::probe::{Outcome, ProbeAction, ProbeId, ProbeRequest, ProbeResponse, Scheme};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;

use crate::{client, media};

/// How much of a response body is kept for the readiness results, in bytes.
const BODY_LIMIT: usize = 16 * 1_024;

/// Sends a probe of one of Marathon's own checks, within its time limit.
pub async fn run_probe(request: ProbeRequest) -> (ProbeId, Outcome) {
    let outcome = tokio::time::timeout(request.timeout, send_probe(&request)).await;
    (
        request.id,
        outcome.unwrap_or_else(|_elapsed| Outcome::Failed(timeout_message(request.timeout))),
    )
}

fn timeout_message(timeout: Duration) -> String {
    format!("no answer within {} s", timeout.as_secs_f64())
}

async fn send_probe(request: &ProbeRequest) -> Outcome {
    let stream = match TcpStream::connect((request.host.as_str(), request.port)).await {
        Ok(stream) => stream,
        Err(error) => {
            return Outcome::Failed(format!(
                "no connection to {}:{}: {error}",
                request.host, request.port
            ));
        }
    };
    let ProbeAction::Http { scheme, path, wants_body } = &request.action else {
        return Outcome::Connected;
    };
    let http_request = HttpRequest {
        is_tls: *scheme == Scheme::Https,
        host: &request.host,
        port: request.port,
        path,
        body_limit: if *wants_body { BODY_LIMIT } else { 0 },
    };
    match http_request.send(stream).await {
        Ok(response) => Outcome::Responded(ProbeResponse {
            status: response.status,
            reason: response.reason,
            content_type: response.content_type,
            body: response.body,
        }),
        Err(error) => Outcome::Failed(error.to_string()),
    }
}

/// Why a request got no answer.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("`{host}` is not a valid host name for TLS")]
    Name { host: String },
    #[error("could not open a TLS connection: {0}")]
    Tls(#[source] std::io::Error),
    #[error("cannot request `{path}`: {source}")]
    Request { path: String, source: http::Error },
    #[error("no HTTP answer: {0}")]
    Http(#[from] hyper::Error),
}

/// A GET request.
#[derive(Debug, Clone, Copy)]
pub struct HttpRequest<'a> {
    /// Whether to use TLS.
    pub is_tls: bool,
    /// For the `Host` header and for TLS.
    pub host: &'a str,
    /// For the `Host` header.
    pub port: u16,
    /// The request path, starting with `/`.
    pub path: &'a str,
    /// Maximum number of response body bytes to read.
    pub body_limit: usize,
}

/// The answer to an [`HttpRequest`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HttpResponse {
    pub status: u16,
    /// Reason phrase of the status.
    pub reason: String,
    /// Media type; empty if there is none.
    pub content_type: String,
    /// Where a redirect points.
    pub location: Option<String>,
    pub body: String,
}

impl HttpRequest<'_> {
    /// Sends the request over an open connection and reads the answer.
    pub async fn send(self, stream: TcpStream) -> Result<HttpResponse, Error> {
        if !self.is_tls {
            return self.exchange(stream).await;
        }
        let stream = tls::connect(self.host, stream).await?;
        self.exchange(stream).await
    }

    async fn exchange<S>(self, stream: S) -> Result<HttpResponse, Error>
    where
        S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
    {
        let request = http::Request::get(self.path)
            .header(header::HOST, authority(self.host, self.port))
            .header(header::USER_AGENT, "ekiden")
            .header(header::CONNECTION, "close")
            .body(Bytes::new())
            .map_err(|source| Error::Request { path: self.path.to_owned(), source })?;
        self.read(client::exchange(stream, request).await?).await
    }

    async fn read(self, response: http::Response<client::Body>) -> Result<HttpResponse, Error> {
        let status = response.status();
        let text = |name| {
            let value = response.headers().get(name);
            value.and_then(|value| value.to_str().ok()).map(str::to_owned)
        };
        let content_type = media::content_type(response.headers()).unwrap_or_default().to_owned();
        let location = text(header::LOCATION);
        let mut body = Vec::new();
        let mut frames = response.into_body();
        while body.len() < self.body_limit {
            let Some(frame) = frames.frame().await else { break };
            if let Ok(data) = frame?.into_data() {
                let free_bytes = self.body_limit - body.len();
                body.extend_from_slice(&data[..data.len().min(free_bytes)]);
            }
        }
        Ok(HttpResponse {
            status: status.as_u16(),
            reason: status.canonical_reason().unwrap_or_default().to_owned(),
            content_type,
            location,
            body: String::from_utf8_lossy(&body).into_owned(),
        })
    }
}

#[cfg(test)]
mod tests;
