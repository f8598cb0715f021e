//! Validates requests before any state changes. The error messages match those of Mesos.
//!
//! Source: apache/mesos: src/master/validation.cpp, src/common/validation.cpp.

mod call;
mod executor;
mod framework;
mod group;
mod task;

pub use call::{InvalidCall, call};
pub(crate) use executor::{InvalidExecutor, RunBy};
pub(crate) use framework::MAX_BYTES;
pub use framework::{InvalidFramework, framework};
pub(crate) use group::{ValidGroup, group};
pub(crate) use task::{InvalidTask, MAX_PAYLOAD, ValidTask, task};
