//! Advances canary and blue/green upgrades through their stages, and rolls back upgrades that fail.

use imbl::OrdMap;
use model::{AppId, TaskState};

use super::Marathon;
use crate::change::{Kind, Outcome};
use crate::deployment::{Deployment, DeploymentPlan, Intent};
use crate::edit::{Edit, InheritedUpgrade};
use crate::effect::Refusal;
use crate::identity::DeploymentId;
use crate::instance::{Condition, Goal};
use crate::records::extensions::{self, Path};
use crate::run_spec::VersionedRunSpec;
use crate::strategy::{Phase, StagedUpgrade, Strategy};
use crate::timers::Timer;

/// When a rollback reason quotes a task's status message, it includes at most this many characters.
const MAX_MESSAGE: usize = 500;

impl Marathon {
    pub(super) fn set_strategy(&mut self, app: &AppId, strategy: Strategy) -> Result<(), Refusal> {
        let spec = &self.state.tree.get(app).ok_or_else(|| Refusal::AppUnknown(app.clone()))?.spec;
        strategy.check_for(spec)?;
        self.store_strategy(app, strategy);
        self.pending.touch(app);
        Ok(())
    }

    pub(super) fn store_strategy(&mut self, app: &AppId, strategy: Strategy) {
        self.moves.enable(app, strategy.rebalances());
        if let Some(watched) = self.state.tree.get(app).filter(|_| strategy.rebalances()).cloned() {
            self.join(watched.spec.role());
        }
        if strategy != Strategy::default() {
            self.persist(extensions::put_strategy(app, &strategy));
            self.state.strategies.insert(app.clone(), strategy);
        } else if self.state.strategies.remove(app).is_some() {
            self.persist(Path::Strategy(app.clone()).delete());
        }
    }

    /// Prepares the first stage for each app in a new plan, if that app uses a canary or blue/green strategy.
    pub(super) fn stage_upgrades(
        &mut self,
        plan: &DeploymentPlan,
        kind: Kind,
        inherited: &OrdMap<AppId, InheritedUpgrade>,
    ) -> OrdMap<AppId, StagedUpgrade> {
        let staged = plan.intents.iter().filter_map(|intent| {
            let upgrade = match inherited.get(&intent.app) {
                Some(unfinished) => unfinished.staged.clone(),
                // A rollback returns to a definition that has run before, so it needs no stages.
                None if kind == Kind::Rollback => None,
                None => self.first_stage(intent),
            };
            Some((intent.app.clone(), upgrade?))
        });
        let staged: OrdMap<AppId, StagedUpgrade> = staged.collect();
        for (app, upgrade) in &staged {
            self.persist_ahead(extensions::put_stage(&plan.id, app, upgrade));
        }
        staged
    }

    fn first_stage(&self, intent: &Intent) -> Option<StagedUpgrade> {
        let upgrade = StagedUpgrade::at(self.state.strategies.get(&intent.app)?.clone(), 0)?;
        let (old, new) = (&intent.original.as_ref()?.spec, &intent.target.as_ref()?.spec);
        // A staged upgrade protects a working app. If the app has no healthy instance, there is nothing to protect and
        // no point in rolling back, so the app is upgraded without stages.
        let is_serving =
            self.state.live_instances(&intent.app).any(|instance| instance.is_healthy());
        // If some live instances already run the target definition, the client is undoing an upgrade by resending the
        // previous definition. Such a request is in effect a rollback, and rollbacks are not done in stages.
        let is_new = new.is_upgrade_from(old) && self.state.matching_instances(intent).is_empty();
        let is_possible = upgrade.strategy.check_for(new).is_ok() && !old.is_on_every_agent();
        (is_serving && is_new && is_possible && new.instances() > 0).then_some(upgrade)
    }

    /// Evaluates the current stage of the upgrade to `target`. Returns whether the stage is still in progress.
    pub(super) fn evaluate_stage(
        &mut self,
        deployment: &Deployment,
        upgrade: &StagedUpgrade,
        target: &VersionedRunSpec,
        is_ready: bool,
    ) -> bool {
        let (id, app, stage) = (&deployment.plan.id, target.spec.id(), upgrade.stage);
        if let Some(reason) = self.failure_of(target) {
            self.fail(deployment, format!("a new instance of {app} {reason}"));
            return false;
        }
        let phase = match (upgrade.phase, is_ready) {
            (Phase::Starting { .. }, false) | (Phase::Holding { .. }, true) => upgrade.phase,
            (_, false) => Phase::Starting { deadline: self.now + stage.timeout },
            (_, true) => Phase::Holding { until: stage.wait.map(|wait| self.now + wait) },
        };
        match phase {
            Phase::Starting { deadline } if deadline <= self.now => {
                let seconds = stage.timeout.as_secs();
                self.fail(
                    deployment,
                    format!("the new instances of {app} were not ready within {seconds} s"),
                );
                return false;
            }
            Phase::Holding { until: Some(until) } if until <= self.now => {
                self.next_stage(id, app, upgrade);
                return false;
            }
            Phase::Starting { deadline: at } | Phase::Holding { until: Some(at) } => {
                self.timers.arm(at, Timer::App(app.clone()))
            }
            Phase::Holding { until: None } | Phase::Pending => {}
        }
        if phase != upgrade.phase {
            self.set_phase(id, app, phase);
        }
        true
    }

    /// If an instance of `target` has failed, returns a description of the failure. Losing an agent does not count as a
    /// failure.
    fn failure_of(&self, target: &VersionedRunSpec) -> Option<String> {
        let app = target.spec.id();
        if let Some(failure) = &self.state.apps.get(app)?.last_failure
            && failure.version == target.version
            && matches!(failure.state, TaskState::Failed | TaskState::Error | TaskState::Killed)
        {
            let message: String = failure.message.chars().take(MAX_MESSAGE).collect();
            return Some(format!("failed on {}: {message}", failure.host));
        }
        let mut new = self
            .state
            .instances_of(app)
            .filter(|it| it.version == target.version && it.goal == Goal::Running);
        new.find_map(|instance| {
            let host = instance.host()?;
            let became_unhealthy =
                instance.checks.was_ever_ready && instance.healthy == Some(false);
            if instance.condition == Condition::Finished {
                Some(format!("exited on {host}"))
            } else {
                (became_unhealthy && instance.condition == Condition::Running)
                    .then(|| format!("became unhealthy on {host}"))
            }
        })
    }

    fn fail(&mut self, deployment: &Deployment, reason: String) {
        self.revert(deployment, &Edit::reverting(&self.state, deployment, Outcome::Failed(reason)));
    }

    pub(super) fn revert(&mut self, deployment: &Deployment, edit: &Edit) {
        if let Err(refusal) = self.start_change(edit, true, None) {
            tracing::warn!(
                "deployment {} has failed, but cannot be rolled back: {refusal}",
                deployment.plan.id
            );
            self.set_paused(deployment, true);
        }
    }

    pub(super) fn promote(&mut self, deployment: &Deployment) -> Result<(), Refusal> {
        let id = &deployment.plan.id;
        let mut ready = deployment
            .staged
            .iter()
            .filter(|(_, upgrade)| matches!(upgrade.phase, Phase::Holding { .. }))
            .peekable();
        ready.peek().ok_or_else(|| Refusal::NothingToPromote(id.clone()))?;
        ready.for_each(|(app, upgrade)| self.next_stage(id, app, upgrade));
        Ok(())
    }

    /// Advances to the next stage. After the last stage, an ordinary rolling upgrade removes the remaining old
    /// instances.
    fn next_stage(&mut self, id: &DeploymentId, app: &AppId, upgrade: &StagedUpgrade) {
        let passed = upgrade.index + 1;
        tracing::info!(
            "the upgrade of {app} has passed stage {passed} of {}",
            upgrade.strategy.stages().len()
        );
        if let Some(next) = StagedUpgrade::at(upgrade.strategy.clone(), passed) {
            self.persist(extensions::put_stage(id, app, &next));
            self.update_deployment(id, |deployment| {
                drop(deployment.staged.insert(app.clone(), next))
            });
        } else {
            self.persist(Path::Stage(id.clone(), app.clone()).delete());
            self.update_deployment(id, |deployment| drop(deployment.staged.remove(app)));
        }
        self.pending.touch(app);
        self.reroute();
    }

    pub(super) fn set_phase(&mut self, id: &DeploymentId, app: &AppId, phase: Phase) {
        self.update_deployment(id, |deployment| {
            if let Some(upgrade) = deployment.staged.get_mut(app) {
                upgrade.phase = phase;
            }
        });
    }
}
