//! Advances canary and blue/green upgrades through their stages, and rolls back upgrades that fail.

use std::sync::Arc;
use std::time::Duration;

use imbl::OrdMap;
use model::cause::EndCause;
use model::identity::instance_of;
use model::{AppId, TaskState};
use wire::changes::{Failure, FailureKind};

use crate::apps::handlers::DeploymentHandler;
use crate::apps::{Event, Timer};
use crate::change::{Kind, Outcome};
use crate::deployment::{Deployment, DeploymentPlan, Intent};
use crate::edit::{Edit, InheritedUpgrade};
use crate::effect::{Refusal, VolumeRefusal};
use crate::identity::DeploymentId;
use crate::instance::{Condition, Goal, Instance};
use crate::records::{self, Path};
use crate::run_spec::{RunSpec, VersionedRunSpec};
use crate::strategy::{Phase, Split, StagedUpgrade, Strategy};

/// When a rollback reason quotes a task's status message, it includes at most this many characters.
const MAX_MESSAGE: usize = 500;

impl DeploymentHandler<'_> {
    pub(crate) fn set_strategy(&mut self, app: &AppId, strategy: Strategy) -> Result<(), Refusal> {
        let spec = &self.state.tree.get(app).ok_or_else(|| Refusal::AppUnknown(app.clone()))?.spec;
        check_for(&strategy, spec)?;
        self.store_strategy(app, strategy);
        self.tracking.pending.touch(app);
        Ok(())
    }

    pub(crate) fn store_strategy(&mut self, app: &AppId, strategy: Strategy) {
        self.agents.moves.enable(app, strategy.rebalances());
        if let Some(watched) = self.state.tree.get(app).filter(|_| strategy.rebalances()) {
            self.cx.emit(Event::RoleNeeded(watched.spec.role().clone()));
        }
        if strategy != Strategy::default() {
            self.cx.persist(records::put_strategy(app, &strategy));
            self.state.strategies.insert(app.clone(), strategy);
        } else if self.state.strategies.remove(app).is_some() {
            self.cx.persist(Path::Strategy(app.clone()).delete());
        }
    }

    /// Prepares the first stage for each app in a new plan, if that app uses a canary or blue/green strategy.
    pub(crate) fn stage_upgrades(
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
            self.cx.persist_ahead(records::put_stage(&plan.id, app, upgrade));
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
        let is_possible = check_for(&upgrade.strategy, new).is_ok() && !old.is_on_every_agent();
        (is_serving && is_new && is_possible && new.instances() > 0).then_some(upgrade)
    }

    /// Evaluates the current stage of the upgrade to `target`. Returns whether the stage is still in progress.
    pub(crate) fn evaluate_stage(
        &mut self,
        deployment: &Deployment,
        upgrade: &StagedUpgrade,
        target: &VersionedRunSpec,
        is_ready: bool,
    ) -> bool {
        let (id, app, stage) = (&deployment.plan.id, target.spec.id(), upgrade.stage);
        if let Some((what, cause)) = self.failure_of(target) {
            self.fail(deployment, format!("a new instance of {app} {what}"), cause);
            return false;
        }
        self.kill_silent(target);
        let phase = match (upgrade.phase, is_ready) {
            (Phase::Starting { deadline }, false)
                if deadline <= self.cx.now && self.is_held_up_by_loss(target, stage.timeout) =>
            {
                Phase::Starting { deadline: self.cx.now + stage.timeout }
            }
            (Phase::Starting { .. }, false) | (Phase::Holding { .. }, true) => upgrade.phase,
            (_, false) => Phase::Starting { deadline: self.cx.now + stage.timeout },
            (_, true) => Phase::Holding { until: stage.wait.map(|wait| self.cx.now + wait) },
        };
        match phase {
            Phase::Starting { deadline } if deadline <= self.cx.now => {
                let seconds = stage.timeout.as_secs();
                let reason =
                    format!("the new instances of {app} were not ready within {seconds} s");
                let cause = Failure::new(FailureKind::NotReady, app.as_str());
                self.fail(deployment, reason, Failure { seconds: Some(seconds), ..cause });
                return false;
            }
            Phase::Holding { until: Some(until) } if until <= self.cx.now => {
                self.next_stage(id, app, upgrade);
                return false;
            }
            Phase::Starting { deadline: at } | Phase::Holding { until: Some(at) } => {
                self.cx.timers.arm(at, Timer::App(app.clone()))
            }
            Phase::Holding { until: None } | Phase::Pending => {}
        }
        if phase != upgrade.phase {
            self.set_phase(id, app, phase);
        }
        true
    }

    fn new_instances(&self, target: &VersionedRunSpec) -> impl Iterator<Item = &Arc<Instance>> {
        let (all, version) = (self.state.instances_of(target.spec.id()), target.version);
        all.filter(move |it| it.version == version && it.goal == Goal::Running)
    }

    /// What has happened to an instance of `target`, if one has failed. Losing an agent does not count as a failure.
    fn failure_of(&self, target: &VersionedRunSpec) -> Option<(String, Failure)> {
        let app = target.spec.id();
        let on = |host: &str, kind, cause: Option<&EndCause>| Failure {
            host: Some(host.to_owned()),
            task_cause: cause.map(|it| it.to_string().chars().take(MAX_MESSAGE).collect()),
            ..Failure::new(kind, app.as_str())
        };
        if let Some(failure) = &self.state.apps.get(app)?.last_failure
            && failure.version == target.version
            && !failure.is_loss()
            && matches!(failure.state, TaskState::Failed | TaskState::Error | TaskState::Killed)
        {
            let (host, cause) = (&failure.host, failure.cause.as_ref());
            let (what, message, kind) = match cause {
                Some(EndCause::Unhealthy(it)) => ("became unhealthy", it, FailureKind::Unhealthy),
                _ => ("failed", &failure.message, FailureKind::InstanceEnded),
            };
            let message: String = message.chars().take(MAX_MESSAGE).collect();
            return Some((format!("{what} on {host}: {message}"), on(host, kind, cause)));
        }
        self.new_instances(target).find_map(|instance| {
            let host = instance.host()?;
            if instance.condition == Condition::Finished {
                let cause = on(host, FailureKind::InstanceEnded, Some(&EndCause::Exited(0)));
                return Some((format!("exited on {host}"), cause));
            }
            (has_become_unhealthy(instance) && instance.checks.is_failure_confirmed()).then(|| {
                (format!("became unhealthy on {host}"), on(host, FailureKind::Unhealthy, None))
            })
        })
    }

    /// Kills the new instances that have stopped answering. Either their agent confirms that, and they have failed, or it
    /// turns out to be lost.
    fn kill_silent(&mut self, target: &VersionedRunSpec) {
        let unhealthy = self.new_instances(target).filter(|it| has_become_unhealthy(it));
        for instance in
            Vec::from_iter(unhealthy.filter(|it| !self.view().is_being_killed(it)).cloned())
        {
            if let Some(finding) = instance.checks.unanswered() {
                self.instances().kill_unhealthy(&mut Instance::clone(&instance), finding, false);
            }
        }
    }

    /// Whether a machine that is silent or lost explains why the new instances have not got ready within `timeout`.
    fn is_held_up_by_loss(&self, target: &VersionedRunSpec, timeout: Duration) -> bool {
        let is_silent = |it: &Arc<Instance>| {
            let lead = it.run.as_ref().map(|run| run.lead());
            it.condition == Condition::Unreachable
                || it.checks.condemned_for.is_some()
                || lead
                    .is_some_and(|task| self.tracking.reconciliation.unconfirmed.contains_key(task))
        };
        let is_recent = |at| self.state.clock.instant_of(at, self.cx.now) + timeout > self.cx.now;
        let setbacks =
            self.state.apps.get(target.spec.id()).into_iter().flat_map(|it| &it.setbacks);
        let mut losses = setbacks.filter(|it| it.is_loss() && it.version == target.version);
        let roster = &self.state.roster;
        let lacks_room =
            roster.is_complete && self.new_instances(target).any(|it| it.waits_for_launch());
        self.new_instances(target).any(is_silent)
            || losses.any(|loss| {
                // An instance that has waited for its machine is timed from its next launch.
                let attempt = instance_of(&loss.task).map(|(_, it)| it + 1);
                let next = self.state.instance_named_by(&loss.task);
                let next = next
                    .filter(|it| Some(it.incarnation) == attempt)
                    .and_then(|it| it.run.as_ref());
                let is_away = loss.agent.as_ref().is_some_and(|it| !roster.agents.contains_key(it));
                is_recent(next.map_or(loss.timestamp, |it| it.staged_at.max(loss.timestamp)))
                    || (is_away && lacks_room)
            })
    }

    fn fail(&mut self, deployment: &Deployment, reason: String, cause: Failure) {
        let outcome = Outcome::Failed(reason, Some(Box::new(cause)));
        self.revert(deployment, &Edit::reverting(self.state, deployment, outcome));
    }

    pub(crate) fn revert(&mut self, deployment: &Deployment, edit: &Edit) {
        if let Err(refusal) = self.start_change(edit, true, None) {
            tracing::warn!(
                "deployment {} has failed, but cannot be rolled back: {refusal}",
                deployment.plan.id
            );
            self.set_paused(deployment, true);
        }
    }

    pub(crate) fn promote(&mut self, deployment: &Deployment) -> Result<(), Refusal> {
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
            self.cx.persist(records::put_stage(id, app, &next));
            self.state.update_deployment(id, |deployment| {
                drop(deployment.staged.insert(app.clone(), next))
            });
        } else {
            self.cx.persist(Path::Stage(id.clone(), app.clone()).delete());
            self.state.update_deployment(id, |deployment| drop(deployment.staged.remove(app)));
        }
        self.tracking.pending.touch(app);
        self.state.reroute();
    }

    pub(crate) fn set_phase(&mut self, id: &DeploymentId, app: &AppId, phase: Phase) {
        self.state.update_deployment(id, |deployment| {
            if let Some(upgrade) = deployment.staged.get_mut(app) {
                upgrade.phase = phase;
            }
        });
    }
}

fn has_become_unhealthy(instance: &Instance) -> bool {
    instance.checks.was_ever_ready && instance.is_unhealthy()
}

/// Refuses what an app cannot do because of its data.
fn check_for(strategy: &Strategy, spec: &RunSpec) -> Result<(), Refusal> {
    if spec.is_on_every_agent() && (strategy.rebalances() || !strategy.stages().is_empty()) {
        let what =
            if strategy.rebalances() { "rebalancing" } else { "a canary or blue/green upgrade" };
        return Err(Refusal::OnEveryAgent(spec.id().clone(), what));
    }
    let refuse = |what| Err(VolumeRefusal::Strategy(spec.id().clone(), what).into());
    if spec.has_exclusive_data() && strategy.stages().iter().any(|it| it.split == Split::Blue) {
        return refuse("a blue/green upgrade");
    }
    if spec.has_exclusive_data() && strategy.rebalances() { refuse("rebalancing") } else { Ok(()) }
}
