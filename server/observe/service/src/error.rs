//! Converts between the errors of pages and those of the public API.

use axum::http::StatusCode;
use console_data::ConsoleError;
use web::ApiError;

/// The error as routes under `/ekiden/v1` answer it.
pub fn refusal(error: &ConsoleError) -> ApiError {
    let status = StatusCode::from_u16(error.status()).expect("each kind has a status of HTTP");
    ApiError { status, message: error.to_string() }
}

/// The reverse of [`refusal`].
pub fn console_error(ApiError { status, message }: ApiError) -> ConsoleError {
    match status {
        StatusCode::FORBIDDEN => ConsoleError::Forbidden { message },
        _ if status.is_server_error() => ConsoleError::Unavailable { reason: message },
        _ => ConsoleError::Refused { message },
    }
}
