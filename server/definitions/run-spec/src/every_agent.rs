//! The rules for a definition that runs on every agent.

use crate::{RunSpec, UpgradeStrategy, Violations};

/// A tenth of the agents at a time.
pub(crate) const UPGRADE: UpgradeStrategy =
    UpgradeStrategy { minimum_health_capacity: 0.9, maximum_over_capacity: 0.0 };

impl RunSpec {
    /// Whether every agent that meets the constraints runs an instance. [`Self::instances`] is then 1, or 0 while the app is
    /// suspended.
    pub fn is_on_every_agent(&self) -> bool {
        self.is_on_every_agent
    }

    /// Whether it is on every agent, and not suspended.
    pub fn follows_agents(&self) -> bool {
        self.is_on_every_agent && self.instances > 0
    }
}

pub(crate) fn check(spec: &RunSpec, errors: &mut Violations) {
    if !spec.is_on_every_agent {
        return;
    }
    let (count, over) = (spec.instances, spec.upgrade_strategy.maximum_over_capacity);
    let error = format!(
        "must be 1 with `onEveryAgent`, or 0 to suspend it, got {count}; its constraints choose the agents"
    );
    errors.forbid(count > 1, "/instances", error);
    let error =
        format!("must be 0 with `onEveryAgent`, since no agent runs two instances, got {over}");
    errors.forbid(over > 0.0, "/upgradeStrategy/maximumOverCapacity", error);
    let error = "does not go with a persistent volume, or an external one that is not shared; use a host volume";
    errors.forbid(spec.has_exclusive_data(), "/onEveryAgent", error);
    let error = "does not go with the label MARATHON_SINGLE_INSTANCE_APP; remove one of the two";
    errors.forbid(spec.is_single_instance(), "/onEveryAgent", error);
    for (index, constraint) in spec.constraints.iter().enumerate() {
        let error = format!(
            "must be LIKE, UNLIKE, IS or CLUSTER with a value, got {}; remove it, since `onEveryAgent` gives each agent one instance",
            constraint.operator.name()
        );
        errors.forbid(constraint.operator.counts(), format!("/constraints({index})"), error);
    }
}
