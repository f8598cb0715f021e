//! Event streams of frameworks and operators, with one bounded queue each.
//!
//! A client that does not read its events never delays the master: its stream is closed when the queue is full. The
//! queue limit counts bytes rather than events, because a large framework gets many small events at once when it
//! reconciles all its tasks.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use master_core::{Change, StreamId};
use proto::mesos::v1::scheduler::Event;
use tokio::sync::mpsc;

/// Maximum total size of the events queued for a slow reader; enough for 50,000 tasks with several updates each.
const QUEUE_BYTES: usize = 64 << 20;
/// Approximate memory overhead of a queued event, in addition to its encoded size.
const EVENT_OVERHEAD: usize = 512;

/// The open event streams of one leadership term.
#[derive(Debug, Default)]
pub struct Streams {
    pub frameworks: Queues<Event>,
    pub operators: Queues<Change>,
}

impl Streams {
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
}

impl<T> Default for Queues<T> {
    fn default() -> Self {
        Self { open: Mutex::default() }
    }
}

/// The sending side of a stream.
#[derive(Debug)]
struct Queue<T> {
    events: mpsc::UnboundedSender<Waiting<T>>,
    bytes: Arc<AtomicUsize>,
}

#[derive(Debug)]
struct Waiting<T> {
    event: Arc<T>,
    bytes: usize,
}

/// The reading side of a stream.
#[derive(Debug)]
pub struct Events<T> {
    waiting: mpsc::UnboundedReceiver<Waiting<T>>,
    taken: Vec<Waiting<T>>,
    bytes: Arc<AtomicUsize>,
}

impl<T> Events<T> {
    /// Waits for an event, then takes up to `limit` events. Returns an empty list once the stream has ended. Dropping
    /// the future loses no events.
    pub async fn next(&mut self, limit: usize) -> Vec<Arc<T>> {
        self.waiting.recv_many(&mut self.taken, limit).await;
        let bytes = self.taken.iter().map(|waiting| waiting.bytes).sum();
        self.bytes.fetch_sub(bytes, Ordering::Relaxed);
        self.taken.drain(..).map(|waiting| waiting.event).collect()
    }
}

/// The result of queuing an event or an agent frame.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Sent {
    /// Queued for the reader.
    Queued,
    /// The reader was too slow, so its stream or link has been closed.
    Overrun,
    /// The stream or link was not open.
    NotOpen,
}

impl<T> Queues<T> {
    /// Opens a stream.
    pub fn open(&self, id: StreamId) -> Events<T> {
        let (events, waiting) = mpsc::unbounded_channel();
        let bytes = Arc::new(AtomicUsize::new(0));
        let queue = Queue { events, bytes: Arc::clone(&bytes) };
        self.open.lock().unwrap_or_else(PoisonError::into_inner).insert(id, queue);
        Events { waiting, taken: Vec::new(), bytes }
    }

    /// Queues an event whose encoding has about `size` bytes.
    pub fn send(&self, id: &StreamId, event: Arc<T>, size: usize) -> Sent {
        let bytes = size + EVENT_OVERHEAD;
        let mut open = self.open.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(queue) = open.get(id) else { return Sent::NotOpen };
        // An empty queue always accepts an event, even one that exceeds the size limit.
        let before = queue.bytes.fetch_add(bytes, Ordering::Relaxed);
        let has_capacity = before == 0 || before + bytes <= QUEUE_BYTES;
        if has_capacity && queue.events.send(Waiting { event, bytes }).is_ok() {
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
        let streams = Queues::<()>::default();
        let id = StreamId::new("s");
        let mut events = streams.open(id.clone());
        let mut queued = 0;
        while streams.send(&id, Arc::new(()), 1 << 20) == Sent::Queued {
            queued += 1;
            assert!(queued <= QUEUE_BYTES >> 20, "the queue is not bounded");
        }
        assert_eq!(
            streams.send(&id, Arc::new(()), 1),
            Sent::NotOpen,
            "the overrun is reported once"
        );
        let mut read = 0;
        loop {
            let taken = events.next(10).await.len();
            if taken == 0 {
                break;
            }
            read += taken;
        }
        assert_eq!(read, queued, "events queued earlier can still be read");
    }

    #[tokio::test]
    async fn a_queue_holds_updates_for_fifty_thousand_tasks() {
        let streams = Queues::<()>::default();
        let id = StreamId::new("s");
        let mut events = streams.open(id.clone());
        for _ in 0..2 {
            for _ in 0..50_000 {
                assert_eq!(streams.send(&id, Arc::new(()), 100), Sent::Queued);
            }
            let mut read = 0;
            while read < 50_000 {
                read += events.next(256).await.len();
            }
        }
        assert_eq!(
            streams.send(&id, Arc::new(()), QUEUE_BYTES + 1),
            Sent::Queued,
            "an empty queue takes an event of any size"
        );
    }
}
