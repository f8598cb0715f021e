//! The Domains page: every domain with the legs of its requests, and the forms that add one and give it HTTPS.
//!
//! **Invariant.** A private key is only in the input into which it is put, and in the body of a `POST`.
#![forbid(unsafe_code)]
#![recursion_limit = "512"]

mod add;
mod dialog;
mod fields;
mod form;
pub mod i18n;
mod page;
mod requests;
mod route;
mod settings;
mod table;
mod way;

pub use form::Form;
pub use page::domains_page;
