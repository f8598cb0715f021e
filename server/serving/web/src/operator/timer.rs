//! Timers in `/metrics/snapshot`. Each reports its latest sample, plus statistics once it has at least two samples.

use std::collections::BTreeMap;

/// The name of each statistic and its quantile in ten-thousandths (5,000 is the median).
const RANKS: [(&str, usize); 8] = [
    ("min", 0),
    ("p50", 5_000),
    ("p90", 9_000),
    ("p95", 9_500),
    ("p99", 9_900),
    ("p999", 9_990),
    ("p9999", 9_999),
    ("max", 10_000),
];

/// Returns the metrics of the timer `name`. `samples` holds the measured durations in milliseconds, newest first.
pub fn metrics(name: &str, mut samples: Vec<f64>) -> BTreeMap<String, f64> {
    let mut all = BTreeMap::new();
    all.extend(samples.first().map(|latest| (name.to_owned(), *latest)));
    if samples.len() > 1 {
        samples.sort_by(f64::total_cmp);
        all.insert(format!("{name}/count"), samples.len() as f64);
        for (statistic, rank) in RANKS {
            let at = (samples.len() * rank).div_ceil(10_000).saturating_sub(1);
            all.insert(format!("{name}/{statistic}"), samples[at]);
        }
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn statistics_need_two_samples() {
        assert_eq!((metrics("t", Vec::new()).len(), metrics("t", vec![1.0]).len()), (0, 1));
        let all = metrics("t", vec![7.0, 9.0, 1.0, 3.0, 2.0]);
        let values = ["t", "t/count", "t/min", "t/p50", "t/max"].map(|name| all[name].to_string());
        assert_eq!(values, ["7", "5", "1", "3", "9"]);
    }
}
