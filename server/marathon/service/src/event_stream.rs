//! Delivers events to the readers of `/v2/events`, to webhooks and to the console.
//!
//! Each reader has a bounded buffer. A reader that falls behind receives `None` and must be disconnected. Events are
//! never replayed. Large events that wait for a reader count towards the budget that all streams share.

mod published;
mod trees;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use marathon_core::Snapshot;
use tokio::sync::{broadcast, mpsc};
use web::streams::{Budget, Hold, Reader};
use wire::marathon::Event;

pub(super) use self::published::{Form, Published};
use self::trees::Trees;

type Sender = broadcast::Sender<Option<Arc<Queued>>>;

/// An event in the queue that the readers share.
#[derive(Debug)]
struct Queued {
    published: Arc<Published>,
    /// The holds of the readers that have not taken it yet, by their ids.
    holds: Mutex<BTreeMap<usize, Vec<Hold>>>,
}

/// The sending side; cheap to clone.
#[derive(Debug, Clone)]
pub(crate) struct Events {
    /// Sends events to the console and to readers outside this process.
    readers: Sender,
    /// Sends events to the other subscribers inside this process. These subscribers are not counted as readers of the
    /// event stream.
    followers: Sender,
    term: Arc<Mutex<Term>>,
    budget: Budget,
    /// The accounts of those who subscribe to `readers`.
    accounts: Arc<Mutex<Vec<Weak<Reader>>>>,
}

/// State that lasts for one leadership term.
#[derive(Debug, Default)]
struct Term {
    /// The group trees before and after each running deployment, keyed by deployment id. All events of a deployment
    /// share these trees.
    trees: BTreeMap<String, Arc<Trees>>,
    tap: Option<mpsc::UnboundedSender<Arc<Published>>>,
}

/// One reader's subscription to the events.
#[derive(Debug)]
pub struct EventStream {
    queue: broadcast::Receiver<Option<Arc<Queued>>>,
    pub(super) account: Arc<Reader>,
}

impl Events {
    /// Creates a stream whose readers may lag behind by `capacity` events.
    pub(crate) fn new(capacity: usize) -> Self {
        Self::within(Budget::of_process(), capacity)
    }

    /// Like [`Self::new`], with another budget than that of the process.
    pub(crate) fn within(budget: Budget, capacity: usize) -> Self {
        let channel = || broadcast::channel(capacity.max(1)).0;
        let (term, accounts) = Default::default();
        Self { readers: channel(), followers: channel(), term, budget, accounts }
    }

    /// Sends an event to all readers; without readers it is dropped.
    pub(crate) fn publish(&self, event: Event) {
        self.send(Published::new(event, None));
    }

    /// Publishes an event that the core emitted. `snapshot` is the state that was committed together with the event.
    pub(super) fn publish_from(&self, event: Event, snapshot: &Snapshot) {
        let trees = event.plan().map(|plan| {
            let known = self.term().trees.remove(&plan.id);
            let trees =
                known.unwrap_or_else(|| Arc::new(Trees::of(plan, snapshot, self.budget.clone())));
            if !matches!(event, Event::DeploymentSuccess(_) | Event::DeploymentFailed(_)) {
                self.term().trees.insert(plan.id.clone(), Arc::clone(&trees));
            }
            trees
        });
        self.send(Published::new(event, trees));
    }

    /// Subscribes to all events until this process stops being the leader. The returned queue is unbounded, so the code
    /// that reads it must never wait for a client, or events would pile up in memory.
    pub(super) fn tap(&self) -> mpsc::UnboundedReceiver<Arc<Published>> {
        let (sender, receiver) = mpsc::unbounded_channel();
        self.term().tap = Some(sender);
        receiver
    }

    fn term(&self) -> MutexGuard<'_, Term> {
        self.term.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn send(&self, event: Published) {
        let event = Arc::new(event);
        // Ignore send errors, which only mean that there are no receivers.
        if let Some(tap) = &self.term().tap {
            let _ = tap.send(Arc::clone(&event));
        }
        let free = Queued { published: Arc::clone(&event), holds: Mutex::default() };
        let _ = self.followers.send(Some(Arc::new(free)));
        let costs = if self.readers() > 0 { event.costs() } else { Vec::new() };
        let mut holds = BTreeMap::new();
        if !costs.is_empty() {
            for account in self.accounts().iter().filter_map(Weak::upgrade) {
                holds.insert(account.id(), costs.iter().map(|cost| account.hold(cost)).collect());
            }
        }
        let _ = self.readers.send(Some(Arc::new(Queued { published: event, holds: holds.into() })));
    }

    fn accounts(&self) -> MutexGuard<'_, Vec<Weak<Reader>>> {
        self.accounts.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Ends the streams of all current readers, because this process no longer leads.
    pub(super) fn end_all(&self) {
        *self.term() = Term::default();
        let _ = self.followers.send(None);
        let _ = self.readers.send(None);
    }

    /// Subscribes to future events.
    pub(crate) fn subscribe(&self) -> EventStream {
        let (queue, account) = (self.readers.subscribe(), Arc::new(self.budget.reader()));
        let mut accounts = self.accounts();
        accounts.retain(|account| account.strong_count() > 0);
        accounts.push(Arc::downgrade(&account));
        EventStream { queue, account }
    }

    /// Subscribes to future events without being included in the reader count.
    pub(crate) fn follow(&self) -> EventStream {
        EventStream { queue: self.followers.subscribe(), account: Arc::new(self.budget.reader()) }
    }

    /// Number of readers.
    pub(crate) fn readers(&self) -> usize {
        self.readers.receiver_count()
    }
}

impl EventStream {
    /// The next event; `None` if the reader fell behind, leadership was lost or the process is stopping. The reader
    /// must then be disconnected.
    pub async fn next(&mut self) -> Option<Arc<Event>> {
        self.next_published().await.map(|(published, _)| Arc::clone(&published.event))
    }

    /// Like [`Self::next`], for readers that pass the event on as JSON. They keep the holds until they have done so.
    pub(super) async fn next_published(&mut self) -> Option<(Arc<Published>, Vec<Hold>)> {
        let queued =
            self.queue.recv().await.ok().flatten().filter(|_| !self.account.is_cut_off())?;
        let mut holds = queued.holds.lock().unwrap_or_else(PoisonError::into_inner);
        Some((Arc::clone(&queued.published), holds.remove(&self.account.id()).unwrap_or_default()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn disconnected(number: u32) -> Event {
        Event::SchedulerDisconnected { timestamp: number.to_string() }
    }

    #[tokio::test]
    async fn a_reader_receives_events_in_order_from_when_it_subscribed() {
        let events = Events::new(8);
        events.publish(disconnected(0));
        let mut reader = events.subscribe();
        events.publish(disconnected(1));
        events.publish(disconnected(2));
        assert_eq!(reader.next().await.as_deref(), Some(&disconnected(1)));
        assert_eq!(reader.next().await.as_deref(), Some(&disconnected(2)));
    }

    #[tokio::test]
    async fn streams_end_when_leadership_ends_and_new_ones_work() {
        let events = Events::new(8);
        let mut reader = events.subscribe();
        events.publish(disconnected(1));
        events.end_all();
        assert_eq!(reader.next().await.as_deref(), Some(&disconnected(1)));
        assert_eq!(reader.next().await, None);
        let mut later = events.subscribe();
        events.publish(disconnected(2));
        assert_eq!(later.next().await.as_deref(), Some(&disconnected(2)));
    }

    #[tokio::test]
    async fn a_reader_that_falls_behind_is_disconnected() {
        let events = Events::new(2);
        let mut slow = events.subscribe();
        for number in 0..3 {
            events.publish(disconnected(number));
        }
        assert_eq!(slow.next().await, None);
    }
}
