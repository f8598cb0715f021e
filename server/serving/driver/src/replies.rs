//! Routes a core's replies to the callers that are waiting for them.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use model::RequestId;
use tokio::sync::oneshot;

/// The calls that are waiting for a reply.
#[derive(Debug)]
pub struct Replies<R> {
    waiting: Mutex<Waiting<R>>,
}

#[derive(Debug)]
struct Waiting<R> {
    next: u64,
    senders: BTreeMap<RequestId, oneshot::Sender<R>>,
}

impl<R> Default for Replies<R> {
    fn default() -> Self {
        Self { waiting: Mutex::new(Waiting { next: 0, senders: BTreeMap::new() }) }
    }
}

impl<R> Replies<R> {
    /// Allocates a request id and registers it to receive a reply. The id stays registered until the returned value is
    /// dropped.
    pub fn expect(&self) -> Expected<'_, R> {
        let (sender, reply) = oneshot::channel();
        let mut waiting = self.lock();
        let id = RequestId(waiting.next);
        waiting.next += 1;
        waiting.senders.insert(id, sender);
        Expected { replies: self, id, reply }
    }

    /// Delivers a reply if the caller is still waiting for it.
    pub fn deliver(&self, id: RequestId, reply: R) {
        let mut waiting = self.lock();
        if let Some(sender) = waiting.senders.remove(&id) {
            // Sending fails if the client has disconnected, in which case the reply is not needed.
            let _ = sender.send(reply);
        }
    }

    /// Tells all callers that no reply will come, because the core is gone.
    pub fn cancel_all(&self) {
        self.lock().senders.clear();
    }

    fn lock(&self) -> MutexGuard<'_, Waiting<R>> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A pending reply. Dropping it unregisters the request id.
#[derive(Debug)]
pub struct Expected<'a, R> {
    replies: &'a Replies<R>,
    /// Request id to send with the call.
    pub id: RequestId,
    reply: oneshot::Receiver<R>,
}

impl<R> Expected<'_, R> {
    /// Waits for the reply; `None` if there will not be one.
    pub async fn reply(&mut self) -> Option<R> {
        (&mut self.reply).await.ok()
    }
}

impl<R> Drop for Expected<'_, R> {
    fn drop(&mut self) {
        let mut waiting = self.replies.lock();
        waiting.senders.remove(&self.id);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn each_caller_gets_its_own_reply_or_learns_that_none_will_come() {
        let replies = Replies::default();
        let (mut first, mut second) = (replies.expect(), replies.expect());
        replies.deliver(second.id, "second");
        replies.cancel_all();
        assert_eq!((first.reply().await, second.reply().await), (None, Some("second")));
    }

    #[test]
    fn a_caller_that_gives_up_leaves_nothing_behind() {
        let replies = Replies::default();
        let id = replies.expect().id;
        assert!(replies.lock().senders.is_empty());
        replies.deliver(id, "late");
    }
}
