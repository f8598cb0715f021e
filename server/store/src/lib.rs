//! History in SQL: tasks that ended, versions of apps, and deployments.
//!
//! One [`Writer`] owns the file and takes records from a bounded queue. Everybody else uses a [`History`]: it records
//! without ever blocking, and reads through separate connections that cannot write.
//!
//! Invariants: recording never blocks, whatever happens to the file or the disk. Records that cannot be stored are
//! skipped, counted and reported in [`Status`]. Storing the same record twice gives one row. Losing the file loses no
//! running work, so a damaged one is set aside and a new one is created.
#![forbid(unsafe_code)]

mod export;
mod file;
mod insert;
mod prune;
mod read;
mod record;
mod writer;

pub use export::{Bookmark, Export};
pub use read::{DeploymentFilter, Page, PageQuery, ReadError, TaskFilter, VersionFilter};
pub use record::{Caller, DeploymentRecord, Outcome, Record, TaskRecord, VersionRecord};
pub use writer::{History, Settings, Status, Writer, open};

#[cfg(test)]
mod tests;
