//! Carries out the effects of Marathon's core.

use std::sync::Arc;

use marathon_core::health::ProbeRequest;
use marathon_core::{Effect, Snapshot};
use tokio::sync::{mpsc, watch};
use tracing::debug;

use super::event_stream::Events;
use super::handle::Replies;
use super::log::log;
use super::metrics::Metrics;
use super::scheduler::Calls;

/// Passes each effect to the component that performs it.
#[derive(Debug)]
pub(super) struct EffectHandlers {
    pub(super) replies: Replies,
    pub(super) events: Events,
    pub(super) metrics: Metrics,
    /// The committed snapshot that corresponds to the effects being released.
    pub(super) stored: watch::Receiver<Arc<Snapshot>>,
    pub(super) calls: Calls,
    pub(super) calls_of_jobs: Calls,
    pub(super) probes: mpsc::UnboundedSender<ProbeRequest>,
}

impl driver::EffectHandlers for EffectHandlers {
    type Effect = Effect;

    fn release(&mut self, effect: Effect) {
        self.metrics.count_effect(&effect);
        match effect {
            Effect::Reply { to, reply } => self.replies.deliver(to, reply),
            Effect::Publish(event) => {
                log(&event);
                self.events.publish_from(*event, &self.stored.borrow());
            }
            Effect::Call(call) => self.calls.push(call),
            Effect::JobsCall(call) => self.calls_of_jobs.push(call),
            Effect::Probe(request) => {
                if self.probes.send(*request).is_err() {
                    debug!("dropped a request to the prober, which has stopped");
                }
            }
            // The pipeline has already handled these effects.
            Effect::Persist(_) | Effect::WakeAt(_) => {}
        }
    }
}
