//! Meters, which measure rates, and timers, which also measure durations.

use std::collections::VecDeque;

use model::Instant;

/// Names of the exponential moving averages, and their time constants in seconds.
const WINDOWS: [(&str, f64); 3] = [("m1_rate", 60.0), ("m5_rate", 300.0), ("m15_rate", 900.0)];
/// Number of recent durations from which a timer's statistics are computed.
const SAMPLES: usize = 1_024;
/// The quantiles of a timer, in thousandths.
const QUANTILES: [usize; 6] = [500, 750, 950, 980, 990, 999];

/// The state of a meter or timer at one moment. Rates are per second, and durations in seconds.
#[derive(Debug)]
pub(super) struct Reading {
    pub(super) count: u64,
    pub(super) values: Vec<(&'static str, f64)>,
    /// Each pair is a quantile (in thousandths) and its value; empty for a meter.
    pub(super) quantiles: Vec<(usize, f64)>,
}

#[derive(Debug, Clone)]
pub(super) struct Meter {
    count: u64,
    started: Instant,
    marked: Instant,
    /// The moving averages as of the time stored in `marked`.
    rates: [f64; 3],
}

impl Meter {
    pub(super) fn new(now: Instant) -> Self {
        Self { count: 0, started: now, marked: now, rates: [0.0; 3] }
    }

    pub(super) fn mark(&mut self, now: Instant) {
        self.rates = std::array::from_fn(|at| self.rate(at, now) + 1.0 / WINDOWS[at].1);
        self.marked = self.marked.max(now);
        self.count += 1;
    }

    fn rate(&self, window: usize, now: Instant) -> f64 {
        let idle = now.duration_since(self.marked).as_secs_f64();
        self.rates[window] * (-idle / WINDOWS[window].1).exp()
    }

    pub(super) fn read(&self, now: Instant) -> Reading {
        let age = now.duration_since(self.started).as_secs_f64().max(1.0);
        let moving = WINDOWS.iter().enumerate().map(|(at, (name, _))| (*name, self.rate(at, now)));
        let values = moving.chain([("mean_rate", self.count as f64 / age)]).collect();
        Reading { count: self.count, values, quantiles: Vec::new() }
    }
}

#[derive(Debug, Clone)]
pub(super) struct Timer {
    meter: Meter,
    recent: VecDeque<f64>,
}

impl Timer {
    pub(super) fn new(now: Instant) -> Self {
        Self { meter: Meter::new(now), recent: VecDeque::new() }
    }

    pub(super) fn record(&mut self, start: Instant, now: Instant) {
        self.meter.mark(now);
        self.recent.truncate(SAMPLES - 1);
        self.recent.push_front(now.duration_since(start).as_secs_f64());
    }

    pub(super) fn read(&self, now: Instant) -> Reading {
        let mut sorted = Vec::from(self.recent.clone());
        sorted.sort_by(f64::total_cmp);
        if sorted.is_empty() {
            sorted.push(0.0);
        }
        let size = sorted.len();
        let at = |share: usize| sorted[(size * share).div_ceil(1_000).saturating_sub(1)];
        let mean = sorted.iter().sum::<f64>() / size as f64;
        let variance = sorted.iter().map(|it| (it - mean).powi(2)).sum::<f64>() / size as f64;
        let mut reading = self.meter.read(now);
        reading.values.extend([("min", at(0)), ("max", at(1_000))]);
        reading.values.extend([("mean", mean), ("stddev", variance.sqrt())]);
        reading.quantiles.extend(QUANTILES.map(|share| (share, at(share))));
        reading
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn assert_near(reading: &Reading, name: &str, expected: f64) {
        let (_, value) = reading.values.iter().find(|(known, _)| *known == name).unwrap();
        assert!((value - expected).abs() < 0.02, "{name} should be {expected}: {reading:?}");
    }

    #[test]
    fn a_rate_approaches_a_steady_pace_and_decays_afterwards() {
        let mut meter = Meter::new(Instant::ZERO);
        (1..=6_000).for_each(|tick| meter.mark(Instant::from_millis(tick * 100)));
        assert_near(&meter.read(Instant::from_secs(600)), "m1_rate", 10.0);
        assert_near(&meter.read(Instant::from_secs(660)), "m1_rate", 3.68);
        assert_near(&meter.read(Instant::from_secs(1_200)), "mean_rate", 5.0);
    }

    #[test]
    fn a_timer_counts_everything_and_describes_the_latest_samples() {
        let mut timer = Timer::new(Instant::ZERO);
        (1..=2_024).for_each(|seconds| timer.record(Instant::ZERO, Instant::from_secs(seconds)));
        let reading = timer.read(Instant::from_secs(2_024));
        assert_eq!((reading.count, reading.quantiles[0]), (2_024, (500, 1_512.0)));
        assert_near(&reading, "min", 1_001.0);
        assert_near(&reading, "max", 2_024.0);
        assert_near(&reading, "stddev", 295.6);
    }
}
