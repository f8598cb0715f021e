//! The platform's records: values stored by path. A record's parent paths need not exist.

use std::ops::Bound;
use std::sync::Arc;

use bytes::Bytes;
use imbl::OrdMap;
use model::RecordWrite;

use crate::path::validate;
use crate::{ChangeKind, Zxid};

/// Maximum size of one record's value in bytes.
pub const MAX_RECORD_BYTES: usize = 1 << 20;

/// A stored value and the zxids of the entries that wrote it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Record {
    /// The value.
    pub value: Bytes,
    /// Zxid of the entry that created the record.
    pub czxid: Zxid,
    /// Zxid of the entry that last wrote it.
    pub mzxid: Zxid,
}

/// Why a record write is invalid. These errors do not depend on the current state.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error, serde::Serialize, serde::Deserialize)]
pub enum RecordError {
    /// The path is not absolute or has a forbidden segment.
    #[error("`{path}` is not a valid record path")]
    MalformedPath {
        /// The given path.
        path: String,
    },
    /// The value is larger than [`MAX_RECORD_BYTES`].
    #[error("record `{path}` has {bytes} bytes; at most {MAX_RECORD_BYTES} are allowed")]
    TooLarge {
        /// The given path.
        path: String,
        /// Size of the value in bytes.
        bytes: u64,
    },
}

/// All records, sorted by path. A clone is an O(1) snapshot.
#[derive(Debug, Clone, Default)]
pub struct Records {
    by_path: OrdMap<Arc<str>, Record>,
}

impl Records {
    /// Validates a write, using only the rules that do not depend on the existing records.
    ///
    /// # Errors
    /// If the path is malformed or the value is too large.
    pub fn check(write: &RecordWrite) -> Result<(), RecordError> {
        if write.path == "/" || validate(&write.path).is_err() {
            return Err(RecordError::MalformedPath { path: write.path.clone() });
        }
        let bytes = write.value.as_ref().map_or(0, Bytes::len);
        if bytes > MAX_RECORD_BYTES {
            let bytes = u64::try_from(bytes).unwrap_or(u64::MAX);
            return Err(RecordError::TooLarge { path: write.path.clone(), bytes });
        }
        Ok(())
    }

    /// The record at exactly this path.
    pub fn get(&self, path: &str) -> Option<&Record> {
        self.by_path.get(path)
    }

    /// All records with their paths, sorted by path.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &Record)> {
        self.by_path.iter().map(|(path, record)| (&**path, record))
    }

    /// Restores a stored record.
    pub(crate) fn restore(&mut self, path: Arc<str>, record: Record) {
        self.by_path.insert(path, record);
    }

    /// Number of records.
    pub fn len(&self) -> usize {
        self.by_path.len()
    }

    /// Whether there are no records.
    pub fn is_empty(&self) -> bool {
        self.by_path.is_empty()
    }

    /// The record at `prefix` and all records below it, sorted by path. `/master` does not match `/master2`.
    pub fn under<'a>(
        &'a self,
        prefix: &str,
    ) -> impl Iterator<Item = (&'a str, &'a Record)> + use<'a> {
        let prefix = prefix.trim_end_matches('/');
        let itself = self.by_path.get_key_value(prefix);
        // `0` is the character after `/`, so this range holds exactly the paths that start with `prefix/`.
        let from: Arc<str> = format!("{prefix}/").into();
        let to: Arc<str> = format!("{prefix}0").into();
        let below = self.by_path.range((Bound::Included(from), Bound::Excluded(to)));
        itself.into_iter().chain(below).map(|(path, record)| (&**path, record))
    }

    /// Puts or deletes one record and returns what happened to it. Deleting a record that does not exist
    /// changes nothing.
    pub(crate) fn write(&mut self, zxid: Zxid, write: &RecordWrite) -> Option<ChangeKind> {
        let path = write.path.as_str();
        let Some(value) = &write.value else {
            return self.by_path.remove(path).map(|_| ChangeKind::Deleted);
        };
        let before = self.by_path.get(path).map(|record| record.czxid);
        let record = Record { value: value.clone(), czxid: before.unwrap_or(zxid), mzxid: zxid };
        self.by_path.insert(path.into(), record);
        Some(if before.is_some() { ChangeKind::Set } else { ChangeKind::Created })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn records(paths: &[&str]) -> Records {
        let mut records = Records::default();
        for path in paths {
            records
                .write(Zxid::default().next(1), &RecordWrite::put(*path, Bytes::from_static(b"x")));
        }
        records
    }

    #[test]
    fn a_prefix_covers_itself_and_what_is_below() {
        let records =
            records(&["/master", "/master/agents/a", "/master-2", "/master0", "/marathon/x"]);
        let paths: Vec<_> = records.under("/master").map(|(path, _)| path).collect();
        assert_eq!(paths, ["/master", "/master/agents/a"]);
        assert_eq!(records.under("/master/").count(), 2);
        assert_eq!(records.under("/").count(), 5);
        assert_eq!(records.under("/nothing").count(), 0);
    }

    #[test]
    fn overwriting_a_record_keeps_its_czxid() {
        let mut records = records(&["/a"]);
        let created = records.get("/a").unwrap().czxid;
        records.write(created.next(2), &RecordWrite::put("/a", Bytes::from_static(b"y")));
        let record = records.get("/a").unwrap();
        assert_eq!((record.czxid, record.mzxid.term()), (created, 2));
        records.write(created.next(3), &RecordWrite::delete("/a"));
        records.write(created.next(3), &RecordWrite::delete("/a"));
        assert!(records.is_empty());
    }

    #[test]
    fn a_malformed_path_and_a_large_value_are_refused() {
        assert!(Records::check(&RecordWrite::delete("master")).is_err());
        assert!(Records::check(&RecordWrite::delete("/")).is_err());
        let large = RecordWrite::put("/a", vec![0; MAX_RECORD_BYTES + 1]);
        assert!(matches!(Records::check(&large), Err(RecordError::TooLarge { .. })));
    }
}
