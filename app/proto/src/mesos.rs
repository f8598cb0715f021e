//! The messages of the Mesos v1 APIs, and of the drivers that came before them.

pub mod internal;
mod task_secrets;
pub mod v1;
