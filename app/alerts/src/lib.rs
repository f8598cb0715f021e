//! The Alerts page of the application console, with its mutes and receivers.
//!
//! **Invariant.** No page is given the stored address or secret of a receiver. What is typed into their inputs is only
//! in the body of a `POST`, and in the answer to it.
#![forbid(unsafe_code)]
#![recursion_limit = "512"]

mod case;
mod clock;
mod dialog;
mod fields;
mod form;
pub mod i18n;
mod mutes;
mod page;
mod receiver_form;
mod receivers;
mod table;

pub use form::Form;
pub use page::alerts_page;
pub use receiver_form::returned_form;
