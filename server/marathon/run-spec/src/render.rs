//! Converts definitions to the JSON types of the API. Records and partial updates go through the same conversion.

mod check;
mod definition;
mod health;
mod old_form;

pub(crate) use definition::posted;
pub use definition::{app, definition};
pub use health::health_check;
pub use old_form::{add_old_form, with_old_form};
