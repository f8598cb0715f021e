//! The pure cores of watching: what needs attention, what is sent about it, and how many instances a load needs.
//!
//! They read what the leaders publish. No other core knows this crate, so its failure stops no deployment.
#![forbid(unsafe_code)]

pub mod alerts;
pub mod attention;
pub mod places;
pub mod scaling;
pub mod task_rows;
