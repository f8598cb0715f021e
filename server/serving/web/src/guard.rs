//! Filters requests to protect browser users from cross-site attacks.
//!
//! A browser can be made to send requests that its user does not know about, with or without credentials. So these
//! rules apply:
//! * Every request must use one of the server's own host names (`names.rs` explains why).
//! * A request that changes something must come from one of our own pages or from an allowed origin.
//! * Requests for JSONP scripts and event streams must at least come from a page inside the operator's network, because
//!   pages on other sites can read these responses without CORS permission.
//!
//! A reverse proxy may have rewritten the host name that the browser used. `X-Forwarded-Host` and `Sec-Fetch-Site` then
//! show the request's origin. Pages cannot forge either header: setting `X-Forwarded-Host` cross-site requires a
//! preflight, which is refused, and only the browser can set `Sec-Fetch-Site`.

use std::net::IpAddr;
use std::sync::Arc;

use axum::extract::{Request, State};
use axum::http::header::{self, HeaderMap, HeaderName};
use axum::http::uri::Authority;
use axum::http::{Method, StatusCode, Uri};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};
use host::cluster_secret::ClusterSecret;
use net::tls::Endpoint;

use super::listen::Encrypted;
use super::names::{AllowedHost, Machine, Names};
use super::origin::{self, AllowedOrigin, Origin, text};
use super::query::Query;
use super::relay;
use crate::auth::Gate;

const FORWARDED_HOST: HeaderName = HeaderName::from_static("x-forwarded-host");
const FORWARDED_PORT: HeaderName = HeaderName::from_static("x-forwarded-port");
pub(super) const FORWARDED_PROTO: HeaderName = HeaderName::from_static("x-forwarded-proto");
const SEC_FETCH_SITE: HeaderName = HeaderName::from_static("sec-fetch-site");

/// A server's access rules, including its accepted host names and allowed origins.
#[derive(Debug, Clone, Default)]
pub struct Access {
    names: Names,
    /// The key that other masters use to sign forwarded requests.
    masters_key: Option<Arc<ClusterSecret>>,
    pub(super) origins: Vec<AllowedOrigin>,
    pub(super) tls: Option<Arc<Endpoint>>,
    pub(super) gate: Option<Arc<Gate>>,
}

/// Why a request is rejected.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
enum Blocked {
    #[error(
        "this server does not know the name '{0}': use the server's IP address, or start the server with --allowed_hosts={0}"
    )]
    UnknownHost(String),
    #[error(
        "pages from {0} may not make this request; if that is a proxy in front of this server, add its name to --allowed_hosts; otherwise start the server with --access_control_allow_origin={0}"
    )]
    ForeignPage(String),
    #[error("this cross-site request is not allowed")]
    CrossSite,
    #[error("pages from other sites may not set proxy headers")]
    ForgedProxy,
    #[error("'jsonp' requests from a browser need a Referer header, and this one has none")]
    HiddenPage,
}

/// The category of a request, which determines the rules that apply.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Intent {
    /// A normal read. Browsers do not let pages on other sites read the response.
    Read,
    /// A request for an event stream. Unlike with a normal read, a page on another site may be able to read the
    /// response, or to hold the connection open for a long time.
    ExposedRead,
    /// A JSONP request. The response is a script, which any page can include.
    Script,
    Change,
}

impl Intent {
    fn of(method: &Method, uri: &Uri, headers: &HeaderMap) -> Self {
        if !matches!(*method, Method::GET | Method::HEAD | Method::OPTIONS)
            || headers.contains_key(header::UPGRADE)
        {
            return Self::Change;
        }
        if Query::of(uri).get("jsonp").is_some() {
            return Self::Script;
        }
        let wants_events = text(headers, &header::ACCEPT)
            .is_some_and(|accepted| accepted.contains("text/event-stream"));
        let is_stream = wants_events || uri.path().trim_end_matches('/').ends_with("/events");
        if is_stream { Self::ExposedRead } else { Self::Read }
    }
}

impl Access {
    /// The rules for a server that listens on `ip`.
    pub fn new(ip: IpAddr, allowed_hosts: Vec<AllowedHost>, origins: Vec<AllowedOrigin>) -> Self {
        Self { names: Names::new(&Machine::this(), ip, allowed_hosts), origins, ..Self::default() }
    }

    /// Sets the port's TLS endpoint; `None` means plain HTTP.
    pub fn with_tls(self, tls: Option<Arc<Endpoint>>) -> Self {
        Self { tls, ..self }
    }

    /// The rules for this request. Over TLS any host name is accepted: the browser has checked the name against our
    /// certificate, which rules out DNS rebinding.
    fn for_request(self: Arc<Self>, request: &Request) -> Arc<Self> {
        if request.extensions().get::<Encrypted>().is_some()
            && let Some(Ok(target)) =
                text(request.headers(), &header::HOST).map(str::parse::<Authority>)
            && !self.names.knows(target.host())
        {
            return Arc::new(Self::clone(&self).with_member(target.as_str()));
        }
        self
    }

    /// Makes the guard accept requests that another master has already checked and has signed with `key`.
    pub fn trusting(self, key: Arc<ClusterSecret>) -> Self {
        Self { masters_key: Some(key), ..self }
    }

    /// Makes `gate` check the credentials of all requests.
    pub fn behind(self, gate: Arc<Gate>) -> Self {
        Self { gate: Some(gate), ..self }
    }

    /// Adds the name of a member of the cluster, given as `HOST` or `HOST:PORT`.
    pub fn with_member(mut self, member: &str) -> Self {
        if let Ok(authority) = member.parse::<Authority>() {
            self.names.add(authority.host());
        }
        self
    }

    fn check(&self, method: &Method, uri: &Uri, headers: &HeaderMap) -> Result<(), Blocked> {
        if is_agent_link(headers) {
            return Ok(());
        }
        let host = text(headers, &header::HOST).filter(|host| !host.is_empty());
        let target = host.map(str::parse::<Authority>);
        match &target {
            Some(Ok(target)) if !self.names.knows(target.host()) => {
                return Err(Blocked::UnknownHost(target.host().to_owned()));
            }
            Some(Err(_)) => return Err(Blocked::UnknownHost(host.unwrap_or_default().to_owned())),
            Some(Ok(_)) | None => {}
        }
        if asks_to_set_proxy_headers(headers) {
            return Err(Blocked::ForgedProxy);
        }
        let intent = Intent::of(method, uri, headers);
        if intent == Intent::Read {
            return Ok(());
        }
        let Some(page) = origin::page(headers) else {
            return match text(headers, &SEC_FETCH_SITE) {
                Some("cross-site") => Err(Blocked::CrossSite),
                // Refuse a JSONP request from a browser if the origin is unknown. The request could come from any site:
                // a page can suppress the Referer header, and browsers send no `Sec-Fetch-Site` over plain HTTP.
                None if intent == Intent::Script && is_browser(headers) => Err(Blocked::HiddenPage),
                Some(_) | None => Ok(()),
            };
        };
        let origin = Origin::of(page).ok_or_else(|| Blocked::ForeignPage(page.to_owned()))?;
        let target = target.and_then(Result::ok);
        let is_permitted = match intent {
            Intent::Change => self.may_change(&origin, target.as_ref(), headers),
            Intent::Read | Intent::ExposedRead | Intent::Script => {
                self.may_read(&origin, target.as_ref())
            }
        };
        if is_permitted { Ok(()) } else { Err(Blocked::ForeignPage(origin.to_string())) }
    }

    fn may_read(&self, page: &Origin, target: Option<&Authority>) -> bool {
        self.is_allowed(page)
            || self.origins.contains(&AllowedOrigin::Any)
            || target.is_some_and(|target| target.host().eq_ignore_ascii_case(page.host()))
            || self.names.is_inside(page.host())
    }

    fn may_change(&self, page: &Origin, target: Option<&Authority>, headers: &HeaderMap) -> bool {
        let is_own = || {
            target.is_some_and(|target| page.is_at(target))
                || forwarded_host(headers).is_some_and(|target| page.is_at(&target))
                || text(headers, &SEC_FETCH_SITE) == Some("same-origin")
                // Some proxies forward neither the browser's `Host` header nor `Sec-Fetch-Site`. To support such
                // proxies, also accept a request from a page that uses the default port and a host name listed in
                // `--allowed_hosts`.
                || (page.has_default_port() && self.names.is_listed(page.host()))
        };
        // For an HTTPS request, distrust a page loaded over plain HTTP: anyone on the network could have forged it.
        let is_forgeable = self.tls.is_some() && !page.is_secure && forwarded(headers).0 == "https";
        self.is_allowed(page) || (self.names.knows(page.host()) && is_own() && !is_forgeable)
    }

    fn is_allowed(&self, page: &Origin) -> bool {
        self.origins.contains(&AllowedOrigin::Exact(page.to_string().into()))
    }
}

/// Whether the browser reports that the requesting page has the same host and port as the request's target.
pub(crate) fn is_same_origin(headers: &HeaderMap) -> bool {
    if let Some(site) = text(headers, &SEC_FETCH_SITE) {
        return site == "same-origin";
    }
    let target = forwarded_host(headers).or_else(|| text(headers, &header::HOST)?.parse().ok());
    origin::page(headers)
        .and_then(Origin::of)
        .zip(target)
        .is_some_and(|(page, target)| page.is_at(&target))
}

/// Whether this request comes from an agent that is opening its link. Such a request is accepted with any host name.
/// Web pages cannot forge it, because browsers can upgrade a connection only to WebSocket.
fn is_agent_link(headers: &HeaderMap) -> bool {
    text(headers, &header::UPGRADE)
        .is_some_and(|protocol| protocol.eq_ignore_ascii_case(proto::link::PROTOCOL))
}

/// Whether the client identifies itself as a browser.
fn is_browser(headers: &HeaderMap) -> bool {
    text(headers, &header::USER_AGENT).is_some_and(|agent| agent.starts_with("Mozilla/"))
}

/// Whether this CORS preflight asks for permission to send a header that only proxies may set.
fn asks_to_set_proxy_headers(headers: &HeaderMap) -> bool {
    text(headers, &header::ACCESS_CONTROL_REQUEST_HEADERS)
        .is_some_and(|names| names.to_ascii_lowercase().contains("x-forwarded-"))
}

/// The first value of a header to which each proxy appends its own value. The first value comes from the proxy nearest
/// the browser.
fn first<'a>(headers: &'a HeaderMap, name: &HeaderName) -> Option<&'a str> {
    let value = text(headers, name)?.split(',').next()?.trim();
    (!value.is_empty()).then_some(value)
}

/// The host and port that the browser used, if a proxy reports them.
fn forwarded_host(headers: &HeaderMap) -> Option<Authority> {
    let target: Authority = first(headers, &FORWARDED_HOST)?.parse().ok()?;
    match first(headers, &FORWARDED_PORT).and_then(|port| port.parse::<u16>().ok()) {
        Some(port) if target.port().is_none() => format!("{}:{port}", target.host()).parse().ok(),
        Some(_) | None => Some(target),
    }
}

/// The scheme and `host:port` that the browser used, even behind proxies.
pub fn forwarded(headers: &HeaderMap) -> (&'static str, &str) {
    let is_secure =
        first(headers, &FORWARDED_PROTO).is_some_and(|scheme| scheme.eq_ignore_ascii_case("https"));
    let host = first(headers, &FORWARDED_HOST).or_else(|| text(headers, &header::HOST));
    (if is_secure { "https" } else { "http" }, host.unwrap_or_default())
}

/// Middleware that rejects possible cross-site requests with 403.
pub(super) async fn admit(
    State(access): State<Arc<Access>>,
    mut request: Request,
    next: Next,
) -> Response {
    if access.masters_key.as_ref().is_some_and(|key| relay::accept(key, &mut request)) {
        return next.run(request).await;
    }
    let access = access.for_request(&request);
    match access.check(request.method(), request.uri(), request.headers()) {
        Ok(()) => next.run(request).await,
        Err(refusal) => refuse(request.headers(), &refusal),
    }
}

/// Builds the error response: plain text for browsers, and JSON in Marathon's `/v2` error format for programs.
fn refuse(headers: &HeaderMap, refusal: &Blocked) -> Response {
    let message = refusal.to_string();
    let is_page = text(headers, &header::ACCEPT).is_some_and(|kinds| kinds.contains("text/html"));
    if is_page {
        return (StatusCode::FORBIDDEN, message).into_response();
    }
    let body = serde_json::json!({ "message": message });
    (StatusCode::FORBIDDEN, axum::Json(body)).into_response()
}

#[cfg(test)]
mod tests;
