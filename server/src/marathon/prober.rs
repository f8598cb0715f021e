//! Runs the health and readiness checks that Marathon performs itself: sends the core's probes to tasks and reports the
//! results.
//!
//! The number of concurrent probes is limited. Further probes are queued, and a probe's time-out starts only when it is
//! sent. No probe is dropped: the core has at most one outstanding probe per check, so the queue needs no limit.

use std::time::Duration;

use futures_util::{Stream, StreamExt as _};
use marathon_core::health::{Answer, Outcome, ProbeId, ProbeOrder, Question};
use marathon_core::run_spec::Scheme;
use marathon_core::{Command, Marathon};
use tokio::net::TcpStream;
use tokio::sync::mpsc;
use tokio_stream::wrappers::UnboundedReceiverStream;

use crate::driver;
use crate::probe::HttpQuestion;

/// How much of a response body is kept for the readiness results, in bytes.
const BODY_LIMIT: usize = 16 * 1_024;

/// Runs probes until the driver ends; `max_concurrent` is `--max_concurrent_marathon_health_checks`.
pub(super) async fn run(
    orders: mpsc::UnboundedReceiver<ProbeOrder>,
    max_concurrent: usize,
    core: driver::Handle<Marathon>,
) {
    let mut answers = std::pin::pin!(answers(orders, max_concurrent));
    while let Some((probe, outcome)) = answers.next().await {
        if core.send(Command::Probed { probe, outcome }).await.is_err() {
            return;
        }
    }
}

/// Results of the probes, in the order in which they arrive.
fn answers(
    orders: mpsc::UnboundedReceiver<ProbeOrder>,
    max_concurrent: usize,
) -> impl Stream<Item = (ProbeId, Outcome)> {
    UnboundedReceiverStream::new(orders).map(run_probe).buffer_unordered(max_concurrent)
}

async fn run_probe(order: ProbeOrder) -> (ProbeId, Outcome) {
    let outcome = tokio::time::timeout(order.timeout, send_probe(&order)).await;
    (order.id, outcome.unwrap_or_else(|_elapsed| Outcome::Failed(timeout_message(order.timeout))))
}

fn timeout_message(timeout: Duration) -> String {
    format!("no answer within {} s", timeout.as_secs_f64())
}

async fn send_probe(order: &ProbeOrder) -> Outcome {
    let stream = match TcpStream::connect((order.host.as_str(), order.port)).await {
        Ok(stream) => stream,
        Err(error) => {
            return Outcome::Failed(format!(
                "no connection to {}:{}: {error}",
                order.host, order.port
            ));
        }
    };
    let Question::Http { scheme, path, wants_body } = &order.question else {
        return Outcome::Connected;
    };
    let question = HttpQuestion {
        is_tls: *scheme == Scheme::Https,
        host: &order.host,
        port: order.port,
        path,
        body_limit: if *wants_body { BODY_LIMIT } else { 0 },
    };
    match question.ask(stream).await {
        Ok(answer) => Outcome::Answered(Answer {
            status: answer.status,
            reason: answer.reason,
            content_type: answer.content_type,
            body: answer.body,
        }),
        Err(error) => Outcome::Failed(error.to_string()),
    }
}

#[cfg(test)]
mod tests;
