//! Which commands the kernel kills first when the whole machine runs out of memory.

use std::fs;

/// The `oom_score_adj` for a command that is allowed to use more memory than it requested. The smaller the request, the
/// sooner the kernel kills the command when the machine runs out of memory.
///
/// Source: apache/mesos: src/slave/containerizer/mesos/isolators/cgroups/subsystems/memory.cpp (only where the limit is
/// above the request).
pub(super) fn oom_score_adj(request: u64) -> Option<i32> {
    score(request, total(&fs::read_to_string("/proc/meminfo").ok()?)?)
}

fn score(request: u64, total: u64) -> Option<i32> {
    let share = u128::from(request) * 1_000 / u128::from(total.max(1));
    i32::try_from(1_000_u128.saturating_sub(share)).ok()
}

/// The machine's memory in bytes.
fn total(meminfo: &str) -> Option<u64> {
    let line = meminfo.lines().find_map(|line| line.strip_prefix("MemTotal:"))?;
    let kibibytes: u64 = line.trim().strip_suffix("kB")?.trim().parse().ok()?;
    kibibytes.checked_mul(1_024)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_smaller_memory_request_gets_a_higher_oom_score() {
        assert_eq!(total("MemTotal:        8000000 kB\nMemFree: 1 kB\n"), Some(8_192_000_000));
        assert_eq!(score(0, 1 << 30), Some(1_000));
        assert_eq!(score(256 << 20, 1 << 30), Some(750));
        assert_eq!(score(2 << 30, 1 << 30), Some(0));
        assert_eq!(total("nothing"), None);
    }
}
