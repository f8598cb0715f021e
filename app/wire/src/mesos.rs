//! The JSON of the original Mesos endpoints.

pub mod v0;
