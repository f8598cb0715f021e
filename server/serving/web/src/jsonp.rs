//! JSON responses. JSONP is supported for pages whose only way to load cross-origin data is as a script.

use axum::http::header::{CONTENT_TYPE, HeaderValue};
use axum::http::{Response as HttpResponse, StatusCode};
use axum::response::{IntoResponse as _, Response};
use serde::Serialize;
use tracing::error;

use super::query::Query;

/// Returns `body` as JSON, wrapped in a function call if the `jsonp` parameter names a callback.
pub fn json(query: &Query, body: &impl Serialize) -> Response {
    let json = match serde_json::to_vec(body) {
        Ok(json) => json,
        Err(error) => {
            error!("could not serialize a response: {error}");
            let problem = "the response could not be serialized";
            return (StatusCode::INTERNAL_SERVER_ERROR, problem).into_response();
        }
    };
    match function(query) {
        Ok(None) => typed("application/json", json),
        Ok(Some(function)) => {
            typed("text/javascript", [function.as_bytes(), b"(", &json, b");"].concat())
        }
        Err(refusal) => refusal.into_response(),
    }
}

/// The JSONP callback name from the query, if any.
pub(super) fn function(query: &Query) -> Result<Option<&str>, (StatusCode, &'static str)> {
    match query.get("jsonp") {
        Some(text) if !is_function_name(text) => {
            Err((StatusCode::BAD_REQUEST, "'jsonp' is not the name of a function"))
        }
        function => Ok(function),
    }
}

fn typed(content_type: &'static str, body: Vec<u8>) -> Response {
    let mut response = HttpResponse::new(body.into());
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(content_type));
    response
}

/// Whether `text` only names a function, such as `angular.callbacks._0`, and contains no other code.
fn is_function_name(text: &str) -> bool {
    let is_allowed =
        |c: char| c.is_ascii_alphanumeric() || matches!(c, '_' | '.' | '$' | '[' | ']');
    (1..=128).contains(&text.len()) && text.chars().all(is_allowed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_callback_must_be_a_plain_function_name() {
        assert!(is_function_name("angular.callbacks._0") && is_function_name("a[0]"));
        for bad in ["", "alert(1)//", "a;b", "a b", "<script>"] {
            assert!(!is_function_name(bad), "{bad}");
        }
    }
}
