//! Limits how many bytes a task may fetch.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use super::FetchError;
use super::source::Source;

/// Counts a file's bytes before they are written, and enforces a size limit.
pub(super) trait Meter: Send {
    /// Announces the size of the file, if the source reports it.
    fn expect(
        &mut self,
        bytes: u64,
        source: &Source,
    ) -> impl Future<Output = Result<(), FetchError>> + Send;

    /// Adds `bytes` to the count; fails if that would exceed the limit.
    fn count(
        &mut self,
        bytes: u64,
        source: &Source,
    ) -> impl Future<Output = Result<(), FetchError>> + Send;
}

/// The number of bytes that a task may still fetch. All its downloads and unpacked files share this budget.
#[derive(Debug, Clone)]
pub(super) struct Budget {
    limit: u64,
    left: Arc<AtomicU64>,
}

impl Budget {
    pub(super) fn of(limit: u64) -> Self {
        Self { limit, left: Arc::new(AtomicU64::new(limit)) }
    }

    /// Sets the remaining budget to zero, which aborts all writes in progress.
    pub(super) fn exhaust(&self) {
        self.left.store(0, Ordering::Relaxed);
    }

    /// Takes `bytes` from the budget; fails if fewer are left.
    pub(super) fn take(&self, bytes: u64, source: &Source) -> Result<(), FetchError> {
        let taken = self
            .left
            .try_update(Ordering::Relaxed, Ordering::Relaxed, |left| left.checked_sub(bytes));
        match taken {
            Ok(_) => Ok(()),
            Err(_) => Err(self.exceeded(source)),
        }
    }

    fn exceeded(&self, source: &Source) -> FetchError {
        FetchError::TooLarge { uri: source.display_uri(), limit: self.limit }
    }
}

impl Meter for &Budget {
    async fn expect(&mut self, bytes: u64, source: &Source) -> Result<(), FetchError> {
        match bytes <= self.left.load(Ordering::Relaxed) {
            true => Ok(()),
            false => Err(self.exceeded(source)),
        }
    }

    async fn count(&mut self, bytes: u64, source: &Source) -> Result<(), FetchError> {
        self.take(bytes, source)
    }
}
