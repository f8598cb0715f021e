//! Request origins, and the CORS allow-list (`--access_control_allow_origin`).

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use axum::http::header::{HeaderMap, HeaderName, ORIGIN, REFERER};
use axum::http::uri::Authority;
use axum::http::{HeaderValue, Method};
use tower_http::cors::{AllowHeaders, AllowOrigin, CorsLayer};

/// How long a browser may cache the answer to a preflight, as in Marathon.
const PREFLIGHT_AGE: Duration = Duration::from_secs(86_400);

/// Scheme, host and port of a page.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Origin {
    pub(super) is_secure: bool,
    authority: Authority,
}

impl Origin {
    /// Extracts the origin from an HTTP or HTTPS URL. Returns `None` for other schemes and for `null`.
    pub(super) fn of(url: &str) -> Option<Self> {
        let (scheme, rest) = url.split_once("://")?;
        let is_secure = match scheme {
            "http" => false,
            "https" => true,
            _ => return None,
        };
        let authority = rest.split(['/', '?', '#']).next()?.to_ascii_lowercase().parse().ok()?;
        Some(Self { is_secure, authority })
    }

    pub(super) fn host(&self) -> &str {
        self.authority.host()
    }

    fn port_of(&self, authority: &Authority) -> u16 {
        authority.port_u16().unwrap_or(if self.is_secure { 443 } else { 80 })
    }

    /// Whether `authority` is the server that the page itself came from.
    pub(super) fn is_at(&self, authority: &Authority) -> bool {
        authority.host().eq_ignore_ascii_case(self.host())
            && self.port_of(authority) == self.port_of(&self.authority)
    }

    /// Whether the port is the scheme's default.
    pub(super) fn has_default_port(&self) -> bool {
        self.port_of(&self.authority) == if self.is_secure { 443 } else { 80 }
    }
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let scheme = if self.is_secure { "https" } else { "http" };
        write!(f, "{scheme}://{}", self.authority)
    }
}

/// The page that the request comes from, according to the browser.
pub(super) fn page(headers: &HeaderMap) -> Option<&str> {
    text(headers, &ORIGIN).or_else(|| text(headers, &REFERER))
}

/// A header's value as a string. A value that is not valid text becomes U+FFFD, which matches no host or origin.
pub(super) fn text<'a>(headers: &'a HeaderMap, name: &HeaderName) -> Option<&'a str> {
    headers.get(name).map(|value| value.to_str().unwrap_or("\u{fffd}"))
}

/// One entry of `--access_control_allow_origin`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum AllowedOrigin {
    /// `*`: every site may read.
    Any,
    /// One site, with read and write access.
    Exact(Box<str>),
}

impl FromStr for AllowedOrigin {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let text = text.trim();
        if text == "*" {
            return Ok(Self::Any);
        }
        let origin = Origin::of(text).map(|origin| origin.to_string());
        match origin.filter(|origin| text.trim_end_matches('/').eq_ignore_ascii_case(origin)) {
            Some(origin) => Ok(Self::Exact(origin.into())),
            None => Err(format!(
                "`{text}` is not an origin; origins look like `https://dashboard.example.com` or `http://10.0.0.5:3000`, and `*` stands for all origins"
            )),
        }
    }
}

impl fmt::Display for AllowedOrigin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Any => "*",
            Self::Exact(origin) => origin,
        })
    }
}

/// Builds the CORS layer for the allowed origins; `None` if the list is empty.
///
/// Compat: the preflight response lists only read-only methods, and echoes the requested headers.
pub(super) fn sharing(allowed: &[AllowedOrigin]) -> Option<CorsLayer> {
    let values = allowed.iter().filter_map(|origin| match origin {
        AllowedOrigin::Any => None,
        AllowedOrigin::Exact(origin) => HeaderValue::from_str(origin).ok(),
    });
    let origins = match allowed {
        [] => return None,
        _ if allowed.contains(&AllowedOrigin::Any) => AllowOrigin::any(),
        _ => AllowOrigin::list(values),
    };
    let layer = CorsLayer::new()
        .allow_origin(origins)
        .allow_methods([Method::GET, Method::HEAD, Method::OPTIONS])
        .allow_headers(AllowHeaders::mirror_request())
        .max_age(PREFLIGHT_AGE);
    Some(layer)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_origin_is_scheme_host_and_port() {
        let origin = |url| Origin::of(url).unwrap();
        assert_eq!(origin("http://Node1:8080/ui/?a=b"), origin("http://node1:8080"));
        assert!(origin("https://node1/x").is_at(&"node1:443".parse().unwrap()));
        assert!(origin("https://node1/x").is_at(&"node1".parse().unwrap()));
        assert!(!origin("http://node1:8080").is_at(&"node1:31000".parse().unwrap()));
        for invalid in ["null", "", "about:blank", "file:///etc/hosts", "\u{fffd}"] {
            assert_eq!(Origin::of(invalid), None, "{invalid}");
        }
    }

    #[test]
    fn an_allowed_origin_needs_a_scheme_and_no_path() {
        let parse = |text: &str| text.parse::<AllowedOrigin>().map(|origin| origin.to_string());
        assert_eq!(parse("https://A.example/").as_deref(), Ok("https://a.example"));
        assert_eq!(parse("*").as_deref(), Ok("*"));
        for invalid in ["a.example", "https://a.example/path", "ftp://a.example", ""] {
            assert!(parse(invalid).is_err(), "{invalid}");
        }
    }
}
