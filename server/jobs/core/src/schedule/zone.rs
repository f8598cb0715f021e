//! The time zone in which a schedule counts.

use jiff::fmt::temporal::Pieces;
use jiff::tz::{Offset, TimeZone};
use wire::jobs::Schedule;

/// That of `timezone`, or else the one in which `at` is written.
pub(super) fn of(json: &Schedule) -> Result<TimeZone, String> {
    let Some(name) = &json.timezone else {
        return Ok(json.at.as_deref().and_then(written_in).unwrap_or(TimeZone::UTC));
    };
    TimeZone::get(name).ok().or_else(|| fixed(name)).ok_or_else(|| {
        format!("must be a time zone such as Europe/Berlin, UTC or UTC+05:30, got `{name}`")
    })
}

fn written_in(time: &str) -> Option<TimeZone> {
    let pieces = Pieces::parse(time).ok()?;
    pieces.to_time_zone().ok().flatten().or(pieces.to_numeric_offset().map(TimeZone::fixed))
}

/// `UTC+8`, `GMT+0800` or `+08:00`, all east of Greenwich.
fn fixed(name: &str) -> Option<TimeZone> {
    let offset = name.strip_prefix("UTC").or(name.strip_prefix("GMT")).unwrap_or(name);
    let digits = offset.strip_prefix(['+', '-'])?;
    let (hours, minutes) = match digits.split_once(':') {
        Some(both) => both,
        None if digits.len() > 2 => digits.split_at_checked(digits.len() - 2)?,
        None => (digits, "0"),
    };
    let below = |text: &str, end: i32| text.parse().ok().filter(|it| (0..end).contains(it));
    let seconds = 3_600 * below(hours, 24)? + 60 * below(minutes, 60)?;
    let seconds = if offset.starts_with('-') { -seconds } else { seconds };
    Offset::from_seconds(seconds).ok().map(TimeZone::fixed)
}
