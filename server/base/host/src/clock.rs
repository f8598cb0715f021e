//! The one place that reads the machine's clocks.
//!
//! Everything else gets [`model::Instant`] and [`model::Timestamp`] as parameters.

use model::{Instant, Timestamp};
use rustix::time::{ClockId, clock_gettime};

/// Reads the boot-time clock for time-outs, and the wall clock for times that clients see.
///
/// The boot-time clock keeps running while the machine is suspended, so leases still expire.
#[derive(Debug, Clone, Copy, Default)]
pub struct Clock;

impl Clock {
    /// Time since boot.
    pub fn now(self) -> Instant {
        let time = clock_gettime(ClockId::Boottime);
        let secs = u64::try_from(time.tv_sec).unwrap_or(0);
        let nanos = u64::try_from(time.tv_nsec).unwrap_or(0);
        Instant::from_nanos(secs.saturating_mul(1_000_000_000).saturating_add(nanos))
    }

    /// Reads the boot-time clock and the wall clock, in the form that state machines expect.
    pub fn read(self) -> runtime::Now {
        runtime::Now { instant: self.now(), wall: self.wall() }
    }

    /// Wall-clock time.
    pub fn wall(self) -> Timestamp {
        let time = clock_gettime(ClockId::Realtime);
        Timestamp::from_millis(time.tv_sec.saturating_mul(1_000) + time.tv_nsec / 1_000_000)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[tokio::test]
    async fn the_clocks_advance() {
        let (first, pause) = (Clock.read(), Duration::from_millis(5));
        tokio::time::sleep(pause).await;
        assert!(Clock.now() >= first.instant + pause);
        assert_ne!(Clock.wall(), first.wall);
        assert!(Clock.wall() > Timestamp::from_millis(1_700_000_000_000));
    }
}
