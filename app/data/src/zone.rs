//! A time zone, as a fixed distance from UTC.

use std::fmt;

/// The default is UTC.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Zone {
    minutes_east: i64,
}

impl Zone {
    /// `None` for a day or more.
    pub fn east(minutes_east: i64) -> Option<Self> {
        (minutes_east.unsigned_abs() < 24 * 60).then_some(Self { minutes_east })
    }

    /// Reads the minutes east of UTC. An empty text is UTC.
    pub fn parse(text: &str) -> Option<Self> {
        Self::east(if text.is_empty() { 0 } else { text.parse().ok()? })
    }

    pub fn minutes_east(self) -> i64 {
        self.minutes_east
    }

    /// The time at which clocks in UTC show what this zone's show at `ms`.
    pub fn local(self, ms: u64) -> u64 {
        ms.saturating_add_signed(self.minutes_east * 60_000)
    }
}

impl fmt::Display for Zone {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let sign = if self.minutes_east < 0 { '-' } else { '+' };
        match (self.minutes_east.abs() / 60, self.minutes_east.abs() % 60) {
            (0, 0) => write!(f, "UTC"),
            (hours, 0) => write!(f, "UTC{sign}{hours}"),
            (hours, minutes) => write!(f, "UTC{sign}{hours}:{minutes:02}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_zone_is_less_than_a_day_from_utc_and_is_named_by_that_distance() {
        let names = ["", "480", "-210"].map(|it| Zone::parse(it).unwrap().to_string());
        assert_eq!(names, ["UTC", "UTC+8", "UTC-3:30"]);
        assert_eq!(["1440", "-9223372036854775808", "CET"].map(Zone::parse), [None; 3]);
    }
}
