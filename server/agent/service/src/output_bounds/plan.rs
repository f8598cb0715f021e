//! How much output has to go, and whose. All sizes are in bytes.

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

    const MIB: u64 = 1 << 20;

    #[test]
    fn the_largest_streams_make_the_room() {
        let level = |wanted| level(vec![100 * MIB, 5 * MIB, 60 * MIB], wanted * MIB) / MIB;
        assert_eq!([0, 10, 60, 999].map(level), [u64::MAX / MIB, 90, 50, 1]);
    }
}
