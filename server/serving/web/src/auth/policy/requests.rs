//! Authorization checks for HTTP requests, shared by masters and agents.

use http::header::{ORIGIN, REFERER, USER_AGENT};
use http::{Extensions, HeaderMap, Method, Request, StatusCode};
use wire::{certificates, consumers, directory, members, routes};

use super::{Action, Caller, Forbidden, Role};
use crate::operator::transport::Rejection;

impl Caller {
    /// Returns the caller that the authentication middleware attached to the request.
    ///
    /// A request that has no caller is unrestricted. An internal request made on a client's behalf must therefore copy
    /// the caller from the client's request.
    pub fn of(extensions: &Extensions) -> Self {
        extensions.get::<Self>().cloned().unwrap_or_default()
    }

    /// Keeps the role `balancer` to its few routes, on every port. Its token lies on the most exposed machines.
    pub(crate) fn check_balancer(&self, method: &Method, path: &str) -> Result<(), Forbidden> {
        let is_below =
            |folder: &str| path.strip_prefix(folder).is_some_and(|rest| rest.starts_with('/'));
        let is_needed = path == certificates::STORE_PATH
            || if method.is_safe() {
                [routes::ROUTES_PATH, directory::PATH, members::PATH, "/ekiden/v1/whoami"]
                    .contains(&path)
            } else {
                is_below(routes::BALANCERS_PATH) || is_below(consumers::PATH)
            };
        match self.name().filter(|_| self.role() == Some(&Role::Balancer) && !is_needed) {
            Some(name) => Err(Forbidden::OnlyABalancer(name.to_owned())),
            None => Ok(()),
        }
    }

    /// Checks the `get_endpoints` ACL. `path` must be the canonical path, even if the request used an alias.
    pub fn check_endpoint(&self, path: &str) -> Result<(), Forbidden> {
        self.check(Action::GetEndpoint, Some(path))
    }

    /// Authorizes a request for `/logging/toggle`. Without a query string, the request only reads the log level.
    pub fn check_toggle<B>(&self, request: &Request<B>) -> Result<(), Forbidden> {
        self.check_endpoint("/logging/toggle")?;
        if request.uri().query().is_none_or(str::is_empty) {
            return Ok(());
        }
        // This GET changes state, but the CSRF guard lets it through because the guard treats every GET as a read. So
        // reject requests from web pages here.
        if request.method().is_safe() && may_come_from_a_page(request.headers()) {
            return Err(Forbidden::ToggleFromPage);
        }
        self.check(Action::SetLogLevel, None)
    }
}

fn may_come_from_a_page(headers: &HeaderMap) -> bool {
    if let Some(site) = headers.get("sec-fetch-site") {
        return site != "none";
    }
    // Browsers omit `Sec-Fetch-Site` over plain HTTP, and a page can suppress `Origin` and `Referer`, so also check the
    // user agent.
    headers.contains_key(ORIGIN)
        || headers.contains_key(REFERER)
        || headers.get(USER_AGENT).is_some_and(|agent| agent.as_bytes().starts_with(b"Mozilla/"))
}

impl From<Forbidden> for Rejection {
    fn from(forbidden: Forbidden) -> Self {
        Self::new(StatusCode::FORBIDDEN, forbidden.to_string())
    }
}
