//! The data of the users' pages. The [`Registrar`] decides who may see what.

use std::cmp::Ordering;
use std::future::ready;
use std::sync::Arc;

use account_pages::api::AccountsBackend;
use axum::extract::{Path, Request, State};
use axum::response::Response;
use axum::routing::get;
use axum::{Router, middleware};
use console_data::accounts::{Problem, User, UserLookup};
use console_data::{ListQuery, Page};
use kit::backend::{BackendFuture, ConsoleError};
use web::auth::{Caller, Refusal, Registrar, Role};
use wire::accounts::CONSOLE_PATH;

use crate::lists::{Listed, page_of};
use crate::{Site, api, etag};

pub(super) fn routes() -> Router<Site> {
    Router::new()
        .route(CONSOLE_PATH, get(read))
        .route(&format!("{CONSOLE_PATH}/{{name}}"), get(read))
        .route_layer(middleware::from_fn(etag::tag))
}

/// The accounts as the sender of `request` may see them; `None` if the other console has them.
pub(super) fn backend(site: &Site, request: &Request) -> Option<Arc<dyn AccountsBackend>> {
    let registrar = site.config.registrar.clone()?;
    Some(Arc::new(Reader { registrar, caller: Caller::of(request.extensions()) }))
}

async fn read(site: State<Site>, name: Option<Path<String>>, request: Request) -> Response {
    let (backend, uri) = (backend(&site, &request), request.uri().clone());
    match (backend, name) {
        (Some(backend), Some(Path(name))) => api::reply(backend.user(name).await),
        (Some(backend), None) => api::reply(backend.users(api::list(uri.query(), "")).await),
        (None, _) => api::unknown(uri).await,
    }
}

struct Reader {
    registrar: Registrar,
    caller: Caller,
}

impl AccountsBackend for Reader {
    fn users(&self, query: ListQuery) -> BackendFuture<'_, Page<User>> {
        let users = self.registrar.list(&self.caller).map_err(refused);
        Box::pin(ready(users.map(|users| page_of(users, &query))))
    }

    fn user(&self, name: String) -> BackendFuture<'_, UserLookup> {
        Box::pin(ready(match self.registrar.show(&self.caller, &name) {
            Ok(user) => Ok(UserLookup { user: Some(user), is_only: self.registrar.count() == 1 }),
            Err(Refusal::Problem(Problem::NoUser(_))) => {
                Ok(UserLookup { user: None, is_only: false })
            }
            Err(refusal) => Err(refused(refusal)),
        }))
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
