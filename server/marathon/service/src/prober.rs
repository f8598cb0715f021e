//! Runs the health and readiness checks that Marathon performs itself: sends the core's probes to tasks and reports the
//! results.
//!
//! The number of concurrent probes is limited. Further probes are queued, and a probe's time-out starts only when it is
//! sent. No probe is dropped: the core has at most one outstanding probe per check, so the queue needs no limit.

use futures_util::{Stream, StreamExt as _};
use marathon_core::health::{Outcome, ProbeId, ProbeRequest};
use marathon_core::{Command, Marathon};
use net::probe::run_probe;
use tokio::sync::mpsc;
use tokio_stream::wrappers::UnboundedReceiverStream;

/// Runs probes until Marathon's driver ends. `max_concurrent` is the value of
/// `--max_concurrent_marathon_health_checks`.
pub(super) async fn run(
    requests: mpsc::UnboundedReceiver<ProbeRequest>,
    max_concurrent: usize,
    core: driver::Handle<Marathon>,
) {
    let mut outcomes = std::pin::pin!(outcomes(requests, max_concurrent));
    while let Some((probe, outcome)) = outcomes.next().await {
        if core.send(Command::Probed { probe, outcome }).await.is_err() {
            return;
        }
    }
}

/// Results of the probes, in the order in which they arrive.
fn outcomes(
    requests: mpsc::UnboundedReceiver<ProbeRequest>,
    max_concurrent: usize,
) -> impl Stream<Item = (ProbeId, Outcome)> {
    UnboundedReceiverStream::new(requests).map(run_probe).buffer_unordered(max_concurrent)
}

#[cfg(test)]
mod tests;
