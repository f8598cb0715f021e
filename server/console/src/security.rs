//! Security headers for the consoles' responses.

use axum::http::HeaderValue;
use axum::http::header::{
    CACHE_CONTROL, CONTENT_SECURITY_POLICY, HeaderName, REFERRER_POLICY, X_CONTENT_TYPE_OPTIONS,
    X_FRAME_OPTIONS,
};
use axum::response::Response;

/// Content security policy of everything that is not a page.
const DENY_ALL_POLICY: &str = "default-src 'none'; frame-ancestors 'none'";

/// Adds the security headers to every console response; headers set by a handler are kept.
pub(super) async fn harden(mut response: Response) -> Response {
    let defaults: [(HeaderName, &str); 5] = [
        (X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (X_FRAME_OPTIONS, "DENY"),
        (REFERRER_POLICY, "same-origin"),
        (CONTENT_SECURITY_POLICY, DENY_ALL_POLICY),
        (CACHE_CONTROL, "no-store"),
    ];
    for (name, value) in defaults {
        response.headers_mut().entry(name).or_insert(HeaderValue::from_static(value));
    }
    response
}

/// Content security policy of a page: scripts need this page's nonce, and nothing is loaded from other origins.
///
/// `style` attributes are allowed because bar charts need them; `<style>` elements are not. The page may ask the other
/// `masters` whether they run, except at IPv6 addresses, which a policy cannot name.
pub(super) fn page_policy(nonce: &str, masters: &[String]) -> String {
    let masters = masters.iter().filter(|origin| !origin.contains('['));
    let masters: String = masters.flat_map(|origin| [" ", origin]).collect();
    format!(
        "default-src 'none'; script-src 'nonce-{nonce}' 'self' 'wasm-unsafe-eval'; style-src 'self'; \
         style-src-attr 'unsafe-inline'; img-src 'self' data:; font-src 'self'; connect-src 'self'{masters}; \
         form-action 'self'; base-uri 'none'; frame-ancestors 'none'"
    )
}

/// A fresh nonce: 128 random bits in hexadecimal.
pub(super) fn nonce() -> String {
    format!("{:032x}", rand::random::<u128>())
}
