//! Writes audit entries to the history database. Entries for failed anonymous requests are rate-limited, because anyone
//! can send such requests. Requests above the limit are only counted, not recorded individually.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use host::clock::Clock;
use store::{AuditRecord, History, Record};
use wire::audit::Outcome;

const PERIOD: Duration = Duration::from_secs(60);
pub(super) const PER_ADDRESS: usize = 30;
const MAX_TOTAL: usize = 300;

/// The audit trail of this process.
#[derive(Debug)]
pub struct Trail {
    history: History,
    next_id: AtomicI64,
    budget: Mutex<Budget>,
}

/// Counts the failed anonymous requests in one rate-limit period.
#[derive(Debug, Default)]
struct Budget {
    by_address: BTreeMap<Option<String>, usize>,
    total: usize,
    omitted: u32,
}

impl Budget {
    fn spend(&mut self, address: Option<String>) -> bool {
        if self.total == MAX_TOTAL || self.by_address.get(&address) == Some(&PER_ADDRESS) {
            self.omitted = self.omitted.saturating_add(1);
            return false;
        }
        self.total += 1;
        *self.by_address.entry(address).or_default() += 1;
        true
    }
}

impl Trail {
    pub fn new(history: History) -> Arc<Self> {
        // Start at a random id, so that entry ids from different processes do not collide.
        let next_id = AtomicI64::new(rand::random::<i64>() & (i64::MAX >> 1));
        Arc::new(Self { history, next_id, budget: Mutex::default() })
    }

    /// Periodically resets the rate limit for failed anonymous requests, until the future is dropped.
    pub async fn run(self: Arc<Self>) {
        loop {
            tokio::time::sleep(PERIOD).await;
            self.end_period();
        }
    }

    pub(super) fn end_period(&self) {
        let omitted = std::mem::take(&mut *self.budget()).omitted;
        if omitted > 0 {
            self.store(AuditRecord {
                id: self.next_id(),
                action: Some("TOO_MANY_FAILURES".to_owned()),
                outcome: Outcome::Refused.name().to_owned(),
                omitted,
                ..AuditRecord::default()
            });
        }
    }

    pub(super) fn next_id(&self) -> i64 {
        self.next_id.fetch_add(1, Ordering::Relaxed)
    }

    pub(super) fn add(&self, record: AuditRecord) {
        let is_anonymous_failure = record.user.is_none() && record.outcome != Outcome::Done.name();
        if !is_anonymous_failure || self.budget().spend(record.client_ip.clone()) {
            self.store(record);
        }
    }

    fn store(&self, record: AuditRecord) {
        let recorded_ms = Clock.wall().as_millis();
        self.history.record(Record::Audit(Box::new(AuditRecord { recorded_ms, ..record })));
    }

    fn budget(&self) -> MutexGuard<'_, Budget> {
        self.budget.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
