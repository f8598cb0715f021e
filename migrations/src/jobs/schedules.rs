//! Version 0.26.0 corrected the rules for schedules. This finds the jobs that were due at other times before.

use croner::parser::CronParser;
use jiff::tz::TimeZone;
use jobs_core::Schedule;
use model::Timestamp;
use wire::jobs::{self as json, Overlap};
use wording::schedules::{Days, Fields};

/// Brings a job that was stored at `since` to today's rules, and returns whether that changes when it is due.
pub(super) fn correct(job: &mut json::Definition, since: Timestamp) -> bool {
    let mut has_changed = false;
    for schedule in &mut job.schedules {
        let before = schedule.clone();
        // Metronome's lines were stored as they came. The three members that this dialect always sets tell them.
        if job.overlap == Some(Overlap::Allow) && before.id.is_some() && before.overlap.is_some() {
            schedule.cron = before.cron.as_deref().map(with_day_and_weekday);
        }
        has_changed |= agree(before, schedule.clone(), since) == Some(false);
    }
    has_changed
}

fn with_day_and_weekday(line: &str) -> String {
    if Fields::of(line).is_none_or(|it| it.days() != Days::Either) {
        return line.to_owned();
    }
    let fields = Vec::from_iter(line.split_whitespace());
    format!("{} +{}", fields[..4].join(" "), fields[4..].join(" "))
}

/// `None` if one of the two cannot be read.
fn agree(mut before: json::Schedule, mut now: json::Schedule, since: Timestamp) -> Option<bool> {
    let Some(line) = before.cron.take() else {
        // The offset in `at` did not choose the zone.
        before.timezone.get_or_insert_with(|| "UTC".to_owned());
        let before = Schedule::parse(&before, 0).ok()?;
        return has_same_days(&now, since, |time| before.next_after(time));
    };
    // The library read the line by itself. The zone meant the same as now, so the two are compared in UTC.
    let line = if line.starts_with('@') { line } else { format!("0 {line}") };
    let before = CronParser::builder().sloppy_ranges(true).build().parse(&line).ok()?;
    now.timezone = None;
    has_same_days(&now, since, |time| {
        let time = jiff::Timestamp::from_second(time.as_millis().div_euclid(1_000)).ok()?;
        let next = before.find_next_occurrence(&time.to_zoned_datetime(TimeZone::UTC), false);
        Some(Timestamp::from_millis(next.ok()?.timestamp().as_millisecond()))
    })
}

/// As far as the first 400 days after `since` show on which it is due.
fn has_same_days(
    now: &json::Schedule,
    since: Timestamp,
    next_before: impl Fn(Timestamp) -> Option<Timestamp>,
) -> Option<bool> {
    let now = Schedule::parse(now, 0).ok()?;
    let next_day = |it: &Timestamp| {
        Some(Timestamp::from_millis(now.next_after(*it)?.as_millis() + 86_400_000 - 1))
    };
    let mut days = std::iter::successors(Some(since), next_day).take(400);
    Some(days.all(|it| now.next_after(it) == next_before(it)))
}
