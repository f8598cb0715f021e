//! Cron lines, by the rules of Vixie's cron, with the extensions that Metronome has.
//!
//! A line for every hour follows real time when the clocks change. Any other line names times of day: one that the
//! clocks skip is due when they do so, and one that they repeat is due only the first time.

use croner::Cron;
use croner::parser::CronParser;
use jiff::civil::DateTime;
use jiff::tz::{AmbiguousOffset, TimeZone};
use jiff::{Timestamp, ToSpan as _};
use wording::schedules::{Days, Fields, Unit};

const MAX_BYTES: usize = 1_000;
/// For `L-N`. Every month has that day.
const MAX_DAYS_EARLY: u8 = 27;

#[derive(Debug, Clone, PartialEq)]
pub(super) struct Line {
    cron: Box<Cron>,
    /// The `N` of `L-N`, which the library does not know.
    days_early: u8,
}

impl Line {
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        if text.len() > MAX_BYTES {
            return Err(format!("must have at most {MAX_BYTES} bytes, got {}", text.len()));
        }
        let wanted = format!(
            "must be minute, hour, day, month and weekday, as in `30 2 * * *`, got `{text}`"
        );
        if let Some(cure) = cure_of_foreign(text.trim()) {
            return Err(format!("{wanted}; {cure}"));
        }
        let surplus = cure_of_surplus(text).map(|cure| format!("{wanted}; {cure}"));
        let fields = Fields::of(text)
            .filter(|_| text.is_ascii())
            .ok_or(surplus.as_ref().unwrap_or(&wanted))?;
        let (day, days_early) = match fields.days_before_last() {
            None => (unwrapped(fields.day, Unit::Day), 0),
            Some(days @ ..=MAX_DAYS_EARLY) if fields.weekday == "*" => ("L".to_owned(), days),
            Some(_) => {
                return Err(format!(
                    "{wanted}; `L-N` takes up to {MAX_DAYS_EARLY} days, and no weekday"
                ));
            }
        };
        let line = format!(
            "0 {} {} {day} {} {}{} {}",
            unwrapped(fields.minute, Unit::Minute),
            unwrapped(fields.hour, Unit::Hour),
            unwrapped(fields.month, Unit::Month),
            if fields.days() == Days::Both { "+" } else { "" },
            steps_up_to_sunday(&unwrapped(fields.weekday, Unit::Weekday)),
            steps_from_year_one(fields.year.unwrap_or("*")),
        );
        let cron = parser()
            .parse(&line)
            .map_err(|error| surplus.unwrap_or_else(|| format!("{wanted}: {error}")))?;
        Ok(Self { cron: Box::new(cron), days_early })
    }

    pub(super) fn next_after(&self, time: Timestamp, zone: &TimeZone) -> Option<Timestamp> {
        let is_hourly = (0..24).all(|hour| self.cron.pattern.hour_match(hour).unwrap_or(false));
        if is_hourly && self.days_early == 0 {
            let next = self.cron.find_next_occurrence(&time.to_zoned_datetime(zone.clone()), false);
            return Some(next.ok()?.timestamp());
        }
        let early = i32::from(self.days_early).days();
        let all = self.cron.iter_after(zone.to_datetime(time).checked_add(early).ok()?);
        all.map_while(|it| first_showing(zone, it.checked_sub(early).ok()?)).find(|it| *it > time)
    }
}

/// Compat: Metronome takes `0/5` for `*/5`.
fn parser() -> CronParser {
    CronParser::builder().sloppy_ranges(true).build()
}

/// Other keyboards have commas of their own, and other schedulers write into the line what has a member here.
fn cure_of_foreign(text: &str) -> Option<String> {
    if let Some(odd) = text.chars().find(|it| !it.is_ascii()) {
        return Some(format!("replace `{odd}` with a character of ASCII"));
    }
    if let Some(period) = text.strip_prefix("@every ") {
        return Some(format!("write `every: {}` in place of `cron`", period.trim()));
    }
    let (zone, _) = text.trim_start_matches("CRON_").strip_prefix("TZ=")?.split_once(' ')?;
    Some(format!("move the zone to `timezone: {zone}`"))
}

/// For a refused line whose sixth field is no year: Quartz begins with seconds, and a crontab ends with a command.
fn cure_of_surplus(text: &str) -> Option<&'static str> {
    let sixth = text.split_whitespace().nth(if text.starts_with('@') { 1 } else { 5 })?;
    let first = sixth.split([',', '-', '/', '#', 'L']).next()?;
    if matches!(first, "*" | "?") || Unit::Weekday.value(first).is_some() {
        return Some("if the first field means seconds, leave it out");
    }
    first.parse::<u16>().is_err().then_some("the command belongs in the task's `cmd`")
}

/// Lists the values of each range that goes around the end, as `FRI-MON` does.
fn unwrapped(field: &str, unit: Unit) -> String {
    let listed = |item: &str| {
        let (range, step) = item.split_once('/').unwrap_or((item, "1"));
        let (from, to) = range.split_once('-')?;
        let (from, to, all) = (unit.value(from)?, unit.value(to)?, unit.values());
        let step = step.parse().ok().filter(|it| *it > 0 && from > to)?;
        let values = (from..=*all.end()).chain(*all.start()..=to).step_by(step);
        Some(Vec::from_iter(values.map(|it| it.to_string())).join(","))
    };
    Vec::from_iter(field.split(',').map(|it| listed(it).unwrap_or_else(|| it.to_owned()))).join(",")
}

/// `5/2` is Friday and Sunday, which also has the number 7. The library would stop at Saturday.
fn steps_up_to_sunday(weekdays: &str) -> String {
    let bounded = |item: &str| match item.split_once('/') {
        Some((from, step)) if Unit::Weekday.value(from).is_some() => format!("{from}-7/{step}"),
        Some(_) | None => item.to_owned(),
    };
    Vec::from_iter(weekdays.split(',').map(bounded)).join(",")
}

/// `*/2` counts from the first year, as it does from the first day and month. The library would count from 0.
fn steps_from_year_one(years: &str) -> String {
    let bounded = |item: &str| match item.split_once('/') {
        Some(("*" | "", step)) => format!("1-{}/{step}", croner::YEAR_UPPER_LIMIT),
        Some(_) | None => item.to_owned(),
    };
    Vec::from_iter(years.split(',').map(bounded)).join(",")
}

/// When the clocks first show `time`, or jump past it.
fn first_showing(zone: &TimeZone, time: DateTime) -> Option<Timestamp> {
    let readings = zone.to_ambiguous_timestamp(time);
    let earlier = readings.earlier().ok()?;
    match readings.offset() {
        AmbiguousOffset::Gap { .. } => Some(zone.following(earlier).next()?.timestamp()),
        AmbiguousOffset::Unambiguous { .. } | AmbiguousOffset::Fold { .. } => Some(earlier),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_of_quartz_or_of_a_crontab_gets_its_cure() {
        for (line, cure) in [
            ("0 0 12 * * ?", "seconds"),
            ("0 30 9 ? * MON-FRI *", "seconds"),
            ("0 3 * * * /bin/backup -v", "`cmd`"),
            ("@daily backup", "`cmd`"),
            ("0 9，17 * * *", "replace `，`"),
        ] {
            assert!(Line::parse(line).unwrap_err().contains(cure), "{line}");
        }
    }

    #[test]
    fn a_step_from_a_weekday_runs_on_the_days_that_its_words_name() {
        let json =
            wire::jobs::Schedule { cron: Some("0 0 * * 1/2".to_owned()), ..Default::default() };
        let (line, zone) = (Line::parse("0 0 * * 1/2").unwrap(), TimeZone::UTC);
        let runs = std::iter::successors("2030-01-06T12:00Z".parse().ok(), |it| {
            line.next_after(*it, &zone)
        });
        let days = Vec::from_iter(runs.skip(1).take(4).map(|it| it.strftime("%As").to_string()));
        assert_eq!(
            wording::schedules::words(wording::Lang::En, &json),
            days.join(", ") + " at 00:00"
        );
    }

    #[test]
    fn a_step_over_all_years_counts_from_the_first() {
        let line = Line::parse("0 0 1 1 * */2").unwrap();
        let next = line.next_after("2029-06-01T00:00Z".parse().unwrap(), &TimeZone::UTC);
        assert_eq!(next, "2031-01-01T00:00Z".parse().ok());
    }
}
