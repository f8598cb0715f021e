//! Reconciles an app: picks the applicable rollout logic and carries out the resulting actions.

use std::sync::Arc;

use model::AppId;

use crate::apps::handlers::AppsHandler;
use crate::apps::instances::Write;
use crate::deployment::{ActionKind, Deployment, Intent};
use crate::rollout::{self, Mix, NextActions};
use crate::run_spec::VersionedRunSpec;

/// What brings the instances of an app one step closer to what is wanted.
///
/// It is decided, and then carried out in two halves. In between, the volumes part can keep an instance from being stopped,
/// and learns which have been, so that those come back first.
pub(crate) struct Step {
    pub(crate) actions: NextActions,
    /// Whether it belongs to a deployment.
    pub(crate) is_deploying: bool,
    /// The definitions for new instances of the earlier version and of the present one.
    old: Option<Arc<VersionedRunSpec>>,
    pub(crate) new: Option<Arc<VersionedRunSpec>>,
}

impl AppsHandler<'_> {
    /// Decides what `app` needs next. `None` while it is being rebalanced.
    pub(crate) fn next_step(&mut self, app: &AppId) -> Option<Step> {
        if let Some(deployment) = self.state.deployment_of(app).cloned() {
            let intent = deployment.plan.intent_of(app)?;
            let actions = self.next_in_deployment(&deployment, intent);
            let (old, new) = (intent.original.clone(), intent.target.clone());
            return Some(Step { actions, is_deploying: true, old, new });
        }
        let new = self.state.tree.get(app).cloned();
        let actions = match self.view().next_in_sleep(app) {
            Some(actions) => actions,
            None if new.as_ref().is_some_and(|it| self.placement().advance_move(it)) => {
                return None;
            }
            None => self.next_actions(app, ActionKind::Scale, new.as_deref()),
        };
        Some(Step { actions, is_deploying: false, old: None, new })
    }

    /// The first half of `step`.
    pub(crate) fn stop_instances(&mut self, app: &AppId, step: &Step) {
        if step.is_deploying && step.actions.is_done {
            self.deployments().finish_action(app);
        }
        self.instances().decommission_batch(app, &step.actions.decommission);
    }

    /// The second half.
    pub(crate) fn start_instances(&mut self, app: &AppId, step: &Step) {
        let Step { actions, is_deploying, old, new } = step;
        old.iter().for_each(|it| self.add_instances(it, actions.schedule_old));
        new.iter().for_each(|it| self.add_instances(it, actions.schedule));
        if !is_deploying && new.is_none() && actions.is_done {
            self.deployments().forget_app(app);
        }
    }

    /// Instances that were stopped with their volumes come back before new ones are made.
    pub(super) fn add_instances(&mut self, definition: &VersionedRunSpec, count: usize) {
        for _ in self.placement().resume(definition, count)..count {
            self.instances().schedule(definition);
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
            let (mix, observed) =
                (Mix::of(upgrade.stage.split, old, new), self.view().observe(app));
            // Count only the new instances. Otherwise old instances that are slow to drain or stop could make the stage
            // time out.
            let ready = observed.values().filter(|it| it.version == new.version && it.is_ready());
            let is_ready = ready.count() >= mix.new;
            let moves = self.view().vacate_stage(new, mix).filter(|_| is_ready);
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
                is_held || self.deployments().evaluate_stage(deployment, upgrade, new, is_ready);
            return if should_continue {
                NextActions { is_done: false, ..next }
            } else {
                NextActions::default()
            };
        }
        if is_held && self.view().next_in_sleep(app).is_some() {
            return NextActions::default();
        } else if is_held {
            let held = rollout::hold(intent, &self.state.instance_map(app));
            return self
                .view()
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
            return rollout::replace_beside(target, &self.view().observe(app));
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

    /// Returns the actions that the reconciler chooses for the app. As a shortcut, does not call the reconciler if the
    /// app's instance counts show that there is nothing to do.
    pub(crate) fn next_actions(
        &self,
        app: &AppId,
        kind: ActionKind,
        target: Option<&VersionedRunSpec>,
    ) -> NextActions {
        if let Some(next) = target.and_then(|target| self.view().vacate(kind, target)) {
            return next;
        }
        let tally = self.tracking.tallies.get(app).copied().unwrap_or_default();
        if let (ActionKind::Scale, Some(target)) = (kind, target) {
            let wanted = target.spec.instances();
            if wanted > 0 && tally.wanted == wanted {
                let is_done = tally.settled == wanted && tally.leaving == 0;
                return NextActions { is_done, ..NextActions::default() };
            }
        }
        if target.is_none() && tally.leaving == tally.all {
            return NextActions { is_done: tally.all == 0, ..NextActions::default() };
        }
        rollout::next_actions(kind, target, &self.view().observe(app))
    }

    /// Follows a jump of the wall clock. If it was set back, instance timestamps that now lie in the future are
    /// clamped to the present. Otherwise, time-outs measured from those timestamps would not start until the clock
    /// caught up.
    pub(crate) fn wall_clock_changed(&mut self) {
        let wall = self.cx.wall;
        self.placement().review_vacating();
        self.placement().touch_followers();
        let all = self.state.instances.values().flat_map(|instances| instances.values());
        let ahead: Vec<_> = all.filter(|it| it.has_timestamp_after(wall)).cloned().collect();
        for instance in ahead {
            let mut instance = (*instance).clone();
            instance.clamp_timestamps_to(wall);
            self.instances().put(instance, Write::Behind);
        }
    }
}
