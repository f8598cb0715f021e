//! Performs the core's effects without blocking.

use std::sync::Arc;

use driver::EffectHandlers;
use master_core::{Command, Effect};
use prost::Message as _;

use super::leading::Leading;
use super::streams::{Sent, cost_of};

/// Performs the core's effects during one leadership term.
pub(crate) struct EffectRunner {
    leading: Arc<Leading>,
}

impl EffectRunner {
    pub(crate) fn new(leading: Arc<Leading>) -> Self {
        Self { leading }
    }
}

impl EffectHandlers for EffectRunner {
    type Effect = Effect;

    fn release(&mut self, effect: Effect) {
        let leading = &self.leading;
        match effect {
            Effect::Reply { to, reply } => leading.replies.deliver(to, reply),
            Effect::SendEvent { stream, event } => {
                // If a stream or link overruns its queue, notify the core that it has closed. The core is notified only
                // once, because a queue returns `Overrun` only once. If a stream or link ends for any other reason, the
                // code that serves that stream or link notifies the core.
                let cost = cost_of(event.encoded_len());
                if leading.streams.frameworks.send(&stream, event, &cost) == Sent::Overrun {
                    leading.send_in_background(Command::StreamClosed { stream });
                }
            }
            Effect::Publish { streams, change } => {
                let (queues, cost) = (&leading.streams.operators, cost_of(change.size()));
                for stream in streams.iter() {
                    if queues.send(stream, Arc::clone(&change), &cost) == Sent::Overrun {
                        leading
                            .send_in_background(Command::StreamClosed { stream: stream.clone() });
                    }
                }
            }
            Effect::CloseStream { stream } => leading.streams.close(&stream),
            Effect::SendFrame { link, frame } => match leading.links.send(link, frame) {
                Sent::Overrun => leading.send_in_background(Command::LinkClosed { link }),
                Sent::Dropped => leading.send_in_background(Command::MessageDropped),
                Sent::Queued | Sent::NotOpen => {}
            },
            Effect::CloseLink { link } => leading.links.close(link),
            // The pipeline has already handled these effects.
            Effect::Persist(_) | Effect::ArmTimer { .. } => {}
        }
    }
}
