//! Subscriptions to the changes under a path prefix, in either the znode tree or the platform's records.
//!
//! Applying an entry never waits for a reader. Each subscription has a queue of at most [`QUEUE`] changes. If an
//! entry's changes do not fit, the queue is discarded, and the reader gets the complete newest state instead
//! ([`Event::Resync`]). A subscription also starts with a resync, so readers need no separate code for the initial
//! state.
//!
//! Invariant: a reader that starts from a resync and applies all subsequent changes ends up with the state at the zxid
//! of the last change. The changes of one entry arrive together.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;
use zookeeper_core::{Change, Namespace, StateMachine, Zxid};

use crate::raft::Published;
use crate::session::Loaded;

/// Maximum number of changes queued for a reader before it has to resync.
pub const QUEUE: usize = 4_096;

/// An event of a subscription.
#[derive(Debug, Clone)]
pub enum Event {
    /// A snapshot of all nodes and records under the prefix, taken at one zxid. It replaces the reader's previous
    /// state.
    Resync(Loaded),
    /// The changes made by one entry, in order.
    Changed {
        /// Zxid of the entry.
        zxid: Zxid,
        /// The changes under the prefix; never empty.
        changes: Vec<Change>,
    },
}

/// A subscription to the changes under a prefix. Dropping it unsubscribes.
#[derive(Debug)]
pub struct Subscription {
    queue: Arc<Queue>,
    published: Arc<Published>,
    ended: CancellationToken,
    /// Zxid of the last resync. The reader already knows all changes up to it.
    since: Zxid,
}

#[derive(Debug)]
struct Queue {
    namespace: Namespace,
    prefix: String,
    waiting: Mutex<Waiting>,
    arrived: Notify,
}

#[derive(Debug, Default)]
struct Waiting {
    entries: VecDeque<(Zxid, Vec<Change>)>,
    count: usize,
    /// While set, no changes are queued. Cleared when the reader receives its resync event.
    is_suspended: bool,
}

/// All subscriptions of this process.
#[derive(Debug, Default)]
pub(crate) struct Subscriptions {
    queues: Mutex<Vec<Weak<Queue>>>,
}

impl Subscriptions {
    /// Queues the changes of one entry. Publish the state that includes these changes before calling this.
    pub(crate) fn changed(&self, zxid: Zxid, changes: &[Change]) {
        if !changes.is_empty() {
            self.each(|queue| queue.push(zxid, changes));
        }
    }

    /// Makes every reader resync, because the whole state was replaced.
    pub(crate) fn replaced(&self) {
        self.each(Queue::suspend);
    }

    fn each(&self, mut act: impl FnMut(&Queue)) {
        let mut queues = self.queues.lock().unwrap_or_else(PoisonError::into_inner);
        queues.retain(|queue| queue.upgrade().inspect(|queue| act(queue)).is_some());
    }
}

impl Queue {
    fn lock(&self) -> MutexGuard<'_, Waiting> {
        // No update made under this lock is ever left half done, so the data is sound even if another thread panicked.
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn push(&self, zxid: Zxid, changes: &[Change]) {
        let is_relevant =
            |change: &&Change| change.namespace == self.namespace && change.is_under(&self.prefix);
        let changes: Vec<_> = changes.iter().filter(is_relevant).cloned().collect();
        if changes.is_empty() {
            return;
        }
        let mut waiting = self.lock();
        if waiting.is_suspended {
            return;
        }
        if waiting.count + changes.len() > QUEUE {
            *waiting = Waiting { is_suspended: true, ..Waiting::default() };
        } else {
            waiting.count += changes.len();
            waiting.entries.push_back((zxid, changes));
        }
        drop(waiting);
        self.arrived.notify_one();
    }

    fn suspend(&self) {
        *self.lock() = Waiting { is_suspended: true, ..Waiting::default() };
        self.arrived.notify_one();
    }
}

impl Subscription {
    pub(crate) fn new(
        published: Arc<Published>,
        ended: CancellationToken,
        namespace: Namespace,
        prefix: &str,
    ) -> Self {
        let waiting = Waiting { is_suspended: true, ..Waiting::default() };
        let queue = Arc::new(Queue {
            namespace,
            prefix: prefix.to_owned(),
            waiting: Mutex::new(waiting),
            arrived: Notify::new(),
        });
        let subscriptions = &published.subscriptions;
        let mut queues = subscriptions.queues.lock().unwrap_or_else(PoisonError::into_inner);
        queues.push(Arc::downgrade(&queue));
        drop(queues);
        Self { queue, published, ended, since: Zxid::default() }
    }

    /// Waits for the next event. The first is always a resync. Returns `None` once the node has stopped.
    pub async fn next(&mut self) -> Option<Event> {
        loop {
            if let Some(event) = self.take() {
                return Some(event);
            }
            tokio::select! {
                () = self.queue.arrived.notified() => {}
                () = self.ended.cancelled() => return self.take(),
            }
        }
    }

    fn take(&mut self) -> Option<Event> {
        let mut waiting = self.queue.lock();
        if waiting.is_suspended {
            waiting.is_suspended = false;
            // A state is always published before its changes are queued, so the current state includes every change
            // that was discarded from the queue. It may also include changes that have yet to be queued; the loop below
            // skips those by their zxid.
            let state: Arc<StateMachine> = self.published.state();
            drop(waiting);
            self.since = state.zxid();
            return Some(Event::Resync(Loaded::new(state, &self.queue.prefix)));
        }
        while let Some((zxid, changes)) = waiting.entries.pop_front() {
            waiting.count -= changes.len();
            if zxid > self.since {
                return Some(Event::Changed { zxid, changes });
            }
        }
        None
    }
}
