//! The messages of the Mesos v1 APIs.

mod task_secrets;
pub mod v1;
