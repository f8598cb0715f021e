//! Compares what an app asks for with the most that any of its instances has used in the last week.

use std::collections::BTreeMap;

use console_data::{Advice, UsePeriod};
use wire::attention::{Fix, Resource};

use super::point::{Metric, Point};

/// Less than this says nothing about an app.
const MIN_OBSERVED_MS: u64 = 10 * 60_000;
/// An app may rest through a night or a weekend, so less than this is no reason to take anything from it.
const MIN_OBSERVED_TO_LOWER_MS: u64 = 3 * 86_400_000;
/// A new amount leaves this much room above the peak.
const HEADROOM: f64 = 1.5;
/// More memory is advised from this share of the limit.
const TIGHT: f64 = 0.9;

/// The amounts of one instance in the present definition.
#[derive(Debug, Clone, Copy)]
pub struct Asked {
    pub cpus: f64,
    pub mem: f64,
    /// `None` if it is unlimited.
    pub mem_limit: Option<f64>,
}

/// `is_running` says whether the app is being measured now.
pub(super) fn of(
    asked: &Asked,
    is_running: bool,
    series: &[BTreeMap<u64, Point>; 3],
) -> Vec<Advice> {
    let week = || series[UsePeriod::Week as usize].values();
    let observed_ms =
        week().map(|it| u64::from(it.samples)).sum::<u64>() * UsePeriod::Hour.step_ms();
    let may_lower = is_running && observed_ms >= MIN_OBSERVED_TO_LOWER_MS;
    let advise = |resource, metric: Metric, has: f64, limit: Option<f64>| {
        let peak = metric.shown(week().filter_map(|it| it.span(metric)).map(|it| it.high).max()?);
        let to = round_up(resource, HEADROOM * peak);
        let (has, fix) = match limit.filter(|limit| peak >= TIGHT * limit) {
            Some(limit) => (limit, Fix::Raise { resource, to }),
            // A smaller saving is not worth a restart.
            None if may_lower && to <= has / 2.0 => (has, Fix::Lower { resource, to }),
            None => return None,
        };
        (observed_ms >= MIN_OBSERVED_MS).then_some(Advice { resource, has, peak, observed_ms, fix })
    };
    // A task that wants more CPU is only slower, so a peak is no reason to ask for more.
    let cpus = advise(Resource::Cpus, Metric::Cpus, asked.cpus, None);
    advise(Resource::Mem, Metric::Mem, asked.mem, asked.mem_limit).into_iter().chain(cpus).collect()
}

/// The next amount that a person would write.
fn round_up(resource: Resource, amount: f64) -> f64 {
    let (small, unit): (&[f64], f64) = match resource {
        Resource::Cpus => (&[0.1, 0.25], 0.5),
        Resource::Mem | Resource::Disk => (&[32.0, 64.0, 96.0, 128.0, 192.0, 256.0, 384.0], 256.0),
    };
    small.iter().copied().find(|it| *it >= amount).unwrap_or((amount / unit).ceil() * unit)
}

#[cfg(test)]
mod tests {
    use proto::link::Amounts;

    use super::*;

    #[test]
    fn less_is_advised_after_three_days_and_only_while_the_app_runs() {
        let advice = |hours: u32, is_running, cpus, mem| {
            let peak = Amounts { millicpus: Some(300), mem_kib: Some(60 << 10), disk_kib: None };
            let point = Point { samples: hours * 240, ..Point::new(peak, None) };
            let series = [BTreeMap::new(), BTreeMap::new(), BTreeMap::from([(0, point)])];
            let asked = Asked { cpus, mem, mem_limit: Some(mem) };
            Vec::from_iter(of(&asked, is_running, &series).into_iter().map(|it| it.fix))
        };
        let lower = [(Resource::Mem, 96.0), (Resource::Cpus, 0.5)];
        assert_eq!(
            advice(72, true, 1.0, 512.0),
            lower.map(|(resource, to)| Fix::Lower { resource, to })
        );
        assert_eq!(advice(71, true, 1.0, 512.0), []);
        assert_eq!(advice(72, false, 1.0, 512.0), []);
        assert_eq!(advice(72, true, 0.5, 128.0), []);
    }
}
