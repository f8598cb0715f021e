//! Decides how to move instances off agents that are being vacated. The logic keeps no state, so an interrupted
//! move can resume at any point.

use model::InstanceId;

use super::{NextActions, capacity_for, kill_order};
use crate::instance::{Condition, Goal, Instance};
use crate::run_spec::VersionedRunSpec;

/// Decides the next step towards the goal: `wanted` instances are running, and none of them is on an agent that is
/// being vacated.
///
/// A replacement must run on another agent, so stopping the old instance first would not free any resources for the
/// replacement (as it would in an upgrade). A serving instance therefore keeps running until its replacement is ready.
/// The exception is when the upgrade strategy allows no extra instance. In that case, up to `max_stopped_early`
/// instances are stopped first.
pub(crate) fn vacate(
    definition: &VersionedRunSpec,
    wanted: usize,
    instances: &[&Instance],
    max_stopped_early: usize,
    is_displaced: impl Fn(&Instance) -> bool,
) -> NextActions {
    let all = || instances.iter().copied();
    // An instance that is already being killed does not count as displaced, because it will be relaunched elsewhere
    // anyway.
    let (displaced, staying): (Vec<&Instance>, Vec<&Instance>) = all()
        .filter(|it| it.is_wanted())
        .partition(|it| is_displaced(it) && it.condition != Condition::Killing);
    let (mut serving, idle): (Vec<&Instance>, Vec<&Instance>) =
        displaced.into_iter().partition(|it| it.is_available());
    kill_order::relieved_first(&mut serving, &staying);

    let staying_well = staying.iter().filter(|it| it.is_available() || it.has_ended());
    let available = serving.len() + staying_well.count();
    let (min, cap) = capacity_for(definition, wanted, wanted);
    let in_advance =
        if cap > wanted { 0 } else { available.saturating_sub(min).min(max_stopped_early) };
    let kill = available.saturating_sub(wanted).max(in_advance);
    let decommission: Vec<_> =
        idle.iter().chain(serving.iter().take(kill)).map(|it| it.id.clone()).collect();

    let used = all().filter(|it| it.is_wanted() || it.condition.is_active()).count();
    let schedule = wanted.saturating_sub(staying.len()).min(cap.saturating_sub(used));
    // An instance that cannot move, because no other agent has room for it, does not hold up the deployment.
    let is_done = decommission.is_empty()
        && all().all(|it| it.goal == Goal::Running)
        && all().filter(|it| it.has_settled()).count() >= wanted;
    NextActions { decommission, schedule, schedule_old: 0, is_done }
}

/// Picks what the app has too many of even without its displaced instances. That happens when it is scaled down during
/// a move, or when an agent returns whose instances have been replaced.
pub(crate) fn surplus<'a>(
    definition: &VersionedRunSpec,
    staying: impl Iterator<Item = &'a Instance>,
) -> Vec<InstanceId> {
    let wanted = definition.spec.instances() as usize;
    let (available, others): (Vec<_>, Vec<_>) =
        staying.filter(|it| it.is_wanted()).partition(|it| it.is_available());
    // `vacate` counts on the available instances when it stops displaced ones, so those are kept first.
    let room = wanted.saturating_sub(available.len());
    let chosen = [(available, wanted), (others, room)].into_iter().flat_map(|(instances, kept)| {
        let surplus = instances.len().saturating_sub(kept);
        kill_order::choose(instances, definition, surplus)
    });
    chosen.map(|it| it.id.clone()).collect()
}

/// How many of the app's available instances may be stopped without violating the app's upgrade strategy.
pub(crate) fn spare<'a>(
    definition: &VersionedRunSpec,
    instances: impl Iterator<Item = &'a Instance>,
) -> usize {
    let available = instances.filter(|it| it.is_wanted() && it.is_available()).count();
    available.saturating_sub(super::capacity(definition, available).0)
}
