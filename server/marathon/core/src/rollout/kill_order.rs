//! Decides which instances to kill first when an app has too many.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use matching::field_value;

use crate::instance::{Condition, Instance};
use crate::run_spec::{KillSelection, Operator, VersionedRunSpec};

/// Sorts instances into the order in which they should be killed.
///
/// Compat: the original Marathon kills last the instances that are still waiting to be launched. So if an app has an
/// instance that cannot be placed, scaling down kills a running instance instead. Ekiden kills waiting instances first.
/// Among instances in the same state, it starts with those that have an older configuration.
pub(crate) fn sort(instances: &mut [&Instance], definition: &VersionedRunSpec) {
    let current = definition.info.last_config_change_at;
    let youngest_first = definition.spec.kill_selection() == KillSelection::YoungestFirst;
    instances.sort_by_key(|instance| {
        let since = instance.run.as_ref().and_then(|run| run.started_at).unwrap_or(instance.since);
        let since = instance.data_since.unwrap_or(since);
        let age =
            if youngest_first { Reverse(since.as_millis()) } else { Reverse(-since.as_millis()) };
        if goes_by_data(instance) {
            (u8::MAX, true, age)
        } else {
            (rank(instance), instance.version >= current, age)
        }
    });
    if definition.spec.is_numbered() {
        spare_numbers_first(instances, definition.spec.instances());
    }
}

/// Puts first the instances without which the numbers from 1 to `most` remain: those beyond, and all but the last with each.
fn spare_numbers_first(instances: &mut [&Instance], most: u32) {
    let mut seen = BTreeSet::new();
    let twins = instances.iter().rev().filter(|it| it.number().is_some_and(|it| !seen.insert(it)));
    let twins = BTreeSet::from_iter(twins.map(|it| it.id.clone()));
    instances
        .sort_by_key(|it| (!twins.contains(&it.id), Reverse(it.number().filter(|it| *it > most))));
}

/// Puts first the instances whose numbers an available one of `successors` has.
pub(crate) fn relieved_first(instances: &mut [&Instance], successors: &[&Instance]) {
    let available = successors.iter().filter(|it| it.is_available());
    let numbers = BTreeSet::from_iter(available.filter_map(|it| it.number()));
    instances.sort_by_key(|it| it.number().is_none_or(|it| !numbers.contains(&it)));
}

/// Chooses `surplus` instances to kill. Instances that are waiting to be launched are chosen first. After that,
/// instances are taken from the largest groups under the app's `GROUP_BY` constraints, so that the remaining instances
/// are spread as evenly as possible.
///
/// Compat: scaling down considers no other constraint.
pub(crate) fn choose<'a>(
    mut instances: Vec<&'a Instance>,
    definition: &VersionedRunSpec,
    surplus: usize,
) -> Vec<&'a Instance> {
    sort(&mut instances, definition);
    let constraints = definition.spec.constraints().iter();
    let fields: Vec<&str> = constraints
        .filter(|constraint| matches!(constraint.operator, Operator::GroupBy(_)))
        .map(|constraint| constraint.field.as_str())
        .collect();
    if fields.is_empty() || definition.spec.is_numbered() {
        instances.truncate(surplus);
        return instances;
    }
    let mut chosen = Vec::with_capacity(surplus);
    while chosen.len() < surplus {
        let sizes: Vec<u32> =
            instances.iter().map(|instance| group_size(instance, &instances, &fields)).collect();
        let largest = sizes.iter().copied().max().unwrap_or(0);
        let first = instances.iter().zip(sizes).position(|(instance, size)| {
            (instance.waits_for_launch() && !goes_by_data(instance)) || size == largest
        });
        let Some(first) = first else { break };
        chosen.push(instances.remove(first));
    }
    chosen
}

/// For each `GROUP_BY` field, counts the instances in `all` that have the same value as `instance`. Returns the sum of
/// these counts.
fn group_size(instance: &Instance, all: &[&Instance], fields: &[&str]) -> u32 {
    let value = |instance: &Instance, field: &str| {
        let run = instance.run.as_ref()?;
        field_value(field, &run.host, &run.attributes)
    };
    let sharing = fields.iter().map(|field| {
        let own = value(instance, field);
        let same = all.iter().filter(|other| own.is_some() && value(other, field) == own);
        u32::try_from(same.count()).unwrap_or(u32::MAX)
    });
    sharing.sum()
}

/// Only the age of its volumes counts. Otherwise a restart would make the instance with the data give way to an empty one.
fn goes_by_data(instance: &Instance) -> bool {
    instance.is_resident() && !instance.condition.is_unreachable()
}

fn rank(instance: &Instance) -> u8 {
    if instance.waits_for_launch() {
        return 0;
    }
    match instance.condition {
        Condition::Unreachable | Condition::UnreachableInactive => 1,
        Condition::Provisioned | Condition::Scheduled => 2,
        Condition::Staging => 3,
        Condition::Starting => 4,
        Condition::Running => 6 + u8::from(instance.is_available()),
        Condition::Killing
        | Condition::Finished
        | Condition::Killed
        | Condition::Failed
        | Condition::Error
        | Condition::Gone
        | Condition::Dropped
        | Condition::Unknown => 5,
    }
}
