//! Migrates records as earlier releases have written them, and loads the result with today's cores.
//!
//! A record is given as its bytes, or as a tuple: postcard writes the fields of a struct and the number of a variant as
//! it writes a tuple of them.

mod hosted;
mod jobs;
mod journal;
mod marathon;
mod master;

use serde::Serialize;

use super::*;

type Records = BTreeMap<String, Bytes>;

/// An `Option` without a value.
const NONE: Option<()> = None;

fn bytes(record: impl Serialize) -> Vec<u8> {
    postcard::to_vec(&record).unwrap()
}

/// In the first version of its type.
fn first(record: impl Serialize) -> Vec<u8> {
    bytes((0_u32, record))
}

fn records<const N: usize>(folder: &str, all: [(&str, Vec<u8>); N]) -> Records {
    all.into_iter().map(|(path, value)| (format!("{folder}/{path}"), value.into())).collect()
}

fn listed(records: &Records) -> impl Iterator<Item = (&str, &Bytes)> {
    records.iter().map(|(path, value)| (path.as_str(), value))
}

fn writes(records: &Records) -> Result<Vec<RecordWrite>, Damaged> {
    let of = |owner: Owner| owner.upgrade(records.get(owner.mark), listed(records));
    Ok([of(MASTER)?, of(MARATHON)?].concat())
}

/// Applies at most `count` of the migration's writes.
fn interrupted(mut records: Records, count: usize) -> Records {
    for RecordWrite { path, value } in writes(&records).unwrap().into_iter().take(count) {
        match value {
            Some(value) => records.insert(path, value),
            None => records.remove(&path),
        };
    }
    records
}

/// Without the marks.
fn migrated(records: Records) -> Records {
    let mut records = interrupted(records, usize::MAX);
    records.retain(|path, _| !path.starts_with("/migrations/"));
    records
}

#[track_caller]
fn assert_shows(value: &impl std::fmt::Debug, parts: &[&str]) {
    let shown = format!("{value:?}");
    for part in parts {
        assert!(shown.contains(part), "`{part}` is missing in {shown}");
    }
}

fn of_every_kind() -> Records {
    let all = [marathon::first_release(), marathon::later(), hosted::earlier(), jobs::earlier()];
    all.into_iter().flatten().chain(master::earlier()).collect()
}

#[test]
fn a_migration_that_is_interrupted_after_any_write_ends_the_same() {
    for mark in [None, Some("24")] {
        let mut earlier = of_every_kind();
        earlier.extend(mark.map(|it| (MARATHON.mark.to_owned(), it.into())));
        let whole = interrupted(earlier.clone(), usize::MAX);
        for done in 0..=writes(&earlier).unwrap().len() {
            let resumed = interrupted(interrupted(earlier.clone(), done), usize::MAX);
            assert_eq!(resumed, whole, "after {done} writes");
        }
        assert_eq!(writes(&whole), Ok(Vec::new()));
    }
}

#[test]
fn no_record_is_left_in_an_earlier_format_or_a_second_tree() {
    for (path, value) in migrated(of_every_kind()) {
        let tree = path.split('/').nth(1).unwrap();
        assert!(["jobs", "marathon", "master"].contains(&tree), "{path}");
        assert!(stored::is_record(&value), "{path}");
    }
}

#[test]
fn the_records_of_others_are_left_alone() {
    let others = records("", [("cluster/features", vec![0, 24]), ("accounts/a", b"{}".to_vec())]);
    assert_eq!(migrated(others.clone()), others);
}

#[test]
fn a_master_that_does_not_lead_reads_the_same_before_during_and_after_a_migration() {
    let mut earlier = of_every_kind();
    earlier.retain(|path, _| path.starts_with(EARLIER_SETS) || path.starts_with("/master/agents"));
    let today = migrated(earlier.clone());
    assert_eq!(today.len(), 2);
    for done in 0..=writes(&earlier).unwrap().len() {
        let mut seen = as_today(listed(&interrupted(earlier.clone(), done)));
        seen.retain(|path, _| !path.starts_with("/migrations/"));
        assert_eq!(seen, today, "after {done} writes");
    }
}

#[test]
fn a_damaged_record_is_named() {
    let error = writes(&records("/jobs", [("definitions/report", vec![4, 9])])).unwrap_err();
    assert_eq!(
        error.to_string(),
        "record `/jobs/definitions/report` cannot be migrated: the data ends in the middle of a value"
    );
}
