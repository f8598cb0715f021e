//! Measures how long steps take, and waits for conditions with a deadline.

use std::{
    sync::mpsc,
    time::{Duration, Instant},
};

/// Measures the time since it was created.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Stopwatch(Instant);

impl Stopwatch {
    #[expect(
        clippy::disallowed_methods,
        reason = "this tool measures real time; nothing pure depends on it"
    )]
    pub(crate) fn start() -> Self {
        Self(Instant::now())
    }

    pub(crate) fn elapsed(self) -> Duration {
        self.0.elapsed()
    }
}

/// Calls `ready` every 100 ms until it returns true or `limit` has passed; returns whether it became true.
pub(crate) fn wait_until(limit: Duration, mut ready: impl FnMut() -> bool) -> bool {
    let watch = Stopwatch::start();
    // Nothing is ever sent on this channel. Receiving from it with a time-out is just a way to wait without `sleep`.
    let (_keep, tick) = mpsc::channel::<()>();
    loop {
        if ready() {
            return true;
        }
        if watch.elapsed() >= limit {
            return false;
        }
        let _ = tick.recv_timeout(Duration::from_millis(100));
    }
}
