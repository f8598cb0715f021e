//! Durations in the notation of Mesos: a number and a unit, such as `5secs` or `0.5hrs`.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

/// Units and their length in nanoseconds, smallest first.
const UNITS: [(&str, f64); 8] = [
    ("ns", 1.0),
    ("us", 1e3),
    ("ms", 1e6),
    ("secs", 1e9),
    ("mins", 60e9),
    ("hrs", 3_600e9),
    ("days", 86_400e9),
    ("weeks", 604_800e9),
];

/// A duration given as a flag.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FlagDuration(pub Duration);

impl FromStr for FlagDuration {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let invalid = || {
            format!(
                "`{text}` is not a duration such as 5secs (units: ns us ms secs mins hrs days weeks, or s m h d w)"
            )
        };
        let at = text.find(|c: char| c.is_ascii_alphabetic()).ok_or_else(invalid)?;
        let (number, unit) = text.split_at(at);
        // Mesos has only the long units, and other programs only the short ones.
        let long =
            UNITS[3..].iter().map(|it| it.0).find(|it| unit.len() == 1 && it.starts_with(unit));
        let unit = long.unwrap_or(unit);
        let (_, nanoseconds) = UNITS.iter().find(|(name, _)| *name == unit).ok_or_else(invalid)?;
        let number: f64 = number.parse().map_err(|_| invalid())?;
        Duration::try_from_secs_f64(number * nanoseconds / 1e9).map(Self).map_err(|_| invalid())
    }
}

impl fmt::Display for FlagDuration {
    /// Formats the duration in the largest unit for which the value is at least 1, as Mesos does.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let nanoseconds = self.0.as_secs_f64() * 1e9;
        let (unit, size) =
            UNITS.iter().rev().find(|(_, size)| nanoseconds >= *size).unwrap_or(&UNITS[0]);
        write!(f, "{}{unit}", nanoseconds / size)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_are_parsed_and_formatted_as_in_mesos() {
        for (text, seconds, shown) in [
            ("1weeks", 604_800.0, "1weeks"),
            ("6hrs", 21_600.0, "6hrs"),
            ("90m", 5_400.0, "1.5hrs"),
            ("90secs", 90.0, "1.5mins"),
            ("0.5secs", 0.5, "500ms"),
            ("0ns", 0.0, "0ns"),
        ] {
            let parsed: FlagDuration = text.parse().unwrap();
            assert_eq!(parsed.0, Duration::from_secs_f64(seconds), "{text}");
            assert_eq!(parsed.to_string(), shown);
        }
    }

    #[test]
    fn durations_without_a_valid_number_and_unit_are_refused() {
        for bad in ["", "5", "secs", "5 apples", "-1secs", "1hour", "1e400secs"] {
            assert!(bad.parse::<FlagDuration>().is_err(), "{bad}");
        }
    }
}
