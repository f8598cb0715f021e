//! An app never has more instances than allowed: the desired count, plus the over-capacity during an upgrade.
//!
//! The over-capacity is `maximumOverCapacity`, or one instance if the upgrade could not proceed otherwise.

use marathon_core::Snapshot;
use marathon_core::deployment::ActionKind;
use marathon_core::instance::{Condition, Goal, Instance};
use marathon_core::run_spec::RunSpec;
use model::AppId;

use crate::world::World;

/// Maximum number of instances during an upgrade. For simplicity, at least one extra instance is always allowed, even
/// if the upgrade could proceed without it.
fn cap(spec: &RunSpec) -> usize {
    let desired = spec.instances() as usize;
    // Round `over` down by counting the integers up to it. This avoids a float-to-integer cast, and is cheap because
    // instance counts are small.
    let over = f64::from(spec.instances()) * spec.upgrade_strategy().maximum_over_capacity + 1e-9;
    let over = (0..=spec.instances()).take_while(|more| f64::from(*more) <= over).count() - 1;
    desired + over.max(usize::from(over == 0))
}

fn is_live(instance: &Instance) -> bool {
    instance.condition.is_active() && instance.condition != Condition::Unreachable
}

fn live(snapshot: &Snapshot, app: &AppId) -> usize {
    snapshot.instances_of(app).filter(|instance| is_live(instance)).count()
}

/// Counts the app's live instances in `current`, except those that were considered lost in `before`. A lost instance
/// may come back while its replacement is running, and its return must not be counted as a launch.
fn live_excluding_returned(current: &Snapshot, before: &Snapshot, app: &AppId) -> usize {
    let was_lost = |instance: &Instance| {
        let known = before.instances_of(app).find(|known| known.id == instance.id);
        known.is_some_and(|known| !is_live(known))
    };
    current.instances_of(app).filter(|instance| is_live(instance) && !was_lost(instance)).count()
}

/// Whether the current step of the app's deployment restarts the app.
fn is_restarting(snapshot: &Snapshot, app: &AppId) -> bool {
    let deployment = snapshot.locks.get(app).and_then(|id| snapshot.deployments.get(id));
    let step = deployment.and_then(|deployment| deployment.step());
    step.is_some_and(|step| {
        step.actions.iter().any(|a| a.app == *app && a.kind == ActionKind::Restart)
    })
}

impl World {
    /// Compares the state that Marathon has just published with the previous state.
    pub(crate) fn check_capacity(&mut self, node: usize, before: &Snapshot) {
        let Some(marathon) = &self.nodes[node].marathon else { return };
        let current = &marathon.published;
        let mut problem = None;
        for (id, app) in current.apps.iter().filter(|(_, it)| !it.definition.spec.follows_agents())
        {
            let spec = &app.definition.spec;
            let (live, live_before) =
                (live_excluding_returned(current, before, id), live(before, id));
            if is_restarting(current, id) && is_restarting(before, id) {
                let cap = cap(spec);
                if live > cap.max(live_before) {
                    problem = Some(format!(
                        "app {id} has {live} instances, but its upgrade allows only {cap}"
                    ));
                }
            } else if !current.locks.contains_key(id) {
                // Do not count instances on drained agents: they run alongside their replacements for a while.
                let kept = current.instances_of(id);
                let kept = kept.filter(|i| i.agent().is_none_or(|it| !self.drained.contains(it)));
                let kept = kept.filter(|i| is_live(i) && i.goal == Goal::Running).count();
                let desired = spec.instances() as usize;
                if kept > desired {
                    problem = Some(format!(
                        "app {id} keeps {kept} instances, but only {desired} are wanted"
                    ));
                }
            }
        }
        if let Some(found) = problem {
            self.fail("capacity", found);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use model::InstanceId;

    use super::*;

    #[test]
    fn a_surplus_instance_is_detected() {
        let mut world = World::with_one_node();
        while world.nodes[0].marathon.as_ref().is_none_or(|m| m.published.instances.is_empty()) {
            world.run_until(world.now + std::time::Duration::from_millis(100));
        }
        let published = world.nodes[0].marathon.as_ref().unwrap().published.clone();
        world.check_capacity(0, &published);
        assert_eq!(world.violation, None);
        let mut more = published.clone();
        more.locks = Default::default();
        for (app, instances) in &published.instances {
            let template = instances.values().next().unwrap();
            let desired = more.apps[app].definition.spec.instances();
            for number in 0..=desired {
                let id = InstanceId::generate(format_args!("{}-{number}", template.id));
                let condition = Condition::Running;
                let copy = Instance {
                    id: id.clone(),
                    condition,
                    goal: Goal::Running,
                    ..(**template).clone()
                };
                more.instances.get_mut(app).unwrap().insert(id, Arc::new(copy));
            }
        }
        world.nodes[0].marathon.as_mut().unwrap().published = more;
        world.check_capacity(0, &published);
        assert_eq!(world.violation.unwrap().invariant, "capacity");
    }
}
