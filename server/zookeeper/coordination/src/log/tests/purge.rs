//! Tests that a segment is deleted if and only if all of its entries are purged.

use std::fs;

use super::*;

/// The numbers of the segments in a folder, sorted.
fn segments(folder: &Path) -> Vec<u64> {
    let mut numbers: Vec<u64> = fs::read_dir(folder)
        .unwrap()
        .filter_map(|file| {
            file.unwrap().file_name().to_str()?.strip_suffix(".segment")?.parse().ok()
        })
        .collect();
    numbers.sort_unstable();
    numbers
}

async fn filled(folder: &Path, last: u64) -> LogStore {
    let mut log = open(folder).unwrap();
    vote(&mut log, 1).await;
    for index in 1..=last {
        append(&mut log, vec![entry(index, 5_000)]).await;
    }
    log
}

/// Waits until the oldest segment is the one with this number.
async fn wait_for_oldest(folder: &Path, number: u64) {
    while segments(folder)[0] < number {
        tokio::task::yield_now().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn only_fully_purged_segments_are_deleted() {
    let folder = tempfile::tempdir().unwrap();
    let mut log = filled(folder.path(), 60).await;
    assert_eq!(segments(folder.path())[0], 1);
    // Twelve entries fit into a segment, so the third segment holds entries 25 to 36.
    log.purge(id(1, 30)).await.unwrap();
    append(&mut log, vec![entry(61, 10)]).await;
    wait_for_oldest(folder.path(), 3).await;
    assert_eq!(indexes(&log).await, (31..=61).collect::<Vec<_>>());
    log.close().await;
    assert_eq!(segments(folder.path())[0], 3);
    let mut log = open(folder.path()).unwrap();
    assert_eq!(indexes(&log).await, (31..=61).collect::<Vec<_>>());
    assert_eq!(log.get_log_state().await.unwrap().last_purged_log_id, Some(id(1, 30)));
    log.close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_log_opens_although_its_oldest_segment_begins_with_an_earlier_purge() {
    let folder = tempfile::tempdir().unwrap();
    let mut log = filled(folder.path(), 12).await;
    // These overflow the first segment.
    for _ in 0..2_000 {
        log.purge(id(1, 6)).await.unwrap();
    }
    append(&mut log, vec![entry(13, 10)]).await;
    log.purge(id(1, 12)).await.unwrap();
    log.close().await;
    assert!(segments(folder.path())[0] > 1);
    let log = open(folder.path()).unwrap();
    assert_eq!(indexes(&log).await, [13]);
    log.close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_already_deleted_segment_does_not_block_deleting_later_ones() {
    let folder = tempfile::tempdir().unwrap();
    let mut log = filled(folder.path(), 60).await;
    fs::remove_file(folder.path().join("0000000001.segment")).unwrap();
    log.purge(id(1, 30)).await.unwrap();
    append(&mut log, vec![entry(61, 10)]).await;
    log.purge(id(1, 40)).await.unwrap();
    append(&mut log, vec![entry(62, 10)]).await;
    log.close().await;
    assert_eq!(segments(folder.path())[0], 4);
    let log = open(folder.path()).unwrap();
    assert_eq!(indexes(&log).await, (41..=62).collect::<Vec<_>>());
    log.close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn purged_segments_left_by_a_crash_are_deleted_at_the_next_start() {
    let folder = tempfile::tempdir().unwrap();
    let mut log = filled(folder.path(), 40).await;
    log.purge(id(1, 30)).await.unwrap();
    append(&mut log, vec![entry(41, 10)]).await;
    let first = folder.path().join("0000000001.segment");
    log.close().await;
    // Bring back the deleted segments, as if the process had crashed before deleting them.
    assert_eq!(segments(folder.path())[0], 3);
    let unpurged = tempfile::tempdir().unwrap();
    let log = filled(unpurged.path(), 40).await;
    log.close().await;
    for number in [1, 2] {
        let name = format!("{number:010}.segment");
        fs::copy(unpurged.path().join(&name), folder.path().join(&name)).unwrap();
    }
    let log = open(folder.path()).unwrap();
    assert_eq!(indexes(&log).await, (31..=41).collect::<Vec<_>>());
    wait_for_oldest(folder.path(), 3).await;
    assert!(!first.exists());
    log.close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_fully_purged_log_accepts_new_entries() {
    let folder = tempfile::tempdir().unwrap();
    let mut log = filled(folder.path(), 30).await;
    log.purge(id(1, 30)).await.unwrap();
    append(&mut log, vec![entry(31, 10)]).await;
    log.close().await;
    let mut log = open(folder.path()).unwrap();
    assert_eq!(indexes(&log).await, [31]);
    append(&mut log, vec![entry(32, 10)]).await;
    log.close().await;
    assert_eq!(indexes(&open(folder.path()).unwrap()).await, [31, 32]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_segment_that_is_missing_at_the_beginning_or_at_the_end_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    let mut log = filled(folder.path(), 60).await;
    log.purge(id(1, 30)).await.unwrap();
    append(&mut log, vec![entry(61, 10)]).await;
    log.close().await;
    let existing = segments(folder.path());
    let path = |number: u64| folder.path().join(format!("{number:010}.segment"));
    for number in existing {
        let is_blank = fs::read(path(number)).unwrap().iter().all(|byte| *byte == 0);
        let hidden = folder.path().join("hidden");
        fs::rename(path(number), &hidden).unwrap();
        match open(folder.path()) {
            Err(error) => assert!(
                error.to_string().contains("missing") || error.to_string().contains("acknowledged"),
                "{error}"
            ),
            Ok(log) => {
                assert!(is_blank, "the missing segment {number} was not detected");
                log.close().await;
            }
        }
        fs::rename(&hidden, path(number)).unwrap();
    }
    let log = open(folder.path()).unwrap();
    assert_eq!(indexes(&log).await, (31..=61).collect::<Vec<_>>());
    log.close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_log_that_lacks_the_snapshots_last_entry_restarts_after_it() {
    for (snapshot, kept) in [(id(1, 5), 10), (id(2, 5), 0), (id(2, 20), 0)] {
        let folder = tempfile::tempdir().unwrap();
        let mut log = filled(folder.path(), 10).await;
        log.continue_from(snapshot).await.unwrap();
        log.close().await;
        let log = open(folder.path()).unwrap();
        assert_eq!(indexes(&log).await.len(), kept, "{snapshot}");
        assert_eq!(log.bounds().last, Some(if kept == 0 { snapshot } else { id(1, 10) }));
    }
}
