//! Waits for a condition instead of a fixed time.

use std::time::Duration;

use anyhow::{Context, Result};
use tokio::time::{Instant, MissedTickBehavior, interval};

/// Minimum pause between attempts. The pause grows the longer the wait lasts.
const MIN_PAUSE: Duration = Duration::from_millis(100);
const MAX_PAUSE: Duration = Duration::from_millis(400);

/// Calls `attempt` until it succeeds. After `timeout`, returns its last error, which should say what was found instead.
pub async fn until<T>(
    what: &str,
    timeout: Duration,
    mut attempt: impl AsyncFnMut() -> Result<T>,
) -> Result<T> {
    let start = Instant::now();
    let deadline = start + timeout;
    let mut tick = interval(MIN_PAUSE);
    tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        tick.tick().await;
        match attempt().await {
            Ok(value) => return Ok(value),
            Err(error) if Instant::now() >= deadline => {
                return Err(error)
                    .with_context(|| format!("{what}: not true within {} s", timeout.as_secs()));
            }
            // Back off: polling too often would slow down the system under test.
            Err(_) => tick.reset_after((start.elapsed() / 10).clamp(MIN_PAUSE, MAX_PAUSE)),
        }
    }
}
