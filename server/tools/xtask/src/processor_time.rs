//! Reads from `/proc` how much processor time processes have used.

use std::fs;

/// Linux reports these times in hundredths of a second, whatever its own clock's rate.
const TICKS_PER_SECOND: f64 = 100.0;

/// What one process has used so far, in seconds.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Usage {
    pub(crate) parent: u32,
    pub(crate) own: f64,
    /// Of the children that it has waited for, with theirs.
    pub(crate) children: f64,
}

impl Usage {
    /// `None` if the process has ended.
    pub(crate) fn of(pid: u32) -> Option<Self> {
        Self::parse(&fs::read_to_string(format!("/proc/{pid}/stat")).ok()?)
    }

    fn parse(stat: &str) -> Option<Self> {
        // The program's name comes first, and may contain anything.
        let fields = Vec::from_iter(stat.rsplit_once(") ")?.1.split(' '));
        Some(Self {
            parent: fields.get(1)?.parse().ok()?,
            own: seconds(fields.get(11..13)?)?,
            children: seconds(fields.get(13..15)?)?,
        })
    }
}

/// The seconds for which this machine's processors have worked since it started.
pub(crate) fn of_machine() -> Option<f64> {
    let stat = fs::read_to_string("/proc/stat").ok()?;
    let fields = Vec::from_iter(stat.split_whitespace().take(8));
    // The two in between are the time spent idle and waiting for disks.
    Some(seconds(fields.get(1..4)?)? + seconds(fields.get(6..8)?)?)
}

fn seconds(ticks: &[&str]) -> Option<f64> {
    let sum: Option<f64> = ticks.iter().map(|it| it.parse::<f64>().ok()).sum();
    Some(sum? / TICKS_PER_SECOND)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_times_of_a_process_are_read_whatever_its_name() {
        let stat = "71 (a) b) S 7 71 7 0 -1 4194304 98 0 0 0 120 30 400 25 20 0 1 0 5210";
        assert_eq!(Usage::parse(stat), Some(Usage { parent: 7, own: 1.5, children: 4.25 }));
    }
}
