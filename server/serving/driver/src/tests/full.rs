//! Tests of the driver while the disk is full.

use coordination::{NoSpace, Storage};

use super::*;

/// Wraps the real journal, and lets the test simulate a full disk.
struct OnFullDisk {
    inner: Fenced,
    storage: Storage,
}

impl Journal for OnFullDisk {
    type Pending = PendingWrite;

    async fn propose(&self, writes: Vec<RecordWrite>) -> PendingWrite {
        self.storage.wait_for_segment().await;
        self.inner.propose(writes).await
    }
}

fn full_disk(cluster: &TestDriver) -> (OnFullDisk, watch::Sender<Option<NoSpace>>) {
    let (full, is_full) = watch::channel(Some(NoSpace::DiskFull));
    (OnFullDisk { inner: cluster.journal(), storage: Storage::new(is_full) }, full)
}

#[tokio::test(flavor = "multi_thread")]
async fn on_a_full_disk_writes_and_later_commands_wait_until_space_is_freed() {
    let cluster = TestDriver::start().await;
    let (journal, full) = full_disk(&cluster);
    let running = run_adder(journal);
    // Commands that need no write are still answered.
    assert_eq!(add(&running.handle, Add::InMemory).await.await.unwrap(), 1);
    let mut waiting = Vec::new();
    for kind in [Add::Durably, Add::InMemory, Add::Durably] {
        waiting.push(add(&running.handle, kind).await);
    }
    running.settle().await;
    assert!(waiting.iter_mut().all(|answer| answer.try_recv().is_err()));
    assert_eq!(*running.handle.snapshot(), 1, "reads still work");
    assert_eq!(cluster.stored_sum(), None);
    full.send_replace(None);
    for (sum, answer) in (2..).zip(waiting) {
        assert_eq!(answer.await.unwrap(), sum);
    }
    assert_eq!(cluster.stored_sum().as_deref(), Some("4"));
    running.stop.cancel();
    assert_eq!(running.ended.await.unwrap(), Ended::Stopped);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_driver_waiting_for_disk_space_can_be_stopped() {
    let cluster = TestDriver::start().await;
    let (journal, _full) = full_disk(&cluster);
    let running = run_adder(journal);
    let waiting = add(&running.handle, Add::Durably).await;
    running.stop.cancel();
    assert_eq!(running.ended.await.unwrap(), Ended::Stopped);
    assert!(waiting.await.is_err());
}

#[tokio::test(flavor = "multi_thread")]
async fn on_a_full_disk_small_writes_use_the_rest_of_the_log_segment() {
    let cluster = TestDriver::start().await;
    // Block the creation of the next log segment by occupying its temporary file name.
    let blocker = cluster.folder.path().join("log/0000000002.new");
    std::fs::create_dir(&blocker).unwrap();
    let running = run_adder(cluster.journal());
    let mut storage = cluster.node.session().storage().clone();
    // Fill half of the segment.
    let mut sum = 0;
    for _ in 0..4 {
        sum += 1;
        assert_eq!(add(&running.handle, Add::Bulky).await.await.unwrap(), sum);
    }
    while !storage.is_full() {
        storage.changed().await;
    }
    // Small writes still fit into the space that is left in the current log segment.
    for _ in 0..20 {
        sum += 1;
        assert_eq!(add(&running.handle, Add::Durably).await.await.unwrap(), sum);
    }
    // A write that would leave too little free space waits instead of failing.
    let mut large = add(&running.handle, Add::Bulky).await;
    running.settle().await;
    assert!(large.try_recv().is_err());
    assert!(!running.ended.is_finished());
    std::fs::remove_dir(&blocker).unwrap();
    assert_eq!(large.await.unwrap(), sum + 1);
    running.stop.cancel();
    assert_eq!(running.ended.await.unwrap(), Ended::Stopped);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_driver_survives_a_disk_that_fills_up_just_before_a_large_batch() {
    let cluster = TestDriver::start().await;
    let blocker = cluster.folder.path().join("log/0000000002.new");
    std::fs::create_dir(&blocker).unwrap();
    let running = run_adder(cluster.journal());
    let mut sum = 0;
    for _ in 0..3 {
        sum += 1;
        assert_eq!(add(&running.handle, Add::Bulky).await.await.unwrap(), sum);
    }
    // The node detects a full disk only when it tries to create the next log segment. It does that once half of the
    // current segment is used, which has not happened yet.
    let storage = cluster.node.session().storage().clone();
    assert!(!storage.is_full());
    let mut waiting = Vec::new();
    for _ in 0..8 {
        waiting.push(add(&running.handle, Add::Bulky).await);
    }
    let mut full = storage.clone();
    while !storage.is_full() {
        full.changed().await;
    }
    running.settle().await;
    assert!(!running.ended.is_finished());
    std::fs::remove_dir(&blocker).unwrap();
    for answer in waiting {
        sum += 1;
        assert_eq!(answer.await.unwrap(), sum);
    }
    running.stop.cancel();
    assert_eq!(running.ended.await.unwrap(), Ended::Stopped);
}
