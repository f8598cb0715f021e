//! Why the accounts were not read or changed.

use console_data::accounts::Problem;
use http::StatusCode;

use super::policy::Forbidden;
use super::{Denied, failure};
use crate::ApiError;

#[derive(Debug)]
pub enum Refusal {
    /// The request itself is at fault.
    Problem(Problem),
    /// The caller's rights or the state of the cluster are.
    Other(ApiError),
}

impl From<Problem> for Refusal {
    fn from(problem: Problem) -> Self {
        Self::Problem(problem)
    }
}

impl From<ApiError> for Refusal {
    fn from(error: ApiError) -> Self {
        Self::Other(error)
    }
}

impl From<Denied> for Refusal {
    fn from(denied: Denied) -> Self {
        Self::Other(denied.into())
    }
}

impl From<Forbidden> for Refusal {
    fn from(forbidden: Forbidden) -> Self {
        Self::Other(forbidden.into())
    }
}

impl From<Refusal> for ApiError {
    fn from(refusal: Refusal) -> Self {
        match refusal {
            Refusal::Problem(problem) => failure(status(&problem), problem.to_string()),
            Refusal::Other(error) => error,
        }
    }
}

fn status(problem: &Problem) -> StatusCode {
    match problem {
        Problem::Name(_)
        | Problem::Label(_)
        | Problem::PasswordLength
        | Problem::NoOldPassword
        | Problem::Role(_)
        | Problem::NeedlessGroups
        | Problem::Group(_)
        | Problem::GroupCount
        | Problem::Validity => StatusCode::UNPROCESSABLE_ENTITY,
        Problem::WrongOldPassword => StatusCode::FORBIDDEN,
        Problem::NoUser(_) | Problem::NoToken { .. } => StatusCode::NOT_FOUND,
        Problem::UserExists(_)
        | Problem::TooManyUsers
        | Problem::FirstIsNoOperator
        | Problem::DemotesLastOperator(_)
        | Problem::RemovesLastOperator(_)
        | Problem::TokenExists { .. }
        | Problem::TooManyTokens => StatusCode::CONFLICT,
    }
}
