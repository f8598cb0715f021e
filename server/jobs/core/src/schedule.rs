//! The times at which a schedule is due.

mod cron;
mod zone;

use jiff::civil::{DateTime, Time, date};
use jiff::tz::TimeZone;
use jiff::{Span, SpanFieldwise, ZonedDateTime};
use model::Timestamp;
use wire::jobs::{self as json, Overlap};

use self::cron::Line;

/// As in Metronome.
const STARTING_DEADLINE_SECONDS: u32 = 900;
/// Where `every` counts from without `at`: the beginning of a year and of a week.
const ORIGIN: DateTime = date(2001, 1, 1).at(0, 0, 0, 0);
/// A client that means "now" names a time that has just passed.
const JUST_NOW_SECONDS: u32 = 60;
/// How many of its next runs people are shown.
const UPCOMING: usize = 3;

/// The member that is wrong, and how.
type Mistake = (&'static str, String);

/// A schedule that has been checked.
#[derive(Debug, Clone, PartialEq)]
pub struct Schedule {
    /// Unique within its job.
    pub id: String,
    pub json: json::Schedule,
    rule: Rule,
    /// When a series whose start had passed makes its first run. The times before that do not count.
    late_start: Option<Timestamp>,
}

#[derive(Debug, Clone, PartialEq)]
enum Rule {
    Cron { line: Line, zone: TimeZone },
    Series { first: ZonedDateTime, period: SpanFieldwise, times: u32 },
}

impl Schedule {
    /// Checks the schedule at `position` in its job.
    ///
    /// # Errors
    /// With the member that is wrong, and how.
    pub fn parse(json: &json::Schedule, position: usize) -> Result<Self, Mistake> {
        let zone = zone::of(json).map_err(|it| ("timezone", it))?;
        if json.starting_deadline_seconds == Some(0) {
            return Err(("startingDeadlineSeconds", "must be at least 1, got 0".to_owned()));
        }
        if json.times.is_some() && (json.every.is_none() || json.at.is_none()) {
            return Err(("times", "needs both `at` and `every`".to_owned()));
        }
        let rule = match (&json.cron, json.at.is_some() || json.every.is_some()) {
            (Some(line), false) => {
                Rule::Cron { line: Line::parse(line).map_err(|it| ("cron", it))?, zone }
            }
            (None, true) => series(json, &zone)?,
            (Some(_), true) => {
                return Err((
                    "cron",
                    "does not go with `at` or `every`; make two schedules".to_owned(),
                ));
            }
            (None, false) => {
                return Err(("cron", "is missing; give `cron`, `at` or `every`".to_owned()));
            }
        };
        let id = match (&json.id, position) {
            (Some(id), _) => id.clone(),
            (None, 0) => "default".to_owned(),
            (None, _) => format!("default-{}", position + 1),
        };
        if id.is_empty() || !id.chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c)) {
            return Err(("id", format!("must be letters, digits, `-` and `_`, got `{id}`")));
        }
        Ok(Self { id, json: json.clone(), rule, late_start: None })
    }

    /// The same with a first run at `time`; `None` unless it is a series that should have begun before.
    pub(crate) fn starting_late(&self, time: Timestamp) -> Option<Self> {
        let Rule::Series { first, times: 1.., .. } = &self.rule else { return None };
        let time = Timestamp::from_millis(time.as_millis() / 1_000 * 1_000);
        let has_passed = first.timestamp().as_millisecond() < time.as_millis();
        has_passed.then(|| Self { late_start: Some(time), ..self.clone() })
    }

    /// Its next few times after `time`, by the clocks of its zone.
    pub fn upcoming(&self, time: Timestamp) -> Vec<String> {
        let zone = match &self.rule {
            Rule::Cron { zone, .. } => zone,
            Rule::Series { first, .. } => first.time_zone(),
        };
        let all = std::iter::successors(self.next_after(time), |it| self.next_after(*it));
        let all =
            all.take(UPCOMING).flat_map(|it| jiff::Timestamp::from_millisecond(it.as_millis()));
        all.map(|it| iso(&it.to_zoned_datetime(zone.clone()))).collect()
    }

    pub fn is_enabled(&self) -> bool {
        self.json.enabled != Some(false)
    }

    pub(crate) fn starting_deadline_seconds(&self) -> u32 {
        self.json.starting_deadline_seconds.unwrap_or(STARTING_DEADLINE_SECONDS)
    }

    pub(crate) fn overlap(&self, job: &json::Definition) -> Overlap {
        self.json.overlap.or(job.overlap).unwrap_or_default()
    }

    pub(crate) fn has_times_of(&self, other: &Self) -> bool {
        let [own, other] = [&self.json, &other.json]
            .map(|it| (&it.cron, &it.at, &it.every, it.times, &it.timezone));
        own == other
    }

    /// The time after which the runs of a schedule count that is new at `now`.
    pub fn beginning(&self, now: Timestamp) -> Timestamp {
        let Rule::Series { first, .. } = &self.rule else { return now };
        let first =
            self.late_start.map_or(first.timestamp().as_millisecond(), Timestamp::as_millis);
        let grace = self.json.starting_deadline_seconds.unwrap_or(0).max(JUST_NOW_SECONDS);
        if (0..i64::from(grace) * 1_000).contains(&(now.as_millis() - first)) {
            Timestamp::from_millis(first - 1)
        } else {
            now
        }
    }

    /// In ISO 8601, as in `R5/2030-01-01T00:00:00Z/PT1H`; `None` for a cron line.
    pub(crate) fn to_iso(&self) -> Option<String> {
        let Rule::Series { first, period: SpanFieldwise(period), times } = &self.rule else {
            return None;
        };
        let times = if *times == u32::MAX { String::new() } else { times.to_string() };
        let first = iso(first);
        Some(format!(
            "R{times}/{first}/{}",
            if period.is_zero() { Span::new().hours(24) } else { *period }
        ))
    }

    /// The first due time that is later than `time`.
    pub fn next_after(&self, time: Timestamp) -> Option<Timestamp> {
        if self.late_start.is_some_and(|it| it > time) {
            return self.late_start;
        }
        let time = jiff::Timestamp::from_second(time.as_millis().div_euclid(1_000)).ok()?;
        let next = match &self.rule {
            Rule::Cron { line, zone } => line.next_after(time, zone)?,
            Rule::Series { first, period: SpanFieldwise(period), times } => {
                // Counting from the first keeps the 31st from becoming the 28th for good.
                let nth =
                    |n| Some(first.checked_add(period.checked_mul(n).ok()?).ok()?.timestamp());
                let count_until = |millis| {
                    first_where(0, u32::MAX.into(), |n| {
                        nth(n).is_none_or(|it| it.as_millisecond() > millis)
                    })
                };
                let skipped = self.late_start.map_or(0, |it| count_until(it.as_millis()) - 1);
                let n = count_until(time.as_millisecond());
                nth(n).filter(|_| n < (skipped + i64::from(*times)).min(u32::MAX.into()))?
            }
        };
        Some(Timestamp::from_millis(next.as_millisecond()))
    }

    /// The last `limit` due times that are later than `after` and have come at `now`.
    pub(crate) fn due_between(
        &self,
        after: Timestamp,
        now: Timestamp,
        limit: usize,
    ) -> Vec<Timestamp> {
        let from = |millis| {
            let first = self.next_after(Timestamp::from_millis(millis));
            std::iter::successors(first, |it| self.next_after(*it)).take_while(|it| *it <= now)
        };
        let (after, fits) = (after.as_millis(), |millis| from(millis).nth(limit).is_none());
        from(if fits(after) { after } else { first_where(after, now.as_millis(), fits) }).collect()
    }
}

/// The first number of `low..high` from which on `holds` is true, or else `high`.
fn first_where(mut low: i64, mut high: i64, holds: impl Fn(i64) -> bool) -> i64 {
    while low < high {
        let middle = low + (high - low) / 2;
        (low, high) = if holds(middle) { (low, middle) } else { (middle + 1, high) };
    }
    low
}

fn iso(time: &ZonedDateTime) -> String {
    time.strftime("%FT%T%:z").to_string().replace("+00:00", "Z")
}

fn series(json: &json::Schedule, zone: &TimeZone) -> Result<Rule, Mistake> {
    let first = match &json.at {
        Some(text) => text.parse().or_else(|_| zone.to_timestamp(text.parse()?)),
        None => zone.to_timestamp(ORIGIN),
    };
    let first =
        first.and_then(|it| jiff::Timestamp::from_second(it.as_second())).map_err(|_| {
            let text = json.at.as_deref().unwrap_or_default();
            let daily = text.parse::<Time>().ok().filter(|_| text.contains(':'));
            let cure = daily.map(|it| {
                format!("; for every day, write `cron: {} {} * * *`", it.minute(), it.hour())
            });
            (
                "at",
                format!(
                    "must be a time such as 2030-01-31T22:00:00Z, got `{text}`{}",
                    cure.unwrap_or_default()
                ),
            )
        })?;
    let first = first.to_zoned_datetime(zone.clone());
    let Some(text) = &json.every else {
        return Ok(Rule::Series { first, period: Span::new().fieldwise(), times: 1 });
    };
    let is_whole =
        |it: &Span| [it.get_milliseconds(), it.get_microseconds(), it.get_nanoseconds()] == [0; 3];
    let period = text
        .parse()
        .ok()
        .filter(|it: &Span| it.is_positive() && is_whole(it))
        .ok_or_else(|| {
            (
                "every",
                format!("must be a period of whole seconds, such as 30s, 90m or P1D, got `{text}`"),
            )
        })?;
    Ok(Rule::Series { first, period: period.fieldwise(), times: json.times.unwrap_or(u32::MAX) })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn parse(json: Value) -> Result<Schedule, Mistake> {
        Schedule::parse(&serde_json::from_value(json).unwrap(), 0)
    }

    /// The first three due times after a minute of 2027, in UTC.
    fn due(json: Value, after: &str) -> String {
        let (schedule, after) =
            (parse(json).unwrap(), Timestamp::parse(&format!("2027-{after}:00Z")).unwrap());
        let all = std::iter::successors(Some(after), |it| schedule.next_after(*it));
        Vec::from_iter(all.skip(1).take(3).map(|it| it.to_string()[5..16].to_owned())).join(" ")
    }

    #[test]
    fn daylight_saving_neither_skips_nor_doubles_a_run() {
        // Berlin's clocks change at 01:00 UTC on 28 March and on 31 October.
        for (line, after, expected) in [
            ("30 2 * * *", "03-27T00:00", "03-27T01:30 03-28T01:00 03-29T00:30"),
            ("30 2,14 * * *", "03-28T00:00", "03-28T01:00 03-28T12:30 03-29T00:30"),
            ("30 2 * * *", "10-30T00:00", "10-30T00:30 10-31T00:30 11-01T01:30"),
            ("30 2,14 * * *", "10-31T00:00", "10-31T00:30 10-31T13:30 11-01T01:30"),
            ("30 2 * * *", "10-31T01:10", "11-01T01:30 11-02T01:30 11-03T01:30"),
            ("30 * * * *", "03-28T00:00", "03-28T00:30 03-28T01:30 03-28T02:30"),
            ("30 * * * *", "10-31T00:00", "10-31T00:30 10-31T01:30 10-31T02:30"),
        ] {
            assert_eq!(
                due(json!({"cron": line, "timezone": "Europe/Berlin"}), after),
                expected,
                "{line}"
            );
        }
    }

    #[test]
    fn a_daily_job_runs_on_every_day_of_a_year_in_odd_zones() {
        let [from, to] = ["2027-01-10T20:10:00Z", "2028-01-10T20:10:00Z"]
            .map(|it| Timestamp::parse(it).unwrap());
        for zone in [
            "Australia/Lord_Howe",
            "America/Santiago",
            "America/Havana",
            "Africa/Cairo",
            "Antarctica/Troll",
        ] {
            for mut json in [
                json!({"cron": "@daily"}),
                json!({"cron": "15 2 * * *"}),
                json!({"cron": "45 23 * * *"}),
                json!({"every": "P1D"}),
            ] {
                json["timezone"] = zone.into();
                assert_eq!(
                    parse(json.clone()).unwrap().due_between(from, to, 400).len(),
                    365,
                    "{json}"
                );
            }
        }
    }

    #[test]
    fn every_form_is_due_when_it_says() {
        for (json, expected) in [
            (json!({"cron": "0/20 * * * *"}), "01-01T00:20 01-01T00:40 01-01T01:00"),
            (json!({"cron": "0 6 * * 7"}), "01-03T06:00 01-10T06:00 01-17T06:00"),
            (json!({"cron": "0 6 L * *"}), "01-31T06:00 02-28T06:00 03-31T06:00"),
            (json!({"cron": "0 6 2W 1 * 2027"}), "01-01T06:00"),
            (json!({"cron": "0 6 ? * mon#2"}), "01-11T06:00 02-08T06:00 03-08T06:00"),
            (json!({"cron": "0 0 30 2 *"}), ""),
            (json!({"at": "2027-02-01 08:00", "timezone": "Asia/Shanghai"}), "02-01T00:00"),
            (
                json!({"at": "2027-01-31T06:00:00.5Z", "every": "P1M"}),
                "01-31T06:00 02-28T06:00 03-31T06:00",
            ),
            (
                json!({"at": "2026-12-31T23:00:00Z", "every": "90m", "times": 3}),
                "01-01T00:30 01-01T02:00",
            ),
            (json!({"every": "6h"}), "01-01T06:00 01-01T12:00 01-01T18:00"),
        ] {
            assert_eq!(due(json.clone(), "01-01T00:00"), expected, "{json}");
        }
    }

    #[test]
    fn a_mistake_names_its_member() {
        for line in
            ["", "* * * *", "61 * * * *", "*/0 * * * *", "@reboot", "每 天 * * *", "0 0 0 * * * *"]
        {
            assert_eq!(parse(json!({"cron": line})).unwrap_err().0, "cron", "{line}");
        }
        for (member, value) in [
            ("timezone", json!("Mars")),
            ("at", json!("noon")),
            ("every", json!("0s")),
            ("every", json!("-1h")),
            ("every", json!("1.5s")),
            ("times", json!(2)),
            ("id", json!("a/b")),
            ("cron", json!("@daily")),
        ] {
            let mut json = json!({"every": "1h"});
            json[member] = value;
            assert_eq!(parse(json).unwrap_err().0, member);
        }
    }

    #[test]
    fn a_schedule_means_what_it_does_where_it_comes_from() {
        for (json, expected) in [
            (
                json!({"at": "2026-03-01T02:00:00+08:00", "every": "P1M"}),
                "01-31T18:00 02-28T18:00 03-31T18:00",
            ),
            (
                json!({"at": "2027-02-01T02:00[Europe/Berlin]", "every": "P1M"}),
                "02-01T01:00 03-01T01:00 04-01T00:00",
            ),
            (json!({"cron": "0 3 */1 * 3"}), "01-06T03:00 01-13T03:00 01-20T03:00"),
            (json!({"cron": "0 9 */2 * 2"}), "01-05T09:00 01-19T09:00 02-09T09:00"),
            (json!({"cron": "0 9 13 * 5"}), "01-01T09:00 01-08T09:00 01-13T09:00"),
            (
                json!({"cron": "@midnight", "timezone": "GMT+05:30"}),
                "01-01T18:30 01-02T18:30 01-03T18:30",
            ),
            (json!({"cron": "0 0 * * FRI-MON"}), "01-02T00:00 01-03T00:00 01-04T00:00"),
            (json!({"cron": "0 21-2/2 * * *"}), "01-01T01:00 01-01T21:00 01-01T23:00"),
            (json!({"cron": "0 6 L-3 * *"}), "01-28T06:00 02-25T06:00 03-28T06:00"),
        ] {
            assert_eq!(due(json.clone(), "01-01T00:00"), expected, "{json}");
        }
        for (line, cure) in [
            ("@every 2h", "`every: 2h`"),
            ("CRON_TZ=Asia/Tokyo 0 3 * * *", "`timezone: Asia/Tokyo`"),
        ] {
            assert!(parse(json!({"cron": line})).unwrap_err().1.contains(cure), "{line}");
        }
    }
}
