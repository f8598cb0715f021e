//! Content negotiation: chooses the response format from the `Accept` header.

use axum::http::header::{self, HeaderMap};
use net::media;

/// Whether `Accept` lists plain text and does not prefer JSON.
///
/// Compat: `*/*` or no `Accept` at all means JSON.
pub(super) fn wants_text(headers: &HeaderMap) -> bool {
    let (mut text, mut json) = (0.0, 0.0);
    for (kind, weight) in accepted(headers) {
        match kind.as_str() {
            "text/plain" => text = weight,
            "application/json" | "application/*" | "*/*" if weight > json => json = weight,
            _ => {}
        }
    }
    text > 0.0 && text >= json
}

/// Whether `Accept` lists `kind`.
pub(super) fn names(headers: &HeaderMap, kind: &str) -> bool {
    accepted(headers).any(|(accepted, weight)| accepted == kind && weight > 0.0)
}

/// Whether the client accepts any media type.
pub(super) fn accepts_all(headers: &HeaderMap) -> bool {
    !headers.contains_key(header::ACCEPT) || names(headers, "*/*")
}

fn accepted(headers: &HeaderMap) -> impl Iterator<Item = (String, f32)> {
    media::listed(headers, header::ACCEPT).map(|(kind, weight)| (kind.to_ascii_lowercase(), weight))
}

#[cfg(test)]
mod tests {
    use axum::http::HeaderValue;

    use super::*;

    #[test]
    fn text_is_sent_only_when_asked_for() {
        let wants = |accept: &'static str| {
            wants_text(&HeaderMap::from_iter([(header::ACCEPT, HeaderValue::from_static(accept))]))
        };
        assert!(wants("text/plain") && wants("text/plain, */*;q=0.1"));
        assert!(!wants("*/*") && !wants("application/json") && !wants("text/plain;q=0.1, */*"));
        assert!(!wants_text(&HeaderMap::new()));
    }
}
