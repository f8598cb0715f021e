//! Process shutdown: what triggers it, and in which order things stop.
//!
//! One [`CancellationToken`] per process tells all tasks to stop accepting connections, close streams and drain. One
//! [`TaskTracker`] holds the tasks that have to finish first. Those still running at the deadline are dropped, and
//! their number is logged. Other tasks end with [their owners](crate::tasks), and those of `coordination` with raft's
//! runtime.

use std::time::Duration;

use tokio::io::AsyncReadExt;
use tokio::signal::unix::{SignalKind, signal};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tracing::{info, warn};

/// How long in-flight requests may take to finish after shutdown begins.
const DRAIN: Duration = Duration::from_secs(10);

/// Returns when SIGTERM or SIGINT arrives or, with `follow_stdin`, when standard input closes.
///
/// `ekiden local` connects a pipe to each node's standard input. The pipes close when `ekiden local` exits or is
/// killed, so the nodes never outlive it.
pub async fn requested(follow_stdin: bool) -> std::io::Result<&'static str> {
    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;
    Ok(tokio::select! {
        _ = terminate.recv() => "SIGTERM",
        _ = interrupt.recv() => "SIGINT",
        () = stdin_closed(), if follow_stdin => "the exit of its parent process",
    })
}

async fn stdin_closed() {
    let mut stdin = tokio::io::stdin();
    let mut ignored = [0; 64];
    while matches!(stdin.read(&mut ignored).await, Ok(n) if n > 0) {}
}

/// Cancels `stop` and waits for all tracked tasks, for at most [`DRAIN`].
pub async fn drain(stop: &CancellationToken, tracker: &TaskTracker) {
    stop.cancel();
    tracker.close();
    match tokio::time::timeout(DRAIN, tracker.wait()).await {
        Ok(()) => info!("all background work of this process has ended"),
        Err(_) => warn!(
            tasks = tracker.len(),
            "{} background jobs of this process did not finish before the shutdown deadline",
            tracker.len()
        ),
    }
}
