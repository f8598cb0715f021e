//! What the handlers need from Marathon.

use std::sync::Arc;

use coordination::NoSpace;
use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use marathon_core::effect::Reply;
use marathon_core::{Command, Snapshot};
use model::{Instant, RequestId, Timestamp};
use wire::marathon::Event;

use crate::{AskError, EventStream, Handle, MarathonConfig};

/// Creates the command once the id of the request is known.
pub(crate) type MakeCommand = Box<dyn FnOnce(RequestId) -> Command + Send>;

/// The interface through which the HTTP handlers use Marathon. In production it is implemented by [`Handle`]; tests use
/// the bare core.
pub trait Backend: Send + Sync + 'static {
    /// Latest stored state; `None` while this process does not lead.
    fn snapshot(&self) -> Option<Arc<Snapshot>>;
    /// Sends a command and waits until its outcome is stored.
    fn ask(&self, command: MakeCommand) -> BoxFuture<'_, Result<Reply, AskError>>;
    /// Why changes cannot be stored; `None` while they can.
    fn no_space(&self) -> Option<NoSpace>;
    /// Subscribes to events from now on.
    fn events(&self) -> EventStream;
    /// Number of event readers.
    fn readers(&self) -> usize;
    /// Sends an event to all readers.
    fn publish(&self, event: Event);
    /// `host:port` of the leading Marathon, if one is known.
    fn leader(&self) -> Option<String>;
    /// Configuration with which Marathon was started.
    fn config(&self) -> &MarathonConfig;
    /// Current monotonic time, on the clock that snapshots use.
    fn now(&self) -> Instant;
    /// Current wall-clock time.
    fn wall(&self) -> Timestamp;
}

impl Backend for Handle {
    fn snapshot(&self) -> Option<Arc<Snapshot>> {
        Self::snapshot(self)
    }

    fn ask(&self, command: MakeCommand) -> BoxFuture<'_, Result<Reply, AskError>> {
        crate::audit::ask(self, command).boxed()
    }

    fn no_space(&self) -> Option<NoSpace> {
        Self::no_space(self)
    }

    fn events(&self) -> EventStream {
        Self::events(self)
    }

    fn readers(&self) -> usize {
        Self::readers(self)
    }

    fn publish(&self, event: Event) {
        Self::publish(self, event);
    }

    fn leader(&self) -> Option<String> {
        Self::leader(self)
    }

    fn config(&self) -> &MarathonConfig {
        Self::config(self)
    }

    fn now(&self) -> Instant {
        Self::now(self)
    }

    fn wall(&self) -> Timestamp {
        Self::wall(self)
    }
}
