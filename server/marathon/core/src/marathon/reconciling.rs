//! Reconciles an app: picks the applicable rollout logic and carries out the resulting actions.

use std::sync::Arc;

use model::AppId;

use super::Marathon;
use crate::deployment::{ActionKind, Deployment, Intent};
use crate::instance::{Condition, Instance};
use crate::rollout::{self, Mix, NextActions};
use crate::run_spec::VersionedRunSpec;
use crate::snapshot::Instances;

impl Marathon {
    /// Brings the instances of `app` one step closer to what its deployment or its definition requires.
    pub(super) fn reconcile(&mut self, app: &AppId) {
        if self.follow_agents(app) {
            return;
        }
        if let Some(deployment) = self.state.deployment_of(app).cloned() {
            let Some(intent) = deployment.plan.intent_of(app) else { return };
            let mut next = self.next_in_deployment(&deployment, intent);
            intent.target.iter().for_each(|it| self.spare(it, &mut next));
            if next.is_done {
                self.finish_action(app);
            }
            return self.carry_out(
                app,
                &next,
                intent.original.as_deref(),
                intent.target.as_deref(),
            );
        }
        self.volumes.stop_sparing(app);
        if let Some(next) = self.next_in_sleep(app) {
            return self.carry_out(app, &next, None, None);
        }
        let definition = self.state.tree.get(app).cloned();
        if definition.as_ref().is_some_and(|definition| self.advance_move(definition)) {
            return;
        }
        let next = self.next_actions(app, ActionKind::Scale, definition.as_deref());
        self.carry_out(app, &next, None, definition.as_deref());
        if definition.is_none() && next.is_done {
            self.forget_app(app);
        }
    }

    fn next_in_deployment(&mut self, deployment: &Deployment, intent: &Intent) -> NextActions {
        let Intent { app, original, target } = intent;
        let is_held = deployment.holds(app);
        let (step, kind) = deployment.plan.action_of(app).unwrap_or((0, ActionKind::Scale));
        let is_current = step == deployment.current_step;
        if let (Some(upgrade), Some(old), Some(new), true) =
            (deployment.staged.get(app), original, target, is_current)
        {
            let (mix, observed) = (Mix::of(upgrade.stage.split, old, new), self.observe(app));
            // Count only the new instances. Otherwise old instances that are slow to drain or stop could make the stage
            // time out.
            let ready = observed.values().filter(|it| it.version == new.version && it.is_ready());
            let is_ready = ready.count() >= mix.new;
            let moves = self.vacate_stage(new, mix).filter(|_| is_ready);
            let is_moving = moves.is_some();
            let next = moves.unwrap_or_else(|| rollout::replace(new, mix, &observed));
            if is_held && !is_moving {
                let held = rollout::hold(intent, &observed);
                return NextActions {
                    schedule_old: next.schedule_old.max(held.schedule_old),
                    ..held
                };
            }
            let should_continue =
                is_held || self.evaluate_stage(deployment, upgrade, new, is_ready);
            return if should_continue {
                NextActions { is_done: false, ..next }
            } else {
                NextActions::default()
            };
        }
        if is_held && self.next_in_sleep(app).is_some() {
            return NextActions::default();
        } else if is_held {
            let held = rollout::hold(intent, &self.instances_of(app));
            return self
                .vacate_held(intent)
                .filter(|_| held.decommission.is_empty())
                .unwrap_or(held);
        }
        // Once the deployment's action for this app is done, the app is reconciled against its definition like any
        // other app.
        let kind = if is_current { kind } else { ActionKind::Scale };
        if let Some(target) =
            target.as_ref().filter(|_| kind == ActionKind::Restart && self.starts_first(intent))
        {
            return rollout::replace_beside(target, &self.observe(app));
        }
        let mut next = self.next_actions(app, kind, target.as_deref());
        if next.is_done && original.is_none() {
            // This deployment creates the app. The deployment may have superseded the deletion of an earlier app with
            // the same id, so stop any instances that are left over from the earlier app.
            let leftover =
                self.state.instances_of(app).filter(|it| it.version < deployment.plan.version);
            next.decommission = leftover.map(|it| it.id.clone()).collect();
            next.is_done = next.decommission.is_empty();
        }
        next
    }

    /// Returns the app's instances as input for the reconciler. Running instances with a pending kill appear as
    /// `Killing`.
    pub(super) fn observe(&self, app: &AppId) -> Instances {
        let mut observed = self.instances_of(app);
        for instance in self.state.instances_of(app) {
            if instance.condition == Condition::Running && self.is_being_killed(instance) {
                let killing = Instance { condition: Condition::Killing, ..(**instance).clone() };
                observed.insert(instance.id.clone(), Arc::new(killing));
            }
        }
        self.overlook_unproven_check(app, &mut observed);
        observed
    }

    pub(super) fn carry_out(
        &mut self,
        app: &AppId,
        next: &NextActions,
        old: Option<&VersionedRunSpec>,
        new: Option<&VersionedRunSpec>,
    ) {
        self.decommission_batch(app, &next.decommission);
        for (definition, count) in [(old, next.schedule_old), (new, next.schedule)] {
            let Some(definition) = definition else { continue };
            for _ in self.resume(definition, count)..count {
                self.schedule(definition);
            }
        }
    }
}
