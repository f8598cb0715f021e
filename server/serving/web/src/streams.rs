//! The one budget of memory that all event streams of a process share.
//!
//! Whatever waits for a reader, in a queue or in the buffer of its connection, has a [`Cost`] on which the reader has a
//! [`Hold`]. A cost counts once, however many readers hold it. When the budget is exceeded, readers that are behind are
//! cut off. That closes their connections: the server does not ask a stream for more while its client does not read, so
//! merely ending the stream would free nothing.
//!
//! The largest single cost does not count, so that an event of any size can be delivered.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, LazyLock, Mutex, MutexGuard, PoisonError};

use axum::response::Response;
use bytes::Bytes;
use tokio_util::sync::CancellationToken;
use tracing::warn;

use crate::listen::HangUp;

/// The budget of a process.
const PROCESS_BYTES: usize = 256 << 20;
/// What a reader's own entries for one cost take.
const HOLD_BYTES: usize = 96;

/// A budget; clones share it.
#[derive(Debug, Clone)]
pub struct Budget(Arc<Mutex<Ledger>>);

/// The memory that one thing takes; clones stand for the same thing.
#[derive(Debug, Clone)]
pub struct Cost(Arc<Shared>);

/// Changes only under the lock of the ledger.
#[derive(Debug)]
struct Shared {
    bytes: AtomicUsize,
    readers: AtomicUsize,
}

/// The account of one stream.
#[derive(Debug, Clone)]
pub struct Reader {
    budget: Budget,
    id: usize,
    cut_off: CancellationToken,
}

/// Charges a cost to a reader until it is dropped.
#[derive(Debug)]
pub struct Hold {
    budget: Budget,
    reader: usize,
    cost: Cost,
}

impl Budget {
    pub fn new(limit: usize) -> Self {
        Self(Arc::new(Mutex::new(Ledger { limit, ..Ledger::default() })))
    }

    /// The budget that the servers of this process share.
    pub fn of_process() -> Self {
        static BUDGET: LazyLock<Budget> = LazyLock::new(|| Budget::new(PROCESS_BYTES));
        BUDGET.clone()
    }

    /// Opens the account of a new stream.
    pub fn reader(&self) -> Reader {
        Reader { budget: self.clone(), id: self.ledger().tick(), cut_off: CancellationToken::new() }
    }

    /// Raises a cost, for something that is rendered only when the first reader wants it.
    pub fn grow(&self, cost: &Cost, more: usize) {
        let mut ledger = self.ledger();
        let before = cost.0.bytes.fetch_add(more, Relaxed);
        if cost.0.readers.load(Relaxed) > 0 {
            ledger.total.remove(before);
            ledger.total.add(before + more);
            let holding = ledger.backlogs.values_mut();
            holding.filter(|it| it.costs.contains_key(&cost.key())).for_each(|it| it.bytes += more);
            ledger.enforce();
        }
    }

    /// The bytes that wait for readers.
    pub fn used(&self) -> usize {
        self.ledger().total.bytes
    }

    fn ledger(&self) -> MutexGuard<'_, Ledger> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Cost {
    pub fn new(bytes: usize) -> Self {
        Self(Arc::new(Shared { bytes: bytes.into(), readers: 0.into() }))
    }

    pub fn bytes(&self) -> usize {
        self.0.bytes.load(Relaxed)
    }

    fn key(&self) -> usize {
        Arc::as_ptr(&self.0).addr()
    }
}

impl Reader {
    /// A number that no other reader of the budget has.
    pub fn id(&self) -> usize {
        self.id
    }

    /// Charges `cost` to this reader. That may cut off any reader, including this one.
    pub fn hold(&self, cost: &Cost) -> Hold {
        let mut ledger = self.budget.ledger();
        if !self.is_cut_off() {
            ledger.charge(self, cost);
            ledger.enforce();
        }
        Hold { budget: self.budget.clone(), reader: self.id, cost: cost.clone() }
    }

    /// Charges a chunk that only this reader gets, until it has been written to the connection.
    pub fn charged(&self, chunk: Bytes) -> Bytes {
        let hold = self.hold(&Cost::new(chunk.len()));
        attach(chunk, hold)
    }

    pub fn is_cut_off(&self) -> bool {
        self.cut_off.is_cancelled()
    }

    /// Waits until this reader is cut off.
    pub async fn until_cut_off(&self) {
        self.cut_off.cancelled().await;
    }

    /// Has the connection that carries `response` closed if this reader is cut off.
    pub fn guard(&self, response: &mut Response) {
        response.extensions_mut().insert(HangUp(self.cut_off.clone()));
    }
}

impl Drop for Hold {
    fn drop(&mut self) {
        self.budget.ledger().release(self.reader, &self.cost);
    }
}

/// Keeps `holds` until `chunk` has been written to the connection, or the connection is closed.
pub fn attach(chunk: Bytes, holds: impl Send + 'static) -> Bytes {
    struct Attached<T> {
        chunk: Bytes,
        _holds: T,
    }
    impl<T> AsRef<[u8]> for Attached<T> {
        fn as_ref(&self) -> &[u8] {
            &self.chunk
        }
    }
    Bytes::from_owner(Attached { chunk, _holds: holds })
}

#[derive(Debug, Default)]
struct Ledger {
    limit: usize,
    total: Total,
    /// The readers that hold something.
    backlogs: BTreeMap<usize, Backlog>,
    ticks: usize,
}

#[derive(Debug)]
struct Backlog {
    /// Each cost by its key, with the number of holds on it.
    costs: BTreeMap<usize, (Cost, usize)>,
    bytes: usize,
    /// The tick at which the reader last took something, or began to wait.
    moved_at: usize,
    cut_off: CancellationToken,
}

#[derive(Debug, Default)]
struct Total {
    bytes: usize,
    /// How many of the costs have each size.
    sizes: BTreeMap<usize, usize>,
}

impl Ledger {
    fn tick(&mut self) -> usize {
        self.ticks += 1;
        self.ticks
    }

    fn charge(&mut self, reader: &Reader, cost: &Cost) {
        let moved_at = self.tick();
        let backlog = self.backlogs.entry(reader.id).or_insert_with(|| Backlog {
            costs: BTreeMap::new(),
            bytes: 0,
            moved_at,
            cut_off: reader.cut_off.clone(),
        });
        let (_, holds) = backlog.costs.entry(cost.key()).or_insert_with(|| (cost.clone(), 0));
        *holds += 1;
        if *holds == 1 {
            backlog.bytes += cost.bytes() + HOLD_BYTES;
            self.total.join(cost);
        }
    }

    fn release(&mut self, reader: usize, cost: &Cost) {
        let now = self.tick();
        // The holds of a reader that has been cut off no longer count.
        let Some(backlog) = self.backlogs.get_mut(&reader) else { return };
        let Entry::Occupied(mut held) = backlog.costs.entry(cost.key()) else { return };
        backlog.moved_at = now;
        held.get_mut().1 -= 1;
        if held.get().1 == 0 {
            held.remove();
            backlog.bytes -= cost.bytes() + HOLD_BYTES;
            self.total.leave(cost);
        }
        if backlog.costs.is_empty() {
            self.backlogs.remove(&reader);
        }
    }

    fn enforce(&mut self) {
        while self.total.without_largest() > self.limit
            && let Some(backlog) = self.furthest_behind().and_then(|id| self.backlogs.remove(&id))
        {
            warn!(
                "closing the connection of a client that is {} bytes behind, because all such clients together may hold only {} MiB",
                backlog.bytes,
                self.limit >> 20
            );
            backlog.costs.values().for_each(|(cost, _)| self.total.leave(cost));
            backlog.cut_off.cancel();
        }
    }

    /// The reader that has not moved for the longest time. Those that hold less than half the average are spared, because
    /// cutting them off would free little.
    fn furthest_behind(&self) -> Option<usize> {
        let sum: usize = self.backlogs.values().map(|backlog| backlog.bytes).sum();
        let average = sum.checked_div(self.backlogs.len())?;
        let large = self.backlogs.iter().filter(|(_, backlog)| backlog.bytes >= average / 2);
        large.min_by_key(|(_, backlog)| backlog.moved_at).map(|(id, _)| *id)
    }
}

impl Total {
    /// Counts one more reader of `cost`.
    fn join(&mut self, cost: &Cost) {
        self.bytes += HOLD_BYTES;
        if cost.0.readers.fetch_add(1, Relaxed) == 0 {
            self.add(cost.bytes());
        }
    }

    fn leave(&mut self, cost: &Cost) {
        self.bytes -= HOLD_BYTES;
        if cost.0.readers.fetch_sub(1, Relaxed) == 1 {
            self.remove(cost.bytes());
        }
    }

    fn add(&mut self, size: usize) {
        self.bytes += size;
        *self.sizes.entry(size).or_default() += 1;
    }

    fn remove(&mut self, size: usize) {
        self.bytes -= size;
        if let Entry::Occupied(mut count) = self.sizes.entry(size) {
            *count.get_mut() -= 1;
            if *count.get() == 0 {
                count.remove();
            }
        }
    }

    fn without_largest(&self) -> usize {
        self.bytes - self.sizes.last_key_value().map_or(0, |(size, _)| *size)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: usize = 1 << 20;

    #[test]
    fn a_shared_cost_counts_once_and_only_while_it_is_held() {
        let (budget, cost) = (Budget::new(MIB), Cost::new(MIB));
        let readers = [(); 100].map(|()| budget.reader());
        let holds = readers.each_ref().map(|reader| [reader.hold(&cost), reader.hold(&cost)]);
        budget.grow(&cost, 99 * MIB);
        assert_eq!(budget.used(), 100 * MIB + 100 * HOLD_BYTES);
        assert!(!readers.iter().any(Reader::is_cut_off), "one event may have any size");
        drop(holds);
        assert_eq!(budget.used(), 0);
    }

    #[test]
    fn the_reader_that_has_stalled_longest_is_cut_off_unless_it_holds_little() {
        let budget = Budget::new(7 * MIB);
        let [small, moving, stalled, new] = [(); 4].map(|()| budget.reader());
        let take = |reader: &Reader, bytes| reader.charged(vec![0; bytes].into());
        let first = take(&moving, 1);
        let held = [take(&small, 100), take(&moving, 4 * MIB), take(&stalled, 4 * MIB)];
        drop(first);
        let newest = take(&new, 4 * MIB + 1);
        let cut_off = [&small, &moving, &stalled, &new].map(Reader::is_cut_off);
        assert_eq!(cut_off, [false, false, true, false]);
        drop((held, newest));
        assert_eq!(budget.used(), 0);
    }

    #[test]
    fn a_cost_that_grows_can_exceed_the_budget() {
        let budget = Budget::new(MIB);
        let (reader, costs) = (budget.reader(), [Cost::new(1), Cost::new(1)]);
        let _holds = costs.each_ref().map(|cost| reader.hold(cost));
        costs.iter().for_each(|cost| budget.grow(cost, 2 * MIB));
        assert!(reader.is_cut_off());
        assert_eq!(budget.used(), 0);
    }
}
