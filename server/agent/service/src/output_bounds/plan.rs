//! How much output has to go, and whose. All sizes are in bytes.

use std::time::Duration;

const MIB: u64 = 1 << 20;
/// The fastest writing that the pauses allow for, in a millisecond.
const FASTEST: u64 = 2 * MIB;
const MAX_MARGIN: u64 = 1_024 * MIB;

#[derive(Debug, Clone, Copy)]
pub(super) struct Disk {
    pub(super) size: u64,
    pub(super) free: u64,
    /// For volumes to grow into.
    pub(super) reserved: u64,
}

impl Disk {
    /// What output must leave free.
    fn floor(self) -> u64 {
        (self.size / 10).max(self.reserved)
    }

    /// How much to free. The margin is for what tasks write between two rounds.
    pub(super) fn shortfall(self) -> u64 {
        (self.floor() + (self.size / 10).min(MAX_MARGIN)).saturating_sub(self.free)
    }

    pub(super) fn has_filled_since(self, free: u64) -> bool {
        free.saturating_sub(self.free) >= MIB || self.free == 0
    }

    pub(super) fn pause(self) -> Duration {
        Duration::from_millis((self.free.saturating_sub(self.floor()) / FASTEST).clamp(25, 2_000))
    }
}

/// The size down to which the largest streams are cut to free `wanted`. The quiet ones lose nothing.
pub(super) fn level(mut sizes: Vec<u64>, wanted: u64) -> u64 {
    sizes.sort_unstable();
    let mut room = sizes.iter().sum::<u64>().saturating_sub(wanted);
    for (at, size) in sizes.iter().enumerate() {
        let share = room / (sizes.len() - at) as u64;
        if *size > share {
            return share.max(trimming::MIN_KEPT);
        }
        room -= size;
    }
    u64::MAX
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_largest_streams_make_the_room() {
        let level = |wanted| level(vec![100 * MIB, 5 * MIB, 60 * MIB], wanted * MIB) / MIB;
        assert_eq!([0, 10, 60, 999].map(level), [u64::MAX / MIB, 90, 50, 1]);
    }

    #[test]
    fn the_last_tenth_and_the_room_of_volumes_stay_free() {
        let shortfall = |free: u64, reserved: u64| {
            Disk { size: 100 << 30, free: free << 30, reserved: reserved << 30 }.shortfall() >> 30
        };
        assert_eq!([shortfall(11, 0), shortfall(10, 0), shortfall(30, 40)], [0, 1, 11]);
    }
}
