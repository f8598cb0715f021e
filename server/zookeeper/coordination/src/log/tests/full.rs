//! The log on a full disk, and on a slow one.

use super::super::Purpose;
use super::*;
use crate::storage::NoSpace;

async fn full_log(folder: &Path, kind: io::ErrorKind) -> (LogStore, WatchedDisk) {
    let disk = WatchedDisk::default();
    let mut log = LogStore::open(disk.clone(), folder, CLUSTER, SEGMENT, ()).unwrap();
    vote(&mut log, 1).await;
    assert!(!log.storage().is_full());
    *disk.fill_error.lock().unwrap() = Some(kind);
    (log, disk)
}

async fn wait_for_full(log: &LogStore, is_full: bool) {
    let mut storage = log.storage();
    while storage.is_full() != is_full {
        storage.changed().await;
    }
}

/// Appends entries that fill half of the segment.
async fn fill_half(log: &mut LogStore) {
    for index in 1..=8 {
        append(log, vec![entry(index, 5_000)]).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_full_disk_is_reported_and_writes_resume_once_space_is_freed() {
    let folder = tempfile::tempdir().unwrap();
    let (mut log, disk) = full_log(folder.path(), io::ErrorKind::StorageFull).await;
    fill_half(&mut log).await;
    wait_for_full(&log, true).await;
    // The current segment still has room for in-flight writes and for raft's own entries.
    assert_eq!(log.make_space(5_000, Purpose::Change).await, Ok(()));
    assert_eq!(log.make_space(10_000, Purpose::Change).await, Err(NoSpace::DiskFull));
    vote(&mut log, 2).await;
    append(&mut log, vec![entry(9, 5_000)]).await;
    append(&mut log, vec![entry(10, 5_000)]).await;
    // Only the reserve is left, and elections may use half of it.
    assert_eq!(log.make_space(1, Purpose::Change).await, Err(NoSpace::DiskFull));
    assert_eq!(log.make_space(1, Purpose::Election).await, Ok(()));
    append(&mut log, vec![entry(11, 5_000)]).await;
    append(&mut log, vec![entry(12, 5_000)]).await;
    assert_eq!(log.make_space(1, Purpose::Election).await, Err(NoSpace::DiskFull));
    assert_eq!(indexes(&log).await, (1..=12).collect::<Vec<_>>());
    *disk.fill_error.lock().unwrap() = None;
    wait_for_full(&log, false).await;
    assert_eq!(log.make_space(10_000, Purpose::Change).await, Ok(()));
    for index in 13..=30 {
        append(&mut log, vec![entry(index, 5_000)]).await;
    }
    assert_eq!(indexes(&log).await.len(), 30);
    log.close().await;
    assert_eq!(indexes(&open(folder.path()).unwrap()).await.len(), 30);
}

#[tokio::test(flavor = "multi_thread")]
async fn only_space_and_quota_errors_are_reported_as_a_full_disk() {
    use io::ErrorKind as Kind;
    for (kind, is_full) in [
        (Kind::StorageFull, true),
        (Kind::QuotaExceeded, true),
        (Kind::PermissionDenied, false),
        (Kind::Other, false),
    ] {
        let folder = tempfile::tempdir().unwrap();
        let (mut log, disk) = full_log(folder.path(), kind).await;
        fill_half(&mut log).await;
        wait_for_full(&log, true).await;
        match log.storage().no_space() {
            Some(NoSpace::DiskFull) => assert!(is_full, "{kind}"),
            Some(NoSpace::Failed(why)) => {
                assert!(!is_full, "{kind}");
                assert!(why.contains("cannot fill `") && why.ends_with(&kind.to_string()), "{why}");
            }
            None => panic!("{kind}"),
        }
        // The log tries again to create the segment, and the error from that attempt replaces the earlier error.
        *disk.fill_error.lock().unwrap() = Some(Kind::StorageFull);
        let mut storage = log.storage();
        while storage.no_space() != Some(NoSpace::DiskFull) {
            storage.changed().await;
        }
        *disk.fill_error.lock().unwrap() = None;
        wait_for_full(&log, false).await;
        log.close().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_segment_that_cannot_be_synced_ends_the_process_unless_the_disk_is_full() {
    let folder = tempfile::tempdir().unwrap();
    let disk = WatchedDisk::default();
    let mut log = LogStore::open(disk.clone(), folder.path(), CLUSTER, SEGMENT, ()).unwrap();
    vote(&mut log, 1).await;
    *disk.sync_new_error.lock().unwrap() = Some(io::ErrorKind::StorageFull);
    fill_half(&mut log).await;
    wait_for_full(&log, true).await;
    assert_eq!(log.storage().no_space(), Some(NoSpace::DiskFull));
    let halts = || {
        let notes = disk.notes.lock().unwrap();
        notes.iter().filter(|note| note.starts_with("halted")).cloned().collect::<Vec<_>>()
    };
    assert_eq!(halts(), [""; 0]);
    *disk.sync_new_error.lock().unwrap() = Some(io::ErrorKind::Other);
    while halts().is_empty() {
        tokio::task::yield_now().await;
    }
    let halts = halts();
    let [message] = &halts[..] else { panic!("{halts:?}") };
    assert!(message.contains("the raft log cannot sync `"), "{message}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_change_that_does_not_fit_waits_for_new_segments_or_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    let (mut log, disk) = full_log(folder.path(), io::ErrorKind::StorageFull).await;
    // The segment is less than half full, so the log has not requested a spare segment or noticed the full disk yet.
    append(&mut log, vec![entry(1, 25_000)]).await;
    assert!(!log.storage().is_full());
    assert_eq!(log.make_space(20_000, Purpose::Change).await, Ok(()));
    assert_eq!(log.make_space(40_000, Purpose::Change).await, Err(NoSpace::DiskFull));
    assert!(log.storage().is_full());
    *disk.fill_error.lock().unwrap() = None;
    wait_for_full(&log, false).await;
    assert_eq!(log.make_space(40_000, Purpose::Change).await, Ok(()));
    // This write needs more than one segment.
    assert_eq!(log.make_space(4 * SEGMENT, Purpose::Change).await, Ok(()));
    for index in 2..=10 {
        append(&mut log, vec![entry(index, 25_000)]).await;
    }
    log.close().await;
    assert_eq!(indexes(&open(folder.path()).unwrap()).await.len(), 10);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_log_reopens_on_a_full_disk_and_still_reports_it() {
    let folder = tempfile::tempdir().unwrap();
    let (mut log, disk) = full_log(folder.path(), io::ErrorKind::StorageFull).await;
    fill_half(&mut log).await;
    wait_for_full(&log, true).await;
    log.close().await;
    let log = LogStore::open(disk, folder.path(), CLUSTER, SEGMENT, ()).unwrap();
    wait_for_full(&log, true).await;
    assert_eq!(indexes(&log).await.len(), 8);
    log.close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn overwriting_preallocated_space_on_a_full_disk_waits_for_space() {
    for at in [FullAt::Write, FullAt::Sync] {
        let folder = tempfile::tempdir().unwrap();
        let disk = WatchedDisk::default();
        let mut log = LogStore::open(disk.clone(), folder.path(), CLUSTER, SEGMENT, ()).unwrap();
        vote(&mut log, 1).await;
        append(&mut log, vec![entry(1, 5_000)]).await;
        *disk.is_full.lock().unwrap() = Some(at);
        let (acknowledge, acknowledged) = TypeConfig::oneshot();
        log.append([entry(2, 5_000)], IOFlushed::signal(acknowledge)).await.unwrap();
        wait_for_full(&log, true).await;
        assert_eq!(log.storage().no_space(), Some(NoSpace::DiskFull));
        assert_eq!(log.make_space(1, Purpose::Change).await, Err(NoSpace::DiskFull));
        let mut acknowledged = Box::pin(acknowledged);
        assert!(futures_util::poll!(&mut acknowledged).is_pending());
        *disk.is_full.lock().unwrap() = None;
        acknowledged.await.unwrap().unwrap();
        wait_for_full(&log, false).await;
        vote(&mut log, 2).await;
        log.close().await;
        let notes = disk.notes.lock().unwrap().clone();
        assert!(notes.iter().all(|note| note == "synced"), "the process must not halt: {notes:?}");
        assert_eq!(indexes(&open(folder.path()).unwrap()).await, [1, 2]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn retrying_a_vote_on_a_full_disk_keeps_the_previous_vote() {
    let folder = tempfile::tempdir().unwrap();
    let disk = WatchedDisk::default();
    let mut log = LogStore::open(disk.clone(), folder.path(), CLUSTER, SEGMENT, ()).unwrap();
    vote(&mut log, 1).await;
    *disk.is_full.lock().unwrap() = Some(FullAt::Write);
    let voting = tokio::spawn(async move { vote(&mut log, 2).await });
    while disk.retries.load(Ordering::SeqCst) < 5 {
        tokio::task::yield_now().await;
    }
    let slots = std::fs::read(folder.path().join("vote")).unwrap();
    assert_eq!(slots[..8], 1_u64.to_le_bytes(), "the previous vote must still be there");
    *disk.is_full.lock().unwrap() = None;
    voting.await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn on_a_slow_disk_appends_are_readable_at_once_and_acknowledged_later() {
    let folder = tempfile::tempdir().unwrap();
    let disk = WatchedDisk::default();
    let mut log = LogStore::open(disk.clone(), folder.path(), CLUSTER, SEGMENT, ()).unwrap();
    disk.hangs.store(true, Ordering::SeqCst);
    let mut waiting = Vec::new();
    for index in 1..=20 {
        let (acknowledge, acknowledged) = TypeConfig::oneshot();
        log.append([entry(index, 10)], IOFlushed::signal(acknowledge)).await.unwrap();
        waiting.push(Box::pin(acknowledged));
    }
    assert_eq!(indexes(&log).await.len(), 20);
    for acknowledged in &mut waiting {
        assert!(futures_util::poll!(acknowledged).is_pending());
    }
    disk.hangs.store(false, Ordering::SeqCst);
    for acknowledged in waiting {
        acknowledged.await.unwrap().unwrap();
    }
}
