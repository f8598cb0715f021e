//! Rewrites stored cron lines that the parser of version 0.32.0 accepted and today's refuses.
//!
//! That parser read a name in any field as its number, and dropped empty entries, a bare `L` among the weekdays, and
//! text after `W` or before a final `L`. The new line spells out what was left, so it is due at the same times.

use jobs_core::Schedule;
use wire::jobs as json;
use wording::schedules::{Days, Fields, Unit};

/// Makes the line of `schedule` acceptable, if it is refused today.
pub(crate) fn respell(schedule: &mut json::Schedule) {
    let Some(line) = schedule.cron.as_ref().filter(|line| is_refused(line)) else {
        return;
    };
    let line = line.to_ascii_uppercase();
    let Some(fields) = Fields::of(&line) else { return };
    let [minute, hour, day, month, weekday] = [
        (fields.minute, Unit::Minute),
        (fields.hour, Unit::Hour),
        (fields.day, Unit::Day),
        (fields.month, Unit::Month),
        (fields.weekday, Unit::Weekday),
    ]
    .map(|(field, unit)| entries(field, Some(unit)));
    let year = fields.year.map(|field| entries(field, None));
    // A field without entries matched nothing. Where either kind of day will do, the other one still counted.
    let has_days = match fields.days() {
        Days::Either => !day.is_empty() || !weekday.is_empty(),
        Days::Plain | Days::Both => !day.is_empty() && !weekday.is_empty(),
    };
    let has_times = [&minute, &hour, &month].into_iter().chain(&year).all(|it| !it.is_empty());
    if !(has_days && has_times) {
        schedule.enabled = Some(false);
    }
    let is_plus_needed = fields.days() == Days::Both && !weekday.is_empty();
    let weekday = if is_plus_needed { format!("+{weekday}") } else { weekday };
    let all = [minute, hour, day, month, weekday].into_iter().chain(year);
    let all = all.map(|field| if field.is_empty() { "*".to_owned() } else { field });
    schedule.cron = Some(Vec::from_iter(all).join(" "));
}

fn is_refused(line: &str) -> bool {
    let alone = json::Schedule { cron: Some(line.to_owned()), ..json::Schedule::default() };
    Schedule::parse(&alone, 0).is_err()
}

/// The entries of a field that had an effect. The year has no unit.
fn entries(field: &str, unit: Option<Unit>) -> String {
    let field = with_numbers(field);
    let kept = field.split(',').filter_map(|entry| match (unit, entry) {
        (_, "") | (Some(Unit::Weekday), "L") => None,
        (Some(Unit::Day), _) => entry.split_inclusive('W').next().map(str::to_owned),
        (Some(Unit::Weekday), _) if entry.ends_with('L') => {
            entry.split(['#', 'L']).next().map(|days| format!("{days}#L"))
        }
        _ => Some(entry.to_owned()),
    });
    Vec::from_iter(kept).join(",")
}

/// Replaces each name of a weekday or a month, wherever it stands.
fn with_numbers(field: &str) -> String {
    let field = field.replace("-SUN", "-7");
    let (mut rest, mut replaced) = (field.as_str(), String::new());
    while let Some(first) = rest.chars().next() {
        let name = rest.get(..3).filter(|name| name.bytes().all(|it| it.is_ascii_alphabetic()));
        match name.and_then(|name| Unit::Weekday.value(name).or(Unit::Month.value(name))) {
            Some(number) => {
                replaced += &number.to_string();
                rest = &rest[3..];
            }
            None => {
                replaced.push(first);
                rest = &rest[first.len_utf8()..];
            }
        }
    }
    replaced
}

#[cfg(test)]
mod tests {
    use super::*;

    fn respelled(line: &str) -> (String, bool) {
        let mut schedule = json::Schedule { cron: Some(line.to_owned()), ..Default::default() };
        respell(&mut schedule);
        let line = schedule.cron.unwrap();
        assert!(!is_refused(&line), "{line}");
        (line, schedule.enabled != Some(false))
    }

    #[test]
    fn a_refused_line_is_spelled_as_it_was_understood() {
        for (stored, meant) in [
            ("0 0 * * jan", "0 0 * * 1"),
            ("0 0 * mon *", "0 0 * 1 *"),
            ("mon * * * *", "1 * * * *"),
            ("0 0 * * 1,L", "0 0 * * 1"),
            ("0 0 1 * L", "0 0 1 * *"),
            ("0 0 5, * *", "0 0 5 * *"),
            ("0 0 1,,2 * +fri-sun 2030,", "0 0 1,2 * +5-7 2030"),
            ("0 0 15W5 * *", "0 0 15W * *"),
            ("0 0 * * 5#2L", "0 0 * * 5#L"),
            ("0 0 * * */FRI", "0 0 * * */5"),
            ("0 0 * JANFEB *", "0 0 * 12 *"),
        ] {
            assert!(is_refused(stored), "{stored}");
            assert_eq!(respelled(stored), (meant.to_owned(), true));
        }
    }

    #[test]
    fn a_line_that_was_never_due_is_switched_off() {
        assert_eq!(respelled("0 0 * * L"), ("0 0 * * *".to_owned(), false));
        assert_eq!(respelled("0 , * * *"), ("0 * * * *".to_owned(), false));
    }

    #[test]
    fn an_accepted_line_stays_as_it_was_written() {
        assert_eq!(respelled("0 9 * jan mon-fri"), ("0 9 * jan mon-fri".to_owned(), true));
    }
}
