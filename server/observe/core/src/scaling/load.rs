//! Adds up the figures of one app, and notes whether any are missing.

use marathon_core::Snapshot;
use marathon_core::instance::Condition;
use marathon_core::snapshot::App;
use model::{TaskId, Timestamp};
use wire::scaling::Hindrance;

use super::Balancers;

/// For so long after its start, an instance may lack figures, and may be busy with starting.
const WARM_UP_MS: i64 = 60_000;

/// The load of all instances together, in thousandths of the target's unit.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Load {
    pub(super) total: u64,
    /// Whether the real load may be higher.
    pub(super) is_partial: bool,
    /// Why, unless that passes by itself or is a concern of its own.
    pub(super) lack: Option<Hindrance>,
}

pub(super) fn of_requests(app: &App, balancers: &Balancers) -> Load {
    let (mut total, mut silent) = (None, None);
    for (name, report) in balancers {
        match report.as_ref().and_then(|it| it.in_flight.as_ref()) {
            None => silent = silent.or(Some(name)),
            Some(all) => {
                let own = all.get(app.definition.spec.id().as_str()).copied();
                total = total.into_iter().chain(own).reduce(u64::saturating_add);
            }
        }
    }
    let lack = silent.cloned().map(Hindrance::Silent);
    let lack = lack.or(total.is_none().then_some(Hindrance::Unserved));
    // Without an instance that serves, requests are refused at once, and none is ever in flight.
    let is_down = app.counts.running == 0
        || (app.counts.healthy == 0 && !app.definition.spec.health_checks().is_empty());
    Load { total: total.unwrap_or(0), is_partial: lack.is_some() || is_down, lack }
}

pub(super) fn of_cpu(
    state: &Snapshot,
    app: &App,
    now: Timestamp,
    millicpus: &dyn Fn(&TaskId) -> Option<u64>,
) -> Load {
    let spec = &app.definition.spec;
    let asked = spec.cpus().thousandths().unsigned_abs().max(1);
    let target = spec.autoscale().map_or(0, |it| u64::from(it.target) * 1_000);
    let mut load = Load { is_partial: app.counts.running == 0, ..Load::default() };
    for instance in state.instances_of(spec.id()) {
        load.is_partial |= instance.condition.is_unreachable();
        let Some(run) = instance.run.as_ref().filter(|_| instance.condition == Condition::Running)
        else {
            continue;
        };
        let is_young =
            run.started_at.is_none_or(|it| now.as_millis() < it.as_millis() + WARM_UP_MS);
        match millicpus(run.lead()).map(|it| it.saturating_mul(100_000) / asked) {
            // Or each start would be a reason for more starts.
            Some(used) if is_young && used > target => {
                load.total = load.total.saturating_add(target);
                load.is_partial = true;
            }
            Some(used) => load.total = load.total.saturating_add(used),
            None => {
                load.is_partial = true;
                load.lack = load.lack.or((!is_young).then_some(Hindrance::Unmeasured));
            }
        }
    }
    load
}
