//! The requests of Marathon's own health and readiness checks, and their results.

use std::time::Duration;

use serde::{Deserialize, Serialize};

/// Unique id of a probe.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ProbeId(pub u64);

/// A probe to send to a task.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProbeRequest {
    /// Id of the probe.
    pub id: ProbeId,
    /// What to send.
    pub action: ProbeAction,
    /// Agent's hostname or the container's address.
    pub host: String,
    /// The port.
    pub port: u16,
    /// How long to wait for the response.
    pub timeout: Duration,
}

/// What a probe sends to a task.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum ProbeAction {
    /// A GET request; redirects are not followed, certificates are not verified.
    Http {
        /// HTTP or HTTPS.
        scheme: Scheme,
        /// Path of the request, beginning with `/`.
        path: String,
        /// Whether the response body is needed.
        wants_body: bool,
    },
    /// A TCP connection.
    Tcp,
}

/// The result of a probe.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    /// The connection was accepted.
    Connected,
    /// An HTTP response.
    Responded(ProbeResponse),
    /// No response, with the cause.
    Failed(String),
}

/// The response to an HTTP probe.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProbeResponse {
    /// HTTP status.
    pub status: u16,
    /// The reason phrase, such as `Service Unavailable`.
    pub reason: String,
    /// The response's media type; empty if it has none.
    pub content_type: String,
    /// The body, if it was requested.
    pub body: String,
}

/// Plain HTTP or HTTP over TLS.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Scheme {
    /// `http`.
    Http,
    /// `https`; certificates are not verified.
    Https,
}

impl Scheme {
    /// The values of `protocol` and `scheme` in a definition.
    pub const PROTOCOLS: [&'static str; 2] = ["HTTP", "HTTPS"];

    /// Parses a `protocol` or `scheme` value, ignoring case. Anything other than `HTTPS` means plain HTTP.
    pub fn from_protocol(name: Option<&str>) -> Self {
        let is_https = name.is_some_and(|name| name.eq_ignore_ascii_case("HTTPS"));
        if is_https { Self::Https } else { Self::Http }
    }

    /// The scheme in URLs.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Http => "http",
            Self::Https => "https",
        }
    }
}
