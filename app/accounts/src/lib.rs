//! The pages of users, with their roles, passwords and tokens.
//!
//! They belong to the console whose server keeps the accounts: the cluster console, or that of a Marathon that runs alone.
#![forbid(unsafe_code)]
#![recursion_limit = "512"]
#![expect(unreachable_pub, reason = "the component macro generates `pub` items")]

mod dialog;
mod fields;
mod form;
pub mod i18n;
mod layout;
mod list;
mod tokens;
mod user;

pub use form::Form;
pub use list::UsersPage;
pub use tokens::new_token_page;
pub use user::{UserPage, user_url};
