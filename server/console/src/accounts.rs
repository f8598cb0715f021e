//! The data of the users' pages. The [`Registrar`] decides who may see what.

use std::cmp::Ordering;
use std::sync::Arc;

use axum::http::request::Parts;
use console_data::accounts::{Problem, User, UserLookup, UserQuery, UsersQuery};
use console_data::{ConsoleError, Page};
use web::auth::{Caller, Refusal, Registrar, Role, is_administration};

use crate::ConsoleConfig;
use crate::lists::{Listed, page_of};
use crate::reads::Source;

/// The accounts, as one caller may see them.
pub(crate) struct Accounts {
    registrar: Registrar,
    caller: Caller,
}

impl Source for Accounts {
    /// `None` if the other console has the accounts.
    fn for_request(config: &ConsoleConfig, request: &Parts) -> Option<Arc<Self>> {
        // A page is also rendered for other spellings of its path, for which the stricter checks have not run.
        if !is_administration(&request.method, request.uri.path()) {
            return None;
        }
        let registrar = config.registrar.clone()?;
        Some(Arc::new(Self { registrar, caller: Caller::of(&request.extensions) }))
    }
}

impl Accounts {
    pub(crate) async fn users(&self, query: UsersQuery) -> Result<Page<User>, ConsoleError> {
        let users = self.registrar.list(&self.caller).map_err(refused)?;
        Ok(page_of(users, &query.list))
    }

    pub(crate) async fn user(&self, query: UserQuery) -> Result<UserLookup, ConsoleError> {
        match self.registrar.show(&self.caller, &query.name) {
            Ok(user) => Ok(UserLookup { user: Some(user), is_only: self.registrar.count() == 1 }),
            Err(Refusal::Problem(Problem::NoUser(_))) => {
                Ok(UserLookup { user: None, is_only: false })
            }
            Err(refusal) => Err(refused(refusal)),
        }
    }
}

fn refused(refusal: Refusal) -> ConsoleError {
    observe::console_error(refusal.into())
}

/// Users are always in the order of their names, and their role serves as the state.
impl Listed for User {
    const DEFAULT_COLUMN: &'static str = "";
    const STATES: &'static [&'static str] = &Role::NAMES;

    fn texts(&self) -> Vec<&str> {
        [&self.name]
            .into_iter()
            .chain(self.role.groups())
            .chain(&self.tokens)
            .map(String::as_str)
            .collect()
    }

    fn state(&self) -> &str {
        self.role.name()
    }

    fn compare(&self, _other: &Self, _column: &str) -> Ordering {
        Ordering::Equal
    }

    fn key(&self) -> &str {
        &self.name
    }
}
