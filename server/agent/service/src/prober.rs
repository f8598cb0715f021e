//! Runs the checks of the agent's tasks: commands in the container, and HTTP and TCP requests in the task's network.
//!
//! If the task has its own network namespace, a short-lived thread enters that namespace to connect. If entering is not
//! permitted, the prober connects to the container's address instead. If a check cannot run because the engine is
//! unresponsive, that does not count against the task.
//!
//! A probe is one run of a check. Every probe must report exactly one result, because the core waits for that result
//! before it sends the check's next probe. Each check therefore has at most one probe queued or running.
//!
//! Semaphores limit the number of concurrent probes, and a probe's time limit starts only when it gets its permit.
//! After [`PERMIT_HOLD_TIME`], a probe releases its permit and keeps running, so that unresponsive tasks do not hold
//! up the checks of other tasks.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use agent_core::Command;
use agent_core::check::{Outcome, Probe, ProbeAction};
use containerizer::{TaskAccess, TaskNetwork};
use futures_util::FutureExt as _;
use net::probe::{HttpRequest, HttpResponse};
use tokio::sync::{Semaphore, mpsc};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tracing::debug;

/// Maximum number of concurrent connection attempts; further probes wait.
const MAX_CONCURRENT_CONNECTIONS: usize = 256;
/// Maximum number of check commands that may be starting at the same time. Starting one command takes a new process and
/// several calls to the engine.
const MAX_CONCURRENT_COMMANDS: usize = 64;
/// How long a probe keeps its permit.
const PERMIT_HOLD_TIME: Duration = Duration::from_secs(2);
/// Maximum number of redirects to follow, as in curl.
const MAX_REDIRECTS: usize = 50;
/// Connect time-out for checks that have no time limit.
const DEFAULT_CONNECT_TIMEOUT: Duration = Duration::from_secs(60);

/// Runs the checks of this agent's tasks.
#[derive(Clone)]
pub(super) struct Prober {
    task_access: Arc<dyn TaskAccess>,
    inbox: mpsc::Sender<Command>,
    connections: Arc<Semaphore>,
    commands: Arc<Semaphore>,
    /// How long a probe keeps its permit.
    permit_hold_time: Duration,
    tracker: TaskTracker,
    stop: CancellationToken,
}

impl Prober {
    pub(super) fn new(
        task_access: Arc<dyn TaskAccess>,
        inbox: mpsc::Sender<Command>,
        tracker: TaskTracker,
        stop: CancellationToken,
    ) -> Self {
        let connections = Arc::new(Semaphore::new(MAX_CONCURRENT_CONNECTIONS));
        let commands = Arc::new(Semaphore::new(MAX_CONCURRENT_COMMANDS));
        Self {
            task_access,
            inbox,
            connections,
            commands,
            permit_hold_time: PERMIT_HOLD_TIME,
            tracker,
            stop,
        }
    }

    /// Runs a probe and reports the outcome. If the agent stops first, the check is repeated after the restart.
    pub(super) fn submit(&self, probe: Probe) {
        let this = self.clone();
        self.tracker.spawn(async move {
            tokio::select! {
                () = this.stop.cancelled() => {}
                () = this.work(&probe) => {}
            }
        });
    }

    async fn work(&self, probe: &Probe) {
        let permits = match &probe.action {
            ProbeAction::Command { .. } => &self.commands,
            ProbeAction::Http { .. } | ProbeAction::Tcp { .. } => &self.connections,
        };
        let Ok(permit) = permits.acquire().await else { return };
        // Catch panics, or the core would wait forever for the probe's result.
        let running = AssertUnwindSafe(run_probe(&*self.task_access, probe)).catch_unwind();
        let mut running = std::pin::pin!(running);
        let early_result = tokio::time::timeout(self.permit_hold_time, &mut running).await;
        drop(permit);
        let result = match early_result {
            Ok(result) => result,
            Err(_elapsed) => running.await,
        };
        let panicked = |_| Outcome::NotRun("the check failed with an internal error".to_owned());
        let outcome = result.unwrap_or_else(panicked);
        let (task, kind, number) = (probe.task.clone(), probe.kind, probe.number);
        if self.inbox.send(Command::Probed { task, kind, number, outcome }).await.is_err() {
            debug!("the agent stopped before it received the result of a check");
        }
    }
}

/// Runs a probe within the time limit of its check.
async fn run_probe(task_access: &dyn TaskAccess, probe: &Probe) -> Outcome {
    let (port, is_v6) = match &probe.action {
        ProbeAction::Command { line, environment } => {
            let code = async {
                match task_access.run(probe.name.as_str(), line, environment).await {
                    Ok(code) => Outcome::Exited(i32::try_from(code).unwrap_or(i32::MAX)),
                    Err(error) => error_outcome(&error),
                }
            };
            return match with_timeout(probe.timeout, code).await {
                Outcome::Failed(_) if task_access.is_held_up(probe.name.as_str()) => {
                    Outcome::NotRun("the engine is copying files of the container".to_owned())
                }
                outcome => outcome,
            };
        }
        ProbeAction::Http { port, is_v6, .. } | ProbeAction::Tcp { port, is_v6 } => (*port, *is_v6),
    };
    // Start the check's time limit only after the task's network has been looked up, so that a slow engine does not
    // make the task fail its check.
    match task_access.network(probe.name.as_str()).await {
        Ok(network) => {
            with_timeout(probe.timeout, probe_network(&network, port, is_v6, probe)).await
        }
        Err(error) => error_outcome(&error),
    }
}

async fn with_timeout(limit: Option<Duration>, check: impl Future<Output = Outcome>) -> Outcome {
    let Some(limit) = limit else { return check.await };
    tokio::time::timeout(limit, check).await.unwrap_or_else(|_elapsed| {
        Outcome::Failed(format!("no answer within {} s", limit.as_secs_f64()))
    })
}

/// Connects to the task inside its network, and sends the HTTP request if this is an HTTP check.
async fn probe_network(network: &TaskNetwork, port: u16, is_v6: bool, probe: &Probe) -> Outcome {
    let limit = probe.timeout.unwrap_or(DEFAULT_CONNECT_TIMEOUT);
    let connected = network.connect((loopback(is_v6), port).into(), limit).await;
    let stream = match connected {
        Ok(stream) => stream,
        Err(error) => return Outcome::Failed(format!("no connection to port {port}: {error}")),
    };
    let ProbeAction::Http { is_tls, path, .. } = &probe.action else { return Outcome::Connected };
    let host = loopback(is_v6).to_string();
    let request = HttpRequest { is_tls: *is_tls, host: &host, port, path, body_limit: 0 };
    match request.send(stream).await {
        Ok(response) => follow_redirects(response, *is_tls, port, is_v6, network, limit).await,
        Err(error) => Outcome::Failed(error.to_string()),
    }
}

/// Converts a containerizer error into a probe outcome. If the engine does not answer or has lost the container, the
/// probe counts as not run, so the task does not become unhealthy.
fn error_outcome(error: &containerizer::Error) -> Outcome {
    match error {
        containerizer::Error::Refused { .. } | containerizer::Error::Exec { .. } => {
            Outcome::Failed(error.to_string())
        }
        other => Outcome::NotRun(other.to_string()),
    }
}

/// Follows HTTP redirects that point back to the same task. Any other redirect is returned as the final response.
///
/// Compat: Mesos uses curl, which follows redirects to any host. We do not, because another host's response says
/// nothing about this task.
async fn follow_redirects(
    mut response: HttpResponse,
    is_tls: bool,
    port: u16,
    is_v6: bool,
    network: &TaskNetwork,
    limit: Duration,
) -> Outcome {
    let host = loopback(is_v6).to_string();
    for _ in 0..MAX_REDIRECTS {
        let next = response.location.as_deref().filter(|_| (300..400).contains(&response.status));
        let Some(path) = next.filter(|next| next.starts_with('/') && !next.starts_with("//"))
        else {
            return Outcome::Responded(response.status);
        };
        let stream = match network.connect((loopback(is_v6), port).into(), limit).await {
            Ok(stream) => stream,
            Err(error) => return Outcome::Failed(format!("no connection to port {port}: {error}")),
        };
        let request = HttpRequest { is_tls, host: &host, port, path, body_limit: 0 };
        response = match request.send(stream).await {
            Ok(response) => response,
            Err(error) => return Outcome::Failed(error.to_string()),
        };
    }
    Outcome::Failed(format!("more than {MAX_REDIRECTS} redirects"))
}

fn loopback(is_v6: bool) -> IpAddr {
    if is_v6 { Ipv6Addr::LOCALHOST.into() } else { Ipv4Addr::LOCALHOST.into() }
}

#[cfg(test)]
mod tests;
