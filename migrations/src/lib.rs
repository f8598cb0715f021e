//! Turns what earlier releases have stored into today's records, before a core loads them.
//!
//! Up to format 24, records were postcard, and began with the number of a variant. The modules here have copies of their
//! types, which never change, with the names that the fields have in format 25. The schemas of the history are in
//! `sqlite`, beside this crate.
//!
//! **Invariant:** a record tells by its first byte whether it has been migrated, and one that moves is written before
//! the old one is deleted. So a migration can be interrupted after any write and repeated. A backup has the mark that
//! it had when it was made, and takes the same way.
#![forbid(unsafe_code)]

#[macro_use]
mod earlier;

mod cron;
mod databases;
mod definitions;
mod hosted;
pub mod image_volumes;
mod jobs;
pub mod journal;
mod marathon;
mod master;
mod open_groups;
mod ties;

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use model::{RecordWrite, stored};

pub use self::definitions::definition;
use self::earlier::Outcome;

/// The format of today's records. It rises with each migration, whatever the feature level is.
const FORMAT: u32 = open_groups::FORMAT;

/// Where the records of volumes were up to format 24.
pub const EARLIER_SETS: &str = "/marathon-extensions/residences";

/// The records of one election's leader, which alone may write them.
#[derive(Debug)]
pub struct Owner {
    /// The path of the record with the format to which the others have been migrated.
    pub mark: &'static str,
    /// The records that replace one of an earlier format. None, if it is not this owner's.
    convert: fn(path: &str, value: &[u8], format: u32) -> Outcome<Vec<RecordWrite>>,
}

/// The leading Mesos master.
pub const MASTER: Owner = Owner { mark: "/migrations/master", convert: master::convert };
/// Marathon's leader, with the cores that it hosts.
pub const MARATHON: Owner = Owner { mark: "/migrations/marathon", convert: marathon::convert };

/// A record that a migration cannot read.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("record `{path}` cannot be migrated: {reason}")]
pub struct Damaged {
    path: String,
    reason: String,
}

impl Owner {
    /// The writes that bring its `records` up to date, of which the last one sets the mark. `mark` is the present value of
    /// that. The records come in the order of their paths, and those of others may be among them.
    ///
    /// # Errors
    /// If a record is damaged.
    pub fn upgrade<'a>(
        &self,
        mark: Option<&Bytes>,
        records: impl Iterator<Item = (&'a str, &'a Bytes)>,
    ) -> Result<Vec<RecordWrite>, Damaged> {
        let format = mark.and_then(|it| str::from_utf8(it).ok()?.parse().ok()).unwrap_or(0);
        if format >= FORMAT {
            return Ok(Vec::new());
        }
        let (mut writes, mut overwritten) = (Vec::new(), BTreeSet::new());
        let (mut of_ties, mut paths) = (BTreeMap::new(), Vec::new());
        for (path, value) in records {
            paths.push(path);
            of_ties.extend(ties::is_concerned(path).then_some((path, &value[..])));
            // The parts of a deployment that was one record replace any that an earlier leader has left there.
            if !is_earlier(value) || overwritten.contains(path) {
                continue;
            }
            let new = (self.convert)(path, value, format)
                .map_err(|error| Damaged { path: path.to_owned(), reason: error.to_string() })?;
            let has_moved = new.last().is_some_and(|it| it.path != path);
            overwritten.extend(new.iter().rev().skip(1).map(|it| it.path.clone()));
            writes.extend(new);
            writes.extend(has_moved.then(|| RecordWrite::delete(path)));
        }
        if self.mark == MARATHON.mark {
            let converted = writes.iter().filter(|it| ties::is_concerned(&it.path));
            let converted =
                converted.filter_map(|it| Some((it.path.as_str(), it.value.as_deref()?)));
            let later = ties::convert(&of_ties.into_iter().chain(converted).collect())?;
            writes.extend(later);
            let paths = paths.into_iter().chain(writes.iter().map(|it| it.path.as_str()));
            let open = open_groups::convert(paths);
            writes.extend(open);
        }
        writes.push(RecordWrite::put(self.mark, FORMAT.to_string()));
        Ok(writes)
    }
}

/// `records` as they are once they have been migrated, for a reader that cannot wait for their leader. One that is damaged
/// stays as it is.
pub fn as_today<'a>(
    records: impl Iterator<Item = (&'a str, &'a Bytes)>,
) -> BTreeMap<String, Bytes> {
    let mut today = BTreeMap::new();
    for (path, value) in records {
        let owners = [MASTER, MARATHON].into_iter().filter(|_| is_earlier(value));
        let new = Vec::from_iter(owners.flat_map(|it| (it.convert)(path, value, 0)).flatten());
        if new.is_empty() {
            today.insert(path.to_owned(), value.clone());
        }
        today.extend(new.into_iter().filter_map(|it| Some((it.path, it.value?))));
    }
    today
}

/// A record without a value is only a folder.
fn is_earlier(value: &[u8]) -> bool {
    !value.is_empty() && !stored::is_record(value)
}

#[cfg(test)]
mod tests;
