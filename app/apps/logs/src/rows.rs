//! Puts the dates and the app's events between its lines.

use kit::format;
use wire::logs::{LineId, Page};

use apps_kit::events::Event;

const DAY_MS: u64 = 86_400_000;

/// A row of the list, and also its key.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) enum Row {
    Date(String),
    Event(Event),
    Line(LineId),
}

/// Takes the events between the first line and the last. Where the page has all lines at one of its ends, it also takes
/// those as far as that end of `period_ms`. `zone` is in minutes east of UTC.
pub(super) fn rows(
    page: &Page,
    events: &[Event],
    period_ms: [Option<u64>; 2],
    zone: i64,
) -> Vec<Row> {
    let [first, last] = [page.lines.first(), page.lines.last()].map(|line| Some(line?.id.millis()));
    let start = period_ms[0].filter(|_| page.older.is_none()).or(first);
    let end = period_ms[1].filter(|_| page.newer.is_none()).or(last);
    let events = events
        .iter()
        .filter(|it| start.zip(end).is_some_and(|(start, end)| (start..=end).contains(&it.at_ms)));
    let lines = page.lines.iter().map(|line| (line.id.millis(), Row::Line(line.id)));
    let mut timed: Vec<_> =
        lines.chain(events.map(|it| (it.at_ms, Row::Event(it.clone())))).collect();
    timed.sort_by_key(|(at_ms, _)| *at_ms);
    let (mut rows, mut last_day) = (Vec::new(), None);
    for (at_ms, row) in timed {
        let day = shifted(at_ms, zone) / DAY_MS;
        if last_day.replace(day) != Some(day) {
            rows.push(Row::Date(local(at_ms, zone).0));
        }
        rows.push(row);
    }
    rows
}

/// The date, and the time with milliseconds.
pub(super) fn local(at_ms: u64, zone: i64) -> (String, String) {
    let iso = format::iso(shifted(at_ms, zone));
    let (date, time) = iso.trim_end_matches('Z').split_once('T').unwrap_or_default();
    (date.to_owned(), time.to_owned())
}

pub(super) fn shifted(at_ms: u64, minutes: i64) -> u64 {
    at_ms.saturating_add_signed(minutes * 60_000)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::window::tests::page;

    #[test]
    fn a_date_comes_at_local_midnight_and_an_event_only_beside_its_lines() {
        let page = page(57_599..57_601);
        let events = [1, 57_599_500, 57_700_000].map(|at_ms| Event { at_ms, ..Event::default() });
        let date = |text: &str| Row::Date(text.to_owned());
        let [one, two] = [0, 1].map(|at| Row::Line(page.lines[at].id));
        let [_, between, later] = events.clone().map(Row::Event);
        let all = [date("1970-01-01"), one, between, date("1970-01-02"), two, later];
        let ever = [Some(0), Some(u64::MAX)];
        assert_eq!(rows(&page, &events, ever, 480), all);
        assert_eq!(rows(&Page::default(), &events, ever, 0)[1..], events.clone().map(Row::Event));
        assert_eq!(rows(&page, &events, [None; 2], 480), all[..5]);
    }
}
