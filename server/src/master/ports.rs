//! Performs the core's effects without blocking.

use std::sync::Arc;

use master_core::{Command, Effect};

use super::leading::Leading;
use super::streams::Sent;
use crate::driver::EffectHandlers;

/// Performs the effects of one leadership.
pub(crate) struct MasterPorts {
    leading: Arc<Leading>,
}

impl MasterPorts {
    pub(crate) fn new(leading: Arc<Leading>) -> Self {
        Self { leading }
    }
}

impl EffectHandlers for MasterPorts {
    type Effect = Effect;

    fn release(&mut self, effect: Effect) {
        let leading = &self.leading;
        match effect {
            Effect::Reply { to, reply } => leading.replies.deliver(to, reply),
            Effect::SendEvent { stream, event } => {
                // `Overrun` is returned once per stream or link, so the core gets one command however many
                // events follow. Streams and links that end for other reasons report it themselves.
                if leading.streams.send(&stream, event) == Sent::Overrun {
                    leading.send_soon(Command::StreamClosed { stream });
                }
            }
            Effect::CloseStream { stream } => leading.streams.close(&stream),
            Effect::SendFrame { link, frame } => {
                if leading.links.send(link, frame) == Sent::Overrun {
                    leading.send_soon(Command::LinkClosed { link });
                }
            }
            Effect::CloseLink { link } => leading.links.close(link),
            // The pipeline has already handled these effects.
            Effect::Persist(_) | Effect::ArmTimer { .. } => {}
        }
    }
}
