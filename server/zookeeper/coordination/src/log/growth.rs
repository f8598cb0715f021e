//! Tracks the growth of the log, so that the snapshot scheduler knows when to compact it.

use std::sync::atomic::{AtomicU64, Ordering};

use tokio::sync::Notify;

/// Bytes written to the log since the snapshot that the process started from.
#[derive(Debug, Default)]
pub(crate) struct Growth {
    bytes: AtomicU64,
    /// The waiting task is woken when `bytes` reaches this value.
    wake_at: AtomicU64,
    wake: Notify,
}

impl Growth {
    pub(crate) fn bytes(&self) -> u64 {
        self.bytes.load(Ordering::Acquire)
    }

    pub(crate) fn add(&self, bytes: u64) {
        let total = self.bytes.fetch_add(bytes, Ordering::AcqRel) + bytes;
        if total >= self.wake_at.load(Ordering::Acquire) {
            self.wake.notify_one();
        }
    }

    /// Waits until the total growth of the log reaches `bytes`. Only one task may wait at a time.
    pub(crate) async fn reaches(&self, bytes: u64) {
        self.wake_at.store(bytes, Ordering::Release);
        while self.bytes() < bytes {
            self.wake.notified().await;
        }
    }
}
