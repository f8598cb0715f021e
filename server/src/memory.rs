//! The program's memory allocator.
//!
//! After a peak, such as creating 10,000 apps, glibc's allocator keeps most of the memory, because a few small
//! long-lived blocks pin the surrounding heap. The allocator used here returns free pages to the system instead.
//! Transparent huge pages are disabled (feature `no_thp`), because they more than double the memory use of an idle
//! master.

use mimalloc::MiMalloc;

#[global_allocator]
static ALLOCATOR: MiMalloc = MiMalloc;

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use host::clock::Clock;

    const PEAK: usize = 128 << 20;
    const BLOCK: usize = 128;

    /// Resident memory of this process, in bytes.
    fn resident() -> usize {
        let status = std::fs::read_to_string("/proc/self/status").unwrap();
        let line = status.lines().find(|line| line.starts_with("VmRSS:")).unwrap();
        line.split_whitespace().nth(1).unwrap().parse::<usize>().unwrap() << 10
    }

    #[test]
    fn freed_memory_is_returned_even_if_scattered_blocks_stay_allocated() {
        let before = resident();
        // The subtraction saturates because the process can shrink below its initial size.
        let growth = || resident().saturating_sub(before);
        let mut blocks: Vec<_> =
            (0..PEAK / BLOCK).map(|n| vec![n.to_le_bytes()[0] | 1; BLOCK]).collect();
        assert!(growth() > PEAK);
        let mut count = 0;
        blocks.retain(|_| {
            count += 1;
            count % 10_000 == 0
        });
        blocks.shrink_to_fit();
        let clock = Clock;
        let deadline = clock.now() + Duration::from_secs(20);
        while growth() > PEAK / 4 {
            assert!(clock.now() < deadline, "{} MiB were not returned", growth() >> 20);
            // The allocator returns free pages to the operating system only during later allocations, so keep
            // allocating.
            drop(vec![1_u8; BLOCK]);
        }
        assert_eq!(blocks.len(), PEAK / BLOCK / 10_000);
    }
}
