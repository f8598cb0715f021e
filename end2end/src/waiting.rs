//! Waits for a condition instead of a fixed time.

use std::time::Duration;

use anyhow::{Context, Result};
use tokio::time::{Instant, MissedTickBehavior, interval};

/// Minimum pause between attempts. The pause grows the longer the wait lasts.
const SHORTEST_PAUSE: Duration = Duration::from_millis(100);
const LONGEST_PAUSE: Duration = Duration::from_millis(400);

/// Calls `ask` until it succeeds. After `limit`, returns its last error, which should say what was found instead.
pub async fn until<T>(
    what: &str,
    limit: Duration,
    mut ask: impl AsyncFnMut() -> Result<T>,
) -> Result<T> {
    let start = Instant::now();
    let end = start + limit;
    let mut tick = interval(SHORTEST_PAUSE);
    tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        tick.tick().await;
        match ask().await {
            Ok(answer) => return Ok(answer),
            Err(error) if Instant::now() >= end => {
                return Err(error)
                    .with_context(|| format!("{what}: not true within {} s", limit.as_secs()));
            }
            // Back off: most attempts spawn a process, so polling too often would slow down the system under test.
            Err(_) => tick.reset_after((start.elapsed() / 10).clamp(SHORTEST_PAUSE, LONGEST_PAUSE)),
        }
    }
}
