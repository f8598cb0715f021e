//! Editing of app definitions, as a form or as JSON.
//!
//! The JSON text is authoritative. [`Form`] reads it and writes back only what was changed, so that members without a
//! form field and the layout of the text are preserved. Everything here is pure; the pages only render it.

mod compare;
mod constraints;
mod fields;
mod form;
mod lists;
mod network;
mod problem;
mod summary;
mod template;
#[cfg(test)]
mod tests;
mod update;

pub use compare::{Change, Line, changes, lines};
pub use fields::{Field, Kind};
pub use form::{Form, Place};
pub use lists::{Column, List};
pub use problem::Problem;
pub use summary::{Summary, summary};
pub use template::template;
pub use update::{Update, is_other_app, update};
