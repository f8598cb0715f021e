//! Authentication and authorization.
//!
//! Each port's [`Gate`] attaches a [`Caller`] to every request that it admits. Masters check credentials against their
//! replica of the [`Accounts`]; agents ask the leading master to check them. [`Login`] holds the credentials that a
//! client sends.

mod accounts;
mod agents;
mod credentials;
mod exposure;
mod gate;
mod login;
mod passwords;
pub(crate) mod policy;
mod realms;
mod records;
mod sessions;
#[cfg(test)]
mod tests;
mod throttle;
pub(crate) mod users;

use http::StatusCode;

pub(crate) use self::accounts::{Accounts, OPERATOR_TOKEN_FILE};
pub(crate) use self::agents::{
    CHECK_PATH, MasterCheck, Notice, Notices, WANTS_NOTICES, check_route,
};
pub(crate) use self::credentials::{Credential, Credentials, Redacted};
pub(crate) use self::exposure::Exposure;
pub(crate) use self::gate::{Gate, Source, identify};
pub(crate) use self::login::Login;
pub(crate) use self::policy::{Acls, Caller, Identity, Role};
pub(crate) use self::realms::{Rules, Service, is_below_endpoint};
pub(crate) use self::sessions::routes as session_routes;
pub(crate) use self::users::routes as user_routes;
use crate::web::ApiError;

fn failure(status: StatusCode, message: impl Into<String>) -> ApiError {
    ApiError { status, message: message.into() }
}
