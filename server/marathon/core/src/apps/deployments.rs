//! Starts, advances, pauses, finishes and cancels deployments.

mod changes;
mod job_gates;
mod projects;
mod retention;
pub(crate) mod rollouts;
mod stages;
mod start_order;
mod storing;

use std::collections::BTreeSet;
use std::sync::Arc;

use imbl::OrdMap;
use model::AppId;
use wire::marathon::{DeploymentInfo, Event as ApiEvent};

use crate::apps::Event;
use crate::apps::events::Emit as _;
use crate::apps::handlers::DeploymentHandler;
use crate::apps::instances::Write;
use crate::change::Outcome;
use crate::command::{Caller, Control};
use crate::deployment::{ActionKind, CANCELLED, Deployment, DeploymentPlan, DeploymentStep};
use crate::edit::Edit;
use crate::effect::{Refusal, Reply};
use crate::identity::DeploymentId;
use crate::instance::Instance;
use crate::records::{self, Path};
use crate::strategy::{Phase, StagedUpgrade};
use crate::{events, render};

impl DeploymentHandler<'_> {
    /// Starts the deployment for a change that has been stored. If the plan has no steps, the deployment finishes
    /// immediately and no deployment record is written.
    pub(crate) fn start_deployment(
        &mut self,
        plan: DeploymentPlan,
        staged: OrdMap<AppId, StagedUpgrade>,
    ) {
        if plan.steps.is_empty() {
            self.cx.publish(events::deployment_success(&plan, self.cx.wall));
            return;
        }
        let deployment = Deployment { staged, ..Deployment::new(plan, 0) };
        for intent in &deployment.plan.intents {
            self.placement().cancel_move(&intent.app);
            self.state.locks.insert(intent.app.clone(), deployment.plan.id.clone());
        }
        self.keep_matching_instances(&deployment.plan);
        self.begin_step(deployment);
    }

    /// Keeps instances that already run the target configuration, and treats them as if they had been launched with the
    /// new version.
    ///
    /// As a result, reverting an upgrade replaces only the instances that had already been upgraded, and leaves the
    /// others running. Avoiding needless replacements matters when no additional instance can be launched, for example
    /// because the app has a fixed host port or the cluster is full.
    pub(crate) fn keep_matching_instances(&mut self, plan: &DeploymentPlan) {
        for intent in &plan.intents {
            let Some(target) = &intent.target else { continue };
            for instance in self.state.matching_instances(intent) {
                let kept = Instance { version: target.version, ..(*instance).clone() };
                self.instances().put(kept, Write::Behind);
            }
        }
    }

    /// Starts the deployment's next step. The step number is stored before any of the step's actions run.
    fn begin_step(&mut self, mut deployment: Deployment) {
        deployment.current_step += 1;
        self.persist_deployment(&deployment);
        let Some(step) = deployment.step() else { return };
        let info = self.step_info(&deployment.plan, step);
        for action in &step.actions {
            if action.kind == ActionKind::Restart {
                self.tracking.backoffs.reset(&action.app);
                self.instances().refresh_launchable(&action.app);
            } else if action.kind == ActionKind::Scale {
                self.instances().start_ended(&action.app);
            }
            self.tracking.pending.touch(&action.app);
        }
        let id = deployment.plan.id.clone();
        self.cx.publish(ApiEvent::DeploymentInfo(info));
        self.publish_check_events(&deployment);
        self.await_step(&deployment);
        self.state.deployments.insert(id.clone(), Arc::new(deployment));
        self.cx.emit(Event::StepChanged(id));
    }

    /// Publishes an event for each health check that the step adds or removes.
    fn publish_check_events(&mut self, deployment: &Deployment) {
        let plan = &deployment.plan;
        let wall = self.cx.wall;
        for action in deployment.step().into_iter().flat_map(|step| &step.actions) {
            let is_first = plan.first_step_of(&action.app) == Some(deployment.current_step);
            let Some(intent) = plan.intent_of(&action.app).filter(|_| is_first) else { continue };
            match (&intent.target, &intent.original) {
                (Some(target), _) => {
                    for check in target.spec.health_checks() {
                        self.cx.publish(events::add_health_check(target, check, wall));
                    }
                }
                (None, Some(original)) => {
                    for _ in original.spec.health_checks() {
                        self.cx.publish(events::remove_health_check(&action.app, wall));
                    }
                }
                (None, None) => {}
            }
        }
    }

    /// Records which apps the current step waits for. As in the original Marathon, an action that has reached its
    /// target stays done, even if tasks fail later.
    pub(crate) fn await_step(&mut self, deployment: &Deployment) {
        let id = deployment.plan.id.clone();
        let actions = deployment.step().into_iter().flat_map(|step| &step.actions);
        let awaited = actions.filter(|action| action.kind != ActionKind::Start);
        let awaited: BTreeSet<_> = awaited.map(|action| action.app.clone()).collect();
        awaited.iter().for_each(|app| self.instances().watch_readiness(app));
        self.rollouts.await_apps(&id, awaited);
    }

    /// If the current step has an action for `app`, marks that action as done.
    pub(crate) fn finish_action(&mut self, app: &AppId) {
        let Some(id) = self.state.locks.get(app) else { return };
        if self.view().lacks_awaited_health(app) {
            return;
        }
        self.rollouts.finish(id, app);
        self.review_start(app);
        self.release_dependants(app);
    }

    /// Completes the current step, whose actions have all reached their targets, and starts the next one.
    pub(crate) fn advance(&mut self, id: &DeploymentId) {
        let Some(deployment) = self.state.deployments.get(id).cloned() else { return };
        let Some(step) = deployment.step() else { return };
        if deployment.is_after_apps() && !deployment.awaited_jobs.is_empty() {
            return;
        }
        for action in step.actions.iter().filter(|action| action.kind == ActionKind::Stop) {
            self.cx.publish(events::app_terminated(&action.app, self.cx.wall));
        }
        let info = self.step_info(&deployment.plan, step);
        self.cx.publish(ApiEvent::DeploymentStepSuccess(info));
        if deployment.current_step < deployment.plan.steps.len() {
            return self.begin_step((*deployment).clone());
        }
        self.delete_volumes_of(&deployment);
        self.forget_deployment(&deployment, Outcome::Succeeded);
        self.cx.publish(events::deployment_success(&deployment.plan, self.cx.wall));
    }

    fn step_info(&mut self, plan: &DeploymentPlan, step: &DeploymentStep) -> DeploymentInfo {
        let (current_step, timestamp) = (render::step(plan, step), self.cx.wall.to_string());
        DeploymentInfo { plan: self.rollouts.announced(plan), current_step, timestamp }
    }

    /// Cancels a deployment at its current step; instances stay as they are.
    pub(crate) fn drop_deployment(&mut self, id: &DeploymentId, outcome: Outcome) {
        let Some(deployment) = self.state.deployments.get(id).cloned() else { return };
        if let Some(step) = deployment.step() {
            let info = self.step_info(&deployment.plan, step);
            self.cx.publish(ApiEvent::DeploymentStepFailure(info));
        }
        let reason = if let Outcome::Failed(reason, _) = &outcome { reason } else { CANCELLED };
        self.cx.publish(events::deployment_failed(&deployment.plan, reason, self.cx.wall));
        self.forget_deployment(&deployment, outcome);
    }

    fn forget_deployment(&mut self, deployment: &Deployment, outcome: Outcome) {
        let id = &deployment.plan.id;
        self.state.deployments.remove(id);
        self.rollouts.forget(id);
        let awaited = deployment.awaited_jobs.iter().cloned().collect();
        self.cx.emit(Event::DeploymentEnded(id.clone(), awaited));
        for intent in &deployment.plan.intents {
            self.state.locks.remove(&intent.app);
            self.tracking.pending.touch(&intent.app);
        }
        self.end_change(deployment.plan.version, outcome);
        self.delete_deployment(id);
        for app in deployment.staged.keys() {
            self.cx.persist(Path::Stage(id.clone(), app.clone()).delete());
        }
        if deployment.is_paused {
            self.cx.persist(Path::Pause(id.clone()).delete());
        }
        self.state.reroute();
    }

    /// Handles a client's request to cancel: with `force` the deployment just stops, otherwise
    /// a new deployment rolls it back.
    pub(crate) fn cancel_deployment(
        &mut self,
        id: &DeploymentId,
        force: bool,
        caller: Option<&Caller>,
    ) -> Result<Reply, Refusal> {
        let deployment = self.state.running(id)?;
        if force {
            self.drop_deployment(id, Outcome::Stopped);
            return Ok(Reply::Done);
        }
        let edit = Edit::reverting(self.state, deployment, Outcome::RolledBack);
        self.start_change(&edit, true, caller).map(Reply::Deploying)
    }

    pub(crate) fn control_deployment(
        &mut self,
        id: &DeploymentId,
        control: Control,
    ) -> Result<(), Refusal> {
        let deployment = Arc::clone(self.state.running(id)?);
        match control {
            Control::Pause => self.set_paused(&deployment, true),
            Control::Resume => self.set_paused(&deployment, false),
            Control::Promote => self.promote(&deployment)?,
        }
        Ok(())
    }

    pub(crate) fn set_paused(&mut self, deployment: &Deployment, is_paused: bool) {
        if deployment.is_paused == is_paused {
            return;
        }
        let id = &deployment.plan.id;
        tracing::info!("deployment {id} has been {}", if is_paused { "paused" } else { "resumed" });
        self.state.update_deployment(id, |deployment| deployment.is_paused = is_paused);
        self.cx.persist(if is_paused {
            records::put_pause(id)
        } else {
            Path::Pause(id.clone()).delete()
        });
        for action in deployment.step().into_iter().flat_map(|step| &step.actions) {
            // Time spent paused does not count towards a stage's wait or time-out.
            self.set_phase(id, &action.app, Phase::Pending);
            self.tracking.pending.touch(&action.app);
        }
        // Wait for every app in the step again, including apps whose action was already done. Those apps may get new
        // instances of the old version during the pause.
        self.await_step(deployment);
        self.cx.emit(Event::StepChanged(id.clone()));
    }
}
