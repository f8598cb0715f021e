//! Editing of app definitions, as a form or as JSON.
//!
//! The JSON text is authoritative. [`Form`] reads it and writes back only the changed values. This preserves the text's
//! formatting and any JSON members that have no form field. All functions here are pure; rendering is left to the
//! pages.
#![forbid(unsafe_code)]

pub mod arguments;
mod compare;
mod constraints;
pub mod dotenv;
mod fields;
mod files;
mod fix;
mod form;
pub mod job;
pub mod json;
mod limits;
mod lists;
mod masking;
mod network;
mod permissions;
mod problem;
mod secrets;
mod summary;
mod template;
#[cfg(test)]
mod tests;
mod unknown;
mod update;
mod volumes;

pub use compare::{Change, changes};
pub use fields::{Field, Kind, MAX_INSTANCES};
pub use files::without_files;
pub use fix::fixed;
pub use form::{Form, Place};
pub use lists::{Column, List};
pub use masking::masked;
pub use problem::Problem;
pub use summary::{Summary, summary};
pub use template::template;
pub use unknown::{Unknown, dropped, unknown};
pub use update::{Update, is_other_app, update};
