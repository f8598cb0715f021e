//! Decides which instances of an app get requests from the load balancers, and with what weight.

use std::sync::Arc;

use model::AppId;

use crate::instance::{Condition, Goal, Instance};
use crate::rollout::Mix;
use crate::run_spec::RunSpec;
use crate::snapshot::Snapshot;
use crate::strategy::Split;

/// The weight of an instance that gets a full share of the traffic. This is the highest weight that HAProxy accepts.
pub const FULL_WEIGHT: u16 = 256;

/// An instance that gets requests.
#[derive(Debug, Clone, PartialEq)]
pub struct Target {
    pub instance: Arc<Instance>,
    /// The load-balancing weight, from 1 to [`FULL_WEIGHT`].
    pub weight: u16,
}

impl Snapshot {
    /// The instances of `app` that should get requests now.
    pub fn traffic_of(&self, app: &AppId) -> Vec<Target> {
        let mut targets = self.candidates(app);
        let answers =
            |it: &Target| it.instance.agent().is_none_or(|it| !self.roster.absent.contains_key(it));
        // The master may be wrong, so the last instances keep their traffic.
        if targets.iter().any(answers) {
            targets.retain(answers);
        }
        targets
    }

    fn candidates(&self, app: &AppId) -> Vec<Target> {
        let Some(definition) = self.apps.get(app).map(|app| &app.definition) else {
            return Vec::new();
        };
        let staying = || {
            self.instances_of(app).filter(|instance| {
                let run = instance.run.as_ref();
                instance.goal == Goal::Running
                    && run.is_some_and(|run| !self.draining.contains(run.lead()))
            })
        };
        let is_deploying = self.locks.contains_key(app);
        let (old_weight, new_weight) = self.weights(app).unwrap_or((FULL_WEIGHT, FULL_WEIGHT));
        let weighted = staying().filter_map(|instance| {
            // Readiness is checked only for instances that were started by a deployment or by rebalancing.
            let is_new = is_deploying && instance.version == definition.version;
            let (serves, weight) = if is_new || self.arriving.contains(&instance.id) {
                (instance.is_ready(), new_weight)
            } else {
                (instance.is_available(), old_weight)
            };
            (serves && weight > 0).then(|| Target { instance: Arc::clone(instance), weight })
        });
        let targets: Vec<_> = weighted.collect();
        if !targets.is_empty() {
            return targets;
        }
        // If no instance is ready, fall back to instances that might still respond. Healthy instances qualify, because
        // a new leader may not have rechecked their readiness yet. Unreachable instances qualify too, because the load
        // balancer may be able to reach them even though the master cannot.
        let possible = staying().filter(|instance| is_last_resort(instance));
        possible
            .map(|instance| Target { instance: Arc::clone(instance), weight: FULL_WEIGHT })
            .collect()
    }

    /// The definition from which the load balancers take the app's service ports and labels. During a canary or
    /// blue/green upgrade, they keep using the old definition for as long as old instances get traffic. That way, a bad
    /// label in the new definition cannot affect all requests at once.
    pub(crate) fn routed_definition(&self, app: &AppId) -> Option<&RunSpec> {
        let old = || {
            self.weights(app).filter(|(old, _)| *old > 0)?;
            self.deployment_of(app)?.plan.intent_of(app)?.original.as_ref()
        };
        let current = &self.apps.get(app)?.definition;
        Some(&old().unwrap_or(current).spec)
    }

    /// The load balancer weights of each old instance and each new instance, in that order, during a canary or
    /// blue/green upgrade.
    fn weights(&self, app: &AppId) -> Option<(u16, u16)> {
        let deployment = self.deployment_of(app)?;
        let split = deployment.staged.get(app)?.stage.split;
        let intent = deployment.plan.intent_of(app)?;
        let mix = Mix::of(split, intent.original.as_ref()?, intent.target.as_ref()?);
        match split {
            Split::Blue => Some((FULL_WEIGHT, 0)),
            Split::Green => Some((0, FULL_WEIGHT)),
            Split::Share(share) => (mix.old > 0).then(|| canary_weights(share, mix)),
        }
    }
}

/// Whether `instance` gets requests while no instance of its app is ready. A service's check hides an instance only in
/// favour of a better one: it may be wrong, or may need the very peer that is waiting for a connection.
fn is_last_resort(instance: &Instance) -> bool {
    instance.is_healthy()
        || instance.condition == Condition::Unreachable
        || (instance.condition == Condition::Running && instance.checks.is_patient)
}

/// Returns two load balancer weights: one for each old instance and one for each new instance. With these weights, the
/// new instances together get the fraction `share` of the traffic. Equal weights would only approximate that fraction,
/// because the instance counts in `mix` are rounded to whole numbers.
#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "the cast saturates, and is clamped"
)]
fn canary_weights(share: f64, mix: Mix) -> (u16, u16) {
    let (old, new) = ((1.0 - share) / mix.old as f64, share / mix.new as f64);
    let scale = f64::from(FULL_WEIGHT) / old.max(new);
    let weight = |part: f64| ((part * scale).round() as u16).clamp(1, FULL_WEIGHT);
    (weight(old), weight(new))
}
