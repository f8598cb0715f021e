//! Refusals, in the JSON that Marathon, Metronome and Chronos have in common.

use axum::Json;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use jobs_core::Refusal;
use run_spec::InvalidDefinition;
use web::query::NotBoolean;
use wire::marathon::ErrorBody;

pub(crate) type Result<T> = std::result::Result<T, Error>;

/// Why a request has failed.
#[derive(Debug)]
pub enum Error {
    Refused(Refusal),
    Invalid(InvalidDefinition),
    Other(StatusCode, ErrorBody),
}

impl Error {
    pub(crate) fn new(status: StatusCode, message: String) -> Self {
        Self::Other(status, ErrorBody { message, ..ErrorBody::default() })
    }

    /// The same, with the members named as the client knows them.
    pub(crate) fn renamed(self, rename: impl Fn(InvalidDefinition) -> InvalidDefinition) -> Self {
        if let Self::Invalid(it) = self { Self::Invalid(rename(it)) } else { self }
    }

    /// The status and the body of the answer.
    pub fn into_parts(self) -> (StatusCode, ErrorBody) {
        let status = |number| StatusCode::from_u16(number).unwrap_or(StatusCode::BAD_REQUEST);
        match self {
            Self::Refused(it) => Self::new(status(it.status()), it.to_string()).into_parts(),
            Self::Invalid(it) => (status(it.status()), it.body()),
            Self::Other(status, body) => (status, body),
        }
    }
}

impl IntoResponse for Error {
    fn into_response(self) -> Response {
        let (status, body) = self.into_parts();
        (status, Json(body)).into_response()
    }
}

impl From<Refusal> for Error {
    fn from(refusal: Refusal) -> Self {
        match refusal.path() {
            Some(path) => InvalidDefinition::rule(path, refusal.to_string()).into(),
            None => Self::Refused(refusal),
        }
    }
}

impl From<InvalidDefinition> for Error {
    fn from(invalid: InvalidDefinition) -> Self {
        Self::Invalid(invalid)
    }
}

impl From<NotBoolean> for Error {
    fn from(error: NotBoolean) -> Self {
        Self::new(StatusCode::UNPROCESSABLE_ENTITY, error.to_string())
    }
}
