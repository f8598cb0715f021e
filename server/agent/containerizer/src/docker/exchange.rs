//! Raw HTTP requests to the engine, for responses that must be read verbatim, incrementally, or as an unbounded stream.

use std::time::Duration;

use bytes::Bytes;
use http::{Method, Request, Response, StatusCode, header};
use http_body_util::BodyExt;
use net::client;
use serde::Deserialize;
use tokio::net::UnixStream;

use super::version::ApiVersion;
use super::{Docker, chain};
use crate::Error;

/// A complete request, or the reason why it could not be built.
type BuiltRequest = Result<Request<Bytes>, http::Error>;

impl Docker {
    /// Sends one request on its own connection and passes the response to `read`. The response must begin within
    /// `header_timeout`.
    pub(super) async fn exchange<T, F>(
        &self,
        operation: &str,
        header_timeout: Duration,
        request: BuiltRequest,
        read: impl FnOnce(Response<client::Body>) -> F,
    ) -> Result<T, Error>
    where
        F: Future<Output = Result<T, Error>>,
    {
        let unreachable = |error: &dyn std::error::Error| self.unreachable(operation, chain(error));
        let mut request = request.map_err(|error| Error::Malformed {
            operation: operation.to_owned(),
            message: error.to_string(),
        })?;
        self.config.names.redirect(request.uri_mut());
        let host = header::HeaderValue::from_static("docker");
        request.headers_mut().insert(header::HOST, host);
        let connected = UnixStream::connect(&self.config.socket).await;
        let stream = connected.map_err(|error| unreachable(&error))?;
        let answered =
            tokio::time::timeout(header_timeout, client::exchange(stream, request)).await;
        let response = answered
            .map_err(|_| self.timed_out(operation, header_timeout))?
            .map_err(|error| unreachable(&error))?;
        read(response).await
    }

    /// Sends one request and returns the whole response, which must arrive within `limit`.
    pub(super) async fn collect(
        &self,
        operation: &str,
        limit: Duration,
        request: BuiltRequest,
    ) -> Result<(StatusCode, Bytes), Error> {
        let read = async |response: Response<client::Body>| {
            let status = response.status();
            let body = response.into_body().collect().await;
            let body = body.map_err(|error| self.unreachable(operation, chain(&error)))?;
            Ok((status, body.to_bytes()))
        };
        let answered =
            tokio::time::timeout(limit, self.exchange(operation, limit, request, read)).await;
        answered.map_err(|_| self.timed_out(operation, limit))?
    }

    /// Like [`Self::collect`], but with the negotiated API version.
    pub(super) async fn send_versioned(
        &self,
        operation: &str,
        method: Method,
        path: &str,
        body: Bytes,
    ) -> Result<(StatusCode, Bytes), Error> {
        let limit = self.config.call_timeout;
        let version = self.api(operation, limit).await?;
        self.collect(operation, limit, request(version, method, path, body)).await
    }

    /// The body of a successful response.
    pub(super) async fn accepted(
        &self,
        operation: &str,
        response: Response<client::Body>,
    ) -> Result<client::Body, Error> {
        let (status, body) = (response.status(), response.into_body());
        if status.is_success() {
            return Ok(body);
        }
        let body =
            body.collect().await.map_err(|error| self.unreachable(operation, chain(&error)))?;
        Err(self.refused(operation, status, &body.to_bytes()))
    }

    /// Builds the error for a refused request. The error includes the engine's message.
    pub(super) fn refused(&self, operation: &str, status: StatusCode, body: &[u8]) -> Error {
        let (status, message) = (status.as_u16(), error_message(body));
        self.handle_version_error(status, &message);
        Error::Refused { operation: operation.to_owned(), status, message }
    }
}

/// Builds a request whose body is JSON or empty.
pub(super) fn request(
    version: ApiVersion,
    method: Method,
    path: &str,
    body: Bytes,
) -> BuiltRequest {
    Request::builder()
        .method(method)
        .uri(format!("/v{version}{path}"))
        .header(header::CONTENT_TYPE, "application/json")
        .body(body)
}

/// The engine's response when it refuses a request.
#[derive(Debug, Deserialize)]
struct ErrorBody {
    message: String,
}

/// Extracts the engine's message from the body of a refusal.
pub(super) fn error_message(body: &[u8]) -> String {
    let refusal = serde_json::from_slice::<ErrorBody>(body);
    refusal
        .map_or_else(|_| String::from_utf8_lossy(body).trim().to_owned(), |parsed| parsed.message)
}

/// Percent-encodes a value for a URL's query string.
pub(super) fn encoded(text: &str) -> String {
    percent_encoding::utf8_percent_encode(text, UNRESERVED).to_string()
}

const UNRESERVED: &percent_encoding::AsciiSet =
    &percent_encoding::NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

#[cfg(test)]
mod tests {
    #[test]
    fn names_are_percent_encoded_in_queries() {
        assert_eq!(super::encoded("127.0.0.1:5000/a b&c"), "127.0.0.1%3A5000%2Fa%20b%26c");
    }
}
