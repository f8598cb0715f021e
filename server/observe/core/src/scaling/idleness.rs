//! Finds the apps that have been idle for long enough to sleep.
//!
//! Invariant: a time counts as idle only if every balancer has reported it, and would hold the next request.

use std::collections::{BTreeMap, BTreeSet};

use marathon_core::Snapshot;
use marathon_core::snapshot::App;
use marathon_core::tree::within;
use model::{AppId, Instant};
use wire::consumers::{Balancer, Totals};

use super::Balancers;

/// Watches for one leadership of Marathon. It stores nothing: under a new one, apps sleep only after a full delay.
#[derive(Debug, Default)]
pub struct Idleness {
    /// For the first of the apps that sleep together, what was last seen of them, and since when it has been so.
    quiet: BTreeMap<AppId, (Signs, Instant)>,
    heard: Balancers,
}

/// What changes with each request, wake and deployment.
#[derive(Debug, PartialEq, Eq)]
struct Signs {
    totals: Vec<Totals>,
    changed_ms: Vec<(i64, Option<u64>)>,
}

impl Idleness {
    /// The apps that should sleep now, each standing for those that sleep with it.
    pub fn decide(&mut self, now: Instant, state: &Snapshot, balancers: &Balancers) -> Vec<AppId> {
        if super::is_same(&std::mem::replace(&mut self.heard, balancers.clone()), balancers) {
            return Vec::new();
        }
        let mut earlier = std::mem::take(&mut self.quiet);
        let is_ready = |it: &&Balancer| {
            it.in_flight.is_some() && it.abilities.as_ref().is_some_and(|it| it.holds_requests)
        };
        let reports: Option<Vec<_>> =
            balancers.values().map(|it| it.as_deref().filter(is_ready)).collect();
        let Some(reports) = reports else { return Vec::new() };
        let (mut seen, mut due) = (BTreeSet::new(), Vec::new());
        for id in state.courses.keys().filter(|it| !state.is_asleep(it)) {
            let all = if seen.contains(id) { Vec::new() } else { state.sleeping_with(id) };
            seen.extend(all.iter().map(|it| it.definition.spec.id()));
            let Some(signs) = signs(state, &all, &reports) else { continue };
            let since = earlier.remove(id).filter(|it| it.0 == signs).map_or(now, |it| it.1);
            let delays = all.iter().filter_map(|it| Some(it.definition.spec.sleep()?.after));
            if delays.max().is_some_and(|it| now >= since + it) {
                due.push(id.clone());
            } else {
                self.quiet.insert(id.clone(), (signs, since));
            }
        }
        due
    }
}

/// `None` if these apps are busy, or if no balancer could wake them. One that does not come up stays awake, so that it is noticed.
fn signs(state: &Snapshot, all: &[&App], reports: &[&Balancer]) -> Option<Signs> {
    let ids = || all.iter().map(|it| it.definition.spec.id());
    let open = ids().flat_map(|id| {
        reports.iter().filter_map(|it| it.in_flight.as_ref()?.get(id.as_str()).copied())
    });
    let is_idle = open.max() == Some(0)
        && all.iter().any(|it| !it.is_asleep && it.counts.running > 0)
        && ids().all(|id| {
            !state.locks.contains_key(id) && state.instances_of(id).all(|it| it.has_settled())
        });
    let first = &all.first().filter(|_| is_idle)?.definition.spec;
    let group = first.sleep().filter(|it| it.is_with_group).and(first.id().parent());
    if group.is_some_and(|it| {
        within(&state.jobs.jobs, &it).any(|(_, job)| job.active().next().is_some())
    }) {
        return None;
    }
    let totals = ids().flat_map(|id| {
        reports.iter().map(|it| it.totals.get(id.as_str()).copied().unwrap_or_default())
    });
    let changed = |it: &&App| {
        (
            it.definition.version.as_millis(),
            state
                .steps_of(it.definition.spec.id())
                .iter()
                .find(|it| it.from == 0)
                .map(|it| it.at_ms),
        )
    };
    Some(Signs { totals: totals.collect(), changed_ms: all.iter().map(changed).collect() })
}
