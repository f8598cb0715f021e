//! The history database (SQLite): finished tasks, app versions, deployments, alerts, and the audit trail.
//!
//! One [`Writer`] owns the file and takes records from a bounded queue. All other code uses a [`History`], which
//! submits records without ever blocking, and uses separate read-only connections for reading.
//!
//! The series of use are larger and change faster, so they have a file of their own: [`Blocks`].
//!
//! Invariants:
//! * Recording never blocks, whatever happens to the file or the disk.
//! * Records that cannot be stored are skipped, counted and reported in [`Status`].
//! * Storing the same record twice results in one row.
//! * Running tasks do not depend on the file. It is therefore safe to rename a damaged file and start a new one.
#![forbid(unsafe_code)]

mod alerts;
mod audit;
mod blocks;
mod export;
mod file;
mod insert;
mod prune;
mod read;
mod record;
mod rows;
mod writer;

pub use alerts::AlertRecord;
pub use audit::{AuditFilter, AuditRecord};
pub use blocks::{Block, Blocks, BlocksError};
pub use export::{Bookmark, Export};
pub use read::{DeploymentFilter, Page, PageQuery, ReadError, TaskFilter, VersionFilter};
pub use record::{Caller, DeploymentRecord, Outcome, Record, TaskRecord, VersionRecord};
pub use writer::{History, Settings, Status, Writer, open};

#[cfg(test)]
mod tests;
