//! Moves instances off agents that are being vacated, in coordination with any running deployment.

use std::collections::BTreeSet;

use model::InstanceId;

use crate::apps::handlers::View;
use crate::deployment::{ActionKind, Intent};
use crate::instance::Instance;
use crate::rollout::{self, Mix, NextActions};
use crate::run_spec::VersionedRunSpec;
use crate::snapshot::Instances;

impl View<'_> {
    /// What a deployment action should do next when some instances have to move off agents that are being vacated.
    /// Returns `None` if no instance has to move.
    pub(crate) fn vacate(
        &self,
        kind: ActionKind,
        target: &VersionedRunSpec,
    ) -> Option<NextActions> {
        let observed = self.observe_displaced(target)?;
        if kind == ActionKind::Restart && observed.values().any(|it| is_old(it, target)) {
            return Some(self.upgrade_displaced_first(target, &observed));
        }
        let mut next =
            self.vacate_part(target, target.spec.instances() as usize, &observed, |_| true);
        let staying = observed.values().map(|it| &**it).filter(|it| !self.displaces(it));
        next.decommission.extend(rollout::surplus(target, staying));
        next.is_done &= next.decommission.is_empty();
        Some(next)
    }

    /// Moves instances off agents that are being vacated. Used while a deployment's action for the app is on hold. The
    /// replacement instances use the definition that the app had before the deployment.
    pub(crate) fn vacate_held(&self, intent: &Intent) -> Option<NextActions> {
        let (original, target) = (intent.original.as_ref()?, intent.target.as_ref()?);
        let observed = self.observe_displaced(target)?;
        let wanted = original.spec.instances().min(target.spec.instances()) as usize;
        let next = self.vacate_part(target, wanted, &observed, |_| true);
        Some(NextActions { schedule: 0, schedule_old: next.schedule, is_done: false, ..next })
    }

    /// Returns the next actions for moving instances off their agents during a staged upgrade. Old and new instances
    /// are moved separately, so that the ratio between them is preserved.
    pub(crate) fn vacate_stage(&self, target: &VersionedRunSpec, mix: Mix) -> Option<NextActions> {
        let observed = self.observe_displaced(target)?;
        let old = self.vacate_part(target, mix.old, &observed, |it| is_old(it, target));
        let new = self.vacate_part(target, mix.new, &observed, |it| !is_old(it, target));
        Some(NextActions {
            decommission: [old.decommission, new.decommission].concat(),
            schedule: new.schedule,
            schedule_old: old.schedule,
            is_done: false,
        })
    }

    /// Returns all instances of the app, or `None` if none of them has to leave its agent.
    fn observe_displaced(&self, target: &VersionedRunSpec) -> Option<Instances> {
        let app = target.spec.id();
        let must_move = self.agents.vacating.concerns(app)
            && target.spec.instances() > 0
            && self.state.instances_of(app).any(|it| self.displaces(it));
        must_move.then(|| self.observe(app))
    }

    fn vacate_part(
        &self,
        target: &VersionedRunSpec,
        wanted: usize,
        observed: &Instances,
        is_included: impl Fn(&Instance) -> bool,
    ) -> NextActions {
        let all = || observed.values().map(|instance| &**instance);
        let part: Vec<&Instance> = all().filter(|it| is_included(it)).collect();
        let spare = rollout::spare(target, all());
        rollout::vacate(target, wanted, &part, spare, |it| self.displaces(it))
    }

    /// Continues a rolling upgrade. Old instances on agents that are being vacated are replaced before any other old
    /// instances.
    fn upgrade_displaced_first(
        &self,
        target: &VersionedRunSpec,
        observed: &Instances,
    ) -> NextActions {
        let mut next = rollout::next_actions(ActionKind::Restart, Some(target), observed);
        let is_serving_old =
            |it: &Instance| is_old(it, target) && it.is_wanted() && it.is_available();
        let chosen: BTreeSet<InstanceId> = next.decommission.iter().cloned().collect();
        let urgent = observed
            .values()
            .filter(|it| is_serving_old(it) && self.displaces(it) && !chosen.contains(&it.id));
        let can_wait = next.decommission.iter_mut().filter(|id| {
            observed.get(&**id).is_some_and(|it| is_serving_old(it) && !self.displaces(it))
        });
        for (id, instance) in can_wait.zip(urgent) {
            id.clone_from(&instance.id);
        }
        next
    }
}

fn is_old(instance: &Instance, target: &VersionedRunSpec) -> bool {
    instance.version < target.info.last_config_change_at
}
