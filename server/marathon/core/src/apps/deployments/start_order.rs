//! Applies `depends_on` within a step of a deployment: each service starts as soon as those that it needs are started or healthy.
//!
//! The services of a project share one step, since a step for each level would make each wait for more than it needs. Nothing
//! here is stored.

use std::sync::Arc;

use model::{AppId, Timestamp};

use crate::apps::handlers::{DeploymentHandler, View};
use crate::change::Kind;
use crate::deployment::{Deployment, Intent};
use crate::instance::{Condition, Instance};
use crate::run_spec::service::Need;
use crate::snapshot::Instances;
use crate::tree::within;

impl DeploymentHandler<'_> {
    /// Runs before `app` is reconciled.
    pub(crate) fn review_start(&mut self, app: &AppId) {
        let Some(deployment) = self.state.deployment_of(app) else { return };
        let awaited = self.view().awaited_by(deployment, app);
        if deployment.waits_for.get(app) != awaited.as_ref() {
            let id = deployment.plan.id.clone();
            self.state.update_deployment(&id, |it| {
                it.waits_for.remove(app);
                it.waits_for.extend(awaited.map(|other| (app.clone(), other)));
            });
        }
    }

    /// Lets the apps go on that have waited for `app`, if it has come far enough.
    pub(crate) fn release_dependants(&mut self, app: &AppId) {
        for deployment in self.state.deployments.values().filter(|it| !it.waits_for.is_empty()) {
            let group = app.parent().unwrap_or_else(AppId::root);
            for (waiting, _) in within(&deployment.waits_for, &group).filter(|it| it.1 == app) {
                if self.view().awaited_by(deployment, waiting).as_ref() != Some(app) {
                    self.tracking.pending.touch(waiting);
                }
            }
        }
    }
}

impl View<'_> {
    /// Whether the action for `app` has to go on, although its instances run.
    pub(crate) fn lacks_awaited_health(&self, app: &AppId) -> bool {
        self.awaits_own_health(app)
            && !self.state.current_instances(app).all(|it| it.is_healthy() || it.has_ended())
    }

    /// A compose health check that has never passed for any instance may simply be wrong, and must not block an upgrade. So
    /// until it has passed once, the reconcilers take all running instances for healthy.
    pub(crate) fn overlook_unproven_check(&self, app: &AppId, observed: &mut Instances) {
        let is_doubtful =
            |it: &Instance| it.checks.is_patient && it.condition == Condition::Running;
        let all = || self.state.instances_of(app);
        if self.awaits_own_health(app) || all().any(|it| it.is_healthy()) {
            return;
        }
        for id in all().filter(|it| is_doubtful(it)).map(|it| &it.id) {
            if let Some(instance) = observed.get_mut(id) {
                Arc::make_mut(instance).healthy = Some(true);
            }
        }
    }

    fn awaits_own_health(&self, app: &AppId) -> bool {
        self.state.deployment_of(app).is_some_and(|it| it.waits_for.get(app) == Some(app))
    }

    /// What [`Deployment::waits_for`] should have for `app`.
    fn awaited_by(&self, deployment: &Deployment, app: &AppId) -> Option<AppId> {
        let Intent { original, target, .. } = deployment.plan.intent_of(app)?;
        let target = target.as_ref().filter(|it| it.spec.instances() > 0)?;
        let (lifetime, since) = (target.spec.lifetime()?, target.info.last_config_change_at);
        let is_scaling = original.as_ref().is_some_and(|it| it.info.last_config_change_at == since);
        if is_scaling || !self.rollouts.is_unfinished(&deployment.plan.id, app) {
            return None;
        }
        let all = || self.state.instances_of(app);
        // A rollback must get through when something is unhealthy.
        let change = self.state.changes.get(&deployment.plan.version);
        let is_rollback = change.is_some_and(|it| it.kind == Kind::Rollback);
        if all().all(|it| it.version < since) {
            let unmet = lifetime.needs(app).find(|(other, need)| {
                !self.is_met(deployment, other, if is_rollback { Need::Started } else { *need })
            });
            if let Some((other, _)) = unmet {
                return Some(other);
            }
        }
        let counts = lifetime.patient_check.is_some()
            && (self.awaits_own_health(app)
                || all().any(|it| it.version < since && it.is_healthy())
                || (!is_rollback && self.job_needs_health_of(app)));
        counts.then(|| app.clone())
    }

    fn is_met(&self, deployment: &Deployment, other: &AppId, need: Need) -> bool {
        let Some(definition) = self.state.tree.get(other) else { return true };
        if !self.rollouts.is_unfinished(&deployment.plan.id, other) {
            return need == Need::Started || self.has_come_far(other, need, None);
        }
        let is_under_way = !deployment.holds(other) && !deployment.staged.contains_key(other);
        is_under_way && self.has_come_far(other, need, Some(definition.info.last_config_change_at))
    }

    /// Whether the instances of `other`, or those of the versions `since` then, are as `need` asks.
    pub(crate) fn has_come_far(&self, other: &AppId, need: Need, since: Option<Timestamp>) -> bool {
        let Some(definition) = self.state.tree.get(other) else { return true };
        let must_settle = since.is_some() || need == Need::Started;
        let since = since.unwrap_or_default();
        let all = |test: fn(&Instance) -> bool| {
            let own =
                self.state.instances_of(other).filter(|it| it.is_wanted() && it.version >= since);
            own.filter(|it| test(it)).count() >= self.state.instances_for(&definition.spec) as usize
        };
        (!must_settle || all(Instance::has_settled))
            && match need {
                Need::Started => true,
                Need::Checked => all(|it| it.is_healthy() || it.is_unhealthy() || it.has_ended()),
                Need::Healthy => all(Instance::is_healthy),
            }
    }

    /// A job runs when a later step begins, so this step has to wait in its place.
    fn job_needs_health_of(&self, app: &AppId) -> bool {
        let group = app.parent().unwrap_or_else(AppId::root);
        within(&self.state.jobs.jobs, &group).any(|(id, job)| {
            let mut needs =
                job.definition.spec().lifetime().into_iter().flat_map(|it| it.needs(id));
            needs.any(|(other, need)| other == *app && need == Need::Healthy)
        })
    }
}
