//! Routes the core's replies to the callers that are waiting for them.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use master_core::Reply;
use model::RequestId;
use tokio::sync::oneshot;

/// The calls that are waiting for a reply.
#[derive(Debug, Default)]
pub struct Replies {
    waiting: Mutex<Waiting>,
}

#[derive(Debug, Default)]
struct Waiting {
    next: u64,
    senders: BTreeMap<RequestId, oneshot::Sender<Reply>>,
}

impl Replies {
    /// Allocates a request id and registers it to receive a reply. The id stays registered until the returned value is
    /// dropped.
    pub fn expect(&self) -> Expected<'_> {
        let (sender, reply) = oneshot::channel();
        let mut waiting = self.waiting.lock().unwrap_or_else(PoisonError::into_inner);
        let id = RequestId(waiting.next);
        waiting.next += 1;
        waiting.senders.insert(id, sender);
        Expected { replies: self, id, reply }
    }

    /// Delivers a reply if the caller is still waiting for it.
    pub fn deliver(&self, id: RequestId, reply: Reply) {
        let mut waiting = self.waiting.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(sender) = waiting.senders.remove(&id) {
            // Sending fails if the client has disconnected, in which case the reply is not needed.
            let _ = sender.send(reply);
        }
    }
}

/// A pending reply. Dropping it unregisters the request id.
#[derive(Debug)]
pub struct Expected<'a> {
    replies: &'a Replies,
    /// Request id to send with the call.
    pub id: RequestId,
    reply: oneshot::Receiver<Reply>,
}

impl Expected<'_> {
    /// Waits for the reply; `None` if there will not be one.
    pub async fn reply(&mut self) -> Option<Reply> {
        (&mut self.reply).await.ok()
    }
}

impl Drop for Expected<'_> {
    fn drop(&mut self) {
        let mut waiting = self.replies.waiting.lock().unwrap_or_else(PoisonError::into_inner);
        waiting.senders.remove(&self.id);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn replies_reach_waiting_callers_and_dropped_callers_are_unregistered() {
        let replies = Replies::default();
        let mut first = replies.expect();
        let second = replies.expect();
        replies.deliver(first.id, Reply::Done);
        assert!(matches!(first.reply().await, Some(Reply::Done)));
        assert_eq!(replies.waiting.lock().unwrap().senders.len(), 1);
        drop(second);
        assert!(replies.waiting.lock().unwrap().senders.is_empty());
    }
}
