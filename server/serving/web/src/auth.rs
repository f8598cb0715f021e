//! Authentication and authorization.
//!
//! Each port's [`Gate`] attaches a [`Caller`] to every request that it admits. Masters check credentials against their
//! replica of the [`Accounts`]; agents ask the leading master to check them. [`Login`] holds the credentials that a
//! client sends.

mod accounts;
mod agents;
mod credentials;
mod delegation;
mod exposure;
mod gate;
mod login;
mod overview;
mod passwords;
mod perimeter;
pub mod policy;
mod proof;
mod realms;
mod records;
mod refusal;
mod registrar;
mod revocation;
mod revoked;
mod schedulers;
mod sessions;
mod side_port;
pub mod task_sessions;
#[cfg(test)]
mod tests;
mod throttle;
pub mod users;

use http::StatusCode;

pub use self::accounts::{Accounts, OPERATOR_TOKEN_FILE, Stored};
pub use self::agents::{CHECK_PATH, MasterCheck, Notice, Notices, WANTS_NOTICES, check_route};
pub(crate) use self::credentials::Presented;
pub use self::credentials::{Credential, Credentials, Redacted};
pub use self::exposure::Exposure;
pub(crate) use self::gate::identify;
pub use self::gate::{Denied, Gate, Source};
pub use self::login::Login;
pub use self::overview::{EndingToken, ending_tokens, teams};
pub use self::perimeter::{OpenNetwork, Perimeter, Sender, Trust};
pub use self::policy::{Acls, Caller, Identity, Role};
pub(crate) use self::realms::is_below_endpoint;
pub use self::realms::{REPOSITORIES, Rules, Service, is_administration};
pub use self::records::stored_accounts;
pub use self::refusal::Refusal;
pub use self::registrar::Registrar;
pub use self::revocation::{HeedsRevocation, Revocation};
pub(crate) use self::revoked::Revoked;
pub use self::revoked::revoked_route;
pub use self::schedulers::{Challenge, SchedulerCheck};
pub use self::sessions::routes as session_routes;
pub use self::side_port::SidePort;
pub use self::users::routes as user_routes;
use crate::ApiError;

fn failure(status: StatusCode, message: impl Into<String>) -> ApiError {
    ApiError { status, message: message.into() }
}
