//! The reading end of an event stream, which the core knows about for as long as it exists.

use std::sync::Arc;

use driver::Busy;
use master_core::{Command, StreamId};

use crate::leading::Leading;
use crate::streams::{Events, Queues, Streams};

/// An open stream. Dropping it closes the stream and notifies the core.
pub(crate) struct Subscription<T> {
    pub(crate) leading: Arc<Leading>,
    pub(crate) id: StreamId,
    pub(crate) events: Events<T>,
}

impl<T> Subscription<T> {
    /// Opens a stream among `queues`, and sends `command` to tell the core about it.
    pub(crate) async fn open(
        leading: Arc<Leading>,
        queues: fn(&Streams) -> &Queues<T>,
        command: impl FnOnce(StreamId) -> Command,
    ) -> Result<Self, Busy> {
        let id = StreamId::new(uuid::Uuid::new_v4().to_string());
        let events = queues(&leading.streams).open(id.clone());
        let subscription = Self { leading, id, events };
        subscription.leading.send(command(subscription.id.clone())).await?;
        Ok(subscription)
    }
}

impl<T> Drop for Subscription<T> {
    fn drop(&mut self) {
        self.leading.streams.close(&self.id);
        self.leading.send_in_background(Command::StreamClosed { stream: self.id.clone() });
    }
}
