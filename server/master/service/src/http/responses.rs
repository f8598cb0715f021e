//! Response bodies and statuses shared by several endpoints.

use axum::http::header::{self, HeaderValue};
use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse as _, Response};
use driver::Busy;

use super::super::Shared;
pub(super) use web::json;
pub(super) use web::query::Query;

/// Plain text, the format of errors in Mesos.
pub(super) fn text(status: StatusCode, text: impl Into<String>) -> Response {
    (status, text.into()).into_response()
}

/// Returns 404 with a JSON body.
pub(super) fn unknown(path: &str) -> Response {
    let body = serde_json::json!({ "message": format!("there is no endpoint {path}") });
    (StatusCode::NOT_FOUND, axum::Json(body)).into_response()
}

/// Returns 405 with the message that Mesos sends.
pub(super) fn method_not_allowed(expected: &'static str, received: &Method) -> Response {
    let list = expected.replace(", ", "', '");
    let message = format!(
        "405 Method Not Allowed. Expecting one of {{ '{list}' }}, but received '{received}'."
    );
    let mut response = text(StatusCode::METHOD_NOT_ALLOWED, message);
    response.headers_mut().insert(header::ALLOW, HeaderValue::from_static(expected));
    response
}

/// Rejects a request that the core has not accepted.
pub(super) fn unavailable(busy: Busy) -> Response {
    let message = match busy {
        Busy::Full => "Too many calls are waiting",
        Busy::Stopped => "No leader elected",
    };
    text(StatusCode::SERVICE_UNAVAILABLE, message)
}

/// Where to find the leading master.
pub(super) enum Leader {
    /// There is currently no leader.
    None,
    /// This process leads but has not finished recovery.
    Recovering,
    /// Another process leads, at `host:port`.
    Elsewhere(String),
}

/// Returns the current leader according to the election.
pub(super) fn leader(shared: &Shared) -> Leader {
    let content = shared.leader.borrow().clone();
    let info = content
        .and_then(|content| serde_json::from_slice::<proto::mesos::v1::MasterInfo>(&content).ok());
    match info {
        None => Leader::None,
        Some(info) if info.pid() == shared.config.pid() && shared.is_suspended() => Leader::None,
        Some(info) if info.pid() == shared.config.pid() => Leader::Recovering,
        Some(info) => {
            let address = info.address.as_ref().and_then(|address| address.ip.clone());
            let host = info.hostname.clone().or(address).unwrap_or_default();
            Leader::Elsewhere(format!("{host}:{}", info.port))
        }
    }
}

/// Builds the response that a non-leader gives to a request that only the leader can serve.
pub(super) fn not_leading(shared: &Shared, path_and_query: &str) -> Response {
    match leader(shared) {
        Leader::None => text(StatusCode::SERVICE_UNAVAILABLE, "No leader elected"),
        Leader::Recovering => {
            text(StatusCode::SERVICE_UNAVAILABLE, "Master has not finished recovery")
        }
        Leader::Elsewhere(authority) => redirect(&format!("//{authority}{path_and_query}")),
    }
}

/// Returns a 307 redirect to a scheme-relative URL.
pub(super) fn redirect(location: &str) -> Response {
    let Ok(location) = HeaderValue::try_from(location) else {
        return text(StatusCode::SERVICE_UNAVAILABLE, "No leader elected");
    };
    let mut response = StatusCode::TEMPORARY_REDIRECT.into_response();
    response.headers_mut().insert(header::LOCATION, location);
    response
}
