//! Carries out the agent's effects without blocking the driver.
//!
//! Frames go to the link's queue, and container work runs in separate tasks.

use std::sync::{Arc, OnceLock};

use agent_core::Effect;
use tokio_util::sync::CancellationToken;
use tracing::warn;

use super::ShutDownByMaster;
use super::content::Content;
use super::copying::Copier;
use super::engine::Containers;
use super::executor_calls::ExecutorCalls;
use super::link::Link;
use super::network::Network;
use super::prober::Prober;
use super::volumes::Deleter;

/// Holds the components that carry out the core's effects.
pub(super) struct EffectRunner {
    pub(super) link: Link,
    pub(super) containers: Containers,
    pub(super) prober: Prober,
    pub(super) network: Network,
    pub(super) deleter: Deleter,
    pub(super) copier: Arc<Copier>,
    pub(super) content: Arc<Content>,
    pub(super) executors: ExecutorCalls,
    /// Name and value of the label that identifies this work directory's containers in the engine.
    pub(super) label: (&'static str, String),
    pub(super) shutdown_reason: Arc<OnceLock<ShutDownByMaster>>,
    pub(super) stop: CancellationToken,
}

impl EffectRunner {
    /// Carries out an effect, or hands it to the component responsible.
    pub(super) fn release(&mut self, effect: Effect) {
        match effect {
            // The pipeline has already handled these effects.
            Effect::Journal(_) | Effect::ArmTimer { .. } => {}
            Effect::Send(connection, frame) => self.link.send(connection, frame),
            Effect::CloseLink { connection, reason, retry_after } => {
                warn!("closing the link to the master: {reason}");
                self.link.close(connection, retry_after);
            }
            Effect::Launch(step, launch) => self.containers.take_step(step, launch),
            Effect::CancelLaunch(name) => self.containers.cancel(&name),
            Effect::Describe(name) => self.containers.describe(name),
            Effect::Watch { name, sandbox } => self.containers.watch(name, sandbox),
            Effect::Resize(name, limits) => self.containers.resize(name, limits),
            Effect::Answer(request, answer) => self.executors.answer(request, answer),
            Effect::Notify(stream, event) => self.executors.notify(stream, event),
            Effect::CloseStream(stream) => self.executors.close(stream),
            Effect::Probe(probe) => self.prober.submit(*probe),
            Effect::Stop { name, grace } => self.containers.stop(name, grace),
            Effect::Remove(name) => self.containers.remove(name),
            Effect::Discard(name) => self.containers.discard(name),
            Effect::FindContainers(kind) => {
                self.containers.find(kind, self.label.0, self.label.1.clone())
            }
            Effect::FindExitTime(name) => self.containers.find_exit_time(name),
            Effect::DeleteFolder(folder) => self.deleter.delete(folder),
            Effect::RunErrand(errand) => self.copier.run(errand),
            Effect::Inspect(order) => self.copier.inspect(*order),
            Effect::CancelErrand(id) => self.copier.cancel(id),
            Effect::Guard { folder, until, is_in_use } => {
                self.copier.guards.guard(folder, until, is_in_use)
            }
            Effect::Unguard(folder) => self.copier.guards.release(folder),
            Effect::SetUpNetwork { plan, is_review } => self.network.set_up(plan, is_review),
            Effect::TryPorts(asker, question) => self.network.try_ports(asker, question),
            Effect::RelayProbe(term, request) => self.network.probe(term, request),
            Effect::ForStore(framework, data) => self.content.request(framework, &data),
            Effect::Exit(message) => {
                self.shutdown_reason.get_or_init(|| ShutDownByMaster(message));
                self.stop.cancel();
            }
        }
    }
}
