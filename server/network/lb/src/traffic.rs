//! Counts the requests to the old and the new instances of an app during its upgrade. Does no I/O.
//!
//! HAProxy has only running totals for each server, and a reload sets them back to 0. So this keeps their differences.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use model::Instant;
use wire::consumers::{Traffic, UpgradeTraffic};
use wire::routes::Upgrade;

use super::plan::identifier;

/// Errors and response times cover this long, so that they mean something for an app with few requests.
const WINDOW: Duration = Duration::from_secs(300);
/// The rate covers only this long, so that it soon follows a new share.
const RATE_WINDOW: Duration = Duration::from_secs(30);

/// A backend, and a server of it.
type ServerName = (String, String);

/// What HAProxy has counted for one server.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Totals {
    requests: u64,
    errors: u64,
    /// The mean response time of the server's latest requests.
    mean_ms: u64,
}

/// The requests to the old and to the new instances between two readings.
#[derive(Debug)]
struct Interval {
    from: Instant,
    counts: [Traffic; 2],
}

/// The traffic of one upgrade.
#[derive(Debug, Default)]
pub(super) struct Meter {
    last: Option<(Instant, BTreeMap<ServerName, Totals>)>,
    intervals: VecDeque<Interval>,
}

impl Meter {
    /// Takes HAProxy's answers to `show stat` for the app's backends.
    pub(super) fn read(
        &mut self,
        now: Instant,
        app: &str,
        upgrade: &Upgrade,
        tables: &[String],
    ) -> UpgradeTraffic {
        let totals: BTreeMap<_, _> = tables.iter().flat_map(|table| servers(table)).collect();
        if let Some((from, before)) = self.last.take() {
            let new: BTreeSet<String> = upgrade.new_tasks.iter().map(|it| identifier(it)).collect();
            let mut counts = [Traffic::default(); 2];
            for (server, after) in &totals {
                let sum = &mut counts[usize::from(new.contains(&server.1))];
                *sum = sum.plus(since(before.get(server).copied().unwrap_or_default(), *after));
            }
            self.intervals.push_back(Interval { from, counts });
        }
        self.last = Some((now, totals));
        self.intervals.retain(|interval| now <= interval.from + WINDOW);
        let (old, new) = (self.sum(now, 0), self.sum(now, 1));
        UpgradeTraffic { app: app.to_owned(), version: upgrade.version.clone(), old, new }
    }

    fn sum(&self, now: Instant, side: usize) -> Traffic {
        let recent = || self.intervals.iter().filter(|it| now <= it.from + RATE_WINDOW);
        let span_ms = recent().next().map_or(0, |it| now.as_millis() - it.from.as_millis());
        let requests: u64 = recent().map(|it| it.counts[side].requests).sum();
        let all = self.intervals.iter().map(|it| it.counts[side]);
        Traffic {
            per_minute: (requests * 60_000).checked_div(span_ms).unwrap_or(0),
            ..all.fold(Traffic::default(), Traffic::plus)
        }
    }
}

fn since(before: Totals, after: Totals) -> Traffic {
    let was_reset = after.requests < before.requests || after.errors < before.errors;
    let before = if was_reset { Totals::default() } else { before };
    let requests = after.requests - before.requests;
    Traffic {
        per_minute: 0,
        requests,
        errors: (after.errors - before.errors).min(requests),
        total_ms: requests * after.mean_ms,
    }
}

fn servers(table: &str) -> impl Iterator<Item = (ServerName, Totals)> {
    let mut lines = table.lines();
    let columns: Vec<&str> = lines.next().unwrap_or_default().split(',').collect();
    lines.filter_map(move |line| {
        let row: BTreeMap<&str, &str> = columns.iter().copied().zip(line.split(',')).collect();
        let sum = |names: &[&str]| -> u64 {
            names.iter().filter_map(|name| row.get(name)?.parse::<u64>().ok()).sum()
        };
        // A request without an answer has no status, and is counted under `econ` or `eresp`.
        let errors = sum(&["hrsp_5xx", "econ", "eresp"]);
        let others = sum(&["hrsp_1xx", "hrsp_2xx", "hrsp_3xx", "hrsp_4xx", "hrsp_other"]);
        let name = ((*row.get("# pxname")?).to_owned(), (*row.get("svname")?).to_owned());
        Some((name, Totals { requests: errors + others, errors, mean_ms: sum(&["rtime"]) }))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Reads the servers, each with its 2xx, its 5xx, its failed connections and its response time.
    fn read(meter: &mut Meter, second: u64, servers: &[(&str, [u64; 4])]) -> [Traffic; 2] {
        let rows = servers
            .iter()
            .map(|(name, [ok, bad, cut, ms])| format!("web_80,{name},{ok},{bad},{cut},,{ms},\n"));
        let table = format!(
            "# pxname,svname,hrsp_2xx,hrsp_5xx,econ,eresp,rtime,\n{}\n",
            String::from_iter(rows)
        );
        let upgrade = Upgrade { version: "v".to_owned(), new_tasks: vec!["new".to_owned()] };
        let now = Instant::ZERO + Duration::from_secs(second);
        let UpgradeTraffic { old, new, .. } = meter.read(now, "/web", &upgrade, &[table]);
        [old, new]
    }

    #[test]
    fn requests_since_the_start_of_the_upgrade_are_counted_by_version() {
        let meter = &mut Meter::default();
        let first = read(meter, 0, &[("a", [900, 9, 0, 10]), ("b", [800, 0, 0, 30])]);
        assert_eq!(first, [Traffic::default(); 2]);
        let now = [("a", [930, 9, 0, 10]), ("b", [810, 0, 0, 30]), ("new", [1, 3, 1, 200])];
        assert_eq!(
            read(meter, 10, &now),
            [
                Traffic { per_minute: 240, requests: 40, errors: 0, total_ms: 600 },
                Traffic { per_minute: 30, requests: 5, errors: 4, total_ms: 1_000 }
            ]
        );
    }

    #[test]
    fn a_reload_loses_nothing_and_old_requests_leave_the_windows() {
        let meter = &mut Meter::default();
        read(meter, 0, &[("a", [100, 0, 0, 1])]);
        read(meter, 10, &[("a", [110, 0, 0, 1])]);
        let after_reload = [("a", [5, 0, 0, 1])];
        for (second, expected) in [(20, (45, 15)), (50, (0, 15)), (305, (0, 5)), (315, (0, 0))] {
            let [old, _] = read(meter, second, &after_reload);
            assert_eq!((old.per_minute, old.requests), expected, "at {second} s");
        }
    }
}
