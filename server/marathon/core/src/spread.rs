//! Which instances of an app count for its constraints.

use matching::Spread;
use model::Timestamp;

use crate::instance::{Condition, Instance};
use crate::run_spec::VersionedRunSpec;
use crate::snapshot::Snapshot;

/// Counts those of `instances` that matter to the constraints of `definition`.
pub(crate) fn spread_of<'a>(
    definition: &VersionedRunSpec,
    instances: impl Iterator<Item = &'a Instance>,
) -> Spread {
    let mut spread = Spread::new(definition);
    if !definition.spec.constraints().is_empty() {
        let counted = instances.filter(|it| is_counted(it, definition.info.last_config_change_at));
        for run in counted.filter_map(|it| it.run.as_ref()) {
            spread.add(definition, &run.host, &run.attributes);
        }
    }
    spread
}

/// Counts the sets of an app, since their instances come back to them whatever their state and version.
pub(crate) fn spread_of_residents(definition: &VersionedRunSpec, state: &Snapshot) -> Spread {
    let mut spread = Spread::new(definition);
    for home in state.volumes.of(definition.spec.id()).filter(|it| it.is_held()) {
        spread.add(definition, &home.host, &home.attributes);
    }
    spread
}

/// Whether `instance` counts when constraints are evaluated: it must be placed on an agent, and its version must not be
/// older than `configuration`, the time of the app's last configuration change.
fn is_counted(instance: &Instance, configuration: Timestamp) -> bool {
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::instance::Goal;

    #[test]
    fn constraints_count_only_placed_instances_of_the_current_configuration() {
        let version = Timestamp::from_millis(1_000);
        let counts = |change: fn(&mut Instance)| {
            let mut instance = Instance {
                id: "a.instance-1".into(),
                app: model::AppId::parse("/a").unwrap(),
                version,
                goal: Goal::Running,
                condition: Condition::Running,
                since: version,
                incarnation: 1,
                run: None,
                healthy: None,
                exits: Default::default(),
                checks: Default::default(),
                volumes: Vec::new(),
                data_since: None,
            };
            change(&mut instance);
            is_counted(&instance, version)
        };
        assert!(!counts(|i| i.version = Timestamp::from_millis(999)));
        assert!(!counts(|i| i.condition = Condition::Unreachable));
        assert!(!counts(|i| i.condition = Condition::Failed), "it waits for launch");
        assert!(!counts(|i| i.condition = Condition::Gone));
        assert!(counts(|i| i.condition = Condition::UnreachableInactive));
        assert!(counts(|i| i.goal = Goal::Decommissioned));
    }
}
