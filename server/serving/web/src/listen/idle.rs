//! The clock by which idle connections are closed, and the way for a handler to exempt its connection.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::{Duration, Instant};

use hyper::rt::{Sleep, Timer};
use hyper_util::rt::TokioTimer;

/// What stands for "never", and is still far from the largest time that a timer can take.
const A_YEAR: Duration = Duration::from_secs(365 * 86_400);

/// Response extension: the connection stays open until its next request, however long that takes.
#[derive(Debug, Clone, Copy)]
pub struct KeepOpen;

/// The timer of one connection. The server uses it only while it waits for the head of a request.
#[derive(Debug, Clone, Default)]
pub(super) struct IdleTimer {
    is_exempt: Arc<AtomicBool>,
}

impl IdleTimer {
    /// Follows what the latest response asks for.
    pub(super) fn follow(&self, wish: Option<KeepOpen>) {
        self.is_exempt.store(wish.is_some(), Relaxed);
    }

    fn extension(&self) -> Duration {
        if self.is_exempt.load(Relaxed) { A_YEAR } else { Duration::ZERO }
    }
}

impl Timer for IdleTimer {
    fn sleep(&self, duration: Duration) -> Pin<Box<dyn Sleep>> {
        TokioTimer::new().sleep(duration + self.extension())
    }

    fn sleep_until(&self, deadline: Instant) -> Pin<Box<dyn Sleep>> {
        TokioTimer::new().sleep_until(deadline + self.extension())
    }

    fn reset(&self, sleep: &mut Pin<Box<dyn Sleep>>, deadline: Instant) {
        TokioTimer::new().reset(sleep, deadline + self.extension());
    }

    fn now(&self) -> Instant {
        TokioTimer::new().now()
    }
}
