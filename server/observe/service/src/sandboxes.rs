//! Proxies sandbox requests to agents, so that browsers never need direct access to an agent.
//!
//! `browse`, `search`, `lines` and `download` take the same parameters and give the same responses on an agent (`/files/…`) and
//! on a master (`/ui/api/v1/agents/{id}/files/…`). The same client therefore works for the cluster console, which calls
//! agents, and for the application console, which calls the master; only the base URL differs.
//!
//! To read part of a file, we send a range request to `download`, because the text returned by `read` does not preserve
//! byte offsets.

mod master;

use std::time::Duration;

use axum::body::Body;
use axum::http::header::{
    ACCEPT_RANGES, CONTENT_DISPOSITION, CONTENT_LENGTH, CONTENT_RANGE, CONTENT_TYPE, HeaderName,
    IF_RANGE, RANGE,
};
use axum::http::{HeaderMap, HeaderValue, Request, StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use console_data::{
    ConsoleError, FileEntry, FilePart, Found, ListQuery, Page, PartQuery, SearchQuery, escape,
    query_pairs_with,
};
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::Incoming;
use net::client::{self, Pool};
use net::tls::{Role, with_causes};
use serde::de::DeserializeOwned;
use web::auth::Login;
use web::files::LinesRequest;

pub use self::master::MasterFiles;

/// How long an agent may take to start responding.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);
/// Largest JSON answer that is accepted, in bytes.
const MAX_BODY: usize = 16 << 20;
/// Minimum number of bytes requested from an agent: the maximum length of a UTF-8 character.
const MIN_READ: u64 = 4;
/// Headers that are forwarded during a download: from the client's request to the agent, and from the agent's response
/// to the client.
const FORWARDED_REQUEST_HEADERS: [HeaderName; 2] = [RANGE, IF_RANGE];
const FORWARDED_RESPONSE_HEADERS: [HeaderName; 3] = [CONTENT_LENGTH, CONTENT_RANGE, ACCEPT_RANGES];

/// A request for a download.
#[derive(Debug, Clone)]
pub struct DownloadRequest {
    /// Id of the agent.
    pub agent: String,
    /// Path of the file on the agent.
    pub path: String,
    /// If the requested range starts at or beyond the end of the file, how many seconds to wait for the file to grow.
    /// See the agent's `/files/download` endpoint.
    wait: u64,
    /// Whether the range counts in all that a task has written to this stream, however its files were rotated.
    is_stream: bool,
    /// Headers that select the requested range.
    headers: HeaderMap,
}

impl DownloadRequest {
    /// Reads a download request.
    pub fn of(agent: String, query: &str, headers: &HeaderMap) -> Self {
        let value = |name: &str| {
            query_pairs_with(query, web::files::names::shown).find(|(key, _)| key == name)
        };
        let wait = value("wait").and_then(|(_, text)| text.parse().ok()).unwrap_or(0);
        let path = value("path").map(|(_, path)| path).unwrap_or_default();
        let is_stream = value("stream").is_some_and(|(_, text)| text == "true");
        Self {
            agent,
            path,
            wait,
            is_stream,
            headers: select_headers(headers, FORWARDED_REQUEST_HEADERS),
        }
    }
}

/// HTTP client for the sandboxes of agents.
#[derive(Debug, Clone)]
pub struct AgentHttp {
    client: Pool,
    login: Login,
}

impl Default for AgentHttp {
    fn default() -> Self {
        Self::for_role(Role::Agent)
    }
}

impl AgentHttp {
    /// A client with its own connections, to servers whose TLS certificates have the given role.
    pub fn for_role(role: Role) -> Self {
        Self { client: client::pool(role, Duration::from_secs(2)), login: Login::None }
    }

    /// Sends these credentials with every request.
    pub fn with_login(self, login: Login) -> Self {
        Self { login, ..self }
    }

    /// Entries of a folder; `base` is the URL up to `/browse`.
    pub async fn browse(&self, base: &str, path: &str) -> Result<Vec<FileEntry>, ConsoleError> {
        self.json(&format!("{base}/browse?path={}", escape(path))).await
    }

    /// One page of a folder, as the agent makes it.
    pub async fn list(
        &self,
        base: &str,
        path: &str,
        query: &ListQuery,
    ) -> Result<Page<FileEntry>, ConsoleError> {
        let (path, query) = (escape(path), query.to_query(""));
        self.json(&format!("{base}/list?path={path}&{query}")).await
    }

    /// Reads part of a file. The part is fetched as raw bytes, so that offsets in the returned text match offsets in
    /// the file.
    pub async fn read(&self, base: &str, query: &PartQuery) -> Result<FilePart, ConsoleError> {
        let length = query.length.clamp(MIN_READ, PartQuery::MAX_LENGTH);
        let begin = u64::try_from(query.offset).ok();
        let range = match begin {
            Some(begin) => format!("bytes={begin}-{}", begin.saturating_add(length - 1)),
            None => format!("bytes=-{length}"),
        };
        let address = format!("{base}/download?path={}&wait={}", escape(&query.path), query.wait);
        let headers = HeaderMap::from_iter([(RANGE, header(&range)?)]);
        let response = self.send(&address, headers).await?;
        let (first, size) = content_range(&response).ok_or_else(|| {
            unavailable(format!(
                "{address} answered {} without a valid Content-Range header",
                response.status()
            ))
        })?;
        let Some(first) = first else {
            return Ok(FilePart::of(begin.unwrap_or(size), &[], size));
        };
        if query.length == 0 {
            return Ok(FilePart::of(begin.unwrap_or(size), &[], size));
        }
        let body = body_of(response).await?;
        Ok(FilePart::of(first, &body, size))
    }

    /// Searches a file. Returns the nearest match, or the offset at which to continue searching.
    pub async fn search(&self, base: &str, query: &SearchQuery) -> Result<Found, ConsoleError> {
        let (path, text) = (escape(&query.path), escape(&query.text));
        let (offset, is_backward) = (query.offset, query.is_backward);
        let parameters = format!("path={path}&text={text}&offset={offset}&back={is_backward}");
        self.json(&format!("{base}/search?{parameters}")).await
    }

    /// Reads the output of several sandboxes in order of time.
    pub async fn lines(
        &self,
        base: &str,
        request: &LinesRequest,
    ) -> Result<logs::Answer, ConsoleError> {
        let query = format!("?{}", request.to_query());
        self.json(&format!("{base}/lines{query}")).await.map_err(|error| match error {
            // People read the reason, and the query has kilobytes.
            ConsoleError::Unavailable { reason } => unavailable(reason.replace(&query, "")),
            error => error,
        })
    }

    /// Streams a file to the client.
    pub async fn download(
        &self,
        base: &str,
        request: &DownloadRequest,
    ) -> Result<Response, ConsoleError> {
        let stream = if request.is_stream { "&stream=true" } else { "" };
        let address =
            format!("{base}/download?path={}&wait={}{stream}", escape(&request.path), request.wait);
        let upstream = self.send(&address, request.headers.clone()).await?;
        let status = upstream.status();
        let forwarded = select_headers(upstream.headers(), FORWARDED_RESPONSE_HEADERS);
        let mut response = (status, forwarded, Body::new(upstream.into_body())).into_response();
        let name = request.path.rsplit('/').next().unwrap_or_default();
        let headers = response.headers_mut();
        // Never let a browser render the file in this origin, whatever it contains.
        headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/octet-stream"));
        let disposition = format!("attachment; filename*=UTF-8''{}", escape(name));
        headers.insert(CONTENT_DISPOSITION, header(&disposition)?);
        Ok(response)
    }

    /// Fetches JSON with GET.
    pub async fn json<T: DeserializeOwned>(&self, address: &str) -> Result<T, ConsoleError> {
        let response = self.get(address).await?;
        let body = body_of(response).await?;
        serde_json::from_slice(&body)
            .map_err(|error| unavailable(format!("unexpected reply from {address}: {error}")))
    }

    async fn get(&self, address: &str) -> Result<Response<Incoming>, ConsoleError> {
        self.send(address, HeaderMap::new()).await
    }

    /// Sends a request. A 416 response (the range starts beyond the end of the file) is not treated as an error.
    async fn send(
        &self,
        address: &str,
        headers: HeaderMap,
    ) -> Result<Response<Incoming>, ConsoleError> {
        let refused =
            |error: &dyn std::fmt::Display| unavailable(format!("cannot reach {address}: {error}"));
        let uri: Uri = address.parse().map_err(|error| refused(&error))?;
        let mut request =
            Request::get(uri).body(Full::default()).map_err(|error| refused(&error))?;
        request.headers_mut().extend(headers);
        let request = self.login.sign(request);
        let response = tokio::time::timeout(RESPONSE_TIMEOUT, self.client.request(request)).await;
        let response = response
            .map_err(|_| refused(&"the request timed out"))?
            .map_err(|error| refused(&with_causes(&error)))?;
        let status = response.status();
        if status.is_success() || status == StatusCode::RANGE_NOT_SATISFIABLE {
            return Ok(response);
        }
        let message = String::from_utf8_lossy(&body_of(response).await?).into_owned();
        // If the server is a master, the error body is already a serialized `ConsoleError`.
        Err(serde_json::from_str(&message).unwrap_or_else(|_| match status {
            StatusCode::NOT_FOUND => {
                ConsoleError::NotFound { what: message.trim_end_matches(" not found").to_owned() }
            }
            status if status.is_client_error() => ConsoleError::Refused { message },
            status => unavailable(format!("{address} answered {status}: {message}")),
        }))
    }
}

/// Copies the headers with these names.
fn select_headers<const N: usize>(headers: &HeaderMap, names: [HeaderName; N]) -> HeaderMap {
    let known = names.into_iter().filter_map(|name| {
        let value = headers.get(&name)?.clone();
        Some((name, value))
    });
    known.collect()
}

fn header(text: &str) -> Result<HeaderValue, ConsoleError> {
    HeaderValue::from_str(text)
        .map_err(|error| ConsoleError::Refused { message: format!("`{text}`: {error}") })
}

/// Offset of the response's first byte (if any), and the size of the file.
fn content_range(response: &Response<Incoming>) -> Option<(Option<u64>, u64)> {
    parse_content_range(response.headers().get(CONTENT_RANGE)?.to_str().ok()?)
}

fn parse_content_range(text: &str) -> Option<(Option<u64>, u64)> {
    let (range, size) = text.strip_prefix("bytes ")?.split_once('/')?;
    let first = match range {
        "*" => None,
        range => Some(range.split_once('-')?.0.parse().ok()?),
    };
    Some((first, size.parse().ok()?))
}

fn unavailable(reason: String) -> ConsoleError {
    ConsoleError::Unavailable { reason }
}

async fn body_of(response: Response<Incoming>) -> Result<Bytes, ConsoleError> {
    let body = Limited::new(response.into_body(), MAX_BODY).collect().await;
    body.map(http_body_util::Collected::to_bytes)
        .map_err(|error| unavailable(format!("the response was truncated: {error}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn content_range_headers_are_parsed() {
        assert_eq!(parse_content_range("bytes 5-9/100"), Some((Some(5), 100)));
        assert_eq!(parse_content_range("bytes */100"), Some((None, 100)));
        for other in ["", "bytes", "bytes 5-9/*", "lines 1-2/3", "bytes x-9/100"] {
            assert_eq!(parse_content_range(other), None, "{other}");
        }
    }

    #[test]
    fn a_name_that_is_not_utf8_is_passed_on_as_listings_show_it() {
        let request = DownloadRequest::of("S1".to_owned(), "path=/a/%C8%D5.txt", &HeaderMap::new());
        assert_eq!(request.path, "/a/\u{fffd}C8\u{fffd}D5.txt");
    }

    #[test]
    fn a_download_forwards_only_the_range_headers() {
        let mut headers = HeaderMap::new();
        headers.insert(RANGE, HeaderValue::from_static("bytes=0-1"));
        headers.insert("cookie", HeaderValue::from_static("theme=dark"));
        let request = DownloadRequest::of("S1".to_owned(), "path=%2Fa&wait=3", &headers);
        assert_eq!((request.path.as_str(), request.wait), ("/a", 3));
        assert_eq!(request.headers.len(), 1);
        assert_eq!(DownloadRequest::of("S1".to_owned(), "wait=x", &HeaderMap::new()).wait, 0);
    }
}
