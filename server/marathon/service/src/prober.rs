//! Runs the health and readiness checks that Marathon performs itself: sends the core's probes to tasks and reports the
//! results.
//!
//! The number of concurrent probes is limited. Further probes are queued, and a probe's time-out starts only when it is
//! sent. No probe is dropped: the core has at most one outstanding probe per check, so the queue needs no limit.

use std::time::Duration;

use futures_util::{Stream, StreamExt as _};
use marathon_core::health::{Outcome, ProbeAction, ProbeId, ProbeRequest, ProbeResponse};
use marathon_core::run_spec::Scheme;
use marathon_core::{Command, Marathon};
use net::probe::HttpRequest;
use tokio::net::TcpStream;
use tokio::sync::mpsc;
use tokio_stream::wrappers::UnboundedReceiverStream;

/// How much of a response body is kept for the readiness results, in bytes.
const BODY_LIMIT: usize = 16 * 1_024;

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

async fn run_probe(request: ProbeRequest) -> (ProbeId, Outcome) {
    let outcome = tokio::time::timeout(request.timeout, send_probe(&request)).await;
    (
        request.id,
        outcome.unwrap_or_else(|_elapsed| Outcome::Failed(timeout_message(request.timeout))),
    )
}

fn timeout_message(timeout: Duration) -> String {
    format!("no answer within {} s", timeout.as_secs_f64())
}

async fn send_probe(request: &ProbeRequest) -> Outcome {
    let stream = match TcpStream::connect((request.host.as_str(), request.port)).await {
        Ok(stream) => stream,
        Err(error) => {
            return Outcome::Failed(format!(
                "no connection to {}:{}: {error}",
                request.host, request.port
            ));
        }
    };
    let ProbeAction::Http { scheme, path, wants_body } = &request.action else {
        return Outcome::Connected;
    };
    let http_request = HttpRequest {
        is_tls: *scheme == Scheme::Https,
        host: &request.host,
        port: request.port,
        path,
        body_limit: if *wants_body { BODY_LIMIT } else { 0 },
    };
    match http_request.send(stream).await {
        Ok(response) => Outcome::Responded(ProbeResponse {
            status: response.status,
            reason: response.reason,
            content_type: response.content_type,
            body: response.body,
        }),
        Err(error) => Outcome::Failed(error.to_string()),
    }
}

#[cfg(test)]
mod tests;
