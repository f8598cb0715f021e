//! The JSON error of the routes under `/ekiden/v1`.

use axum::Json;
use axum::extract::rejection::JsonRejection;
use axum::response::{IntoResponse, Response};
use coordination::ClusterError;
use http::StatusCode;

use crate::auth::policy::Forbidden;

/// The error response for a request that was not carried out.
#[derive(Debug)]
pub struct ApiError {
    pub status: StatusCode,
    pub message: String,
}

impl ApiError {
    pub fn new(status: StatusCode, message: impl ToString) -> Self {
        Self { status, message: message.to_string() }
    }
}

impl IntoResponse for ApiError {
    fn into_response(self) -> Response {
        (self.status, Json(serde_json::json!({ "message": self.message }))).into_response()
    }
}

impl From<ClusterError> for ApiError {
    fn from(error: ClusterError) -> Self {
        match error {
            ClusterError::Refused(message) => Self { status: StatusCode::CONFLICT, message },
            ClusterError::Unavailable(message) => {
                Self { status: StatusCode::SERVICE_UNAVAILABLE, message }
            }
        }
    }
}

impl From<Forbidden> for ApiError {
    fn from(forbidden: Forbidden) -> Self {
        Self { status: StatusCode::FORBIDDEN, message: forbidden.to_string() }
    }
}

impl From<JsonRejection> for ApiError {
    fn from(rejection: JsonRejection) -> Self {
        Self { status: rejection.status(), message: rejection.body_text() }
    }
}
