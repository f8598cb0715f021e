//! Where things are in a chart. In paths, x counts steps, and y runs from 0 at the top to 100 at the bottom.

use std::fmt::Write as _;

use console_data::{Charts, Curve, UsePeriod};

const HOUR_MS: u64 = 3_600_000;

/// The value at the top of a chart: the limit, unless the peak is beyond it. Then it is the next round number, which
/// for sizes is a power of two.
pub(super) fn top(limit: f64, peak: f64, least: f64, is_size: bool) -> f64 {
    if limit > 0.0 && peak <= limit {
        return limit;
    }
    let factors: &[f64] = if is_size { &[2.0] } else { &[2.0, 2.5, 2.0] };
    let mut top = least;
    for factor in factors.iter().cycle() {
        if top >= peak {
            break;
        }
        top *= factor;
    }
    top
}

pub(super) fn highest(curve: &[Option<f64>]) -> f64 {
    curve.iter().flatten().fold(0.0, |highest, value| value.max(highest))
}

pub(super) fn y(value: f64, top: f64) -> f64 {
    (1_000.0 * (1.0 - value / top)).round() / 10.0
}

/// The stretches of a curve between its gaps, each with its first step.
fn runs(curve: &[Option<f64>]) -> impl Iterator<Item = (usize, &[Option<f64>])> {
    let chunks = curve.chunk_by(|a, b| a.is_some() == b.is_some());
    let placed =
        chunks.scan(0, |next, chunk| Some((std::mem::replace(next, *next + chunk.len()), chunk)));
    placed.filter(|(_, chunk)| chunk[0].is_some())
}

/// A gap stays a gap, and a value between two gaps becomes a dot.
pub(super) fn line(curve: &[Option<f64>], top: f64) -> String {
    let mut path = String::new();
    for (first, run) in runs(curve) {
        for (x, value) in (first..).zip(run.iter().flatten()) {
            let _ = write!(path, "{}{x} {}", if x == first { 'M' } else { ' ' }, y(*value, top));
        }
        path.push_str("h0");
    }
    path
}

/// A dot at the latest value.
pub(super) fn end(curve: &[Option<f64>], top: f64) -> String {
    let latest = curve.iter().enumerate().rev().find_map(|(x, value)| Some((x, y((*value)?, top))));
    latest.map(|(x, y)| format!("M{x} {y}h0")).unwrap_or_default()
}

/// The area between two curves with the same gaps.
pub(super) fn band(high: &[Option<f64>], low: &[Option<f64>], top: f64) -> String {
    let mut path = String::new();
    for (first, run) in runs(low) {
        let steps = first..first + run.len();
        path.push('M');
        for (x, curve) in steps.clone().map(|x| (x, high)).chain(steps.rev().map(|x| (x, low))) {
            let _ = write!(path, "{x} {} ", y(value_at(curve, x).unwrap_or(0.0), top));
        }
        path.push('z');
    }
    path
}

/// A limit holds until it changes, so it is drawn in steps, and across gaps.
pub(super) fn steps(curve: &[Option<f64>], first: usize, top: f64) -> String {
    let mut values = (0..).zip(curve).filter_map(|(x, value)| Some((x, y((*value)?, top))));
    let Some((_, mut level)) = values.next() else { return String::new() };
    let mut path = format!("M{first} {level}");
    for (x, y) in values {
        if std::mem::replace(&mut level, y).total_cmp(&y).is_ne() {
            let _ = write!(path, "H{x}V{y}");
        }
    }
    format!("{path}H{}", curve.len() - 1)
}

pub(super) fn value_at(curve: &[Option<f64>], step: usize) -> Option<f64> {
    *curve.get(step)?
}

pub(super) fn last(curve: &Curve) -> Option<f64> {
    curve.iter().rev().find_map(|value| *value)
}

/// The step at the left edge. The hour shrinks to its last quarter or half if nothing is older, or else the curve of a
/// new app would be a dot.
pub(super) fn first_step(charts: &Charts) -> usize {
    let is_blank_until = |step: &usize| {
        let end_ms = charts.start_ms + *step as u64 * charts.step_ms;
        let mut curves = charts.traffic.first().into_iter().chain([&charts.mem]);
        curves.all(|it| it.high.iter().take(*step).all(Option::is_none))
            && charts.marks.iter().all(|mark| mark.at_ms >= end_ms)
    };
    match charts.query.period {
        UsePeriod::Hour => [180, 120].into_iter().find(is_blank_until).unwrap_or(0),
        UsePeriod::Day | UsePeriod::Week => 0,
    }
}

/// How far `at_ms` is from the left edge, in percent. `left` and `right` are the times of the edges.
pub(super) fn x([left, right]: [u64; 2], at_ms: u64) -> f64 {
    (1_000 * at_ms.saturating_sub(left) / (right - left).max(1)).min(1_000) as f64 / 10.0
}

/// Round times for the axis, with their places. Those that would touch an edge or the word "now" are left out.
pub(super) fn ticks(edges @ [left, right]: [u64; 2]) -> impl Iterator<Item = (f64, u64)> {
    let mut distances = [HOUR_MS / 12, HOUR_MS / 6, HOUR_MS / 4, 6 * HOUR_MS].into_iter();
    let every = distances.find(|every| 4 * every >= right - left).unwrap_or(48 * HOUR_MS);
    let times = (1..=4).map(move |at| (left / every + at) * every);
    times.map(move |at_ms| (x(edges, at_ms), at_ms)).filter(|(x, _)| (4.0..78.0).contains(x))
}

#[cfg(test)]
mod tests {
    use console_data::{Mark, MarkedEvent};

    use super::*;

    #[test]
    fn curves_keep_their_gaps_and_limits_cross_them() {
        let curve = [None, Some(1.0), Some(2.0), None, Some(4.0)];
        assert_eq!(line(&curve, 4.0), "M1 75 2 50h0M4 0h0");
        assert_eq!(end(&curve[..4], 4.0), "M2 50h0");
        assert_eq!(steps(&curve, 0, 4.0), "M0 75H2V50H4V0H4");
        assert_eq!(
            band(&curve[..3], &[None, Some(0.0), Some(1.0)], 4.0),
            "M1 75 2 50 2 75 1 100 z"
        );
        assert_eq!([line(&[], 1.0), steps(&[], 0, 1.0), band(&curve, &[], 1.0)], ["", "", ""]);
    }

    #[test]
    fn a_chart_ends_at_the_limit_or_at_a_round_number_above_the_peak() {
        let tops = [
            top(96.0, 60.0, 1.0, true),
            top(96.0, 100.0, 1.0, true),
            top(0.1, 0.3, 0.1, false),
            top(0.0, 0.0, 1.0, true),
        ];
        assert_eq!(tops.map(|top| top.to_string()), ["96", "128", "0.5", "1"]);
    }

    #[test]
    fn the_axis_has_round_times() {
        let minutes = |edges: [u64; 2]| {
            Vec::from_iter(ticks(edges.map(|it| it * 60_000)).map(|(_, at_ms)| at_ms / 60_000))
        };
        assert_eq!(minutes([7, 67]), [15, 30, 45]);
        assert_eq!(minutes([7, 22]), [10, 15]);
    }

    #[test]
    fn a_young_hour_shrinks_but_hides_no_value_or_mark() {
        let mut charts = Charts { step_ms: 15_000, ..Charts::default() };
        charts.mem.high = vec![None; 240];
        for (oldest, first) in [(239, 180), (180, 180), (179, 120)] {
            charts.mem.high[oldest] = Some(1.0);
            assert_eq!(first_step(&charts), first, "{oldest}");
        }
        charts.marks.push(Mark {
            at_ms: 119 * 15_000,
            count: 1,
            event: MarkedEvent::Failure(None),
        });
        assert_eq!(first_step(&charts), 0);
    }
}
