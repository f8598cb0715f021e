//! One month of maintenance windows. Days are counted from the Unix epoch, and weeks start on Monday.

use console_data::{CalendarDay, DAY, MachineName, Period, Zone, escape};
use kit::boot::{Boot, Now};
use kit::components::Modal;
use kit::format;
use leptos::prelude::*;

use crate::i18n::switches::{self, SwitchWords};

/// The month given in the URL, or else the current one.
pub(super) fn month(modal: Modal, zone: Memo<Zone>) -> Memo<Month> {
    let (param, now) = (modal.value("month"), Now::here());
    Memo::new(move |_| {
        Month::parse(&param.get()).unwrap_or_else(|| Month::at(zone.get().local(now.get())))
    })
}

/// Renders the calendar for the month given in the URL, defaulting to the current month.
pub(super) fn calendar(days: Memo<Vec<CalendarDay>>, modal: Modal, zone: Memo<Zone>) -> AnyView {
    let (words, lang, now) = (SwitchWords::here(), Boot::here().lang, Now::here());
    let (month, filter) = (month(modal, zone), modal.value("q"));
    let today = Memo::new(move |_| zone.get().local(now.get()) / DAY);
    let current = move || Month::at(zone.get().local(now.get()));
    let link = move |label: &'static str, test_id: &'static str, target: Signal<Month>| {
        let href = move || {
            format!("/ui/maintenance?month={}&q={}", target.get().name(), escape(&filter.get()))
        };
        view! { <a class="btn sm" href=href data-testid=test_id>{label}</a> }.into_any()
    };
    let heads =
        words.weekdays.split(' ').map(|name| view! { <th scope="col">{name}</th> }).collect_view();
    let weeks = move || {
        let (busy, today) = (days.get(), today.get());
        let week = |days: &[Option<u64>]| {
            let cells: Vec<_> =
                days.iter().map(|day| cell(*day, today, &busy, zone.get())).collect();
            view! { <tr>{cells}</tr> }.into_any()
        };
        month.get().grid().chunks(7).map(week).collect::<Vec<_>>()
    };
    view! {
        <section class="panel">
            <div class="panel-head">
                <h2 id="month" aria-live="polite">{move || month.with(|month| switches::month(lang, month.year(), month.number()))}</h2>
                <span class="muted">{move || switches::time_zone(lang, now.get(), zone.get())}</span>
                <span class="grow"></span>
                <div class="btn-group">
                    {link(words.previous_month, "previous-month", Signal::derive(move || Month(month.get().0 - 1)))}
                    {link(words.this_month, "this-month", Signal::derive(current))}
                    {link(words.next_month, "next-month", Signal::derive(move || Month(month.get().0 + 1)))}
                </div>
            </div>
            <table class="calendar" aria-labelledby="month"><thead><tr>{heads}</tr></thead><tbody>{weeks}</tbody></table>
        </section>
    }
    .into_any()
}

fn cell(day: Option<u64>, today: u64, days: &[CalendarDay], zone: Zone) -> AnyView {
    let Some(day) = day else { return view! { <td class="outside"></td> }.into_any() };
    let number = format::iso(day * DAY)[8..10].trim_start_matches('0').to_owned();
    let found = days.iter().find(|it| it.day == day);
    let windows = found.iter().flat_map(|found| &found.windows);
    let shown: Vec<_> =
        windows.map(|(window, first, others)| entry(*window, first, *others, day, zone)).collect();
    let (more, current) =
        (found.and_then(|found| plus(found.more)), (day == today).then_some("date"));
    view! { <td aria-current=current><span class="day">{number}</span>{shown}{more}</td> }
        .into_any()
}

/// Renders a maintenance window's calendar entry for one day, labelled with the window's first machine.
fn entry(window: Period, first: &MachineName, others: usize, day: u64, zone: Zone) -> AnyView {
    let start = format::iso(zone.local(window.start_ms));
    let time = if zone.local(window.start_ms) / DAY == day { &start[11..16] } else { "…" };
    let text = format!("{time} {}", first.label());
    let title = switches::period(Boot::here().lang, window, zone);
    view! { <p title=title data-testid="calendar-window">{text}{plus(others)}</p> }.into_any()
}

fn plus(count: usize) -> Option<String> {
    (count > 0).then(|| format!(" +{count}"))
}

/// A calendar month, stored as the number of months since January of year 0.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Month(usize);

impl Month {
    const FIRST: Self = Self(1970 * 12);

    fn at(now_ms: u64) -> Self {
        Self::parse(&format::iso(now_ms)[..7]).unwrap_or(Self::FIRST)
    }

    /// Parses "2026-11".
    fn parse(text: &str) -> Option<Self> {
        let (year, number) = text.split_once('-')?;
        match (year.parse::<usize>().ok()?, number.parse::<usize>().ok()?) {
            (year @ 1970..9999, number @ 1..=12) => Some(Self(year * 12 + number - 1)),
            _ => None,
        }
    }

    fn year(self) -> usize {
        self.0 / 12
    }

    fn number(self) -> usize {
        self.0 % 12 + 1
    }

    fn name(self) -> String {
        format!("{}-{:02}", self.year(), self.number())
    }

    pub(super) fn first_day(self) -> u64 {
        format::from_iso(&format!("{}-01T00:00:00.000Z", self.name())).unwrap_or(0) / DAY
    }

    /// The month's days, padded to whole weeks.
    fn grid(self) -> Vec<Option<u64>> {
        let days = self.first_day()..Self(self.0 + 1).first_day();
        // Day 0 (the Unix epoch) was a Thursday.
        let padding = (0..(days.start + 3) % 7).map(|_| None);
        let mut grid: Vec<_> = padding.chain(days.map(Some)).collect();
        grid.resize(grid.len().next_multiple_of(7), None);
        grid
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_month_grid_is_padded_to_whole_weeks_starting_on_monday() {
        for (name, expected) in
            [("2026-11", (6, 30, 42)), ("2027-02", (0, 28, 28)), ("2028-02", (1, 29, 35))]
        {
            let grid = Month::parse(name).unwrap().grid();
            let padding = grid.iter().position(Option::is_some).unwrap();
            assert_eq!((padding, grid.iter().flatten().count(), grid.len()), expected, "{name}");
        }
        assert_eq!(["", "2026-13", "2026-0", "1-1"].map(Month::parse), [None; 4]);
    }

    #[test]
    fn a_window_covers_the_days_from_its_start_to_its_end() {
        let days = |end_ms| {
            [0, 1, 2].map(|day| Period { start_ms: DAY, end_ms }.covers_day(day, Zone::default()))
        };
        assert_eq!(days(Some(DAY)), [false, true, false]);
        assert_eq!(days(Some(2 * DAY)), [false, true, false]);
        assert_eq!(days(None), [false, true, true]);
        let evening = Period { start_ms: DAY - 2, end_ms: Some(DAY - 1) };
        assert_eq!(
            [0, 1].map(|day| evening.covers_day(day, Zone::east(480).unwrap())),
            [false, true]
        );
    }
}
