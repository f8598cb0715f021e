//! API errors, with the same status codes and bodies as in the original Marathon.

use axum::Json;
use axum::http::{Method, StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use marathon_core::effect;
use marathon_core::run_spec;
use web::BodyError;
use web::query::NotBoolean;
use wire::marathon::{DeploymentRef, ErrorBody, ErrorDetails, RefusalCode};

use crate::AskError;

/// An error that is returned to the client as an HTTP response.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct ApiError {
    status: StatusCode,
    body: ErrorBody,
}

impl ApiError {
    pub(super) fn new(status: StatusCode, message: impl Into<String>) -> Self {
        Self { status, body: ErrorBody { message: message.into(), ..ErrorBody::default() } }
    }

    /// Puts `context` in front of the message.
    pub(super) fn context(mut self, context: &str) -> Self {
        self.body.message = format!("{context}: {}", self.body.message);
        self
    }

    fn coded(mut self, code: RefusalCode<'_>) -> Self {
        self.body.code = code.to_string();
        self
    }

    /// 400.
    pub(super) fn bad_request(message: impl Into<String>) -> Self {
        Self::new(StatusCode::BAD_REQUEST, message)
    }

    /// 422.
    pub(super) fn unprocessable(message: impl Into<String>) -> Self {
        Self::new(StatusCode::UNPROCESSABLE_ENTITY, message)
    }

    /// 502, for an agent that fails us.
    pub(super) fn bad_gateway(message: impl Into<String>) -> Self {
        Self::new(StatusCode::BAD_GATEWAY, message)
    }

    pub(super) const fn status(&self) -> StatusCode {
        self.status
    }

    /// 404 for a write request.
    pub(super) fn not_found(message: impl Into<String>) -> Self {
        Self::new(StatusCode::NOT_FOUND, message)
    }

    /// 404 for a read request. The response body includes an empty `details` list.
    pub(super) fn missing(message: impl Into<String>) -> Self {
        let mut error = Self::not_found(message);
        error.body.details = Some(ErrorDetails::Violations(Vec::new()));
        error
    }

    /// 404 for reading an app that does not exist.
    pub(super) fn missing_app(id: impl std::fmt::Display) -> Self {
        Self::missing(format!("App '{id}' does not exist"))
    }

    /// 404 for a task that does not exist.
    pub(super) fn missing_task(id: &str) -> Self {
        Self::missing(format!("Task '{id}' does not exist"))
    }

    /// An error whose message is the status code's reason phrase, as used for 405 and 415.
    pub(super) fn plain(status: StatusCode) -> Self {
        Self::new(status, status.canonical_reason().unwrap_or("Error"))
    }

    /// 405.
    pub(super) fn method_not_allowed() -> Self {
        Self::plain(StatusCode::METHOD_NOT_ALLOWED)
    }

    /// 501: the original supports this and Ekiden does not yet.
    pub(super) fn not_implemented(method: &Method, uri: &Uri) -> Self {
        let message = format!("{method} {} is not supported yet", uri.path());
        Self::new(StatusCode::NOT_IMPLEMENTED, message)
    }

    /// 404 for a path that is unknown to both Ekiden and the original Marathon.
    pub(super) fn unknown_uri(uri: &Uri) -> Self {
        Self::not_found(format!("URI not found: {}", uri.path()))
    }

    /// 503 while no Marathon is the leader.
    pub(super) fn not_leading() -> Self {
        Self::new(StatusCode::SERVICE_UNAVAILABLE, "Could not determine the current leader")
    }
}

impl IntoResponse for ApiError {
    fn into_response(self) -> Response {
        (self.status, Json(self.body)).into_response()
    }
}

impl From<ApiError> for jobs_service::Error {
    fn from(error: ApiError) -> Self {
        Self::Other(error.status, error.body)
    }
}

impl From<jobs_service::Error> for ApiError {
    fn from(error: jobs_service::Error) -> Self {
        let (status, body) = error.into_parts();
        Self { status, body }
    }
}

impl From<BodyError> for ApiError {
    fn from(error: BodyError) -> Self {
        Self::new(error.status(), error.to_string())
    }
}

impl From<NotBoolean> for ApiError {
    fn from(error: NotBoolean) -> Self {
        Self::unprocessable(error.to_string())
    }
}

impl From<run_spec::InvalidDefinition> for ApiError {
    fn from(refusal: run_spec::InvalidDefinition) -> Self {
        let status =
            StatusCode::from_u16(refusal.status()).unwrap_or(StatusCode::UNPROCESSABLE_ENTITY);
        Self { status, body: refusal.body() }
    }
}

impl From<AskError> for ApiError {
    fn from(error: AskError) -> Self {
        match error {
            AskError::NotLeading => Self::not_leading(),
            AskError::LeadershipLost => {
                Self::new(StatusCode::SERVICE_UNAVAILABLE, error.to_string())
            }
        }
    }
}

impl From<effect::Refusal> for ApiError {
    fn from(refusal: effect::Refusal) -> Self {
        use content_core::Refusal as S;
        use effect::{CopyRefusal as C, Refusal as R, VolumeRefusal as V};
        use marathon_core::domains::DomainRefusal as D;
        let (message, validation_message) = (refusal.to_string(), refusal.message());
        match refusal {
            R::Copy(C::NoVolumes(_) | C::SameHost(_) | C::SnapshotUnknown(_) | C::NeedsApp) => {
                Self::unprocessable(message)
            }
            R::AppExists(id) => {
                Self::new(StatusCode::CONFLICT, message).coded(RefusalCode::AppExists(id.as_str()))
            }
            R::OtherKind(_)
            | R::Content(S::InUse(..))
            | R::Domain(D::Taken(..) | D::Declared(..) | D::Alias(..))
            | R::Port(_)
            | R::Sleep(_)
            | R::Copy(_)
            | R::Job(_)
            | R::Outdated(_)
            | R::ProjectChanged(_)
            | R::GroupCreated(_)
            | R::NothingToPromote(_)
            | R::SecretInUse(..)
            | R::SecretOfJob(..)
            | R::Volume(
                V::Held(_)
                | V::Mounted(..)
                | V::Exists(..)
                | V::Unplaced(_)
                | V::Named(_)
                | V::NotRenamed(..)
                | V::RollbackLeavesPath(..)
                | V::MachineInUse(..)
                | V::MachinesUnknown
                | V::Stopping
                | V::NothingToAccept
                | V::Deleting
                | V::NoVacancy(_),
            )
            | R::DocumentChanged(_) => Self::new(StatusCode::CONFLICT, message),
            R::AppUnknown(_)
            | R::NotQueued(_)
            | R::GroupUnknown(_)
            | R::ChangeUnknown(_)
            | R::Domain(D::Unknown(_))
            | R::Content(S::Unknown(_) | S::NotPushed(_))
            | R::Volume(V::Unknown(_)) => Self::not_found(message),
            R::TaskUnknown(_) | R::DeploymentUnknown(_) => Self::missing(message),
            R::Locked(deployments) => {
                let mut error = Self::new(StatusCode::CONFLICT, message);
                let reference =
                    |id: marathon_core::DeploymentId| DeploymentRef { id: id.to_string() };
                error.body.deployments = Some(deployments.into_iter().map(reference).collect());
                error
            }
            R::TooManyDeployments(_) | R::Forbidden(_) => Self::new(StatusCode::FORBIDDEN, message),
            R::GroupVersionUnknown(..)
            | R::TooManyDocuments(_)
            | R::OnEveryAgent(..)
            | R::OutOfBounds(_)
            | R::NoRoster(_)
            | R::Domain(D::Invalid(_))
            | R::Content(S::TooManyNames | S::Missing(..) | S::NoImage(_) | S::NoTree(_))
            | R::Volume(
                V::NotOwn(..)
                | V::NotTied(_)
                | V::HostPath(..)
                | V::NoMachine(_)
                | V::Unsuitable(..)
                | V::Strategy(..),
            ) => Self::unprocessable(message),
            R::TooDeep(_) => run_spec::InvalidDefinition::rule("/id", validation_message).into(),
            R::Role(..) => run_spec::InvalidDefinition::rule("/role", validation_message).into(),
            R::SecretUnknown(..) => {
                run_spec::InvalidDefinition::rule("/secrets", validation_message).into()
            }
            R::SecondWriter(_) => {
                run_spec::InvalidDefinition::rule("/instances", validation_message).into()
            }
            R::TooManyInstances(_) | R::SingleInstance(_) => {
                run_spec::InvalidDefinition::rule("/scaleBy", validation_message).into()
            }
            R::GroupExists(_)
            | R::GroupIsApp(_)
            | R::BelowApp(_)
            | R::Volume(
                V::Changed(_)
                | V::OneInstance(..)
                | V::NotLent(..)
                | V::Unnamed(_)
                | V::Shadowed(..)
                | V::NoSuchName(..)
                | V::Apart(_)
                | V::Mixed(..)
                | V::Lent(..)
                | V::NameTaken(..),
            )
            | R::CyclicDependencies(_)
            | R::ServicePortsExhausted { .. }
            | R::TooLarge { .. }
            | R::TooManyKills { .. } => {
                run_spec::InvalidDefinition::rule("/", validation_message).into()
            }
        }
    }
}
