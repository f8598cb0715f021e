//! Carries the calls of custom executors to the core, and its answers and events back.
//!
//! Events wait in the process's budget for streams. An executor that does not read is cut off there, and has to
//! subscribe again.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use agent_core::{CallRefusal, Command, ExecutorCall};
use driver::Replies;
use model::RequestId;
use prost::Message as _;
use proto::mesos::v1::executor::Event;
use tokio::sync::mpsc;
use tokio_util::task::TaskTracker;
use web::streams::{Budget, Cost, Hold, Reader};

/// What an event takes in a queue, besides its content.
const EVENT_BYTES: usize = size_of::<Event>() + 128;

type Queued = (Box<Event>, Hold);

/// The calls and streams that are open; clones share them.
#[derive(Clone)]
pub(crate) struct ExecutorCalls(Arc<Shared>);

struct Shared {
    inbox: mpsc::Sender<Command>,
    replies: Replies<Result<(), CallRefusal>>,
    streams: Mutex<BTreeMap<RequestId, (Reader, mpsc::UnboundedSender<Queued>)>>,
    tracker: TaskTracker,
}

/// The events for one executor. Dropping this tells the core that the stream has ended.
pub(crate) struct Subscription {
    pub(crate) reader: Reader,
    pub(crate) events: mpsc::UnboundedReceiver<Queued>,
    id: RequestId,
    calls: ExecutorCalls,
}

impl ExecutorCalls {
    pub(crate) fn new(inbox: mpsc::Sender<Command>, tracker: TaskTracker) -> Self {
        Self(Arc::new(Shared {
            inbox,
            replies: Replies::default(),
            streams: Mutex::default(),
            tracker,
        }))
    }

    /// Makes a call, and returns its stream if it subscribes. `None` means that the agent is stopping.
    pub(crate) async fn call(
        &self,
        call: ExecutorCall,
    ) -> Option<Result<Option<Subscription>, CallRefusal>> {
        let mut expected = self.0.replies.expect();
        let id = expected.id;
        let subscription = call.subscribes().then(|| {
            let (reader, (sender, events)) =
                (Budget::of_process().reader(), mpsc::unbounded_channel());
            self.streams().insert(id, (reader.clone(), sender));
            Subscription { reader, events, id, calls: self.clone() }
        });
        self.0.inbox.send(Command::ExecutorCalled(id, Box::new(call))).await.ok()?;
        let answer = tokio::select! {
            biased;
            answer = expected.reply() => answer?,
            () = self.stopped() => return None,
        };
        Some(answer.map(|()| subscription))
    }

    /// Waits until the core takes no more commands.
    pub(crate) async fn stopped(&self) {
        self.0.inbox.closed().await;
    }

    pub(crate) fn answer(&self, id: RequestId, answer: Result<(), CallRefusal>) {
        self.0.replies.deliver(id, answer);
    }

    pub(crate) fn notify(&self, stream: RequestId, event: Box<Event>) {
        let streams = self.streams();
        let Some((reader, sender)) = streams.get(&stream).filter(|(it, _)| !it.is_cut_off()) else {
            return;
        };
        // A task shares its data with the core, so a burst of large tasks does not cut off their executor.
        let shared =
            event.launch.as_ref().and_then(|it| it.task.data.as_ref()).map_or(0, |data| data.len());
        let hold = reader.hold(&Cost::new(EVENT_BYTES + event.encoded_len() - shared));
        // If the executor has just hung up, the core is about to learn that.
        let _closed = sender.send((event, hold));
    }

    /// Ends a stream after the events that it has been sent.
    pub(crate) fn close(&self, stream: RequestId) {
        self.streams().remove(&stream);
    }

    fn streams(
        &self,
    ) -> MutexGuard<'_, BTreeMap<RequestId, (Reader, mpsc::UnboundedSender<Queued>)>> {
        self.0.streams.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Subscription {
    fn drop(&mut self) {
        self.calls.close(self.id);
        let (inbox, closed) = (self.calls.0.inbox.clone(), Command::StreamClosed(self.id));
        if let Err(mpsc::error::TrySendError::Full(closed)) = inbox.try_send(closed) {
            self.calls.0.tracker.spawn(async move { inbox.send(closed).await.is_ok() });
        }
    }
}
