//! The last hour of CPU and memory of every subject, coarsely and in memory, for the lists.

use std::collections::BTreeMap;

use console_data::{Spark, UsePeriod, Used};

use super::point::{Key, Metric, Point};

const METRICS: [Metric; 2] = [Metric::Cpus, Metric::Mem];
const STEPS: u64 = Spark::STEPS as u64;
/// How many of the shortest steps make one step of a small curve.
const SLOTS_PER_STEP: u64 = UsePeriod::Hour.steps() / STEPS;
/// For so many of the shortest steps a value counts as the present one.
pub(super) const FRESH_SLOTS: u64 = 3;
/// For so many steps of a small curve, even the youngest subject may be silent and keep its curve.
const MIN_SILENT_STEPS: usize = 2;

#[derive(Debug, Default)]
pub(super) struct Recent {
    trails: BTreeMap<Key, Trail>,
    /// The step of a small curve in which the trails of ended subjects were last dropped.
    swept: u64,
}

#[derive(Debug, Default)]
struct Trail {
    /// The step of the latest point.
    slot: u64,
    lines: [Line; 2],
}

#[derive(Debug, Default)]
struct Line {
    latest: Option<u64>,
    limit: u64,
    /// The newest first.
    peaks: [Option<f32>; Spark::STEPS],
}

impl Recent {
    /// Points may come twice, and in any order.
    pub(super) fn add(&mut self, slot: u64, points: impl Iterator<Item = (Key, Point)>) {
        // This goes by the points' time, not by the clock, so that reading a past hour drops the same trails.
        if std::mem::replace(&mut self.swept, slot / SLOTS_PER_STEP) != self.swept {
            self.trails.retain(|_, trail| !trail.has_ended(slot));
        }
        for (key, point) in points {
            let trail = self.trails.entry(key).or_default();
            for (line, metric) in trail.lines.iter_mut().zip(METRICS) {
                let value = point.span(metric).map(|span| span.high);
                if slot >= trail.slot {
                    let (latest, limit) = (value, point.limit[metric as usize]);
                    *line = Line { latest, limit, peaks: line.aged(age(trail.slot, slot)) };
                }
                if let Some((peak, value)) = line.peaks.get_mut(age(slot, trail.slot)).zip(value) {
                    *peak = Some(peak.unwrap_or(0.0).max(value as f32));
                }
            }
            trail.slot = trail.slot.max(slot);
        }
    }

    /// Forgets the subjects that have nothing left to show.
    pub(super) fn forget(&mut self, now: u64) {
        self.trails.retain(|_, trail| {
            age(trail.slot, now) < Spark::STEPS && trail.slot <= now + FRESH_SLOTS
        });
    }

    pub(super) fn latest(&self, key: Key, metric: Metric, now: u64) -> Option<u64> {
        let trail = self.trails.get(&key).filter(|it| it.slot + FRESH_SLOTS >= now)?;
        trail.lines.get(metric as usize)?.latest
    }

    pub(super) fn used(&self, key: Key, now: u64) -> Option<Used> {
        let trail = self.trails.get(&key)?;
        let is_fresh = trail.slot + FRESH_SLOTS >= now;
        let [cpus, mem] = METRICS.map(|metric| {
            let line = &trail.lines[metric as usize];
            Spark {
                now: line.latest.filter(|_| is_fresh).map(|amount| metric.shown(amount)),
                percents: line.percents(if is_fresh { 0 } else { age(trail.slot, now) }),
            }
        });
        Some(Used { cpus, mem })
    }
}

/// By how many steps of a small curve `then` is before `now`.
fn age(then: u64, now: u64) -> usize {
    usize::try_from((now / SLOTS_PER_STEP).saturating_sub(then / SLOTS_PER_STEP))
        .unwrap_or(usize::MAX)
}

impl Trail {
    /// No report says that a subject has ended, and no list shows one that has. So a subject counts as ended once it has
    /// been silent for longer than it was heard. Memory then follows what runs, not what the last hour has started.
    fn has_ended(&self, now: u64) -> bool {
        let heard = self.lines.iter().map(|line| line.peaks.iter().flatten().count());
        age(self.slot, now) > heard.fold(MIN_SILENT_STEPS, usize::max)
    }
}

impl Line {
    fn aged(&self, steps: usize) -> [Option<f32>; Spark::STEPS] {
        std::array::from_fn(|at| self.peaks[at.checked_sub(steps)?])
    }

    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "from 0 to 100")]
    fn percents(&self, age: usize) -> Vec<Option<u8>> {
        let peaks = self.aged(age);
        let top = peaks.iter().flatten().fold(self.limit.max(1) as f32, |top, peak| top.max(*peak));
        let oldest_first = peaks.into_iter().rev().skip_while(Option::is_none);
        oldest_first.map(|peak| Some((100.0 * peak? / top).round() as u8)).collect()
    }
}
