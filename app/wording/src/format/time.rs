//! Formats times given in milliseconds since the Unix epoch.

use crate::Lang;
use crate::phrases::{self, Ago};

const SECOND: u64 = 1000;
const MINUTE: u64 = 60 * SECOND;
const HOUR: u64 = 60 * MINUTE;
const DAY: u64 = 24 * HOUR;

/// Formats `then_ms` relative to `now_ms`, using the same thresholds as the original Mesos web UI: "4 minutes ago".
pub fn ago(lang: Lang, now_ms: u64, then_ms: u64) -> String {
    phrases::ago(lang, round_age(now_ms.saturating_sub(then_ms)))
}

fn round_age(age: u64) -> Ago {
    let rounded = |unit: u64| (age + unit / 2) / unit;
    let month = 365 * DAY / 12;
    match age {
        _ if age < 42 * SECOND => Ago::JustNow,
        _ if age < 90 * SECOND => Ago::Minutes(1),
        _ if age < HOUR => Ago::Minutes(rounded(MINUTE)),
        _ if age < 90 * MINUTE => Ago::Hours(1),
        _ if age < DAY => Ago::Hours(rounded(HOUR)),
        _ if age < 2 * DAY => Ago::Yesterday,
        _ if age < 7 * DAY => Ago::Days(rounded(DAY)),
        _ if age < 10 * DAY + 12 * HOUR => Ago::Weeks(1),
        _ if age < month => Ago::Weeks(rounded(7 * DAY)),
        _ if age < month + month / 2 => Ago::Months(1),
        _ if age < 365 * DAY => Ago::Months(rounded(month)),
        _ if age < 547 * DAY + 12 * HOUR => Ago::Years(1),
        _ => Ago::Years(rounded(365 * DAY)),
    }
}

/// Date and time of day in UTC.
struct Civil {
    year: i64,
    month: u64,
    day: u64,
    hour: u64,
    minute: u64,
    second: u64,
    millis: u64,
}

/// Converts a timestamp to a UTC date and time. Uses the days-to-civil algorithm for the proleptic Gregorian calendar,
/// which works with 400-year eras and years that start in March.
fn civil(ms: u64) -> Civil {
    let days = ms / DAY;
    let in_day = ms % DAY;
    let shifted = days + 719_468;
    let (era, day_of_era) = (shifted / 146_097, shifted % 146_097);
    let year_of_era =
        (day_of_era - day_of_era / 1460 + day_of_era / 36_524 - day_of_era / 146_096) / 365;
    let day_of_year = day_of_era - (365 * year_of_era + year_of_era / 4 - year_of_era / 100);
    let month_from_march = (5 * day_of_year + 2) / 153;
    let month = if month_from_march < 10 { month_from_march + 3 } else { month_from_march - 9 };
    let year = i64::try_from(year_of_era + 400 * era).unwrap_or(i64::MAX) + i64::from(month <= 2);
    Civil {
        year,
        month,
        day: day_of_year - (153 * month_from_march + 2) / 5 + 1,
        hour: in_day / HOUR,
        minute: in_day % HOUR / MINUTE,
        second: in_day % MINUTE / SECOND,
        millis: in_day % SECOND,
    }
}

/// ISO 8601 with milliseconds: "2026-11-22T14:02:11.000Z".
pub fn iso(ms: u64) -> String {
    let t = civil(ms);
    format!(
        "{:04}-{:02}-{:02}T{:02}:{:02}:{:02}.{:03}Z",
        t.year, t.month, t.day, t.hour, t.minute, t.second, t.millis
    )
}

/// Parses the output of [`iso`].
pub fn from_iso(text: &str) -> Option<u64> {
    let (date, time) = text.strip_suffix('Z')?.split_once('T')?;
    let numbers = |text: &str, separators: &[char]| -> Option<Vec<u64>> {
        text.split(separators).map(|part| part.parse().ok()).collect()
    };
    let (date, time) = (numbers(date, &['-'])?, numbers(time, &[':', '.'])?);
    let ([year, month, day], [hour, minute, second, millis]) = (&date[..], &time[..]) else {
        return None;
    };
    let is_date = (1970..10_000).contains(year) && (1..=12).contains(month) && *day >= 1;
    if !is_date {
        return None;
    }
    // With March as the first month, the leap day is the last day of the year.
    let (year, month) = if *month > 2 { (*year, month - 3) } else { (year - 1, month + 9) };
    let days = 365 * year + year / 4 - year / 100 + year / 400 + (153 * month + 2) / 5 + day - 1;
    let days = days.checked_sub(719_468)?;
    Some(days * DAY + hour * HOUR + minute * MINUTE + second * SECOND + millis)
}

/// Local time in a zone that is `offset_minutes` east of UTC: "2026-11-22T22:02:11+0800".
pub fn local_iso(ms: u64, offset_minutes: i64) -> String {
    let shift = offset_minutes.unsigned_abs() * MINUTE;
    let local = if offset_minutes < 0 { ms.saturating_sub(shift) } else { ms + shift };
    let t = civil(local);
    let sign = if offset_minutes < 0 { '-' } else { '+' };
    let (hours, minutes) = (offset_minutes.unsigned_abs() / 60, offset_minutes.unsigned_abs() % 60);
    format!(
        "{:04}-{:02}-{:02}T{:02}:{:02}:{:02}{sign}{hours:02}{minutes:02}",
        t.year, t.month, t.day, t.hour, t.minute, t.second
    )
}

/// The time of day: "14:02:11".
pub fn clock_time(ms: u64, has_seconds: bool) -> String {
    let t = civil(ms);
    let seconds = if has_seconds { format!(":{:02}", t.second) } else { String::new() };
    format!("{:02}:{:02}{seconds}", t.hour, t.minute)
}

/// A day without its year: "Nov 22".
pub fn day(lang: Lang, ms: u64) -> String {
    const MONTHS: [&str; 12] =
        ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];
    let t = civil(ms);
    let month = usize::try_from(t.month)
        .ok()
        .and_then(|month| MONTHS.get(month - 1))
        .copied()
        .unwrap_or("");
    match lang {
        Lang::En => format!("{month} {:02}", t.day),
        Lang::ZhCn => format!("{}月{}日", t.month, t.day),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// 2026-11-22T14:02:11.000Z
    const T: u64 = 1_795_356_131_000;

    #[test]
    fn iso_times_round_trip_and_local_times_include_the_offset() {
        assert_eq!(iso(0), "1970-01-01T00:00:00.000Z");
        assert_eq!(iso(T), "2026-11-22T14:02:11.000Z");
        assert_eq!(iso(951_782_400_000), "2000-02-29T00:00:00.000Z");
        for ms in [0, 1, T, T + 7, 951_782_400_000, 951_868_799_999, 4_102_444_800_000] {
            assert_eq!(from_iso(&iso(ms)), Some(ms), "{}", iso(ms));
        }
        assert_eq!(from_iso("2026-11-22"), None);
        assert_eq!(from_iso("0000-00-00T00:00:00.000Z"), None);
        assert_eq!(local_iso(T, 480), "2026-11-22T22:02:11+0800");
        assert_eq!(local_iso(T, -90), "2026-11-22T12:32:11-0130");
    }

    #[test]
    fn relative_times_use_the_same_thresholds_as_the_mesos_ui() {
        let en = |age| ago(Lang::En, T, T - age);
        assert_eq!(en(41 * SECOND), "just now");
        assert_eq!(en(42 * SECOND), "a minute ago");
        assert_eq!(en(4 * MINUTE + 20 * SECOND), "4 minutes ago");
        assert_eq!(en(61 * MINUTE), "an hour ago");
        assert_eq!(en(2 * HOUR), "2 hours ago");
        assert_eq!(en(25 * HOUR), "yesterday");
        assert_eq!(en(3 * DAY), "3 days ago");
        assert_eq!(en(14 * DAY), "2 weeks ago");
        assert_eq!(en(40 * DAY), "a month ago");
        assert_eq!(en(800 * DAY), "2 years ago");
        assert_eq!(ago(Lang::En, T, T + HOUR), "just now");
    }

    #[test]
    fn relative_times_are_translated_into_chinese() {
        assert_eq!(ago(Lang::ZhCn, T, T), "刚刚");
        assert_eq!(ago(Lang::ZhCn, T, T - MINUTE), "1 分钟前");
        assert_eq!(ago(Lang::ZhCn, T, T - 30 * HOUR), "昨天");
    }
}
