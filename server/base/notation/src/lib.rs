//! How Mesos writes addresses and durations, in flags and in the environment.
//!
//! This is a crate without dependencies, so that `libmesos` can read them too.
#![forbid(unsafe_code)]

pub mod address;
pub mod duration;
