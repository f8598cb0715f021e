//! Puts failures into words for somebody who runs a framework, and knows neither HTTP nor the flags of `ekiden`.

use reqwest::StatusCode;
use serde_json::Value;

const TLS_VARIABLES: &str = "LIBPROCESS_SSL_ENABLED or EKIDEN_SSL_DIR";
const MAX_CHARACTERS: usize = 1_000;

/// The innermost cause, since the outer ones only repeat the request.
pub(crate) fn error(outer: &dyn std::error::Error) -> String {
    let reason = outer.source().map_or_else(|| outer.to_string(), error);
    // That is how the start of an answer in plain HTTP looks to TLS.
    if reason.contains("InvalidContentType") {
        return format!("it does not use TLS, but `https://`, {TLS_VARIABLES} asks for it");
    }
    reason
}

pub(crate) fn refusal(status: StatusCode, body: &[u8]) -> String {
    let json: Value = serde_json::from_slice(body).unwrap_or_default();
    let text = json["message"].as_str().map_or_else(|| String::from_utf8_lossy(body), Into::into);
    match text.trim() {
        "" => status.to_string(),
        text if text.contains("requires TLS") => format!("it requires TLS; set {TLS_VARIABLES}"),
        text => format!("{status}: {}", text.chars().take(MAX_CHARACTERS).collect::<String>()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_is_shown_without_its_json_and_without_advice_for_other_programs() {
        for (body, wanted) in [
            ("", "403 Forbidden"),
            ("not you\n", "403 Forbidden: not you"),
            (r#"{"message": "not you"}"#, "403 Forbidden: not you"),
            (
                "this port requires TLS; use https://",
                "it requires TLS; set LIBPROCESS_SSL_ENABLED or EKIDEN_SSL_DIR",
            ),
        ] {
            assert_eq!(refusal(StatusCode::FORBIDDEN, body.as_bytes()), wanted);
        }
    }
}
