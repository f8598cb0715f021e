//! Turns the records that earlier releases have stored into today's, before Marathon's leader loads them.
//!
//! The schemas of the history are in `sqlite`, beside this crate.
//!
//! **Invariant:** each write replaces one record, and migrating its result changes nothing. So a migration can be
//! interrupted after any write and repeated. A restored backup lacks the mark, and takes the same way.
#![forbid(unsafe_code)]

mod cron;
mod databases;
mod jobs;

use model::{RecordWrite, formats};

/// The folder of the [`MARK`].
pub const PREFIX: &str = "/migrations";
/// The record with the feature level to which all others have been migrated.
pub const MARK: &str = "/migrations/marathon";

/// A record that a migration cannot read.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("record `{path}` cannot be migrated: {reason}")]
pub struct Damaged {
    path: String,
    reason: String,
}

/// Returns a record's new value, if it has to change.
type Step = fn(path: &str, value: &[u8]) -> Result<Option<Vec<u8>>, Box<dyn std::error::Error>>;

const STEPS: [Step; 2] = [databases::declare, jobs::respell_schedules];

/// The writes that bring `records` up to date, of which the last one sets the [`MARK`]. `mark` is its present value.
///
/// # Errors
/// If a record is damaged.
pub fn upgrade<'a>(
    mark: Option<&[u8]>,
    records: impl Iterator<Item = (&'a str, &'a [u8])>,
) -> Result<Vec<RecordWrite>, Damaged> {
    let level = formats::LEVEL.to_string();
    if mark == Some(level.as_bytes()) {
        return Ok(Vec::new());
    }
    let mut writes = Vec::new();
    // A record without a value is only a folder.
    for (path, value) in records.filter(|(_, value)| !value.is_empty()) {
        let mut changed: Option<Vec<u8>> = None;
        for step in STEPS {
            let new = step(path, changed.as_deref().unwrap_or(value))
                .map_err(|error| Damaged { path: path.to_owned(), reason: error.to_string() })?;
            changed = new.or(changed);
        }
        writes.extend(changed.map(|value| RecordWrite::put(path, value)));
    }
    writes.push(RecordWrite::put(MARK, level));
    Ok(writes)
}

#[cfg(test)]
mod tests;
