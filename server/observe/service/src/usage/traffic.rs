//! The requests to each app through the balancers, over the same periods as its use.
//!
//! Balancers report to Marathon's leader, which need not lead Mesos. So these series have a file of their own, and are
//! thinned, pruned and copied like those of use.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use console_data::domains::RecentTraffic;
use console_data::{Chart, Charts, Curve, Spark, UsePeriod};
use host::trouble::Trouble;
use store::BlocksError;
use tracing::warn;
use web::consumers::Consumers;
use wire::consumers::{Balancer, Totals};

use super::layout::Points;
use super::point::{Key, Metric, Point, Span};
use super::recent::FRESH_SLOTS;
use super::{Kind, Usage, WallClock, locked};

const TRAFFIC: Kind = Kind { file: "traffic.sqlite", prefix: b"traffic 1\n" };

// The places in a point, whose amounts are all in thousandths: the rate, the percentage of errors and the response time
// of requests, and then the first two of connections.
const OF_REQUESTS: [usize; 3] = [0, 1, 2];
const OF_CONNECTIONS: [usize; 2] = [3, 4];

/// This master's copy of the series; cheap to clone.
#[derive(Debug, Clone)]
pub struct Traffic(pub(crate) Usage);

/// Turns the balancers' running totals into the points of a step.
#[derive(Debug, Default)]
pub struct Meter {
    last_ms: u64,
    last: BTreeMap<String, Arc<Balancer>>,
}

impl Meter {
    fn points(&mut self, now_ms: u64, balancers: Vec<(String, Arc<Balancer>)>) -> Points {
        let span_ms = now_ms.saturating_sub(std::mem::replace(&mut self.last_ms, now_ms)).max(1);
        let before = std::mem::replace(&mut self.last, balancers.into_iter().collect());
        let mut sums = BTreeMap::<&str, Totals>::new();
        // The first totals of a balancer may be those of weeks.
        for (now, was) in self.last.iter().filter_map(|(name, it)| Some((it, before.get(name)?))) {
            for (app, totals) in &now.totals {
                let sum = sums.entry(app).or_default();
                *sum = sum.plus(totals.since(was.totals.get(app).copied().unwrap_or_default()));
            }
        }
        sums.into_iter().map(|(app, sum)| (Key::traffic(app), point(sum, span_ms))).collect()
    }
}

fn point(Totals(http, [connections, failures]): Totals, span_ms: u64) -> Point {
    let ratio = |part: u64, scale: u64, whole: u64| part.saturating_mul(scale).checked_div(whole);
    let percent = |part: u64, whole: u64| ratio(part.min(whole), 100_000, whole);
    let amounts = match http {
        Some([requests, errors, total_ms]) => {
            let rate = ratio(requests, 1_000_000, span_ms);
            [rate, percent(errors, requests), ratio(total_ms, 1_000, requests), None, None]
        }
        None => [
            None,
            None,
            None,
            ratio(connections, 1_000_000, span_ms),
            percent(failures, connections),
        ],
    };
    let used = amounts.map(|amount| amount.map(|it| Span { low: it, high: it }));
    Point { samples: 1, used, ..Point::default() }
}

/// With the digits that mean something.
fn shown(amount: u64) -> f64 {
    let step = match amount {
        0..1_000 => 1,
        1_000..100_000 => 100,
        _ => 1_000,
    };
    (amount.saturating_add(step / 2) / step * step) as f64 / 1e3
}

impl Traffic {
    /// The series in `folder`, which may take `max_bytes`.
    pub fn new(folder: &Path, max_bytes: u64, now_ms: WallClock) -> Self {
        Self(Usage::of_kind(TRAFFIC, folder, max_bytes, now_ms))
    }

    /// Keeps the file within its bounds, on every master. Never returns.
    pub async fn keep(self) {
        self.0.keep().await;
    }

    /// Records while `is_leading` says that this process leads Marathon. Never returns.
    pub async fn record(self, consumers: Consumers, is_leading: impl Fn() -> bool) {
        let (mut meter, mut trouble) = <(Meter, Trouble)>::default();
        let step = UsePeriod::Hour.step_ms();
        loop {
            // Just before the use, whose arrival makes the pages ask for both.
            tokio::time::sleep(Duration::from_millis(step + 100 - self.0.now_ms() % step)).await;
            if !is_leading() {
                meter = Meter::default();
                continue;
            }
            match self.sample(&mut meter, consumers.balancers()).await {
                Err(error) if trouble.failed(&error) => warn!("not recording traffic: {error}"),
                Err(_) => {}
                Ok(()) => drop(trouble.ended()),
            }
        }
    }

    /// Stores what the balancers have counted since the last time as the present step.
    pub async fn sample(
        &self,
        meter: &mut Meter,
        balancers: Vec<(String, Arc<Balancer>)>,
    ) -> Result<(), BlocksError> {
        self.0.advance(meter.points(self.0.now_ms(), balancers)).await
    }

    /// The last hour of an app's requests, for a row of a list.
    pub fn recent(&self, app: &str) -> Option<RecentTraffic> {
        let (key, slot) = (Key::traffic(app), self.0.slot(UsePeriod::Hour));
        let recent = locked(&self.0.0.recent);
        // The lists remember the first two places of every point.
        let error_percent = recent.latest(key, Metric::Mem, slot).map(shown);
        let now = recent.latest(key, Metric::Cpus, slot).map(shown);
        Some(RecentTraffic {
            requests: Spark { now, ..recent.used(key, slot)?.cpus },
            error_percent,
        })
    }

    /// Adds [`Charts::traffic`], if the app has had any in the period or `is_balanced`.
    pub async fn add_to(&self, charts: &mut Charts, app: &str, is_balanced: bool) {
        let series = match self.0.series(Key::traffic(app), 0).await {
            Ok(series) => series,
            Err(error) => {
                charts.problem.get_or_insert(error.to_string());
                return;
            }
        };
        let (period, first) = (charts.query.period, charts.start_ms / charts.step_ms.max(1));
        let points = Vec::from_iter(
            (first..first + period.steps()).map(|it| series[period as usize].get(&it)),
        );
        let is_fresh = |it: &(&u64, _)| it.0 + FRESH_SLOTS >= self.0.slot(UsePeriod::Hour);
        let present = series[UsePeriod::Hour as usize].last_key_value().filter(is_fresh);
        let chart = |place: &usize| {
            let value = |point: &Point| point.used[*place].map(|it| shown(it.high));
            let high: Curve = points.iter().map(|it| value((*it)?)).collect();
            let high = if high.iter().any(Option::is_some) { high } else { Curve::new() };
            Chart { now: present.and_then(|it| value(it.1)), high, ..Chart::default() }
        };
        let places: &[usize] = match points.iter().flatten().next_back() {
            Some(last) if last.used[OF_REQUESTS[0]].is_none() => &OF_CONNECTIONS,
            None if !is_balanced => &[],
            Some(_) | None => &OF_REQUESTS,
        };
        charts.traffic = places.iter().map(chart).collect();
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

    use super::*;

    #[tokio::test]
    async fn balancers_add_up_and_neither_a_new_nor_a_restarted_one_makes_a_peak() {
        let (folder, clock) =
            (tempfile::tempdir().unwrap(), Arc::new(AtomicU64::new(1_800_000_000_000)));
        let read = Arc::clone(&clock);
        let traffic = Traffic::new(folder.path(), 1 << 30, Arc::new(move || read.load(Relaxed)));
        let balancer = |(name, web): &(&str, [u64; 3])| {
            let totals = [("/web", Totals(Some(*web), [0; 2])), ("/db", Totals(None, [web[0], 0]))];
            let totals = totals.map(|(app, it)| (app.to_owned(), it)).into();
            ((*name).to_owned(), Arc::new(Balancer { totals, ..Balancer::default() }))
        };
        let mut meter = Meter::default();
        for step in [
            &[("a", [9_000, 0, 0])][..],
            &[("a", [9_030, 3, 300]), ("b", [7_000, 0, 0])],
            &[("a", [15, 0, 150]), ("b", [7_045, 30, 1_050])],
        ] {
            clock.fetch_add(15_000, Relaxed);
            traffic.sample(&mut meter, step.iter().map(balancer).collect()).await.unwrap();
        }
        let charts = async |app, is_balanced| {
            let start_ms = clock.load(Relaxed) - 239 * 15_000;
            let mut charts = Charts { start_ms, step_ms: 15_000, ..Charts::default() };
            traffic.add_to(&mut charts, app, is_balanced).await;
            Vec::from_iter(
                charts.traffic.into_iter().map(|it| Vec::from_iter(it.high.into_iter().flatten())),
            )
        };
        assert_eq!(charts("/web", false).await, [[2.0, 4.0], [10.0, 50.0], [10.0, 20.0]]);
        assert_eq!(charts("/db", true).await, [[2.0, 4.0], [0.0, 0.0]]);
        assert_eq!((charts("/new", true).await.len(), charts("/new", false).await.len()), (3, 0));
        let recent = traffic.recent("/web").unwrap();
        assert_eq!((recent.requests.now, recent.error_percent), (Some(4.0), Some(50.0)));
    }
}
