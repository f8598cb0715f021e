//! The wall clock of Marathon's state machine. It starts from a single reading of the system clock. To get the current
//! time, it adds the monotonic time that has elapsed since that reading. Each command supplies the current monotonic
//! time.

use model::{Instant, Timestamp};

/// A monotonic time paired with the wall-clock time at the same moment.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct WallClock {
    at: Instant,
    wall: Timestamp,
}

impl WallClock {
    /// Creates a clock that showed `wall` at the monotonic time `at`.
    pub const fn new(at: Instant, wall: Timestamp) -> Self {
        Self { at, wall }
    }

    /// The wall time at `now`.
    pub fn read(&self, now: Instant) -> Timestamp {
        let elapsed = i64::try_from(now.duration_since(self.at).as_millis()).unwrap_or(i64::MAX);
        Timestamp::from_millis(self.wall.as_millis().saturating_add(elapsed))
    }

    /// Converts the wall-clock time `wall` to monotonic time. The result is clamped to the range from zero to `now`.
    pub fn instant_of(&self, wall: Timestamp, now: Instant) -> Instant {
        let ago =
            u64::try_from(self.read(now).as_millis().saturating_sub(wall.as_millis())).unwrap_or(0);
        Instant::from_millis(now.as_millis().saturating_sub(ago))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_wall_clock_advances_with_the_monotonic_one() {
        let clock = WallClock::new(Instant::from_secs(100), Timestamp::from_millis(5_000));
        assert_eq!(clock.read(Instant::from_secs(103)), Timestamp::from_millis(8_000));
        let now = Instant::from_secs(103);
        assert_eq!(clock.instant_of(Timestamp::from_millis(6_000), now), Instant::from_secs(101));
        assert_eq!(clock.instant_of(Timestamp::from_millis(-1_000_000_000), now), Instant::ZERO);
    }
}
