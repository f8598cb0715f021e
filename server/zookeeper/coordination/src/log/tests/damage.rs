//! Tests recovery of a log whose files were truncated or corrupted.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use openraft::LogState;
use proptest::prelude::*;

use super::*;

/// Creates and closes a log with entries of these sizes. Returns the bytes of the first segment and the
/// offset of its last group.
///
/// The last group is in the state that a crash can leave: durable, but not acknowledged.
async fn log_of(folder: &Path, sizes: &[usize]) -> (Vec<u8>, usize) {
    let (intact, last, before) = acknowledged_log_of(folder, sizes).await;
    fs::write(acknowledged(folder), before).unwrap();
    (intact, last)
}

/// Creates and closes a log as [`log_of`] does, but leaves every group acknowledged. Also returns what the
/// `acknowledged` file contained before the last group was written.
async fn acknowledged_log_of(folder: &Path, sizes: &[usize]) -> (Vec<u8>, usize, Vec<u8>) {
    let mut log = open(folder).unwrap();
    vote(&mut log, 1).await;
    let (mut last_offset, mut before) = (0, Vec::new());
    for (index, bytes) in (1..).zip(sizes) {
        last_offset = used(&fs::read(segment(folder)).unwrap()).next_multiple_of(8);
        before = fs::read(acknowledged(folder)).unwrap();
        append(&mut log, vec![entry(index, *bytes)]).await;
    }
    log.close().await;
    (fs::read(segment(folder)).unwrap(), last_offset, before)
}

fn acknowledged(folder: &Path) -> PathBuf {
    folder.join("acknowledged")
}

fn segment(folder: &Path) -> PathBuf {
    folder.join("0000000001.segment")
}

fn used(bytes: &[u8]) -> usize {
    bytes.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1)
}

async fn indexes_after_reopen(folder: &Path) -> Result<Vec<u64>, LogError> {
    let log = open(folder)?;
    let found = indexes(&log).await;
    log.close().await;
    Ok(found)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_last_write_torn_at_any_byte_is_dropped_and_earlier_ones_are_kept() {
    let folder = tempfile::tempdir().unwrap();
    let (intact, last) = log_of(folder.path(), &[40, 60, 1_500]).await;
    for cut in last..used(&intact) {
        let mut bytes = intact.clone();
        bytes[cut..].fill(0);
        fs::write(segment(folder.path()), &bytes).unwrap();
        assert_eq!(indexes_after_reopen(folder.path()).await.unwrap(), [1, 2], "cut at byte {cut}");
        let after = fs::read(segment(folder.path())).unwrap();
        assert!(
            after[last..].iter().all(|byte| *byte == 0),
            "the rest must be erased, cut at byte {cut}"
        );
    }
    fs::write(segment(folder.path()), &intact).unwrap();
    assert_eq!(indexes_after_reopen(folder.path()).await.unwrap(), [1, 2, 3]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_last_write_with_a_missing_sector_is_dropped() {
    let folder = tempfile::tempdir().unwrap();
    let (intact, last) = log_of(folder.path(), &[40, 5_000]).await;
    let mut sector = last.next_multiple_of(512);
    while sector < used(&intact) {
        let mut bytes = intact.clone();
        bytes[sector..sector + 512].fill(0);
        fs::write(segment(folder.path()), &bytes).unwrap();
        assert_eq!(
            indexes_after_reopen(folder.path()).await.unwrap(),
            [1],
            "sector at byte {sector}"
        );
        sector += 512;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_log_accepts_new_entries_after_dropping_a_torn_write() {
    let folder = tempfile::tempdir().unwrap();
    let (mut bytes, last) = log_of(folder.path(), &[40, 60, 70]).await;
    bytes[last + 30..].fill(0);
    fs::write(segment(folder.path()), &bytes).unwrap();
    let mut log = open(folder.path()).unwrap();
    append(&mut log, vec![entry(3, 9), entry(4, 9)]).await;
    log.close().await;
    assert_eq!(indexes_after_reopen(folder.path()).await.unwrap(), [1, 2, 3, 4]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_flipped_byte_anywhere_is_refused_with_file_and_offset() {
    let folder = tempfile::tempdir().unwrap();
    let (intact, _) = log_of(folder.path(), &[40, 60, 120]).await;
    let padding = |at: usize| intact[at..].iter().take_while(|byte| **byte == 0).count() > 0;
    for at in 0..used(&intact) {
        if intact[at] == 0
            && padding(at)
            && intact[at.saturating_sub(1)] == super::super::format::END
        {
            continue; // Padding between groups has no meaning.
        }
        let mut bytes = intact.clone();
        bytes[at] ^= 0x55;
        fs::write(segment(folder.path()), &bytes).unwrap();
        match indexes_after_reopen(folder.path()).await {
            Err(LogError::Damaged { path, offset, .. }) => {
                assert_eq!(path, segment(folder.path()));
                assert!(offset <= at as u64, "byte {at}, reported {offset}");
            }
            Ok(found) => assert_eq!(found, [1, 2, 3], "flipping byte {at} lost entries"),
            Err(other) => panic!("byte {at}: {other}"),
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_damaged_group_before_a_valid_one_is_refused_even_if_it_looks_torn() {
    let folder = tempfile::tempdir().unwrap();
    let (intact, last) = log_of(folder.path(), &[40, 900, 60]).await;
    let mut bytes = intact.clone();
    bytes[last - 600..last].fill(0);
    fs::write(segment(folder.path()), &bytes).unwrap();
    let error = indexes_after_reopen(folder.path()).await.unwrap_err().to_string();
    assert!(error.contains(&format!("valid data follows at byte {last}")), "{error}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_missing_segment_and_another_clusters_segment_are_refused() {
    let folder = tempfile::tempdir().unwrap();
    let mut log = open(folder.path()).unwrap();
    vote(&mut log, 1).await;
    for index in 1..=40 {
        append(&mut log, vec![entry(index, 5_000)]).await;
    }
    log.close().await;
    let error =
        LogStore::open(FileDisk::default(), folder.path(), CLUSTER + 1, SEGMENT, ()).unwrap_err();
    assert!(matches!(error, LogError::Damaged { offset: 0, .. }), "{error}");
    fs::remove_file(folder.path().join("0000000002.segment")).unwrap();
    let error = open(folder.path()).unwrap_err().to_string();
    assert!(error.contains("segment 2 is missing"), "{error}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_torn_vote_falls_back_to_the_previous_and_two_bad_slots_are_refused() {
    let folder = tempfile::tempdir().unwrap();
    let mut log = open(folder.path()).unwrap();
    append(&mut log, vec![entry(1, 10)]).await;
    vote(&mut log, 1).await;
    let before = fs::read(acknowledged(folder.path())).unwrap();
    vote(&mut log, 2).await;
    log.close().await;
    let path = folder.path().join("vote");
    let intact = fs::read(&path).unwrap();
    let mut bytes = intact.clone();
    bytes[4096 + 9] ^= 1;
    fs::write(&path, &bytes).unwrap();
    let error = open(folder.path()).unwrap_err().to_string();
    assert!(error.contains("vote 2 was acknowledged"), "{error}");
    // Simulate a crash that happened while the second vote was being written, before that vote was acknowledged.
    fs::write(acknowledged(folder.path()), before).unwrap();
    let mut log = open(folder.path()).unwrap();
    let vote = log.get_log_reader().await.read_vote().await.unwrap();
    assert_eq!(vote, Some(VoteOf::<TypeConfig>::new_committed(1, 1)));
    log.close().await;
    bytes[9] ^= 1;
    fs::write(&path, &bytes).unwrap();
    assert!(matches!(open(folder.path()), Err(LogError::Damaged { .. })));
    fs::write(&path, vec![0; intact.len()]).unwrap();
    let error = open(folder.path()).unwrap_err().to_string();
    assert!(error.contains("there is no vote"), "{error}");
}

/// How a file is damaged.
#[derive(Debug, Clone, Copy)]
enum Damage {
    /// Truncates the file at the chosen offset.
    Cut,
    /// One bit is flipped.
    Flip(u8),
    /// Zeroes this many bytes.
    Zero(usize),
}

fn damage() -> impl Strategy<Value = Damage> {
    prop_oneof![
        Just(Damage::Cut),
        (0..8_u8).prop_map(Damage::Flip),
        prop_oneof![Just(1), Just(512), Just(4_096), Just(1 << 20)].prop_map(Damage::Zero),
    ]
}

/// A log with segments of 4 KiB. Everything in it was acknowledged, and its first segment was purged.
async fn small_log(folder: &Path) -> LogStore {
    let mut log = LogStore::open(FileDisk::default(), folder, CLUSTER, 4 << 10, ()).unwrap();
    vote(&mut log, 1).await;
    for index in 1..=12 {
        append(&mut log, vec![entry(index, 700)]).await;
    }
    log.purge(id(1, 6)).await.unwrap();
    vote(&mut log, 2).await;
    append(&mut log, vec![entry(13, 40), entry(14, 40)]).await;
    log
}

type Found = (Vec<u64>, Option<VoteOf<TypeConfig>>, LogState<TypeConfig>);

async fn found(log: &LogStore) -> Found {
    let mut log = log.clone();
    let vote = log.get_log_reader().await.read_vote().await.unwrap();
    (indexes(&log).await, vote, log.get_log_state().await.unwrap())
}

/// Damages one file in a copy of the log, and opens the copy. Returns the recovered state or the error.
async fn open_damaged(
    folder: &Path,
    name: &str,
    at: usize,
    damage: Damage,
) -> Option<(Result<Found, LogError>, PathBuf)> {
    let copied = tempfile::tempdir().unwrap();
    for file in fs::read_dir(folder).unwrap() {
        let file = file.unwrap();
        fs::copy(file.path(), copied.path().join(file.file_name())).unwrap();
    }
    let path = copied.path().join(name);
    let mut bytes = fs::read(&path).unwrap();
    let intact = bytes.clone();
    match damage {
        Damage::Cut => bytes.truncate(at),
        Damage::Flip(bit) => bytes[at] ^= 1 << bit,
        Damage::Zero(length) => {
            let end = bytes.len().min(at.saturating_add(length));
            bytes[at..end].fill(0);
        }
    }
    if bytes == intact {
        return None;
    }
    fs::write(&path, &bytes).unwrap();
    let outcome = match open(copied.path()) {
        Ok(log) => {
            let found = found(&log).await;
            log.close().await;
            Ok(found)
        }
        Err(error) => Err(error),
    };
    Some((outcome, path))
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 300, ..ProptestConfig::default() })]

    #[test]
    fn random_damage_never_silently_loses_acknowledged_data(
        file in 0..6_usize, place in 0.0..1.0_f64, damage in damage(),
    ) {
        static LOG: OnceLock<(tempfile::TempDir, Vec<String>, Found)> = OnceLock::new();
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).build().unwrap();
        let (folder, names, intact) = LOG.get_or_init(|| runtime.block_on(async {
            let folder = tempfile::tempdir().unwrap();
            let log = small_log(folder.path()).await;
            let intact = found(&log).await;
            log.close().await;
            let mut names: Vec<_> = fs::read_dir(folder.path())
                .unwrap()
                .map(|file| file.unwrap().file_name().into_string().unwrap())
                .collect();
            names.sort_unstable();
            (folder, names, intact)
        }));
        let name = &names[file % names.len()];
        let length = fs::metadata(folder.path().join(name)).unwrap().len();
        #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, clippy::cast_precision_loss,
            reason = "an offset in a small file")]
        let at = (length as f64 * place) as usize;
        if let Some((outcome, path)) = runtime.block_on(open_damaged(folder.path(), name, at, damage)) {
            match outcome {
                Ok(found) => prop_assert_eq!(&found, intact),
                Err(LogError::Damaged { path: named, .. }) => {
                    // Compare only the folders: data missing from one file may be reported as damage in the next file.
                    prop_assert_eq!(named.parent(), path.parent());
                }
                Err(other) => prop_assert!(false, "{}", other),
            }
        }
    }
}
