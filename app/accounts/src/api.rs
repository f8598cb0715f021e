//! Loads the data of the pages.

use console_data::accounts::{User, UserLookup};
use console_data::{ListQuery, Page};
use kit::api::Pending;
use kit::backend::BackendFuture;
#[cfg(feature = "hydrate")]
use wire::accounts::CONSOLE_PATH;

/// The accounts that the current user may see.
pub trait AccountsBackend: Send + Sync + 'static {
    fn users(&self, query: ListQuery) -> BackendFuture<'_, Page<User>>;
    fn user(&self, name: String) -> BackendFuture<'_, UserLookup>;
}

pub(crate) fn users(query: ListQuery) -> Pending<Page<User>> {
    #[cfg(feature = "hydrate")]
    return kit::api::fetch::json(format!("{CONSOLE_PATH}?{}", query.to_query("")));
    #[cfg(not(feature = "hydrate"))]
    kit::api::ask::<dyn AccountsBackend, _, _>(move |backend| backend.users(query))
}

pub(crate) fn user(name: String) -> Pending<UserLookup> {
    #[cfg(feature = "hydrate")]
    return kit::api::fetch::json(format!("{CONSOLE_PATH}/{}", console_data::escape(&name)));
    #[cfg(not(feature = "hydrate"))]
    kit::api::ask::<dyn AccountsBackend, _, _>(move |backend| backend.user(name))
}
