//! Placement constraints.

use std::collections::BTreeMap;

use model::{Attributes, Timestamp};

use crate::instance::{Condition, Instance};
use crate::offer::Offer;
use crate::run_spec::{Constraint, Operator, VersionedRunSpec};

/// Whether `instance` counts when constraints are evaluated: it must be placed on an agent, and its version must not be
/// older than `configuration`, the time of the app's last configuration change.
pub(super) fn is_counted(instance: &Instance, configuration: Timestamp) -> bool {
    let is_placed = match instance.condition {
        Condition::Scheduled
        | Condition::Unreachable
        | Condition::Gone
        | Condition::Unknown
        | Condition::Dropped => false,
        Condition::Provisioned
        | Condition::Staging
        | Condition::Starting
        | Condition::Running
        | Condition::Killing
        | Condition::UnreachableInactive
        | Condition::Finished
        | Condition::Killed
        | Condition::Failed
        | Condition::Error => !instance.waits_for_launch(),
    };
    is_placed && instance.version >= configuration
}

/// Whether the constraints allow another instance on the offer's agent, given the instances in `placed`.
pub(super) fn are_met<'a>(
    definition: &VersionedRunSpec,
    offer: &Offer,
    placed: impl Iterator<Item = &'a Instance>,
) -> bool {
    let constraints = definition.spec.constraints();
    if constraints.is_empty() {
        return true;
    }
    let configuration = definition.info.last_config_change_at;
    let placed: Vec<_> = placed.filter(|instance| is_counted(instance, configuration)).collect();
    constraints.iter().all(|constraint| {
        let offered = field_value(&constraint.field, &offer.host, &offer.attributes);
        let used: Vec<String> = placed
            .iter()
            .filter_map(|instance| instance.task.as_ref())
            .filter_map(|task| field_value(&constraint.field, &task.host, &task.attributes))
            .collect();
        is_met(constraint, offered.as_deref(), &used, definition.spec.instances())
    })
}

fn is_met(constraint: &Constraint, offered: Option<&str>, used: &[String], instances: u32) -> bool {
    let Some(offered) = offered else { return matches!(constraint.operator, Operator::Unlike(_)) };
    let same = used.iter().filter(|value| *value == offered).count();
    match &constraint.operator {
        Operator::Unique => same == 0,
        Operator::Cluster(Some(value)) => value == offered,
        Operator::Cluster(None) => used.first().is_none_or(|first| first == offered),
        Operator::GroupBy(groups) => group_by(offered, used, *groups, instances),
        Operator::Like(pattern) => pattern.matches(offered),
        Operator::Unlike(pattern) => !pattern.matches(offered),
        Operator::MaxPer(limit) => same < *limit as usize,
        Operator::Is(value) => value == offered || numbers_equal(value, offered),
    }
}

/// Spreads instances evenly. Uses Marathon 1.10's rule if a group count is given, and 1.9's rule otherwise.
fn group_by(offered: &str, used: &[String], groups: Option<u32>, instances: u32) -> bool {
    let mut counts: BTreeMap<&str, u32> = BTreeMap::new();
    for value in used {
        *counts.entry(value).or_default() += 1;
    }
    let count = counts.get(offered).copied().unwrap_or(0);
    let Some(groups) = groups.filter(|groups| *groups > 0) else {
        return count == 0 || counts.values().min() == Some(&count);
    };
    if count == 0 {
        return counts.len() < groups as usize;
    }
    let (desired, remainder) = (instances / groups, instances % groups);
    let consumed: u32 = counts.values().map(|count| count.saturating_sub(desired)).sum();
    count < desired || (count == desired && remainder > consumed)
}

/// The agent's value for the field that a constraint refers to; `None` if the agent does not have that field.
pub(crate) fn field_value(field: &str, host: &str, attributes: &Attributes) -> Option<String> {
    match field {
        "hostname" | "@hostname" => Some(host.to_owned()),
        "@region" | "@zone" => None, // Offers carry no fault domain yet.
        name => attributes.get(name).map(|value| value.to_string().replace(", ", ",")),
    }
}

fn numbers_equal(a: &str, b: &str) -> bool {
    let number = |text: &str| text.parse().ok().and_then(|n| model::Scalar::from_f64(n).ok());
    number(a).is_some() && number(a) == number(b)
}
