//! Event streams of frameworks and operators, with one bounded queue each.
//!
//! A client that does not read its events never delays the master: its stream is closed when the queue is full. The
//! queue limit counts bytes rather than events, because a large framework gets many small events at once when it
//! reconciles all its tasks. What is queued also counts towards the budget that all streams share.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use master_core::{Change, StreamId};
use proto::mesos::v1::scheduler::Event;
use tokio::sync::mpsc;
use web::streams::{Budget, Cost, Hold, Reader};

/// Maximum total size of the events queued for a slow reader; enough for 50,000 tasks with several updates each.
const QUEUE_BYTES: usize = 64 << 20;
/// Approximate memory overhead of a queued event, in addition to its encoded size.
const EVENT_OVERHEAD: usize = 512;

/// The cost of queuing an event whose encoding has about `size` bytes.
pub(crate) fn cost_of(size: usize) -> Cost {
    Cost::new(size + EVENT_OVERHEAD)
}

/// The open event streams of one leadership term.
#[derive(Debug)]
pub struct Streams {
    pub frameworks: Queues<Event>,
    pub operators: Queues<Change>,
}

impl Streams {
    pub fn new(budget: Budget) -> Self {
        Self { frameworks: Queues::new(budget.clone()), operators: Queues::new(budget) }
    }

    /// Closes a framework or operator stream once the queued events have been sent.
    pub fn close(&self, id: &StreamId) {
        self.frameworks.close(id);
        self.operators.close(id);
    }
}

/// The open streams that carry events of one type.
#[derive(Debug)]
pub struct Queues<T> {
    open: Mutex<BTreeMap<StreamId, Queue<T>>>,
    budget: Budget,
}

/// The sending side of a stream.
#[derive(Debug)]
struct Queue<T> {
    events: mpsc::UnboundedSender<Waiting<T>>,
    bytes: Arc<AtomicUsize>,
    reader: Reader,
}

#[derive(Debug)]
struct Waiting<T> {
    event: Arc<T>,
    bytes: usize,
    _hold: Hold,
}

/// The reading side of a stream.
#[derive(Debug)]
pub struct Events<T> {
    waiting: mpsc::UnboundedReceiver<Waiting<T>>,
    bytes: Arc<AtomicUsize>,
    pub reader: Reader,
}

impl<T> Events<T> {
    /// Waits for an event; `None` once the stream has ended. Dropping the future loses no event.
    pub async fn next(&mut self) -> Option<Arc<T>> {
        let waiting = self.waiting.recv().await?;
        self.bytes.fetch_sub(waiting.bytes, Ordering::Relaxed);
        Some(waiting.event)
    }
}

/// The result of queuing an event or an agent frame.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Sent {
    /// Queued for the reader.
    Queued,
    /// The reader was too slow, so its stream or link has been closed.
    Overrun,
    /// The reader is behind, so a message that may be lost was left out.
    Dropped,
    /// The stream or link was not open.
    NotOpen,
}

impl<T> Queues<T> {
    fn new(budget: Budget) -> Self {
        Self { open: Mutex::default(), budget }
    }

    /// Opens a stream.
    pub fn open(&self, id: StreamId) -> Events<T> {
        let (events, waiting) = mpsc::unbounded_channel();
        let (bytes, reader) = (Arc::new(AtomicUsize::new(0)), self.budget.reader());
        let queue = Queue { events, bytes: Arc::clone(&bytes), reader: reader.clone() };
        self.open.lock().unwrap_or_else(PoisonError::into_inner).insert(id, queue);
        Events { waiting, bytes, reader }
    }

    /// Queues an event. Streams that share the event must share its `cost`.
    pub fn send(&self, id: &StreamId, event: Arc<T>, cost: &Cost) -> Sent {
        let bytes = cost.bytes();
        let mut open = self.open.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(queue) = open.get(id) else { return Sent::NotOpen };
        // An empty queue always accepts an event, even one that exceeds the size limit.
        let before = queue.bytes.fetch_add(bytes, Ordering::Relaxed);
        let has_capacity = before == 0 || before + bytes <= QUEUE_BYTES;
        if has_capacity
            && !queue.reader.is_cut_off()
            && queue.events.send(Waiting { event, bytes, _hold: queue.reader.hold(cost) }).is_ok()
        {
            return Sent::Queued;
        }
        open.remove(id);
        Sent::Overrun
    }

    fn close(&self, id: &StreamId) {
        self.open.lock().unwrap_or_else(PoisonError::into_inner).remove(id);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_stream_that_is_not_read_is_closed_once() {
        let streams = Queues::<()>::new(Budget::of_process());
        let id = StreamId::new("s");
        let mut events = streams.open(id.clone());
        let mut queued = 0;
        while streams.send(&id, Arc::new(()), &cost_of(1 << 20)) == Sent::Queued {
            queued += 1;
            assert!(queued <= QUEUE_BYTES >> 20, "the queue is not bounded");
        }
        assert_eq!(
            streams.send(&id, Arc::new(()), &cost_of(1)),
            Sent::NotOpen,
            "the overrun is reported once"
        );
        let mut read = 0;
        while events.next().await.is_some() {
            read += 1;
        }
        assert_eq!(read, queued, "events queued earlier can still be read");
    }

    #[tokio::test]
    async fn a_queue_holds_updates_for_fifty_thousand_tasks() {
        let streams = Queues::<()>::new(Budget::of_process());
        let id = StreamId::new("s");
        let mut events = streams.open(id.clone());
        for _ in 0..2 {
            for _ in 0..50_000 {
                assert_eq!(streams.send(&id, Arc::new(()), &cost_of(100)), Sent::Queued);
            }
            for _ in 0..50_000 {
                events.next().await.unwrap();
            }
        }
        assert_eq!(
            streams.send(&id, Arc::new(()), &cost_of(QUEUE_BYTES + 1)),
            Sent::Queued,
            "an empty queue takes an event of any size"
        );
    }

    #[test]
    fn frameworks_and_operators_share_one_budget_in_which_a_shared_event_counts_once() {
        let streams = Streams::new(Budget::new(8 << 20));
        let ids = ["a", "b", "c"].map(StreamId::new);
        let framework = streams.frameworks.open(ids[0].clone());
        let operators = [&ids[1], &ids[2]].map(|id| streams.operators.open(id.clone()));
        let update = || streams.frameworks.send(&ids[0], Arc::default(), &cost_of(1 << 20));
        (0..5).for_each(|_| assert_eq!(update(), Sent::Queued));
        for _ in 0..6 {
            let (change, cost) = (Arc::new(Change::AgentRemoved("S".into())), cost_of(1 << 20));
            for id in &ids[1..] {
                assert_eq!(streams.operators.send(id, Arc::clone(&change), &cost), Sent::Queued);
            }
        }
        assert!(framework.reader.is_cut_off(), "it has stalled first");
        assert_eq!(update(), Sent::Overrun);
        assert!(!operators.iter().any(|events| events.reader.is_cut_off()));
    }
}
