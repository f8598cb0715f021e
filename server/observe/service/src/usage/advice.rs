//! Compares what an app asks for with the most that any of its instances has used in the last week.

use std::collections::BTreeMap;

use console_data::{Advice, UsePeriod};
use wire::attention::{Fix, Resource};

use super::point::{Metric, Point};

/// Less than this says nothing about an app.
const MIN_OBSERVED_MS: u64 = 10 * 60_000;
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

pub(super) fn of(asked: &Asked, series: &[BTreeMap<u64, Point>; 3]) -> Vec<Advice> {
    let week = || series[UsePeriod::Week as usize].values();
    let observed_ms =
        week().map(|it| u64::from(it.samples)).sum::<u64>() * UsePeriod::Hour.step_ms();
    let advise = |resource, metric: Metric, has: f64, limit: Option<f64>| {
        let peak = metric.shown(week().filter_map(|it| it.span(metric)).map(|it| it.high).max()?);
        let to = round_up(resource, HEADROOM * peak);
        let (has, fix) = match limit.filter(|limit| peak >= TIGHT * limit) {
            Some(limit) => (limit, Fix::Raise { resource, to }),
            // A smaller saving is not worth a restart.
            None if to <= has / 2.0 => (has, Fix::Lower { resource, to }),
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
