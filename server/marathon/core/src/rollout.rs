//! The per-app reconciler. It compares the target of a deployment action with the observed instances, and picks the
//! next steps.
//!
//! The reconciler keeps no state and is not told what has changed. It can therefore continue from any situation, even
//! after the process restarts.
//!
//! The upgrade strategy sets two limits: `min` is the minimum number of healthy instances, and `cap` is the maximum
//! number of instances.

pub(crate) mod every_agent;
pub(crate) mod kill_order;
mod vacating;

use model::InstanceId;

use crate::deployment::{ActionKind, Intent};
use crate::instance::{Condition, Goal, Instance};
use crate::run_spec::VersionedRunSpec;
use crate::snapshot::Instances;
use crate::strategy::Split;

pub(crate) use vacating::{spare, surplus, vacate};

/// The actions that the reconciler has decided to take next.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct NextActions {
    /// Instances to kill and remove.
    pub decommission: Vec<InstanceId>,
    /// How many new instances to schedule.
    pub schedule: usize,
    /// How many instances of the previous definition to schedule, to replace lost instances.
    pub schedule_old: usize,
    /// Whether the action has reached its target.
    pub is_done: bool,
}

/// The numbers of old and new instances that an upgrade aims for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Mix {
    pub old: usize,
    pub new: usize,
}

impl Mix {
    /// Computes the old and new instance counts for one stage of the upgrade from `original` to `target`.
    pub fn of(split: Split, original: &VersionedRunSpec, target: &VersionedRunSpec) -> Self {
        let (before, wanted) =
            (original.spec.instances() as usize, target.spec.instances() as usize);
        let Split::Share(share) = split else { return Self { old: before, new: wanted } };
        // Round the old and new instance counts up, so that even a single-instance app can run a canary next to its old
        // instance. The old count is reduced if the total would exceed the allowed capacity.
        let new = round_up(wanted as f64 * share).max(1);
        let (_, cap) = capacity(target, wanted);
        Self {
            old: round_up(wanted as f64 * (1.0 - share)).min(before).min(cap.saturating_sub(new)),
            new,
        }
    }
}

/// Returns the next actions needed to move the `observed` instances towards `target`, the app's desired definition.
///
/// A removed app (`target` is `None`) is always stopped.
pub fn next_actions(
    kind: ActionKind,
    target: Option<&VersionedRunSpec>,
    observed: &Instances,
) -> NextActions {
    match (kind, target) {
        (ActionKind::Start, Some(_)) => NextActions { is_done: true, ..NextActions::default() },
        (ActionKind::Scale, Some(target)) => scale(target, observed),
        (ActionKind::Restart, Some(target)) => {
            replace(target, Mix { old: 0, new: target.spec.instances() as usize }, observed)
        }
        (ActionKind::Stop, _) | (_, None) => stop(observed),
    }
}

fn stop(observed: &Instances) -> NextActions {
    let wanted = observed.values().filter(|instance| instance.goal == Goal::Running);
    NextActions {
        decommission: wanted.map(|instance| instance.id.clone()).collect(),
        is_done: observed.is_empty(),
        ..NextActions::default()
    }
}

fn scale(target: &VersionedRunSpec, observed: &Instances) -> NextActions {
    let wanted = target.spec.instances() as usize;
    if wanted == 0 {
        return stop(observed);
    }
    let kept: Vec<&Instance> =
        observed.values().map(|instance| &**instance).filter(|i| i.is_wanted()).collect();
    let leaving = observed.values().any(|instance| instance.goal == Goal::Decommissioned);
    let settled = kept.iter().filter(|instance| instance.has_settled()).count();
    let surplus = kept.len().saturating_sub(wanted);
    let must_wait = leaving
        && (target.spec.is_single_instance()
            || !target.spec.single_writer_volumes().is_empty()
            || target.spec.external_volumes().any(|it| !it.is_shared));
    let schedule = if must_wait { 0 } else { wanted.saturating_sub(kept.len()) };
    let is_done = surplus == 0 && settled == wanted && !leaving;
    let decommission = kill_order::choose(kept, target, surplus);
    let decommission = decommission.into_iter().map(|instance| instance.id.clone()).collect();
    NextActions { decommission, schedule, schedule_old: 0, is_done }
}

/// Reconciles an app whose deployment action is on hold: cancels queued new instances and replaces lost instances.
pub(crate) fn hold(intent: &Intent, observed: &Instances) -> NextActions {
    let Some(target) = &intent.target else { return NextActions::default() };
    let before = intent.original.as_ref().map_or(0, |original| original.spec.instances());
    let present = observed.values().filter(|i| i.is_wanted() || i.condition.is_active());
    let (queued, staying): (Vec<_>, Vec<_>) =
        present.partition(|i| i.condition == Condition::Scheduled && i.version == target.version);
    NextActions {
        decommission: queued.iter().map(|instance| instance.id.clone()).collect(),
        schedule_old: (before.min(target.spec.instances()) as usize).saturating_sub(staying.len()),
        ..NextActions::default()
    }
}

/// Replaces old instances with new ones until `mix` is reached. Keeps at least `min` instances ready, and at most `cap`
/// instances in total.
pub(crate) fn replace(target: &VersionedRunSpec, mix: Mix, observed: &Instances) -> NextActions {
    replace_within(target, mix, observed, |healthy| capacity(target, healthy))
}

/// The same, but each old instance runs until a new one is ready, whatever the upgrade strategy says.
pub(crate) fn replace_beside(target: &VersionedRunSpec, observed: &Instances) -> NextActions {
    let wanted = target.spec.instances() as usize;
    replace_within(target, Mix { old: 0, new: wanted }, observed, |_| (wanted, 2 * wanted))
}

fn replace_within(
    target: &VersionedRunSpec,
    mix: Mix,
    observed: &Instances,
    limits: impl Fn(usize) -> (usize, usize),
) -> NextActions {
    let wanted = mix.new;
    let is_new = |i: &Instance| i.version >= target.info.last_config_change_at;
    // Exclude the old instances that this stage keeps, and apply a rolling upgrade to the rest.
    let (mut staying, mut others): (Vec<&Instance>, Vec<&Instance>) = observed
        .values()
        .map(|instance| &**instance)
        .partition(|i| mix.old > 0 && i.is_wanted() && !is_new(i));
    kill_order::sort(&mut staying, target);
    others.extend(staying.drain(..staying.len().saturating_sub(mix.old)));
    let all = || others.iter().copied();
    let mut new: Vec<&Instance> = all().filter(|i| i.is_wanted() && is_new(i)).collect();
    let old = || all().filter(|i| i.goal == Goal::Running && !is_new(i));
    // Immediately kill any old instance that is not running. Killing it does not reduce the app's capacity.
    let mut decommission: Vec<InstanceId> =
        old().filter(|i| i.condition != Condition::Running).map(|i| i.id.clone()).collect();
    let mut serving: Vec<&Instance> = old().filter(|i| i.condition == Condition::Running).collect();

    // A successor that has failed for good takes the place of nothing that runs.
    let is_through = |it: &Instance| {
        it.has_ended() && (it.condition == Condition::Finished || serving.is_empty())
    };
    let ready_new = new.iter().filter(|it| it.is_ready() || is_through(it)).count();
    let unhealthy = serving.iter().filter(|instance| !instance.is_available()).count();
    let healthy =
        serving.len() - unhealthy + ready_new + staying.iter().filter(|i| i.is_available()).count();
    let (min, cap) = limits(healthy);
    // Raise the cap on the number of instances if necessary. A blue/green upgrade runs all old and all new instances at
    // once, even if that exceeds the limit set by the upgrade strategy.
    let cap = cap.max(mix.old + mix.new);
    // Kill an old instance for each new instance that is ready, but keep at least `min` healthy instances.
    let spare = healthy.saturating_sub(min);
    let replaced = (serving.len() + ready_new).saturating_sub(wanted);
    let kill = spare.max(replaced).min(unhealthy + spare);
    if kill > 0 {
        kill_order::sort(&mut serving, target);
        kill_order::relieved_first(&mut serving, &new);
        serving.sort_by_key(|instance| instance.is_available());
    }
    decommission.extend(serving.drain(..kill.min(serving.len())).map(|i| i.id.clone()));
    let surplus = new.len().saturating_sub(wanted);
    let has_leaving = all().any(|i| i.goal == Goal::Decommissioned);
    if surplus > 0 {
        kill_order::sort(&mut new, target);
    }
    decommission.extend(new.iter().take(surplus).map(|instance| instance.id.clone()));

    // An instance that is being killed counts towards `cap` until it has ended.
    let holding =
        all().filter(|i| i.condition.is_active() && (i.goal == Goal::Decommissioned || !is_new(i)));
    let used = holding.count() + new.len() + staying.len();
    let schedule_old = (mix.old - staying.len()).min(cap.saturating_sub(used));
    let missing = wanted.saturating_sub(new.len());
    let schedule = missing.min(cap.saturating_sub(used + schedule_old));
    // If old instances use up the whole `cap` and some of them are unhealthy, kill one unhealthy instance to make room
    // for a new one. Compat: the original Marathon waits forever in this case.
    let unhealthy = serving.iter().filter(|instance| !instance.is_available());
    let is_stuck = missing > 0 && schedule == 0 && decommission.is_empty() && !has_leaving;
    let making_room = unhealthy.take(usize::from(is_stuck)).map(|instance| instance.id.clone());
    decommission.extend(making_room);
    let only_new = all().all(|i| i.goal == Goal::Running && is_new(i));
    let is_done = surplus == 0 && ready_new == wanted && only_new;
    NextActions { decommission, schedule, schedule_old, is_done }
}

/// Whether the upgrade strategy lets a replacement start before the old instance has ended.
pub(crate) fn allows_extra_instance(definition: &VersionedRunSpec) -> bool {
    let wanted = definition.spec.instances() as usize;
    capacity(definition, wanted).1 > wanted
}

/// Tolerance for floating-point error: for example, 100 × 0.07 evaluates to slightly more than 7.
const SLACK: f64 = 1e-9;

/// Rounds a number of instances up.
#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "the cast saturates")]
pub(crate) fn round_up(instances: f64) -> usize {
    (instances - SLACK).ceil() as usize
}

fn capacity(target: &VersionedRunSpec, healthy: usize) -> (usize, usize) {
    capacity_for(target, target.spec.instances() as usize, healthy)
}

/// Returns the limits `(min, cap)` for an upgrade to `wanted` instances. `min` is the number of instances that must
/// stay healthy, and `cap` is the maximum number of instances. `healthy` is the number of instances that are healthy
/// now.
///
/// If `min` equals `cap` and that many instances are healthy, no instance could be stopped or started, so `cap` is
/// temporarily raised by one. If the new instance needs the data or the ports of the old, `min` is lowered instead.
#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "shares lie between 0 and 1, so the products lie between 0 and twice the instances"
)]
fn capacity_for(target: &VersionedRunSpec, wanted: usize, healthy: usize) -> (usize, usize) {
    let strategy = target.spec.upgrade_strategy();
    let min = round_up(wanted as f64 * strategy.minimum_health_capacity);
    if target.spec.has_exclusive_data() || target.spec.machine_ports().next().is_some() {
        return (min.min(wanted.saturating_sub(1)), wanted);
    }
    let cap = (wanted as f64 * (1.0 + strategy.maximum_over_capacity) + SLACK).floor() as usize;
    if min == cap && cap <= healthy { (min, cap + 1) } else { (min, cap) }
}

#[cfg(test)]
mod tests;
