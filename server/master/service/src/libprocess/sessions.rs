//! The subscribed schedulers. A task for each forwards its events, until its stream or its link ends.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use master_core::StreamId;
use proto::mesos::v1::FrameworkId;
use proto::mesos::v1::scheduler::Event;
use tokio::sync::mpsc;
use web::auth::{Identity, SchedulerCheck};
use web::libprocess::{Link, Message, Peer};

use super::translate::{self, Writer};
use crate::subscription::Subscription;

/// Each session holds two connections.
const MAX_SESSIONS: usize = 4_096;
/// How long a session outlives its link. A driver's last calls come on another connection, and may still be under way.
const LINGER: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
pub(crate) struct Sessions(Mutex<BTreeMap<Peer, Arc<Session>>>);

/// A subscribed scheduler. Its task ends when this is dropped.
#[derive(Debug)]
pub(crate) struct Session {
    pub(crate) identity: Identity,
    pub(crate) stream: StreamId,
    pub(crate) writer: Arc<Writer>,
    replies: mpsc::Sender<Vec<Message>>,
}

impl Session {
    /// Sends messages ahead of the queued events. Returns false if earlier ones are still waiting.
    pub(crate) fn reply(&self, messages: Vec<Message>) -> bool {
        self.replies.try_send(messages).is_ok()
    }
}

impl Sessions {
    /// What a scheduler is told if it has no credentials but needs them.
    pub(crate) const NEEDS_CREDENTIALS: &str = "This cluster requires credentials from frameworks; give the driver a \
        Credential that is in the masters' --credentials, and whose principal is not the name of an account";

    pub(crate) fn get(&self, scheduler: &Peer) -> Option<Arc<Session>> {
        self.lock().get(scheduler).cloned()
    }

    /// The stream of a framework whose scheduler runs at `ip`.
    pub(crate) fn stream_of(&self, framework: &FrameworkId, ip: IpAddr) -> Option<StreamId> {
        let sessions = self.lock();
        let mut own = sessions.iter().filter(|(peer, _)| peer.ip() == ip).map(|(_, it)| it);
        own.find(|it| it.writer.framework == *framework).map(|it| it.stream.clone())
    }

    pub(crate) fn check_room(&self) -> Result<(), String> {
        if self.lock().len() < MAX_SESSIONS {
            return Ok(());
        }
        Err(format!("{MAX_SESSIONS} schedulers use libprocess already, which is the limit"))
    }

    /// Greets a scheduler whose subscription the core has confirmed, and forwards its events from then on.
    pub(crate) fn start(&self, scheduler: Peer, identity: Identity, forwarder: Forwarder) {
        let (replies, waiting) = mpsc::channel(1);
        let Subscription { leading, id, .. } = &forwarder.subscription;
        let (stream, writer) = (id.clone(), Arc::clone(&forwarder.writer));
        let session = Session { identity: identity.clone(), stream, writer, replies };
        self.lock().insert(scheduler.clone(), Arc::new(session));
        let (tracker, ended) = (leading.tracker.clone(), leading.ended.clone());
        let forwarding = Box::pin(forwarder.run(scheduler, identity, waiting));
        tracker.spawn(ended.run_until_cancelled_owned(forwarding));
    }

    fn end(&self, scheduler: &Peer, stream: &StreamId) {
        let mut sessions = self.lock();
        if sessions.get(scheduler).is_some_and(|session| session.stream == *stream) {
            sessions.remove(scheduler);
        }
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<Peer, Arc<Session>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// What the task of a session works with.
pub(crate) struct Forwarder {
    pub(crate) subscription: Subscription<Event>,
    pub(crate) link: Link,
    pub(crate) writer: Arc<Writer>,
    pub(crate) greeting: Message,
    pub(crate) check: Arc<SchedulerCheck>,
}

impl Forwarder {
    async fn run(
        mut self,
        scheduler: Peer,
        identity: Identity,
        replies: mpsc::Receiver<Vec<Message>>,
    ) {
        let (reader, check) = (self.subscription.events.reader.clone(), Arc::clone(&self.check));
        let last = tokio::select! {
            biased;
            () = check.revoked(&identity) => Some(translate::error(Sessions::NEEDS_CREDENTIALS)),
            () = reader.until_cut_off() => None,
            forwarded = self.forward(replies) => {
                if forwarded.is_err() {
                    tokio::time::sleep(LINGER).await;
                }
                None
            }
        };
        self.subscription.leading.sessions.end(&scheduler, &self.subscription.id);
        drop(self.subscription);
        self.link.finish(last.as_slice()).await;
    }

    /// Returns when the stream or the session has ended, and fails when the link has.
    async fn forward(&mut self, mut replies: mpsc::Receiver<Vec<Message>>) -> std::io::Result<()> {
        let mut messages = vec![self.greeting.clone()];
        while self.subscription.leading.may_send().await {
            for message in &messages {
                self.link.send(message).await?;
            }
            let next = tokio::select! {
                biased;
                () = self.link.closed() => return Err(std::io::ErrorKind::BrokenPipe.into()),
                // A driver ignores offers until it has been greeted.
                replies = replies.recv() => replies,
                event = self.subscription.events.next() => {
                    event.map(|it| Vec::from_iter(self.writer.message(Arc::unwrap_or_clone(it))))
                }
            };
            let Some(next) = next else { break };
            messages = next;
        }
        Ok(())
    }
}
