//! Turns the series of one subject into the charts of a page.

use std::collections::BTreeMap;

use console_data::{Busiest, Chart, Charts, Curve, Mark, MarkedEvent, UsePeriod, UseQuery};

use super::advice::{self, Asked};
use super::point::{Key, Metric, Point};
use super::recent::FRESH_SLOTS;
use super::{Usage, locked};

/// Events of one kind share a mark if they are closer than this part of the period.
const MARKS_PER_PERIOD: u64 = 12;

/// What a console knows about the subject of some charts.
#[derive(Debug)]
pub struct Request {
    pub query: UseQuery,
    pub key: Key,
    /// With their times, in any order.
    pub events: Vec<(u64, MarkedEvent)>,
    /// Only for an app.
    pub asked: Option<Asked>,
}

impl Usage {
    pub async fn charts(&self, request: Request) -> Charts {
        let (series, problem) = match self.series(request.key, 0).await {
            Ok(series) => (series, locked(&self.0.problem).clone()),
            Err(error) => (Default::default(), Some(error.to_string())),
        };
        Charts { problem, ..charts(request, &series, self.now_ms()) }
    }

    /// Adds the curves of an app's old and new `instances` to its charts. The upgrade began at `since_ms`.
    pub async fn compare(&self, whole: &mut Charts, since_ms: u64, instances: [Vec<Key>; 2]) {
        let (mut cpus, mut mem) = <([Busiest; 2], [Busiest; 2])>::default();
        for (side, keys) in instances.into_iter().enumerate() {
            let mut merged: [BTreeMap<u64, Point>; 3] = Default::default();
            for key in keys {
                // Reading the whole app's series has met the same error, and reports it.
                let Ok(series) = self.series(key, since_ms).await else { return };
                for (tier, points) in merged.iter_mut().zip(series) {
                    points
                        .iter()
                        .for_each(|(slot, point)| tier.entry(*slot).or_default().extend(point));
                }
            }
            let request = Request {
                query: whole.query.clone(),
                key: Key::cluster(),
                events: Vec::new(),
                asked: None,
            };
            // The clock may have reached another step since `whole` was drawn.
            let now_ms = whole.start_ms + whole.step_ms * (whole.query.period.steps() - 1);
            let part = charts(request, &merged, self.now_ms().min(now_ms + whole.step_ms - 1));
            cpus[side] = Busiest { now: part.cpus.now, high: part.cpus.high };
            mem[side] = Busiest { now: part.mem.now, high: part.mem.high };
        }
        // Until the upgrade began, all instances were old ones, also those that have ended since.
        let earlier =
            usize::try_from(since_ms.saturating_sub(whole.start_ms) / whole.step_ms).unwrap_or(0);
        for (chart, mut versions) in [(&mut whole.cpus, cpus), (&mut whole.mem, mem)] {
            versions[0].high.resize(chart.high.len(), None);
            versions[0]
                .high
                .iter_mut()
                .zip(&chart.high)
                .take(earlier)
                .for_each(|(old, all)| *old = *all);
            chart.versions = Some(versions);
        }
    }
}

fn charts(request: Request, series: &[BTreeMap<u64, Point>; 3], now_ms: u64) -> Charts {
    let period = request.query.period;
    let latest = UsePeriod::ALL.iter().zip(series).find_map(|(tier, points)| {
        points.last_key_value().map(|(slot, point)| (slot * tier.step_ms(), point))
    });
    let fresh_ms = (FRESH_SLOTS + 1) * UsePeriod::Hour.step_ms();
    let present = latest.filter(|(at_ms, _)| at_ms + fresh_ms > now_ms).map(|(_, point)| point);
    let first = (now_ms / period.step_ms() + 1).saturating_sub(period.steps());
    let points: Vec<_> =
        (first..first + period.steps()).map(|slot| series[period as usize].get(&slot)).collect();
    let chart = |metric| chart(metric, &points, present);
    Charts {
        start_ms: first * period.step_ms(),
        step_ms: period.step_ms(),
        latest_ms: latest.map(|(at_ms, _)| at_ms),
        cpus: chart(Metric::Cpus),
        mem: chart(Metric::Mem),
        disk: chart(Metric::Disk),
        received: chart(Metric::Received),
        sent: chart(Metric::Sent),
        traffic: Vec::new(),
        marks: marks(request.events, first * period.step_ms(), period),
        advice: request
            .asked
            .map(|asked| advice::of(&asked, present.is_some(), series))
            .unwrap_or_default(),
        query: request.query,
        problem: None,
    }
}

fn chart(metric: Metric, points: &[Option<&Point>], present: Option<&Point>) -> Chart {
    let curve = |pick: &dyn Fn(&Point) -> Option<u64>| {
        let curve: Curve =
            points.iter().map(|point| Some(metric.shown(pick((*point)?)?))).collect();
        if curve.iter().any(Option::is_some) { curve } else { Curve::new() }
    };
    let bound = |all: [u64; 3]| all.get(metric as usize).copied().filter(|bound| *bound > 0);
    // Of an agent's total, nothing may be allocated.
    let allocated = |it: &Point| bound(it.allocated).or(bound(it.limit).and(Some(0)));
    let unless = |curve: Curve, same: &Curve| if curve == *same { Curve::new() } else { curve };
    let (high, limit) = (curve(&|it| Some(it.span(metric)?.high)), curve(&|it| bound(it.limit)));
    Chart {
        now: present.and_then(|point| point.span(metric)).map(|span| metric.shown(span.high)),
        low: unless(curve(&|it| Some(it.span(metric)?.low)), &high),
        allocated: unless(curve(&allocated), &limit),
        allocated_now: present.and_then(allocated).map(|amount| metric.shown(amount)),
        high,
        limit,
        versions: None,
    }
}

fn marks(mut events: Vec<(u64, MarkedEvent)>, start_ms: u64, period: UsePeriod) -> Vec<Mark> {
    let near_ms = period.steps() * period.step_ms() / MARKS_PER_PERIOD;
    events.retain(|(at_ms, _)| *at_ms >= start_ms);
    // From the newest, so that the mark of something that is still going on stands at the present.
    events.sort_by_key(|(at_ms, _)| std::cmp::Reverse(*at_ms));
    let mut marks: Vec<Mark> = Vec::new();
    for (at_ms, event) in events {
        let kind = std::mem::discriminant(&event);
        match marks.iter_mut().rfind(|mark| std::mem::discriminant(&mark.event) == kind) {
            Some(mark) if mark.at_ms < at_ms + near_ms => mark.count += 1,
            Some(_) | None => marks.push(Mark { at_ms, count: 1, event }),
        }
    }
    marks.reverse();
    marks
}
