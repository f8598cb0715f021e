//! Random numbers and uuids from one seeded generator, so that the same seed reproduces the same run.
//!
//! The caller supplies a truly random seed; nothing here reads the system's entropy.

use std::fmt;

use model::{AppId, InstanceId, Timestamp};
use runtime::Seeded;

/// Time from the start of the Gregorian calendar to 1970, in units of 100 ns. Type-1 uuids count time from the start of
/// that calendar.
const GREGORIAN_OFFSET: u64 = 0x01b2_1dd2_1381_4000;

/// A seeded generator of numbers and uuids.
#[derive(Clone)]
pub struct Entropy {
    state: Seeded,
    node: u64,
    /// The part of the last uuid's time below a millisecond.
    fraction: u64,
}

impl Entropy {
    /// Creates a generator from 128 random bits. The lower half of `seed` seeds the random number sequence. The upper
    /// half supplies the node id for generated uuids.
    #[expect(clippy::cast_possible_truncation, reason = "each half of the seed is used separately")]
    pub fn new(seed: u128) -> Self {
        // Set the multicast bit of the node id. This bit indicates that the id is not a hardware address (RFC 9562,
        // section 6.10).
        Self {
            state: Seeded::new(seed as u64),
            node: ((seed >> 64) as u64 & 0xffff_ffff_ffff) | 0x0100_0000_0000,
            fraction: (seed % 10_000) as u64,
        }
    }

    /// The next 64 bits.
    pub fn next_u64(&mut self) -> u64 {
        self.state.next_u64()
    }

    /// A number below `bound`; 0 when `bound` is 0.
    pub fn below(&mut self, bound: u64) -> u64 {
        if bound == 0 { 0 } else { self.next_u64() % bound }
    }

    /// A random uuid (version 4), used for deployments.
    pub fn random_uuid(&mut self) -> String {
        let (high, low) = (self.next_u64(), self.next_u64());
        uuid_text((high & !0xf000) | 0x4000, (low & (u64::MAX >> 2)) | (1 << 63))
    }

    /// The id of a new instance of `app`.
    pub fn instance_id(&mut self, app: &AppId, wall: Timestamp) -> InstanceId {
        InstanceId::generate(format_args!("{}.instance-{}", app.safe_path(), self.time_uuid(wall)))
    }

    /// A time-based uuid (version 1). Instances use these, because the timestamps show the order in which the instances
    /// were created.
    ///
    /// People tell instances apart by the first eight digits, so those differ among 10,000 uuids of one millisecond. The
    /// 14-bit clock sequence is random.
    pub fn time_uuid(&mut self, wall: Timestamp) -> String {
        let random = self.next_u64();
        // A large step that is coprime to 10,000 visits every value, and makes neighbours look different.
        self.fraction = (self.fraction + 6_181) % 10_000;
        let ticks = u64::try_from(wall.as_millis())
            .unwrap_or(0)
            .wrapping_mul(10_000)
            .wrapping_add(self.fraction)
            .wrapping_add(GREGORIAN_OFFSET);
        let (low, mid, high) =
            (ticks & 0xffff_ffff, (ticks >> 32) & 0xffff, (ticks >> 48) & 0x0fff);
        let sequence = (random >> 32) & 0x3fff;
        uuid_text(
            (low << 32) | (mid << 16) | 0x1000 | high,
            (1 << 63) | (sequence << 48) | self.node,
        )
    }
}

impl fmt::Debug for Entropy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Entropy(…)")
    }
}

fn uuid_text(high: u64, low: u64) -> String {
    format!(
        "{:08x}-{:04x}-{:04x}-{:04x}-{:012x}",
        high >> 32,
        (high >> 16) & 0xffff,
        high & 0xffff,
        low >> 48,
        low & 0xffff_ffff_ffff
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_uuid_encodes_its_timestamp_and_version() {
        let mut entropy = Entropy::new(7);
        // The result should resemble the uuid 3f6a2c10-8d1e-11ee-…, which encodes a time close to the timestamp below.
        let uuid = entropy.time_uuid(Timestamp::parse("2023-11-27T08:15:02.417Z").unwrap());
        let parts: Vec<_> = uuid.split('-').collect();
        assert_eq!(parts.iter().map(|part| part.len()).collect::<Vec<_>>(), [8, 4, 4, 4, 12]);
        assert_eq!(&parts[2][..1], "1", "type 1: {uuid}");
        assert_eq!(
            &parts[2][1..],
            "1ee",
            "the high field holds the upper bits of the time: {uuid}"
        );
        assert!("89ab".contains(&parts[3][..1]), "variant: {uuid}");
    }

    #[test]
    fn the_first_digits_of_uuids_differ_within_one_millisecond() {
        let mut entropy = Entropy::new(1);
        let wall = Timestamp::from_millis(1_700_000_000_000);
        let all: std::collections::BTreeSet<_> =
            (0..10_000).map(|_| entropy.time_uuid(wall)[..8].to_owned()).collect();
        assert_eq!(all.len(), 10_000);
        assert_eq!(&entropy.random_uuid()[14..15], "4");
    }

    #[test]
    fn equal_seeds_give_equal_ids() {
        let wall = Timestamp::from_millis(5);
        assert_eq!(Entropy::new(9).time_uuid(wall), Entropy::new(9).time_uuid(wall));
        assert_ne!(Entropy::new(9).random_uuid(), Entropy::new(10).random_uuid());
    }
}
