//! Starts, advances, finishes and cancels deployments.

use std::collections::BTreeSet;
use std::sync::Arc;

use model::{AppId, RequestId, Timestamp};
use wire::marathon::Event;

use super::Marathon;
use super::instances::Write;
use crate::command::{AppChange, ChangeApps};
use crate::deployment::{ActionKind, CANCELLED, Deployment, DeploymentPlan, Intent};
use crate::effect::{Refusal, Reply};
use crate::events;
use crate::identity::DeploymentId;
use crate::instance::{Goal, Instance};

impl Marathon {
    /// Starts the deployment of a stored change. A plan without steps finishes immediately and leaves no record.
    pub(super) fn start_deployment(&mut self, plan: DeploymentPlan) {
        if plan.steps.is_empty() {
            self.publish(events::deployment_success(&plan, self.wall()));
            return;
        }
        let deployment = Deployment { plan: Arc::new(plan), current_step: 0 };
        for intent in &deployment.plan.intents {
            self.state.locks.insert(intent.app.clone(), deployment.plan.id.clone());
        }
        self.keep_matching_instances(&deployment.plan);
        self.begin_step(deployment);
    }

    /// Keeps instances that already run the wanted configuration, as if they had been launched with the new version.
    ///
    /// So reverting an upgrade replaces only the instances that were already upgraded. That works even without room
    /// for a second instance (a fixed host port, a full cluster).
    pub(super) fn keep_matching_instances(&mut self, plan: &DeploymentPlan) {
        for Intent { app, original, target } in &plan.intents {
            let (Some(original), Some(target)) = (original, target) else { continue };
            let running = |instance: &&Arc<Instance>| {
                instance.goal == Goal::Running && instance.condition.is_active()
            };
            let instances = || self.state.instances_of(app).filter(running);
            let mut versions: BTreeSet<Timestamp> =
                instances().map(|instance| instance.version).collect();
            versions.remove(&original.version);
            // A restart replaces all instances, even those that already run the wanted configuration.
            if versions.is_empty() || !target.spec.is_upgrade_from(&original.spec) {
                continue;
            }
            versions.retain(|version| {
                let known = self.state.versions.get(app).and_then(|known| known.get(version));
                known.is_some_and(|known| !target.spec.is_upgrade_from(&known.spec))
            });
            let matching = instances().filter(|instance| versions.contains(&instance.version));
            for instance in matching.cloned().collect::<Vec<_>>() {
                let kept = Instance { version: target.version, ..(*instance).clone() };
                self.put(kept, Write::Behind);
            }
        }
    }

    /// Starts the next step. Its number is stored before any of its actions is carried out.
    fn begin_step(&mut self, mut deployment: Deployment) {
        deployment.current_step += 1;
        self.persist_deployment(&deployment);
        let Some(step) = deployment.step() else { return };
        let info = events::step_info(&deployment.plan, step, self.wall());
        for action in &step.actions {
            if action.kind == ActionKind::Restart {
                self.backoffs.reset(&action.app);
                self.refresh_launchable(&action.app);
            }
            self.touched.insert(action.app.clone());
        }
        let id = deployment.plan.id.clone();
        self.publish(Event::DeploymentInfo(info));
        self.tell_health_checks(&deployment);
        self.await_step(&deployment);
        self.state.deployments.insert(id, Arc::new(deployment));
    }

    /// Publishes an event for each health check that the step adds or removes.
    fn tell_health_checks(&mut self, deployment: &Deployment) {
        let plan = &deployment.plan;
        let wall = self.wall();
        for action in deployment.step().into_iter().flat_map(|step| &step.actions) {
            let is_first = plan.first_step_of(&action.app) == Some(deployment.current_step);
            let Some(intent) = plan.intent_of(&action.app).filter(|_| is_first) else { continue };
            match (&intent.target, &intent.original) {
                (Some(target), _) => {
                    for check in target.spec.health_checks() {
                        self.publish(events::add_health_check(target, check, wall));
                    }
                }
                (None, Some(original)) => {
                    for _ in original.spec.health_checks() {
                        self.publish(events::remove_health_check(&action.app, wall));
                    }
                }
                (None, None) => {}
            }
        }
    }

    /// Records which apps the current step waits for. As in the original, once an action reaches its target it stays
    /// done, even if tasks fail later.
    pub(super) fn await_step(&mut self, deployment: &Deployment) {
        let id = deployment.plan.id.clone();
        let actions = deployment.step().into_iter().flat_map(|step| &step.actions);
        let awaited = actions.filter(|action| action.kind != ActionKind::Start);
        let awaited: BTreeSet<_> = awaited.map(|action| action.app.clone()).collect();
        awaited.iter().for_each(|app| self.watch_readiness(app));
        if awaited.is_empty() {
            self.stepping.insert(id.clone());
        }
        self.unfinished.insert(id, awaited);
    }

    /// Marks the action of `app` in the current step, if there is one, as done.
    pub(super) fn finish_action(&mut self, app: &AppId) {
        let Some(id) = self.state.locks.get(app) else { return };
        if let Some(unfinished) = self.unfinished.get_mut(id)
            && unfinished.remove(app)
            && unfinished.is_empty()
        {
            self.stepping.insert(id.clone());
        }
    }

    /// Completes the current step, whose actions have all reached their targets, and starts the next one.
    pub(super) fn advance(&mut self, id: &DeploymentId) {
        let Some(deployment) = self.state.deployments.get(id).cloned() else { return };
        let Some(step) = deployment.step() else { return };
        for action in step.actions.iter().filter(|action| action.kind == ActionKind::Stop) {
            self.publish(events::app_terminated(&action.app, self.wall()));
        }
        let info = events::step_info(&deployment.plan, step, self.wall());
        self.publish(Event::DeploymentStepSuccess(info));
        if deployment.current_step < deployment.plan.steps.len() {
            return self.begin_step((*deployment).clone());
        }
        self.forget_deployment(&deployment);
        self.publish(events::deployment_success(&deployment.plan, self.wall()));
    }

    /// Cancels a deployment at its current step; instances stay as they are.
    pub(super) fn drop_deployment(&mut self, id: &DeploymentId) {
        let Some(deployment) = self.state.deployments.get(id).cloned() else { return };
        self.forget_deployment(&deployment);
        self.publish(events::deployment_failed(&deployment.plan, CANCELLED, self.wall()));
    }

    fn forget_deployment(&mut self, deployment: &Deployment) {
        let id = &deployment.plan.id;
        self.state.deployments.remove(id);
        self.unfinished.remove(id);
        for intent in &deployment.plan.intents {
            self.state.locks.remove(&intent.app);
            self.touched.insert(intent.app.clone());
        }
        self.delete_deployment(id);
    }

    /// Handles a client's request to cancel: with `force` the deployment just stops, otherwise
    /// a new deployment rolls it back.
    pub(super) fn cancel_deployment(&mut self, request: RequestId, id: DeploymentId, force: bool) {
        let Some(deployment) = self.state.deployments.get(&id).cloned() else {
            return self.refuse(request, Refusal::DeploymentUnknown(id));
        };
        if force {
            self.drop_deployment(&id);
            return self.reply(request, Reply::Done);
        }
        let changes = self.state.reversal_of(&deployment).map(|(app, original)| match original {
            Some(original) => {
                let spec = Box::new(original.spec.clone());
                AppChange::Put { spec, based_on: None }
            }
            None => AppChange::Delete(app.clone()),
        });
        let changes = changes.collect();
        let change = ChangeApps { request, changes, force: true, caller: None };
        // Dropped explicitly, because the roll-back of a restart changes no definition and
        // so does not replace the restart.
        match self.start_change(change) {
            Ok(deploying) => {
                self.drop_deployment(&id);
                self.reply(request, Reply::Deploying(deploying));
            }
            Err(refusal) => self.refuse(request, refusal),
        }
    }
}
