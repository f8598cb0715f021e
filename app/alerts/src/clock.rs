//! Times as the page writes and draws them.

use console_data::Zone;
use console_data::alerts::Period;
use kit::boot::{Boot, Lang, Now};
use kit::components::zone_or_utc;
use kit::{format, say};
use leptos::prelude::*;
use wire::alerts::Alert;

const DAY_MS: u64 = 86_400_000;
/// The narrowest bar, in thousandths. A minute of a month would be invisible.
const LEAST_WIDTH: u64 = 15;

/// The reader's present.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Clock {
    pub(crate) lang: Lang,
    pub(crate) zone: Zone,
    pub(crate) now_ms: u64,
}

impl Clock {
    pub(crate) fn here() -> Memo<Self> {
        let (lang, zone, now) = (Boot::here().lang, zone_or_utc(), Now::here());
        Memo::new(move |_| Self { lang, zone: zone.get(), now_ms: now.get() })
    }

    /// "13:52", or "Nov 22 13:52" on another day.
    pub(crate) fn at(self, ms: u64) -> String {
        self.seen_from(self.now_ms, ms, false)
    }

    /// The same with seconds.
    pub(crate) fn exactly(self, ms: u64) -> String {
        self.seen_from(self.now_ms, ms, true)
    }

    fn seen_from(self, from_ms: u64, ms: u64, has_seconds: bool) -> String {
        let local = self.zone.local(ms);
        let time = format::clock_time(local, has_seconds);
        if local / DAY_MS == self.zone.local(from_ms) / DAY_MS {
            time
        } else {
            format!("{} {time}", format::day(self.lang, local))
        }
    }

    /// "Since 13:52" or "03:12 to 03:19"
    pub(crate) fn when(self, alert: &Alert) -> String {
        let from = self.at(alert.opened_ms);
        match alert.ended_ms.map(|ms| self.seen_from(alert.opened_ms, ms, false)) {
            None => say!(self.lang, "Since {from}", "自 {from} 起"),
            Some(to) => say!(self.lang, "{from} to {to}", "{from} 至 {to}"),
        }
    }

    /// The labels at the start and in the middle of the bars.
    pub(crate) fn ticks(self, period: Period) -> [String; 2] {
        [period.ms(), period.ms() / 2].map(|ago| {
            let local = self.zone.local(self.now_ms.saturating_sub(ago));
            match period {
                Period::Day => format::clock_time(local, false),
                Period::Week | Period::Month => format::day(self.lang, local),
            }
        })
    }

    /// Where an alert's bar begins in the period, and its width, in thousandths.
    pub(crate) fn bar(self, period: Period, alert: &Alert) -> (u64, u64) {
        let place = |ms| 1_000 - (self.now_ms.saturating_sub(ms) * 1_000 / period.ms()).min(1_000);
        let (from, to) = (place(alert.opened_ms), alert.ended_ms.map_or(1_000, place));
        let width = to.saturating_sub(from).max(LEAST_WIDTH);
        (from.min(1_000 - width), width)
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use wire::attention::{Cause, Concern, Severity, Subject};

    use super::*;

    pub(crate) const HOUR: u64 = 3_600_000;
    /// 14:00 on November 22, in UTC.
    pub(crate) const NOW: u64 = 1_795_356_000_000;
    pub(crate) const CLOCK: fn() -> Clock =
        || Clock { lang: Lang::En, zone: Zone::default(), now_ms: NOW };

    pub(crate) fn alert(opened_ms: u64, ended_ms: Option<u64>) -> Alert {
        let subject = Subject::App { id: "/shop/eu/api".to_owned(), running: 0, wanted: 1 };
        let concern = Concern::new(Severity::Critical, subject, Cause::ExitStatus { status: 1 });
        let (effects, sent) = (Vec::new(), Vec::new());
        Alert { id: 7, concern, opened_ms, ended_ms, count: 1, effects, sent, muted_until_ms: None }
    }

    #[test]
    fn a_time_names_its_day_unless_that_is_today_where_the_reader_is() {
        let night = alert(NOW - 15 * HOUR, Some(NOW - 13 * HOUR));
        assert_eq!(CLOCK().when(&night), "Nov 21 23:00 to Nov 22 01:00");
        let east = Clock { zone: Zone::east(480).unwrap(), ..CLOCK() };
        assert_eq!(east.when(&night), "07:00 to 09:00");
        assert_eq!(CLOCK().when(&alert(NOW - HOUR, None)), "Since 13:00");
        assert_eq!(east.ticks(Period::Day), ["22:00", "10:00"]);
        assert_eq!(CLOCK().ticks(Period::Week), ["Nov 15", "Nov 19"]);
    }

    #[test]
    fn a_bar_is_visible_and_stays_within_the_period() {
        let bar = |opened, ended| CLOCK().bar(Period::Day, &alert(opened, ended));
        assert_eq!(bar(NOW - 12 * HOUR, Some(NOW - 6 * HOUR)), (500, 250));
        assert_eq!(bar(NOW - 100 * HOUR, None), (0, 1_000));
        assert_eq!(bar(NOW - 100 * HOUR, Some(NOW - 99 * HOUR)), (0, LEAST_WIDTH));
        assert_eq!(bar(NOW + HOUR, None), (1_000 - LEAST_WIDTH, LEAST_WIDTH));
    }
}
