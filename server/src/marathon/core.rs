//! Carries out the effects of Marathon's core.

use marathon_core::Effect;
use marathon_core::health::ProbeOrder;
use tokio::sync::mpsc;
use tracing::debug;

use super::event_stream::Events;
use super::handle::Replies;
use super::log::log;
use super::scheduler::Calls;
use crate::driver;

/// Passes each effect to the component that performs it.
#[derive(Debug)]
pub(super) struct EffectHandlers {
    pub(super) replies: Replies,
    pub(super) events: Events,
    pub(super) calls: Calls,
    pub(super) probes: mpsc::UnboundedSender<ProbeOrder>,
}

impl driver::EffectHandlers for EffectHandlers {
    type Effect = Effect;

    fn release(&mut self, effect: Effect) {
        match effect {
            Effect::Reply { to, reply } => self.replies.answer(to, reply),
            Effect::Publish(event) => {
                log(&event);
                self.events.publish(*event);
            }
            Effect::Call(call) => self.calls.push(call),
            Effect::Probe(order) => {
                if self.probes.send(*order).is_err() {
                    debug!("dropped a request to the prober, which has stopped");
                }
            }
            // The pipeline has already handled these effects.
            Effect::Persist(_) | Effect::WakeAt(_) => {}
        }
    }
}
