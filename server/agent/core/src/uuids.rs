//! Generates the UUIDs of containers and status updates.
//!
//! Once per process, the driver seeds the generator with true randomness. After that, the generator is deterministic:
//! equal seeds generate equal UUIDs, so the state machine remains a function of its commands.

use std::fmt::Write as _;

use runtime::Seeded;

/// A stream of version 4 UUIDs.
#[derive(Debug, Clone)]
pub(crate) struct Uuids {
    state: [Seeded; 2],
}

impl Uuids {
    pub(crate) fn new(seed: [u64; 2]) -> Self {
        Self { state: seed.map(Seeded::new) }
    }

    pub(crate) fn next(&mut self) -> [u8; 16] {
        let mut bytes = [0; 16];
        for (half, state) in bytes.as_chunks_mut().0.iter_mut().zip(&mut self.state) {
            *half = state.next_u64().to_be_bytes();
        }
        bytes[6] = (bytes[6] & 0x0f) | 0x40;
        bytes[8] = (bytes[8] & 0x3f) | 0x80;
        bytes
    }

    /// The next UUID in its usual text form.
    pub(crate) fn next_text(&mut self) -> String {
        let mut text = String::with_capacity(36);
        for (position, byte) in self.next().into_iter().enumerate() {
            if matches!(position, 4 | 6 | 8 | 10) {
                text.push('-');
            }
            write!(text, "{byte:02x}").expect("writing to a string cannot fail");
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::Uuids;

    #[test]
    fn uuids_are_of_version_four_and_differ() {
        let mut uuids = Uuids::new([7, 9]);
        let text = uuids.next_text();
        assert_eq!(text.len(), 36);
        assert_eq!(&text[14..15], "4");
        let many: BTreeSet<_> = (0..10_000).map(|_| uuids.next()).collect();
        assert_eq!(many.len(), 10_000);
    }

    #[test]
    fn equal_seeds_generate_equal_uuids() {
        assert_eq!(Uuids::new([1, 2]).next(), Uuids::new([1, 2]).next());
        assert_ne!(Uuids::new([1, 2]).next(), Uuids::new([1, 3]).next());
    }
}
